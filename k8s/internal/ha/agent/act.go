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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/evict"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
)

const (
	// lostQuorum keeps new pods off a node while its volumes are used elsewhere.
	lostQuorum = "drbd.linbit.com/lost-quorum"
	// mine is the value of the agents' taint out-of-service: others set it too.
	mine = "holdfast"
)

// carryOut does what was planned for a lost node.
func (a *Agent) carryOut(ctx context.Context, n *corev1.Node, p evict.Plan) error {
	for _, s := range p.Stay {
		if key := string(s.Pod.UID) + s.Why; !a.told[key] {
			a.told[key] = true
			a.tell(ctx, s.Pod, "NotMoved", "node "+n.Name+" has lost access to a volume of this pod, but the pod stays there: "+s.Why)
		}
	}
	if p.Moves() && !a.cfg.NoTaints {
		added, err := a.taint(ctx, n, corev1.Taint{Key: lostQuorum, Effect: corev1.TaintEffectNoSchedule})
		if err != nil {
			return err
		}
		if added {
			a.tell(ctx, n, "NodeStorageQuorumLost", "node "+a.cfg.Node+" can go on with volumes that this node has lost; their pods are moved")
		}
	}
	var errs []error
	for _, d := range p.Delete {
		a.cfg.Log.Info("a pod is moved away from its lost volume", "namespace", d.Pod.Namespace, "pod", d.Pod.Name, "node", n.Name, "grace", d.Grace)
		a.tell(ctx, d.Pod, "VolumeWithoutQuorum", "node "+n.Name+" has lost access to a volume of this pod, so the pod is restarted on another node")
		err := a.cfg.Kube.Delete(ctx, d.Pod, client.GracePeriodSeconds(d.Grace), client.Preconditions{UID: &d.Pod.UID})
		if client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("delete pod %s/%s: %w", d.Pod.Namespace, d.Pod.Name, err))
		}
	}
	quick := p.OutOfService && !a.cfg.NoTaints
	errs = append(errs, a.outOfService(ctx, n, quick))
	if !quick {
		errs = append(errs, a.detach(ctx, p.Detach))
	}
	return errors.Join(errs...)
}

// detach deletes attachments. Kubernetes notices within a minute.
func (a *Agent) detach(ctx context.Context, names []string) error {
	var errs []error
	for _, name := range names {
		err := a.cfg.Kube.Delete(ctx, &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: name}})
		if client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("delete the attachment %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

// outOfService has Kubernetes detach, at once, the volumes of a node's deleted pods, or
// ends that. The effect NoSchedule leaves the node's other pods alone.
func (a *Agent) outOfService(ctx context.Context, n *corev1.Node, on bool) error {
	if on {
		_, err := a.taint(ctx, n, corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: mine, Effect: corev1.TaintEffectNoSchedule})
		return err
	}
	return a.untaint(ctx, n, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService && t.Value == mine })
}

func (a *Agent) taint(ctx context.Context, n *corev1.Node, t corev1.Taint) (added bool, err error) {
	if slices.ContainsFunc(n.Spec.Taints, func(have corev1.Taint) bool { return have.Key == t.Key }) {
		return false, nil
	}
	before := n.DeepCopy()
	n.Spec.Taints = append(n.Spec.Taints, t)
	return a.patch(ctx, n, before)
}

func (a *Agent) untaint(ctx context.Context, n *corev1.Node, which func(corev1.Taint) bool) error {
	if !slices.ContainsFunc(n.Spec.Taints, which) {
		return nil
	}
	before := n.DeepCopy()
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, which)
	_, err := a.patch(ctx, n, before)
	return err
}

// patch changes a node unless somebody else has done so meanwhile, such as another agent:
// taints are one list. The next pass then looks again.
func (a *Agent) patch(ctx context.Context, n, before *corev1.Node) (done bool, err error) {
	err = a.cfg.Kube.Patch(ctx, n, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if apierrors.IsConflict(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("change the taints of node %s: %w", n.Name, err)
	}
	return true, nil
}

// serve takes the taint out-of-service off lost nodes that have no volumes any more.
func (a *Agent) serve(ctx context.Context, nodes map[string][]string) error {
	var errs []error
	for name := range nodes {
		n := &corev1.Node{}
		err := a.cfg.Kube.Get(ctx, client.ObjectKey{Name: name}, n)
		if err == nil {
			err = a.outOfService(ctx, n, false)
		}
		errs = append(errs, client.IgnoreNotFound(err))
	}
	return errors.Join(errs...)
}

// back takes the taints off the own node once its volumes are in order again.
func (a *Agent) back(ctx context.Context, own []v1.ResourceWithVolumes) error {
	told := len(own) == 0
	for _, r := range own {
		if r.State != nil && r.State.NoQuorum {
			a.doubt.Store(true)
			return nil
		}
		told = told || r.State != nil
	}
	if !told {
		return nil // the own satellite is away
	}
	if a.cfg.NoTaints || !a.doubt.Load() {
		return nil
	}
	n := &corev1.Node{}
	if err := a.cfg.Kube.Get(ctx, client.ObjectKey{Name: a.cfg.Node}, n); err != nil {
		return fmt.Errorf("look for the taints of node %s: %w", a.cfg.Node, err)
	}
	left := func(t corev1.Taint) bool {
		return t.Key == lostQuorum || t.Key == corev1.TaintNodeOutOfService && t.Value == mine
	}
	if slices.ContainsFunc(n.Spec.Taints, left) {
		if err := a.untaint(ctx, n, left); err != nil {
			return err
		}
		a.tell(ctx, n, "NodeStorageQuorumRegained", "the node has its volumes again")
		return nil // the next pass looks again: Kubernetes changes the taints of a returning node too, and may have won
	}
	a.doubt.Store(false)
	return nil
}

// tell writes an event about a node or a pod. That it cannot be written stops nothing.
func (a *Agent) tell(ctx context.Context, about client.Object, reason, message string) {
	kind := "Node"
	if about.GetNamespace() != "" {
		kind = "Pod"
	}
	err := kube.RecordEvent(ctx, a.cfg.Kube, kube.Event{Component: "holdfast-ha", Host: a.cfg.Node, Type: corev1.EventTypeWarning, Reason: reason, Message: message,
		Object: corev1.ObjectReference{APIVersion: "v1", Kind: kind, Namespace: about.GetNamespace(), Name: about.GetName(), UID: about.GetUID()}})
	if err != nil {
		a.cfg.Log.Warn("an event is missing", "error", err)
	}
}
