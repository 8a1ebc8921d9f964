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
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const (
	resyncInterval   = time.Minute     // detects changes that cause no event
	pollInterval     = 5 * time.Second // while waiting for an operation in progress
	adminTokenSecret = "linstor-api-token"
	// controllerNodeLabel marks the node that holds the controller's database, in clusters whose database is
	// not stored in Kubernetes.
	controllerNodeLabel      = "holdfast.storage/controller"
	appliedConfigsAnnotation = "piraeus.io/applied-configurations"
)

// Common holds the dependencies and settings that all reconcilers share.
type Common struct {
	client.Client
	// Namespace is the namespace in which all components run.
	Namespace string
	Images    map[string]string
	Operator  manifest.Operator
	// applied maps the name of each owner to its appliedState. If it is nil, objects are applied in every
	// pass.
	applied *sync.Map
	// RenderCache caches the rendered manifests of each owner.
	RenderCache *manifest.Cache
	// NewStorageClient returns a client for the controller at an address, with a token and an optional TLS
	// configuration.
	NewStorageClient func(controllers, token string, certificates *tls.Config) (*storage.Client, error)
}

// Cluster reconciles a LinstorCluster.
type Cluster struct {
	Common
	// tokensCheckedAt is when all tokens of the components were last found valid.
	tokensCheckedAt time.Time
}

// Reconcile runs one pass.
func (r *Cluster) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	c := &v1.LinstorCluster{}
	if err := r.Get(ctx, req.NamespacedName, c); err != nil || c.DeletionTimestamp != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if managingNamespace := c.Annotations[namespaceAnnotation]; managingNamespace != "" &&
		managingNamespace != r.Namespace {
		return ctrl.Result{}, r.recordEvent(ctx, c, corev1.EventTypeWarning, "SecondOperator",
			"the operator in namespace "+managingNamespace+" manages this cluster and has its database; "+
				"uninstall the operator in namespace "+r.Namespace+", which is inactive")
	}
	before := c.Status.DeepCopy()
	var configureErr error
	applyErr := r.takeOwnership(ctx, c)
	if applyErr == nil {
		applyErr, configureErr = r.apply(ctx, c), r.configure(ctx, c)
	}
	setCondition(&c.Status.Conditions, c.Generation, v1.Applied, applyErr, "")
	if !equality.Semantic.DeepEqual(before, &c.Status) {
		if err := r.Status().Update(ctx, c); err != nil {
			return requeue(client.IgnoreNotFound(err))
		}
	}
	return requeue(errors.Join(applyErr, configureErr))
}

// requeue converts the outcome of a pass to a result that schedules the next pass. Waiting for something that
// is not ready yet is not reported as an error.
func requeue(err error) (ctrl.Result, error) {
	var (
		w waitingError
		q queuedError
	)
	switch {
	case err == nil:
		return ctrl.Result{RequeueAfter: resyncInterval}, nil
	case errors.As(err, &w), errors.As(err, &q), apierrors.IsConflict(err): // the object was modified concurrently
		return ctrl.Result{RequeueAfter: pollInterval}, nil
	}
	return ctrl.Result{}, err
}

func (r *Cluster) apply(ctx context.Context, c *v1.LinstorCluster) error {
	nodes := &corev1.NodeList{}
	if err := r.List(ctx, nodes); err != nil {
		return fmt.Errorf("cannot list the nodes: %w", err)
	}
	slices.SortFunc(nodes.Items, func(a, b corev1.Node) int { return cmp.Compare(a.Name, b.Name) })
	if err := r.ensureAdminToken(ctx); err != nil {
		return err
	}
	// The labels come first: an upgrade would otherwise remove the pods that select them.
	if err := r.labelStorageNodes(ctx, nodes.Items); err != nil {
		return err
	}
	all, err := r.renderCluster(ctx, c)
	if err != nil {
		return err
	}
	want, _ := manifest.SplitNFSTemplate(all)
	err = r.rollOut(ctx, c, want)
	if _, isWaiting := errors.AsType[waitingError](err); err != nil && !isWaiting {
		return err
	}
	return cmp.Or(r.reconcileSatellites(ctx, c, nodes.Items), err)
}

