package model

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sort"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Tx is one change being worked out on a private copy of the world. It embeds the
// copy, so that rules read what they have already changed.
type Tx struct {
	*World
	// Now is the time of the change.
	Now time.Time
	// NewUUID makes an identity for a new object.
	NewUUID func() string
	// Secret makes a random shared secret.
	Secret func() string
	// Random makes random bytes that nobody can foresee.
	Random func(n int) []byte
	// Actor is who asked for the change, for the journal.
	Actor string

	base    *World
	changes map[recordKey]any
	touched Touched
	notes   []v1.ApiCallRc
	// writes counts the durable changes, those that replace others included.
	writes int
	// asked has the keys of the definitions that the request is about, settling is set once
	// the rules have taken over from it, and revisited has definitions to look at again.
	asked     map[string]bool
	settling  bool
	revisited map[string]string
}

type recordKey struct{ kind, key string }

// Touched says which objects a change concerns, durable or volatile.
type Touched struct {
	// Definitions, Nodes and Pools hold display names by key.
	Definitions map[string]string
	Nodes       map[string]string
	Pools       map[string][2]string
	// OwnNodes has the keys of the Nodes whose own record or status was written, in the order of
	// writing. The other Nodes are touched by what they hold.
	OwnNodes []string
	// All is set when something that concerns every node has changed.
	All bool
	// Status is set when a report has changed.
	Status bool
}

// Change is one durable change, as the store takes it. Data is nil for a deletion.
type Change struct {
	Kind, Key string
	Data      []byte
}

// Env is what a Tx gets from outside.
type Env struct {
	Now     time.Time
	NewUUID func() string
	Secret  func() string
	Random  func(n int) []byte
	Actor   string
}

// Begin starts a change on a copy of the world. It is safe for concurrent use.
func (w *World) Begin(env Env) *Tx {
	return &Tx{World: w.copy(), Now: env.Now, NewUUID: env.NewUUID, Secret: env.Secret, Random: env.Random,
		Actor: env.Actor, base: w, changes: map[recordKey]any{},
		touched: Touched{Definitions: map[string]string{}, Nodes: map[string]string{}, Pools: map[string][2]string{}}}
}

// Trial starts a throwaway change on a copy of the transaction's current state. It shows whether a
// function would fail, without leaving its partial writes in the transaction.
func (tx *Tx) Trial() *Tx {
	return tx.Begin(Env{Now: tx.Now, NewUUID: tx.NewUUID, Secret: tx.Secret, Random: tx.Random, Actor: tx.Actor})
}

// Base is the world the change started from.
func (tx *Tx) Base() *World { return tx.base }

// Touched says what the change concerns so far.
func (tx *Tx) Touched() Touched { return tx.touched }

// Note adds an entry to the answer that whoever asked for the change gets: what
// rules did besides. It changes no state. A rule that runs again may repeat its notes:
// equal ones are kept once.
func (tx *Tx) Note(rc v1.ApiCallRc) {
	if !slices.ContainsFunc(tx.notes, func(old v1.ApiCallRc) bool { return reflect.DeepEqual(old, rc) }) {
		tx.notes = append(tx.notes, rc)
	}
}

// Notes are the entries that rules have added.
func (tx *Tx) Notes() []v1.ApiCallRc { return tx.notes }

// Durable tells whether anything has to be stored.
func (tx *Tx) Durable() bool { return len(tx.changes) > 0 }

// Writes counts the durable changes that were made so far.
func (tx *Tx) Writes() int { return tx.writes }

// Settling ends the request's own part: what is written from here on is written by rules.
func (tx *Tx) Settling() { tx.settling = true }

// Asked tells whether the request itself, and neither a report nor a rule, changes a
// definition, its group or its replicas, or has it revisited.
func (tx *Tx) Asked(definition string) bool { return tx.asked[Key(definition)] }

// Revisit has the rules look at a definition as if somebody had changed it.
func (tx *Tx) Revisit(definition string) {
	if tx.revisited == nil {
		tx.revisited = map[string]string{}
	}
	tx.revisited[Key(definition)] = definition
	tx.ask(definition)
}

// Concerned has the names of the definitions that rules have to look at, by key: those that
// were touched and those to revisit.
func (tx *Tx) Concerned() map[string]string {
	if len(tx.revisited) == 0 {
		return tx.touched.Definitions
	}
	out := maps.Clone(tx.revisited)
	maps.Copy(out, tx.touched.Definitions)
	return out
}

// Changes lists the durable changes in a stable order.
func (tx *Tx) Changes() ([]Change, error) {
	out := make([]Change, 0, len(tx.changes))
	for k, v := range tx.changes {
		c := Change{Kind: k.kind, Key: k.key}
		if v != nil {
			data, err := json.Marshal(v)
			if err != nil {
				return nil, fmt.Errorf("encode %s %s: %w", k.kind, k.key, err)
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

// Commit gives the changed copy as the world of a revision; the Tx ends.
func (tx *Tx) Commit(rev uint64) *World {
	w := tx.World
	w.Rev = rev
	tx.World = nil
	return w
}

func (tx *Tx) record(kind, key string, v any) {
	tx.changes[recordKey{kind, key}] = v
	tx.writes++
}

func (tx *Tx) ask(definition string) {
	if tx.settling {
		return
	}
	if tx.asked == nil {
		tx.asked = map[string]bool{}
	}
	tx.asked[Key(definition)] = true
}

func (tx *Tx) touchDefinition(name string) { tx.touched.Definitions[Key(name)] = name }
func (tx *Tx) touchNode(name string)       { tx.touched.Nodes[Key(name)] = name }
func (tx *Tx) touchOwnNode(name string) {
	tx.touchNode(name)
	if key := Key(name); !slices.Contains(tx.touched.OwnNodes, key) {
		tx.touched.OwnNodes = append(tx.touched.OwnNodes, key)
	}
}
func (tx *Tx) touchPool(node, name string) {
	tx.touched.Pools[Key(node, name)] = [2]string{node, name}
}
