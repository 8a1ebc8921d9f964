package reconcile

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// propLastApplied lists the properties that the operator has set, so that it removes only these when they are
// no longer desired.
const propLastApplied = "Aux/piraeus.io/last-applied"

// diffProps returns the changes that turn the properties have into want.
func diffProps(have, want map[string]string) (override map[string]string, remove []string) {
	override = map[string]string{}
	for k, v := range want {
		if old, ok := have[k]; !ok || old != v {
			override[k] = v
		}
	}
	var appliedKeys []string
	// A value that cannot be parsed was not written by the operator, so no property is removed.
	_ = json.Unmarshal([]byte(have[propLastApplied]), &appliedKeys)
	for _, k := range appliedKeys {
		if _, ok := want[k]; !ok && have[k] != "" {
			remove = append(remove, k)
		}
	}
	encoded, err := json.Marshal(slices.Sorted(maps.Keys(want)))
	if err == nil && have[propLastApplied] != string(encoded) {
		override[propLastApplied] = string(encoded)
	}
	return override, remove
}

// defaultControllerProps returns the controller properties that suit Kubernetes, where pods are rescheduled
// automatically and a node that has lost quorum must release its volumes.
func defaultControllerProps() map[string]string {
	return map[string]string{
		"DrbdOptions/Net/rr-conflict":                        "retry-connect",
		"DrbdOptions/Resource/on-suspended-primary-outdated": "force-secondary",
		"DrbdOptions/Resource/on-no-data-accessible":         "suspend-io",
		"DrbdOptions/auto-quorum":                            "suspend-io",
		"DrbdOptions/AutoEvictAllowEviction":                 "false",
	}
}

// configure applies the cluster's settings to the controller and reads its state.
func (r *Cluster) configure(ctx context.Context, c *v1.LinstorCluster) error {
	s, err := r.connect(ctx, plan.ClusterRef(c))
	if err != nil {
		setCondition(&c.Status.Conditions, c.Generation, v1.Available, err, "")
		return err
	}
	defer s.Close()
	var nodes []api.Node
	version, err := s.Controller.Version(ctx)
	if err == nil {
		nodes, err = s.Nodes.List(ctx)
	}
	if err != nil {
		err = waitingError{"the controller cannot be reached: " + describeError(err)}
		setCondition(&c.Status.Conditions, c.Generation, v1.Available,
			errors.Join(err, r.checkComponentsReady(ctx, nil, c)), "")
		setCondition(&c.Status.Conditions, c.Generation, v1.Configured, err, "")
		return err
	}
	c.Status.Version = version.Version
	countSatellites(c, nodes)
	readyErr, configureErr := r.checkComponentsReady(ctx, nodes, c), r.applySettings(ctx, s, c, nodes)
	setCondition(&c.Status.Conditions, c.Generation, v1.Available, readyErr, "")
	setCondition(&c.Status.Conditions, c.Generation, v1.Configured, configureErr, "")
	return cmp.Or(configureErr, readyErr)
}

func countSatellites(c *v1.LinstorCluster, nodes []api.Node) {
	c.Status.RunningSatellites = 0
	for _, n := range nodes {
		if n.ConnectionStatus == "ONLINE" {
			c.Status.RunningSatellites++
		}
	}
	c.Status.Satellites = fmt.Sprintf("%d/%d", c.Status.RunningSatellites, c.Status.ScheduledSatellites)
}

func (r *Cluster) applySettings(ctx context.Context, s *storage.Client, c *v1.LinstorCluster, nodes []api.Node) error {
	// Create the tokens first, because the pods on the nodes are waiting for them.
	if err := r.ensureComponentTokens(ctx, s, c); err != nil {
		return err
	}
	want := defaultControllerProps()
	for _, p := range c.Spec.Properties {
		want[p.Name] = p.Value
	}
	have, err := s.Controller.Properties(ctx)
	if err != nil {
		return fmt.Errorf("cannot read the controller's properties: %w", err)
	}
	if set, remove := diffProps(have, want); len(set)+len(remove) > 0 {
		if _, err := s.Controller.Modify(ctx, api.ControllerPropsModify{
			OverrideProps: set,
			DeleteProps:   remove,
		}); err != nil {
			return fmt.Errorf("cannot set the controller's properties: %w", err)
		}
	}
	c.Status.Usage, err = storageUsage(ctx, s, "")
	return errors.Join(err, r.ensurePassphrase(ctx, s, c), r.evictDeletedNodes(ctx, s, c, nodes),
		r.checkClasses(ctx, s, c, nodes), r.checkVolumes(ctx, s, c), r.checkSnapshots(ctx, s, c))
}

