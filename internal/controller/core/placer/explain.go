package placer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Report is a Result formatted for users and REST clients.
type Report struct {
	Resource string  `json:"resource,omitempty"`
	Class    string  `json:"class"`
	Wanted   int     `json:"wanted"`
	Deployed int     `json:"deployed"`
	Needed   int     `json:"needed"`
	Found    int     `json:"found"`
	Exact    bool    `json:"exact"`
	ScoreSum float64 `json:"score_sum"`
	Rows     []Row   `json:"rows"`
}

// Row is the decision for one pool.
type Row struct {
	NodeName     string          `json:"node_name"`
	StoragePool  string          `json:"storage_pool"`
	ProviderKind v1.ProviderKind `json:"provider_kind"`
	Decision     State           `json:"decision"`
	Code         Code            `json:"code"`
	// Score is absent for rejected pools.
	Score *float64 `json:"score,omitempty"`
	// UsableKiB is absent for diskless pools and pools of unknown capacity.
	UsableKiB *int64 `json:"usable_kib,omitempty"`
	Reason    string `json:"reason"`
}

// Explain formats a result: chosen pools first, then eligible pools by score, then rejected pools by node and
// name.
func Explain(r *Result) Report {
	out := Report{Resource: r.Resource, Class: "diskful", Wanted: r.Wanted, Deployed: r.Deployed,
		Needed: r.Needed, Found: len(r.Chosen), Exact: r.Exact, ScoreSum: r.ScoreSum,
		Rows: make([]Row, 0, len(r.Decisions))}
	if r.Diskless {
		out.Class = "diskless"
	}
	order := make([]*Decision, len(r.Decisions))
	for i := range r.Decisions {
		order[i] = &r.Decisions[i]
	}
	rank := map[State]int{Chosen: 0, Eligible: 1, Rejected: 2}
	slices.SortStableFunc(order, func(a, b *Decision) int {
		return cmp.Or(cmp.Compare(rank[a.State], rank[b.State]), cmp.Compare(b.Score, a.Score))
	})
	for _, v := range order {
		row := Row{NodeName: v.Node, StoragePool: v.Name, ProviderKind: v.Kind, Decision: v.State,
			Code: v.Code, Reason: v.Reason()}
		if v.State != Rejected {
			score := v.Score
			row.Score = &score
		}
		if v.CapacityKnown && !v.Diskless {
			usable := v.UsableKiB()
			row.UsableKiB = &usable
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}

// AlreadyDeployed returns the API response for a result that needs no additional replicas. ok is false if
// replicas are needed.
func (r *Result) AlreadyDeployed() (rc v1.ApiCallRc, ok bool) {
	if r.Needed > 0 {
		return v1.ApiCallRc{}, false
	}
	rc.RetCode = v1.WarnResourceAlreadyDeployed
	nodes := strings.Join(r.deployedOn, ", ")
	rc.Message = fmt.Sprintf("The place count of resource %s is already reached: %d wanted, %d deployed",
		r.Resource, r.Wanted, r.Deployed)
	if r.Needed < 0 {
		rc.Message = fmt.Sprintf("Resource %s has more replicas than wanted: %d wanted, %d deployed; "+
			"%d would have to be deleted from nodes: %s",
			r.Resource, r.Wanted, r.Deployed, -r.Needed, nodes)
		rc.Correction = "Delete the surplus replicas, or raise the place count."
	}
	if nodes != "" {
		rc.Details = "Deployed on: " + nodes
	}
	if r.Resource != "" {
		rc.ObjRefs = map[string]string{"RscDfn": r.Resource}
	}
	return rc, true
}
