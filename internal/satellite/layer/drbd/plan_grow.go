package drbd

// # Growing
//
// When the devices below have grown, DRBD's internal metadata still is where they ended. It
// differs between the nodes, and DRBD would make it a part of the volume as it is. A resync
// is no way out: DRBD 9.3.3 ends that of a resize too early, and what is written meanwhile
// does not reach all peers. So the metadata moves first, then each node zeroes what it has
// left, and only then the volume grows, without a resync.
//
// DRBD moves metadata with a change of size alone. The volume grows by the least possible
// and shrinks again at once; nobody has been told of a new size yet. From then on all kernels
// hold on to the old size, so that the volume does not grow by itself when nodes meet again.
//
// Each step shows in what is observed, and may be repeated after a crash:
//
//	cut off in or after        observed then                      the next plan
//	growing by the least       a volume larger by MoveKiB         shrinks it
//	shrinking                  metadata at the end of the device  has no steps
//	zeroing                    no note of it                      zeroes once more
//	note of the zeroing        the note                           has no steps
//
// A node zeroes only what is beyond the volume and before its metadata, both as they are
// observed. The controller takes the order back from all nodes before it lets one of them
// make DRBD grow, so that no order from before meets a volume that is in use there. A late
// order may meet the volume while it is larger by MoveKiB; these are no part of anybody's data.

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

// grow does this node's part in making volumes larger.
func (p *planner) grow() error {
	if p.me().Diskless {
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
			done = !g.Leads || p.moveMetadata(v, d, g)
		case link.GrowZeroing:
			done = p.zeroNew(v, d, g)
		case link.GrowZeroed:
			p.removeZeroed(v.Number)
		case link.GrowUse:
			done = !g.Leads || p.useNew(v, d, g)
		}
		if done {
			p.grown(v.Number, g.Step)
		}
	}
	return nil
}

func (p *planner) grown(volume int, step link.GrowStep) {
	if p.out.Grown == nil {
		p.out.Grown = map[int]link.GrowStep{}
	}
	p.out.Grown[volume] = step
}

// moveMetadata lets DRBD move the metadata of all nodes to the new ends of their devices.
func (p *planner) moveMetadata(v Volume, d Device, g *link.DRBDGrow) bool {
	if d.SizeKiB == g.FromKiB && p.metadataMoved(v) && (v.MetaPath != "" || !p.w.Foresee) {
		return true
	}
	if d.SizeKiB != g.FromKiB && d.SizeKiB != g.FromKiB+drbd.MoveKiB {
		p.wait("Volume %d has %d KiB, and not %d KiB any more: its growth begins anew.", v.Number, d.SizeKiB, g.FromKiB)
		return false
	}
	if !p.mayResize(v.Number, d) {
		return false
	}
	if d.SizeKiB == g.FromKiB {
		p.resize(v.Number, fmt.Sprintf("have the metadata of volume %d moved to the new ends of the devices, which takes a change of size", v.Number),
			fmt.Sprintf("--size=%dK", g.FromKiB+drbd.MoveKiB), "--assume-clean")
	}
	p.resize(v.Number, fmt.Sprintf("take that change of size back: volume %d has %d KiB until all nodes are ready", v.Number, g.FromKiB),
		fmt.Sprintf("--size=%dK", g.FromKiB))
	return false
}

// metadataMoved tells whether internal metadata is where the lower device ends now. External
// metadata is in nobody's way.
func (p *planner) metadataMoved(v Volume) bool {
	lower := p.o.Lower[v.Number]
	return v.MetaPath != "" || lower.MetaKnown && lower.Meta.Found && !lower.Meta.Moved
}

