package repair

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// outOfSyncFindings reports blocks that are marked out of sync between connected, UpToDate replicas.
func outOfSyncFindings(w *model.World, d *model.Definition) []v1.DoctorFinding {
	if known := w.KnownDifferences(d); len(known) > 0 {
		// Unlike the commands below, a repair by a scrub takes snapshots first.
		return []v1.DoctorFinding{{Kind: v1.DoctorOutOfSync, Nodes: []string{known[0].NodeA, known[0].NodeB},
			Message: "A scrub found that the replicas have different data. " + d.LastScrub().Correction,
			Advice:  []v1.DoctorAdvice{{Text: "To see the ranges, run:", Command: "holdfast scrub status " + d.Name}}}}
	}
	var out []v1.DoctorFinding
	for _, m := range replica.OutOfSyncPairs(w, d.Name, (*model.World).Online) {
		if m.A.DRBD == nil || m.B.DRBD == nil {
			continue
		}
		f := v1.DoctorFinding{Kind: v1.DoctorOutOfSync, Nodes: []string{m.A.Node, m.B.Node}, OutOfSyncKiB: &m.KiB}
		volume := fmt.Sprintf("Volume %d on %s and %s", m.Volume, m.A.Node, m.B.Node)
		choices := []v1.DoctorAdvice{keepDataAdvice(d, m.A, m.B, m.Volume), keepDataAdvice(d, m.B, m.A, m.Volume)}
		switch m.Marks {
		case link.MarksVerifying:
			f.Message = volume + " has blocks that are marked out of sync. Holdfast is comparing the replicas " +
				"and clears the marks if the data is equal."
		case link.MarksDiffer:
			f.Message, f.Advice = volume+" has different data according to an online verification. "+
				"DRBD cannot determine "+
				"which replica is correct: check both nodes for disk errors, or verify both against a third replica.",
				choices
		case link.MarksUnresolved:
			f.Message = volume + " has blocks that are marked out of sync, and Holdfast could not verify or clear them."
			f.Advice = append([]v1.DoctorAdvice{{
				Node: m.A.Node,
				Text: "Compare the replicas on " + m.A.Node + "; this requires DrbdOptions/Net/verify-alg. " +
					"If dmesg then shows no line 'Out of sync: start=', the data is equal, and either of the " +
					"following commands is safe.",
				Command: fmt.Sprintf("drbdsetup verify %s %d %d --start=0", d.Name, m.B.DRBD.NodeID, m.Volume),
			}}, choices...)
		}
		out = append(out, f)
	}
	return out
}

// keepDataAdvice returns the advice to overwrite the marked blocks of target with those of source.
func keepDataAdvice(d *model.Definition, source, target *model.Resource, volume int) v1.DoctorAdvice {
	return v1.DoctorAdvice{
		Node: source.Node,
		Text: fmt.Sprintf("To keep the data of %s, stop using the volume on %s and run on %[1]s:",
			source.Node, target.Node),
		Command: fmt.Sprintf("drbdsetup invalidate-remote %s %d %d --reset-bitmap=no",
			d.Name, target.DRBD.NodeID, volume),
	}
}
