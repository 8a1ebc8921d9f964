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

	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/affinity"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// Shares has the volumes served that several nodes use at once, and tells their claims where.
//
// What serves a volume belongs to its persistent volume and goes with it. That there is one server
// at a time is seen to by Kubernetes, whose claims for one pod let no second one start, and by DRBD.
type Shares struct {
	Common
	// Live reads from the API itself.
	Live client.Reader
	// told is what claims were told last, by the names of their volumes.
	told map[string]told
}

type told struct {
	text  string
	since time.Time // since when the volume is not served; zero if it is
}

// patience is how long a server may take to start before its claim is warned.
const patience = 20 * time.Second

// Shared tells whether a persistent volume is served by NFS.
func Shared(o client.Object) bool {
	pv, ok := o.(*corev1.PersistentVolume)
	return ok && pv.Spec.CSI != nil && pv.Spec.CSI.Driver == handle.Driver && pv.Spec.CSI.VolumeAttributes[share.Export] != ""
}

// Reconcile runs one pass for a persistent volume.
func (r *Shares) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	pv := &corev1.PersistentVolume{}
	err := r.Get(ctx, req.NamespacedName, pv)
	if err != nil || !Shared(pv) {
		delete(r.told, req.Name)
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	name := share.Name(handle.Resource(pv.Spec.CSI.VolumeHandle))
	if pv.DeletionTimestamp != nil || pv.Status.Phase == corev1.VolumeReleased || pv.Status.Phase == corev1.VolumeFailed {
		// The volume can only be deleted when its server has let go of it.
		err := r.Delete(ctx, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: r.Namespace}}, client.PropagationPolicy(metav1.DeletePropagationForeground))
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if err := r.serve(ctx, pv, name); err != nil {
		r.tell(ctx, pv, corev1.EventTypeWarning, "the volume is not served by NFS: "+err.Error())
		return ctrl.Result{}, err
	}
	return r.report(ctx, pv, name)
}

// serve makes what serves a volume.
func (r *Shares) serve(ctx context.Context, pv *corev1.PersistentVolume, name string) error {
	c, err := r.active(ctx)
	if c == nil {
		return cmp.Or(err, errors.New("there is no LinstorCluster, which says how to serve it"))
	}
	all, err := r.objects(ctx, c)
	if err != nil {
		return err
	}
	_, server := manifest.TakeServer(all)
	if server == nil {
		return fmt.Errorf("nfsServer is disabled in LinstorCluster %s; enable it there", c.Name)
	}
	where, err := r.where(ctx, c, pv, name)
	if err != nil {
		return err
	}
	wanted, err := manifest.Share(server, pv, where)
	if err != nil {
		return fmt.Errorf("make its server from the template: %w", err)
	}
	for _, u := range wanted {
		if err := controllerutil.SetControllerReference(pv, u, r.Scheme()); err != nil {
			return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
		}
		if err := r.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(manager), client.ForceOwnership); err != nil {
			return fmt.Errorf("apply %s %s: %w", u.GetKind(), u.GetName(), err)
		}
	}
	return nil
}

// where gives the nodes that reach the volume's data. That of an existing persistent volume cannot be
// changed; the affinity controller replaces it.
func (r *Shares) where(ctx context.Context, c *v1.LinstorCluster, pv *corev1.PersistentVolume, name string) (*corev1.VolumeNodeAffinity, error) {
	have := &corev1.PersistentVolume{}
	err := r.Get(ctx, client.ObjectKey{Name: name}, have)
	if err == nil {
		return have.Spec.NodeAffinity, nil
	}
	if !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("look for persistent volume %s: %w", name, err)
	}
	s, err := r.connect(ctx, plan.Reference(c))
	if err != nil {
		return nil, err
	}
	defer s.Close()
	resource := handle.Resource(pv.Spec.CSI.VolumeHandle)
	replicas, err := s.Resources.List(ctx, resource)
	if err != nil {
		return nil, fmt.Errorf("look for the replicas of volume %s: %w", resource, err)
	}
	nodes, err := s.Nodes.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the storage nodes: %w", err)
	}
	var at []access.Segments
	for _, n := range nodes {
		for _, i := range replicas {
			if strings.EqualFold(i.NodeName, n.Name) && topology.HasDisk(i) {
				at = append(at, topology.Of(n, "Aux/topology", nil))
			}
		}
	}
	policy, err := access.Parse(pv.Spec.CSI.VolumeAttributes[affinity.PolicyAttribute])
	if err != nil {
		policy = access.Anywhere() // volumes of other drivers do not all say it
	}
	return affinity.Desired(policy, at), nil
}

// report tells the claim where its volume is served, or why not.
func (r *Shares) report(ctx context.Context, pv *corev1.PersistentVolume, name string) (ctrl.Result, error) {
	pods := &corev1.PodList{}
	if err := r.Live.List(ctx, pods, client.InNamespace(r.Namespace), client.MatchingLabels{manifest.ShareLabel: name}); err != nil {
		return ctrl.Result{}, fmt.Errorf("look for the server of volume %s: %w", pv.Name, err)
	}
	node, why := plan.Served(pods.Items)
	if node != "" {
		r.tell(ctx, pv, corev1.EventTypeNormal, "the volume is served by NFS on node "+node)
		return ctrl.Result{}, nil // a change of its Deployment brings the next pass
	}
	last := r.told[pv.Name]
	if last.since.IsZero() {
		r.note(pv.Name, told{text: last.text, since: time.Now()})
	} else if time.Since(last.since) > patience {
		r.tell(ctx, pv, corev1.EventTypeWarning, "the volume is not served by NFS: "+why)
	}
	return ctrl.Result{RequeueAfter: soon}, nil
}

func (r *Shares) note(volume string, t told) {
	if r.told == nil {
		r.told = map[string]told{}
	}
	r.told[volume] = t
}

// tell writes an event about the claim unless it was the last one.
func (r *Shares) tell(ctx context.Context, pv *corev1.PersistentVolume, kind, text string) {
	last, ref := r.told[pv.Name], pv.Spec.ClaimRef
	next, reason := told{text: text}, "VolumeServed"
	if kind == corev1.EventTypeWarning {
		next.since, reason = last.since, "VolumeNotServed"
	}
	r.note(pv.Name, next)
	if ref == nil || last.text == text {
		return
	}
	err := kube.RecordEvent(ctx, r.Client, kube.Event{Component: "holdfast-operator", Type: kind, Reason: reason, Message: text,
		Object: corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: ref.Namespace, Name: ref.Name, UID: ref.UID}})
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "an event is missing")
	}
}
