package drbd

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// attachesWhileRunning reports whether applying the configuration attaches a disk to a running resource.
func (p *planner) attachesWhileRunning() bool {
	return p.o.State != nil && !p.skipDisk && p.firstDetachedVolume() >= 0
}

// volumesToAttachInUse returns the volumes that get a disk while applications are accessing them over the
// network.
func (p *planner) volumesToAttachInUse() []int {
	inUse := p.o.State != nil && p.o.State.InUse()
	if p.skipDisk || !inUse || p.localNode().Diskless {
		return nil
	}
	var out []int
	for _, v := range p.w.Resource.volumes() {
		d, exists := p.device(v.Number)
		runsDiskless := exists && d.Disk == drbd.DiskDiskless
		if runsDiskless && !v.OmitLocalDisk && !slices.Contains(p.omittedDisks, v.Number) {
			out = append(out, v.Number)
		}
	}
	return out
}

// attachInUse attaches disks to a resource that is in use. DRBD may stall during the attach (see Stall) until
// the peer considers the connection broken, which would cause I/O errors. To prevent that, I/O is set to
// suspend instead of fail until the configuration is applied again after the attach.
func (p *planner) attachInUse(volumes []int) {
	p.addCommand(provider.EffectModify, "apply the DRBD configuration without attaching disks",
		p.adjustSkipDiskCommand()...)
	p.suspendInsteadOfFailing("suspend I/O instead of failing it if the connection breaks during the attach")
	for _, n := range volumes {
		p.addCommand(provider.EffectAttach, fmt.Sprintf("attach the disk of volume %d", n),
			append(p.drbdadmCommand(), "attach", fmt.Sprintf("%s/%d", p.w.Resource.FullName(), n))...)
		p.markAsAttach()
	}
	p.stop = true
}

func (p *planner) adjustSkipDiskCommand() []string {
	return append(p.drbdadmCommand(), "adjust", "--skip-disk", p.w.Resource.FullName())
}

// markAsAttach marks the last step as a disk attach, which may stall. DRBD notifies the peers before it changes its
// own state, and loses their replies if the command is preempted in between.
func (p *planner) markAsAttach() {
	last := &p.out.Steps[len(p.out.Steps)-1]
	last.Cmd.Timeout, last.Cmd.Realtime, last.ContinuesAfterTimeout = attachTimeout, true, true
}

// restoreIOPolicy restores the configured behavior on loss of data or quorum after attachInUse has overridden
// it and the attach has failed.
func restoreIOPolicy(w *DesiredState, o *ObservedState) []provider.Step {
	p := &planner{w: w, o: o, configText: o.LastApplied}
	if len(p.volumesToAttachInUse()) == 0 {
		return nil
	}
	p.addCommand(provider.EffectModify, "restore the configured behavior on loss of data or quorum",
		p.adjustSkipDiskCommand()...)
	return p.out.Steps
}
