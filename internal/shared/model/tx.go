package model

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sort"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Tx is a transaction: one change that is prepared on a private copy of the World. It embeds the copy, so
// rules see their own writes.
type Tx struct {
	*World
	// Now is the time of the change.
	Now time.Time
	// NewUUID returns a UUID for a new object.
	NewUUID func() string
	// NewSecret returns a random string for use as a secret, such as DRBD's shared-secret.
	NewSecret func() string
	// Random returns n cryptographically random bytes.
	Random func(n int) []byte
	// Actor identifies who requested the change. It is recorded in the journal.
	Actor string

	base    *World
	changes map[recordKey]any
	touched Touched
	notes   []v1.ApiCallRc
	// writes counts the durable writes, including writes that overwrite earlier writes.
	writes int
	// requested holds the keys of the definitions that the request itself changed. inRules is set once the
	// request is finished and the rules are running. revisited holds the definitions passed to Revisit.
	requested map[string]bool
	inRules   bool
	revisited map[string]string
}

type recordKey struct{ kind, key string }

// Touched lists the objects that a change affects, in their durable or their volatile state. To touch an
// object is to add it to these lists.
type Touched struct {
	// Definitions, Nodes and Pools map keys to display names.
	Definitions map[string]string
	Nodes       map[string]string
	Pools       map[string][2]string
	// DirectNodes lists the keys of the Nodes whose own record or status was written, in write order. The
	// other Nodes are touched only through objects that are located on them.
	DirectNodes []string
	// Operations lists the IDs of the operations whose record or transfer was written, possibly repeatedly.
	Operations []string
	// Destructions lists the data that the change destroys, as the destruction gate has recorded it.
	Destructions []Destruction
	// Trash lists the IDs of the entries of the trash that were written, possibly repeatedly.
	Trash []string
	// Schedules is set if a schedule or a remote was written.
	Schedules bool
	// Files is set if a gateway target, an external file or a node token was written.
	Files bool
	// Credentials is set if a token was written or a session of the web UI has ended.
	Credentials bool
	// All is set if the change affects every node.
	All bool
	// Durable is set if stored state has changed, and Status if volatile state has changed.
	Durable, Status bool
}

// Change is one durable write in the form that the store accepts. Data is nil for a deletion.
type Change struct {
	Kind, Key string
	Data      []byte
}

// Env supplies the external inputs of a Tx. See Tx for the meaning of the fields.
type Env struct {
	Now       time.Time
	NewUUID   func() string
	NewSecret func() string
	Random    func(n int) []byte
	Actor     string
}

// Begin starts a transaction on a copy of the World. It is safe for concurrent use.
func (w *World) Begin(env Env) *Tx {
	return &Tx{World: w.copy(), Now: env.Now, NewUUID: env.NewUUID, NewSecret: env.NewSecret, Random: env.Random,
		Actor: env.Actor, base: w, changes: map[recordKey]any{},
		touched: Touched{Definitions: map[string]string{}, Nodes: map[string]string{}, Pools: map[string][2]string{}}}
}

// Trial starts a throwaway change on a copy of the transaction's current state. A caller uses it to find
// out whether a function would fail, without leaving the partial writes of that function in the transaction.
func (tx *Tx) Trial() *Tx {
	return tx.Begin(Env{Now: tx.Now, NewUUID: tx.NewUUID, NewSecret: tx.NewSecret, Random: tx.Random, Actor: tx.Actor})
}

// Base returns the World from which the transaction started.
func (tx *Tx) Base() *World { return tx.base }

// AssumeApplied makes the current state of a definition and its replicas part of Base. The rules then do not react to
// the differences, which the nodes have already applied.
func (tx *Tx) AssumeApplied(definition string) {
	base := tx.base.copy()
	for r := range tx.base.Resources.Under(definition) {
		base.deleteResource(r.Definition, r.Node)
	}
	if d, ok := tx.Definitions.Get(definition); ok {
		base.putDefinition(d)
	}
	for r := range tx.Resources.Under(definition) {
		base.putResource(r)
	}
	tx.base = base
}

