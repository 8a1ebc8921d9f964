package plan

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// SnapshotSecrets returns the sorted names of the secrets that the driver's volume snapshot classes refer to.
func SnapshotSecrets(classes []unstructured.Unstructured) []string {
	names := map[string]bool{}
	for _, c := range classes {
		parameters, _ := c.Object["parameters"].(map[string]any)
		for _, key := range []string{"csi.storage.k8s.io/snapshotter-secret-",
			"csi.storage.k8s.io/snapshotter-list-secret-"} {
			name, _ := parameters[key+"name"].(string)
			if c.Object["driver"] == handle.Driver && name != "" {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}
