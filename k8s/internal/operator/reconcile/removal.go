package reconcile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// deselected marks a satellite that is deleted because its node does not fit the cluster. Unlike a
// deletion by hand, this is called off when the node fits again.
const deselected = "holdfast.storage/deselected"

func retains(s *v1.LinstorSatellite) bool {
	return s.Spec.DeletionPolicy != "Evacuate" && s.Spec.DeletionPolicy != "Delete"
}

// remove does what the deletion policy says, and lets the object go when it is done.
func (r *Satellite) remove(ctx context.Context, s *v1.LinstorSatellite, before *v1.LinstorSatelliteStatus) (ctrl.Result, error) {
	if !controllerutil.ContainsFinalizer(s, protection) {
		return ctrl.Result{}, nil
	}
	err := r.leave(ctx, s)
	set(&s.Status.Conditions, s.Generation, v1.SatelliteDeleted, err, "")
	// Also just before the object goes: 'kubectl wait' has to see the last conditions.
	if !equality.Semantic.DeepEqual(before, &s.Status) {
		if err := r.Status().Update(ctx, s); err != nil {
			return result(client.IgnoreNotFound(err))
		}
	}
	if err != nil {
		return result(err)
	}
	controllerutil.RemoveFinalizer(s, protection)
	return result(client.IgnoreNotFound(r.Update(ctx, s)))
}

func (r *Satellite) leave(ctx context.Context, s *v1.LinstorSatellite) error {
	cluster := &v1.LinstorCluster{}
	err := r.Get(ctx, client.ObjectKey{Name: s.Spec.ClusterRef.Name}, cluster)
	// When the whole cluster goes, or has gone and was made again, data stays where it is.
	if err != nil || retains(s) || cluster.DeletionTimestamp != nil || !metav1.IsControlledBy(s, cluster) {
		return client.IgnoreNotFound(err)
	}
	if back, err := r.fitsAgain(ctx, cluster, s); back || err != nil {
		return err
	}
	c, err := r.connect(ctx, s.Spec.ClusterRef)
	if err != nil {
		return err
	}
	defer c.Close()
	n, err := c.Nodes.Get(ctx, s.Name)
	switch {
	case storage.IsNotFound(err):
		return evacuated(s, nil)
	case err != nil:
		return fmt.Errorf("look for node %s: %w", s.Name, err)
	case s.Spec.DeletionPolicy == "Delete":
		return r.forgetDeleted(ctx, c, s, n)
	case slices.Contains(n.Flags, "EVICTED"):
		return evacuated(s, r.forgetEvicted(ctx, c, s, n))
	case !slices.Contains(n.Flags, "EVACUATE"):
		if err := r.beginEvacuation(ctx, c, s, n, cluster.Spec.MaxConcurrentEvacuations); err != nil {
			return evacuated(s, err)
		}
	}
	return evacuated(s, finishEvacuation(ctx, c, s.Name))
}

func (r *Satellite) fitsAgain(ctx context.Context, cluster *v1.LinstorCluster, s *v1.LinstorSatellite) (bool, error) {
	node := &corev1.Node{}
	if err := r.Get(ctx, client.ObjectKeyFromObject(s), node); err != nil || s.Annotations[deselected] == "" {
		return false, client.IgnoreNotFound(err)
	}
	return plan.Fits(&cluster.Spec, node, false)
}

// forget stops the satellite, since the controller forgets no node that is online, and then declares the node lost.
func (r *Satellite) forget(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node, why string) error {
	if err := r.keep(ctx, s, s.Spec.ClusterRef.Name, forSatellites(), nil); err != nil {
		return err
	}
	if n.ConnectionStatus == "ONLINE" {
		return waiting{"the satellite is being stopped"}
	}
	return r.announced(ctx, s, "NodeRemovalPlanned", why,
		func(o ...storage.Option) (*storage.Reply, error) { return c.Nodes.Lost(ctx, s.Name, o...) })
}

// forgetDeleted carries out the deletion policy Delete. A wrong label is enough to begin it, so it gives up
// no volume in use and no last copy.
func (r *Satellite) forgetDeleted(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node) error {
	replicas, err := replicasWith(ctx, c, s.Name)
	if err != nil {
		return err
	}
	snapshots, err := c.Snapshots.View(ctx)
	if err != nil {
		return fmt.Errorf("list the snapshots: %w", err)
	}
	if err := plan.Deletable(replicas, snapshots, s.Name); err != nil {
		return waiting{"the node stays registered: " + err.Error()}
	}
	return r.forget(ctx, c, s, n, "the deletion policy is Delete")
}

// forgetEvicted ends the evacuation of a node that cannot delete its replicas any more.
func (r *Satellite) forgetEvicted(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node) error {
	replicas, err := replicasWith(ctx, c, s.Name)
	if err != nil {
		return err
	}
	snapshots, err := c.Snapshots.View(ctx)
	if err != nil {
		return fmt.Errorf("list the snapshots: %w", err)
	}
	if err := plan.Dispensable(replicas, snapshots, s.Name); err != nil {
		return waiting{"the node is gone, and stays registered: " + err.Error()}
	}
	if err := replaced(ctx, c, replicas, s.Name); err != nil {
		return err
	}
	return r.forget(ctx, c, s, n, "the node is gone, and all its data is on other nodes")
}

// replaced waits until the volumes of a node have all their replicas elsewhere: the controller places
// replacements only while it knows the evicted node.
func replaced(ctx context.Context, c *storage.Client, replicas []api.ResourceWithVolumes, node string) error {
	good := map[string]int{}
	for _, r := range replicas {
		if !strings.EqualFold(r.NodeName, node) && class.IsUpToDate(r) {
			good[r.Name]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(good)) {
		d, err := c.ResourceDefinitions.Get(ctx, name)
		if err != nil {
			return fmt.Errorf("look at volume %s: %w", name, err)
		}
		g, err := c.ResourceGroups.Get(ctx, d.ResourceGroupName)
		if err != nil {
			return fmt.Errorf("look at the resource group of volume %s: %w", name, err)
		}
		if f := g.SelectFilter; f != nil && f.PlaceCount != nil && good[name] < int(*f.PlaceCount) {
			return waiting{fmt.Sprintf("the node is gone, and volume %s has %d of %d replicas; add a node, or do without by 'linstor node lost %s'", name, good[name], *f.PlaceCount, node)}
		}
	}
	return nil
}
