package lifecycle

// A Primary that has just created a volume announces the generation UUID 0. A peer that is UpToDate at that moment
// adopts it, and may then stay UpToDate without receiving writes (DRBD 9.3.3). So if a volume is added to a running
// resource, no disk is UpToDate until all nodes have it:
//
//  1. The Secondaries attach Inconsistent disks one after another, because concurrent attaches can stall.
//  2. The Primary follows last. A volume without quorum would suspend the I/O of all its volumes.
//  3. One node declares the volume UpToDate. Nodes that return later get a full resync.
//
// Until step 3, no node that has the volume can be promoted. If the steps stall while there is no Primary, the nodes
// withdraw the volume on their own, and are queued again.
//
// Nodes with different volumes cannot connect, and each attempt blocks an attach for 30 seconds. So if the Primary has
// lost a peer before its turn, all nodes give up the volume until that connection is back. A Secondary that has
// lost such a peer gets its turn at once, because the attach that it would wait for cannot finish without it.
//
// A disk that has diskful peers takes step 3 only if a connected node has the volume too, and the volume then needs
// quorum. A disk that is cut off from such nodes is not chosen. If all are, the nodes give up the volume as well.

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// hotAdd is the progress of one volume on the running replicas.
type hotAdd struct {
	w  *model.World
	d  *model.Definition
	vd model.VolumeDefinition
	// queued is in the order of the steps. Like attached, it has only online nodes.
	queued, attached []*model.Resource
	// disks counts all diskful replicas, and votes those that have the volume in DRBD.
	disks, onlineDisks, votes int
	// isBusy is set while a node is working on the volume, and hasSource once one is going to make it UpToDate.
	isBusy, hasSource bool
	// blankSource is that node's replica if it has tried in vain, and otherwise nil.
	blankSource *model.Resource
	// failedPrimary names a node that uses the resource and could not add the volume.
	failedPrimary string
	// absentSource may have made the volume UpToDate before it went offline or became inactive. It is usually nil.
	absentSource *model.Resource
	// unreachedPeer names a node to which a queued Primary is not connected.
	unreachedPeer string
	// lockedOut is a queued Secondary that is not connected to a node that has the volume, or nil.
	lockedOut *model.Resource
}

func stageOf(r *model.Resource, number int) model.HotAddStage {
	v, _ := r.Volume(number)
	return v.HotAdd
}

