// Package reactor decides on which node the services of a replicated resource run. Each node decides
// independently, based on its local DRBD state. DRBD allows only one node to promote a resource, and the
// services run on that node.
//
// Services are started only after the resource has been promoted on the same node. A node that has lost
// quorum stops its services before other nodes may start them.
//
// The package is pure: it takes the time and an Observation, and returns an Action. It must not access the
// host.
package reactor

import (
	"time"
)

// Service is a resource and the services that run on the node on which it is promoted. The names in
// parentheses are the corresponding settings of drbd-reactor's promoter. Satellites store a Service as JSON,
// so its JSON keys must not change.
type Service struct {
	Resource string
	// Path is the configuration file that defines the service.
	Path string
	// IsGatewayTarget is set if the file belongs to a gateway target.
	IsGatewayTarget bool `json:"Target"`
	// Start lists the entries in start order. They are stopped in reverse order.
	Start []Entry
	// Stop, if set, replaces the reverse order. It is used only with scripts.
	Stop []Entry
	// StopOnExit stops the services when the satellite exits, and StopOnRemoval when the file is removed
	// (both stop-services-on-exit). A gateway target keeps running when the satellite exits.
	StopOnExit    bool
	StopOnRemoval bool `json:"StopWhenGone"`
	// DemoteFailureAction is the action for a node that cannot demote the resource (on-drbd-demote-failure).
	DemoteFailureAction FailureAction `json:"Failure"`
	// ForceSecondary forces the demotion, so that processes that still have the device open get I/O errors
	// (secondary-force).
	ForceSecondary bool
	// PreferredNodes lists the nodes that should run the services, most preferred first (preferred-nodes).
	PreferredNodes []string `json:"Preferred"`
	// PreferAtStart applies PreferredNodes only at the start, so running services are not moved
	// (preferred-nodes-policy start-only).
	PreferAtStart bool
	// DelayFactor multiplies the delay before a promotion (sleep-before-promote-factor).
	DelayFactor int `json:"PauseFactor"`
	// FreezeOnQuorumLoss freezes the services instead of stopping them when quorum is lost (on-quorum-loss
	// freeze).
	FreezeOnQuorumLoss bool `json:"Freeze"`
	// FailOverOnDetach moves the services away from a node whose disk has failed (on-disk-detach fail-over).
	FailOverOnDetach bool `json:"LeaveDisk"`
	// GracePeriod is the time that an unreachable peer is given to stop its services (fencing-promote-delay).
	GracePeriod time.Duration `json:"Grace"`
	// AdjustOnStart brings up a resource that is configured but not running (adjust-resource-on-start).
	AdjustOnStart bool `json:"Adjust"`
	// ContinueOnError starts the next entry even if an entry fails to start (dependencies-as Wants).
	ContinueOnError bool `json:"GoOn"`
	// TolerateFailure keeps the other entries running if an entry fails (target-as Wants).
	TolerateFailure bool `json:"Lenient"`
}

// Entry is one item of a start or stop list. Exactly one of its fields is set.
type Entry struct {
	// Unit is the name of a systemd unit.
	Unit string
	// Agent is an OCF resource agent.
	Agent *Agent
	// Script is a shell command line.
	Script string
}

// Agent is an OCF resource agent with its parameters.
type Agent struct {
	// Vendor and Type identify the agent, such as heartbeat and IPaddr2.
	Vendor, Type string
	// Instance distinguishes agents of the same type.
	Instance string
	Params   []Param
}

// Param returns the value of a parameter, or "" if it is not set.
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

// Name returns the display name of the entry: the unit, the unit name that drbd-reactor would use for the
// agent, or the script.
func (e Entry) Name(resource string) string {
	switch {
	case e.Unit != "":
		return e.Unit
	case e.Agent != nil:
		return "ocf.rs@" + e.Agent.Instance + "_" + resource + ".service"
	}
	return e.Script
}

// FailureAction is the action for a node that cannot demote a resource. The values are those of systemd's
// FailureAction.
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

// FailureActions returns all valid failure actions.
func FailureActions() []FailureAction {
	return []FailureAction{FailureNone, FailureReboot, FailureRebootForce, FailureRebootImmediate,
		FailurePoweroff, FailurePoweroffForce, FailurePoweroffImmediate, FailureExit, FailureExitForce}
}
