package drbd

// # Growing a volume
//
// After the backing devices have grown, DRBD's internal metadata is still at their former end. That area
// differs between the nodes, and DRBD would add it to the volume as it is. A resync does not solve this: DRBD
// 9.3.3 ends the resync of a resize too early, and concurrent writes do not reach all peers. Therefore the
// metadata is moved first, then each node zeroes the area that it vacated, and only then does the volume
// grow, without a resync.
//
// DRBD moves metadata only as part of a size change. So the volume grows by the smallest possible amount and
// immediately shrinks again, before the new size has been reported to any user. From then on all kernels pin
// the old size, so that the volume does not grow automatically when nodes reconnect.
//
// Every step is visible in the observed state and can be repeated. For a crash during or after each step:
//
//   - The minimal growth: the volume is larger by MinGrowthKiB. The next plan shrinks it.
//   - Shrinking: the metadata is at the end of the device. The next plan is empty.
//   - Zeroing: there is no zeroing record. The next plan zeroes again.
//   - Writing the zeroing record: the record exists. The next plan is empty.
//
// A node zeroes only the area between the observed end of the volume and the observed start of its metadata.
// The controller withdraws the zeroing request from all nodes before it lets one node grow the volume, so
// that a stale request can never zero an area that is in use. A late request may find the volume larger by
// MinGrowthKiB, but that area holds no user data.

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// grow performs this node's part in growing volumes.
func (p *planner) grow() error {
	if p.localNode().Diskless {
		return nil
	}
	for _, v := range p.w.Resource.volumes() {
		g := p.w.Meta[v.Number].Grow
		d, ok := p.device(v.Number)
		if g == nil || !ok || d.Disk == drbd.DiskDiskless {
			continue
		}
		done := true
		switch g.Step {
		case link.GrowMetadata:
			done = !g.IsLeader || p.moveMetadata(v, d, g)
		case link.GrowZeroing:
			done = p.zeroNewArea(v, d, g)
		case link.GrowZeroed:
			p.removeZeroingRecord(v.Number)
		case link.GrowUse:
			done = !g.IsLeader || p.growVolume(v, d, g)
		}
		if done {
			p.markGrowStepDone(v.Number, g.Step)
		}
	}
	return nil
}

func (p *planner) markGrowStepDone(volume int, step link.GrowStep) {
	if p.out.CompletedGrowSteps == nil {
		p.out.CompletedGrowSteps = map[int]link.GrowStep{}
	}
	p.out.CompletedGrowSteps[volume] = step
}

// moveMetadata makes DRBD move the metadata on all nodes to the new end of their devices. It reports whether
// the move is complete.
func (p *planner) moveMetadata(v Volume, d Device, g *link.DRBDGrow) bool {
	previewsMove := v.MetaPath == "" && p.w.Preview
	if d.SizeKiB == g.FromKiB && p.isMetadataMoved(v) && !previewsMove {
		return true
	}
	if d.SizeKiB != g.FromKiB && d.SizeKiB != g.FromKiB+drbd.MinGrowthKiB {
		p.wait("Volume %d now has %d KiB instead of %d KiB, so the resize starts over.", v.Number, d.SizeKiB, g.FromKiB)
		return false
	}
	if !p.mayResize(v.Number, d) {
		return false
	}
	if d.SizeKiB == g.FromKiB {
		p.resize(v.Number,
			fmt.Sprintf("grow volume %d slightly so that DRBD moves its metadata to the new end of the devices",
				v.Number),
			fmt.Sprintf("--size=%dK", g.FromKiB+drbd.MinGrowthKiB), "--assume-clean")
	}
	p.resize(v.Number, fmt.Sprintf("undo the temporary size change: volume %d keeps %d KiB until all nodes are ready",
		v.Number, g.FromKiB),
		fmt.Sprintf("--size=%dK", g.FromKiB))
	return false
}

// isMetadataMoved reports whether internal metadata is at the current end of the backing device. External
// metadata never has to move.
func (p *planner) isMetadataMoved(v Volume) bool {
	lower := p.o.Lower[v.Number]
	atEnd := lower.MetaKnown && lower.Meta.Found && !lower.Meta.NeedsMove
	return v.MetaPath != "" || atEnd
}

// zeroNewArea zeroes the area of the local backing device that is about to become part of the volume. It
// reports whether the area has been zeroed.
func (p *planner) zeroNewArea(v Volume, d Device, g *link.DRBDGrow) bool {
	if d.SizeKiB != g.FromKiB {
		p.wait("Volume %d now has %d KiB instead of %d KiB, so the resize starts over.", v.Number, d.SizeKiB, g.FromKiB)
		return false
	}
	if !p.isMetadataMoved(v) && !p.w.Preview {
		// DRBD has not moved the metadata on this node, perhaps because the node was disconnected at the
		// time. The report then shows an incomplete step and no pending work, which makes the controller
		// repeat the move.
		return false
	}
	if !p.mayResize(v.Number, d) {
		return false // A reconnect during zeroing could grow the volume.
	}
	to := p.newAreaEnd(v, g)
	if to <= g.FromKiB {
		return true
	}
	record := fmt.Appendf(nil, "%s from %d KiB to %d KiB\n", p.o.Lower[v.Number].Meta.DeviceUUID, g.FromKiB, to)
	if bytes.Equal(p.o.ZeroingRecords[v.Number], record) {
		return true
	}
	p.out.Steps = append(p.out.Steps, p.zeroingStep(v, g.FromKiB, to),
		provider.Step{
			Write:  &hostio.File{Path: p.w.ZeroingRecordPath(v.Number), Data: record, Mode: 0o600},
			Effect: provider.EffectModify,
			Why:    "record that the area has been zeroed",
		})
	return false
}

