package follow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
)

// replace puts a persistent volume in the place of the old one. The storage controller keeps
// it until it is there, so that a crash between loses nothing.
func (c *Controller) replace(ctx context.Context, resource string, next *corev1.PersistentVolume) error {
	data, err := json.Marshal(next)
	if err != nil {
		return fmt.Errorf("save the persistent volume: %w", err)
	}
	_, err = c.cfg.Storage.VolumeDefinitions.Modify(ctx, resource, number(next), v1.VolumeDefinitionModify{OverrideProps: map[string]string{saved: string(data)}})
	if err != nil {
		return fmt.Errorf("save the persistent volume: %w", err)
	}
	return c.finish(ctx, resource, next)
}

// resume finishes what was broken off.
func (c *Controller) resume(ctx context.Context) error {
	all, err := c.cfg.Storage.ResourceDefinitions.List(ctx, storage.WithVolumeDefinitions())
	if err != nil {
		return fmt.Errorf("look for persistent volumes that were being replaced: %w", err)
	}
	var errs []error
	for _, d := range all {
		for _, vd := range d.VolumeDefinitions {
			if vd.Props[saved] == "" {
				continue
			}
			next := &corev1.PersistentVolume{}
			if err := json.Unmarshal([]byte(vd.Props[saved]), next); err != nil {
				errs = append(errs, fmt.Errorf("volume %s: property %s: %w", d.Name, saved, err))
				continue
			}
			// Clones inherit the property, and whoever may set it must not make arbitrary persistent volumes.
			if csi := next.Spec.CSI; csi != nil && csi.Driver == handle.Driver && handle.Resource(csi.VolumeHandle) == d.Name {
				errs = append(errs, c.finish(ctx, d.Name, next))
			}
		}
	}
	return errors.Join(errs...)
}

// finish removes the old persistent volume, if it is still there, and makes the new one.
func (c *Controller) finish(ctx context.Context, resource string, next *corev1.PersistentVolume) error {
	now := &corev1.PersistentVolume{}
	err := c.cfg.Kube.Get(ctx, client.ObjectKey{Name: next.Name}, now)
	if err == nil && now.UID == next.UID {
		if err = c.remove(ctx, now); err == nil {
			err = apierrors.NewNotFound(corev1.Resource("persistentvolumes"), next.Name)
		}
	}
	if apierrors.IsNotFound(err) {
		made := next.DeepCopy()
		made.UID = ""
		if err = c.cfg.Kube.Create(ctx, made); err == nil {
			c.cfg.Log.Info("the volume's node affinity follows its replicas", "volume", next.Name)
			c.tell(ctx, made)
		}
	}
	if err != nil {
		return fmt.Errorf("replace persistent volume %s: %w", next.Name, err)
	}
	_, err = c.cfg.Storage.VolumeDefinitions.Modify(ctx, resource, number(next), v1.VolumeDefinitionModify{DeleteProps: []string{saved}})
	return err
}

// remove takes a persistent volume away from Kubernetes; its data stays, whatever the
// reclaim policy says.
func (c *Controller) remove(ctx context.Context, pv *corev1.PersistentVolume) error {
	if pv.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
		before := pv.DeepCopy()
		pv.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
		if err := c.cfg.Kube.Patch(ctx, pv, client.MergeFrom(before)); err != nil {
			return fmt.Errorf("keep the data: %w", err)
		}
	}
	if err := c.cfg.Kube.Delete(ctx, pv, client.Preconditions{UID: &pv.UID}); err != nil {
		return client.IgnoreNotFound(err)
	}
	before := pv.DeepCopy()
	pv.Finalizers = nil
	return client.IgnoreNotFound(c.cfg.Kube.Patch(ctx, pv, client.MergeFrom(before)))
}

func (c *Controller) tell(ctx context.Context, pv *corev1.PersistentVolume) {
	ref := pv.Spec.ClaimRef
	if ref == nil {
		return
	}
	err := kube.Tell(ctx, c.cfg.Kube, kube.Event{By: "holdfast-affinity", Type: corev1.EventTypeNormal, Reason: "VolumeAffinityUpdated",
		Message: "the volume can be used where its replicas are now",
		About:   corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: ref.Namespace, Name: ref.Name, UID: ref.UID}})
	if err != nil {
		c.cfg.Log.Warn("an event is missing", "error", err)
	}
}

func number(pv *corev1.PersistentVolume) int32 {
	_, n := handle.Split(pv.Spec.CSI.VolumeHandle)
	return n
}
