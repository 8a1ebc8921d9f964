package reconcile

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const (
	again       = time.Minute     // to find out what has changed without an event
	soon        = 5 * time.Second // to wait for what is under way
	tokenSecret = "linstor-api-token"
	// controllerNode is the label of the node that has the controller's database, in clusters whose
	// database is not in Kubernetes.
	controllerNode = "holdfast.storage/controller"
	configurations = "piraeus.io/applied-configurations"
)

// Common is what all reconcilers work with.
type Common struct {
	client.Client
	// Namespace is where everything runs.
	Namespace string
	Images    map[string]string
	Operator  manifest.Operator
	// applied has an appliedState for the name of each owner; nil applies in every pass.
	applied *sync.Map
	// Rendered keeps the manifests of each owner as they were last.
	Rendered *manifest.Cache
	// Storage connects to the controller at an address with a token, and with certificates if
	// it has any.
	Storage func(controllers, token string, certificates *tls.Config) (*storage.Client, error)
}

// Cluster reconciles a LinstorCluster.
type Cluster struct {
	Common
	// tokensChecked is when all tokens of the components were last found valid.
	tokensChecked time.Time
}

// Reconcile runs one pass.
func (r *Cluster) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	c := &v1.LinstorCluster{}
	if err := r.Get(ctx, req.NamespacedName, c); err != nil || c.DeletionTimestamp != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if other := c.Annotations[operatorNamespace]; other != "" && other != r.Namespace {
		return ctrl.Result{}, r.event(ctx, c, corev1.EventTypeWarning, "SecondOperator",
			"the operator in namespace "+other+" runs this cluster and has its database; uninstall the operator in namespace "+r.Namespace+", which does nothing")
	}
	before := c.Status.DeepCopy()
	var configured error
	applied := r.claim(ctx, c)
	if applied == nil {
		applied, configured = r.apply(ctx, c), r.configure(ctx, c)
	}
	set(&c.Status.Conditions, c.Generation, v1.Applied, applied, "")
	if !equality.Semantic.DeepEqual(before, &c.Status) {
		if err := r.Status().Update(ctx, c); err != nil {
			return result(client.IgnoreNotFound(err))
		}
	}
	return result(errors.Join(applied, configured))
}

// result asks for another pass. That something is not ready yet is no error of the
// operator's.
func result(err error) (ctrl.Result, error) {
	var (
		w waiting
		q queued
	)
	switch {
	case err == nil:
		return ctrl.Result{RequeueAfter: again}, nil
	case errors.As(err, &w), errors.As(err, &q), apierrors.IsConflict(err): // the object has changed meanwhile
		return ctrl.Result{RequeueAfter: soon}, nil
	}
	return ctrl.Result{}, err
}

func (r *Cluster) apply(ctx context.Context, c *v1.LinstorCluster) error {
	nodes := &corev1.NodeList{}
	if err := r.List(ctx, nodes); err != nil {
		return fmt.Errorf("list the nodes: %w", err)
	}
	slices.SortFunc(nodes.Items, func(a, b corev1.Node) int { return cmp.Compare(a.Name, b.Name) })
	if err := r.token(ctx); err != nil {
		return err
	}
	all, err := r.objects(ctx, c)
	if err != nil {
		return err
	}
	want, _ := manifest.TakeServer(all)
	err = r.rollOut(ctx, c, want)
	if _, waits := errors.AsType[waiting](err); err != nil && !waits {
		return err
	}
	return cmp.Or(r.satellites(ctx, c, nodes.Items), err)
}

// objects are those that a cluster consists of, without its satellites.
func (r *Common) objects(ctx context.Context, c *v1.LinstorCluster) ([]*unstructured.Unstructured, error) {
	nodes := &corev1.NodeList{}
	if err := r.List(ctx, nodes, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list the nodes: %w", err)
	}
	network, err := r.network()
	if err != nil {
		return nil, err
	}
	snapshots, err := r.hasKind(snapshotClass().Group, snapshotClass().Kind)
	if err != nil {
		return nil, err
	}
	settings := manifest.Settings{Namespace: r.Namespace, Instance: c.Name, Images: r.Images, Operator: r.Operator, Snapshots: snapshots,
		LocalDatabase: slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool { return n.Labels[controllerNode] == "true" }),
		NodeSources:   plan.NodeSources(nodes.Items), Network: network}
	if snapshots {
		if settings.SnapshotSecrets, err = r.snapshotSecrets(ctx); err != nil {
			return nil, err
		}
	}
	return r.Rendered.Get("cluster "+c.Name, []any{settings, c.Spec}, func() ([]*unstructured.Unstructured, error) {
		return manifest.Cluster(settings, &c.Spec)
	})
}

