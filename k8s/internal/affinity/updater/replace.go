package updater

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
)

// replace replaces a persistent volume with the object next. It first saves next in a property of the volume
// definition, so that a crash between the deletion and the creation loses nothing.
func (c *Controller) replace(ctx context.Context, resource string, next *corev1.PersistentVolume) error {
	data, err := json.Marshal(next)
	if err != nil {
		return fmt.Errorf("cannot save the persistent volume: %w", err)
	}
	_, err = c.cfg.Storage.VolumeDefinitions.Modify(ctx, resource, volumeNumber(next),
		v1.VolumeDefinitionModify{OverrideProps: map[string]string{savedVolumeProp: string(data)}})
	if err != nil {
		return fmt.Errorf("cannot save the persistent volume: %w", err)
	}
	return c.finishReplacement(ctx, resource, next)
}

// resumeReplacements completes replacements that were interrupted.
func (c *Controller) resumeReplacements(ctx context.Context) error {
	all, err := c.cfg.Storage.ResourceDefinitions.List(ctx, storage.WithVolumeDefinitions())
	if err != nil {
		return fmt.Errorf("cannot list interrupted replacements of persistent volumes: %w", err)
	}
	var errs []error
	for _, d := range all {
		for _, vd := range d.VolumeDefinitions {
			if vd.Props[savedVolumeProp] == "" {
				continue
			}
			next := &corev1.PersistentVolume{}
			if err := json.Unmarshal([]byte(vd.Props[savedVolumeProp]), next); err != nil {
				errs = append(errs, fmt.Errorf("volume %s: property %s: %w", d.Name, savedVolumeProp, err))
				continue
			}
			// The saved object must refer to this resource. Clones inherit the property from their source,
			// and a user who can set the property must not be able to create arbitrary persistent volumes.
			if csi := next.Spec.CSI; csi != nil && csi.Driver == handle.Driver &&
				handle.Resource(csi.VolumeHandle) == d.Name {
				errs = append(errs, c.finishReplacement(ctx, d.Name, next))
			}
		}
	}
	return errors.Join(errs...)
}

// finishReplacement deletes the old persistent volume if it still exists, and creates the new one.
func (c *Controller) finishReplacement(ctx context.Context, resource string, next *corev1.PersistentVolume) error {
	current := &corev1.PersistentVolume{}
	err := c.cfg.Kube.Get(ctx, client.ObjectKey{Name: next.Name}, current)
	// next carries the UID of the object that it replaces.
	if err == nil && current.UID == next.UID {
		if err = c.deleteRetainingData(ctx, current); err == nil {
			// The old object is gone; continue as if Get had not found it.
			err = apierrors.NewNotFound(corev1.Resource("persistentvolumes"), next.Name)
		}
	}
	if apierrors.IsNotFound(err) {
		created := next.DeepCopy()
		created.UID = ""
		if err = c.cfg.Kube.Create(ctx, created); err == nil {
			c.cfg.Log.Info("updated the node affinity of a volume", "volume", next.Name)
			c.recordEvent(ctx, created)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot replace persistent volume %s: %w", next.Name, err)
	}
	_, err = c.cfg.Storage.VolumeDefinitions.Modify(ctx, resource, volumeNumber(next),
		v1.VolumeDefinitionModify{DeleteProps: []string{savedVolumeProp}})
	return err
}

// deleteRetainingData deletes a persistent volume from Kubernetes. The data is retained regardless of the
// reclaim policy.
func (c *Controller) deleteRetainingData(ctx context.Context, pv *corev1.PersistentVolume) error {
	if pv.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
		before := pv.DeepCopy()
		pv.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
		if err := c.cfg.Kube.Patch(ctx, pv, client.MergeFrom(before)); err != nil {
			return fmt.Errorf("cannot set the reclaim policy to Retain: %w", err)
		}
	}
	if err := c.cfg.Kube.Delete(ctx, pv, client.Preconditions{UID: &pv.UID}); err != nil {
		return client.IgnoreNotFound(err)
	}
	before := pv.DeepCopy()
	pv.Finalizers = nil
	return client.IgnoreNotFound(c.cfg.Kube.Patch(ctx, pv, client.MergeFrom(before)))
}

func (c *Controller) recordEvent(ctx context.Context, pv *corev1.PersistentVolume) {
	ref := pv.Spec.ClaimRef
	if ref == nil {
		return
	}
	err := kube.RecordEvent(ctx, c.cfg.Kube, kube.Event{
		Component: "holdfast-affinity",
		Type:      corev1.EventTypeNormal,
		Reason:    "VolumeAffinityUpdated",
		Message:   "the node affinity was updated to match the volume's replicas",
		Object: corev1.ObjectReference{
			APIVersion: "v1",
			Kind:       "PersistentVolumeClaim",
			Namespace:  ref.Namespace,
			Name:       ref.Name,
			UID:        ref.UID,
		},
	})
	if err != nil {
		c.cfg.Log.Warn("failed to record an event", "error", err)
	}
}

func volumeNumber(pv *corev1.PersistentVolume) int32 {
	_, n := handle.Split(pv.Spec.CSI.VolumeHandle)
	return n
}
