package backup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	glob "path"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// restoreAll queues the restores of many resources. In a disaster, a resource that cannot be restored must not hold
// up the others, so it only makes the operation fail at its end.
func restoreAll(tx *model.Tx, r *route.Request, in *v1.BackupRestoreAll) ([]v1.ApiCallRc, error) {
	rem, err := findS3Remote(tx.World, r.Param("remote"))
	if err != nil {
		return nil, err
	}
	b := batch{tx: tx, r: r, in: in, id: tx.NewUUID(), remote: rem.Name, unlocked: sourceKeys{},
		plannedKiB: map[model.Location]int64{}}
	if b.before, err = parseTime("field 'before'", in.Before); err != nil {
		return nil, err
	}
	names, err := b.selectResources()
	if err != nil {
		return nil, err
	}
	var started, failed []string
	var firstErr error
	for _, name := range names {
		if hasReplicas(tx.World, name) && checkSettled(tx.World, name) == nil {
			b.note(v1.InfoNoop, "Resource '%s' already exists, and is skipped.", name)
		} else if err := b.add(name); err != nil {
			rc := *operation.ProblemOf(err)
			rc.RetCode, rc.Message = v1.MaskWarn, "Resource '"+name+"' is not restored. "+rc.Message
			b.notes, failed, firstErr = append(b.notes, rc), append(failed, name), cmp.Or(firstErr, err)
		} else {
			started = append(started, name)
		}
	}
	if len(started) == 0 {
		return b.notes, firstErr
	}
	r.Operation = b.id
	backingup.StartBatch(tx, b.id, rem.Name, len(started), failed)
	for _, rc := range b.notes {
		if rc.RetCode.IsWarning() {
			backingup.Warn(tx, b.id, rc)
		}
	}
	message := fmt.Sprintf("Restore of %d of %d resources from remote '%s' started.",
		len(started), len(names), rem.Name)
	return append([]v1.ApiCallRc{{RetCode: v1.Created, Message: message}}, b.notes...), nil
}

// checkSettled fails for a resource that exists, but does not have its data. Skipping it would suggest that it has.
func checkSettled(w *model.World, name string) error {
	d, exists := w.Definitions.Get(name)
	if !exists {
		return nil
	}
	refusal := apierror.New(v1.FailInUse, "Resource '%s' exists, but has not been restored.", d.Name).
		Fix("Wait for that to end (see 'operation list'), and repeat the command.")
	for t := range w.Transfers.Under(name) {
		if t.Kind == model.TransferRestore && t.Active() {
			return refusal.Because("an earlier restore is still running or being undone")
		}
	}
	switch {
	case d.Deleting != nil:
		return refusal.Because("it is still being deleted")
	case !hasReplicas(w, name):
		return refusal.Because("it has no replicas").Fix("Delete its definition, and repeat the command.")
	}
	return nil
}

// batch is the state of a request to restore many resources.
type batch struct {
	tx         *model.Tx
	r          *route.Request
	in         *v1.BackupRestoreAll
	id, remote string
	before     time.Time
	unlocked   sourceKeys
	// plannedKiB is the space that the queued downloads will take. The key of a node's total has no pool.
	plannedKiB map[model.Location]int64
	notes      []v1.ApiCallRc
}

func (b *batch) note(code v1.Code, format string, args ...any) {
	b.notes = append(b.notes, v1.ApiCallRc{RetCode: code, Message: fmt.Sprintf(format, args...),
		ObjRefs: map[string]string{v1.RefPlanDetail: "true"}})
}

func (b *batch) isTooNew(backup *backupmanifest.Backup) bool {
	return !b.before.IsZero() && backup.Manifest.DataTime() > b.before.UnixMilli()
}

func (b *batch) isSelectedGroup(group string) bool {
	return len(b.in.ResourceGroups) == 0 || slices.ContainsFunc(b.in.ResourceGroups, func(pattern string) bool {
		ok, _ := glob.Match(model.Key(pattern), model.Key(group))
		return ok
	})
}

// selectResources applies the filters. A filter that matches nothing is an error, because it is probably misspelled.
func (b *batch) selectResources() ([]string, error) {
	groups := map[string]string{}
	for id := range b.r.Catalog.Unreadable {
		groups[nameOf(id).Resource] = ""
	}
	seen := map[string]bool{}
	for _, backup := range slices.Backward(b.r.Catalog.Backups) {
		id := model.Key(backup.Resource, backup.Manifest.Identity())
		if b.isTooNew(&backup) || seen[id] {
			continue
		}
		seen[id] = true
		group := backup.Manifest.Extended().Placement.Group
		if groups[backup.Resource] == "" || b.isSelectedGroup(group) {
			groups[backup.Resource] = group
		}
	}
	unused := slices.Concat(b.in.Resources, b.in.ResourceGroups)
	matches := func(patterns []string, name string) bool {
		found := len(patterns) == 0
		for _, pattern := range patterns {
			if ok, _ := glob.Match(model.Key(pattern), model.Key(name)); ok {
				found, unused = true, slices.DeleteFunc(unused, func(p string) bool { return p == pattern })
			}
		}
		return found
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(groups)), func(name string) bool {
		isInGroup := matches(b.in.ResourceGroups, groups[name])
		hasName := matches(b.in.Resources, name)
		if hasName && !isInGroup && groups[name] == "" {
			b.note(v1.MaskWarn, "Resource '%s' is skipped, because its resource group is unknown.", name)
		}
		return !hasName || !isInGroup
	})
	refusal := apierror.New(v1.FailNotFoundBackup, "Remote '%s' has no such backups.", b.remote).
		Fix("Check the filters and the remote's prefix; see 'backup list %s'.", b.remote)
	switch {
	case len(unused) > 0:
		return nil, refusal.Because("nothing matches %q in field 'resources' or 'resource_groups'", unused[0])
	case len(names) == 0:
		return nil, refusal.Because("it is empty, or the filters exclude everything; unreadable backups: %d",
			len(b.r.Catalog.Unreadable))
	}
	return names, nil
}

