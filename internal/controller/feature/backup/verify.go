package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// verify makes a node read and check a backup, or run a restore test.
func verify(tx *model.Tx, r *route.Request, in *v1.BackupVerify) ([]v1.ApiCallRc, error) {
	rem, err := findS3Remote(tx.World, r.Param("remote"))
	if err != nil {
		return nil, err
	}
	b, err := selectBackup(r, in.LastBackup, in.RscName, "")
	if err != nil {
		return nil, err
	}
	if in.LastBackup == "" && !isOfCurrentResource(tx.World, b) {
		if err := checkSingleResource(rem.Name, r.Catalog.ForResource(b.Resource, "")); err != nil {
			return nil, err
		}
	}
	if reason := r.Catalog.RestoreProblem(b); reason != "" {
		return nil, notRestorableError(rem.Name, b, reason)
	}
	warnAboutDamage(tx, rem.Name, b, damageBeyondCheck(tx.World, rem, r.Catalog, b, in.Restore))
	t, err := startVerification(tx, rem.Name, b, in)
	if err != nil {
		return nil, err
	}
	r.Operation = t.ID
	action := "read back and checked"
	if in.Restore {
		action = "restored as a test"
	}
	return []v1.ApiCallRc{{
		RetCode: v1.Created,
		Message: "Backup '" + b.ID() + "' is being " + action + " by node '" + t.Node + "'.",
		Details: "See 'backup list " + rem.Name + "' for the result.",
		ObjRefs: map[string]string{"Remote": rem.Name, "RscDfn": b.Resource, "Node": t.Node},
	}}, nil
}

// damageBeyondCheck returns the known damage that remains even if a check passes, or nil. The check itself reports
// whether the other damage is still there.
func damageBeyondCheck(
	w *model.World, rem *model.Remote, c *backupmanifest.Catalog, b *backupmanifest.Backup, isRestoreTest bool,
) *model.Damage {
	d := damageOf(w, rem.Name, c, b)
	if d != nil && !isRestoreTest && (d.Kind == model.DamageFileSystem || d.Kind == model.DamageContent) {
		return d
	}
	chain, _ := c.Chain(b)
	return suspectedDamage(w, rem, chain)
}

// startVerification adds a transfer that verifies a backup or tests restoring it.
func startVerification(
	tx *model.Tx, rem string, b *backupmanifest.Backup, in *v1.BackupVerify,
) (*model.Transfer, error) {
	t := &model.Transfer{
		ID:         tx.NewUUID(),
		Kind:       model.TransferVerify,
		Remote:     rem,
		Definition: b.Resource,
		Backup:     b.ID(),
		Phase:      model.TransferRunning,
		Requested:  tx.Now,
		Started:    &tx.Now,
	}
	if in.Restore {
		t.Kind = model.TransferRestoreTest
		// The data becomes a snapshot of the definition, which that definition's owner can read.
		d, ok := tx.Definitions.Get(b.Resource)
		wasRestored := ok && slices.Contains(d.RestoredFrom, b.Manifest.Identity())
		if !wasRestored && !isOfCurrentResource(tx.World, b) {
			return nil, apierror.New(v1.FailNotFoundResourceDefinition, "Cannot run a restore test of backup '%s'.",
				b.ID()).
				Because("resource definition '%s' does not exist in this cluster, or is another resource", b.Resource).
				Fix("Restore it with 'backup restore', or omit --restore.")
		}
	}
	var firstErr error
	nodes := nodesByLoad(tx.World, in.NodeName)
	if i := slices.IndexFunc(nodes, func(n *model.Node) bool {
		return in.Restore && originalOn(tx.World, b, n.Name) != ""
	}); i > 0 {
		nodes = slices.Concat(nodes[i:i+1], nodes[:i], nodes[i+1:])
	}
	for _, n := range nodes {
		t.Node = n.Name
		err := error(nil)
		if in.Restore {
			t.OriginalUUID = originalOn(tx.World, b, n.Name)
			err = addScratchSnapshot(tx, t, b, n)
		}
		if err == nil {
			backingup.Start(tx, t)
			return t, nil
		}
		if firstErr == nil {
			firstErr = err
		}
	}
	if firstErr == nil {
		_, firstErr = findOnlineNode(tx.World, in.NodeName)
	}
	if firstErr == nil {
		firstErr = apierror.New(v1.FailNotConnected, "No node can read the backup.").Because("no node is online").
			Fix("See 'node list'.")
	}
	return nil, firstErr
}

