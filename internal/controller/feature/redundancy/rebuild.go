package redundancy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const defaultRebuildMinutes = 30

// Rebuild starts to recreate the failed disks in a pool whose storage works again. A failed disk that has been
// replaced on another node is only removed.
func Rebuild(tx *model.Tx, pool *model.Pool) ([]v1.ApiCallRc, error) {
	at := pool.Location()
	if cause := cmp.Or(offline(tx.World, at.Node), poolProblem(tx.World, at)); cause != "" {
		return nil, apierror.New(v1.FailStoragePoolConfigurationError, "Cannot rebuild storage pool %s.", at).
			Because("%s", cause).Fix("Bring the node online, and repair the pool. If you have created new storage " +
			"for the pool, specify it with --backing.")
	}
	replicas := slices.DeleteFunc(slices.Collect(tx.ResourcesIn(at.Node, at.Pool)), func(r *model.Resource) bool {
		return !replica.HasFailedDisk(tx.World, r)
	})
	for _, r := range replicas {
		yieldToRepair(tx, r.Definition)
	}
	p := newPlanner(tx)
	for _, r := range replicas {
		k, cause := diskOf(tx.World, r)
		switch {
		case cause != "":
			p.skip(r, cause)
		case !replica.HasDataElsewhere(tx.World, r):
			p.skip(r, "no other replica is connected and UpToDate")
		case r.Props[keyReplaced] != "" && !isMissingDisks(tx.World, k.d):
			p.moves[k.d.Name] = []model.Move{{From: k.at}}
		default:
			p.moves[k.d.Name] = []model.Move{{From: k.at, KeepsAccess: true}}
			p.add(k, model.Move{Returns: true}, p.byLocation[k.at])
		}
	}
	return p.start(model.Operation{Kind: kindRebuild, Subject: at.String()},
		"No replica in storage pool "+at.String()+" has a failed disk.")
}

// keyReplaced marks a replica for whose failed disk a rebuild on another node was started.
const keyReplaced = "Internal/Rebuild/Replaced"

// AbandonStorage marks the disks in an unusable pool as failed, before the pool gets new storage. DRBD notices a dead
// disk only when it accesses it.
func AbandonStorage(tx *model.Tx, pool *model.Pool) error {
	refuse := apierror.New(v1.FailInUse, "Cannot replace the storage of pool %s.", pool.Location())
	if poolProblem(tx.World, pool.Location()) == "" {
		return refuse.Because("its current storage is usable").
			Fix("Omit --backing, or use 'storage-pool drain' to move to another pool.")
	}
	for _, r := range slices.Collect(tx.ResourcesIn(pool.Node, pool.Name)) {
		switch isReplicated := r.DRBD != nil && replica.HasDataElsewhere(tx.World, r); {
		case r.Inactive && r.Deleting == nil:
			return refuse.Because("its replica of resource '%s' is inactive, so its state is unknown", r.Definition).
				Fix("Activate or delete that replica.")
		case !replica.HasActiveDisk(r) || (replica.HasFailedDisk(tx.World, r) && !isAttached(tx.World, r)):
			// Nothing to detach.
		case isReplicated || prop.IsTrue(r.Props[replica.KeySkipDisk]):
			replica.SetProp(tx, r, replica.KeySkipDisk, "True")
		default:
			return refuse.Because("its disk of resource '%s' may still work, and no other replica has the data",
				r.Definition).Fix("Add a replica, or delete the resource.")
		}
	}
	trash.ForgetUnreachable(tx, pool.Location())
	tx.SetPoolStatus(&model.PoolStatus{Node: pool.Node, Pool: pool.Name}) // unknown until the next report
	return nil
}

// isAttached reports whether DRBD still uses all disks of a replica.
func isAttached(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	return ok && !slices.ContainsFunc(st.Volumes, replica.IsMissingDisk)
}

