package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// verify has a node read a backup back, or restore it on trial.
func verify(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.BackupVerify)
	rem, err := bucket(tx.World, r)
	if err != nil {
		return nil, err
	}
	b, err := chosen(r, in.LastBackup, in.RscName, "")
	if err != nil {
		return nil, err
	}
	if why := r.Catalogue.RestoreProblem(b); why != "" {
		return nil, broken(rem.Name, b, why)
	}
	t, err := prove(tx, rem.Name, b, in)
	if err != nil {
		return nil, err
	}
	what := "read back and checked"
	if in.Restore {
		what = "restored on trial"
	}
	return []v1.ApiCallRc{{RetCode: v1.Created, Message: "Backup '" + b.ID() + "' is being " + what + " by node '" + t.Node + "'.",
		Details: "See 'backup list " + rem.Name + "' for what comes of it.", ObjRefs: map[string]string{"Remote": rem.Name, "RscDfn": b.Resource, "Node": t.Node}}}, nil
}

// prove stores what a node has to do to show that a backup is good.
func prove(tx *model.Tx, rem string, b *backupmanifest.Backup, in *v1.BackupVerify) (*model.Transfer, error) {
	t := &model.Transfer{ID: tx.NewUUID(), Kind: model.TransferVerify, Remote: rem, Definition: b.Resource, Backup: b.ID(), Phase: model.TransferRunning, Requested: tx.Now, Started: &tx.Now}
	if in.Restore {
		t.Kind = model.TransferRestoreTest
		if _, ok := tx.Definitions.Get(b.Resource); !ok {
			return nil, apierror.New(v1.FailNotFoundResourceDefinition, "Backup '%s' cannot be restored on trial.", b.ID()).
				Because("resource definition '%s' is not in this cluster", b.Resource).Fix("Restore it with 'backup restore', or leave --restore out.")
		}
	}
	var first error
	for _, n := range idlest(tx.World, in.NodeName) {
		t.Node = n.Name
		err := error(nil)
		if in.Restore {
			err = scratch(tx, t, b, n)
		}
		if err == nil {
			tx.PutTransfer(t)
			return t, nil
		}
		if first == nil {
			first = err
		}
	}
	if first == nil {
		_, first = onlineNode(tx.World, in.NodeName)
	}
	if first == nil {
		first = apierror.New(v1.FailNotConnected, "No node can read the backup.").Because("none is online").Fix("See 'node list'.")
	}
	return nil, first
}

// idlest are the nodes that can work on a backup, those with the least to do first.
func idlest(w *model.World, wanted string) []*model.Node {
	var out []*model.Node
	for n := range w.Nodes.All {
		if n.Type.HasSatellite() && !n.Type.Special() && n.Deleting == nil && w.Online(n.Name) && (wanted == "" || model.Key(wanted) == model.Key(n.Name)) {
			out = append(out, n)
		}
	}
	slices.SortStableFunc(out, func(a, b *model.Node) int { return moving(w, a.Name) - moving(w, b.Name) })
	return out
}

// scratch makes the snapshot that a drill fetches; it is removed when that has ended.
func scratch(tx *model.Tx, t *model.Transfer, b *backupmanifest.Backup, n *model.Node) error {
	s := &model.SnapshotDefinition{Definition: b.Resource, Name: snapshotting.FreeName(tx.World, b.Resource, "verify-"+snapshotting.Timestamp(tx.Now)), UUID: tx.NewUUID()}
	if err := contents(tx, s, b, n, &v1.BackupRestore{}); err != nil {
		return err
	}
	snapshotting.AddIncoming(tx, s)
	t.Snapshot, t.SnapshotUUID, t.OwnsSnapshot = s.Name, s.UUID, true
	return nil
}

// Drill restores the newest backup of a resource on trial, as its schedule wants.
func Drill(tx *model.Tx, run schedule.Run, c *backupmanifest.Catalog) error {
	schedule.Drilled(tx, run)
	for _, b := range slices.Backward(c.ForResource(run.Definition, "")) {
		if b.Manifest.Cluster != tx.Props()["Cluster/LocalID"] {
			continue
		}
		if why := c.RestoreProblem(b); why != "" {
			return broken(run.Remote, b, why)
		}
		_, err := prove(tx, run.Remote, b, &v1.BackupVerify{Restore: true})
		return err
	}
	if last := Last(tx.World, run.Definition, run.Remote); last != nil && last.Ended.Before(c.Listed) {
		return apierror.New(v1.FailNotFoundBackup, "Backup '%s' has vanished from remote '%s'.", last.Backup, run.Remote).Fix("Check the bucket's lifecycle rules, and make a new backup.")
	}
	return nil
}

// MissedDrill notes that a drill could not even begin, which needs somebody as much as a drill that failed.
func MissedDrill(tx *model.Tx, run schedule.Run, why string) {
	if _, ok := tx.Definitions.Get(run.Definition); !ok {
		return
	}
	schedule.Drilled(tx, run)
	end(tx, &model.Transfer{ID: tx.NewUUID(), Kind: model.TransferRestoreTest, Remote: run.Remote, Definition: run.Definition, Requested: tx.Now, Problem: why})
}

// DrillWaits tells whether a drill has to wait for its turn: each takes scratch space and bandwidth.
func DrillWaits(w *model.World) bool {
	return len(slices.DeleteFunc(all(w), func(t *model.Transfer) bool { return t.Kind != model.TransferRestoreTest || !t.Active() })) >= defaultLimit
}

// Proven notes that a backup is good. What was restored on trial is removed.
func Proven(tx *model.Tx, t *model.Transfer, rep link.ShipReport) {
	next := *t
	next.Bytes = rep.TransferredKiB * 1024
	for _, v := range rep.Volumes {
		if v.FileSystem != "" {
			next.FileSystem = v.FileSystem
		}
	}
	if t.Kind == model.TransferRestoreTest {
		next.Phase = model.TransferCleaning
		tx.PutTransfer(&next)
		return
	}
	end(tx, &next)
}
