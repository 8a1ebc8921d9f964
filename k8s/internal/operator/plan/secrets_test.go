package plan

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// TestSnapshotSecrets checks that the CSI controller may read only the secrets that its classes name.
func TestSnapshotSecrets(t *testing.T) {
	var classes []unstructured.Unstructured
	for _, c := range [][4]string{
		{"linstor.csi.linbit.com", "snapshotter", "storage", "s3"},
		{"linstor.csi.linbit.com", "snapshotter-list", "storage", "list"},
		{"linstor.csi.linbit.com", "snapshotter", "own", "near"},
		{"linstor.csi.linbit.com", "snapshotter", "storage", ""},
		{"ebs.csi.aws.com", "snapshotter", "storage", "foreign"},
	} {
		key := fmt.Sprintf("csi.storage.k8s.io/%s-secret-", c[1])
		classes = append(classes, unstructured.Unstructured{Object: map[string]any{
			"driver":     c[0],
			"parameters": map[string]any{key + "namespace": c[2], key + "name": c[3]},
		}})
	}
	if got := strings.Join(SnapshotSecrets(classes), ","); got != "list,near,s3" {
		t.Errorf("the secrets are %q, want list, near and s3", got)
	}
}
