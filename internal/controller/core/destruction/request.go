package destruction

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Approve returns an error if a request destroys protected data or what may be the last good replica. Otherwise, it
// records the transaction's destructions as requested. The caller has checked that the requester owns the resources.
func Approve(tx *model.Tx) error {
	if err := protection.Check(tx); err != nil {
		return err
	}
	for _, a := range find(tx) {
		if err := cmp.Or(checkOfflineUsers(tx.World, a), checkSubstitute(tx.World, a, nil)); err != nil {
			return err
		}
		if err := checkCancelable(tx, a); err != nil {
			return err
		}
		a.Reason = ""
		tx.RecordDestruction(a.Destruction)
	}
	return checkUnseenWrites(tx)
}

// Question asks a node for the present state of its replica.
type Question struct {
	Node string
	link.ObserveRequest
}

// Answers holds the responses of the nodes. A node that did not respond has a StorageProblem.
type Answers map[Question]link.Observation

// Questions returns what the online nodes must be asked before a request is committed, because their reports may be a
// minute old: whether the data is in use, and whether the disks that replace it work.
func Questions(tx *model.Tx) (out []Question) {
	for _, a := range find(tx) {
		if a.definition == nil || isIncomplete(tx.Base(), a.definition) {
			continue
		}
		for r := range tx.Resources.Under(a.Resource) {
			losesDevice := a.kind == kindResource || (r.Node == a.Node && r.Deleting != nil)
			isPeer := r.Node != a.Node && r.DRBD != nil && keepsDisk(r)
			if tx.Online(r.Node) && (losesDevice || isPeer) {
				out = append(out, questionFor(r, losesDevice))
			}
		}
	}
	return out
}

func questionFor(r *model.Resource, findUsers bool) Question {
	return Question{r.Node, link.ObserveRequest{Resource: r.Definition, FindUsers: findUsers}}
}

// Confirm returns an error if the answers to Questions show that a request destroys data that is in use, or the last
// good replica.
func Confirm(tx *model.Tx, answers Answers) error {
	for _, q := range Questions(tx) {
		if use := answers[q].Use; q.FindUsers && use != "" {
			return apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is in use.", q.Resource, q.Node).
				Because("%s", use).Fix(fixInUse).Ref("RscDfn", q.Resource).Ref("Node", q.Node)
		}
	}
	for _, a := range find(tx) {
		if err := checkSubstitute(tx.World, a, answers); err != nil {
			return err
		}
	}
	return nil
}

// checkSubstitute rejects the loss of a disk if there is evidence against a replica that would take its place, and no
// other replica does. Without such evidence, the removal waits for the peers; see membership.IsDeletionDeferred.
func checkSubstitute(w *model.World, a act, answers Answers) error {
	r := a.replica
	if r == nil || r.DRBD == nil || !replica.MayHaveData(w, r) {
		return nil
	}
	var causes []string
	for _, peer := range replica.Replicas(w, r.Definition) {
		isSource := slices.Contains(a.sources, peer.Node)
		if !keepsDisk(peer) || (a.kind == kindOverwrite && !isSource) {
			continue
		}
		doubt := replica.Doubt(w, r, peer)
		if isSource && !replica.HasLostStorage(w, peer) {
			doubt = "" // the sides are known to differ, and one of them has been chosen
		}
		if problem := answers[questionFor(peer, false)].StorageProblem; doubt == "" && problem != "" {
			doubt = "cannot confirm that its disk works (" + problem + ")"
		}
		isCurrent := replica.IsUpToDate(w, peer) && !replica.IsDisconnected(w, r.Definition, r.Node, peer.Node)
		if doubt != "" {
			causes = append(causes, "the replica on node '"+peer.Node+"' "+doubt)
		} else if isCurrent || isSource {
			return nil
		}
	}
	if len(causes) == 0 {
		return nil
	}
	fix := "Repair or replace the other replicas first; see 'explain resource %[1]s'. If a scrub has found " +
		"differences, choose the correct replica with 'scrub start %[1]s --keep NODE'."
	if r.RanAlone {
		fix = "Activate this replica and another one ('resource activate', or 'node restore' after an eviction), " +
			"and wait until 'resource list -r %s' shows both as UpToDate."
	}
	return apierror.New(v1.FailInUse, "The disk of resource '%s' on node '%s' may be its last good replica.",
		r.Definition, r.Node).Because("%s", strings.Join(causes, "; ")).Ref("RscDfn", r.Definition).
		Fix(fix+" To discard the data, delete the resource definition.", r.Definition)
}
