package trash

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Restore recreates the resource of an entry, with new DRBD minor numbers and ports. The nodes get no grant to create
// anything that existed, so missing storage is an error and never an empty volume.
func Restore(tx *model.Tx, e *model.TrashEntry, in v1.TrashRestore) (*model.Definition, error) {
	e, err := availablePart(tx, e)
	if err != nil {
		return nil, err
	}
	if err := checkReservations(tx.World, e); err != nil {
		return nil, err
	}
	empty, err := emptyDefinition(tx, e, in)
	if err != nil {
		return nil, err
	}
	d := restoredDefinition(tx, e, *empty)
	tx.PutDefinition(d)
	var nodes []string
	for _, k := range e.Disks {
		nodes = append(nodes, k.Node)
	}
	for _, k := range e.Disks {
		if d, err = restoreDisk(tx, d, k.Resource, nodes); err != nil {
			return nil, err
		}
	}
	for _, c := range e.Connections {
		if slices.Contains(nodes, c.A) && slices.Contains(nodes, c.B) {
			// No client would end a live migration that was under way at the deletion.
			c.Definition, c.Props = d.Name, maps.Clone(c.Props)
			delete(c.Props, prop.KeyLiveMigration)
			tx.PutResourceConn(&c)
		}
	}
	if slices.ContainsFunc(e.Disks, func(k model.TrashDisk) bool { return k.IsBehind }) {
		keepOrderOfDisks(tx, d)
	}
	forget(tx, e)
	warnAboutLostDisks(tx, e, nodes)
	if !slices.ContainsFunc(e.Disks, func(k model.TrashDisk) bool { return k.UpToDate }) {
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "The restored data may be outdated or incomplete.",
			Cause:      "None of the remaining replicas was known to be UpToDate when the resource was deleted.",
			Correction: "Run 'holdfast doctor " + d.Name + "', and check the data."})
	}
	return d, nil
}

// keepOrderOfDisks makes the restored disks wait for the newest of them if the one that ran alone is gone.
func keepOrderOfDisks(tx *model.Tx, d *model.Definition) {
	if len(membership.LoneDisks(tx.World, d.Name)) == 0 {
		replica.SetRanAlone(tx, replica.LastDeactivated(replica.Replicas(tx.World, d.Name)), true)
	}
}

// warnAboutLostDisks names the disks that are gone, and whose data none of the restored disks has.
func warnAboutLostDisks(tx *model.Tx, e *model.TrashEntry, restored []string) {
	for _, node := range e.Unreplicated {
		if !slices.Contains(restored, node) {
			tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "The data of node '" + node + "' was not restored.",
				Cause:      "Its disk is no longer in the trash. Without DRBD, the other nodes have different data.",
				Correction: "Restore a backup of that node if you need its data."})
		}
	}
}

// availablePart reduces an entry to the disks that can be restored now. They must include all of the data.
func availablePart(tx *model.Tx, e *model.TrashEntry) (*model.TrashEntry, error) {
	part := *e
	part.Disks = nil
	var missing []string
	for _, k := range e.Disks {
		st, _ := tx.ResourceStatus.Get(k.Definition, k.Node)
		isStuck := !k.Stored && st != nil && st.Progress == model.ProgressFailed
		switch isUnreachable := slices.ContainsFunc(k.Volumes, func(v model.Volume) bool {
			return !isReachable(tx.World, model.Location{Node: k.Node, Pool: v.Pool})
		}); {
		case isStuck || isUnreachable:
			missing = append(missing, k.Node)
		case !k.Stored:
			return nil, refusal(e, v1.FailInUse).Because("its deletion has not completed on node '%s'", k.Node).
				Fix("Repeat the command when it has; see 'explain resource %s'.", e.Definition.Name)
		default:
			part.Disks = append(part.Disks, k)
		}
	}
	if len(missing) == 0 {
		return e, nil
	}
	cause := "its storage is offline or has failed on " + describe.NodeNames(missing)
	if !slices.ContainsFunc(part.Disks, func(k model.TrashDisk) bool { return k.UpToDate && k.DRBD != nil }) {
		return nil, refusal(e, v1.FailNotConnected).Because("%s, and no other replica was UpToDate", cause).
			Fix("Bring the storage back. Run 'node lost %s' only if that node will never return: it discards the "+
				"node's copy in the trash for good, which may be the only one.", missing[0])
	}
	tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "Some replicas were not restored, and remain in the trash.",
		Cause: cause, Correction: "Add replicas with 'resource-group adjust'."})
	return &part, nil
}

// checkReservations rejects a restore if a thick ZFS pool has given away the space that the volumes had reserved.
func checkReservations(w *model.World, e *model.TrashEntry) error {
	for _, k := range e.Disks {
		needKiB := map[string]int64{}
		for _, v := range k.Volumes {
			p, exists := w.Pools.Get(k.Node, v.Pool)
			st, isReported := w.PoolStatus.Get(k.Node, v.Pool)
			if !exists || !isReported || p.Kind != v1.ProviderKindZfs {
				continue
			}
			vd, _ := e.Definition.Volume(v.Number)
			needKiB[p.Name] += model.StorageKiB(&vd, &k.Resource, &v)
			if needKiB[p.Name] > st.FreeKiB {
				return refusal(e, v1.FailNotEnoughFreeSpace).
					Because("storage pool %s has %d KiB free, but %d KiB must be reserved",
						p.Location(), st.FreeKiB, needKiB[p.Name]).
					Fix("Extend the pool, or move or delete other volumes.")
			}
		}
	}
	return nil
}

