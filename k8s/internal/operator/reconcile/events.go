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

// recordEvent records an event for one of the operator's custom resources.
func (r *Common) recordEvent(ctx context.Context, obj client.Object, eventType, reason, message string) error {
	kind, err := r.GroupVersionKindFor(obj)
	if err != nil {
		return fmt.Errorf("cannot record event %s: %w", reason, err)
	}
	return kube.RecordEvent(ctx, r.Client, kube.Event{
		Component: "holdfast-operator",
		Type:      eventType,
		Reason:    reason,
		Message:   message,
		Object: corev1.ObjectReference{
			APIVersion: kind.GroupVersion().String(),
			Kind:       kind.Kind,
			Name:       obj.GetName(),
			UID:        obj.GetUID(),
		},
	})
}

// recordPlanAndRun sends a request to the storage controller as a dry run, records the plan as an event, and
// then sends the request for real. If the event cannot be recorded, the real request is not sent.
func (r *Common) recordPlanAndRun(
	ctx context.Context, obj client.Object, reason, cause string, send func(...storage.Option) (*storage.Reply, error),
) error {
	preview, err := send(storage.DryRun())
	if err != nil {
		return err
	}
	if err := r.recordEvent(ctx, obj, corev1.EventTypeNormal, reason,
		cause+". Plan: "+plan.Summary(preview.Plan)); err != nil {
		return err
	}
	_, err = send()
	return err
}
