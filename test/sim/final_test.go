package sim_test

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// pendingWork lists the work that has not finished yet.
func (s *simulation) pendingWork() (out []string) {
	w := s.c.World()
	addf := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	for n := range w.Nodes.All {
		if st, ok := w.NodeStatus.Get(n.Name); !ok || st.State != model.ConnOnline {
			addf("node %s is not online: %+v", n.Name, st)
		}
		if n.Deleting != nil {
			addf("node %s is still being deleted", n.Name)
		}
	}
	for r := range w.Resources.All {
		if reason := s.replicaWaitReason(w, r); reason != "" {
			addf("%s on %s (deleting: %v): %s", r.Definition, r.Node, r.Deleting != nil, reason)
		}
	}
	for d := range w.Definitions.All {
		if d.Deleting != nil && !s.anyReplicaHasNameConflict(w, d.Name) {
			addf("definition %s is still being deleted", d.Name)
		}
		for _, v := range d.Volumes {
			if v.Deleting != nil && !s.anyReplicaHasNameConflict(w, d.Name) {
				addf("volume definition %s/%d is still being deleted", d.Name, v.Number)
			}
		}
	}
	return slices.Concat(out, s.pendingOperations(w), pendingPurges(w))
}

// replicaWaitReason returns why a replica has not reached its final state, or "" if it has.
func (s *simulation) replicaWaitReason(w *model.World, r *model.Resource) string {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	switch {
	case !ok:
		return "no report"
	case st.Fingerprint != desired.Resource(w, r).Fingerprint:
		return "the report refers to a different instruction"
	case st.Progress == model.ProgressFailed && s.hasNameConflict(r):
		if st.Problem == nil || st.Problem.Message == "" || st.Problem.Correction == "" {
			return fmt.Sprintf("the problem has no message or no correction: %+v", st.Problem)
		}
		return ""
	case isWorking(st) && s.keepsLastDisk(w, r, st):
		return linksWaitReason(w, r, st)
	case isWorking(st) && isRepairRequested(r) && hasInactiveDisk(w, r.Definition):
		return linksWaitReason(w, r, st) // it may need the inactive replica to rejoin its peers
	case isWorking(st) && isDeletionWaiting(w, r) && maybeWaitsForInactiveDisk(w, r):
		return "" // the peers must be activated first to receive its data
	case st.Progress != model.ProgressReady:
		return fmt.Sprintf("%s %s %+v", st.Progress, st.Activity, st.Problem)
	case st.Problem != nil:
		return fmt.Sprintf("ready, but %+v", st.Problem)
	case r.Deleting != nil:
		return "ready, but it is being deleted"
	}
	return s.replicationWaitReason(w, r, st)
}

func isWorking(st *model.ResourceStatus) bool {
	return st.Progress == model.ProgressWorking && st.Problem == nil
}

func isRepairRequested(r *model.Resource) bool {
	return r.DRBD != nil && r.DRBD.RepairRequested != nil
}

func isDeletionWaiting(w *model.World, r *model.Resource) bool {
	return r.Deleting != nil && replica.IsDeletionBlocked(w, r)
}

// hasNameConflict reports whether the storage name of one of the replica's volumes is occupied by a foreign
// device or by a leftover from a lost node.
func (s *simulation) hasNameConflict(r *model.Resource) bool {
	m := s.machines[r.Node]
	for _, v := range r.Volumes {
		name := agent.StorageName(r.Definition, "", v.Number)
		if m.foreignNames[v.Pool][name] {
			return true
		}
		for _, p := range m.pools {
			if p.Name != v.Pool {
				continue
			}
			d, exists := m.devices(p)[name]
			if exists && d.UUID != v.UUID && s.watcher.isLost(d.UUID) {
				return true
			}
		}
	}
	return false
}

func (s *simulation) anyReplicaHasNameConflict(w *model.World, definition string) bool {
	for r := range w.Resources.Under(definition) {
		if s.hasNameConflict(r) {
			return true
		}
	}
	return false
}

// checkWorld checks the invariants of the cluster state that hold at the end of a run.
func (s *simulation) checkWorld() {
	w := s.c.World()
	s.checkIndexes(w)
	for r := range w.Resources.All {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok || r.Deleting != nil {
			continue
		}
		if d.Deleting != nil {
			s.fail("definition %s is being deleted, but its replica on %s is not", d.Name, r.Node)
		}
		for _, vd := range d.Volumes {
			if _, has := r.Volume(vd.Number); !has && vd.Deleting == nil {
				s.fail("replica of %s on %s is missing volume %d", d.Name, r.Node, vd.Number)
			}
		}
	}
}

// devices returns the volumes that actually exist in a pool on the host, regardless of the controller's
// state.
func (m *machine) devices(p provider.Pool) map[string]provider.ObservedDevice {
	for _, prov := range all.Providers() {
		for _, t := range prov.Kinds() {
			if t.Kind != p.Kind {
				continue
			}
			obs, err := prov.Scan(context.Background(), m.Machine.Observer(), []provider.Pool{p})
			must(err)
			return obs.Devices[p.Name]
		}
	}
	return nil
}

type desiredVolume struct {
	r       *model.Resource
	v       model.Volume
	sizeKiB int64
	// optional marks a volume that may or may not exist, because its deletion or creation is pending.
	optional bool
}

