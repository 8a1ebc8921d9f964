package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/evict"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
)

const (
	// taintLostQuorum keeps new pods off a node that has lost quorum for some of its volumes.
	taintLostQuorum = "drbd.linbit.com/lost-quorum"
	// taintOwner is the value of the out-of-service taint that the agents set. It distinguishes their taint
	// from one that an administrator or another tool has set.
	taintOwner = "holdfast"
)

// execute carries out the eviction plan for a lost node.
func (a *Agent) execute(ctx context.Context, n *corev1.Node, p evict.Plan) error {
	for _, s := range p.Skip {
		if key := string(s.Pod.UID) + s.Reason; !a.reportedSkips[key] {
			a.reportedSkips[key] = true
			a.recordEvent(ctx, s.Pod, "EvictionSkipped",
				"node "+n.Name+" has lost access to a volume of this pod, but the pod is not evicted: "+s.Reason)
		}
	}
	if p.InProgress() && !a.cfg.NoTaints {
		added, err := a.taint(ctx, n, corev1.Taint{Key: taintLostQuorum, Effect: corev1.TaintEffectNoSchedule})
		if err != nil {
			return err
		}
		if added {
			a.recordEvent(ctx, n, "NodeStorageQuorumLost",
				"node "+a.cfg.Node+" can take over volumes that this node has lost; evicting their pods")
		}
	}
	var errs []error
	for _, d := range p.Delete {
		a.cfg.Log.Info("evicting a pod that has lost its volume", "namespace", d.Pod.Namespace, "pod", d.Pod.Name,
			"node", n.Name, "grace", d.GraceSeconds)
		a.recordEvent(ctx, d.Pod, "VolumeWithoutQuorum",
			"node "+n.Name+" has lost access to a volume of this pod, so the pod is restarted on another node")
		err := a.cfg.Kube.Delete(ctx, d.Pod, client.GracePeriodSeconds(d.GraceSeconds),
			client.Preconditions{UID: &d.Pod.UID})
		if client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("cannot delete pod %s/%s: %w", d.Pod.Namespace, d.Pod.Name, err))
		}
	}
	fastDetach := p.OutOfService && !a.cfg.NoTaints
	errs = append(errs, a.setOutOfService(ctx, n, fastDetach))
	if !fastDetach {
		errs = append(errs, a.detach(ctx, p.Detach))
	}
	return errors.Join(errs...)
}

// detach deletes volume attachments. Kubernetes notices the deletion within a minute.
func (a *Agent) detach(ctx context.Context, names []string) error {
	var errs []error
	for _, name := range names {
		err := a.cfg.Kube.Delete(ctx, &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: name}})
		if client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("cannot delete volume attachment %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

// setOutOfService adds or removes the out-of-service taint, which makes Kubernetes detach the volumes of a
// node's deleted pods immediately. The effect NoSchedule does not affect the node's other pods.
func (a *Agent) setOutOfService(ctx context.Context, n *corev1.Node, enable bool) error {
	if enable {
		_, err := a.taint(ctx, n, corev1.Taint{
			Key:    corev1.TaintNodeOutOfService,
			Value:  taintOwner,
			Effect: corev1.TaintEffectNoSchedule,
		})
		return err
	}
	return a.untaint(ctx, n, func(t corev1.Taint) bool {
		return t.Key == corev1.TaintNodeOutOfService && t.Value == taintOwner
	})
}

func (a *Agent) taint(ctx context.Context, n *corev1.Node, t corev1.Taint) (added bool, err error) {
	if slices.ContainsFunc(n.Spec.Taints, func(have corev1.Taint) bool { return have.Key == t.Key }) {
		return false, nil
	}
	before := n.DeepCopy()
	n.Spec.Taints = append(n.Spec.Taints, t)
	return a.patchTaints(ctx, n, before)
}

func (a *Agent) untaint(ctx context.Context, n *corev1.Node, match func(corev1.Taint) bool) error {
	if !slices.ContainsFunc(n.Spec.Taints, match) {
		return nil
	}
	before := n.DeepCopy()
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, match)
	_, err := a.patchTaints(ctx, n, before)
	return err
}

// patchTaints patches a node with optimistic locking, because the taints are a single list that other agents
// also modify. After a conflict it returns false, and the next pass tries again.
func (a *Agent) patchTaints(ctx context.Context, n, before *corev1.Node) (done bool, err error) {
	err = a.cfg.Kube.Patch(ctx, n, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if apierrors.IsConflict(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot update the taints of node %s: %w", n.Name, err)
	}
	return true, nil
}

// clearOutOfService removes the out-of-service taint from lost nodes that no longer have any volumes
// attached.
func (a *Agent) clearOutOfService(ctx context.Context, nodes map[string][]string) error {
	var errs []error
	for name := range nodes {
		n := &corev1.Node{}
		err := a.cfg.Kube.Get(ctx, client.ObjectKey{Name: name}, n)
		if err == nil {
			err = a.setOutOfService(ctx, n, false)
		}
		errs = append(errs, client.IgnoreNotFound(err))
	}
	return errors.Join(errs...)
}

// untaintSelf removes the taints from the local node once its volumes are healthy again.
func (a *Agent) untaintSelf(ctx context.Context, local []v1.ResourceWithVolumes) error {
	hasState := len(local) == 0
	for _, r := range local {
		if r.State != nil && r.State.NoQuorum {
			a.maybeTainted.Store(true)
			return nil
		}
		hasState = hasState || r.State != nil
	}
	if !hasState {
		return nil // the local satellite is offline
	}
	if a.cfg.NoTaints || !a.maybeTainted.Load() {
		return nil
	}
	n := &corev1.Node{}
	if err := a.cfg.Kube.Get(ctx, client.ObjectKey{Name: a.cfg.Node}, n); err != nil {
		return fmt.Errorf("cannot get the taints of node %s: %w", a.cfg.Node, err)
	}
	isAgentTaint := func(t corev1.Taint) bool {
		return t.Key == taintLostQuorum || (t.Key == corev1.TaintNodeOutOfService && t.Value == taintOwner)
	}
	if slices.ContainsFunc(n.Spec.Taints, isAgentTaint) {
		if err := a.untaint(ctx, n, isAgentTaint); err != nil {
			return err
		}
		a.recordEvent(ctx, n, "NodeStorageQuorumRegained", "the node has regained access to its volumes")
		return nil // check again in the next pass, because the patch may have lost a conflict
	}
	a.maybeTainted.Store(false)
	return nil
}

// recordEvent records an event for a node or a pod. A failure is only logged.
func (a *Agent) recordEvent(ctx context.Context, obj client.Object, reason, message string) {
	kind := "Node"
	if obj.GetNamespace() != "" {
		kind = "Pod"
	}
	err := kube.RecordEvent(ctx, a.cfg.Kube, kube.Event{
		Component: "holdfast-ha",
		Host:      a.cfg.Node,
		Type:      corev1.EventTypeWarning,
		Reason:    reason,
		Message:   message,
		Object: corev1.ObjectReference{
			APIVersion: "v1",
			Kind:       kind,
			Namespace:  obj.GetNamespace(),
			Name:       obj.GetName(),
			UID:        obj.GetUID(),
		},
	})
	if err != nil {
		a.cfg.Log.Warn("failed to record an event", "error", err)
	}
}
