package sim_test

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// dataTracker records the data that simulated users have written to replicated volumes and expect to read
// back.
type dataTracker struct {
	s *simulation

	mu sync.Mutex
	// latest holds the most recently written value, by volume definition UUID.
	latest map[string]string
	// writtenWithQuorum is set for the volumes whose latest value was written under majority quorum. Every
	// node with quorum must return that value.
	writtenWithQuorum map[string]bool
	// abandoned is set for the volumes whose last UpToDate replica a user has deliberately removed. Their
	// data is no longer checked.
	abandoned map[string]bool
	// pendingRemovals counts the in-flight operations that may remove a replica, by replicaKey.
	pendingRemovals map[string]int
	// openDevices holds the hosts of the devices that a user has open. The key is the device path followed by
	// the host name.
	openDevices map[string]*machine
}

func newDataTracker(s *simulation) *dataTracker {
	return &dataTracker{
		s:                 s,
		latest:            map[string]string{},
		writtenWithQuorum: map[string]bool{},
		abandoned:         map[string]bool{},
		pendingRemovals:   map[string]int{},
		openDevices:       map[string]*machine{},
	}
}

func replicaKey(definition, node string) string {
	return strings.ToUpper(definition) + "/" + strings.ToUpper(node)
}

// beginRemoval records the start of an operation that may remove replicas. The caller calls end when the
// operation returns, and passes whether its outcome is known.
func (d *dataTracker) beginRemoval(o op) (end func(outcomeKnown bool)) {
	noop := func(bool) {}
	if !d.s.replicated || d.s.watcher.world() == nil {
		return noop
	}
	p := strings.Split(strings.TrimPrefix(o.path, "/v1/"), "/")
	var match func(*model.Resource) bool
	volume := -1
	switch {
	case o.method == "DELETE" && isNodeRemovalPath(p):
		match = func(r *model.Resource) bool { return sameName(r.Node, p[1]) }
	case p[0] == "nodes" && len(p) == 3 && p[2] == "evacuate":
		match = func(r *model.Resource) bool { return sameName(r.Node, p[1]) }
	case o.method == "DELETE" && p[0] == "resource-definitions" && len(p) == 2:
		match = func(r *model.Resource) bool { return sameName(r.Definition, p[1]) }
	case o.method == "DELETE" && p[0] == "resource-definitions" && p[2] == "volume-definitions":
		match = func(r *model.Resource) bool { return sameName(r.Definition, p[1]) }
		volume = int(atoi(p[3]))
	case mayRemoveReplica(o.method, p):
		match = func(r *model.Resource) bool { return sameName(r.Definition, p[1]) && sameName(r.Node, p[3]) }
	default:
		return noop
	}
	var keys []string
	for r := range d.s.watcher.world().Resources.All {
		if match(r) {
			keys = append(keys, replicaKey(r.Definition, r.Node))
		}
	}
	d.addPending(keys, 1)
	d.noteLastReplicaLoss(o, p, volume)
	return func(outcomeKnown bool) {
		d.noteLastReplicaLoss(o, p, volume)
		if outcomeKnown {
			d.addPending(keys, -1)
		}
	}
}

// isNodeRemovalPath reports whether a DELETE of the path with segments p deletes a node or declares it lost.
func isNodeRemovalPath(p []string) bool {
	return p[0] == "nodes" && (len(p) == 2 || p[2] == "lost")
}

// mayRemoveReplica reports whether a request for the path with segments p may remove a replica or its disk.
func mayRemoveReplica(method string, p []string) bool {
	isReplicaPath := p[0] == "resource-definitions" && len(p) > 3 && p[2] == "resources"
	isReplicaAction := len(p) > 4 && p[4] != "make-available"
	return isReplicaPath && (method == "DELETE" || isReplicaAction)
}

func sameName(a, b string) bool { return strings.EqualFold(a, b) }

func (d *dataTracker) addPending(keys []string, delta int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, k := range keys {
		d.pendingRemovals[k] += delta
	}
}

