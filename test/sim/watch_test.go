package sim_test

import (
	"encoding/json"
	"strings"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	ctrlserver "github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// watcher checks every revision that any controller produces.
type watcher struct {
	s  *simulation
	mu sync.Mutex
	// controllerNumber counts the controller starts and thus identifies the newest controller. Only that
	// controller may change anything.
	controllerNumber int
	last             *model.World
	// pending counts the unanswered requests by controller number. A request without a response may still be
	// carried out for as long as its controller runs.
	pending map[int]int
	// deletionRequested holds the UUIDs of the volumes whose deletion was ever requested.
	deletionRequested map[string]bool
	// lost holds the UUIDs of the volumes that were removed from the state together with their node.
	lost map[string]bool
}

func newWatcher(s *simulation) *watcher {
	return &watcher{s: s, pending: map[int]int{}, deletionRequested: map[string]bool{}, lost: map[string]bool{}}
}

// onControllerStart is called with each new controller before it runs.
func (w *watcher) onControllerStart(c *ctrlserver.Controller) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := c.Engine().World()
	w.s.journal.logf("a controller starts at revision %d, epoch %d", now.Rev, c.Engine().Epoch())
	if bad := c.Engine().BadRecords(); len(bad) > 0 {
		w.s.fail("stored objects cannot be read: %v", bad)
	}
	w.s.checkIndexes(now)
	if w.last != nil {
		switch {
		case now.Rev < w.last.Rev:
			w.s.fail("revision went back from %d to %d across a restart", w.last.Rev, now.Rev)
		case now.Rev == w.last.Rev && dumpDurable(now) != dumpDurable(w.last):
			w.s.fail("revision %d has different contents after the restart:\n%s\n%s",
				now.Rev, dumpDurable(w.last), dumpDurable(now))
		}
		w.checkTransition(w.last, now, true)
	}
	w.controllerNumber++
	number := w.controllerNumber
	w.last = now
	c.Engine().Listen(func(_, now *model.World, t model.Touched) { w.onChange(number, now, t) })
}

func (w *watcher) onChange(number int, now *model.World, t model.Touched) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if number != w.controllerNumber {
		if now.Rev > w.last.Rev {
			w.s.fail("a controller that was replaced created revision %d", now.Rev)
		}
		return
	}
	if now.Rev != w.last.Rev {
		w.s.counts.inc("revisions", 1)
	}
	w.s.checkIndexes(now)
	if w.s.replicated && now.Rev != w.last.Rev {
		w.s.checkUniqueNumbers(now)
		if w.pending[number] == 0 {
			w.s.checkReplicaCount(w.last, now)
		}
	}
	w.checkTransition(w.last, now, t.All)
	w.last = now
}

// beginRequest records a request to the current controller. The caller calls the returned function when the
// response arrives.
func (w *watcher) beginRequest() (responded func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	number := w.controllerNumber
	w.pending[number]++
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.pending[number]--
	}
}

// checkTransition checks the difference between two Worlds. They are consecutive unless mayHaveGap is set.
func (w *watcher) checkTransition(old, now *model.World, mayHaveGap bool) {
	w.checkOperations(old, now, mayHaveGap)
	w.noteLostTrash(old, now)
	for r := range old.Resources.All {
		node, exists := now.Nodes.Get(r.Node)
		oldNode, _ := old.Nodes.Get(r.Node)
		nodeRemoved := !exists || (oldNode != nil && oldNode.UUID != node.UUID)
		next, ok := now.Resources.Get(r.Definition, r.Node)
		if ok && next.UUID != r.UUID {
			ok = false
		}
		for _, v := range r.Volumes {
			if ok {
				if _, exists := next.Volume(v.Number); exists {
					continue
				}
			}
			switch {
			case nodeRemoved:
				w.lost[v.UUID] = true
			case !w.deletionRequested[v.UUID] && !mayHaveGap:
				w.s.fail("volume %d of %s on %s has vanished from the state without a deletion",
					v.Number, r.Definition, r.Node)
			}
		}
	}
	for r := range now.Resources.All {
		d, ok := now.Definitions.Get(r.Definition)
		if !ok {
			w.s.fail("replica of %s on %s has no definition", r.Definition, r.Node)
			continue
		}
		if _, ok := now.Nodes.Get(r.Node); !ok {
			w.s.fail("replica of %s is on node %s, which does not exist", r.Definition, r.Node)
		}
		for _, v := range r.Volumes {
			vd, ok := d.Volume(v.Number)
			if !ok {
				w.s.fail("volume %d of %s on %s has no definition", v.Number, r.Definition, r.Node)
			}
			if r.Deleting != nil || vd.Deleting != nil {
				w.deletionRequested[v.UUID] = true
			}
			if _, ok := now.Pools.Get(r.Node, v.Pool); !ok {
				w.s.fail("volume %d of %s on %s is in pool %s, which does not exist",
					v.Number, r.Definition, r.Node, v.Pool)
			}
		}
		st, hasStatus := now.ResourceStatus.Get(r.Definition, r.Node)
		reportedDeleted := hasStatus && st.Progress == model.ProgressDeleted
		if reportedDeleted && r.Deleting == nil && st.Fingerprint == desired.Resource(now, r).Fingerprint {
			w.s.fail("replica of %s on %s is reported as deleted, but should exist", r.Definition, r.Node)
		}
	}
}

