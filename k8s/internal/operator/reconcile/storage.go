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
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// lastApplied is the property that lists the properties which the operator has set, so
// that it removes these, and only these, when they are no longer wanted.
const lastApplied = "Aux/piraeus.io/last-applied"

// change is what turns properties into the wanted ones.
func change(have, want map[string]string) (override map[string]string, remove []string) {
	override = map[string]string{}
	for k, v := range want {
		if old, ok := have[k]; !ok || old != v {
			override[k] = v
		}
	}
	var mine []string
	// What cannot be read was not written by us, and then nothing is removed.
	_ = json.Unmarshal([]byte(have[lastApplied]), &mine)
	for _, k := range mine {
		if _, ok := want[k]; !ok && have[k] != "" {
			remove = append(remove, k)
		}
	}
	now, err := json.Marshal(slices.Sorted(maps.Keys(want)))
	if err == nil && have[lastApplied] != string(now) {
		override[lastApplied] = string(now)
	}
	return override, remove
}

// defaults are the controller's properties that suit Kubernetes: pods move by themselves,
// and a node that has lost its quorum must let go.
func defaults() map[string]string {
	return map[string]string{
		"DrbdOptions/Net/rr-conflict": "retry-connect", "DrbdOptions/Resource/on-suspended-primary-outdated": "force-secondary",
		"DrbdOptions/Resource/on-no-data-accessible": "suspend-io", "DrbdOptions/auto-quorum": "suspend-io", "DrbdOptions/AutoEvictAllowEviction": "false",
	}
}

// configure gives the controller the cluster's settings and reads its state.
func (r *Cluster) configure(ctx context.Context, c *v1.LinstorCluster) error {
	s, err := r.connect(ctx, plan.Reference(c))
	if err != nil {
		set(&c.Status.Conditions, c.Generation, v1.Available, err, "")
		return err
	}
	defer s.Close()
	var nodes []api.Node
	version, err := s.Controller.Version(ctx)
	if err == nil {
		nodes, err = s.Nodes.List(ctx)
	}
	if err != nil {
		err = waiting{"the controller cannot be reached: " + explained(err)}
		set(&c.Status.Conditions, c.Generation, v1.Available, errors.Join(err, r.componentsReady(ctx, nil, c)), "")
		set(&c.Status.Conditions, c.Generation, v1.Configured, err, "")
		return err
	}
	c.Status.Version = version.Version
	countSatellites(c, nodes)
	ready, configured := r.componentsReady(ctx, nodes, c), r.settings(ctx, s, c, nodes)
	set(&c.Status.Conditions, c.Generation, v1.Available, ready, "")
	set(&c.Status.Conditions, c.Generation, v1.Configured, configured, "")
	return cmp.Or(configured, ready)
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

func (r *Cluster) settings(ctx context.Context, s *storage.Client, c *v1.LinstorCluster, nodes []api.Node) error {
	// The tokens come first: the pods on the nodes wait for theirs.
	if err := r.componentTokens(ctx, s, c); err != nil {
		return err
	}
	want := defaults()
	for _, p := range c.Spec.Properties {
		want[p.Name] = p.Value
	}
	have, err := s.Controller.Properties(ctx)
	if err != nil {
		return fmt.Errorf("read the controller's properties: %w", err)
	}
	if set, remove := change(have, want); len(set)+len(remove) > 0 {
		if _, err := s.Controller.Modify(ctx, api.ControllerPropsModify{OverrideProps: set, DeleteProps: remove}); err != nil {
			return fmt.Errorf("set the controller's properties: %w", err)
		}
	}
	c.Status.Usage, err = usage(ctx, s, "")
	return errors.Join(err, r.passphrase(ctx, s, c), r.replaceGone(ctx, s, c, nodes), r.checkClasses(ctx, s, c, nodes), r.checkVolumes(ctx, s, c))
}

// checkClasses writes the condition that tells of storage classes with wrong parameters or pools.
func (r *Cluster) checkClasses(ctx context.Context, s *storage.Client, c *v1.LinstorCluster, nodes []api.Node) error {
	classes := &storagev1.StorageClassList{}
	if err := r.List(ctx, classes); err != nil {
		return fmt.Errorf("list the storage classes: %w", err)
	}
	pools, err := s.StoragePools.View(ctx, storage.Cached())
	if err != nil {
		return fmt.Errorf("list the storage pools: %w", err)
	}
	set(&c.Status.Conditions, c.Generation, "StorageClassesUsable", plan.StorageClasses(classes.Items, nodes, pools), "")
	return nil
}

// checkVolumes writes the condition that names persistent volumes which the controller does not know.
func (r *Cluster) checkVolumes(ctx context.Context, s *storage.Client, c *v1.LinstorCluster) error {
	// The volumes are listed first: a definition exists before its persistent volume.
	volumes := &corev1.PersistentVolumeList{}
	if err := r.List(ctx, volumes, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("list the persistent volumes: %w", err)
	}
	definitions, err := s.ResourceDefinitions.List(ctx)
	if err != nil {
		return fmt.Errorf("list the resource definitions: %w", err)
	}
	set(&c.Status.Conditions, c.Generation, "VolumesKnown", plan.UnknownVolumes(volumes.Items, definitions), "")
	return nil
}

// passphrase sets the master passphrase if there is none yet, and fails while the controller is locked.
func (r *Cluster) passphrase(ctx context.Context, s *storage.Client, c *v1.LinstorCluster) error {
	st, err := s.Encryption.Status(ctx)
	if err != nil {
		return fmt.Errorf("ask for the state of the encryption: %w", err)
	}
	if strings.EqualFold(st.Status, "locked") {
		return errors.New("the controller does not have the master passphrase, so encrypted volumes and remotes are locked; " +
			"set linstorPassphraseSecret to a secret that has it in the key MASTER_PASSPHRASE")
	}
	if c.Spec.LinstorPassphraseSecret == "" || !strings.EqualFold(st.Status, "unset") {
		return nil
	}
	secret := &corev1.Secret{}
	if err := r.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: c.Spec.LinstorPassphraseSecret}, secret); err != nil {
		return fmt.Errorf("read linstorPassphraseSecret: %w", err)
	}
	word := string(secret.Data["MASTER_PASSPHRASE"])
	if word == "" {
		return fmt.Errorf("secret %s has no key MASTER_PASSPHRASE", secret.Name)
	}
	if _, err := s.Encryption.Create(ctx, word); err != nil {
		return fmt.Errorf("set the master passphrase: %w", err)
	}
	return nil
}

