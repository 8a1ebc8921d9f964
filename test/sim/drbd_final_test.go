package sim_test

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// resDir is the directory in which satellites keep the DRBD resource files.
const resDir = "/var/lib/linstor.d"

func (m *machine) glob(pattern string) []string {
	files, err := m.Machine.Observer().Glob(context.Background(), pattern)
	must(err)
	slices.Sort(files)
	return files
}

// wantedQuorum returns the option that implements majority quorum on the node of r. A diskless node does not know the
// vote of an inactive disk, so it must take its quorum from a disk. Otherwise, it has the majority as a number.
func wantedQuorum(w *model.World, r *model.Resource) string {
	switch {
	case r.Diskless == model.Diskful:
		return "majority"
	case len(membership.InactiveVoters(w, r.Definition)) > 0:
		return "32"
	}
	disks := 0
	for o := range w.Resources.Under(r.Definition) {
		if membership.IsInPeerConfig(o) && !membership.IsDisklessForPeer(r, o) {
			disks++
		}
	}
	return strconv.Itoa(disks/2 + 1)
}

// replicationWaitReason returns why the replication of a ready replica has not reached its final state, or ""
// if it has.
func (s *simulation) replicationWaitReason(w *model.World, r *model.Resource, st *model.ResourceStatus) string {
	if r.DRBD == nil || s.anyReplicaHasNameConflict(w, r.Definition) {
		return ""
	}
	d, ok := w.Definitions.Get(r.Definition)
	switch {
	case !ok:
		return "no definition"
	case r.Inactive && r.DRBD.RepairRequested == nil:
		return "" // pending work resumes when it is reactivated
	case r.Toggle == model.ToggleRemoveRequested && !hasUpToDatePeer(w, r):
		return "" // it is the only UpToDate replica
	case r.Toggle != model.ToggleNone:
		return fmt.Sprintf("toggle %s", r.Toggle)
	case s.hasTargets() && slices.Contains(s.servingHosts(d.Name), r.Props[replica.KeyMigrateFrom]):
		return "" // a replica is not removed while it is in use
	case r.Props[replica.KeyMigrateFrom] != "" && !s.hasAbandonedVolume(d) && !maybeWaitsForInactiveDisk(w, r):
		return "still migrating from " + r.Props[replica.KeyMigrateFrom]
	case len(d.DRBD.FormerPeers) > 0 && !hasInactiveDisk(w, d.Name) && !hasInactiveMetadata(w, d.Name):
		return fmt.Sprintf("the nodes have not forgotten the former peers %v", d.DRBD.FormerPeers)
	case d.Props[replica.KeyQuorum] == "majority" && len(st.Volumes) > 0 &&
		!s.machines[r.Node].hasQuorumOption(d.Name, wantedQuorum(w, r)):
		return "majority quorum is not configured yet"
	case r.DRBD.RepairRequested != nil && !hasInactiveDisk(w, d.Name): // with an inactive disk, linksWaitReason decides
		return "it has not rejoined its peers"
	}
	return s.volumesWaitReason(w, d, r, st)
}

func (s *simulation) volumesWaitReason(
	w *model.World, d *model.Definition, r *model.Resource, st *model.ResourceStatus,
) string {
	for _, vd := range d.Volumes {
		vs, ok := st.Volume(vd.Number)
		if s.isAbandoned(vd) {
			continue // see hasAbandonedVolume
		}
		switch want := "UpToDate"; {
		case vd.Deleting != nil:
			continue
		case vd.Resize != nil && !hasInactiveDisk(w, d.Name):
			return fmt.Sprintf("volume %d is still being resized: %+v", vd.Number, *vd.Resize)
		case !ok && awaitsInactiveWinner(w, r, vd):
			continue
		case !ok:
			return fmt.Sprintf("no report about volume %d", vd.Number)
		default:
			if r.Diskless != model.Diskful {
				want = "Diskless"
			}
			// The replica's only sync source may be an inactive replica.
			if vs.DiskState != want && !maybeWaitsForInactiveDisk(w, r) {
				return fmt.Sprintf("volume %d is %s", vd.Number, vs.DiskState)
			}
			// The controller may not have recorded the latest report yet, because database failures delay
			// that.
			if actual := s.machines[r.Node].DRBD.Inspect(d.Name, vd.Number).Disk; actual != "" &&
				actual != vs.DiskState {
				return fmt.Sprintf("volume %d is %s, but %s was reported", vd.Number, actual, vs.DiskState)
			}
		}
	}
	if r.Diskless != model.Diskful && hasUpToDatePeer(w, r) && seesNoUpToDatePeer(st) {
		return "it sees no peer as UpToDate"
	}
	return linksWaitReason(w, r, st)
}

