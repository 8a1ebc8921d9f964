package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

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
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
	"github.com/holdfast-storage/holdfast/k8s/internal/recovery"
)

// deselectedAnnotation marks a satellite that is being deleted because its node is no longer eligible. Unlike
// a manual deletion, this deletion is canceled if the node becomes eligible again.
const deselectedAnnotation = "holdfast.storage/deselected"

func retainsNode(s *v1.LinstorSatellite) bool {
	return s.Spec.DeletionPolicy != "Evacuate" && s.Spec.DeletionPolicy != "Delete"
}

// finalize carries out the deletion policy, and removes the finalizer when that is done.
func (r *Satellite) finalize(
	ctx context.Context, s *v1.LinstorSatellite, before *v1.LinstorSatelliteStatus,
) (ctrl.Result, error) {
	if !controllerutil.ContainsFinalizer(s, satelliteFinalizer) {
		return ctrl.Result{}, nil
	}
	err := r.applyDeletionPolicy(ctx, s)
	setCondition(&s.Status.Conditions, s.Generation, v1.SatelliteDeleted, err, "")
	// Update the status even just before the object is deleted, because 'kubectl wait' must see the final
	// conditions.
	if !equality.Semantic.DeepEqual(before, &s.Status) {
		if err := r.Status().Update(ctx, s); err != nil {
			return requeue(client.IgnoreNotFound(err))
		}
	}
	if err != nil {
		return requeue(err)
	}
	controllerutil.RemoveFinalizer(s, satelliteFinalizer)
	return requeue(client.IgnoreNotFound(r.Update(ctx, s)))
}

func (r *Satellite) applyDeletionPolicy(ctx context.Context, s *v1.LinstorSatellite) error {
	cluster := &v1.LinstorCluster{}
	err := r.Get(ctx, client.ObjectKey{Name: s.Spec.ClusterRef.Name}, cluster)
	// If the whole cluster is being deleted, or was deleted and recreated, the data stays where it is.
	clusterDeleted := cluster.DeletionTimestamp != nil || !metav1.IsControlledBy(s, cluster)
	if err != nil || retainsNode(s) || clusterDeleted {
		return client.IgnoreNotFound(err)
	}
	if eligible, err := r.isEligibleAgain(ctx, cluster, s); eligible || err != nil {
		return err
	}
	c, err := r.connect(ctx, s.Spec.ClusterRef)
	if err != nil {
		return err
	}
	defer c.Close()
	n, err := c.Nodes.Get(ctx, s.Name)
	if storage.IsNotFound(err) || (err == nil && !recovery.HasConnected(n)) {
		if err := r.awaitRecovery(ctx, c, s); err != nil {
			return err
		}
	}
	if err == nil {
		observeDeparting(s, n)
	}
	switch {
	case storage.IsNotFound(err):
		return setEvacuationConditions(s, nil)
	case err != nil:
		return fmt.Errorf("cannot get node %s: %w", s.Name, err)
	case s.Spec.DeletionPolicy == "Delete":
		return r.removeByPolicy(ctx, c, s, n)
	case slices.Contains(n.Flags, "EVICTED"):
		return setEvacuationConditions(s, r.removeEvicted(ctx, c, s, n))
	case !slices.Contains(n.Flags, "EVACUATE"):
		if err := r.startEvacuation(ctx, c, s, n, cluster.Spec.MaxConcurrentEvacuations); err != nil {
			return setEvacuationConditions(s, err)
		}
	}
	return setEvacuationConditions(s, r.finishEvacuation(ctx, c, s))
}

// observeDeparting keeps the conditions current while the node is being removed, and therefore no longer configured.
func observeDeparting(s *v1.LinstorSatellite, n api.Node) {
	setCondition(&s.Status.Conditions, s.Generation, v1.Available, checkOnline(n), n.ConnectionStatus)
	meta.RemoveStatusCondition(&s.Status.Conditions.Conditions, v1.Configured)
}

