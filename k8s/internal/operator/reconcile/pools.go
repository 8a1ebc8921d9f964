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
	// propDevices lists the hostDevices that a pool was last found to consist of.
	propDevices = "Aux/piraeus.io/host-devices"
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
	var errs, deviceErrs []error
	for _, p := range want {
		i := slices.IndexFunc(have, func(h api.StoragePool) bool {
			return strings.EqualFold(h.StoragePoolName, p.Name)
		})
		if i < 0 {
			err = r.createPool(ctx, c, s, p)
		} else {
			err = updatePool(ctx, c, node, p, have[i])
		}
		if i >= 0 && err == nil {
			deviceErrs = append(deviceErrs, r.extendPool(ctx, c, s, p, have[i]))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("storage pool %s: %w", p.Name, err))
		}
	}
	// A pool that cannot be extended still works, so this has a condition of its own.
	setCondition(&s.Status.Conditions, s.Generation, "HostDevicesUsed", errors.Join(deviceErrs...), "")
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
				return waitingError{describeRC(rc)}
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
		in := deviceRequest(p)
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

func deviceRequest(p plan.Pool) api.PhysicalStorageCreate {
	in := p.CreateArgs
	in.ProviderKind, in.DevicePaths, in.PoolName = api.ProviderKind(p.Provider), p.Devices, p.Backing
	return in
}

// extendPool adds new hostDevices to a pool. The satellite compares them with the devices that the pool has, so the
// request is simply repeated until it has succeeded.
func (r *Satellite) extendPool(
	ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, p plan.Pool, have api.StoragePool,
) error {
	devices := strings.Join(slices.Sorted(slices.Values(p.Devices)), " ")
	if devices == "" || have.Props[propDevices] == devices {
		return nil
	}
	in := deviceRequest(p)
	in.Extend = true
	send := func(o ...storage.Option) (*storage.Reply, error) {
		return c.PhysicalStorage.Create(ctx, s.Name, in, o...)
	}
	preview, err := send(storage.DryRun())
	hasSteps := func(n api.NodePlan) bool { return len(n.Steps) > 0 }
	if err == nil && slices.ContainsFunc(preview.Plan.Nodes, hasSteps) {
		err = r.recordPlanAndRun(ctx, s, "StoragePoolExtensionPlanned",
			"storage pool "+p.Name+" will consist of "+devices, send)
	}
	if err == nil {
		_, err = c.StoragePools.Modify(ctx, s.Name, p.Name,
			api.StoragePoolDefinitionModify{OverrideProps: map[string]string{propDevices: devices}})
	}
	if err != nil {
		return fmt.Errorf("hostDevices of storage pool %s: %w", p.Name, err)
	}
	return nil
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