func (w *watcher) isDeletedOrLost(uuid string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.deletionRequested[uuid] || w.lost[uuid]
}

// world returns the newest state that was observed, even while no controller is running.
func (w *watcher) world() *model.World {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

func (w *watcher) isLost(uuid string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost[uuid]
}

// dumpDurable serializes the persistent part of a World.
func dumpDurable(w *model.World) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	dump(enc, w.Controllers)
	dump(enc, w.Nodes)
	dump(enc, w.PoolDefinitions)
	dump(enc, w.Pools)
	dump(enc, w.Groups)
	dump(enc, w.Definitions)
	dump(enc, w.Resources)
	dump(enc, w.NodeConns)
	dump(enc, w.ResourceConns)
	dump(enc, w.KeyValueStores)
	dump(enc, w.Snapshots)
	dump(enc, w.Operations)
	dump(enc, w.Trash)
	return b.String()
}

func dump[T any](enc *json.Encoder, t model.Table[T]) {
	for v := range t.All {
		must(enc.Encode(v))
	}
}

// checkIndexes compares the counters and indexes of a World with values that are computed from scratch.
func (s *simulation) checkIndexes(w *model.World) {
	count, indexed, inPool := map[string]int{}, map[string]int{}, map[string]int{}
	reservations := map[string]model.Reservation{}
	for r := range w.Resources.All {
		n := model.Key(r.Node)
		count[n]++
		pools := map[string]bool{}
		d, _ := w.Definitions.Get(r.Definition)
		st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
		for _, v := range r.Volumes {
			k := model.Key(r.Node, v.Pool)
			pools[k] = true
			if d == nil {
				continue
			}
			vd, ok := d.Volume(v.Number)
			if !ok {
				continue
			}
			t := reservations[k]
			size := model.StorageKiB(&vd, r, &v)
			t.ReservedKiB += size
			if vs, ok := st.Volume(v.Number); ok {
				t.PresentKiB += min(size, vs.StorageKiB())
			}
			reservations[k] = t
		}
		for k := range pools {
			inPool[k]++
		}
	}
	for n := range w.Nodes.All {
		for range w.ResourcesOn(n.Name) {
			indexed[model.Key(n.Name)]++
		}
		k := model.Key(n.Name)
		if got := w.ResourceCount(n.Name); got != count[k] || indexed[k] != count[k] {
			s.fail("revision %d: node %s holds %d replicas; counted %d, indexed %d",
				w.Rev, n.Name, count[k], got, indexed[k])
		}
	}
	for p := range w.Pools.All {
		k, n := model.Key(p.Node, p.Name), 0
		for range w.ResourcesIn(p.Node, p.Name) {
			n++
		}
		if got := w.PoolReservation(p.Node, p.Name); got != reservations[k] || n != inPool[k] {
			s.fail("revision %d: pool %s/%s: reservation %+v, want %+v; %d replicas, want %d",
				w.Rev, p.Node, p.Name, got, reservations[k], n, inPool[k])
		}
	}
	groups := map[string]int{}
	for d := range w.Definitions.All {
		groups[model.Key(d.Group)]++
	}
	for g := range w.Groups.All {
		n := 0
		for range w.DefinitionsOf(g.Name) {
			n++
		}
		if n != groups[model.Key(g.Name)] {
			s.fail("revision %d: group %s has %d definitions, indexed %d", w.Rev, g.Name, groups[model.Key(g.Name)], n)
		}
	}
}
