package alerts

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// unsnapped finds resources whose automatic snapshots are not taken.
func (f *finder) unsnapped(d *model.Definition) {
	if d.Unsnapped == nil {
		return
	}
	f.add("unsnapped "+d.Unsnapped.Why, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertBackup, Severity: v1.AlertWarning, Message: "Automatic snapshots are not taken.", Cause: d.Unsnapped.Why,
			Correction: "Mend the cause; they go on by themselves.", Command: "linstor snapshot list", Since: d.Unsnapped.Since.UnixMilli()}
	})
}

// lostSnapshots finds those that have vanished from the storage of a node.
func (f *finder) lostSnapshots() {
	for s := range f.w.Snapshots.All {
		d, ok := f.w.Definitions.Get(s.Definition)
		if !ok || d.Deleting != nil {
			continue
		}
		for _, n := range s.Nodes {
			if !f.w.SnapshotLost(s, n) {
				continue
			}
			f.add("lost snapshot "+s.Name+" "+model.Key(n.Node), d.Name, func() v1.Alert {
				return v1.Alert{Kind: v1.AlertBackup, Severity: v1.AlertWarning, Node: n.Node, Message: "Snapshot " + s.Name + " has vanished from the storage of node " + n.Node + ".",
					Cause: "something other than Holdfast removed it, or its storage was replaced", Correction: "Bring the storage back, or delete what is lost of the snapshot.",
					Command: "linstor snapshot delete " + d.Name + " " + s.Name + " -n " + n.Node}
			})
		}
	}
}

// backups finds those that have failed, and nothing of their kind has succeeded since.
func (f *finder) backups() {
	newest := map[string]*model.Transfer{}
	for t := range f.w.Transfers.All {
		if t.Kind != model.TransferBackup && t.Kind != model.TransferVerify && t.Kind != model.TransferDrill || t.Ended == nil || t.Aborted {
			continue
		}
		key := model.Key(string(t.Kind), t.Remote, t.Definition)
		if old := newest[key]; old == nil || t.Begun.After(old.Begun) {
			newest[key] = t
		}
	}
	for key, t := range newest {
		if t.Problem == "" || t.FoundDamage {
			continue
		}
		need := v1.Alert{Kind: v1.AlertBackup, Severity: v1.AlertWarning, Message: "The last backup of " + t.Definition + " to " + t.Remote + " has failed.", Cause: t.Problem,
			Correction: "Mend the cause and make a new backup.", Command: "linstor backup create " + t.Remote + " " + t.Definition, Since: t.Begun.UnixMilli()}
		if replica.Unreplicated(f.w, t.Definition) != nil {
			need.Command += " --node " + cmp.Or(t.Wanted, "NODE")
		}
		if t.To != nil || t.Remote == model.LocalRemote {
			need.Command = "linstor backup list " + t.Remote
		}
		if t.Kind != model.TransferBackup {
			need.Message = "A backup of " + t.Definition + " at " + t.Remote + " could not be restored on trial, or read back."
			need.Command = "linstor backup list " + t.Remote
		}
		f.add("backup "+key, t.Definition, func() v1.Alert { return need })
	}
}

// failedSnapshots reports snapshots that a satellite cannot create or delete.
func (f *finder) failedSnapshots() {
	for st := range f.w.SnapshotStatus.All {
		p := st.Problem
		if st.Progress != model.ProgressFailed || p == nil || !f.w.Online(st.Node) {
			continue
		}
		if slices.ContainsFunc(st.Snapshots, func(r link.SnapshotReport) bool { return r.Lost }) {
			continue // See lostSnapshots.
		}
		f.add("failed snapshot "+st.Node+" "+p.Cause, st.Definition, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertFailed, Severity: v1.AlertWarning, Node: st.Node, Message: sentence(p.Message),
				Cause: p.Cause, Correction: p.Correction, Command: "linstor snapshot list -r " + st.Definition}
		})
	}
}
