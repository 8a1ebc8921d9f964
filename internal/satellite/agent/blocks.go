package agent

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// storageBlocks implements layer.Blocks.
type storageBlocks struct {
	agent  *Agent
	differ provider.Differ
	pool   provider.Pool
	device *provider.ObservedDevice
}

func (b storageBlocks) Allocated(ctx context.Context) ([]hostio.Extent, error) {
	out, err := b.differ.Differences(ctx, b.agent.cfg.Host, b.pool, b.device, nil)
	if err != nil {
		b.agent.cfg.Log.Warn("cannot get the allocated ranges of a volume", "device", b.device.Path, "err", err)
	}
	return out, err
}

// diskClaimer is implemented by a Config.Disks that can open a device exclusively.
type diskClaimer interface {
	ClaimDisk(ctx context.Context, path string) (hostio.Disk, error)
}

func (b storageBlocks) OpenForWriting(ctx context.Context) (hostio.Disk, error) {
	if claimer, ok := b.agent.cfg.Disks.(diskClaimer); ok {
		return claimer.ClaimDisk(ctx, b.device.Path)
	}
	return b.agent.cfg.Disks.OpenDisk(ctx, b.device.Path, true)
}
