// Package updater implements the affinity controller, which updates the node affinity of persistent volumes to
// follow their replicas.
//
// As long as no replica moves, it polls only the storage controller and not the Kubernetes API.
package updater

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/affinity"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// Config holds the dependencies and settings of a Controller.
type Config struct {
	// Kube is an uncached Kubernetes client.
	Kube    client.Client
	Storage *storage.Client
	Log     *slog.Logger
	// TopologyPrefix is the key prefix of the storage node properties that form the topology.
	TopologyPrefix string
	// Interval is the time between polls of the storage cluster. Resync is the time after which persistent
	// volumes are checked even if no replica has moved.
	Interval, Resync time.Duration
}

// Controller keeps the node affinity of persistent volumes in sync with their replicas.
type Controller struct {
	cfg Config
	// lastPlacement is the replica placement with which the persistent volumes were last compared.
	lastPlacement string
	lastSync      time.Time
}

// New returns a Controller.
func New(cfg Config) *Controller { return &Controller{cfg: cfg} }

// Run reconciles periodically until ctx is done.
func (c *Controller) Run(ctx context.Context) {
	tick := time.NewTicker(c.cfg.Interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		if err := c.Reconcile(ctx, time.Now()); err != nil && ctx.Err() == nil {
			c.cfg.Log.Warn("failed to reconcile the node affinity of some volumes", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

const (
	savedVolumeProp = "Aux/affinity-updater-saved-pv"
	skipProp        = "Aux/affinity-updater-skip"
)

// Reconcile compares all persistent volumes with their replicas once, and replaces those whose affinity is
// outdated.
func (c *Controller) Reconcile(ctx context.Context, now time.Time) error {
	layout, err := c.readLayout(ctx)
	if err != nil {
		return err
	}
	if layout.text == c.lastPlacement && now.Sub(c.lastSync) < c.cfg.Resync {
		return nil
	}
	if err := c.resumeReplacements(ctx); err != nil {
		return err
	}
	volumes := &corev1.PersistentVolumeList{}
	if err := c.cfg.Kube.List(ctx, volumes); err != nil {
		return fmt.Errorf("cannot list persistent volumes: %w", err)
	}
	attached, err := c.attachedNodes(ctx, layout)
	if err != nil {
		return err
	}
	var errs []error
	awaitsDetach := false
	for i := range volumes.Items {
		pv := &volumes.Items[i]
		if !isManaged(pv) {
			continue
		}
		isWidened, err := c.reconcileVolume(ctx, pv, layout.disks, attached[pv.Name])
		awaitsDetach = awaitsDetach || isWidened
		if err != nil {
			errs = append(errs, fmt.Errorf("volume %s: %w", pv.Name, err))
		}
	}
	if err := errors.Join(errs...); err != nil || awaitsDetach {
		return err
	}
	c.lastPlacement, c.lastSync = layout.text, now
	return nil
}

// isManaged reports whether the controller maintains the affinity of a persistent volume. It skips volumes
// that are no longer claimed, so as not to interfere with their deletion.
func isManaged(pv *corev1.PersistentVolume) bool {
	if pv.Spec.CSI == nil || pv.Spec.CSI.Driver != handle.Driver {
		return false
	}
	unclaimed := pv.Status.Phase == corev1.VolumeReleased || pv.Status.Phase == corev1.VolumeFailed
	return pv.DeletionTimestamp == nil && pv.Annotations[affinity.SkipAnnotation] == "" && !unclaimed
}

// layout is where the replicas are.
type layout struct {
	// nodes has the topology of each node by its lower-case name, and disks those of each resource's disks.
	nodes map[string]access.Segments
	disks map[string][]access.Segments
	// text describes all replicas, for detecting changes.
	text string
}

func (c *Controller) readLayout(ctx context.Context) (layout, error) {
	out := layout{nodes: map[string]access.Segments{}, disks: map[string][]access.Segments{}}
	nodes, err := c.cfg.Storage.Nodes.List(ctx)
	if err != nil {
		return out, fmt.Errorf("cannot list nodes: %w", err)
	}
	for _, n := range nodes {
		out.nodes[strings.ToLower(n.Name)] = topology.Of(n, c.cfg.TopologyPrefix, nil)
	}
	all, err := c.cfg.Storage.Resources.View(ctx)
	if err != nil {
		return out, fmt.Errorf("cannot list replicas: %w", err)
	}
	var text []string
	for _, r := range all {
		s := out.nodes[strings.ToLower(r.NodeName)]
		if s != nil && topology.HasDisk(r.Resource) {
			out.disks[r.Name] = append(out.disks[r.Name], s)
		}
		text = append(text, fmt.Sprint(r.Name, s, r.Flags))
	}
	slices.Sort(text)
	out.text = strings.Join(text, "\n")
	return out, nil
}

// attachedNodes returns, for each persistent volume, the topologies of the nodes to which it is attached.
func (c *Controller) attachedNodes(ctx context.Context, l layout) (map[string][]access.Segments, error) {
	all := &storagev1.VolumeAttachmentList{}
	if err := c.cfg.Kube.List(ctx, all); err != nil {
		return nil, fmt.Errorf("cannot list volume attachments: %w", err)
	}
	out := map[string][]access.Segments{}
	for _, a := range all.Items {
		if pv, node := a.Spec.Source.PersistentVolumeName, l.nodes[a.Spec.NodeName]; pv != nil && node != nil {
			out[*pv] = append(out[*pv], node)
		}
	}
	return out, nil
}

// reconcileVolume updates the affinity of a volume. That includes the nodes to which the volume is attached, even if
// their disk has gone: the kubelet checks the affinity whenever it mounts the volume. isWidened reports that case.
func (c *Controller) reconcileVolume(
	ctx context.Context, pv *corev1.PersistentVolume, disks map[string][]access.Segments, attached []access.Segments,
) (isWidened bool, _ error) {
	resource := handle.Resource(pv.Spec.CSI.VolumeHandle)
	if len(disks[resource]) == 0 {
		return false, nil // the resource does not exist or is being deleted
	}
	policy, err := affinity.Policy(pv, func() (access.Policy, error) {
		return c.classPolicy(ctx, pv.Spec.StorageClassName)
	})
	if err != nil || policy == nil {
		return false, err
	}
	want := affinity.Desired(policy, slices.Concat(disks[resource], attached))
	isWidened = !affinity.Equal(want, affinity.Desired(policy, disks[resource]))
	if affinity.Equal(pv.Spec.NodeAffinity, want) {
		return isWidened, nil
	}
	d, err := c.cfg.Storage.ResourceDefinitions.Get(ctx, resource)
	if err != nil || d.Props[skipProp] != "" {
		return false, err
	}
	return isWidened, c.replace(ctx, resource, affinity.Replacement(pv, want))
}

// classPolicy returns the remote access policy of a storage class, or nil if the class no longer exists.
func (c *Controller) classPolicy(ctx context.Context, name string) (access.Policy, error) {
	sc := &storagev1.StorageClass{}
	err := c.cfg.Kube.Get(ctx, client.ObjectKey{Name: name}, sc)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the access policy from the storage class: %w", err)
	}
	p, err := class.Parse(class.Config{TopologyPrefix: c.cfg.TopologyPrefix}, sc.Parameters)
	if err != nil {
		return nil, fmt.Errorf("storage class %s: %w", name, err)
	}
	return p.Access, nil
}
