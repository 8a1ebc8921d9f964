package satlink

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkRecovered rejects a session with a node that has the resources of another cluster. This controller's first
// set would make the node forget them, and stop their gateway targets.
func (s *session) checkRecovered(ctx context.Context, w wire.Welcome) error {
	if err := s.checkMerged(ctx, w); err != nil {
		return err
	}
	if slices.Contains([]string{"", s.m.cfg.Cluster, s.node.RecoveredFrom}, w.RecordCluster) {
		return nil
	}
	return rejectionError(model.ConnOtherController,
		apierror.New(v1.FailNotConnected, "The node is waiting for recovery, and nothing is changed on it.").
			Because("it has resources of a former cluster").
			Fix("Add the other nodes of that cluster and run 'holdfast recover'. To use the node without those "+
				"resources, run 'holdfast recover --skip-nodes %s --confirm'.", s.node.Name))
}

// checkMerged rejects a session with a node whose records may be newer than a restored database.
func (s *session) checkMerged(ctx context.Context, w wire.Welcome) error {
	world := s.m.cfg.Engine.World()
	n, ok := world.Nodes.Get(s.node.Name)
	if !ok {
		return nil
	}
	seen, isSigned := parseStamp(world.ClusterCA(), w.Stamp)
	isNew := n.Props[model.KeyHostName] == "" && n.RecoveredFrom == ""
	joinedAfterBackup := isNew && isSigned && seen.lineage < world.Lineage()
	awaits := (n.AwaitsRecovery || joinedAfterBackup) && w.RecordCluster == s.m.cfg.Cluster
	if awaits != n.AwaitsRecovery {
		if err := s.setAwaitsRecovery(ctx, awaits); err != nil {
			return err
		}
	}
	if !awaits {
		return nil
	}
	return rejectionError(model.ConnOtherController,
		apierror.New(v1.FailNotConnected, "The node is waiting for recovery, and nothing is changed on it.").
			Because("it was unreachable or unknown when the database was restored, and its records may be newer").
			Fix("Run 'holdfast recover', and then 'holdfast recover --confirm'."))
}

func (s *session) setAwaitsRecovery(ctx context.Context, awaits bool) error {
	_, err := s.m.cfg.Engine.Do(ctx, "controller", func(tx *model.Tx) error {
		if n, ok := tx.Nodes.Get(s.node.Name); ok {
			next := *n
			next.AwaitsRecovery = awaits
			tx.PutNode(&next)
		}
		return nil
	})
	return err
}

// recordSync tracks which records a node is missing. Records are sent separately from instructions, because a
// satellite scans a resource whenever it receives its instruction.
type recordSync struct {
	mu    sync.Mutex
	dirty map[string]bool
	// sent holds the hash of each record on the node. Only the session's goroutine uses it.
	sent map[string][sha256.Size]byte
}

func (r *recordSync) mark(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dirty == nil {
		r.dirty = map[string]bool{}
	}
	r.dirty[key] = true
}

func (r *recordSync) takeDirty() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys := slices.Collect(maps.Keys(r.dirty))
	r.dirty = nil
	return keys
}

// full returns all records of a node.
func (r *recordSync) full(w *model.World, n *model.Node) map[string]wire.Record {
	r.sent = map[string][sha256.Size]byte{}
	return r.changes(w, n, nil, true)
}

// changes returns the records that differ from those on the node, among the given keys or among all records.
func (r *recordSync) changes(w *model.World, n *model.Node, keys []string, all bool) map[string]wire.Record {
	if n.Type.IsSpecial() {
		return nil // its satellite stores nothing
	}
	if all {
		keys = slices.AppendSeq(recovery.RecordKeys(w, n.Name), maps.Keys(r.sent))
		slices.Sort(keys)
	}
	out := map[string]wire.Record{}
	for _, key := range slices.Compact(keys) {
		data := recovery.Record(w, n.Name, key)
		sent, known := r.sent[key]
		switch sum := sha256.Sum256(data); {
		case data == nil && known:
			out[key] = wire.Record{}
			delete(r.sent, key)
		case data != nil && sum != sent:
			out[key], r.sent[key] = wire.Record{Revision: w.Rev, Data: data}, sum
		}
	}
	return out
}

// markRecords marks the records that a change may affect. The caller must hold mu.
func (m *Manager) markRecords(old, now *model.World, t model.Touched) {
	if !t.Durable {
		return
	}
	mark := func(node, key string) {
		if s, ok := m.sessions[model.Key(node)]; ok {
			s.records.mark(key)
			s.wake()
		}
	}
	for node := range t.Nodes {
		mark(node, wire.NodeRecord)
	}
	definitions := slices.Collect(maps.Keys(t.Definitions))
	if t.Files {
		definitions = slices.Concat(definitions, withOtherFiles(old, now), withOtherFiles(now, old))
	}
	for _, name := range definitions {
		for _, node := range slices.Concat(recovery.Members(old, name), recovery.Members(now, name)) {
			mark(node, model.Key(name))
		}
	}
}

// withOtherFiles returns the definitions in w whose gateway target or external files are different in other.
func withOtherFiles(w, other *model.World) (out []string) {
	for t := range w.Targets.All {
		if o, _ := other.Targets.Get(string(t.Kind), t.ID); o != t {
			out = append(out, t.Definition)
		}
	}
	for f := range w.Files.All {
		if o, _ := other.File(f.Path); o == f {
			continue
		}
		for d := range w.Definitions.All {
			if desired.ReferencesFile(d, f.Path) {
				out = append(out, d.Name)
			}
		}
	}
	return out
}
