// Package feature defines what a feature of the controller registers. Each subdirectory is one feature, with its logic,
// endpoints, timers, alerts and tests, and package all lists them.
//
// A feature is pure. If it needs I/O, that is in its subpackage effects, which package server supplies with its
// dependencies. Features may use each other's packages, but nothing that lists or serves them.
package feature

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// Feature is the pure part of a feature.
type Feature struct {
	// Title is the heading of its endpoints in the API reference.
	Title     string
	Routes    []route.Route
	Workflows []operation.Workflow
	// Timers may have state, because each controller gets new ones.
	Timers []operation.Timer
	Alerts health.Checks
}

// Effects is the part of a feature that needs I/O.
type Effects struct {
	// Title is that of the Feature.
	Title    string
	Routes   []route.Route
	Timers   []operation.Timer
	Schedule operation.Schedule
}
