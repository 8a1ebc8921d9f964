package sim_test

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// hasOperations reports whether a seed includes snapshots, rollbacks, clones and backups.
func hasOperations(seed uint64) bool { return *withOperations || seed%5 == 3 }

// longRunningOps returns the generators of the requests that start or cancel operations. Clones have names of
// their own, which the ledger does not track.
func (s *simulation) longRunningOps() []weightedOp {
	definition := func() string { return "/v1/resource-definitions/" + s.randomName() }
	name := func(prefix string) string { return fmt.Sprint(prefix, s.rnd.IntN(2)) }
	return []weightedOp{
		{40, func() op { return op{"POST", definition() + "/snapshots", v1.Snapshot{Name: name("s")}, nil, nil} }},
		{10, func() op { return op{"DELETE", definition() + "/snapshots/" + name("s"), nil, nil, nil} }},
		{20, func() op {
			pool := []string{"", "", "pool", "pool2"}[s.rnd.IntN(4)] // another pool needs a copy
			in := v1.ResourceDefinitionCloneRequest{Name: name("c"), Node: s.sourceNode(), StoragePool: pool}
			if s.rnd.IntN(2) == 0 {
				in.TargetNodes = []string{s.randomNode()}
			}
			return op{"POST", definition() + "/clone", in, nil, nil}
		}},
		{6, func() op { return op{"DELETE", "/v1/resource-definitions/" + name("c"), nil, nil, nil} }},
		{15, func() op {
			return op{"POST", "/v1/remotes/s3r/backups",
				v1.BackupCreate{RscName: s.randomName(), NodeName: s.sourceNode()}, nil, nil}
		}},
		{40, s.rollBack}, {12, s.cancelOperation},
	}
}

// sourceNode returns the node that an unreplicated resource is read from.
func (s *simulation) sourceNode() string {
	if s.replicated {
		return ""
	}
	return s.randomNode()
}

func (s *simulation) rollBack() op {
	n, snapshot := s.randomName(), "s0"
	for existing := range s.watcher.world().Snapshots.All {
		if strings.HasPrefix(existing.Definition, "c") || s.rnd.IntN(2) == 0 {
			continue
		}
		n, snapshot = existing.Definition, existing.Name
	}
	return op{"POST", "/v1/resource-definitions/" + n + "/snapshot-rollback/" + snapshot, nil, nil,
		[]string{ledgerKey("res", n, "*"), ledgerKey("size", n, "*")}}
}

func (s *simulation) cancelOperation() op {
	id := "none"
	for o := range s.watcher.world().Operations.All {
		if o.Running() {
			id = o.ID
		}
	}
	return op{"POST", "/v1/operations/" + id + "/cancel", nil, nil, nil}
}

func (s *simulation) createRemote() {
	if !s.encrypted {
		s.call(op{method: "POST", path: passphrasePath, body: v1.PassPhraseCreate{NewPassphrase: passphrase}})
	}
	s.call(op{method: "POST", path: "/v1/remotes/s3", body: v1.S3Remote{RemoteName: "s3r", Endpoint: "http://s3",
		Bucket: "b", Region: "r", AccessKey: "a", SecretKey: "s"}})
}

// checkOperations checks that a result is true at the moment at which it is stored, and never changes.
func (w *watcher) checkOperations(old, now *model.World, mayHaveGap bool) {
	for before := range old.Operations.All {
		after, ok := now.Operations.Get(before.ID)
		switch {
		case !ok || (!before.Running() && after.State() != before.State()):
			w.s.fail("the result of the %s of %s has changed or vanished", before.Kind, before.Subject)
		case before.Running() && !after.Running():
			w.s.counts.inc(fmt.Sprintf("%s %s", after.Kind, after.State()), 1)
			w.s.journal.logf("the %s of %s has ended: %s %+v", after.Kind, after.Subject, after.State(), after.Problem)
			succeeded := after.State() == v1.OperationSucceeded
			switch {
			case after.Kind == "gateway":
				w.s.checkTargetResult(now, after)
			case mayHaveGap:
			case movesReplicas(after) && (!succeeded || hasMovedAll(now, after)):
			case movesReplicas(after) || succeeded != tookEffect(old, now, after):
				w.s.fail("the %s of %s is shown as %s, which is not true", after.Kind, after.Subject, after.State())
			}
		}
	}
	for s := range old.Snapshots.All {
		for _, n := range s.Nodes {
			if _, exists := now.Nodes.Get(n.Node); !exists {
				for _, d := range n.Devices {
					w.lost[d.UUID] = true
				}
			}
		}
	}
	for d := range now.Definitions.All {
		if d.Rollback != nil && d.Deleting != nil {
			// The data tracker cannot follow a rollback; TestFaults in package runtime checks its data.
			for _, v := range d.Volumes {
				w.s.data.abandon(v.UUID)
			}
		}
	}
}

