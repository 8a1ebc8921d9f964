package drbd

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// detach detaches the disks that a diskless replica still has.
func (p *planner) detach() error {
	if !p.localNode().Diskless {
		return nil
	}
	var withDisk []int
	keep := false
	for _, v := range p.w.Resource.volumes() {
		attached := p.isAttached(v.Number)
		if !attached && !p.isRemovalPending(v.Number) {
			continue
		}
		if d, _ := p.device(v.Number); d.Disk == "Detaching" {
			p.wait("Volume %d is being detached.", v.Number)
			p.stop = true
			continue
		}
		withDisk = append(withDisk, v.Number)
		if !p.isInconsistent(v.Number) && (!attached || !p.o.peerHasData(v.Number)) {
			keep = true
			p.wait("%s", keptDiskMessage(v.Number))
		}
	}
	if keep && !p.stop {
		p.out.KeptDisks = withDisk
	}
	p.stop = p.stop || keep
	if p.stop {
		return nil
	}
	if len(withDisk) > 0 {
		p.isolateOfflinePeers()
	}
	for _, v := range p.w.Resource.volumes() {
		if p.isAttached(v.Number) {
			p.addCommand(provider.EffectDetach,
				fmt.Sprintf("detach the disk of volume %d; from now on the data is accessed on the peers", v.Number),
				"drbdsetup", "detach", strconv.Itoa(v.Minor), "--diskless=yes")
			// The file keeps listing the disk until its metadata shows that a peer also has the data.
			p.stop = p.w.MayKeepDisk && !p.w.Preview
		}
	}
	return nil
}

// isInconsistent reports whether a disk never received all data. Such a disk holds nothing that another disk
// does not have, so it can be detached without waiting for a peer. Waiting could even take forever: if DRBD
// refuses to sync the disk, no peer ever connects.
func (p *planner) isInconsistent(volume int) bool {
	if p.isAttached(volume) {
		d, _ := p.device(volume)
		return d.Disk == drbd.DiskInconsistent
	}
	return p.o.Lower[volume].MetaKnown && p.o.Lower[volume].Meta.Inconsistent
}

// isRemovalPending reports whether a disk that is not attached must still be removed. That is the case if the
// satellite never detached it deliberately, so that the resource file does not say "disk none". After a
// reboot, for example, it is unknown whether the peers have the disk's data until the disk is attached and
// DRBD has compared it.
func (p *planner) isRemovalPending(volume int) bool {
	return p.w.MayKeepDisk && p.o.Lower[volume].StorageExists && !listsNoDisk(p.o.File, p.localNode().Uname, volume)
}

// keptDiskMessage describes what a disk that is due to be detached is waiting for.
func keptDiskMessage(volume int) string {
	return fmt.Sprintf("The disk of volume %d is kept because no connected peer has UpToDate data.", volume)
}

// peerHasData reports whether a connected peer has all data of a volume. If the local disk is detached, its
// metadata is consulted as far as it is readable: a peer for which it has a bitmap UUID has missed writes.
func (o *ObservedState) peerHasData(volume int) bool {
	if o.State == nil {
		return false
	}
	bitmapUUIDs := map[int]drbd.UUID{}
	if d, exists := o.State.Devices[volume]; !exists || d.Disk == drbd.DiskDiskless {
		bitmapUUIDs = o.Lower[volume].Meta.Bitmap
	}
	for _, id := range o.peersWithData(volume) {
		if bitmapUUIDs[id] == 0 {
			return true
		}
	}
	return false
}

// apply writes the resource file and runs drbdadm adjust.
func (p *planner) apply() error {
	if !bytes.Equal(Body(p.o.File), Body(p.configText)) {
		p.writeConfig(p.w.Path(), "write the DRBD resource file")
	} else if p.isApplied() && !p.forceAdjust {
		return nil
	}
	if p.changesOnlyPingOptions() {
		p.setPingOptions()
		p.saveLastApplied()
		return nil
	}
	if !p.forceAdjust {
		p.removeLastApplied()
	}
	p.out.Adjusts = true
	if vols := p.volumesToAttachInUse(); len(vols) > 0 {
		p.attachInUse(vols)
		return nil
	}
	argv := []string{"adjust"}
	why := "apply the DRBD configuration"
	if p.skipDisk {
		argv, why = append(argv, "--skip-disk"), why+" without attaching disks"
	}
	argv = append(argv, p.w.Resource.FullName())
	p.addCommand(provider.EffectAttach, why, append(p.drbdadmCommand(), argv...)...)
	p.out.Steps[len(p.out.Steps)-1].DryRun = &hostio.Cmd{
		Argv:  append([]string{"drbdadm", "--dry-run", "-c", "-"}, argv...),
		Stdin: p.configText,
	}
	if p.attachesWhileRunning() {
		p.markAsAttach()
	}
	p.saveLastApplied()
	return nil
}

func (p *planner) saveLastApplied() {
	p.writeConfig(p.w.LastAppliedPath(), "save a copy of the applied DRBD configuration")
}

func (p *planner) writeConfig(path, why string) {
	p.out.Steps = append(p.out.Steps, provider.Step{
		Write:      &hostio.File{Path: path, Data: p.configText, Mode: 0o600},
		Why:        why,
		Effect:     provider.EffectModify,
		RecordOnly: true,
	})
}

