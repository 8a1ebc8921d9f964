package alerts

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Copy is how one copy of a resource's data is: a replica with a disk.
type Copy string

// States of a copy.
const (
	// CopyGood copies are up to date and can be used.
	CopyGood Copy = "good"
	// CopyUnreplicated disks can be used, but have data that no other node has.
	CopyUnreplicated Copy = "unreplicated"
	// CopyMaking copies are made for the first time.
	CopyMaking Copy = "making"
	// CopySyncing copies are being brought up to date.
	CopySyncing Copy = "syncing"
	// CopyAwaited copies are on a node that the controller has yet to hear from since it
	// was started, or that is just being told what it shall have.
	CopyAwaited Copy = "pending"
	// CopySilent copies are on a node that nobody hears from.
	CopySilent Copy = "silent"
	// CopyFailed copies are on a node whose satellite could not do what is wanted.
	CopyFailed Copy = "failed"
	// CopyStale copies lack data, and nothing brings them up to date now.
	CopyStale Copy = "stale"
)

// State is how the data of a resource is, over all of its copies.
type State string

// States of a resource, from the best to the worst.
const (
	StateWhole State = "healthy"
	// StateUnreplicated resources have usable disks on several nodes, each with different data.
	StateUnreplicated State = "unreplicated"
	// StateAwaited resources may be whole: not all of their nodes were heard yet.
	StateAwaited     State = "pending"
	StateMaking      State = "making"
	StateSyncing     State = "syncing"
	StateDegraded    State = "degraded"
	StateUnreachable State = "unreachable"
	// StateUnknown resources may be usable: the satellites that could tell are offline.
	StateUnknown State = "unknown"
	// StateEmpty resources have no replica with a disk, and have not lost data.
	StateEmpty State = "empty"
)

// Health is how the data of one resource is.
type Health struct {
	// failed tells that a satellite has reported a failure of a replica; it saves a second walk over all replicas.
	failed bool
	// stalled are the nodes on which a handshake or resync of DRBD makes no progress.
	stalled []string
	// marked reports out-of-sync blocks between connected replicas, and differs that they are real.
	marked, differs bool
	members         []member
	State           State
	// Want is how many copies there shall be, Good how many can be used now.
	Want, Good int
	// Copies has the state of the copy on each node with a disk, by display name.
	Copies map[string]Copy
	// Unreplicated are the nodes whose disks have different data; see replica.Unreplicated.
	Unreplicated []string
	// Apart tells that nodes have stopped replicating to each other, Suspended that
	// writes are held or refused, and where.
	Apart     bool
	Suspended []string
	// Disconnected are the online nodes that have no DRBD connection to another online node.
	Disconnected []string
}

// Judge says how the data of a resource is.
func Judge(w *model.World, d *model.Definition) Health { return judge(w, d, membersOf(w, d.Name)) }

func judge(w *model.World, d *model.Definition, members []member) Health {
	h := Health{Copies: map[string]Copy{}, members: members}
	moving, awaited := 0, 0
	replicated := replica.Replicated(d)
	for _, m := range members {
		r, st := m.Resource, m.status
		h.failed = h.failed || st != nil && st.Progress == model.ProgressFailed
		if r.Deleting != nil || r.Inactive {
			continue
		}
		if st != nil && m.online {
			h.Apart = h.Apart || len(st.Apart) > 0
			if st.DRBD != nil && st.DRBD.Stalled {
				h.stalled = append(h.stalled, r.Node)
			}
			h.differs = h.differs || replica.HasMarks(st, link.MarksDiffer)
			h.marked = h.marked || h.differs || replica.HasMarks(st, link.MarksVerifying, link.MarksUnresolved)
		}
		if !replica.HasDisk(r) && !replica.Adding(r) {
			continue
		}
		c := judgeCopy(w, d, m, replicated)
		h.Copies[r.Node] = c
		h.Want++
		switch c {
		case CopyGood:
			h.Good++
		case CopyMaking, CopySyncing:
			moving++
		case CopyAwaited:
			awaited++
		case CopySilent, CopyFailed, CopyStale, CopyUnreplicated:
		}
	}
	h.Want = max(h.Want, asked(w, d, h.Want))
	h.Suspended, h.Disconnected = blocked(w, d, h), disconnected(h)
	h.State = state(h, moving, awaited)
	if h.State == StateUnreachable {
		h.State = withoutGoodCopy(h)
	}
	h.discountUnreplicated()
	if d.DataLost != nil && d.Rollback == nil {
		h.State = StateUnreachable
	}
	return h
}

