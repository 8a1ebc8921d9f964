package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const (
	backing   = "StorDriver/StorPoolName"
	managedBy = "Aux/piraeus.io/managed-by"
)

// pools gives a node its storage pools. Those that the operator has made and that are no
// longer wanted are taken off the list; what they stand on stays.
func (r *Satellite) pools(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, want []plan.Pool) error {
	node := s.Name
	have, err := c.StoragePools.List(ctx, node)
	if err != nil {
		return fmt.Errorf("list the storage pools of node %s: %w", node, err)
	}
	var errs []error
	for _, p := range want {
		i := slices.IndexFunc(have, func(h api.StoragePool) bool { return strings.EqualFold(h.StoragePoolName, p.Name) })
		if i < 0 {
			err = r.createPool(ctx, c, s, p)
		} else {
			err = keep(ctx, c, node, p, have[i])
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("storage pool %s: %w", p.Name, err))
		}
	}
	for _, h := range have {
		if h.Props[managedBy] == "" || slices.ContainsFunc(want, func(p plan.Pool) bool { return strings.EqualFold(h.StoragePoolName, p.Name) }) {
			continue
		}
		remove := func(o ...storage.Option) (*storage.Reply, error) {
			return c.StoragePools.Delete(ctx, node, h.StoragePoolName, o...)
		}
		if err := r.announced(ctx, s, "StoragePoolRemovalPlanned", "no configuration has storage pool "+h.StoragePoolName+" any more", remove); err != nil {
			return fmt.Errorf("take storage pool %s off the list, which is no longer wanted: %w", h.StoragePoolName, err)
		}
	}
	return errors.Join(append(errs, usable(ctx, c, node))...)
}

// usable passes on what the node says of its pools.
func usable(ctx context.Context, c *storage.Client, node string) error {
	all, err := c.StoragePools.List(ctx, node)
	if err != nil {
		return fmt.Errorf("list the storage pools of node %s: %w", node, err)
	}
	for _, p := range all {
		for _, rc := range p.Reports {
			if rc.RetCode.IsError() {
				return waiting{strings.Join(strings.Fields(rc.Message+" "+rc.Cause+". "+rc.Correction), " ")}
			}
		}
	}
	return nil
}

// createPool registers a pool, after making it from its devices unless its volume group or zpool
// exists. The satellite refuses devices that are not empty, and says what is on them.
func (r *Satellite) createPool(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, p plan.Pool) error {
	props, _ := change(nil, p.Props)
	props[managedBy] = "piraeus-operator"
	if len(p.Devices) > 0 {
		in := p.Create
		in.ProviderKind, in.DevicePaths, in.PoolName = api.ProviderKind(p.Provider), p.Devices, p.Backing
		in.WithStoragePool = &api.PhysicalStorageStoragePoolCreate{Name: p.Name, Props: props}
		err := r.announced(ctx, s, "StoragePoolPlanned", "storage pool "+p.Name+" is made from "+strings.Join(p.Devices, ", "),
			func(o ...storage.Option) (*storage.Reply, error) {
				return c.PhysicalStorage.Create(ctx, s.Name, in, o...)
			})
		if !storage.HasCode(err, api.FailExistsStoragePool) {
			return err
		}
	}
	props[backing] = p.Backing
	_, err := c.StoragePools.Create(ctx, s.Name, api.StoragePool{StoragePoolName: p.Name, ProviderKind: api.ProviderKind(p.Provider), Props: props})
	return err
}

func keep(ctx context.Context, c *storage.Client, node string, p plan.Pool, have api.StoragePool) error {
	if string(have.ProviderKind) != p.Provider || have.Props[backing] != p.Backing {
		return fmt.Errorf("it is there as %s on %s, and %s on %s is wanted; volumes may be in it, so give the new pool another name",
			have.ProviderKind, have.Props[backing], p.Provider, p.Backing)
	}
	set, remove := change(have.Props, p.Props)
	if len(set)+len(remove) == 0 {
		return nil
	}
	_, err := c.StoragePools.Modify(ctx, node, p.Name, api.StoragePoolDefinitionModify{OverrideProps: set, DeleteProps: remove})
	return err
}
