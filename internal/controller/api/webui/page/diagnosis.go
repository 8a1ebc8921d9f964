package page

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Diagnosis is the doctor's diagnosis, prepared for display.
type Diagnosis struct {
	v1.Diagnosis
	// Conflict says in one sentence why the user must choose whose data to keep. It is empty if the replicas are not in
	// conflict.
	Conflict string
}

// BuildDiagnosis prepares a diagnosis for display.
func BuildDiagnosis(d v1.Diagnosis) *Diagnosis {
	out := &Diagnosis{Diagnosis: d}
	for _, conflict := range []struct{ kind, text string }{
		{v1.DoctorUnrelated, " have unrelated data"},
		{v1.DoctorSplitBrain, " were written to separately while they were disconnected"},
		{v1.DoctorPossibleSplitBrain, " may have been written to separately while they were disconnected"},
	} {
		var nodes []string
		for _, f := range d.Findings {
			if f.Kind == conflict.kind {
				nodes = append(nodes, f.Nodes...)
			}
		}
		if len(nodes) > 0 && len(d.Choices) > 0 {
			slices.Sort(nodes)
			out.Conflict = "The replicas on " + JoinWithAnd(slices.Compact(nodes)) + conflict.text +
				", so you must choose whose data to keep."
			break
		}
	}
	return out
}
