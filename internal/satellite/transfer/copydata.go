package transfer

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

const (
	// copyKind names the progress files of copies.
	copyKind link.ShipKind = "copy"
	// reservePercent is the part of a thin pool that a copy leaves free, because a full pool stops the I/O of
	// all its volumes.
	reservePercent = 2
	// cryptsetupNotActive is the exit code for closing a device that is not open.
	cryptsetupNotActive = 4
)

var errPoolFull = errors.New("the rest of the data does not fit")

// copyProgress is the saved state of a copy.
type copyProgress struct {
	Started bool `json:"started"`
	// Offset is the last checkpoint, in bytes.
	Offset int64 `json:"offset"`
}

// copyVolume copies a snapshot to a volume, starting at the last checkpoint.
func (m *Manager) copyVolume(ctx context.Context, name string, c *Copy) (err error) {
	in := c.Volume.Copy
	t := &transfer{m: m, job: link.ShipJob{ID: c.Volume.UUID, Kind: copyKind, Resource: in.Resource}}
	v := link.ShipVolume{Number: c.Volume.Number, Pool: in.Pool}
	to, err := m.cfg.Disks.OpenDisk(ctx, c.Target.Path, true)
	if err != nil {
		return fmt.Errorf("cannot open the target of the copy: %w", err)
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	saved := loadProgress[copyProgress](ctx, t, v)
	copier := c.copier(ctx, to, saved.Started)
	if save := progressSaver[copyProgress](ctx, t, v, nil); save != nil {
		copier.OnCheckpoint = func(offset int64) error { return save(copyProgress{true, offset}) }
		if err := copier.OnCheckpoint(saved.Offset); err != nil {
			return fmt.Errorf("cannot save the progress of the copy: %w", err)
		}
	}
	c.resumedAt.Store(saved.Offset)
	c.position.Store(saved.Offset)
	m.cfg.Log.Info("copying a snapshot", "res", name, "vol", v.Number, "source", in.Resource, "offset", saved.Offset)
	if in.Node != "" {
		return m.copyFromNode(ctx, name, c, copier, saved.Offset)
	}
	from, extents, closeSource, err := t.openCopySource(ctx, v, c.Volume)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeSource()) }()
	if size := in.SizeKiB << 10; from.Size() < size || to.Size() < size {
		return copyError(name, c, fmt.Errorf("the data has %d KiB, but the snapshot has %d KiB and the volume %d KiB",
			in.SizeKiB, from.Size()>>10, to.Size()>>10))
	}
	copier.From, copier.Extents = from, extents
	if err := copier.Run(ctx, saved.Offset); err != nil {
		return copyError(name, c, err)
	}
	return nil
}

// copyFromNode copies a snapshot that another node offers.
func (m *Manager) copyFromNode(ctx context.Context, name string, c *Copy, to *shipping.Copier, offset int64) error {
	in := c.Volume.Copy
	offer, err := m.cfg.OpenRemote(link.Remote{Offer: in.Offer})
	if err == nil {
		err = to.RunRemote(ctx, offset, offer, in.UUID, in.SizeKiB<<10)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, shipping.ErrInterrupted) || ctx.Err() != nil:
		return apierror.New(v1.FailNotConnected, "Cannot read the data for resource '%s' from node '%s'.",
			name, in.Node).Because("%v", err).
			Fix("Check that this node can reach TCP port %d of that node. The copy resumes automatically.",
				in.Offer.Port)
	}
	return copyError(name, c, err)
}

// copier returns a Copier for the target. resumed is set if an earlier attempt may have written to it.
func (c *Copy) copier(ctx context.Context, to hostio.Disk, resumed bool) *shipping.Copier {
	out := &shipping.Copier{To: to, Size: to.Size(), Sync: to.Sync}
	chunkBytes := c.Pool.UnzeroedChunkKiB << 10
	switch {
	case c.Volume.Copy.Layer != v1.LayerTypeStorage:
		out.Zeros = shipping.WriteZeros
	case chunkBytes > 0:
		out.To = shipping.ZeroingTarget(to, chunkBytes, to.Size())
		if !resumed { // a power failure may have interrupted the zeroing of a chunk
			out.Zeros = shipping.SkipZeros
		}
	case c.Target.ZeroFilled:
		out.Zeros = shipping.SkipZeros
	}
	out.OnBlock = func(end, bytes int64) error {
		if c.written.Add(bytes) > c.maxWritten.Load() && bytes > 0 {
			return errPoolFull
		}
		c.limiter.Wait(ctx, bytes)
		c.position.Store(end)
		return nil
	}
	return out
}

// ApplyLimits takes the rate limit and the pool's free space from a current plan. Other volumes use that space
// too.
func (c *Copy) ApplyLimits(task CopyTask) {
	c.limiter.SetLimit(task.Volume.Copy.RateKiB)
	limit := int64(math.MaxInt64)
	if space := task.Pool.Space; task.Target.Thin {
		limit = c.written.Load() + (space.FreeKiB-space.TotalKiB*reservePercent/100)<<10
	}
	c.maxWritten.Store(limit)
}

