package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const (
	satelliteFinalizer = "piraeus.io/satellite-protection"
	// propClusterUID is the property of a storage node that holds the UID of its LinstorCluster. An external
	// controller may also have nodes of other clusters.
	propClusterUID = "Aux/piraeus.io/cluster-uid"
)

// Satellite reconciles a LinstorSatellite.
type Satellite struct{ Common }

// Reconcile runs one pass.
func (r *Satellite) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	s := &v1.LinstorSatellite{}
	if err := r.Get(ctx, req.NamespacedName, s); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	before := s.Status.DeepCopy()
	if s.DeletionTimestamp != nil {
		return r.finalize(ctx, s, before)
	}
	// The policy Retain needs no cleanup, so it gets no finalizer that could block deletion after the
	// operator is uninstalled.
	update := controllerutil.AddFinalizer
	if retainsNode(s) {
		update = controllerutil.RemoveFinalizer
	}
	if update(s, satelliteFinalizer) {
		if err := r.Update(ctx, s); err != nil {
			return requeue(err)
		}
	}
	err := r.sync(ctx, s)
	if !equality.Semantic.DeepEqual(before, &s.Status) {
		if err := r.Status().Update(ctx, s); err != nil {
			return requeue(client.IgnoreNotFound(err))
		}
	}
	return requeue(err)
}

// sync deploys the satellite and registers it with the controller.
func (r *Satellite) sync(ctx context.Context, s *v1.LinstorSatellite) error {
	node := &corev1.Node{}
	if err := r.Get(ctx, client.ObjectKeyFromObject(s), node); err != nil {
		return client.IgnoreNotFound(err) // the Cluster reconciler deletes the satellite
	}
	pools, err := plan.Pools(s.Spec.StoragePools, node)
	if err == nil {
		err = r.ensureFingerprint(ctx, s)
	}
	blocker := ""
	if err == nil {
		blocker, err = r.upgradeBlocker(ctx, s)
	}
	if blocker != "" {
		// The old satellite keeps running, and its conditions stay current.
		setCondition(&s.Status.Conditions, s.Generation, v1.Applied, waitingError{blocker}, "")
		return cmp.Or[error](r.configure(ctx, s, node, pools), waitingError{blocker})
	}
	if err == nil {
		err = r.apply(ctx, s, node, pools)
	}
	setCondition(&s.Status.Conditions, s.Generation, v1.Applied, err, "")
	if err != nil {
		return err
	}
	return r.configure(ctx, s, node, pools)
}

// configure registers the node and its storage pools with the controller.
func (r *Satellite) configure(ctx context.Context, s *v1.LinstorSatellite, node *corev1.Node, pools []plan.Pool) error {
	c, err := r.connect(ctx, s.Spec.ClusterRef)
	if err != nil {
		return err
	}
	defer c.Close()
	n, err := r.register(ctx, c, s, node)
	if err == nil {
		err = r.restore(ctx, c, s, n)
	}
	// Publish the fingerprint in every pass, because it changes when the database is lost, and again when it
	// is restored.
	err = cmp.Or(r.publishFingerprint(ctx, c, s), err)
	err = cmp.Or(err, checkOnline(n))
	setCondition(&s.Status.Conditions, s.Generation, v1.Available, err, n.ConnectionStatus)
	if err == nil {
		s.Status.StorageProviders = sortedStrings(n.StorageProviders)
		s.Status.DeviceLayers = sortedStrings(n.ResourceLayers)
		drbdErr := plan.CheckDRBDSupport(n)
		setCondition(&s.Status.Conditions, s.Generation, "DRBDAvailable", drbdErr, "")
		err = cmp.Or(r.reconcilePools(ctx, c, s, pools), r.labelNode(ctx, node, manifest.NoDRBDLabel, drbdErr != nil))
	}
	if err == nil {
		s.Status.Usage, err = storageUsage(ctx, c, node.Name)
	}
	setCondition(&s.Status.Conditions, s.Generation, v1.Configured, err, "")
	return err
}

func checkOnline(n api.Node) error {
	if n.ConnectionStatus != "ONLINE" {
		return waitingError{strings.TrimSpace(n.ConnectionStatus + " " + n.ConnectionReason)}
	}
	return nil
}

// labelNode sets a label of a node to "true", or removes it.
func (r *Common) labelNode(ctx context.Context, node *corev1.Node, label string, isSet bool) error {
	if (node.Labels[label] == "true") == isSet {
		return nil
	}
	next := node.DeepCopy()
	delete(next.Labels, label)
	if isSet {
		metav1.SetMetaDataLabel(&next.ObjectMeta, label, "true")
	}
	if err := r.Patch(ctx, next, client.MergeFrom(node)); err != nil {
		return fmt.Errorf("cannot label node %s: %w", node.Name, err)
	}
	return nil
}

func sortedStrings[T ~string](in []T) []string {
	var out []string
	for _, s := range in {
		out = append(out, string(s))
	}
	slices.Sort(out)
	return out
}