// labelStorageNodes marks the nodes that have a satellite, including those that are still being evacuated.
func (r *Cluster) labelStorageNodes(ctx context.Context, nodes []corev1.Node) error {
	all := &v1.LinstorSatelliteList{}
	if err := r.List(ctx, all, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list the satellites: %w", err)
	}
	var errs []error
	for _, n := range nodes {
		hasSatellite := slices.ContainsFunc(all.Items, func(s v1.LinstorSatellite) bool { return s.Name == n.Name })
		errs = append(errs, client.IgnoreNotFound(r.labelNode(ctx, &n, manifest.StorageNodeLabel, hasSatellite)))
	}
	return errors.Join(errs...)
}

// renderCluster returns the objects of a cluster, except for its satellites.
func (r *Common) renderCluster(ctx context.Context, c *v1.LinstorCluster) ([]*unstructured.Unstructured, error) {
	nodes := &corev1.NodeList{}
	if err := r.List(ctx, nodes, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list the nodes: %w", err)
	}
	network, err := r.detectNetwork()
	if err != nil {
		return nil, err
	}
	snapshots, err := r.hasKind(snapshotClass().Group, snapshotClass().Kind)
	if err != nil {
		return nil, err
	}
	settings := manifest.Settings{
		Namespace:       r.Namespace,
		Instance:        c.Name,
		Images:          r.Images,
		Operator:        r.Operator,
		HasSnapshotCRDs: snapshots,
		LocalDatabase: slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool {
			return n.Labels[controllerNodeLabel] == "true"
		}),
		NodeSources: plan.NodeSources(nodes.Items),
		Network:     network,
	}
	if snapshots {
		if settings.SnapshotSecrets, err = r.snapshotSecrets(ctx); err != nil {
			return nil, err
		}
	}
	return r.RenderCache.Get("cluster "+c.Name, []any{settings, c.Spec}, func() ([]*unstructured.Unstructured, error) {
		return manifest.RenderCluster(settings, &c.Spec)
	})
}

// detectNetwork determines from the installed kinds how the cluster's network policies select nodes.
func (r *Common) detectNetwork() (manifest.Network, error) {
	for _, marker := range []struct {
		group, kind string
		network     manifest.Network
	}{
		{"cilium.io", "CiliumNetworkPolicy", manifest.Cilium},
		{"cilium.io", "CiliumNode", manifest.ManagedCilium},
		{"security.openshift.io", "SecurityContextConstraints", manifest.OpenShift},
	} {
		if has, err := r.hasKind(marker.group, marker.kind); has || err != nil {
			return marker.network, err
		}
	}
	return manifest.ByAddress, nil
}

// ensureAdminToken creates the secret with the administrator's token for the controller. An existing secret
// is left unchanged. Like the database, the secret outlives the LinstorCluster.
func (r *Cluster) ensureAdminToken(ctx context.Context) error {
	s := &corev1.Secret{}
	err := r.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: adminTokenSecret}, s)
	if !apierrors.IsNotFound(err) {
		return err
	}
	s = &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: adminTokenSecret},
		StringData: map[string]string{"token": rand.Text() + rand.Text()},
	}
	if err := r.Create(ctx, s); err != nil {
		return fmt.Errorf("cannot create the secret %s: %w", adminTokenSecret, err)
	}
	return nil
}