// isApplied reports whether the kernel runs the configuration in the resource file.
func (p *planner) isApplied() bool {
	return bytes.Equal(Body(p.o.LastApplied), Body(p.configText)) && p.hasAllObjects()
}

// hasAllObjects reports whether the kernel has exactly the devices, disks and connections of the resource.
func (p *planner) hasAllObjects() bool {
	s, r := p.o.State, &p.w.Resource
	if s == nil || len(s.Devices) != len(r.Volumes) {
		return false
	}
	for _, v := range r.Volumes {
		d, ok := s.Devices[v.Number]
		needsAttach := d.Disk == drbd.DiskDiskless && !v.OmitLocalDisk && p.mayAttach(v.Number)
		if !ok || needsAttach {
			return false
		}
	}
	linked := r.linkedPeers()
	if len(linked) != len(s.Connections) {
		return false
	}
	for _, n := range linked {
		if _, ok := s.Connections[n.NodeID]; !ok {
			return false
		}
	}
	return true
}

// drbdadmCommand returns the start of a drbdadm command line. If possible, drbdadm reads only this resource's
// file, so that a broken file of another resource cannot affect this resource.
func (p *planner) drbdadmCommand() []string {
	if p.refersToOthers() {
		return []string{"drbdadm"}
	}
	return []string{"drbdadm", "-c", p.w.Path()}
}

// refersToOthers reports whether the resource file refers to volumes of other resources.
func (p *planner) refersToOthers() bool {
	return bytes.Contains(p.configText, []byte(" resync-after "))
}

// firstUnreadyPeer returns the first diskful peer that a resize has to wait for, or "" if there is none.
func (p *planner) firstUnreadyPeer(volume int) string {
	for _, n := range p.diskfulPeers() {
		l := p.o.State.Connections[n.NodeID]
		if l.Connection != drbd.Connected || l.Volumes[volume].Disk != drbd.DiskUpToDate {
			return n.Name
		}
	}
	return ""
}

// disconnectPrimaries disconnects from the Primary peers before "drbdsetup down" disconnects from the others.
// A Primary rejects the disconnect if it would lose its only reachable replica, and the resource then stays
// up. The other peers must still be connected at that point, so that they can continue to sync the data from
// this node.
func (p *planner) disconnectPrimaries() {
	for _, id := range slices.Sorted(maps.Keys(p.o.State.Connections)) {
		if l := p.o.State.Connections[id]; l.Connection == drbd.Connected && l.PeerRole == drbd.RolePrimary {
			p.addCommand(provider.EffectModify, "disconnect from "+l.Name+" first because it is Primary", "drbdsetup",
				"disconnect", p.w.Resource.FullName(), fmt.Sprint(id))
		}
	}
}

// planDown removes the resource from the kernel and removes its files.
func planDown(w *DesiredState, o *ObservedState) (Outcome, error) {
	p := &planner{w: w, o: o}
	name := w.Resource.FullName()
	if o.State != nil {
		if o.State.InUse() {
			return Outcome{}, apierror.New(v1.FailInUse, "Resource '%s' is in use on this node.", name).
				Because("it is %s, or one of its devices is open", drbd.RolePrimary).
				Fix("Unmount it or stop the processes that use it.").Ref("RscDfn", w.Resource.Name)
		}
		p.disconnectPrimaries()
		p.addCommand(provider.EffectDetach, "take the DRBD resource down", "drbdsetup", "down", name)
	}
	for _, nr := range slices.Sorted(maps.Keys(o.ZeroingRecords)) {
		p.removeZeroingRecord(nr)
	}
	for _, nr := range slices.Sorted(maps.Keys(o.ResyncRecords)) {
		p.removeResyncRecord(nr)
	}
	// Remove the resource file last, because it proves that Holdfast owns the resource.
	for _, f := range []struct {
		path string
		text []byte
		why  string
	}{{w.LastAppliedPath(), o.LastApplied, "remove the copy of the applied DRBD configuration"},
		{w.Path(), o.File, "remove the DRBD resource file"}} {
		if f.text != nil {
			p.out.Steps = append(p.out.Steps, provider.Step{Remove: f.path, Why: f.why, Effect: provider.EffectDestroy})
		}
	}
	return p.out, nil
}

// IsReleased reports whether DRBD has released the backing devices of a volume, so that the lower layers may
// be removed or changed.
func IsReleased(o ObservedState, volume int) bool {
	if o.State == nil {
		return true
	}
	d, ok := o.State.Devices[volume]
	return !ok || d.Disk == drbd.DiskDiskless
}

// PlanFallback returns the steps that restore the last configuration that DRBD accepted. It is used when DRBD
// rejects the current configuration, so that the resource at least comes up again after a reboot. It returns
// no steps if there is no last-applied file.
func PlanFallback(w DesiredState, o ObservedState) []provider.Step {
	if !IsManaged(o.LastApplied) || bytes.Equal(o.File, o.LastApplied) {
		return nil
	}
	return []provider.Step{{
		Write:  &hostio.File{Path: w.Path(), Data: o.LastApplied, Mode: 0o600},
		Effect: provider.EffectModify,
		Why:    "restore the last configuration that DRBD accepted",
	}}
}

// mayAttach reports whether the disk of a volume may be attached in this round.
func (p *planner) mayAttach(volume int) bool {
	return !p.localNode().Diskless && !p.skipDisk && !slices.Contains(p.omittedDisks, volume)
}
