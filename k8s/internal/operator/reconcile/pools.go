package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const (
	propBacking   = "StorDriver/StorPoolName"
	propManagedBy = "Aux/piraeus.io/managed-by"
)

// reconcilePools creates and updates the storage pools of a node. Pools that the operator created and that
// are no longer desired are unregistered; their backing storage is kept.
func (r *Satellite) reconcilePools(
	ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, want []plan.Pool,
) error {
	node := s.Name
	have, err := c.StoragePools.List(ctx, node)
	if err != nil {
		return fmt.Errorf("cannot list the storage pools of node %s: %w", node, err)
	}
	var errs []error
	for _, p := range want {
		i := slices.IndexFunc(have, func(h api.StoragePool) bool {
			return strings.EqualFold(h.StoragePoolName, p.Name)
		})
		if i < 0 {
			err = r.createPool(ctx, c, s, p)
		} else {
			err = updatePool(ctx, c, node, p, have[i])
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("storage pool %s: %w", p.Name, err))
		}
	}
	for _, h := range have {
		if h.Props[propManagedBy] == "" || slices.ContainsFunc(want, func(p plan.Pool) bool {
			return strings.EqualFold(h.StoragePoolName, p.Name)
		}) {
			continue
		}
		remove := func(o ...storage.Option) (*storage.Reply, error) {
			return c.StoragePools.Delete(ctx, node, h.StoragePoolName, o...)
		}
		if err := r.recordPlanAndRun(ctx, s, "StoragePoolRemovalPlanned",
			"storage pool "+h.StoragePoolName+" is no longer in any configuration", remove); err != nil {
			return fmt.Errorf("cannot unregister storage pool %s, which is no longer configured: %w",
				h.StoragePoolName, err)
		}
	}
	return errors.Join(append(errs, checkPoolReports(ctx, c, node))...)
}

// checkPoolReports returns the first error that the node reports for its pools.
func checkPoolReports(ctx context.Context, c *storage.Client, node string) error {
	all, err := c.StoragePools.List(ctx, node)
	if err != nil {
		return fmt.Errorf("cannot list the storage pools of node %s: %w", node, err)
	}
	for _, p := range all {
		for _, rc := range p.Reports {
			if rc.RetCode.IsError() {
				return waitingError{strings.Join(strings.Fields(rc.Message+" "+rc.Cause+". "+rc.Correction), " ")}
			}
		}
	}
	return nil
}

// createPool registers a pool. It first creates the pool from its devices, unless the volume group or zpool
// exists. The satellite rejects devices that are not empty and reports what is on them.
func (r *Satellite) createPool(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, p plan.Pool) error {
	props, _ := diffProps(nil, p.Props)
	props[propManagedBy] = "piraeus-operator"
	if len(p.Devices) > 0 {
		in := p.CreateArgs
		in.ProviderKind, in.DevicePaths, in.PoolName = api.ProviderKind(p.Provider), p.Devices, p.Backing
		in.WithStoragePool = &api.PhysicalStorageStoragePoolCreate{Name: p.Name, Props: props}
		err := r.recordPlanAndRun(ctx, s, "StoragePoolPlanned",
			"storage pool "+p.Name+" will be created from "+strings.Join(p.Devices, ", "),
			func(o ...storage.Option) (*storage.Reply, error) {
				return c.PhysicalStorage.Create(ctx, s.Name, in, o...)
			})
		if !storage.HasCode(err, api.FailExistsStoragePool) {
			return err
		}
	}
	props[propBacking] = p.Backing
	_, err := c.StoragePools.Create(ctx, s.Name, api.StoragePool{
		StoragePoolName: p.Name,
		ProviderKind:    api.ProviderKind(p.Provider),
		Props:           props,
	})
	return err
}

func updatePool(ctx context.Context, c *storage.Client, node string, p plan.Pool, have api.StoragePool) error {
	if string(have.ProviderKind) != p.Provider || have.Props[propBacking] != p.Backing {
		return fmt.Errorf("it already exists as %s on %s, but %s on %s is configured; it may contain volumes, "+
			"so use another name for the new pool",
			have.ProviderKind, have.Props[propBacking], p.Provider, p.Backing)
	}
	set, remove := diffProps(have.Props, p.Props)
	if len(set)+len(remove) == 0 {
		return nil
	}
	_, err := c.StoragePools.Modify(ctx, node, p.Name, api.StoragePoolDefinitionModify{
		OverrideProps: set,
		DeleteProps:   remove,
	})
	return err
}
