package sim_test

import (
	"strconv"
	"strings"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// ledger records the state that the API has acknowledged. That state must hold until another operation
// changes it, regardless of any faults in between. Its keys are built by ledgerKey and resolved by lookup.
type ledger struct {
	mu      sync.Mutex
	entries map[string]entry
	// inFlight holds the operations that have not returned. ended maps the finished operations to the logical
	// time at which they returned.
	inFlight map[*pendingOp]bool
	ended    map[*pendingOp]int
	clock    int
}

func newLedger() *ledger {
	return &ledger{entries: map[string]entry{}, inFlight: map[*pendingOp]bool{}, ended: map[*pendingOp]int{}}
}

type entry struct {
	// value is the constant present, the constant absent, or a concrete value. It is empty if the state is
	// unknown.
	value string
	// gen is incremented by every operation that may change the entry.
	gen int
}

const (
	present = "present"
	absent  = "absent"
)

// pendingOp is an operation that is in flight.
type pendingOp struct {
	l        *ledger
	gens     map[string]int
	previous map[string]string
	wants    map[string]string
	start    int
	// patterns match the keys that the operation may create or change.
	patterns []string
}

// begin records the start of an operation that sets the keys in wants and may affect the keys that match the
// patterns in affects.
func (l *ledger) begin(wants map[string]string, affects ...string) *pendingOp {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clock++
	p := &pendingOp{
		l:        l,
		gens:     map[string]int{},
		previous: map[string]string{},
		wants:    map[string]string{},
		start:    l.clock,
	}
	p.patterns = append(p.patterns, affects...)
	for key := range wants {
		p.patterns = append(p.patterns, key)
	}
	l.inFlight[p] = true
	invalidate := func(key string) {
		e := l.entries[key]
		p.previous[key] = e.value
		l.entries[key] = entry{gen: e.gen + 1}
		p.gens[key] = e.gen + 1
	}
	for _, c := range affects {
		for key := range l.entries {
			if matches(c, key) {
				invalidate(key)
			}
		}
	}
	for key, v := range wants {
		if strings.Contains(key, "*") {
			for k := range p.gens {
				if matches(key, k) {
					p.wants[k] = v
				}
			}
			continue
		}
		if _, done := p.gens[key]; !done {
			invalidate(key)
		}
		p.wants[key] = v
	}
	return p
}

// matches reports whether a key matches a pattern, in which "*" matches any one segment.
func matches(pattern, key string) bool {
	a, b := strings.Split(pattern, "/"), strings.Split(key, "/")
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i] != "*" && a[i] != b[i] {
			return false
		}
	}
	return true
}

// markAcknowledged records that the operation succeeded.
func (p *pendingOp) markAcknowledged() { p.end(func(key string) string { return p.wants[key] }) }

// markRejected records that the operation changed nothing.
func (p *pendingOp) markRejected() { p.end(func(key string) string { return p.previous[key] }) }

func (p *pendingOp) end(value func(key string) string) {
	p.l.mu.Lock()
	defer p.l.mu.Unlock()
	l := p.l
	l.clock++
	delete(l.inFlight, p)
	l.ended[p] = l.clock
	for key, gen := range p.gens {
		if l.hasOverlappingOp(p, key) {
			l.entries[key] = entry{gen: gen + 1}
		} else if l.entries[key].gen == gen {
			l.entries[key] = entry{value: value(key), gen: gen}
		}
	}
}

// hasOverlappingOp reports whether another operation that affects the key overlapped with p, so that their
// order is unknown.
func (l *ledger) hasOverlappingOp(p *pendingOp, key string) bool {
	affectsKey := func(q *pendingOp) bool {
		for _, pattern := range q.patterns {
			if matches(pattern, key) {
				return true
			}
		}
		return false
	}
	for q := range l.inFlight {
		if affectsKey(q) {
			return true
		}
	}
	for q, endedAt := range l.ended {
		if q != p && endedAt > p.start && affectsKey(q) {
			return true
		}
	}
	return false
}

// markUnknown records that the outcome of the operation is unknown.
func (p *pendingOp) markUnknown() { p.end(func(string) string { return "" }) }

// check compares the ledger with a World. If final is set, deletions must have completed.
func (l *ledger) check(w *model.World, final bool, failf func(format string, args ...any)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range sortedKeys(l.entries) {
		want := l.entries[key].value
		if want == "" {
			continue
		}
		got, deleting := lookup(w, key)
		switch {
		case want == got && (!final || !deleting), want == absent && deleting && !final:
		case got == "" && want == absent:
		case strings.HasPrefix(key, "size/") && atoi(got) >= atoi(want):
		default:
			failf("%s was acknowledged as %s, but is %q (deleting: %v)", key, want, got, deleting)
		}
	}
}

func atoi(s string) int64 { n, _ := strconv.ParseInt(s, 10, 64); return n }

// lookup returns the current value of a key in w, and whether the object is being deleted.
func lookup(w *model.World, key string) (value string, deleting bool) {
	p := strings.Split(key, "/")
	presence := func(ok, deleting bool) (string, bool) {
		if !ok {
			return absent, false
		}
		return present, deleting
	}
	switch p[0] {
	case "node":
		n, ok := w.Nodes.Get(p[1])
		return presence(ok, ok && n.Deleting != nil)
	case "pool":
		_, ok := w.Pools.Get(p[1], p[2])
		return presence(ok, false)
	case "rd":
		d, ok := w.Definitions.Get(p[1])
		return presence(ok, ok && d.Deleting != nil)
	case "res":
		r, ok := w.Resources.Get(p[1], p[2])
		return presence(ok, ok && r.Deleting != nil)
	case "size":
		d, ok := w.Definitions.Get(p[1])
		if !ok {
			return "", false
		}
		vd, ok := d.Volume(int(atoi(p[2])))
		if !ok {
			return "", false
		}
		return strconv.FormatInt(vd.SizeKiB, 10), vd.Deleting != nil
	case "kv":
		if k, ok := w.KeyValueStores.Get("sim"); ok {
			return k.Props[p[1]], false
		}
	}
	return "", false
}
