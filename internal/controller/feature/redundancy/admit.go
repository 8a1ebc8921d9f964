package redundancy

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func queued() *replica.Blocker { return &replica.Blocker{IsQueued: true} }

const (
	fixStorage   = "Add a node or storage that meets the constraints of the resource group, or allow more target nodes."
	fixReconnect = "Reconnect the replicas, and wait until they are UpToDate."
	fixInUse     = "Use the resource on another node; the replica is removed as soon as it is released."
)

// change is a move of a resource's disk, with what admission needs to know about it.
type change struct {
	d *model.Definition
	model.Move
	// isRepair is set if the change restores redundancy that a failure has cost.
	isRepair bool
	// replaces is the node of a lost disk, whose place in the constraints the new disk takes.
	replaces string
}

// admit decides whether background work may start a change. All reasons for a change pass it. nil means go ahead.
func admit(tx *model.Tx, s slots, c change) *replica.Blocker {
	if !s.isFreeFor(c) {
		return queued()
	}
	if c.To.Node == "" {
		return admitRemoval(tx.World, c)
	}
	if b := admitCopy(tx.World, c); b != nil {
		return b
	}
	return admitTarget(tx, c)
}

// admitCopy checks that the data may be copied, regardless of where to.
func admitCopy(w *model.World, c change) *replica.Blocker {
	source, hasSource := w.Resources.Get(c.d.Name, c.From.Node)
	if hasSource {
		if b := checkMovable(source); b != nil {
			return b
		}
		if replica.MigrationTarget(replica.Replicas(w, c.d.Name), source.Node) != nil {
			return replica.Blocked("the replica is already being migrated to another node", "")
		}
	}
	if len(c.d.Volumes) > 0 && replica.OtherUpToDate(w, c.d.Name, "") == nil {
		return replica.Blocked("no replica is known to be UpToDate", fixReconnect)
	}
	if c.isRepair {
		return nil
	}
	if b := checkUndisturbed(w, c); b != nil || c.From.Pool == "" {
		return b
	}
	return cmp.Or(replica.Blocked(offline(w, source.Node), ""), checkPeers(w, c, source))
}

// admitTarget checks the location of a new disk.
func admitTarget(tx *model.Tx, c change) *replica.Blocker {
	stored, ok := tx.Pools.Get(c.To.Node, c.To.Pool)
	if !ok {
		return replica.Blocked("storage pool "+c.To.String()+" was deleted", fixStorage)
	}
	pool, stack := placement.Pool(tx.World, stored), replica.StackForDisk(tx.World, c.d, c.From.Node)
	if b := checkPool(tx.World, pool, footprintOf(tx.World, c.d, stack)); b != nil {
		return b
	}
	if r, exists := tx.Resources.Get(c.d.Name, c.To.Node); exists && r.Diskless == model.Diskful {
		return replica.Blocked("node '"+r.Node+"' already has a disk of the resource", "")
	}
	if err := checkConstraints(tx.World, c, pool, stack); err != nil {
		return replica.Blocked(causeOf(err), fixStorage)
	}
	if b := checkZones(tx.World, c); b != nil {
		return b
	}
	if err := addTarget(tx.Trial(), c); err != nil { // a failed attempt may write part of the replica
		return replica.Blocked(causeOf(err), correctionOf(err))
	}
	return nil
}

func correctionOf(err error) string {
	if f, ok := apierror.As(err); ok && f.Correction != "" {
		return f.Correction
	}
	return fixStorage
}

func checkPool(w *model.World, p *placer.Pool, size footprint) *replica.Blocker {
	name := "storage pool " + locationOfPool(p).String()
	switch {
	case !w.Online(p.Node):
		return replica.Blocked(offline(w, p.Node), "")
	case p.HasFailingDisk:
		return replica.Blocked(name+" has a failing disk", fixStorage)
	case !fits(p, size.in(p)):
		return replica.Blocked(name+" is unusable or too full", fixStorage)
	}
	if cause := placement.WhyNoRoom(w, p, size.thinKiB, placement.MaxBackgroundPercent); cause != "" {
		return replica.Blocked(name+" is receiving other data: "+cause, fixStorage)
	}
	return nil
}

func checkConstraints(w *model.World, c change, pool *placer.Pool, stack []v1.LayerType) error {
	if c.Returns {
		return nil // the node has just had a disk
	}
	relocation, err := placement.NewRelocation(w, c.d, stack)
	if err != nil {
		return err
	}
	relocation.Query.StoragePools, relocation.Query.NodeNames = nil, nil // a user may have chosen the location
	_, err = relocation.Place(placement.Nodes(w), []*placer.Pool{pool}, cmp.Or(c.From.Node, c.replaces))
	return err
}

// checkZones checks that a resource survives the loss of a zone after a move, if it does before. The constraints do
// not ensure that if they allow several disks in a zone.
func checkZones(w *model.World, c change) *replica.Blocker {
	if c.isRepair || c.Returns || c.From.Node == "" {
		return nil
	}
	before := zone.DiskNodes(w, c.d.Name)
	after := slices.DeleteFunc(slices.Clone(before), func(node string) bool { return node == c.From.Node })
	if fatal := risk.NewFatalZone(w, c.d, before, append(after, c.To.Node)); fatal != "" {
		return replica.Blocked("it would no longer survive the failure of "+fatal,
			"Add a node or storage in the zone of node '"+c.From.Node+"', or create the new replica yourself.")
	}
	return nil
}