// Touched returns the objects that the transaction has affected so far.
func (tx *Tx) Touched() Touched { return tx.touched }

// Note adds an entry to the API response, to report a side effect of a rule. It changes no state. Duplicate
// notes are dropped, so a rule that runs again may repeat its notes.
func (tx *Tx) Note(rc v1.ApiCallRc) {
	if !slices.ContainsFunc(tx.notes, func(old v1.ApiCallRc) bool { return reflect.DeepEqual(old, rc) }) {
		tx.notes = append(tx.notes, rc)
	}
}

// Notes returns the entries added by Note.
func (tx *Tx) Notes() []v1.ApiCallRc { return tx.notes }

// HasDurableChanges reports whether the transaction has changes that must be stored.
func (tx *Tx) HasDurableChanges() bool { return len(tx.changes) > 0 }

// WriteCount returns the number of durable writes so far.
func (tx *Tx) WriteCount() int { return tx.writes }

// StartRules marks the end of the request's own changes. All later writes are attributed to rules.
func (tx *Tx) StartRules() { tx.inRules = true }

// ChangedByRequest reports whether the request itself, rather than a report or a rule, changed the
// definition, its resource group or its replicas, or passed it to Revisit.
func (tx *Tx) ChangedByRequest(definition string) bool { return tx.requested[Key(definition)] }

// Revisit makes the rules evaluate a definition as if it had been changed.
func (tx *Tx) Revisit(definition string) {
	if tx.revisited == nil {
		tx.revisited = map[string]string{}
	}
	tx.revisited[Key(definition)] = definition
	tx.markRequested(definition)
}

// AffectedDefinitions returns the definitions that the rules must evaluate, as a map from key to name: the
// touched definitions and the definitions passed to Revisit.
func (tx *Tx) AffectedDefinitions() map[string]string {
	if len(tx.revisited) == 0 {
		return tx.touched.Definitions
	}
	out := maps.Clone(tx.revisited)
	maps.Copy(out, tx.touched.Definitions)
	return out
}

// Changes returns the durable changes, sorted by kind and key.
func (tx *Tx) Changes() ([]Change, error) {
	out := make([]Change, 0, len(tx.changes))
	for k, v := range tx.changes {
		c := Change{Kind: k.kind, Key: k.key}
		if v != nil {
			data, err := json.Marshal(v)
			if err != nil {
				return nil, fmt.Errorf("cannot encode %s %s: %w", k.kind, k.key, err)
			}
			c.Data = data
		}
		out = append(out, c)
	}
	sort.Slice(out, func(i, j int) bool {
		if out[i].Kind != out[j].Kind {
			return out[i].Kind < out[j].Kind
		}
		return out[i].Key < out[j].Key
	})
	return out, nil
}

// Commit ends the transaction and returns the changed copy as the World of revision rev.
func (tx *Tx) Commit(rev uint64) *World {
	w := tx.World
	w.Rev = rev
	tx.World = nil
	return w
}

func (tx *Tx) record(kind, key string, v any) {
	tx.changes[recordKey{kind, key}] = v
	tx.writes++
	tx.touched.Durable = true
}

func (tx *Tx) markRequested(definition string) {
	if tx.inRules {
		return
	}
	if tx.requested == nil {
		tx.requested = map[string]bool{}
	}
	tx.requested[Key(definition)] = true
}

func (tx *Tx) touchDefinition(name string) { tx.touched.Definitions[Key(name)] = name }
func (tx *Tx) touchNode(name string)       { tx.touched.Nodes[Key(name)] = name }
func (tx *Tx) touchNodeDirectly(name string) {
	tx.touchNode(name)
	if key := Key(name); !slices.Contains(tx.touched.DirectNodes, key) {
		tx.touched.DirectNodes = append(tx.touched.DirectNodes, key)
	}
}
func (tx *Tx) touchPool(node, name string) {
	tx.touched.Pools[Key(node, name)] = [2]string{node, name}
}