// zeroNew zeroes what is to become a part of the volume on the own lower device.
func (p *planner) zeroNew(v Volume, d Device, g *link.DRBDGrow) bool {
	if d.SizeKiB != g.FromKiB {
		p.wait("Volume %d has %d KiB, and not %d KiB any more: its growth begins anew.", v.Number, d.SizeKiB, g.FromKiB)
		return false
	}
	if !p.metadataMoved(v) && !p.w.Foresee {
		// DRBD has not moved it here, as this node was not connected then, say. That there is nothing
		// to do and the step is not done tells the controller, which has it moved once more.
		return false
	}
	if !p.mayResize(v.Number, d) {
		return false // nodes that meet while this one zeroes could let the volume grow
	}
	to := p.endOfNew(v, g)
	if to <= g.FromKiB {
		return true
	}
	note := fmt.Appendf(nil, "%s from %d KiB to %d KiB\n", p.o.Lower[v.Number].Meta.DeviceUUID, g.FromKiB, to)
	if bytes.Equal(p.o.Zeroed[v.Number], note) {
		return true
	}
	// What zeroes outlives a satellite that is killed; the lock has the next one wait for its end.
	c := hostio.Command("flock", p.w.zeroingPath(v.Number), "dd", "if=/dev/zero", "of="+v.BackingPath, "bs=1M", "iflag=fullblock,count_bytes", "oflag=direct,seek_bytes",
		"conv=notrunc,fsync", "seek="+strconv.FormatInt(g.FromKiB<<10, 10), "count="+strconv.FormatInt((to-g.FromKiB)<<10, 10), "status=none")
	p.out.Steps = append(p.out.Steps,
		provider.Step{Cmd: &c, Effect: provider.EffectModify, Why: fmt.Sprintf("zero what lies behind volume %d, from %d KiB to %d KiB, before it grows over it", v.Number, g.FromKiB, to)},
		provider.Step{Write: &hostio.File{Path: p.w.ZeroedPath(v.Number), Data: note, Mode: 0o600}, Effect: provider.EffectModify, Why: "note that this is done"})
	return false
}

// endOfNew is where on the lower device ends what has to be zeroed: its metadata is never
// reached.
func (p *planner) endOfNew(v Volume, g *link.DRBDGrow) int64 {
	lower := p.o.Lower[v.Number]
	to := lower.SizeKiB
	switch {
	case p.w.Foresee:
		to = g.ToKiB
	case v.MetaPath == "":
		to = lower.Meta.NetKiB()
	}
	if g.ZeroToKiB > 0 {
		to = min(to, g.ZeroToKiB)
	}
	return to
}

// useNew lets the volume grow on all nodes.
func (p *planner) useNew(v Volume, d Device, g *link.DRBDGrow) bool {
	if d.SizeKiB >= g.ToKiB {
		return true
	}
	if p.mayResize(v.Number, d) {
		p.resize(v.Number, fmt.Sprintf("let volume %d grow to %d KiB; its new part is the same on all nodes", v.Number, g.ToKiB), "--assume-clean")
	}
	return false
}

// mayResize tells whether all nodes with a disk can follow a change of size.
func (p *planner) mayResize(volume int, d Device) bool {
	if d.Disk != drbd.DiskUpToDate {
		p.wait("Volume %d can grow once its disk is up to date; it is %s.", volume, d.Disk)
		return false
	}
	if late := p.notReady(volume); late != "" {
		p.wait("Volume %d can grow once %s is connected and up to date.", volume, late)
		return false
	}
	return true
}

func (p *planner) resize(volume int, why string, options ...string) {
	argv := append(append(p.adm(), "--"), options...)
	p.cmd(provider.EffectModify, why, append(argv, "resize", fmt.Sprintf("%s/%d", p.w.Resource.FullName(), volume))...)
}

// ZeroedPath is where it is noted which new part of a volume was zeroed.
func (w *Wanted) ZeroedPath(volume int) string {
	return filepath.Join(w.Dir, ".backup", fmt.Sprintf("%s.%d.zeroed", w.Resource.FullName(), volume))
}

// zeroingPath is the lock of those who zero a new part of a volume.
func (w *Wanted) zeroingPath(volume int) string {
	return filepath.Join(w.Dir, ".backup", fmt.Sprintf("%s.%d.zeroing", w.Resource.FullName(), volume))
}

func (p *planner) removeZeroed(volume int) {
	if p.o.Zeroed[volume] == nil {
		return
	}
	p.out.Steps = append(p.out.Steps,
		provider.Step{Remove: p.w.zeroingPath(volume), Effect: provider.EffectModify, Why: fmt.Sprintf("remove the lock of the zeroing of volume %d", volume)},
		provider.Step{Remove: p.w.ZeroedPath(volume), Effect: provider.EffectModify, Why: fmt.Sprintf("forget which new part of volume %d was zeroed", volume)})
}