// nodesByLoad returns the nodes that can work on a backup, least busy first.
func nodesByLoad(w *model.World, requested string) []*model.Node {
	var out []*model.Node
	for n := range w.Nodes.All {
		eligible := n.Type.HasSatellite() && !n.Type.IsSpecial() && n.Deleting == nil
		matches := requested == "" || model.Key(requested) == model.Key(n.Name)
		if eligible && w.Online(n.Name) && matches {
			out = append(out, n)
		}
	}
	slices.SortStableFunc(out, func(a, b *model.Node) int {
		return countRunningOnNode(w, a.Name) - countRunningOnNode(w, b.Name)
	})
	return out
}

// addScratchSnapshot creates the temporary snapshot into which a restore test downloads. It is deleted when
// the test ends.
func addScratchSnapshot(tx *model.Tx, t *model.Transfer, b *backupmanifest.Backup, n *model.Node) error {
	s := &model.SnapshotDefinition{
		Definition: b.Resource,
		Name:       snapshotting.FreeName(tx.World, b.Resource, "verify-"+snapshotting.Timestamp(tx.Now)),
		UUID:       tx.NewUUID(),
	}
	if err := populateSnapshot(tx, s, b, n, &v1.BackupRestore{}, sourceKeys{}); err != nil {
		return err
	}
	snapshotting.AddIncoming(tx, s)
	t.Snapshot, t.SnapshotUUID, t.OwnsSnapshot = s.Name, s.UUID, true
	return nil
}

// StartRestoreTest starts a scheduled restore test of the newest backup of a resource.
func StartRestoreTest(tx *model.Tx, run schedule.Run, c *backupmanifest.Catalog) error {
	schedule.RecordRestoreTest(tx, run)
	for _, b := range slices.Backward(c.ForResource(run.Definition, "")) {
		if !isOfCurrentResource(tx.World, b) {
			continue
		}
		if reason := c.RestoreProblem(b); reason != "" {
			return notRestorableError(run.Remote, b, reason)
		}
		_, err := startVerification(tx, run.Remote, b, &v1.BackupVerify{Restore: true})
		return err
	}
	if last := LastSuccessful(tx.World, run.Definition, run.Remote); last != nil && last.Ended.Before(c.ListedAt) {
		return apierror.New(v1.FailNotFoundBackup, "Backup '%s' has disappeared from remote '%s'.",
			last.Backup, run.Remote).Fix("Check the bucket's lifecycle rules, and create a new backup.")
	}
	return nil
}

// RecordMissedRestoreTest records that a restore test failed to start, which needs the same attention as a
// failed test.
func RecordMissedRestoreTest(tx *model.Tx, run schedule.Run, reason string) {
	if _, ok := tx.Definitions.Get(run.Definition); !ok {
		return
	}
	schedule.RecordRestoreTest(tx, run)
	recordMissed(tx, &model.Transfer{
		ID:         tx.NewUUID(),
		Kind:       model.TransferRestoreTest,
		Remote:     run.Remote,
		Definition: run.Definition,
		Requested:  tx.Now,
		Problem:    reason,
	})
}

// RestoreTestMustWait reports whether too many restore tests use a remote. Each uses scratch space and
// bandwidth.
func RestoreTestMustWait(w *model.World, rem string) bool {
	return len(slices.DeleteFunc(allTransfers(w), func(t *model.Transfer) bool {
		return t.Kind != model.TransferRestoreTest || !t.Active() || model.Key(t.Remote) != model.Key(rem)
	})) >= defaultMaxTransfers
}

// FinishVerification records that a backup is valid. The scratch snapshot of a restore test is then deleted.
func FinishVerification(tx *model.Tx, t *model.Transfer, rep link.ShipReport) {
	next := *t
	next.Bytes = rep.TransferredKiB * 1024
	next.ContentMatches = len(rep.Volumes) > 0
	for _, v := range rep.Volumes {
		next.ContentMatches = next.ContentMatches && v.Digest != ""
		if v.FileSystem != "" {
			next.FileSystem = v.FileSystem
		}
	}
	if t.Kind == model.TransferRestoreTest {
		next.Phase = model.TransferCleaning
		tx.PutTransfer(&next)
		return
	}
	markDone(tx, &next)
}