// checkClasses sets the conditions that report unusable storage classes, and settings without effect.
func (r *Cluster) checkClasses(ctx context.Context, s *storage.Client, c *v1.LinstorCluster, nodes []api.Node) error {
	classes := &storagev1.StorageClassList{}
	if err := r.List(ctx, classes); err != nil {
		return fmt.Errorf("cannot list the storage classes: %w", err)
	}
	pools, err := s.StoragePools.View(ctx, storage.Cached())
	if err != nil {
		return fmt.Errorf("cannot list the storage pools: %w", err)
	}
	checkGroup := func(c class.Class) error { return checkResourceGroup(ctx, s, c) }
	setCondition(&c.Status.Conditions, c.Generation, "StorageClassesUsable",
		plan.CheckStorageClasses(classes.Items, nodes, pools, checkGroup), "")
	setCondition(&c.Status.Conditions, c.Generation, "SettingsEffective",
		plan.CheckSettingsEffective(&c.Spec, classes.Items), "")
	return nil
}

// checkResourceGroup returns the error that the first claim of a class would get for its resource group.
func checkResourceGroup(ctx context.Context, s *storage.Client, c class.Class) error {
	g, err := s.ResourceGroups.Get(ctx, c.Group)
	if storage.IsNotFound(err) {
		_, err = s.ResourceGroups.Create(ctx, c.NewGroup(), storage.DryRun())
		return err
	}
	if err != nil {
		return fmt.Errorf("cannot read its resource group: %w", err)
	}
	changes, err := c.GroupChanges(g)
	if changes != nil {
		_, err = s.ResourceGroups.Modify(ctx, c.Group, *changes, storage.DryRun())
	}
	return err
}

// checkSnapshots sets the condition that reports snapshots without data. A VolumeSnapshot cannot show that, because
// Kubernetes never asks again once it is ready.
func (r *Cluster) checkSnapshots(ctx context.Context, s *storage.Client, c *v1.LinstorCluster) error {
	snapshots, err := s.Snapshots.View(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the snapshots: %w", err)
	}
	setCondition(&c.Status.Conditions, c.Generation, "SnapshotsIntact", plan.CheckSnapshotsIntact(snapshots), "")
	return nil
}

// checkVolumes sets the conditions that report persistent volumes which the controller does not know, and the reverse.
func (r *Cluster) checkVolumes(ctx context.Context, s *storage.Client, c *v1.LinstorCluster) error {
	// List the volumes before the definitions. A definition is created before its persistent volume, so in
	// this order a new volume is never reported as unknown.
	volumes := &corev1.PersistentVolumeList{}
	if err := r.List(ctx, volumes, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list the persistent volumes: %w", err)
	}
	definitions, err := s.ResourceDefinitions.List(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the resource definitions: %w", err)
	}
	setCondition(&c.Status.Conditions, c.Generation, "VolumesKnown", plan.CheckVolumesKnown(volumes.Items, definitions),
		"")
	setCondition(&c.Status.Conditions, c.Generation, "VolumesClaimed",
		r.checkClaims(ctx, plan.UnfinishedVolumes(volumes.Items, definitions)), "")
	return nil
}

// checkClaims returns an error that names the unfinished volumes whose claim is gone.
func (r *Cluster) checkClaims(ctx context.Context, unfinished []api.ResourceDefinition) error {
	var abandoned []string
	for _, d := range unfinished {
		claim := &corev1.PersistentVolumeClaim{}
		key := client.ObjectKey{Namespace: d.Props[api.PropClaimNamespace], Name: d.Props[api.PropClaimName]}
		if err := r.Get(ctx, key, claim); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("cannot get claim %s: %w", key, err)
		}
		if plan.IsAbandoned(d, string(claim.UID)) {
			abandoned = append(abandoned, d.Name)
		}
	}
	return plan.CheckVolumesClaimed(abandoned)
}