// yieldToRepair drops the plan of a resource if it is less urgent than a repair and has not begun, or is
// stalled and would be started again.
func yieldToRepair(tx *model.Tx, resource string) {
	d, _ := tx.Definitions.Get(resource)
	if d.RunningMove().ByPolicy && d.Moves.Stalled {
		dropPolicyMove(tx, d)
		return
	}
	if d.Moves == nil || !isUntouched(d.Moves) {
		return
	}
	if op, ok := tx.Operations.Get(d.Moves.Operation); ok && op.Kind != kindRebuild {
		fail(tx, d, "a failed disk of the resource had to be rebuilt first")
	}
}

// isMissingDisks reports whether a resource has fewer working disks than were requested, or no redundancy if no
// number was requested.
func isMissingDisks(w *model.World, d *model.Definition) bool {
	return replica.EventualDiskfulCount(w, d.Name) < cmp.Or(replica.DesiredCount(w, d), 2)
}

// failedNode returns a node in service on which the disk of a resource has failed, or "".
func failedNode(w *model.World, d *model.Definition) string {
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD != nil && replica.HasFailedDisk(w, r) && !w.InMaintenance(r.Node) {
			return r.Node
		}
	}
	return ""
}

// RebuildDelay reports whether a resource needs a replacement for a failed disk, and how long that must have been
// so before it is passed to RebuildElsewhere.
func RebuildDelay(w *model.World, d *model.Definition) (delay time.Duration, isNeeded bool) {
	if d.Deleting != nil || failedNode(w, d) == "" || !isMissingDisks(w, d) {
		return 0, false
	}
	minutes, _ := w.Prop(d, prop.KeyRebuildAfter)
	delay = time.Duration(numberOr(minutes, defaultRebuildMinutes)) * time.Minute
	return delay, delay > 0
}

func rebuildNeeds(w *model.World, d *model.Definition) []Need {
	if _, isNeeded := RebuildDelay(w, d); !isNeeded {
		return nil
	}
	return []Need{{Reason: kindRebuild, Resource: d.Name, Adds: true, Replaces: failedNode(w, d)}}
}

// RebuildElsewhere starts to add a disk to each of the resources for which there is room, and returns log messages.
// The failed disks are not changed, and keep their alerts.
func RebuildElsewhere(tx *model.Tx, resources []string) []string {
	const maxNamed = 3
	p := newPlanner(tx)
	for _, name := range resources {
		d, exists := tx.Definitions.Get(name)
		if !exists || replica.OtherUpToDate(tx.World, name, "") == nil {
			continue
		}
		needs := rebuildNeeds(tx.World, d)
		if len(needs) == 0 {
			continue
		}
		r, _ := tx.Resources.Get(name, needs[0].Replaces)
		k, _ := diskOf(tx.World, r)
		to, err := p.findTarget(k)
		if err != nil {
			recordUnmet(tx, needs[0], unmetNeed(tx, needs[0], replica.Blocked(causeOf(err), fixStorage)))
			continue
		}
		recordUnmet(tx, needs[0], nil)
		yieldToRepair(tx, name)
		if k, cause := diskOf(tx.World, r); cause == "" {
			p.add(k, model.Move{}, to)
			if isAttached(tx.World, r) {
				// The node must accept its new peer without waiting for the dead disk.
				r = replica.SetProp(tx, r, replica.KeySkipDisk, "True")
			}
			replica.SetProp(tx, r, keyReplaced, "True")
		}
	}
	names := slices.Sorted(maps.Keys(p.moves))
	subject := strings.Join(names[:min(len(names), maxNamed)], ", ")
	if len(names) > maxNamed {
		subject += fmt.Sprintf(" and %d more", len(names)-maxNamed)
	}
	return p.startAutomatically(model.Operation{Kind: kindRebuild, Subject: subject})
}

func (p *planner) startAutomatically(op model.Operation) (log []string) {
	if len(p.moves) == 0 {
		return nil
	}
	op.Scheduled = true
	reply, _ := p.start(op, "") // only a plan without moves can fail
	return []string{reply[0].Message}
}