// admitRemoval decides whether the disk at c.From may be removed now. A disk at c.To must be complete.
func admitRemoval(w *model.World, c change) *replica.Blocker {
	source, _ := w.Resources.Get(c.d.Name, c.From.Node)
	if b := checkReleasable(w, c, source); b != nil {
		return b
	}
	if source.Diskless != model.Diskful {
		return checkWitness(w, c.d, source)
	}
	if b := checkUndisturbed(w, c); b != nil && !c.isRepair {
		return b
	}
	switch {
	case !replica.HasDataElsewhere(w, source):
		return replica.Blocked(
			"none of the replicas that it was last connected to is UpToDate, so it may have the latest data",
			fixReconnect+" 'node lost "+source.Node+"' discards that data.")
	case replica.MayWriteUnseen(w, source):
		return replica.Blocked("its node is offline or has yet to report, and may have been writing to it",
			"Bring the node online. 'node lost "+source.Node+"' discards those writes.")
	case len(replica.NodesNeedingDisk(w, source)) > 0:
		return replica.Blocked("other nodes would lose quorum", fixReconnect)
	case c.isRepair:
		return nil // a failed disk adds no redundancy
	case !c.ByPolicy:
		return checkPeers(w, c, source)
	case c.To.Node == "":
		return checkSurplus(w, c.d, source)
	}
	return nil
}

func checkMovable(r *model.Resource) *replica.Blocker {
	switch {
	case !model.HasLayer(r.Stack, v1.LayerTypeDrbd):
		return replica.Blocked("it has no replication layer, so it cannot be migrated",
			"Copy its data to another resource and delete it.")
	case r.IsCopying():
		return replica.Blocked("its data is still being copied from a snapshot", "")
	case r.Inactive:
		return replica.Blocked("it is inactive", "Activate or delete it.")
	}
	return nil
}

// checkReleasable checks the node of a disk. Deleting a replica can wait for the node, but needs the device closed.
// For making it diskless, the opposite is true.
func checkReleasable(w *model.World, c change, r *model.Resource) *replica.Blocker {
	if b := checkMovable(r); b != nil {
		return b
	}
	if !c.ByPolicy {
		return cmp.Or(replica.Blocked(cmp.Or(offline(w, r.Node), poolProblem(w, c.From)), ""), checkConsumer(w, c, r))
	}
	if replica.IsInUse(w, r) {
		return replica.Blocked("it is in use", fixInUse)
	}
	return nil
}

// checkConsumer keeps the disk of an application that needs it on its own node. A disk that has failed is of no use
// to it, and one that only changes its pool comes back.
func checkConsumer(w *model.World, c change, r *model.Resource) *replica.Blocker {
	needsLocalDisk, _ := w.Prop(c.d, prop.KeyLocalAccess)
	if !prop.IsTrue(needsLocalDisk) || c.KeepsAccess || !replica.IsInUse(w, r) || replica.HasFailedDisk(w, r) {
		return nil
	}
	return replica.Blocked("it is in use on node '"+r.Node+"' by an application that needs a local disk ("+
		prop.KeyLocalAccess+"); move or stop that application", fixInUse)
}

// checkWitness checks that a resource still survives the loss of a zone without a diskless replica.
func checkWitness(w *model.World, d *model.Definition, r *model.Resource) *replica.Blocker {
	if !risk.IsIrreplaceableWitness(w, d, r) {
		return nil
	}
	return replica.Blocked("it breaks the tie between two zones, and no other node is outside of them",
		"Add a node to a third zone, or give up the witness with 'resource delete "+r.Node+" "+d.Name+"'.")
}

// checkUndisturbed checks for findings of a scrub, and for a peer in maintenance mode.
func checkUndisturbed(w *model.World, c change) *replica.Blocker {
	return replica.RemovalBlocker(w, c.d.Name, c.From.Node)
}

// checkPeers checks that all other working disks replicate with source.
func checkPeers(w *model.World, c change, source *model.Resource) *replica.Blocker {
	if slices.ContainsFunc(c.d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Resize != nil }) {
		return replica.Blocked("a volume is being resized", "")
	}
	for _, r := range replica.Replicas(w, c.d.Name) {
		isExcused := c.To.Node != "" && replica.HasFailedDisk(w, r)
		if r.Node == source.Node || !replica.HasActiveDisk(r) || isExcused {
			continue
		}
		if !replica.IsUpToDate(w, r) || replica.IsDisconnected(w, c.d.Name, source.Node, r.Node) {
			return replica.Blocked("the replica on node '"+r.Node+"' is not known to be connected and UpToDate",
				fixReconnect)
		}
	}
	return nil
}

// checkSurplus checks that the requested redundancy remains without a disk that gets no replacement.
func checkSurplus(w *model.World, d *model.Definition, source *model.Resource) *replica.Blocker {
	if isOnlyDiskInZone(w, d, source) {
		return replica.Blocked("no other disk is in its zone", "Move one of the other disks there.")
	}
	if !replica.WasUpToDate(w, source) {
		return nil
	}
	if d.RunningScrub() != nil {
		return replica.Blocked("a scrub is running, and may need this disk for a repair",
			"See 'scrub status "+d.Name+"'.")
	}
	remaining := slices.DeleteFunc(replica.Replicas(w, d.Name), func(r *model.Resource) bool {
		return r.Node == source.Node || !replica.HasActiveDisk(r) || !replica.IsUpToDate(w, r)
	})
	if len(remaining) < replica.DesiredCount(w, d) {
		return replica.Blocked("too few other replicas are UpToDate", fixReconnect)
	}
	return nil
}

// isOnlyDiskInZone reports whether removing a disk would empty its zone, while other disks share a zone.
func isOnlyDiskInZone(w *model.World, d *model.Definition, source *model.Resource) bool {
	for _, key := range zone.RequiredKeys(w, d) {
		disks, total := zone.Disks(w, d, key)
		if disks[zone.Of(w, source.Node, key)] == 1 && len(disks) < total {
			return true
		}
	}
	return false
}