// hotAddOf returns nil if the volume is not being added to a running resource.
func hotAddOf(w *model.World, d *model.Definition, vd model.VolumeDefinition) *hotAdd {
	replicas := replica.Replicas(w, d.Name)
	isAdding := slices.ContainsFunc(replicas, func(r *model.Resource) bool { return stageOf(r, vd.Number) != "" })
	if !isAdding || vd.Deleting != nil {
		return nil
	}
	h := &hotAdd{w: w, d: d, vd: vd, hasSource: vd.Initialized}
	for _, r := range replicas {
		if v, has := r.Volume(vd.Number); has && r.DRBD != nil {
			h.observe(r, v)
		}
	}
	rank := func(r *model.Resource) int {
		switch {
		case replica.IsInUse(w, r):
			return 2
		case membership.IsDiskless(r):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(h.queued, func(a, b *model.Resource) int { return cmp.Compare(rank(a), rank(b)) })
	return h
}

func (h *hotAdd) observe(r *model.Resource, v model.Volume) {
	isDiskful := !membership.IsDiskless(r)
	startsUpToDate := v.HotAdd == "" && v.Start != string(drbd.StartFull)
	if isDiskful && (startsUpToDate || v.HotAdd == model.HotAddInitialize) {
		h.hasSource = true
	}
	if v.HotAdd == model.HotAddInitialize && (r.Inactive || !h.w.Online(r.Node)) {
		h.absentSource = r
	}
	if desired.IsDown(r) {
		return
	}
	if isDiskful {
		h.disks++
	}
	st, isCurrent := replica.CurrentStatus(h.w, r)
	vs, _ := st.Volume(v.Number)
	isInDRBD := vs.DRBD != nil && vs.DiskState != ""
	isAttached := slices.Contains([]string{drbd.DiskInconsistent, drbd.DiskOutdated, drbd.DiskUpToDate}, vs.DiskState)
	switch {
	case !h.w.Online(r.Node):
		return // it gets its turn when it returns
	case r.Deleting != nil && v.HotAdd == model.HotAddQueued:
		return // a deferred deletion creates no storage
	case !isCurrent:
		h.isBusy = true
	case v.HotAdd == model.HotAddQueued:
		h.queued = append(h.queued, r)
		h.observeConnections(r)
	case isAttached:
		h.attached = append(h.attached, r)
		if v.HotAdd == model.HotAddInitialize && !h.vd.Initialized && vs.DiskState == drbd.DiskInconsistent {
			h.blankSource = r
		}
	case st.Progress == model.ProgressWorking && (isDiskful || !isInDRBD):
		h.isBusy = true
	case !isInDRBD && replica.IsInUse(h.w, r):
		h.failedPrimary = r.Node
	}
	if isDiskful {
		h.onlineDisks++
	}
	if isDiskful && isInDRBD {
		h.votes++
	}
}

// observeConnections records which peers a queued replica does not reach.
func (h *hotAdd) observeConnections(r *model.Resource) {
	for _, peer := range replica.UnreachedPeers(h.w, r) {
		v, hasVolume := peer.Volume(h.vd.Number)
		if replica.IsInUse(h.w, r) {
			h.unreachedPeer = cmp.Or(h.unreachedPeer, peer.Node)
		} else if hasVolume && v.HotAdd != model.HotAddQueued {
			h.lockedOut = r
		}
	}
}

// blocker returns what keeps the online nodes from completing the volume, and a correction.
func (h *hotAdd) blocker() (reason, fix string) {
	isPrimaryNext := len(h.queued) > 0 && replica.IsInUse(h.w, h.queued[0])
	switch {
	case h.isBusy && h.onlineDisks > 0:
		return "", ""
	case isPrimaryNext && h.vd.Initialized:
		return "node '" + h.queued[0].Node + "' missed the new volume, and cannot add it while it is Primary",
			"Stop using the resource there for a moment."
	case h.vd.Initialized:
		return "", ""
	case h.absentSource != nil:
		return "node '" + h.absentSource.Node + "' went out of service while it was initializing the volume",
			replica.AdviceToResume(h.w, h.absentSource)
	case h.failedPrimary != "":
		return "node '" + h.failedPrimary + "' uses the resource, and could not add the volume",
			"Fix the problem on that node; the volume is then added automatically."
	case h.awaitsConnection() && h.unreachedPeer != "":
		return "the node that uses the resource is not connected to node '" + h.unreachedPeer + "'",
			"Repair the connection with the help of 'holdfast doctor'; the volume is then added automatically."
	case !h.canReachQuorum():
		return "too few diskful replicas can add the volume, which would suspend the I/O of the other volumes",
			"Start, activate or repair the diskful replicas; the volume is then added automatically."
	case h.awaitsConnection():
		return "no diskful replica is connected to enough online nodes",
			"Start the other nodes, or repair their connections; the volume is then added automatically."
	}
	return "", ""
}

// awaitsConnection reports whether the steps start over. They cannot once the volume may have data.
func (h *hotAdd) awaitsConnection() bool {
	return (h.unreachedPeer != "" || h.areAllDisksCutOff()) && (!h.hasSource || h.blankSource != nil)
}

func (h *hotAdd) canReachQuorum() bool {
	pending := len(slices.DeleteFunc(slices.Clone(h.queued), membership.IsDiskless))
	return len(h.attached)+pending > 0 && h.votes+pending >= h.neededVotes()
}

// neededVotes returns how many disks give the volume quorum. A tiebreaker can keep quorum, but not establish it.
func (h *hotAdd) neededVotes() int {
	quorum, _ := h.w.Prop(h.d, replica.KeyQuorum)
	needed, _ := strconv.Atoi(quorum)
	switch quorum {
	case "majority":
		needed = h.disks/2 + 1
	case "all":
		needed = h.disks
	}
	return needed
}

// advanceHotAdd takes the next step of a volume that is added to a running resource.
func advanceHotAdd(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition) {
	requeueWithdrawn(tx, d, vd.Number)
	h := hotAddOf(tx.World, d, vd)
	if h == nil {
		return
	}
	for _, r := range replica.Replicas(tx.World, d.Name) {
		switch stage := stageOf(r, vd.Number); {
		case stage == model.HotAddQueued && desired.IsDown(r) && r.Deleting == nil:
			setStage(tx, r, vd.Number, model.HotAddBlank)
		case stage == model.HotAddQueued || stage == "":
			continue
		case h.awaitsConnection() && !desired.IsDown(r):
			setStage(tx, r, vd.Number, model.HotAddQueued)
		case vd.Initialized && !isStillBlank(tx.World, r, vd.Number):
			setStage(tx, r, vd.Number, "")
		}
	}
	candidates := slices.DeleteFunc(slices.Clone(h.attached), h.isCutOff)
	switch reason, _ := h.blocker(); {
	case h.lockedOut != nil && reason == "" && !h.awaitsConnection():
		setStage(tx, h.lockedOut, vd.Number, model.HotAddBlank)
	case h.isBusy || reason != "":
		return
	case len(h.queued) > 0:
		setStage(tx, h.queued[0], vd.Number, model.HotAddBlank)
	case h.blankSource != nil && h.isCutOff(h.blankSource):
		// Another disk is chosen only after this node has confirmed that it no longer tries.
		setStage(tx, h.blankSource, vd.Number, model.HotAddBlank)
	case !h.hasSource && len(candidates) > 0:
		setStage(tx, sourceAmong(tx.World, candidates), vd.Number, model.HotAddInitialize)
	}
}

func requeueWithdrawn(tx *model.Tx, d *model.Definition, number int) {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		st, ok := tx.ResourceStatus.Get(d.Name, r.Node)
		if !ok || st.DRBD == nil || !slices.Contains(st.DRBD.Withdrawn, number) {
			continue
		}
		if _, isCurrent := replica.CurrentStatus(tx.World, r); isCurrent {
			setStage(tx, r, number, model.HotAddQueued)
		}
	}
}

// isStillBlank reports whether a node's last report is from before the volume was initialized.
func isStillBlank(w *model.World, r *model.Resource, number int) bool {
	st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
	if vs, _ := st.Volume(number); vs.DiskState != drbd.DiskInconsistent || st.DRBD == nil || !w.Online(r.Node) {
		return false
	}
	seesPeer := func(disk string) bool {
		return slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
			return replica.PeerVolume(l, number).Disk == disk
		})
	}
	return seesPeer(drbd.DiskInconsistent) && !seesPeer(drbd.DiskUpToDate)
}

func setStage(tx *model.Tx, r *model.Resource, number int, stage model.HotAddStage) {
	changeVolume(tx, r, number, func(v *model.Volume) {
		v.HotAdd = stage
		if stage == "" && v.Start != "" {
			v.Start = string(drbd.StartFull) // the disk may not exist yet
		}
	})
}