// noteLastReplicaLoss relaxes the checks for the volumes that have no UpToDate replica left after a deletion.
// The user has asked for that, so missing data is then not a violation. p holds the segments of the request path.
func (d *dataTracker) noteLastReplicaLoss(o op, p []string, volume int) {
	w := d.s.watcher.world()
	for def := range w.Definitions.All {
		if p[0] == "resource-definitions" && !sameName(def.Name, p[1]) {
			continue
		}
		for _, vd := range def.Volumes {
			removed := vd.Deleting != nil || def.Deleting != nil
			targetsReplicas := p[0] == "nodes" || (len(p) > 2 && p[2] == "resources")
			targetsVolume := len(p) == 2 || volume == vd.Number
			if o.method == "DELETE" && (targetsReplicas || targetsVolume) {
				removed = removed || d.countUpToDate(w, def, vd) == 0
			}
			if removed {
				d.abandon(vd.UUID)
			}
		}
	}
}

func (d *dataTracker) abandon(uuid string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.abandoned[uuid] = true
	delete(d.latest, uuid)
}

// countUpToDate counts the replicas of a volume that are UpToDate, hold the latest value and are not about to
// be removed.
func (d *dataTracker) countUpToDate(w *model.World, def *model.Definition, vd model.VolumeDefinition) (n int) {
	rs := replica.Replicas(w, def.Name)
	for _, r := range rs {
		m := d.s.machines[r.Node]
		d.mu.Lock()
		want, removing := d.latest[vd.UUID], d.pendingRemovals[replicaKey(r.Definition, r.Node)] > 0
		d.mu.Unlock()
		if m == nil || removing {
			continue
		}
		if !replica.WillBeDiskful(w, r) || replica.MigrationTarget(rs, r.Node) != nil {
			continue
		}
		if v := m.DRBD.Inspect(def.Name, vd.Number); v.Disk == "UpToDate" && d.readUserData(m, v) == want {
			n++
		}
	}
	return n
}

// readUserData returns the value that a user reads from a volume on a host.
func (d *dataTracker) readUserData(m *machine, v simhost.DiskView) string {
	return m.Machine.ReadContent(v.Path, simhost.KeyUserData)
}

// expectedValue returns the value that a volume must hold, and whether the volume was abandoned.
func (d *dataTracker) expectedValue(uuid string) (value string, abandoned bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.latest[uuid], d.abandoned[uuid]
}

// writeRandom simulates users who write to replicated volumes and sometimes keep them open.
func (d *dataTracker) writeRandom() {
	w := d.s.watcher.world()
	if w == nil {
		return
	}
	type target struct {
		def *model.Definition
		vd  model.VolumeDefinition
		r   *model.Resource
	}
	var targets []target
	for r := range w.Resources.All {
		def, ok := w.Definitions.Get(r.Definition)
		live := ok && def.Deleting == nil && r.Deleting == nil
		if !live || r.DRBD == nil || d.s.machines[r.Node] == nil {
			continue
		}
		for _, vd := range def.Volumes {
			if vd.Deleting == nil {
				targets = append(targets, target{def, vd, r})
			}
		}
	}
	for range min(4, len(targets)) {
		p := targets[d.s.rnd.IntN(len(targets))]
		d.writeTo(p.def, p.vd, p.r)
	}
}

func (d *dataTracker) writeTo(def *model.Definition, vd model.VolumeDefinition, r *model.Resource) {
	m := d.s.machines[r.Node]
	want, abandoned := d.expectedValue(vd.UUID)
	v := m.DRBD.Inspect(def.Name, vd.Number)
	if abandoned || v.Path == "" || !vd.Initialized {
		return
	}
	if old := m.Machine.ReadContent(v.Path, simhost.KeyUserData); old != want {
		d.checkStaleRead(def, vd, r, v, old, want)
		return
	}
	next := fmt.Sprintf("value %d", d.s.journal.length())
	if err := m.Machine.WriteContent(v.Path, simhost.KeyUserData, next); err != nil {
		d.s.counts.inc("writes rejected", 1)
		return
	}
	d.s.counts.inc("replicated writes", 1)
	d.mu.Lock()
	d.latest[vd.UUID] = next
	d.writtenWithQuorum[vd.UUID] = d.s.hasMajorityQuorumEverywhere(def.Name)
	d.mu.Unlock()
	d.s.journal.logf("%s/%d on %s: wrote %q (%s)", def.Name, vd.Number, r.Node, next, v.Disk)
	if _, held := d.openDevices[v.Path+m.Name]; !held && d.s.rnd.IntN(5) == 0 && m.Machine.HoldOpen(v.Path) == nil {
		d.openDevices[v.Path+m.Name] = m
		d.s.journal.logf("%s/%d on %s is in use", def.Name, vd.Number, r.Node)
	}
}

