package server

import (
	"context"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/physical"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// deviceHandler lists the node's physical devices and creates device pools on them.
type deviceHandler struct{ host hostio.Host }

// maxRounds limits how often one request scans the devices, plans and runs the steps.
const maxRounds = 8

// ListOrCreate implements ctrllink.DeviceHandler. It creates the device pool that the request describes, or else lists
// the unused devices. For a dry run, it returns the first round of steps without running them.
func (d deviceHandler) ListOrCreate(ctx context.Context, req wire.PhysicalRequest) (wire.PhysicalResponse, error) {
	if req.Create == nil {
		return d.list(ctx)
	}
	creator := physical.NewCreator(all.Providers()...)
	backing, err := creator.BackingName(*req.Create)
	if err != nil {
		return wire.PhysicalResponse{}, err
	}
	out := wire.PhysicalResponse{Backing: backing}
	for range maxRounds {
		steps, err := d.plan(ctx, creator, *req.Create)
		if err != nil || len(steps) == 0 {
			return out, err
		}
		for _, s := range steps {
			out.Steps = append(out.Steps, wire.PlanStep{
				Command:     s.String(),
				Reason:      s.Why,
				Effect:      string(s.Effect),
				Destructive: s.Destructive,
			})
		}
		if req.DryRun {
			return out, nil
		}
		for _, s := range steps {
			if err := provider.Execute(ctx, d.host, s); err != nil {
				return out, apierror.New(v1.FailUnknownError, "Failed to set up the device pool: %s.", s.Why).
					Because("%v", err).Detail("%s", s.String()).
					Fix("Fix the cause and run the command again. It resumes where it stopped.").Wrap(err)
			}
		}
	}
	return out, apierror.New(v1.FailUnknownError, "Failed to set up the device pool.").
		Because("the commands that create the pool reported success, but the pool is still incomplete").
		Fix("Check the devices and the volume group or ZFS pool on the node, for example with lsblk.")
}

func (d deviceHandler) plan(
	ctx context.Context, creator *physical.Creator, req v1.PhysicalStorageCreate,
) ([]provider.Step, error) {
	o, err := creator.Observe(ctx, d.host, req)
	if err != nil {
		return nil, err
	}
	return creator.PlanCreate(req, o)
}

func (d deviceHandler) list(ctx context.Context) (wire.PhysicalResponse, error) {
	disks, err := physical.ListUnused(ctx, d.host)
	if err != nil {
		return wire.PhysicalResponse{}, err
	}
	out := wire.PhysicalResponse{Devices: []wire.PhysicalDevice{}}
	for _, disk := range disks {
		n := disk.ToAPI()
		out.Devices = append(out.Devices, wire.PhysicalDevice{
			Device:     n.Device,
			SizeBytes:  n.Size,
			Rotational: n.Rotational,
			Model:      n.Model,
			Serial:     n.Serial,
			WWN:        n.WWN,
		})
	}
	return out, nil
}
