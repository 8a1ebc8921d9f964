package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/holdfast-storage/holdfast/api/v1"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// rollout holds the status fields that Deployments and DaemonSets have in common.
type rollout struct {
	metav1.ObjectMeta
	selector                *metav1.LabelSelector
	observedGeneration      int64
	desired, updated, ready int32
	// totalPods includes the pods of the previous version. A ready old pod can mask a new pod that cannot
	// start.
	totalPods int32
}

// workloads returns the observed state of the components and satellites. A satellite is ready only if the
// list nodes shows it as online.
func (r *Common) workloads(ctx context.Context, nodes []api.Node) ([]plan.Workload, error) {
	rollouts, err := r.rollouts(ctx)
	if err != nil {
		return nil, err
	}
	pods := &corev1.PodList{}
	if err := r.List(ctx, pods, client.InNamespace(r.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot list the pods: %w", err)
	}
	var out []plan.Workload
	for _, o := range rollouts {
		// NFS servers are owned by their persistent volumes and report their state in events on the claims.
		owner := metav1.GetControllerOf(&o.ObjectMeta)
		if owner == nil || !strings.HasPrefix(owner.Kind, "Linstor") || o.selector == nil {
			continue
		}
		w := plan.Workload{
			Name:      o.Name,
			Node:      o.selector.MatchLabels[manifest.NodeLabel],
			Problem:   o.problem(pods.Items),
			IsCurrent: o.Annotations[manifest.ReleaseAnnotation] == r.Operator.Image,
		}
		online := slices.ContainsFunc(nodes, func(n api.Node) bool {
			return nodename.Short(n.Name) == w.Node && n.ConnectionStatus == "ONLINE"
		})
		if w.Node != "" && !online {
			w.Problem = cmp.Or(w.Problem,
				"the satellite is not online; see 'kubectl describe linstorsatellite "+w.Node+"'")
		}
		// A watchdog is upgraded together with its satellite.
		w.Node = cmp.Or(w.Node, o.selector.MatchLabels[manifest.WatchdogNodeLabel])
		out = append(out, w)
	}
	return out, nil
}

func (r *Common) rollouts(ctx context.Context) ([]rollout, error) {
	deployments, daemonSets := &appsv1.DeploymentList{}, &appsv1.DaemonSetList{}
	for _, list := range []client.ObjectList{deployments, daemonSets} {
		if err := r.List(ctx, list, client.InNamespace(r.Namespace)); err != nil {
			return nil, fmt.Errorf("cannot list the workloads: %w", err)
		}
	}
	var out []rollout
	for _, d := range deployments.Items {
		s := d.Status
		out = append(out, rollout{
			ObjectMeta:         d.ObjectMeta,
			selector:           d.Spec.Selector,
			observedGeneration: s.ObservedGeneration,
			desired:            *cmp.Or(d.Spec.Replicas, new(int32(1))),
			updated:            s.UpdatedReplicas,
			ready:              s.AvailableReplicas,
			totalPods:          s.Replicas,
		})
	}
	for _, d := range daemonSets.Items {
		s := d.Status
		out = append(out, rollout{
			ObjectMeta:         d.ObjectMeta,
			selector:           d.Spec.Selector,
			observedGeneration: s.ObservedGeneration,
			desired:            s.DesiredNumberScheduled,
			updated:            s.UpdatedNumberScheduled,
			ready:              s.NumberAvailable,
			totalPods:          s.CurrentNumberScheduled,
		})
	}
	return out, nil
}

// problem explains why a workload is not rolled out and ready, with the kubelet's reason if there is one. It
// returns "" if the workload is ready.
func (o rollout) problem(pods []corev1.Pod) string {
	switch {
	case o.observedGeneration < o.Generation:
		return "Kubernetes has not started its rollout"
	case o.updated >= o.desired && o.ready >= o.desired && o.totalPods == o.updated:
		return ""
	}
	selector := labels.SelectorFromSet(o.selector.MatchLabels)
	return fmt.Sprintf("%d of %d pods are ready and %d up to date%s; see 'kubectl -n %s describe pods -l %s'",
		o.ready, o.desired, o.updated, waitingCause(pods, selector), o.Namespace, selector)
}

// waitingCause returns the kubelet's reason why a container of the selected pods does not start, in parentheses.
func waitingCause(pods []corev1.Pod, selector labels.Selector) string {
	var causes []string
	for _, p := range pods {
		for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			if w := c.State.Waiting; w != nil && w.Message != "" && selector.Matches(labels.Set(p.Labels)) {
				causes = append(causes, fmt.Sprintf(" (container %s: %s: %s)", c.Name, w.Reason, w.Message))
			}
		}
	}
	slices.Sort(causes)
	return cmp.Or(causes...)
}

// checkComponentsReady returns an error that names every component that is not ready.
func (r *Cluster) checkComponentsReady(ctx context.Context, nodes []api.Node, c *v1.LinstorCluster) error {
	all, err := r.workloads(ctx, nodes)
	if err != nil {
		return err
	}
	if unready := plan.DescribeUnready(all); unready != "" {
		return waitingError{unready}
	}
	if c.Status.RunningSatellites < c.Status.ScheduledSatellites {
		return waitingError{c.Status.Satellites + " satellites are online; see 'kubectl get linstorsatellites'"}
	}
	return nil
}

// rollOut applies the cluster's objects. During an upgrade, the other components keep their version until the
// new controller is ready.
func (r *Cluster) rollOut(ctx context.Context, c *v1.LinstorCluster, want []*unstructured.Unstructured) error {
	all, err := r.workloads(ctx, nil)
	if err != nil {
		return err
	}
	deferred := plan.WaitingForController(all)
	if len(deferred) == 0 || c.Spec.ExternalController != nil {
		return r.applyIfChanged(ctx, c, c.Name, clusterKinds(), want)
	}
	first := slices.DeleteFunc(slices.Clone(want), func(u *unstructured.Unstructured) bool {
		return u.GetAPIVersion() == "apps/v1" && slices.Contains(deferred, u.GetName())
	})
	return cmp.Or[error](r.applyWithoutPruning(ctx, c, first),
		waitingError{"the upgrade of " + strings.Join(deferred, ", ") + " waits until the controller is ready"})
}

// upgradeBlocker describes what the upgrade of a satellite is waiting for, or returns "".
func (r *Satellite) upgradeBlocker(ctx context.Context, s *v1.LinstorSatellite) (string, error) {
	all, err := r.workloads(ctx, nil)
	node := nodename.Short(s.Name)
	outdated := slices.ContainsFunc(all, func(w plan.Workload) bool { return w.Node == node && !w.IsCurrent })
	if err != nil || !outdated {
		return "", err
	}
	c, err := r.connect(ctx, s.Spec.ClusterRef)
	if err != nil {
		return "", err
	}
	defer c.Close()
	nodes, err := c.Nodes.List(ctx)
	if err != nil {
		blocker := "the upgrade waits for the controller: " + err.Error()
		return blocker, nil //nolint:nilerr // the controller is being upgraded
	}
	all, err = r.workloads(ctx, nodes)
	return plan.UpgradeBlocker(all, node), err
}