// choose returns the newest backup of a resource that can be restored.
func (b *batch) choose(name string) (*backupmanifest.Backup, error) {
	c := b.r.Catalog
	all := slices.DeleteFunc(c.ForResource(name, ""), b.isTooNew)
	// The filter for groups selects among the resources that have had the name.
	groups := map[string]string{}
	for _, backup := range all {
		groups[backup.Manifest.Identity()] = backup.Manifest.Extended().Placement.Group
	}
	all = slices.DeleteFunc(all, func(o *backupmanifest.Backup) bool {
		return !b.isSelectedGroup(groups[o.Manifest.Identity()])
	})
	if err := checkSingleResource(b.remote, all); err != nil {
		return nil, err
	}
	problem := unreadableError(b.r, "", name)
	for _, backup := range slices.Backward(all) {
		if shown := renderBackup(c, backup, damageOf(b.tx.World, b.remote, c, backup)); !shown.Restorable {
			problem = cmp.Or[error](problem, notRestorableError(b.remote, backup, shown.FailMessages).
				Fix("If you have repaired it, run 'backup verify %s --id %s'.", b.remote, backup.ID()))
			continue
		}
		if problem != nil {
			b.note(v1.MaskWarn, "Resource '%s' is restored from an older backup. %v", name, problem)
		}
		warnAboutDamage(b.tx, b.remote, backup, damageOf(b.tx.World, b.remote, c, backup))
		return backup, checkSingleDisk(b.remote, backup, all)
	}
	return nil, cmp.Or(problem, errors.New("none of its backups before that time can be read"))
}

// add queues the download of a resource on the suitable node that has the least to download.
func (b *batch) add(name string) error {
	backup, err := b.choose(name)
	if err := cmp.Or(checkSettled(b.tx.World, name), err); err != nil {
		return err
	}
	nodes := nodesByLoad(b.tx.World, "")
	slices.SortStableFunc(nodes, func(x, y *model.Node) int {
		return cmp.Compare(b.plannedKiB[model.Location{Node: x.Name}], b.plannedKiB[model.Location{Node: y.Name}])
	})
	for _, n := range nodes {
		w := b.tx.World
		if replica.IsNodeVacating(w, n.Name) || w.InMaintenance(n.Name) || maxTransfersOnNode(w, n.Name) == 0 {
			continue
		}
		if refusal := b.queue(b.tx.Trial(), backup, n.Name, maps.Clone(b.plannedKiB)); refusal != nil {
			err = cmp.Or(err, refusal)
			continue
		}
		b.note(v1.MaskInfo, "Restoring backup '%s' on node '%s'.", backup.ID(), n.Name)
		return b.queue(b.tx, backup, n.Name, b.plannedKiB)
	}
	return cmp.Or[error](err, apierror.New(v1.FailNotConnected, "No node can download the backup.").
		Because("no node is online and in service").Fix("See 'node list'."))
}

func (b *batch) queue(
	tx *model.Tx, backup *backupmanifest.Backup, node string, planned map[model.Location]int64,
) error {
	t := &model.Transfer{ID: tx.NewUUID(), Remote: b.remote, Phase: model.TransferQueued, Batch: b.id}
	in := v1.BackupRestore{TargetRscName: backup.Resource, NodeName: node, StorPoolMap: b.in.StorPoolMap,
		Passphrase: b.in.Passphrase, DstRscGrp: b.in.DstRscGrp}
	if _, err := startRestore(tx, in, backup, t, b.unlocked); err != nil {
		return err
	}
	s, _ := tx.Snapshots.Get(t.Definition, t.Snapshot)
	neededKiB := map[string]int64{}
	for _, device := range s.Nodes[0].Devices {
		storage, _ := backup.Manifest.StorageVolume(device.Number)
		at := model.Location{Node: node, Pool: device.Pool}
		planned[at] += storage.SnapshotAllocated
		planned[model.Location{Node: node}] += max(storage.SnapshotAllocated, 1)
		neededKiB[at.Pool] = planned[at]
	}
	return checkSpace(tx.World, node, neededKiB)
}
