package alerts

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// checkServices reports the gateway targets and promoter services that are not running on any node.
func (f *collector) checkServices() {
	shouldRun := map[string]bool{}
	for st := range f.w.NodeStatus.All {
		for _, resource := range st.Services {
			shouldRun[model.Key(resource)] = shouldRun[model.Key(resource)] || f.w.Online(st.Node)
		}
	}
	for t := range f.w.Targets.All {
		ready := !slices.ContainsFunc(t.Volumes, func(v model.TargetVolume) bool { return v.Number == 0 && !v.Ready })
		shouldRun[model.Key(t.Definition)] = t.ShouldRun() && ready
		f.checkIOPolicy(t)
	}
	for _, name := range slices.Sorted(maps.Keys(shouldRun)) {
		d, ok := f.w.Definitions.Get(name)
		if !shouldRun[name] || !ok || !f.runsNowhere(d) {
			continue
		}
		f.add("service", d.Name, func() v1.Alert {
			return v1.Alert{
				Kind:     v1.AlertService,
				Severity: v1.AlertCritical,
				Message:  "The service is not running on any node.",
				Cause: "a node can run it only if it has quorum and UpToDate data and the service starts " +
					"successfully, and no node qualifies",
				Correction: "See 'journalctl -u holdfast-satellite' on its nodes, and 'holdfast doctor " + d.Name +
					"'.",
				Command: "holdfast explain resource " + d.Name,
			}
		})
	}
}

// runsNowhere reports whether a resource is known not to be Primary on any node.
func (f *collector) runsNowhere(d *model.Definition) bool {
	h, ok := f.healthByDefinition[d]
	if !ok || slices.Contains([]State{StatePending, StateUnknown, StateCreating}, h.State) {
		return false
	}
	return !slices.ContainsFunc(h.members, func(m member) bool {
		return replica.IsInUse(f.w, m.Resource) || snapshotting.MayBePrimary(f.w, m.Resource)
	})
}

// checkIOPolicy reports a gateway target whose clients would get I/O errors in a failover.
func (f *collector) checkIOPolicy(t *model.Target) {
	d, ok := f.w.Definitions.Get(t.Definition)
	if !ok || t.Deleting != nil || gatewayconf.SuspendsIO(f.w, d) {
		return
	}
	f.add("io policy "+d.Name, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning,
			Message:    "Clients of the gateway target get I/O errors if its node loses its replication links.",
			Cause:      "on-no-quorum or on-no-data-accessible is not suspend-io",
			Correction: "Set both options to suspend-io.",
			Command: "holdfast resource-definition drbd-options --on-no-quorum suspend-io " +
				"--on-no-data-accessible suspend-io " + d.Name}
	})
}

// checkFiles reports the gateway configuration files and external files that a node could not apply.
func (f *collector) checkFiles(n *model.Node) {
	st, ok := f.w.NodeStatus.Get(n.Name)
	if !ok || !f.w.Online(n.Name) {
		return
	}
	add := func(kind string, problems map[string]string, command string) {
		for path, cause := range problems {
			f.add("file "+n.Name+" "+path, "", func() v1.Alert {
				return v1.Alert{Kind: kind, Severity: v1.AlertWarning, Node: n.Name, Cause: cause, Command: command,
					Message:    "Node " + n.Name + " cannot apply " + path + ".",
					Correction: "Fix the cause; the satellite retries automatically."}
			})
		}
	}
	add(v1.AlertService, st.TargetProblems, "holdfast gateway check-health")
	add(v1.AlertConfig, st.FileProblems, "holdfast file list")
}
