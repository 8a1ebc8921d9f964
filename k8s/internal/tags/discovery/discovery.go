// Package discovery creates storage pools and storage classes for the tagged LVM volume groups and thin pools
// of a node. It never changes or deletes a pool or a class, because volumes may depend on them.
package discovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/tags"
)

// Config holds the dependencies and settings of a Watcher.
type Config struct {
	Kube    client.Client
	Storage *storage.Client
	Log     *slog.Logger
	// Node is this node's name in the storage cluster.
	Node string
	// Run runs an LVM command and returns its output.
	Run func(ctx context.Context, argv ...string) ([]byte, error)
}

// Watcher scans the LVM tags of one node.
type Watcher struct {
	cfg Config
	// logged holds the skip reason last logged for each volume group or logical volume.
	logged map[string]string
}

// New returns a Watcher.
func New(cfg Config) *Watcher { return &Watcher{cfg: cfg, logged: map[string]string{}} }

// lvmConfig excludes DRBD devices, because LVM volumes on them belong to the user of the device. It also restores
// the defaults of the settings in lvm.conf that would garble the report or its lists of tags.
const lvmConfig = `devices { global_filter = [ "r|^/dev/drbd.*|" ] } ` +
	`report { list_item_separator="," prefixes=0 } log { command_names=0 prefix="  " }`

// Reconcile scans the tags once and creates the missing pools and classes.
func (w *Watcher) Reconcile(ctx context.Context) error {
	vgs, err := w.cfg.Run(ctx, "vgs", "--config", lvmConfig, "--reportformat", "json", "-o", "vg_name,vg_tags")
	if err != nil {
		return fmt.Errorf("cannot list volume groups: %w", err)
	}
	lvs, err := w.cfg.Run(ctx, "lvs", "--config", lvmConfig, "--reportformat", "json", "-o",
		"lv_name,vg_name,lv_attr,lv_tags")
	if err != nil {
		return fmt.Errorf("cannot list thin pools: %w", err)
	}
	pools, skipped, err := tags.Find(vgs, lvs)
	if err != nil {
		return err
	}
	for _, s := range skipped {
		if w.logged[s.Name] != s.Reason {
			w.logged[s.Name] = s.Reason
			w.cfg.Log.Warn("ignoring an LVM tag", "backing", s.Name, "reason", s.Reason)
		}
	}
	if len(pools) == 0 {
		return nil
	}
	all, err := w.cfg.Storage.StoragePools.View(ctx, storage.Cached())
	if err != nil {
		return fmt.Errorf("cannot list storage pools: %w", err)
	}
	var errs []error
	for _, p := range pools {
		if err := w.ensurePool(ctx, p, all); err != nil {
			errs = append(errs, fmt.Errorf("storage pool %s on %s: %w", p.Name, p.Backing, err))
		}
	}
	return errors.Join(errs...)
}

func (w *Watcher) ensurePool(ctx context.Context, p tags.Pool, all []v1.StoragePool) error {
	nodes, onThisNode := 0, false
	for _, have := range all {
		if strings.EqualFold(have.StoragePoolName, p.Name) {
			nodes++
			onThisNode = onThisNode || strings.EqualFold(have.NodeName, w.cfg.Node)
		}
	}
	if !onThisNode {
		_, err := w.cfg.Storage.StoragePools.Create(ctx, w.cfg.Node, v1.StoragePool{
			StoragePoolName: p.Name,
			ProviderKind:    p.Kind,
			Props:           map[string]string{"StorDriver/StorPoolName": p.Backing},
		})
		if err != nil {
			return err
		}
		w.cfg.Log.Info("created a storage pool from an LVM tag", "pool", p.Name, "backing", p.Backing)
		nodes++
	}
	for name, replicas := range tags.StorageClasses(p.Name, nodes) {
		if err := w.ensureClass(ctx, name, p.Name, replicas); err != nil {
			return err
		}
	}
	return nil
}

// ensureClass creates a storage class unless a class with that name exists.
func (w *Watcher) ensureClass(ctx context.Context, name, pool string, replicas int) error {
	err := w.cfg.Kube.Get(ctx, client.ObjectKey{Name: name}, &storagev1.StorageClass{})
	if !apierrors.IsNotFound(err) {
		return err
	}
	err = w.cfg.Kube.Create(ctx, &storagev1.StorageClass{
		ObjectMeta:           metav1.ObjectMeta{Name: name},
		Provisioner:          handle.Driver,
		AllowVolumeExpansion: new(true),
		Parameters: map[string]string{
			handle.Driver + "/storagePool":    pool,
			handle.Driver + "/placementCount": strconv.Itoa(replicas),
		},
	})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("cannot create storage class %s: %w", name, err)
	}
	return nil
}