// movesReplicas reports whether an operation adds or removes replicas. It may be canceled after any of its moves.
func movesReplicas(o *model.Operation) bool {
	return slices.Contains([]string{"evacuation", "eviction", "adjustment", "auto-diskful"}, o.Kind)
}

// hasMovedAll reports whether an operation has no moves left, and an evacuated node no replicas.
func hasMovedAll(w *model.World, o *model.Operation) bool {
	for d := range w.Definitions.All {
		_, remains := w.Resources.Get(d.Name, o.Subject)
		hasPlan := d.Moves != nil && d.Moves.Operation == o.ID
		if hasPlan || (remains && o.Kind == "evacuation") {
			return false
		}
	}
	return true
}

// waitsForUser reports whether the operation of a node is blocked, and says why. The replicas are checked separately.
func waitsForUser(w *model.World, o *model.Operation) bool {
	return movesReplicas(o) && strings.Contains(status.Operation(w, o, nil).Phase, " is blocked: ")
}

// tookEffect reports whether the state shows the result of an operation that has ended between two Worlds.
func tookEffect(old, now *model.World, o *model.Operation) bool {
	switch o.Kind {
	case "snapshot":
		_, name, _ := strings.Cut(o.Subject, " as ")
		s, ok := now.Snapshots.Get(o.Resources[0], name)
		return ok && s.Deleting == nil && s.Group == ""
	case "clone":
		d, ok := now.Definitions.Get(o.Resources[1])
		return ok && d.Deleting == nil && !d.Clone.Failed
	case "snapshot-move":
		words := strings.Fields(o.Subject) // NAME of RESOURCE from NODE to NODE
		s, ok := now.Snapshots.Get(o.Resources[0], words[0])
		if !ok {
			return false
		}
		from, remains := s.OnNode(words[4])
		to, _ := s.OnNode(words[6])
		hasLeft := !remains || from.Deleting != nil
		return hasLeft && to.Created != nil && to.Deleting == nil
	case "rollback":
		d, ok := old.Definitions.Get(o.Resources[0])
		if !ok || d.Rollback == nil || d.Rollback.Operation != o.ID {
			return false
		}
		return o.Subject == d.Name+" to "+d.Rollback.Snapshot && len(d.Rollback.RestoredUUIDs) > 0 && o.Problem == nil
	}
	t, ok := now.Transfers.Get(o.Resources[0], o.ID)
	return ok && !t.Active() && t.Problem == ""
}

// pendingOperations lists the operations and the snapshots that have not reached their final state.
func (s *simulation) pendingOperations(w *model.World) (out []string) {
	out = s.pendingTargets(w)
	for o := range w.Operations.All {
		if o.Running() && !waitsForUser(w, o) && !s.anyReplicaHasNameConflict(w, o.Resources[len(o.Resources)-1]) {
			out = append(out, fmt.Sprintf("the %s of %s is running: %s", o.Kind, o.Subject,
				status.Operation(w, o, nil).Phase))
		}
	}
	for snapshot := range w.Snapshots.All {
		losesPart := slices.ContainsFunc(snapshot.Nodes, func(n model.SnapshotNode) bool { return n.Deleting != nil })
		if snapshot.Group != "" || snapshot.Deleting != nil || losesPart {
			out = append(out, fmt.Sprintf("snapshot %s of %s is being taken or deleted: %+v",
				snapshot.Name, snapshot.Definition, snapshot.Nodes))
		}
	}
	return out
}

// snapshotDevices returns the snapshots that must exist on a node, by the UUID of their devices.
func snapshotDevices(w *model.World, node string) map[string]*model.SnapshotDefinition {
	out := map[string]*model.SnapshotDefinition{}
	for s := range w.Snapshots.All {
		n, _ := s.OnNode(node)
		for _, d := range n.Devices {
			out[d.UUID] = s
		}
	}
	return out
}
