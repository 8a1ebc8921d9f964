// Package hostcheck defines the report of 'holdfast node check'. The satellite produces it, and
// 'holdfast cluster init' reads it to decide whether a host can be installed.
package hostcheck

import (
	"fmt"
	"slices"
	"strings"
)

// The names of the device pool and the storage pool that 'cluster init' creates.
const (
	DevicePool  = "data"
	StoragePool = "data"
)

// UsedByHoldfast is the message of a port on which one of Holdfast's daemons listens.
const UsedByHoldfast = "used by Holdfast"

// Status is the outcome of one check.
type Status string

// The outcomes of a check. A check that could not be carried out is a Warning or has Failed, but is never OK.
const (
	OK Status = "ok"
	// Warning means that volumes work, but something needs attention before production use.
	Warning Status = "warning"
	// Failed means that the host cannot provide replicated volumes.
	Failed Status = "failed"
)

// Result is the outcome of one check with its explanation.
type Result struct {
	Name    string `json:"name"`
	Status  Status `json:"status"`
	Message string `json:"message"`
	// Fix tells the user what to do. It is empty if Status is OK.
	Fix string `json:"fix,omitempty"`
	// Package is set if installing this package of the distribution is the complete fix.
	Package string `json:"package,omitempty"`
}

// Report describes one host.
type Report struct {
	// Family is empty for a distribution for which there are no packages.
	Family  Family   `json:"family"`
	Results []Result `json:"results"`
	// Cluster is the fingerprint of the cluster that the host's satellite has joined, if any.
	Cluster string `json:"cluster,omitempty"`
	// InvitedBy is the fingerprint of the cluster whose join token the satellite holds, if any.
	InvitedBy string `json:"invited_by,omitempty"`
	// Resources is the number of resources in the satellite's stored desired state.
	Resources int `json:"resources,omitempty"`
	// HasCustomLink reports that the satellite is configured with another port or type of TLS than the default.
	HasCustomLink bool `json:"has_custom_link,omitempty"`
	// PoolExists reports that Holdfast has already created DevicePool on the checked devices.
	PoolExists bool `json:"pool_exists,omitempty"`
}

// HasFailed reports whether any check has failed.
func (r Report) HasFailed() bool {
	return slices.ContainsFunc(r.Results, func(x Result) bool { return x.Status == Failed })
}

// String formats the result as a table row, followed by the indented fix.
func (r Result) String() string {
	row := fmt.Sprintf("%-8s %-14s %s", r.Status, r.Name, r.Message)
	if r.Fix == "" {
		return row
	}
	indent := "\n" + strings.Repeat(" ", 24)
	return row + indent + "Fix: " + strings.ReplaceAll(r.Fix, "\n", indent+"     ")
}
