package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const (
	// ignoreDrainAnnotation is "true" on a node that gets no drain guard, and no maintenance mode when it is cordoned.
	ignoreDrainAnnotation = "holdfast.storage/ignore-drain"
	// maintenanceOwner marks the maintenance mode that the operator has entered. It ends no other.
	maintenanceOwner = "kubernetes"
	// drainCondition is false while a drain waits, or if the node cannot be protected from one.
	drainCondition = "DrainHandled"
	// cordonedInterval is how often the risk of a released node is checked again.
	cordonedInterval = 20 * time.Second
)

// Drains makes the drain of a node wait until the storage cluster can do without that node.
//
// Each storage node has a guard: a pod whose budget never allows its eviction. When the node is cordoned, Drains asks
// the controller for maintenance mode, and deletes the guard only once that is committed. So the controller decides,
// for one node after the other, and a drain waits while it or the operator is down.
type Drains struct {
	Common
	// inServiceAt is when each node was last found not to be in the operator's maintenance mode. It saves an idle
	// operator the requests.
	inServiceAt map[string]time.Time
	now         func() time.Time
}

func newDrains(c Common) *Drains {
	return &Drains{Common: c, inServiceAt: map[string]time.Time{}, now: time.Now}
}

// Reconcile runs one pass.
func (r *Drains) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	s, node := &v1.LinstorSatellite{}, &corev1.Node{}
	if err := r.Get(ctx, req.NamespacedName, s); err != nil {
		delete(r.inServiceAt, req.Name)
		return ctrl.Result{}, client.IgnoreNotFound(err) // the guard is deleted with its owner
	}
	err := r.Get(ctx, req.NamespacedName, node)
	if err != nil || controllerutil.ContainsFinalizer(s, metav1.FinalizerDeleteDependents) {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	var message string
	isIgnored := node.Annotations[ignoreDrainAnnotation] == "true"
	isDraining := plan.IsCordoned(node) && !isIgnored
	if isDraining {
		message, err = r.release(ctx, s, node)
	} else {
		message, err = r.protect(ctx, s, isIgnored)
	}
	if reportErr := r.report(ctx, s, node, isDraining, message, err); reportErr != nil {
		return requeue(client.IgnoreNotFound(reportErr))
	}
	switch {
	case errors.Is(err, errNoMaintenanceMode):
		return requeue(nil)
	case err == nil && isDraining:
		return ctrl.Result{RequeueAfter: cordonedInterval}, nil
	}
	return requeue(err)
}

var errNoMaintenanceMode = errors.New("drains are not checked, because the controller is not Holdfast and has no " +
	"maintenance mode; check the replicas before each drain, or migrate to Holdfast's controller")

// storageNode returns a node as the controller knows it. It is empty if the node is not registered.
func storageNode(ctx context.Context, c *storage.Client, name string) (api.Node, error) {
	version, err := c.Controller.Version(ctx)
	if err != nil {
		return api.Node{}, waitingError{"the controller cannot be reached: " + err.Error()}
	}
	if version.Cluster == "" {
		return api.Node{}, errNoMaintenanceMode
	}
	n, err := c.Nodes.Get(ctx, name)
	if storage.IsNotFound(err) {
		return api.Node{}, nil
	}
	return n, err
}

// protect gives a node in service its guard, and ends the operator's maintenance mode.
func (r *Drains) protect(ctx context.Context, s *v1.LinstorSatellite, isIgnored bool) (string, error) {
	message, needsGuard := "the node has a drain guard", !isIgnored && plan.NeedsDrainGuard(s)
	setGuard := r.ensureGuard
	if !needsGuard {
		message, setGuard = "the node has no storage, or is annotated with "+ignoreDrainAnnotation, r.removeGuard
	}
	if at, ok := r.inServiceAt[s.Name]; ok && r.now().Sub(at) < reapplyInterval {
		return message, setGuard(ctx, s)
	}
	var n api.Node
	c, err := r.connect(ctx, s.Spec.ClusterRef)
	if err == nil {
		defer c.Close()
		n, err = storageNode(ctx, c, s.Name)
	}
	if errors.Is(err, errNoMaintenanceMode) {
		return "", cmp.Or(r.removeGuard(ctx, s), err)
	}
	guardErr := setGuard(ctx, s)
	switch {
	case err != nil:
		return "", cmp.Or(guardErr, err)
	case n.MaintenanceOwner != maintenanceOwner:
		r.inServiceAt[s.Name] = r.now()
	case guardErr == nil || n.ConnectionStatus != "ONLINE":
		// The controller must not count on a node that nothing keeps from being drained.
		return "", cmp.Or[error](endMaintenance(ctx, c, s.Name), waitingError{"the node is leaving maintenance mode"})
	}
	return message, guardErr
}