// hasAbandonedVolume reports whether, for any volume, the user has deleted the last replica from which the
// other replicas could sync.
func (s *simulation) hasAbandonedVolume(d *model.Definition) bool {
	return slices.ContainsFunc(d.Volumes, s.isAbandoned)
}

// isAbandoned is like hasAbandonedVolume for a single volume.
func (s *simulation) isAbandoned(vd model.VolumeDefinition) bool {
	_, abandoned := s.data.expectedValue(vd.UUID)
	return abandoned
}

// awaitsInactiveWinner reports whether a diskless node omits a volume for now because the winner, the replica
// that must initialize the volume, is inactive. No node has any data of the volume yet.
func awaitsInactiveWinner(w *model.World, r *model.Resource, vd model.VolumeDefinition) bool {
	winner, ok := w.Resources.Get(r.Definition, vd.Props[drbdalloc.KeyWinner])
	winnerInactive := ok && winner.Inactive
	return winnerInactive && r.Diskless != model.Diskful && !vd.Initialized
}

// seesNoUpToDatePeer reports whether a diskless node has a volume for which it sees no peer as UpToDate.
func seesNoUpToDatePeer(st *model.ResourceStatus) bool {
	if st.DRBD == nil {
		return false
	}
	for _, v := range st.Volumes {
		seesUpToDate := len(st.DRBD.Links) == 0
		for _, l := range st.DRBD.Links {
			for _, lv := range l.Volumes {
				seesUpToDate = seesUpToDate || (lv.Number == v.Number && lv.Disk == "UpToDate")
			}
		}
		if !seesUpToDate {
			return true
		}
	}
	return false
}

// keepsLastDisk reports whether a replica whose disk is being removed correctly keeps it, because no other
// replica has the data.
func (s *simulation) keepsLastDisk(w *model.World, r *model.Resource, st *model.ResourceStatus) bool {
	if r.Toggle != model.ToggleRemoving || r.Inactive || hasUpToDatePeer(w, r) {
		return false
	}
	d, known := w.Definitions.Get(r.Definition)
	if !known {
		return false
	}
	for _, v := range r.Volumes {
		if vd, has := d.Volume(v.Number); has && (!vd.Initialized || s.isAbandoned(vd)) {
			continue // the volume has never had data, or its data was abandoned
		}
		if vs, ok := st.Volume(v.Number); !ok || vs.DiskState != "UpToDate" {
			return false
		}
	}
	return true
}

// linksWaitReason describes a connection that is not established, or returns "". If a diskful replica is
// inactive, it ignores connections that involve a diskless node: such a node does not connect to data that is
// older than the data it has seen, and the newer data may be only on the inactive replica.
func linksWaitReason(w *model.World, r *model.Resource, st *model.ResourceStatus) string {
	if st.DRBD == nil {
		return ""
	}
	mayWait := hasInactiveDisk(w, r.Definition)
	for _, l := range st.DRBD.Links {
		peer, ok := w.Resources.Get(r.Definition, l.Peer)
		involvesDiskless := r.Diskless != model.Diskful || (ok && peer.Diskless != model.Diskful)
		if mayWait && involvesDiskless {
			continue
		}
		if l.State != "Connected" {
			return fmt.Sprintf("the connection to %s is %s", l.Peer, l.State)
		}
	}
	return ""
}

// hasUpToDatePeer reports whether another active diskful replica is reported as UpToDate.
func hasUpToDatePeer(w *model.World, r *model.Resource) bool {
	for _, o := range replica.Replicas(w, r.Definition) {
		if o != r && replica.HasActiveDisk(o) && replica.IsUpToDate(w, o) {
			return true
		}
	}
	return false
}

// hasInactiveDisk reports whether an inactive replica currently has a disk. The other replicas may be waiting
// for its data, or for its disk to be resized.
func hasInactiveDisk(w *model.World, definition string) bool {
	for r := range w.Resources.Under(definition) {
		if r.Inactive && (r.Diskless == model.Diskful || replica.IsRemovingDisk(r)) {
			return true
		}
	}
	return false
}

// hasInactiveMetadata reports whether an inactive replica may have DRBD metadata, for example because it was
// about to get a disk. Its node forgets former peers only when the replica is reactivated.
func hasInactiveMetadata(w *model.World, definition string) bool {
	return slices.ContainsFunc(replica.Replicas(w, definition), func(r *model.Resource) bool {
		return r.Inactive && desired.HasMetadataOnNode(r)
	})
}

