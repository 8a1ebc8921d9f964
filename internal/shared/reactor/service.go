// Package reactor decides on which node the services of a replicated resource run.
// Every node decides for itself, from what DRBD tells it: DRBD lets one node alone
// promote a resource, so the services run where that is.
//
// Invariant: services are started only after the resource was promoted on the same
// node, and a node that has lost its quorum stops them before others may start theirs.
//
// The package is pure: it gets the time and what was seen, and answers what is to be
// done. It must not look at the machine.
package reactor

import (
	"time"
)

// Service is a resource with what runs on the node where it is promoted. The keys that
// are named here are those of drbd-reactor's promoter.
type Service struct {
	Resource string
	// Path is the file that it was read from.
	Path string
	// Target reports whether the file is that of a gateway target.
	Target bool
	// Start is started in this order and stopped in reverse.
	Start []Entry
	// Stop replaces the reverse order where it is given (only with scripts).
	Stop []Entry
	// StopOnExit stops the services when the satellite ends, and StopWhenGone when the file
	// goes (both stop-services-on-exit; a target of the gateway outlives the satellite).
	StopOnExit, StopWhenGone bool
	// Failure is what is done with a node that cannot let go of the resource
	// (on-drbd-demote-failure).
	Failure FailureAction
	// ForceSecondary lets whatever still has the device open get errors (secondary-force).
	ForceSecondary bool
	// Preferred are the nodes that shall run the services, the best first (preferred-nodes).
	Preferred []string
	// PreferAtStart moves no running services to a preferred node
	// (preferred-nodes-policy start-only).
	PreferAtStart bool
	// PauseFactor multiplies the pause before a promotion (sleep-before-promote-factor).
	PauseFactor int
	// Freeze stops no services when the quorum is lost but holds them (on-quorum-loss freeze).
	Freeze bool
	// LeaveDisk moves the services away from a node whose disk has failed
	// (on-disk-detach fail-over).
	LeaveDisk bool
	// Grace is how long a peer that cannot be reached gets to stop its services
	// (fencing-promote-delay).
	Grace time.Duration
	// Adjust brings a resource up that is configured but not in the kernel
	// (adjust-resource-on-start).
	Adjust bool
	// GoOn starts the next entry although one has failed (dependencies-as Wants).
	GoOn bool
	// Lenient lets the others run when an entry has failed (target-as Wants).
	Lenient bool
}

// Entry is one thing that runs; exactly one of its fields is set.
type Entry struct {
	// Unit is the name of a systemd unit.
	Unit string
	// Agent is an OCF resource agent.
	Agent *Agent
	// Script is a line for the shell.
	Script string
}

// Agent is an OCF resource agent with its parameters.
type Agent struct {
	// Vendor and Type name the program, such as heartbeat and IPaddr2.
	Vendor, Type string
	// Instance tells agents of one type apart.
	Instance string
	Params   []Param
}

// Param is the value of a parameter; empty where there is none.
func (a *Agent) Param(name string) string {
	for _, p := range a.Params {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}

// Param is one parameter of an agent. Its value may be a secret.
type Param struct{ Name, Value string }

// Name is what users call the entry: the unit, or the agent's unit in drbd-reactor's
// way, or the script.
func (e Entry) Name(resource string) string {
	switch {
	case e.Unit != "":
		return e.Unit
	case e.Agent != nil:
		return "ocf.rs@" + e.Agent.Instance + "_" + resource + ".service"
	}
	return e.Script
}

// FailureAction is what is done with a node that cannot let go of a resource. The names
// are those of systemd's FailureAction.
type FailureAction string

// Failure actions.
const (
	FailureNone              FailureAction = "none"
	FailureReboot            FailureAction = "reboot"
	FailureRebootForce       FailureAction = "reboot-force"
	FailureRebootImmediate   FailureAction = "reboot-immediate"
	FailurePoweroff          FailureAction = "poweroff"
	FailurePoweroffForce     FailureAction = "poweroff-force"
	FailurePoweroffImmediate FailureAction = "poweroff-immediate"
	FailureExit              FailureAction = "exit"
	FailureExitForce         FailureAction = "exit-force"
)

// FailureActions are all that can be asked for.
func FailureActions() []FailureAction {
	return []FailureAction{FailureNone, FailureReboot, FailureRebootForce, FailureRebootImmediate,
		FailurePoweroff, FailurePoweroffForce, FailurePoweroffImmediate, FailureExit, FailureExitForce}
}