// network finds out, by the kinds of objects that the cluster has, how its policies name nodes.
func (r *Common) network() (manifest.Network, error) {
	for _, sign := range []struct {
		group, kind string
		network     manifest.Network
	}{
		{"cilium.io", "CiliumNetworkPolicy", manifest.Cilium},
		{"cilium.io", "CiliumNode", manifest.ManagedCilium},
		{"security.openshift.io", "SecurityContextConstraints", manifest.OpenShift},
	} {
		if has, err := r.hasKind(sign.group, sign.kind); has || err != nil {
			return sign.network, err
		}
	}
	return manifest.ByAddress, nil
}

// token makes the secret by which everything here signs in at the controller. One that is
// there is left as it is. Like the database, it outlives the LinstorCluster.
func (r *Cluster) token(ctx context.Context) error {
	s := &corev1.Secret{}
	err := r.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: tokenSecret}, s)
	if !apierrors.IsNotFound(err) {
		return err
	}
	s = &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: tokenSecret}, StringData: map[string]string{"token": rand.Text() + rand.Text()}}
	if err := r.Create(ctx, s); err != nil {
		return fmt.Errorf("make the secret %s: %w", tokenSecret, err)
	}
	return nil
}

// satellites makes one LinstorSatellite for every node that fits, and has those of other
// nodes removed.
func (r *Cluster) satellites(ctx context.Context, c *v1.LinstorCluster, nodes []corev1.Node) error {
	configs, have := &v1.LinstorSatelliteConfigurationList{}, &v1.LinstorSatelliteList{}
	if err := r.List(ctx, configs); err != nil {
		return fmt.Errorf("list the satellites' configurations: %w", err)
	}
	if err := r.List(ctx, have); err != nil {
		return fmt.Errorf("list the satellites: %w", err)
	}
	wanted, applied := map[string]bool{}, map[string][]string{}
	var errs []error
	for _, n := range nodes {
		there := slices.ContainsFunc(have.Items, func(s v1.LinstorSatellite) bool { return s.Name == n.Name && s.DeletionTimestamp == nil })
		ok, err := plan.Fits(&c.Spec, &n, there)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		wanted[n.Name] = true
		one, err := plan.For(c, configs.Items, &n)
		if err == nil {
			err = r.satellite(ctx, c, n.Name, one)
		}
		errs = append(errs, err)
		for _, cfg := range one.Applied {
			applied[cfg] = append(applied[cfg], n.Name)
		}
	}
	for _, s := range have.Items {
		if !wanted[s.Name] && s.DeletionTimestamp == nil && s.Spec.ClusterRef.Name == c.Name {
			errs = append(errs, client.IgnoreNotFound(r.deselect(ctx, c, &s)))
		}
	}
	c.Status.ScheduledSatellites = int32(len(wanted)) //nolint:gosec // a number of nodes
	return errors.Join(append(errs, r.report(ctx, configs.Items, applied))...)
}

// deselect deletes the satellite of a node that is gone or does not fit any more.
func (r *Cluster) deselect(ctx context.Context, c *v1.LinstorCluster, s *v1.LinstorSatellite) error {
	metav1.SetMetaDataAnnotation(&s.ObjectMeta, deselected, "true")
	if err := r.Update(ctx, s); err != nil {
		return fmt.Errorf("mark the satellite of node %s: %w", s.Name, err)
	}
	err := r.event(ctx, c, corev1.EventTypeNormal, "SatelliteRemovalPlanned",
		"node "+s.Name+" is gone, or does not fit nodeSelector, nodeAffinity and tolerations; its satellite is removed with the deletion policy "+s.Spec.DeletionPolicy)
	if err != nil {
		return err
	}
	return r.Delete(ctx, s)
}

func (r *Cluster) satellite(ctx context.Context, c *v1.LinstorCluster, node string, want plan.Satellite) error {
	s := &v1.LinstorSatellite{ObjectMeta: metav1.ObjectMeta{Name: node}}
	_, err := controllerutil.CreateOrUpdate(ctx, r.Client, s, func() error {
		s.Spec = want.Spec
		metav1.SetMetaDataAnnotation(&s.ObjectMeta, configurations, fmt.Sprint(want.Applied))
		return controllerutil.SetControllerReference(c, s, r.Scheme())
	})
	if err != nil {
		return fmt.Errorf("keep the satellite of node %s: %w", node, err)
	}
	return nil
}

// report tells the configurations where they hold.
func (r *Cluster) report(ctx context.Context, configs []v1.LinstorSatelliteConfiguration, applied map[string][]string) error {
	var errs []error
	for _, cfg := range configs {
		before := cfg.Status.DeepCopy()
		cfg.Status.AppliedTo, cfg.Status.Matched = applied[cfg.Name], int64(len(applied[cfg.Name]))
		set(&cfg.Status.Conditions, cfg.Generation, v1.Applied, nil, "")
		if !equality.Semantic.DeepEqual(before, &cfg.Status) {
			errs = append(errs, client.IgnoreNotFound(r.Status().Update(ctx, &cfg)))
		}
	}
	return errors.Join(errs...)
}