// reconcileSatellites creates one LinstorSatellite for every eligible node, and deletes the satellites of
// other nodes.
func (r *Cluster) reconcileSatellites(ctx context.Context, c *v1.LinstorCluster, nodes []corev1.Node) error {
	configs, have := &v1.LinstorSatelliteConfigurationList{}, &v1.LinstorSatelliteList{}
	if err := r.List(ctx, configs); err != nil {
		return fmt.Errorf("cannot list satellite configurations: %w", err)
	}
	if err := r.List(ctx, have); err != nil {
		return fmt.Errorf("cannot list the satellites: %w", err)
	}
	eligible, applied := map[string]bool{}, map[string][]string{}
	var errs []error
	for _, n := range nodes {
		hasSatellite := slices.ContainsFunc(have.Items, func(s v1.LinstorSatellite) bool {
			return s.Name == n.Name && s.DeletionTimestamp == nil
		})
		ok, err := plan.IsEligible(&c.Spec, &n, hasSatellite)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		eligible[n.Name] = true
		desired, err := plan.SatelliteFor(c, configs.Items, &n)
		if err == nil {
			err = r.applySatellite(ctx, c, n.Name, desired)
		}
		errs = append(errs, err)
		for _, cfg := range desired.AppliedConfigs {
			applied[cfg] = append(applied[cfg], n.Name)
		}
	}
	for _, s := range have.Items {
		if !eligible[s.Name] && s.DeletionTimestamp == nil && s.Spec.ClusterRef.Name == c.Name {
			errs = append(errs, client.IgnoreNotFound(r.deselect(ctx, c, &s)))
		}
	}
	c.Status.ScheduledSatellites = int32(len(eligible)) //nolint:gosec // a number of nodes
	return errors.Join(append(errs, r.updateConfigStatus(ctx, configs.Items, applied))...)
}

// deselect deletes the satellite of a node that was deleted or is no longer eligible. It first marks the
// satellite with deselectedAnnotation.
func (r *Cluster) deselect(ctx context.Context, c *v1.LinstorCluster, s *v1.LinstorSatellite) error {
	metav1.SetMetaDataAnnotation(&s.ObjectMeta, deselectedAnnotation, "true")
	if err := r.Update(ctx, s); err != nil {
		return fmt.Errorf("cannot annotate the satellite of node %s: %w", s.Name, err)
	}
	err := r.recordEvent(ctx, c, corev1.EventTypeNormal, "SatelliteRemovalPlanned",
		"node "+s.Name+" was deleted, or no longer matches nodeSelector, nodeAffinity and tolerations; "+
			"its satellite is removed with the deletion policy "+s.Spec.DeletionPolicy)
	if err != nil {
		return err
	}
	return r.Delete(ctx, s)
}

func (r *Cluster) applySatellite(ctx context.Context, c *v1.LinstorCluster, node string, want plan.Satellite) error {
	s := &v1.LinstorSatellite{ObjectMeta: metav1.ObjectMeta{Name: node}}
	_, err := controllerutil.CreateOrUpdate(ctx, r.Client, s, func() error {
		s.Spec = want.Spec
		metav1.SetMetaDataAnnotation(&s.ObjectMeta, appliedConfigsAnnotation, fmt.Sprint(want.AppliedConfigs))
		return controllerutil.SetControllerReference(c, s, r.Scheme())
	})
	if err != nil {
		return fmt.Errorf("cannot create or update the satellite of node %s: %w", node, err)
	}
	return nil
}

// updateConfigStatus records in each configuration the satellites to which it applies.
func (r *Cluster) updateConfigStatus(
	ctx context.Context, configs []v1.LinstorSatelliteConfiguration, applied map[string][]string,
) error {
	var errs []error
	for _, cfg := range configs {
		before := cfg.Status.DeepCopy()
		cfg.Status.AppliedTo, cfg.Status.Matched = applied[cfg.Name], int64(len(applied[cfg.Name]))
		setCondition(&cfg.Status.Conditions, cfg.Generation, v1.Applied, nil, "")
		if !equality.Semantic.DeepEqual(before, &cfg.Status) {
			errs = append(errs, client.IgnoreNotFound(r.Status().Update(ctx, &cfg)))
		}
	}
	return errors.Join(errs...)
}