// ensurePassphrase sets the master passphrase if there is none yet. It enters the passphrase if the
// controller is locked, as it is after a recovery.
func (r *Cluster) ensurePassphrase(ctx context.Context, s *storage.Client, c *v1.LinstorCluster) error {
	st, err := s.Encryption.Status(ctx)
	if err != nil {
		return fmt.Errorf("cannot get the encryption status: %w", err)
	}
	isLocked := strings.EqualFold(st.Status, "locked")
	if isLocked && c.Spec.LinstorPassphraseSecret == "" {
		return errors.New("the controller does not have the master passphrase, " +
			"so encrypted volumes and remotes are locked; " +
			"set linstorPassphraseSecret to a secret that has it in the key MASTER_PASSPHRASE")
	}
	if c.Spec.LinstorPassphraseSecret == "" || strings.EqualFold(st.Status, "unlocked") {
		return nil
	}
	secret := &corev1.Secret{}
	if err := r.Get(ctx, client.ObjectKey{
		Namespace: r.Namespace,
		Name:      c.Spec.LinstorPassphraseSecret,
	}, secret); err != nil {
		return fmt.Errorf("cannot read linstorPassphraseSecret: %w", err)
	}
	passphrase := string(secret.Data["MASTER_PASSPHRASE"])
	if passphrase == "" {
		return fmt.Errorf("secret %s has no key MASTER_PASSPHRASE", secret.Name)
	}
	if isLocked {
		if _, err := s.Encryption.Enter(ctx, passphrase); err != nil {
			return fmt.Errorf("encrypted volumes and remotes are locked; store the master passphrase of this "+
				"cluster in secret %s: %w", secret.Name, err)
		}
		return nil
	}
	if _, err := s.Encryption.Create(ctx, passphrase); err != nil {
		return fmt.Errorf("cannot set the master passphrase: %w", err)
	}
	return nil
}

// storageUsage sums up the storage of a node, or of all nodes if node is empty.
func storageUsage(ctx context.Context, s *storage.Client, node string) (v1.Usage, error) {
	var filters []storage.Option
	if node != "" {
		filters = []storage.Option{storage.Filter("nodes", node)}
	}
	pools, err := s.StoragePools.View(ctx, append(filters, storage.Cached())...)
	if err != nil {
		return v1.Usage{}, fmt.Errorf("cannot list the storage pools: %w", err)
	}
	var out v1.Usage
	for _, p := range pools {
		if p.ProviderKind != api.ProviderKindDiskless && p.TotalCapacity != nil && p.FreeCapacity != nil {
			out.AvailableCapacityBytes += *p.TotalCapacity * 1024
			out.FreeCapacityBytes += *p.FreeCapacity * 1024
		}
	}
	const gib = 1 << 30
	out.Capacity = fmt.Sprintf("%d/%dGiB",
		(out.AvailableCapacityBytes-out.FreeCapacityBytes)/gib, out.AvailableCapacityBytes/gib)
	resources, err := s.Resources.View(ctx, filters...)
	if err != nil {
		return v1.Usage{}, fmt.Errorf("cannot list the volumes: %w", err)
	}
	seen := map[string]bool{}
	for _, r := range resources {
		for _, v := range r.Volumes {
			seen[fmt.Sprint(r.Name, "/", v.VolumeNumber)] = true
		}
	}
	snaps, err := s.Snapshots.View(ctx, filters...)
	if err != nil {
		return v1.Usage{}, fmt.Errorf("cannot list the snapshots: %w", err)
	}
	out.NumberOfVolumes = int32(len(seen))    //nolint:gosec // the count fits in an int32
	out.NumberOfSnapshots = int32(len(snaps)) //nolint:gosec // the count fits in an int32
	return out, nil
}
