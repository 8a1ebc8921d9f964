package doctor

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// outOfSyncFindings reports blocks that are marked out of sync between connected, UpToDate replicas.
func outOfSyncFindings(w *model.World, d *model.Definition) []v1.DoctorFinding {
	if known := w.KnownDifferences(d); len(known) > 0 {
		return []v1.DoctorFinding{{Kind: v1.DoctorOutOfSync, Nodes: []string{known[0].NodeA, known[0].NodeB},
			Message: "A scrub found that the replicas have different data. " + d.LastScrub().Correction,
			Advice:  []v1.DoctorAdvice{{Text: "To see the ranges, run:", Command: "holdfast scrub status " + d.Name}}}}
	}
	scrub := []v1.DoctorAdvice{{Text: "To compare and repair the replicas, run:",
		Command: "holdfast scrub start " + d.Name + " --wait"}}
	var out []v1.DoctorFinding
	if cause := d.Props[prop.KeySuspectData]; cause != "" {
		out = append(out, v1.DoctorFinding{Kind: v1.DoctorError, Nodes: []string{},
			Message: "All replicas may have the same damaged blocks: " + cause + ".",
			Advice: []v1.DoctorAdvice{{Text: "Once you have checked or restored the data, run:",
				Command: "holdfast resource-definition set-property " + d.Name + " " + prop.KeySuspectData}}})
	}
	for _, node := range d.UnverifiedNodes() {
		out = append(out, v1.DoctorFinding{Kind: v1.DoctorOutOfSync, Nodes: []string{node}, Advice: scrub,
			Message: "The replica on " + node + " may have missed writes that DRBD has not resynced."})
	}
	for _, m := range replica.OutOfSyncPairs(w, d.Name, (*model.World).Online) {
		f := v1.DoctorFinding{Kind: v1.DoctorOutOfSync, Nodes: []string{m.A.Node, m.B.Node}, OutOfSyncKiB: &m.KiB}
		volume := fmt.Sprintf("Volume %d on %s and %s", m.Volume, m.A.Node, m.B.Node)
		switch m.Marks {
		case link.MarksVerifying:
			f.Message = volume + " has blocks that are marked out of sync. Holdfast is comparing the replicas " +
				"and clears the marks if the data is equal."
		case link.MarksDiffer:
			f.Message, f.Advice = volume+" has different data according to an online verification.", scrub
		case link.MarksUnresolved:
			f.Message, f.Advice = volume+" has blocks that are marked out of sync, and has not been compared.", scrub
		}
		out = append(out, f)
	}
	return out
}
