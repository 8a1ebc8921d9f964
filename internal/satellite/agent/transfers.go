package agent

import (
	"context"
	"maps"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/transfer"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

func (a *Agent) newTransfers() *transfer.Manager {
	return transfer.New(transfer.Config{
		Host: a.cfg.Host, Disks: a.cfg.Disks, Log: a.cfg.Log, StateDir: a.cfg.StateDir,
		OpenRemote: a.cfg.OpenRemote, Offer: a.cfg.Offer, Deliver: a.cfg.Deliver,
		FindSnapshot: a.findSnapshotDevice, RunSteps: a.runTransferSteps, WithRoom: a.withRoom, Problem: toProblem,
		Go: a.lifecycle.start, Lifetime: a.lifecycle.ctx,
	})
}

// Transfers returns the manager of the node's backup transfers.
func (a *Agent) Transfers() *transfer.Manager { return a.transfers }

// findSnapshotDevice scans the storage for the device of a snapshot.
func (a *Agent) findSnapshotDevice(
	ctx context.Context, resource string, v link.ShipVolume, snapshot, uuid string,
) (d transfer.Device, err error) {
	spec := link.Resource{
		Name:      link.SnapshotsOf(resource),
		Snapshots: []link.Snapshot{{Volumes: []link.SnapshotVolume{{Pool: v.Pool}}}},
	}
	a.mu.Lock()
	pools := maps.Clone(a.pools)
	a.mu.Unlock()
	planning := &planner{
		a:    a,
		ctx:  ctx,
		spec: spec,
		view: a.observeFor(ctx, spec, pools, a.requireFreshScans(spec, pools)),
	}
	pool, prov, obs, err := planning.poolOf(poolDevice{volume: v.Number, suffix: v.Suffix, pool: v.Pool})
	if err != nil {
		return d, err
	}
	shipper, ok := prov.(provider.Shipper)
	if !ok {
		return d, apierror.New(v1.FailSnapshotsNotSupported, "Snapshots in storage pool '%s' cannot be shipped.",
			pool.Name).
			Because("the pool is of kind %s", pool.Kind).Fix("Use a pool of kind %s.",
			capability.Names(capability.Shippable|capability.Thin)).Ref("StorPool", pool.Name)
	}
	name := shipper.SnapshotName(StorageName(resource, v.Suffix, v.Number), snapshot)
	return transfer.Device{
		Shipper:  shipper,
		Pool:     pool,
		State:    obs.Pools[pool.Name],
		Snap:     provider.Volume{UUID: uuid, Name: name, SizeKiB: max(v.SizeKiB, 1)},
		Observed: findDevice(obs, pool.Name, name),
	}, nil
}

func (a *Agent) runTransferSteps(ctx context.Context, resource string, steps []provider.Step) error {
	for _, st := range steps {
		if err := a.runStep(ctx, resource, plannedStep{Step: st, layer: v1.LayerTypeStorage}); err != nil {
			return stepError(resource, plannedStep{Step: st, volume: -1}, err)
		}
	}
	return nil
}
