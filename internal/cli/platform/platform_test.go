package platform

import (
	"maps"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func TestProperties(t *testing.T) {
	type props = map[string]string
	const token, group, options = prop.KeyNodeToken, prop.KeyNodeTokenGroup, "StorDriver/LvcreateSnapshotOptions"
	for name, c := range map[string]struct {
		platform      string
		usesToken     bool
		current, want props // want is nil for an error
	}{
		"service user":         {"openstack", true, nil, props{token: "true", group: "cinder"}},
		"group of another":     {"opennebula", true, props{group: "cinder"}, nil},
		"tokens stay disabled": {"proxmox", true, props{token: "false"}, props{}},
		"options are kept": {"cloudstack", false, props{options: "-p r"},
			props{options: "-p r --ignoreactivationskip"}},
	} {
		got, err := drivers()[c.platform].properties(c.current, "", c.usesToken)
		if !maps.Equal(got, c.want) || (err != nil) != (c.want == nil) {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, c.want)
		}
	}
}
