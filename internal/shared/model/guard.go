package model

import (
	"slices"
	"strings"
)

// Guard is how far the running controller guards the cluster. It is volatile: it follows from
// the controller's settings and from what happened to its database.
type Guard struct {
	// Open tells that the settings let everybody who reaches the API do everything.
	Open bool
	// HeldBack is why nodes get no orders until an operator agrees; empty if they do.
	HeldBack string
	// Controllers is what the leader knows about controller high availability.
	Controllers Controllers
}

// Controllers describes the faults of a cluster with several controllers.
type Controllers struct {
	// Unreachable are the controllers that have stopped sending heartbeats, in the order of their names.
	Unreachable []string
	// Members reports whether the controllers hold the database themselves.
	Members bool
	// Unannounced is why the leader cannot publish its address; empty if it can.
	Unannounced string
}

// ControllerRegistry is the key-value store that lists the controllers that share a database server.
const ControllerRegistry = "holdfast-controllers"

// Equal reports whether two observations are the same.
func (c Controllers) Equal(o Controllers) bool {
	return slices.Equal(c.Unreachable, o.Unreachable) && c.Members == o.Members && c.Unannounced == o.Unannounced
}

// SetControllers records what the leader has observed.
func (tx *Tx) SetControllers(c Controllers) {
	if !tx.guard.Controllers.Equal(c) {
		tx.guard.Controllers, tx.touched.Status = c, true
	}
}

// KeyTokens is the cluster's property that asks for tokens where the settings let everybody in.
const KeyTokens = "Auth/TokenAuthenticationEnabled"

// Guard is how far the running controller guards the cluster.
func (w *World) Guard() Guard {
	g := w.guard
	g.Open = g.Open && !strings.EqualFold(w.Props()[KeyTokens], "true")
	return g
}

// LoadHeldBack notes why nodes get no orders. It is only for a world that nobody else has seen
// yet.
func (w *World) LoadHeldBack(why string) { w.guard.HeldBack = why }

// HoldBack has nodes get no orders, and stores the reason as a record.
func (tx *Tx) HoldBack(kind, key, why string) {
	tx.guard.HeldBack = why
	tx.record(kind, key, why)
}

// GoOn lets nodes get orders again, and removes the record that has held them back. Nodes have
// been away only from now on: it was not they who were silent.
func (tx *Tx) GoOn(kind, key string) {
	tx.guard.HeldBack = ""
	tx.record(kind, key, nil)
	tx.touched.All = true
	for _, st := range slices.Collect(tx.NodeStatus.All) {
		next := *st
		next.Since = tx.Now
		tx.SetNodeStatus(&next)
	}
}

// SetOpen notes that the settings let everybody do everything.
func (tx *Tx) SetOpen(open bool) {
	if tx.guard.Open != open {
		tx.guard.Open, tx.touched.Status = open, true
	}
}