// awaitRecovery keeps the satellite of a node with data running while a new database does not know that data. The node
// would otherwise look empty, and be removed.
func (r *Satellite) awaitRecovery(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite) error {
	err := r.Get(ctx, client.ObjectKeyFromObject(s), &corev1.Node{})
	if err != nil || s.Status.NumberOfVolumes+s.Status.NumberOfSnapshots == 0 {
		return client.IgnoreNotFound(err)
	}
	pending := recovery.CheckComplete(ctx, c)
	if pending == nil {
		return nil
	}
	return cmp.Or[error](r.sync(ctx, s), waitingError{"the node is not removed yet: " + pending.Error()})
}

func (r *Satellite) isEligibleAgain(
	ctx context.Context, cluster *v1.LinstorCluster, s *v1.LinstorSatellite,
) (bool, error) {
	node := &corev1.Node{}
	if err := r.Get(ctx, client.ObjectKeyFromObject(s), node); err != nil || s.Annotations[deselectedAnnotation] == "" {
		return false, client.IgnoreNotFound(err)
	}
	return plan.IsEligible(&cluster.Spec, node, false)
}

// declareLost stops the satellite, because the controller does not accept an online node as lost, and then
// declares the node lost.
func (r *Satellite) declareLost(
	ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node, cause string,
) error {
	if err := r.applyIfChanged(ctx, s, s.Spec.ClusterRef.Name, satelliteKinds(), nil); err != nil {
		return err
	}
	if n.ConnectionStatus == "ONLINE" {
		return waitingError{"the satellite is being stopped"}
	}
	return r.recordPlanAndRun(ctx, s, "NodeRemovalPlanned", cause,
		func(o ...storage.Option) (*storage.Reply, error) { return c.Nodes.Lost(ctx, s.Name, o...) })
}

// removeByPolicy carries out the deletion policy Delete. A wrong node label is enough to trigger the policy,
// so removeByPolicy never discards a volume in use or the last replica.
func (r *Satellite) removeByPolicy(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node) error {
	replicas, err := replicasOfNodeVolumes(ctx, c, s.Name)
	if err != nil {
		return err
	}
	snapshots, err := c.Snapshots.View(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the snapshots: %w", err)
	}
	if err := plan.CheckDeletable(replicas, snapshots, s.Name); err != nil {
		return waitingError{"the node remains registered: " + err.Error()}
	}
	return r.declareLost(ctx, c, s, n, "the deletion policy is Delete")
}

// removeEvicted removes an evicted node. Such a node can no longer delete its replicas, so it is declared
// lost once all its data is on other nodes.
func (r *Satellite) removeEvicted(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node) error {
	replicas, err := replicasOfNodeVolumes(ctx, c, s.Name)
	if err != nil {
		return err
	}
	snapshots, err := c.Snapshots.View(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the snapshots: %w", err)
	}
	if err := plan.CheckSafeToDeclareLost(replicas, snapshots, s.Name); err != nil {
		return waitingError{"the node was deleted but remains registered: " + err.Error()}
	}
	if err := checkReplaced(ctx, c, replicas, s.Name); err != nil {
		return err
	}
	return r.declareLost(ctx, c, s, n, "the node was deleted, and all its data is on other nodes")
}

// checkReplaced returns a waitingError until the volumes of a node have all their replicas on other nodes.
// The node must not be removed earlier, because the controller places replacements only while the evicted
// node is registered.
func checkReplaced(ctx context.Context, c *storage.Client, replicas []api.ResourceWithVolumes, node string) error {
	upToDate := map[string]int{}
	for _, r := range replicas {
		if !strings.EqualFold(r.NodeName, node) && class.IsUpToDate(r) {
			upToDate[r.Name]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(upToDate)) {
		d, err := c.ResourceDefinitions.Get(ctx, name)
		if err != nil {
			return fmt.Errorf("cannot get volume %s: %w", name, err)
		}
		g, err := c.ResourceGroups.Get(ctx, d.ResourceGroupName)
		if err != nil {
			return fmt.Errorf("cannot get the resource group of volume %s: %w", name, err)
		}
		if f := g.SelectFilter; f != nil && f.PlaceCount != nil && upToDate[name] < int(*f.PlaceCount) {
			return waitingError{
				fmt.Sprintf("the node was deleted, and volume %s has %d of %d replicas; add a node, "+
					"or accept fewer replicas with 'linstor node lost %s'", name, upToDate[name], *f.PlaceCount, node),
			}
		}
	}
	return nil
}