// isOwner reports whether a resource group is the one from which an entry was deleted.
func isOwner(w *model.World, e *model.TrashEntry, group string) bool {
	g, exists := w.Groups.Get(group)
	if !exists || e.GroupUUID == "" || strings.EqualFold(group, model.DefaultGroup) {
		return strings.EqualFold(group, e.Definition.Group)
	}
	return g.UUID == e.GroupUUID
}

func refusal(e *model.TrashEntry, code v1.Code) *apierror.Error {
	return apierror.New(code, "Cannot restore resource '%s' from the trash.", e.Definition.Name)
}

// emptyDefinition returns the definition for the restored disks: a new definition, or the entry's own definition
// if only its replicas were deleted.
func emptyDefinition(tx *model.Tx, e *model.TrashEntry, in v1.TrashRestore) (*model.Definition, error) {
	old := &e.Definition
	spec := definition.Spec{Name: cmp.Or(in.ResourceName, old.Name), Group: cmp.Or(in.ResourceGroup, old.Group)}
	if d, exists := tx.Definitions.Get(spec.Name); exists {
		if isVacant(tx.World, d, old) && strings.EqualFold(spec.Group, d.Group) {
			return d, nil
		}
		if d.Deleting != nil {
			return nil, refusal(e, v1.FailExistsResourceDefinition).Because("'%s' is still being deleted", d.Name).
				Fix("Choose another name with --as, or wait; 'explain resource %s' shows what for.", d.Name)
		}
		return nil, refusal(e, v1.FailExistsResourceDefinition).Because("resource definition '%s' exists", d.Name).
			Fix("Choose another name with --as.")
	}
	if _, exists := tx.Groups.Get(spec.Group); !exists && !strings.EqualFold(spec.Group, model.DefaultGroup) {
		return nil, refusal(e, v1.FailNotFoundResourceGroup).Because("resource group '%s' does not exist", spec.Group).
			Fix("Create it, or choose another group with --resource-group.")
	}
	if in.ResourceGroup == "" && !isOwner(tx.World, e, spec.Group) {
		return nil, refusal(e, v1.FailNotFoundResourceGroup).
			Because("its resource group was deleted, and the new group '%s' may have another owner", spec.Group).
			Fix("Name the group that gets the data with --resource-group.")
	}
	if spec.Name == old.Name {
		spec.ExternalName = old.ExternalName
	}
	d, _, err := definition.Create(tx, spec)
	return d, err
}

// isVacant reports whether d is the definition old, with the same volumes and without replicas.
func isVacant(w *model.World, d, old *model.Definition) bool {
	isEmpty := d.Deleting == nil && d.Rollback == nil && len(slices.Collect(w.Resources.Under(d.Name))) == 0
	return isEmpty && slices.EqualFunc(d.Volumes, old.Volumes, func(a, b model.VolumeDefinition) bool {
		return a.UUID == b.UUID && a.SizeKiB == b.SizeKiB && a.Deleting == nil
	})
}

func restoredDefinition(tx *model.Tx, e *model.TrashEntry, d model.Definition) *model.Definition {
	old := &e.Definition
	d.Stack, d.Volumes, d.ReplicaCount = old.Stack, slices.Clone(old.Volumes), old.ReplicaCount
	if d.UUID != old.UUID {
		d.Props = maps.Clone(old.Props)
		// External files may start services, and only administrators may deploy them.
		maps.DeleteFunc(d.Props, func(key, _ string) bool { return strings.HasPrefix(key, "files/") })
		for i := range d.Volumes {
			d.Volumes[i].UUID, d.Volumes[i].Minor = tx.NewUUID(), -1
		}
		// Backups belong to the UUID.
		isTaken := slices.ContainsFunc(slices.Collect(tx.Definitions.All),
			func(o *model.Definition) bool { return o.UUID == old.UUID })
		if !isTaken && isOwner(tx.World, e, d.Group) {
			d.UUID = old.UUID
		}
	}
	d.CopiedFrom = old.CopiedFrom
	if old.Scrubs != nil {
		d.Scrubs = new(*old.Scrubs)
		d.Scrubs.Running, d.Scrubs.Overdue = nil, ""
	}
	d.DRBD = model.DRBDDefinition{PeerSlots: old.DRBD.PeerSlots, Transport: old.DRBD.Transport}
	for _, peer := range e.Peers {
		isRestored := func(k model.TrashDisk) bool { return k.DRBD != nil && k.DRBD.NodeID == peer.NodeID }
		if !slices.ContainsFunc(e.Disks, isRestored) {
			peer.Sequence, peer.SecondPass = tx.Now.UnixNano(), false
			d.DRBD.FormerPeers = append(d.DRBD.FormerPeers, peer)
		}
	}
	return &d
}

func restoreDisk(tx *model.Tx, d *model.Definition, r model.Resource, nodes []string) (*model.Definition, error) {
	r.Volumes = slices.Clone(r.Volumes)
	for i := range r.Volumes {
		v := &r.Volumes[i]
		// A deferred deletion has cleared Created.
		v.Created, v.Format = v.Created || r.Deleting != nil, false
	}
	r.Definition, r.Deleting, r.Toggle, r.ToggleTo = d.Name, nil, model.ToggleNone, model.Diskful
	r.Props = replica.WithProp(r.Props, replica.KeyMigrateFrom, "")
	if old := r.DRBD; old != nil {
		var err error
		d, err = drbdalloc.PrepareReplica(tx, d, &r,
			drbdalloc.Request{NodeID: &old.NodeID, PeerSlots: old.PeerSlots, AddedNodes: nodes})
		if err != nil {
			return nil, err
		}
		r.DRBD.Membership = old.Membership
		if old.Membership.Stage == model.StageDeletionDeferred {
			r.DRBD.Membership.Stage = model.StageMember
		}
	}
	tx.PutResource(&r)
	return d, nil
}