func (r *Satellite) apply(ctx context.Context, s *v1.LinstorSatellite, node *corev1.Node, pools []plan.Pool) error {
	var dirs []string
	for _, p := range pools {
		if strings.HasPrefix(p.Provider, "FILE") {
			dirs = append(dirs, p.Backing)
		}
	}
	instance := s.Spec.ClusterRef.Name
	settings := manifest.Settings{
		Namespace: r.Namespace,
		Instance:  instance,
		Images:    r.Images,
		Operator:  r.Operator,
		OSImage:   node.Status.NodeInfo.OSImage,
	}
	want, err := r.RenderCache.Get("satellite "+s.Name, []any{settings, s.Spec, dirs},
		func() ([]*unstructured.Unstructured, error) {
			return manifest.RenderSatellite(settings, s.Name, &s.Spec, dirs)
		})
	if err != nil {
		return err
	}
	return r.applyIfChanged(ctx, s, instance, satelliteKinds(), want)
}

// register registers the node with the controller, using the addresses of its pod, and sets its properties.
func (r *Satellite) register(
	ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, node *corev1.Node,
) (api.Node, error) {
	addresses, err := r.addresses(ctx, s)
	if err != nil {
		return api.Node{}, err
	}
	want, err := plan.ResolveProps(s.Spec.Properties, node)
	if err != nil {
		return api.Node{}, err
	}
	for k, v := range plan.TopologyProps(node) {
		if _, ok := want[k]; !ok {
			want[k] = v
		}
	}
	if owner := metav1.GetControllerOf(s); owner != nil && owner.UID != "" {
		want[propClusterUID] = string(owner.UID)
	}
	n, err := c.Nodes.Get(ctx, s.Name)
	if storage.IsNotFound(err) {
		props, _ := diffProps(nil, want)
		_, err = c.Nodes.Create(ctx, api.Node{Name: s.Name, Type: "SATELLITE", Props: props, NetInterfaces: addresses})
		if err == nil {
			n, err = c.Nodes.Get(ctx, s.Name)
		}
	}
	if err != nil {
		return n, fmt.Errorf("cannot register node %s with the controller: %w", s.Name, err)
	}
	if set, remove := diffProps(n.Props, want); len(set)+len(remove) > 0 {
		if _, err := c.Nodes.Modify(ctx, s.Name, api.NodeModify{OverrideProps: set, DeleteProps: remove}); err != nil {
			return n, fmt.Errorf("cannot set the properties of node %s: %w", s.Name, err)
		}
	}
	for _, a := range addresses {
		i := slices.IndexFunc(n.NetInterfaces, func(h api.NetInterface) bool {
			return strings.EqualFold(h.Name, a.Name)
		})
		switch {
		case i < 0:
			_, err = c.Nodes.CreateInterface(ctx, s.Name, a)
		case n.NetInterfaces[i].Address != a.Address,
			!strings.EqualFold(n.NetInterfaces[i].SatelliteEncryptionType, a.SatelliteEncryptionType):
			_, err = c.Nodes.ModifyInterface(ctx, s.Name, a.Name, a)
		}
		if err != nil {
			return n, fmt.Errorf("cannot set the address %s of node %s: %w", a.Address, s.Name, err)
		}
	}
	return n, nil
}

// addresses returns the network interfaces for the addresses of the satellite's pod.
func (r *Satellite) addresses(ctx context.Context, s *v1.LinstorSatellite) ([]api.NetInterface, error) {
	pods := &corev1.PodList{}
	if err := r.List(ctx, pods, client.InNamespace(r.Namespace),
		client.MatchingLabels{manifest.NodeLabel: nodename.Short(s.Name)}); err != nil {
		return nil, fmt.Errorf("cannot list the satellite's pods: %w", err)
	}
	encryption := "PLAIN"
	if manifest.HasUserCertificates(s.Spec.InternalTLS) {
		encryption = "SSL"
	}
	var out []api.NetInterface
	for _, p := range pods.Items {
		if p.DeletionTimestamp != nil || p.Status.Phase != corev1.PodRunning {
			continue
		}
		for _, ip := range p.Status.PodIPs {
			a, err := netip.ParseAddr(ip.IP)
			if err != nil {
				return nil, fmt.Errorf("pod %s: %w", p.Name, err)
			}
			name, family := "default-ipv4", corev1.IPv4Protocol
			if a.Is6() {
				name, family = "default-ipv6", corev1.IPv6Protocol
			}
			if f := s.Spec.IPFamilies; len(f) == 0 || slices.Contains(f, family) {
				out = append(out, api.NetInterface{
					Name:                    name,
					Address:                 ip.IP,
					SatellitePort:           new(api.FlexInt(3366)),
					SatelliteEncryptionType: encryption,
				})
			}
		}
	}
	if len(out) == 0 {
		return nil, waitingError{
			"the satellite's pod is not running" + waitingCause(pods.Items, labels.Everything()) +
				"; run 'kubectl -n " + r.Namespace + " describe pods -l " + manifest.NodeLabel + "=" +
				nodename.Short(s.Name) + "' for details",
		}
	}
	return out, nil
}