// checkReplicas checks the replication invariants that hold at the end of a run.
func (s *simulation) checkReplicas() {
	if !s.replicated {
		return
	}
	w := s.c.World()
	s.data.check(w)
	for _, n := range sortedKeys(s.machines) {
		s.checkKernel(w, s.machines[n])
	}
	for d := range w.Definitions.All {
		if d.Deleting != nil || s.anyReplicaHasNameConflict(w, d.Name) {
			continue
		}
		for r := range w.Resources.Under(d.Name) {
			s.checkDRBDSize(w, d, r)
		}
	}
}

func (s *simulation) checkDRBDSize(w *model.World, d *model.Definition, r *model.Resource) {
	if r.DRBD == nil || r.Deleting != nil || r.Inactive {
		return
	}
	m := s.machines[r.Node]
	for _, vd := range d.Volumes {
		v := m.DRBD.Inspect(d.Name, vd.Number)
		// A volume that has never had a disk has no device either.
		if _, abandoned := s.data.expectedValue(vd.UUID); abandoned || !vd.Initialized {
			continue
		}
		got := m.Machine.DeviceSize(v.Path) >> 10
		sizeUnknown := got == 0 && v.Disk == "Diskless"
		if sizeUnknown && hasInactiveDisk(w, d.Name) && !s.hasDisk(w, d.Name, vd.Number) {
			continue // a diskless node learns the size from its first diskful peer
		}
		resizeDeferred := vd.Resize != nil && hasInactiveDisk(w, d.Name)
		if vd.Deleting == nil && !resizeDeferred && got < vd.SizeKiB {
			s.fail("DRBD volume %d of %s on %s has %d KiB, want %d", vd.Number, d.Name, r.Node, got, vd.SizeKiB)
		}
	}
}

// hasDisk reports whether DRBD has a disk attached for a volume on any node.
func (s *simulation) hasDisk(w *model.World, definition string, volume int) bool {
	for _, r := range replica.Replicas(w, definition) {
		if disk := s.machines[r.Node].DRBD.Inspect(definition, volume).Disk; disk != "" && disk != "Diskless" {
			return true
		}
	}
	return false
}

// checkKernel checks that nothing of a deleted resource is left on a host.
func (s *simulation) checkKernel(w *model.World, m *machine) {
	shouldBeUp := func(name string) bool {
		r, ok := w.Resources.Get(name, m.Name)
		if !ok || r.DRBD == nil {
			return false
		}
		return !r.Inactive || s.hasNameConflict(r)
	}
	for _, name := range m.DRBD.ResourceNames() {
		if !shouldBeUp(name) {
			s.fail("DRBD resource %s is left over in the kernel of %s", name, m.Name)
		}
	}
	for _, f := range append(m.glob(resDir+"/*.res"), m.glob(resDir+"/.backup/*.res")...) {
		if !shouldBeUp(strings.TrimSuffix(path.Base(f), ".res")) {
			s.fail("the file %s is left over on %s", f, m.Name)
		}
	}
	for _, name := range m.LUKS.OpenContainers() {
		definition, _, _ := strings.Cut(strings.TrimPrefix(name, "Linstor-Crypt-"), "_")
		if !shouldBeUp(definition) {
			s.fail("the mapping %s is left over on %s", name, m.Name)
		}
	}
}

// logReplicas writes the state of the replicas involved in a failure to the journal.
func (s *simulation) logReplicas() {
	w := s.c.World()
	for n := range w.Nodes.All {
		s.journal.logf("at the end: node %s, evacuating %v, evicted %v", n.Name, n.Evacuating, n.Evicted)
	}
	violations := strings.Join(s.violations, " ")
	for d := range w.Definitions.All {
		if !strings.Contains(violations, d.Name) {
			continue
		}
		s.journal.logf("at the end: %s, props %v, volumes %+v", d.Name, d.Props, d.Volumes)
		for r := range w.Resources.Under(d.Name) {
			s.journal.logf("at the end: %s on %s: diskless %q, toggle %q, inactive %v, ran alone %v, "+
				"deleting %v, %+v, props %v, volumes %+v", r.Definition, r.Node, r.Diskless, r.Toggle, r.Inactive,
				r.RanAlone, r.Deleting != nil, r.DRBD, r.Props, r.Volumes)
			if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok {
				s.journal.logf("at the end: %s on %s: reported %s %q %+v, volumes %+v, %+v",
					r.Definition, r.Node, st.Progress, st.Activity, st.Problem, st.Volumes, st.DRBD)
			}
		}
	}
}

// maybeWaitsForInactiveDisk reports whether the only source from which r could sync may be an inactive replica.
func maybeWaitsForInactiveDisk(w *model.World, r *model.Resource) bool {
	return hasInactiveDisk(w, r.Definition) && !hasUpToDatePeer(w, r)
}