func (p *planner) zeroingStep(v Volume, fromKiB, toKiB int64) provider.Step {
	// dd outlives a satellite that is killed. The lock makes the next dd wait until it has finished.
	c := hostio.Command("flock", p.w.zeroingLockPath(v.Number), "dd", "if=/dev/zero", "of="+v.BackingPath, "bs=1M",
		"iflag=fullblock,count_bytes", "oflag=direct,seek_bytes",
		"conv=notrunc,fsync", "seek="+strconv.FormatInt(fromKiB<<10, 10),
		"count="+strconv.FormatInt((toKiB-fromKiB)<<10, 10), "status=none")
	return provider.Step{
		Cmd:    &c,
		Effect: provider.EffectModify,
		Why: fmt.Sprintf("zero the area after volume %d, from %d KiB to %d KiB, before the volume grows into it",
			v.Number, fromKiB, toKiB),
	}
}

// zeroOldMetadata prepares a device that was restored from the snapshot of a smaller volume. It must precede the
// creation of the metadata, after which the volume can be in use.
func (p *planner) zeroOldMetadata(v Volume, c CreateGrant) {
	netKiB, err := drbd.NetKiB(p.o.Lower[v.Number].SizeKiB, p.w.Meta[v.Number].Layout)
	if toKiB := min(c.OldMetadata.ToKiB, netKiB); err == nil && toKiB > c.OldMetadata.FromKiB {
		p.out.Steps = append(p.out.Steps, p.zeroingStep(v, c.OldMetadata.FromKiB, toKiB), p.unlockStep(v.Number))
	}
}

func (p *planner) unlockStep(volume int) provider.Step {
	return provider.Step{Remove: p.w.zeroingLockPath(volume), Effect: provider.EffectModify,
		Why: fmt.Sprintf("remove the zeroing lock of volume %d", volume)}
}

// newAreaEnd returns the offset on the backing device, in KiB, at which zeroing ends. It never extends into
// the metadata.
func (p *planner) newAreaEnd(v Volume, g *link.DRBDGrow) int64 {
	lower := p.o.Lower[v.Number]
	to := lower.SizeKiB
	switch {
	case p.w.Preview:
		to = g.ToKiB
	case v.MetaPath == "":
		to = lower.Meta.NetKiB()
	}
	if g.ZeroToKiB > 0 {
		to = min(to, g.ZeroToKiB)
	}
	return to
}

// growVolume grows the volume on all nodes. It reports whether the volume has reached its new size.
func (p *planner) growVolume(v Volume, d Device, g *link.DRBDGrow) bool {
	if d.SizeKiB >= g.ToKiB {
		return true
	}
	if p.mayResize(v.Number, d) {
		p.resize(v.Number, fmt.Sprintf("grow volume %d to %d KiB; the new area is identical on all nodes",
			v.Number, g.ToKiB), "--assume-clean")
	}
	return false
}

// mayResize reports whether all diskful nodes are ready for a size change.
func (p *planner) mayResize(volume int, d Device) bool {
	if d.Disk != drbd.DiskUpToDate {
		p.wait("Volume %d can grow once its disk is UpToDate; it is currently %s.", volume, d.Disk)
		return false
	}
	if peer := p.firstUnreadyPeer(volume); peer != "" {
		p.wait("Volume %d can grow once %s is connected and UpToDate.", volume, peer)
		return false
	}
	return true
}

func (p *planner) resize(volume int, why string, options ...string) {
	argv := append(append(p.drbdadmCommand(), "--"), options...)
	p.addCommand(provider.EffectModify, why,
		append(argv, "resize", fmt.Sprintf("%s/%d", p.w.Resource.FullName(), volume))...)
}

// ZeroingRecordPath returns the path of the file that records which area of a volume has been zeroed.
func (w *DesiredState) ZeroingRecordPath(volume int) string {
	return filepath.Join(w.Dir, ".backup", fmt.Sprintf("%s.%d.zeroed", w.Resource.FullName(), volume))
}

// zeroingLockPath returns the path of the lock file that serializes the zeroing of a volume.
func (w *DesiredState) zeroingLockPath(volume int) string {
	return filepath.Join(w.Dir, ".backup", fmt.Sprintf("%s.%d.zeroing", w.Resource.FullName(), volume))
}

func (p *planner) removeZeroingRecord(volume int) {
	if p.o.ZeroingRecords[volume] == nil {
		return
	}
	p.out.Steps = append(p.out.Steps,
		p.unlockStep(volume),
		provider.Step{
			Remove: p.w.ZeroingRecordPath(volume),
			Effect: provider.EffectModify,
			Why:    fmt.Sprintf("remove the zeroing record of volume %d", volume),
		})
}