// checkMachine compares a host with its desired state.
func (s *simulation) checkMachine(m *machine) {
	w := s.c.World()
	want := map[string]desiredVolume{}
	for r := range w.ResourcesOn(m.Name) {
		d, _ := w.Definitions.Get(r.Definition)
		for _, v := range r.Volumes {
			if vd, ok := d.Volume(v.Number); ok && !strings.EqualFold(v.Pool, model.DefaultDisklessPool) {
				addDeferred := r.Inactive && r.Toggle == model.ToggleAddRequested // its disk is created on reactivation
				removing := r.Deleting != nil || vd.Deleting != nil || r.Toggle == model.ToggleRemoving
				want[v.UUID] = desiredVolume{r, v, vd.SizeKiB, removing || addDeferred}
			}
		}
	}
	snapshots := snapshotDevices(w, m.Name)
	for _, p := range m.pools {
		devices := m.devices(p)
		s.checkTrash(m, p, devices)
		for _, name := range sortedKeys(devices) {
			if snapshots[devices[name].UUID] == nil {
				s.checkDevice(m, p, name, devices[name], want)
			}
			delete(snapshots, devices[name].UUID)
		}
	}
	for _, uuid := range sortedKeys(snapshots) {
		s.fail("snapshot %s of %s is missing on %s", snapshots[uuid].Name, snapshots[uuid].Definition, m.Name)
	}
	for _, uuid := range sortedKeys(want) {
		if x := want[uuid]; !x.optional && !s.hasNameConflict(x.r) {
			s.fail("volume %d of %s is missing or incomplete on %s", x.v.Number, x.r.Definition, m.Name)
		}
	}
	s.checkFiles(m)
}

// checkDevice checks one device and removes it from want if it matches.
func (s *simulation) checkDevice(
	m *machine, p provider.Pool, name string, d provider.ObservedDevice, want map[string]desiredVolume,
) {
	x, isDesired := want[d.UUID]
	switch {
	case m.foreignNames[p.Name][name]:
		return
	case !isDesired && s.watcher.isLost(d.UUID):
		return
	case !isDesired && strings.Contains(name, "_deleted_") && m.zfs.HasDependents(p.Backing+"/"+d.Name):
		return // ZFS cannot destroy it yet
	case !isDesired:
		s.fail("%s/%s on %s (UUID %s) should not exist", p.Name, name, m.Name, d.UUID)
		return
	case x.v.Pool != p.Name || agent.StorageName(x.r.Definition, "", x.v.Number) != name:
		s.fail("volume %d of %s is at %s/%s on %s", x.v.Number, x.r.Definition, p.Name, name, m.Name)
		return
	case d.SizeKiB < x.sizeKiB || m.Machine.DeviceSize(d.Path) < x.sizeKiB<<10:
		if x.optional || s.hasNameConflict(x.r) {
			return
		}
		s.fail("volume %d of %s on %s has %d KiB (%q: %d bytes), want %d",
			x.v.Number, x.r.Definition, m.Name, d.SizeKiB, d.Path,
			m.Machine.DeviceSize(d.Path), x.sizeKiB)
		return
	}
	delete(want, d.UUID)
	if written, wasWritten := s.written[d.UUID]; wasWritten && !s.watcher.isDeletedOrLost(d.UUID) {
		s.counts.inc("writes checked", 1)
		if got := m.Machine.ReadContent(d.Path, simhost.KeyUserData); got != written {
			s.fail("volume %d of %s on %s has lost its data: got %q, want %q",
				x.v.Number, x.r.Definition, m.Name, got, written)
		}
	}
}

// checkFiles checks that every file in the pool directories belongs to a volume.
func (s *simulation) checkFiles(m *machine) {
	for _, p := range m.pools {
		if !strings.HasPrefix(p.Backing, "/") {
			continue
		}
		devices := m.devices(p)
		for _, pattern := range []string{"/*", "/.*"} {
			files, err := m.Machine.Observer().Glob(context.Background(), p.Backing+pattern)
			must(err)
			for _, f := range files {
				name := strings.TrimSuffix(strings.TrimSuffix(path.Base(f), ".holdfast"), ".img")
				if _, known := devices[strings.TrimPrefix(name, ".")]; !known {
					s.fail("file %s on %s belongs to no volume", f, m.Name)
				}
			}
		}
		for name, d := range devices {
			if n := len(m.Machine.LoopsOf(p.Backing + "/" + name + ".img")); n > 1 {
				s.fail("%s on %s is attached %d times (%s)", name, m.Name, n, d.Path)
			}
		}
	}
}

// writeUnreplicated simulates users who write to unreplicated volumes that are ready.
func (s *simulation) writeUnreplicated() {
	if s.c.Controller() == nil {
		return
	}
	synctest.Wait()
	w := s.c.World()
	var writes []func()
	for r := range w.Resources.All {
		st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
		m := s.machines[r.Node]
		isReady := ok && r.Deleting == nil && st.Progress == model.ProgressReady
		if !isReady || r.DRBD != nil || m.SatelliteExited() {
			continue
		}
		for _, v := range r.Volumes {
			vs, _ := st.Volume(v.Number)
			if vs.DevicePath == "" || s.watcher.isDeletedOrLost(v.UUID) || !m.isDeviceOf(v.UUID, vs.DevicePath) {
				continue
			}
			writes = append(writes, func() {
				value := fmt.Sprintf("value %d", len(s.journal.lines))
				must(m.Machine.WriteContent(vs.DevicePath, simhost.KeyUserData, value))
				s.written[v.UUID] = value
				s.journal.logf("%s on %s: wrote %q to %s", r.Definition, r.Node, value, vs.DevicePath)
			})
		}
	}
	for range min(3, len(writes)) {
		writes[s.rnd.IntN(len(writes))]()
	}
}

// isDeviceOf reports whether a device path currently belongs to the volume with the given UUID.
func (m *machine) isDeviceOf(uuid, device string) bool {
	for _, p := range m.pools {
		for _, d := range m.devices(p) {
			if d.UUID == uuid && d.Path == device {
				return true
			}
		}
	}
	return false
}