func state(h Health, moving, awaited int) State {
	switch {
	case h.Want == 0:
		return StateEmpty
	case awaited > 0 && h.Good+moving+awaited >= len(h.Copies):
		return StateAwaited
	case h.Good == 0 && moving > 0 && moving == len(h.Copies):
		return StateMaking
	case h.Good == 0:
		return StateUnreachable
	case h.Good+moving < h.Want, h.Apart, h.differs, len(h.Suspended) > 0, len(h.Disconnected)+len(h.stalled) > 0:
		return StateDegraded
	case moving > 0:
		return StateSyncing
	}
	return StateWhole
}

// asked is how many copies the group of a resource asks for. The default group asks for
// some too, but nobody has chosen that. Without replication each node has data of its own: a
// further volume would be empty, and no copy.
func asked(w *model.World, d *model.Definition, placed int) int {
	if placed == 0 || model.Key(d.Group) == model.Key(model.DefaultGroup) || !replica.Replicated(d) {
		return 0
	}
	return replica.Wanted(w, d)
}

func judgeCopy(w *model.World, d *model.Definition, m member, replicated bool) Copy {
	r, st := m.Resource, m.status
	switch {
	case !m.online:
		if replicated && seenGood(w, r) {
			// Only the satellite is away: the kernel goes on replicating.
			return CopyGood
		}
		if Awaited(w, r.Node) {
			return CopyAwaited
		}
		return CopySilent
	case st == nil || replica.Adding(r):
		return CopyMaking
	case st.Progress == model.ProgressFailed:
		return CopyFailed
	case replicated:
		return judgeDisks(d, r, st)
	case len(st.Volumes) < len(r.Volumes), slices.ContainsFunc(r.Volumes, restoring):
		return CopyMaking
	}
	return CopyGood
}

func restoring(v model.Volume) bool { return v.From != nil }

// Awaited tells whether it is too early to say that a node is not heard from. While nodes get no orders
// the controller speaks to none of them.
func Awaited(w *model.World, node string) bool {
	st, ok := w.NodeStatus.Get(node)
	return !ok || st.State == model.ConnConnected || w.Guard().HeldBack != ""
}

// judgeDisks takes DRBD's word for how a copy is.
func judgeDisks(d *model.Definition, r *model.Resource, st *model.ResourceStatus) Copy {
	good, onlyNew := true, true
	for i := range r.Volumes {
		vs, reported := st.Volume(r.Volumes[i].Number)
		if vs.DiskState == drbd.DiskUpToDate {
			continue
		}
		// A volume that has never had data cannot have lost any.
		vd, _ := d.Volume(r.Volumes[i].Number)
		isNew := !vd.Initialized || !reported && !r.Volumes[i].Created
		good, onlyNew = false, onlyNew && (isNew || vd.Deleting != nil)
	}
	switch {
	case good:
		return CopyGood
	case r.Created == nil, onlyNew:
		return CopyMaking
	case syncs(st):
		return CopySyncing
	case st.Progress == model.ProgressWorking:
		return CopyMaking
	}
	return CopyStale
}

// syncs tells whether a replica receives data that it lacks.
func syncs(st *model.ResourceStatus) bool {
	if st.DRBD == nil {
		return false
	}
	for i := range st.DRBD.Links {
		for _, v := range st.DRBD.Links[i].Volumes {
			if drbd.Receives(v.Replication) {
				return true
			}
		}
	}
	return false
}

// seenGood tells whether another node is connected with a replica and calls its disk up
// to date.
func seenGood(w *model.World, r *model.Resource) bool {
	for o := range w.Resources.Under(r.Definition) {
		st, ok := w.ResourceStatus.Get(o.Definition, o.Node)
		if !ok || st.DRBD == nil || !w.Online(o.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			if model.Key(l.Peer) != model.Key(r.Node) || l.State != drbd.Connected || len(l.Volumes) == 0 {
				continue
			}
			good := true
			for _, v := range l.Volumes {
				good = good && v.Disk == drbd.DiskUpToDate
			}
			if good {
				return true
			}
		}
	}
	return false
}

// tally counts resources by state.
func tally(t *v1.ResourceCounts, s State) {
	switch s {
	case StateEmpty:
		return
	case StateWhole:
		t.Healthy++
	case StateUnreplicated:
		t.Unreplicated++
	case StateAwaited:
		t.Pending++
	case StateMaking, StateSyncing:
		t.Syncing++
	case StateDegraded:
		t.Degraded++
	case StateUnreachable:
		t.Unreachable++
	case StateUnknown:
		t.Unknown++
	}
	t.Total++
}
