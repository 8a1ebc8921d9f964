package reconcile

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// event writes an event about an object of the operator.
func (r *Common) event(ctx context.Context, about client.Object, eventType, reason, message string) error {
	kind, err := r.GroupVersionKindFor(about)
	if err != nil {
		return fmt.Errorf("write the event %s: %w", reason, err)
	}
	return kube.RecordEvent(ctx, r.Client, kube.Event{Component: "holdfast-operator", Type: eventType, Reason: reason, Message: message,
		Object: corev1.ObjectReference{APIVersion: kind.GroupVersion().String(), Kind: kind.Kind, Name: about.GetName(), UID: about.GetUID()}})
}

// announced makes a call of the storage controller after its dry run was published as an event.
// Without the event the call is not made.
func (r *Common) announced(ctx context.Context, about client.Object, reason, why string, call func(...storage.Option) (*storage.Reply, error)) error {
	preview, err := call(storage.DryRun())
	if err != nil {
		return err
	}
	if err := r.event(ctx, about, corev1.EventTypeNormal, reason, why+". Plan: "+plan.Summary(preview.Plan)); err != nil {
		return err
	}
	_, err = call()
	return err
}