// checkStaleRead fails the run if a node would let a user open a volume with stale data. If quorum is not
// configured, this is allowed, because the two sides of a partition cannot know about each other.
func (d *dataTracker) checkStaleRead(
	def *model.Definition, vd model.VolumeDefinition, r *model.Resource, v simhost.DiskView, old, want string,
) {
	m := d.s.machines[r.Node]
	if _, open := d.openDevices[v.Path+m.Name]; open || v.Primary {
		return // I/O on an open device is suspended, which is not visible here
	}
	if def.Props[replica.KeyQuorum] != "majority" || !d.writtenWithQuorum[vd.UUID] ||
		m.Machine.HoldOpen(v.Path) != nil {
		return
	}
	if got := m.Machine.ReadContent(v.Path, simhost.KeyUserData); got != want {
		d.s.fail("volume %d of %s is usable on %s (%+v) with stale data %q (before opening: %q), want %q; "+
			"its configuration is\n%s",
			vd.Number, def.Name, r.Node, v, got, old, want, m.resourceFile(def.Name))
	}
	_ = m.Machine.Release(v.Path)
}

// hasMajorityQuorumEverywhere reports whether DRBD is configured with majority quorum on all nodes with an
// active disk. A node that has not applied this setting yet can be used on its own.
func (s *simulation) hasMajorityQuorumEverywhere(resource string) bool {
	for _, r := range replica.Replicas(s.watcher.world(), resource) {
		if replica.HasActiveDisk(r) && !s.machines[r.Node].hasQuorumOption(resource, "majority") {
			return false
		}
	}
	return true
}

func (m *machine) hasQuorumOption(resource, value string) bool {
	if m == nil {
		return false
	}
	// The satellite keeps the last resource file that DRBD has accepted in .backup.
	accepted, _ := m.Machine.Observer().ReadFile(context.Background(), resDir+"/.backup/"+resource+".res")
	return strings.Contains(string(accepted), "quorum "+value+";")
}

// resourceFile returns the DRBD resource file of a resource on the host.
func (m *machine) resourceFile(resource string) string {
	conf, _ := m.Machine.Observer().ReadFile(context.Background(), resDir+"/"+resource+".res")
	return string(conf)
}

// releaseAll closes all devices that users have open.
func (d *dataTracker) releaseAll() {
	for _, k := range sortedKeys(d.openDevices) {
		m := d.openDevices[k]
		_ = m.Machine.Release(strings.TrimSuffix(k, m.Name))
	}
	clear(d.openDevices)
}

// check compares the data on the disks with the data that was written.
func (d *dataTracker) check(w *model.World) {
	for def := range w.Definitions.All {
		if def.Deleting != nil || !replica.IsReplicated(def) {
			continue
		}
		for _, vd := range def.Volumes {
			if want, abandoned := d.expectedValue(vd.UUID); want != "" && !abandoned && vd.Deleting == nil {
				d.checkVolume(w, def, vd, want)
			}
		}
	}
}

func (d *dataTracker) checkVolume(w *model.World, def *model.Definition, vd model.VolumeDefinition, want string) {
	upToDate := 0
	var mismatches []string
	for _, r := range replica.Replicas(w, def.Name) {
		if r.Deleting != nil || r.Inactive || d.s.hasNameConflict(r) {
			continue
		}
		m := d.s.machines[r.Node]
		v := m.DRBD.Inspect(def.Name, vd.Number)
		got := m.Machine.ReadContent(v.Path, simhost.KeyUserData)
		d.s.counts.inc("replicas checked", 1)
		switch {
		case got == "" && r.Diskless != model.Diskful && hasInactiveDisk(w, def.Name):
			// The diskless node may have seen data, possibly of another volume, that only the inactive
			// replica has. DRBD then refuses to read from the other replicas.
		case got != want && !d.s.anyReplicaHasNameConflict(w, def.Name):
			mismatches = append(mismatches, fmt.Sprintf("volume %d of %s on %s (%s) reads %q, want %q",
				vd.Number, def.Name, r.Node, v.Disk, got, want))
		case got == want && v.Disk == "UpToDate":
			upToDate++
		}
	}
	if upToDate == 0 && hasInactiveDisk(w, def.Name) {
		return // the data may be only on the inactive replica
	}
	for _, mismatch := range mismatches {
		d.s.fail("%s", mismatch)
	}
	if upToDate == 0 {
		d.s.fail("volume %d of %s has no UpToDate replica with the latest value %q", vd.Number, def.Name, want)
	}
}
