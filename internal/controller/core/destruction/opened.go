package destruction

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// kindDeletion is the kind of the operation that records a failed deletion.
const kindDeletion = "deletion"

// HasLastCopy reports whether data is lost with a replica, because no disk that remains replicates it.
func HasLastCopy(w *model.World, r *model.Resource) bool {
	return ownsDisk(r) && (r.DRBD == nil || !slices.ContainsFunc(replica.Replicas(w, r.Definition), remainsDiskful))
}

// checkOfflineUsers rejects the loss of data that a node uses while its satellite is offline.
func checkOfflineUsers(w *model.World, a act) error {
	if a.kind != kindResource && (a.kind != kindDisk || !HasLastCopy(w, a.replica)) {
		return nil
	}
	for r := range w.Resources.Under(a.Resource) {
		if !w.Online(r.Node) && replica.MayBePrimary(w, r) {
			return apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is in use.", r.Definition, r.Node).
				Because("the satellite is offline, but its peers see the node as Primary").Fix(fixInUse).
				Ref("RscDfn", r.Definition).Ref("Node", r.Node)
		}
	}
	return nil
}

// checkUnseenWrites rejects the deletion of a disk that may have writes of its own, and is not there to pass them on.
// The deletion of a disk that the peers still replicate with is deferred instead.
func checkUnseenWrites(tx *model.Tx) error {
	for _, key := range slices.Sorted(maps.Keys(tx.Touched().Definitions)) {
		d, exists := tx.Definitions.Get(key)
		// The deletion of all disks is meant to discard the data.
		if !exists || d.Deleting != nil || !slices.ContainsFunc(replica.Replicas(tx.World, d.Name), remainsDiskful) {
			continue
		}
		for old := range tx.Base().Resources.Under(d.Name) {
			r, ok := tx.Resources.Get(d.Name, old.Node)
			isDeleted := ok && old.Deleting == nil && r.Deleting != nil
			if !isDeleted || (!old.Inactive && !membership.IsExcluded(old)) {
				continue
			}
			if b := replica.UnseenWrites(tx.Base(), old); b != nil {
				return apierror.New(v1.FailInUse, "The disk of resource '%s' on node '%s' may have the latest data.",
					d.Name, r.Node).Because("%s", b.Cause).
					Fix("%s Delete the replica only once it is active again.", b.Correction).
					Ref("RscDfn", d.Name).Ref("Node", r.Node)
			}
		}
	}
	return nil
}

func remainsDiskful(r *model.Resource) bool {
	return r.DRBD != nil && r.Diskless == model.Diskful && r.Deleting == nil
}

// checkCancelable rejects the loss of data if the stop that precedes it could not be undone. The stop of a single
// volume closes no connection.
func checkCancelable(tx *model.Tx, a act) error {
	d, ok := tx.Definitions.Get(a.Resource)
	isEntire := ok && a.kind == kindResource && d.Deleting != nil
	if isEntire || (a.kind == kindDisk && HasLastCopy(tx.World, a.replica)) {
		return netoptions.CheckReconnection(tx.Base(), a.definition)
	}
	return nil
}

const fixInUse = "Unmount it or stop the application that uses it, then repeat the command."

// RecordOpened records that a deletion was canceled because of an open device. Its request may have ended long ago.
// It returns the recorded error.
func RecordOpened(tx *model.Tx, resource, node string) *apierror.Error {
	cause := "it has been opened on node '" + node + "' since the command started"
	// Without DRBD, each disk has its own data, and the deletion does not wait for offline nodes.
	if d, ok := tx.Base().Definitions.Get(resource); ok && d.Deleting != nil && !replica.IsReplicated(d) {
		cause += "; it keeps its disks on " + describe.NodeNames(nodesWithKeptDisks(tx.World, resource)) +
			"; any other was deleted while a node was offline, and may be in the trash"
	}
	failure := apierror.New(v1.FailInUse, "The deletion was canceled, because resource '%s' is in use.", resource).
		Because("%s", cause).Fix(fixInUse).Ref("RscDfn", resource).Ref("Node", node)
	recordFailure(tx, resource, failure)
	return failure
}

func nodesWithKeptDisks(w *model.World, resource string) (nodes []string) {
	for r := range w.Resources.Under(resource) {
		if r.Deleting == nil && ownsDisk(r) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// RecordDiverged records that the deletion of a replica was canceled because of a split brain.
func RecordDiverged(tx *model.Tx, resource, node string) {
	RecordBlocked(tx, resource, replica.Blocked(
		"the replica on node '"+node+"' may have writes that the others are missing, and DRBD refuses to connect them",
		"Choose the data to keep with 'holdfast doctor "+resource+"', or repeat the command to discard those writes."))
}

// RecordBlocked records that a deletion was canceled because it could lose writes.
func RecordBlocked(tx *model.Tx, resource string, b *replica.Blocker) {
	recordFailure(tx, resource, apierror.New(v1.FailInUse, "The deletion in resource '%s' was canceled.", resource).
		Because("%s", b.Cause).Fix("%s", b.Correction).Ref("RscDfn", resource))
}

func recordFailure(tx *model.Tx, resource string, failure *apierror.Error) {
	tx.PutOperation(&model.Operation{ID: tx.NewUUID(), Kind: kindDeletion, Subject: resource,
		Resources: []string{resource}, Requester: tx.Actor, Rev: tx.Rev, Started: tx.Now, Ended: &tx.Now,
		Problem: new(failure.RC())})
}

// FindOpened returns the recorded failure of a deletion that was pending in an earlier state, or nil.
func FindOpened(earlier, now *model.World, resource string) *model.Operation {
	d, ok := earlier.Definitions.Get(resource)
	if !ok {
		return nil
	}
	replicas := earlier.Resources.AppendUnder(nil, d.Name)
	isPending := slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Deleting != nil }) ||
		slices.ContainsFunc(replicas, func(r *model.Resource) bool { return r.Deleting != nil })
	if !isPending {
		return nil
	}
	for op := range now.Operations.All {
		if op.Kind != kindDeletion || op.Subject != d.Name {
			continue
		}
		if _, isOld := earlier.Operations.Get(op.ID); !isOld {
			return op
		}
	}
	return nil
}

// AssumeStopped returns the state in which the nodes have removed the devices of a deletion. It is used for plans.
func AssumeStopped(w *model.World, resources []string) *model.World {
	tx := w.Begin(model.Env{})
	for _, name := range resources {
		d, ok := w.Definitions.Get(name)
		if !ok {
			continue
		}
		for _, vd := range d.Volumes {
			if vd.Stopping {
				vd.Stopping = false
				tx.PutVolumeDefinition(name, vd)
			}
		}
		for r := range w.Resources.Under(name) {
			if r.Stopping {
				next := *r
				next.Stopping = false
				tx.PutResource(&next)
			}
		}
	}
	return tx.World
}