// usage sums up the storage of a node, or of all.
func usage(ctx context.Context, s *storage.Client, node string) (v1.Usage, error) {
	var only []storage.Option
	if node != "" {
		only = []storage.Option{storage.Filter("nodes", node)}
	}
	pools, err := s.StoragePools.View(ctx, append(only, storage.Cached())...)
	if err != nil {
		return v1.Usage{}, fmt.Errorf("list the storage pools: %w", err)
	}
	var out v1.Usage
	for _, p := range pools {
		if p.ProviderKind != api.ProviderKindDiskless && p.TotalCapacity != nil && p.FreeCapacity != nil {
			out.AvailableCapacityBytes += *p.TotalCapacity * 1024
			out.FreeCapacityBytes += *p.FreeCapacity * 1024
		}
	}
	const gib = 1 << 30
	out.Capacity = fmt.Sprintf("%d/%dGiB", (out.AvailableCapacityBytes-out.FreeCapacityBytes)/gib, out.AvailableCapacityBytes/gib)
	resources, err := s.Resources.View(ctx, only...)
	if err != nil {
		return v1.Usage{}, fmt.Errorf("list the volumes: %w", err)
	}
	seen := map[string]bool{}
	for _, r := range resources {
		for _, v := range r.Volumes {
			seen[fmt.Sprint(r.Name, "/", v.VolumeNumber)] = true
		}
	}
	snaps, err := s.Snapshots.View(ctx, only...)
	if err != nil {
		return v1.Usage{}, fmt.Errorf("list the snapshots: %w", err)
	}
	out.NumberOfVolumes, out.NumberOfSnapshots = int32(len(seen)), int32(len(snaps)) //nolint:gosec // far below
	return out, nil
}