// openCopySource opens the snapshot of a copy, decrypted if necessary, and returns the ranges to be copied.
func (t *transfer) openCopySource(
	ctx context.Context, v link.ShipVolume, target link.Volume,
) (disk hostio.Disk, extents []shipping.Extent, done func() error, err error) {
	in := target.Copy
	snap, err := t.findSnapshot(ctx, v, in.Snapshot, in.UUID)
	if err != nil {
		return nil, nil, nil, err
	}
	var closeSnapshot func(bool) error
	if snap.disk, closeSnapshot, err = t.open(ctx, snap.Device, snap.access, false); err != nil {
		return nil, nil, nil, err
	}
	disk, done = snap.disk, func() error { return closeSnapshot(true) }
	if in.Decrypt {
		extents = []shipping.Extent{{Length: in.SizeKiB << 10}}
		if disk, err = t.openDecrypted(ctx, snap.access.Path, target); err == nil {
			done = func() error {
				return errors.Join(disk.Close(), t.m.CloseDecrypted(context.WithoutCancel(ctx), target),
					closeSnapshot(true))
			}
		}
	} else {
		extents, err = t.extents(ctx, snap, sourceSnapshot{})
	}
	if err != nil {
		return nil, nil, nil, errors.Join(err, done())
	}
	return disk, clipExtents(extents, in.SizeKiB<<10), done, nil
}

// openDecrypted opens the content of an encrypted snapshot for reading.
func (t *transfer) openDecrypted(ctx context.Context, path string, target link.Volume) (hostio.Disk, error) {
	if target.LUKS == nil || target.LUKS.Passphrase == "" {
		return nil, apierror.New(v1.FailNotFoundCryptKey, "The snapshot cannot be decrypted.").
			Because("the master passphrase has not been entered").Fix("Enter it with 'encryption enter-passphrase'.")
	}
	if err := t.m.CloseDecrypted(ctx, target); err != nil {
		return nil, err
	}
	open := hostio.Command("cryptsetup", "open", "--readonly", "--tries", "1", "--key-file", "-", path,
		decryptedName(target))
	open.Stdin = []byte(target.LUKS.Passphrase)
	err := t.runSteps(ctx, []provider.Step{{Cmd: &open, Why: "decrypt the snapshot", Effect: provider.EffectAttach}})
	if err != nil {
		return nil, err
	}
	disk, err := t.m.cfg.Disks.OpenDisk(ctx, "/dev/mapper/"+decryptedName(target), false)
	if err != nil {
		return nil, errors.Join(err, t.m.CloseDecrypted(context.WithoutCancel(ctx), target))
	}
	return disk, nil
}

func decryptedName(target link.Volume) string { return "holdfast-copy-" + target.UUID }

// CloseDecrypted closes the decrypted source of a volume, if it is open.
func (m *Manager) CloseDecrypted(ctx context.Context, target link.Volume) error {
	return provider.Execute(ctx, m.cfg.Host, provider.Step{
		Cmd:         new(hostio.Command("cryptsetup", "close", decryptedName(target))),
		Why:         "close the decrypted snapshot",
		OKExitCodes: []int{cryptsetupNotActive},
	})
}

// CleanUpCopy removes what a copy may have left behind if the satellite was killed.
func (m *Manager) CleanUpCopy(ctx context.Context, v link.Volume) error {
	if v.Copy != nil && v.Copy.Decrypt {
		if err := m.CloseDecrypted(ctx, v); err != nil {
			return err
		}
	}
	if m.cfg.StateDir == "" {
		return nil
	}
	file := m.progressFile(link.ShipJob{ID: v.UUID, Kind: copyKind}, link.ShipVolume{Number: v.Number})
	if err := m.cfg.Host.Remove(ctx, file); err != nil {
		return fmt.Errorf("cannot remove the progress of a copy: %w", err)
	}
	return nil
}

// copyError returns an error that makes the controller abort the copy, because a retry would fail again.
func copyError(name string, c *Copy, err error) error {
	f := apierror.New(v1.FailStoragePoolConfigurationError, "Cannot copy the data to volume %d of resource '%s'.",
		c.Volume.Number, name).Because("%v", err).Wrap(err).Ref(link.RefFailedCopy, strconv.Itoa(c.Volume.Number))
	if errors.Is(err, errPoolFull) {
		f.Code = v1.FailNotEnoughFreeSpace
		return f.Because("storage pool '%s' would become full", c.Volume.Pool).
			Fix("Extend the pool or choose another pool, and repeat the command.")
	}
	return f.Fix("Check the node's kernel log for a failed disk, a full pool or an overflowed snapshot, " +
		"and repeat the command.")
}

func targetInUseError(name string, task CopyTask) error {
	return apierror.New(v1.FailInUse, "Cannot copy the data to volume %d of resource '%s'.", task.Volume.Number, name).
		Because("%s is open", task.Target.Path).
		Fix("Stop the process that uses it. The copy then continues automatically.")
}
