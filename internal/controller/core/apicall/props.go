package apicall

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// ModifyProps atomically applies a modification to an object's properties. It returns the new properties and
// one response entry per changed key.
func ModifyProps(
	class prop.Class, current, override map[string]string, deleteKeys, deleteNamespaces []string,
) (map[string]string, []v1.ApiCallRc, error) {
	if err := volumekey.CheckProps(override); err != nil {
		return nil, nil, err
	}
	next, changes, f := prop.Modify(class, current, override, deleteKeys, deleteNamespaces)
	if f != nil {
		return nil, nil, f
	}
	var out []v1.ApiCallRc
	for _, c := range changes {
		out = append(out, c.RC())
	}
	return recordQuorumSetBy(class, current, override, next, deleteKeys), out, nil
}
