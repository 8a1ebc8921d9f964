package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/affinity"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// Shares runs an NFS server for each shared volume, and reports its state in events on the volume's claim.
//
// The server's objects are owned by the persistent volume and are deleted with it. Only one server runs at a
// time: its ReadWriteOncePod claim prevents a second pod from starting, and DRBD prevents a second node from
// writing.
type Shares struct {
	Common
	// APIReader is an uncached reader.
	APIReader client.Reader
	// reported holds the state last reported for each persistent volume.
	reported map[string]exportState
}

type exportState struct {
	text      string
	downSince time.Time // when the export became unavailable; zero if it is available
}

// serverStartTimeout is how long a server may take to start before a warning is recorded on its claim.
const serverStartTimeout = 20 * time.Second

// IsShared reports whether an object is a persistent volume that is exported over NFS.
func IsShared(o client.Object) bool {
	pv, ok := o.(*corev1.PersistentVolume)
	if !ok || pv.Spec.CSI == nil {
		return false
	}
	return pv.Spec.CSI.Driver == handle.Driver && pv.Spec.CSI.VolumeAttributes[share.ExportAttribute] != ""
}

// Reconcile runs one pass for a persistent volume.
func (r *Shares) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	pv := &corev1.PersistentVolume{}
	err := r.Get(ctx, req.NamespacedName, pv)
	if err != nil || !IsShared(pv) {
		delete(r.reported, req.Name)
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	name := share.Name(handle.Resource(pv.Spec.CSI.VolumeHandle))
	if pv.DeletionTimestamp != nil || pv.Status.Phase == corev1.VolumeReleased ||
		pv.Status.Phase == corev1.VolumeFailed {
		// The volume can be deleted only after its server has released it.
		err := r.Delete(ctx, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: r.Namespace}},
			client.PropagationPolicy(metav1.DeletePropagationForeground))
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if err := r.applyServer(ctx, pv, name); err != nil {
		r.recordClaimEvent(ctx, pv, corev1.EventTypeWarning, "the volume is not exported over NFS: "+err.Error())
		return ctrl.Result{}, err
	}
	return r.reportStatus(ctx, pv, name)
}

// applyServer applies the objects that export a volume.
func (r *Shares) applyServer(ctx context.Context, pv *corev1.PersistentVolume, name string) error {
	c, err := r.activeCluster(ctx)
	if c == nil {
		return cmp.Or(err, errors.New("there is no LinstorCluster that configures the NFS server"))
	}
	all, err := r.renderCluster(ctx, c)
	if err != nil {
		return err
	}
	_, server := manifest.SplitNFSTemplate(all)
	if server == nil {
		return fmt.Errorf("nfsServer is disabled in LinstorCluster %s; enable it there", c.Name)
	}
	nodeAffinity, err := r.serverAffinity(ctx, c, pv, name)
	if err != nil {
		return err
	}
	desired, err := manifest.RenderShare(server, pv, nodeAffinity)
	if err != nil {
		return fmt.Errorf("cannot render the NFS server from its template: %w", err)
	}
	for _, u := range desired {
		if err := controllerutil.SetControllerReference(pv, u, r.Scheme()); err != nil {
			return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
		}
		if err := r.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(fieldManager),
			client.ForceOwnership); err != nil {
			return fmt.Errorf("cannot apply %s %s: %w", u.GetKind(), u.GetName(), err)
		}
	}
	return nil
}

// serverAffinity returns the node affinity for the server's persistent volume: the nodes that can reach the
// data. The affinity of an existing persistent volume is immutable and is returned unchanged; the affinity
// controller replaces that volume if necessary.
func (r *Shares) serverAffinity(
	ctx context.Context, c *v1.LinstorCluster, pv *corev1.PersistentVolume, name string,
) (*corev1.VolumeNodeAffinity, error) {
	have := &corev1.PersistentVolume{}
	err := r.Get(ctx, client.ObjectKey{Name: name}, have)
	if err == nil {
		return have.Spec.NodeAffinity, nil
	}
	if !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("cannot get persistent volume %s: %w", name, err)
	}
	s, err := r.connect(ctx, plan.ClusterRef(c))
	if err != nil {
		return nil, err
	}
	defer s.Close()
	resource := handle.Resource(pv.Spec.CSI.VolumeHandle)
	replicas, err := s.Resources.List(ctx, resource)
	if err != nil {
		return nil, fmt.Errorf("cannot list the replicas of volume %s: %w", resource, err)
	}
	nodes, err := s.Nodes.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the storage nodes: %w", err)
	}
	var segments []access.Segments
	for _, n := range nodes {
		for _, i := range replicas {
			if strings.EqualFold(i.NodeName, n.Name) && topology.HasDisk(i) {
				segments = append(segments, topology.Of(n, "Aux/topology", nil))
			}
		}
	}
	policy, err := access.Parse(pv.Spec.CSI.VolumeAttributes[affinity.PolicyAttribute])
	if err != nil {
		policy = access.Anywhere() // volumes created by LINSTOR's driver may have no policy
	}
	return affinity.Desired(policy, segments), nil
}

// reportStatus records on the claim which node exports its volume, or why the volume is not exported.
func (r *Shares) reportStatus(ctx context.Context, pv *corev1.PersistentVolume, name string) (ctrl.Result, error) {
	pods := &corev1.PodList{}
	if err := r.APIReader.List(ctx, pods, client.InNamespace(r.Namespace),
		client.MatchingLabels{manifest.ShareLabel: name}); err != nil {
		return ctrl.Result{}, fmt.Errorf("cannot list the server pods of volume %s: %w", pv.Name, err)
	}
	node, reason := plan.NFSServerNode(pods.Items)
	if node != "" {
		r.recordClaimEvent(ctx, pv, corev1.EventTypeNormal, "the volume is exported over NFS on node "+node)
		return ctrl.Result{}, nil // a change of its Deployment triggers the next pass
	}
	last := r.reported[pv.Name]
	if last.downSince.IsZero() {
		r.setReported(pv.Name, exportState{text: last.text, downSince: time.Now()})
	} else if time.Since(last.downSince) > serverStartTimeout {
		r.recordClaimEvent(ctx, pv, corev1.EventTypeWarning, "the volume is not exported over NFS: "+reason)
	}
	return ctrl.Result{RequeueAfter: pollInterval}, nil
}

func (r *Shares) setReported(volume string, t exportState) {
	if r.reported == nil {
		r.reported = map[string]exportState{}
	}
	r.reported[volume] = t
}

// recordClaimEvent records an event on the claim unless it would repeat the previous event.
func (r *Shares) recordClaimEvent(ctx context.Context, pv *corev1.PersistentVolume, eventType, text string) {
	last, ref := r.reported[pv.Name], pv.Spec.ClaimRef
	next, reason := exportState{text: text}, "VolumeExported"
	if eventType == corev1.EventTypeWarning {
		next.downSince, reason = last.downSince, "VolumeNotExported"
	}
	r.setReported(pv.Name, next)
	if ref == nil || last.text == text {
		return
	}
	err := kube.RecordEvent(ctx, r.Client, kube.Event{
		Component: "holdfast-operator",
		Type:      eventType,
		Reason:    reason,
		Message:   text,
		Object: corev1.ObjectReference{
			APIVersion: "v1",
			Kind:       "PersistentVolumeClaim",
			Namespace:  ref.Namespace,
			Name:       ref.Name,
			UID:        ref.UID,
		},
	})
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "failed to record an event")
	}
}
