package kubeapi

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
)

// DeletedVolume returns the persistent volume that Kubernetes is deleting together with a volume, or nil.
func (c *Client) DeletedVolume(ctx context.Context, volumeHandle string) (*record.Volume, error) {
	get := func(name string) (*record.Volume, error) {
		pv := &record.Volume{}
		err := fetch(ctx, c.coreRequest().Resource("persistentvolumes").Name(name), pv)
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
		if pv.Spec.CSI.Handle != volumeHandle {
			return nil, nil
		}
		return pv, nil
	}
	// The names are usually equal, which avoids listing all persistent volumes.
	if pv, err := get(volumeHandle); pv != nil || err != nil {
		return pv, err
	}
	all, err := c.Volumes(ctx, volumeHandle)
	for _, pv := range all {
		if pv.ReclaimPolicy == "Delete" {
			return get(pv.Name)
		}
	}
	return nil, err
}
