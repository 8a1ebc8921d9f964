package risk

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Report predicts the consequences of the failure of some nodes for all resources and the controllers.
func Report(w *model.World, nodes []string) v1.FailureReport {
	fails := func(node string) bool { return slices.Contains(nodes, node) }
	out, assessor := v1.FailureReport{Nodes: nodes, Resources: []v1.ResourceFailure{}}, NewAssessor(w)
	if survives, ok := ControllerSurvives(w, fails); ok {
		out.ControllerSurvives = &survives
	}
	for _, d := range definitionsOn(w, nodes) {
		l := Of(w, d)
		if !l.IsAffectedBy(fails) {
			continue
		}
		impact := l.Without(fails)
		tolerance, _ := assessor.Of(d)
		out.Resources = append(out.Resources, v1.ResourceFailure{Name: d.Name, Tolerates: tolerance.Level,
			Outcome: impact.Outcome, Replicas: impact.Replicas, Cause: impact.Cause,
			Interrupted: l.nodes(l.inUse & l.selectMembers(fails))})
	}
	for d := range w.Definitions.All {
		if s, node := soleSnapshot(w, d); s != nil && d.Deleting == nil && fails(node) {
			t := ofSoleSnapshot(s, node)
			out.Resources = append(out.Resources, v1.ResourceFailure{Name: d.Name, Tolerates: t.Level,
				Outcome: t.Impact.Outcome, Cause: t.Impact.Cause})
		}
	}
	order := []v1.FailureOutcome{v1.FailureNoData, v1.FailureNoQuorum, v1.FailureSurvived}
	slices.SortFunc(out.Resources, func(a, b v1.ResourceFailure) int {
		return cmp.Or(slices.Index(order, a.Outcome)-slices.Index(order, b.Outcome), cmp.Compare(a.Name, b.Name))
	})
	return out
}

func definitionsOn(w *model.World, nodes []string) (out []*model.Definition) {
	isListed := map[*model.Definition]bool{}
	for _, node := range nodes {
		for r := range w.ResourcesOn(node) {
			if d, ok := w.Definitions.Get(r.Definition); ok && d.Deleting == nil && !isListed[d] {
				out, isListed[d] = append(out, d), true
			}
		}
	}
	return out
}

// Tolerances lists what each resource tolerates, least first.
func Tolerances(w *model.World) v1.FailureReport {
	out, assessor := v1.FailureReport{Nodes: []string{}, Resources: []v1.ResourceFailure{}}, NewAssessor(w)
	for d := range w.Definitions.All {
		if t, ok := assessor.Of(d); ok && d.Deleting == nil {
			out.Resources = append(out.Resources,
				v1.ResourceFailure{Name: d.Name, Tolerates: t.Level, Cause: t.Cause()})
		}
	}
	order := []v1.Tolerance{v1.ToleratesNothing, v1.ToleratesNode, v1.ToleratesZone}
	slices.SortStableFunc(out.Resources, func(a, b v1.ResourceFailure) int {
		return slices.Index(order, a.Tolerates) - slices.Index(order, b.Tolerates)
	})
	return out
}

// Cause returns a clause that says why a resource does not tolerate more, or "".
func (t Tolerance) Cause() string {
	if t.IsStopped {
		return "it is not known to be usable even now"
	}
	var causes []string
	if t.Limit != "" {
		causes = append(causes, "without "+t.Limit+", "+t.Impact.Cause)
	}
	if t.MaySplit {
		causes = append(causes, "it needs no majority, so a network partition can cause a split brain")
	}
	return strings.Join(causes, "; ")
}
