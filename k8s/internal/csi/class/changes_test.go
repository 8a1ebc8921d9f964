package class

import (
	"reflect"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestParseChanges(t *testing.T) {
	got, err := ParseChanges(map[string]string{
		"linstor.csi.linbit.com/autoPlace": "3",
		"DrbdOptions/Net/max-buffers":      "36k",
		"qos.linbit.com/riops":             "500",
	})
	want := Changes{
		Replicas: 3,
		Props: map[string]string{
			"DrbdOptions/Net/max-buffers":     "36k",
			"Aux/qos.linbit.com/riops":        "500",
			"sys/fs/blkio_throttle_read_iops": "500",
		},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("ParseChanges = %+v, %v", got, err)
	}
	for key, value := range map[string]string{"storagePool": "fast", "autoPlace": "0", "qos.linbit.com/speed": "1"} {
		if got, err := ParseChanges(map[string]string{key: value}); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s=%s: got %+v, %v; want an error that names the parameter", key, value, got, err)
		}
	}
}

// TestSurplusNodes uses a replica that is in use (n1), an UpToDate replica (n2), and two replicas without
// current data (n3, n4).
func TestSurplusNodes(t *testing.T) {
	const (
		n1 = `{node_name: n1, state: {in_use: true}, volumes: [{state: {disk_state: UpToDate}}]}`
		n2 = `{node_name: n2, volumes: [{state: {disk_state: UpToDate}}]}`
		n3 = `{node_name: n3, volumes: [{state: {disk_state: Inconsistent}}]}`
		n4 = `{node_name: n4, volumes: [{state: {disk_state: Outdated}}]}`
	)
	for _, tt := range []struct {
		replicas string
		keep     int
		want     []string
		wantErr  string
	}{
		{n1 + "," + n2, 3, nil, ""},
		{n1 + "," + n2 + "," + n3, 2, []string{"n3"}, ""},
		{n1 + "," + n2 + "," + n3, 1, []string{"n3", "n2"}, ""},
		{n2 + "," + n3 + "," + n4, 2, nil, "n4 is not up to date"},
		{n1 + "," + n2, 0, nil, "on node n1 is in use"},
	} {
		var all []v1.ResourceWithVolumes
		if err := yaml.UnmarshalStrict([]byte("["+tt.replicas+"]"), &all); err != nil {
			t.Fatal(err)
		}
		got, err := SurplusNodes(all, tt.keep)
		if !reflect.DeepEqual(got, tt.want) || !errorMatches(err, tt.wantErr) {
			t.Errorf("SurplusNodes(%s, %d) = %v, %v; want %v, %q", tt.replicas, tt.keep, got, err, tt.want, tt.wantErr)
		}
	}
}

// errorMatches reports whether err contains want. An empty want matches only a nil error.
func errorMatches(err error, want string) bool {
	if want == "" {
		return err == nil
	}
	return err != nil && strings.Contains(err.Error(), want)
}