// endMaintenance ends the operator's maintenance mode without waiting for resyncs. The next drain waits for them
// anyway, and a disk that has failed in the meantime can only be rebuilt afterward.
func endMaintenance(ctx context.Context, c *storage.Client, node string) error {
	_, err := c.Nodes.ExitMaintenance(ctx, node, api.MaintenanceExit{Force: true, Owner: maintenanceOwner})
	if err != nil {
		return fmt.Errorf("cannot end the maintenance mode of node %s: %w", node, err)
	}
	return nil
}

// release deletes the guard of a cordoned node if the controller accepts its outage, and restores it if the controller
// refuses. Without a decision, nothing changes.
func (r *Drains) release(ctx context.Context, s *v1.LinstorSatellite, node *corev1.Node) (string, error) {
	delete(r.inServiceAt, s.Name)
	c, err := r.connect(ctx, s.Spec.ClusterRef)
	if err != nil {
		return "", err
	}
	defer c.Close()
	message, err := r.requestOutage(ctx, c, node)
	refusal, isAPIError := errors.AsType[*storage.APIError](err)
	switch {
	case err == nil, errors.Is(err, errNoMaintenanceMode):
		return message, cmp.Or(r.removeGuard(ctx, s), err)
	case !isAPIError || !refusal.Has(api.FailInUse):
		return "", err
	}
	if err := r.ensureGuard(ctx, s); err != nil && !errors.As(err, new(waitingError)) {
		return "", err
	}
	all, _ := c.Nodes.List(ctx) // only for the message
	return "", waitingError{"without this node, " + refusal.RCs[0].Cause + plan.DescribeAbsent(all, s.Name) +
		"; start or uncordon the other nodes, wait for resyncs, or add a replica"}
}

// requestOutage returns nil if a node may go offline, and says why.
func (r *Drains) requestOutage(ctx context.Context, c *storage.Client, node *corev1.Node) (string, error) {
	n, err := storageNode(ctx, c, node.Name)
	if err != nil || n.Name == "" || slices.Contains(n.Flags, "EVICTED") {
		return "the node is not in service in the storage cluster", err
	}
	var options []storage.Option
	message := "the node is in maintenance mode, and can be taken offline"
	if plan.Outage(n, r.now()) >= plan.MaxMaintenanceOutage {
		// The controller does not count on an offline node, so nothing has to be committed.
		options, message = append(options, storage.DryRun()), "the node has been offline for too long for maintenance"
		if n.MaintenanceOwner == maintenanceOwner {
			if err := endMaintenance(ctx, c, n.Name); err != nil {
				return "", err
			}
		}
	}
	if plan.SeemsDown(node, n, r.now()) {
		// A drain takes nothing away. Entering maintenance mode would hide the failure.
		replicas, err := replicasOfNodeVolumes(ctx, c, n.Name)
		if err != nil || plan.CheckDisconnected(replicas, n.Name) == nil {
			return "the node is down", err
		}
	}
	in := api.MaintenanceEnter{Owner: maintenanceOwner, StopUnreplicated: true}
	_, err = c.Nodes.EnterMaintenance(ctx, n.Name, in, options...)
	return message, err
}

// report sets the condition. For a drain, it also records each change as an event of the node.
func (r *Drains) report(
	ctx context.Context, s *v1.LinstorSatellite, node *corev1.Node, isDraining bool, message string, err error,
) error {
	eventType, reason := corev1.EventTypeNormal, "DrainAllowed"
	if isDraining && err != nil && !errors.Is(err, errNoMaintenanceMode) {
		eventType, reason = corev1.EventTypeWarning, "DrainBlocked"
		err = waitingError{"a drain waits: " + describeError(err) + ". To accept that volumes stop, run " +
			"'kubectl annotate node " + node.Name + " " + ignoreDrainAnnotation + "=true'"}
	}
	before := s.Status.DeepCopy()
	setCondition(&s.Status.Conditions, s.Generation, drainCondition, err, message)
	if equality.Semantic.DeepEqual(before, &s.Status) {
		return nil
	}
	if isDraining {
		text := meta.FindStatusCondition(s.Status.Conditions.Conditions, drainCondition).Message
		if err := r.recordEvent(ctx, node, eventType, reason, text); err != nil {
			return err
		}
	}
	return r.Status().Update(ctx, s)
}
