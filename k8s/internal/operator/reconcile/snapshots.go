package reconcile

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

func snapshotClass() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: "snapshot.storage.k8s.io", Version: "v1", Kind: "VolumeSnapshotClass"}
}

// snapshotSecrets returns the names of the secrets that the CSI controller needs in other namespaces.
func (r *Common) snapshotSecrets(ctx context.Context) ([]string, error) {
	classes := &unstructured.UnstructuredList{}
	classes.SetGroupVersionKind(snapshotClass())
	if err := r.List(ctx, classes); err != nil {
		return nil, fmt.Errorf("cannot list the volume snapshot classes: %w", err)
	}
	return plan.SnapshotSecrets(classes.Items), nil
}
