package gateway

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

func alerts() health.Checks {
	return health.Checks{Cluster: func(f *health.Collector) {
		checkServices(f)
		for st := range f.World.NodeStatus.All {
			if f.World.Online(st.Node) {
				checkInvalidFiles(f, st)
				checkLeftoverFiles(f, st)
			}
		}
	}}
}

// checkInvalidFiles reports the promoter files that a node cannot read or parse.
func checkInvalidFiles(f *health.Collector, st *model.NodeStatus) {
	for _, path := range st.InvalidFiles {
		f.Add("invalid file "+st.Node+" "+path, "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertService, Severity: v1.AlertWarning, Node: st.Node,
				Message: "The service configuration " + path + " on node " + st.Node + " is unreadable or invalid.",
				Cause:   "the node keeps any earlier version for now, and may not start the service after a restart",
				Correction: "Correct the file, with 'holdfast file modify' if it is an external file. " +
					"'journalctl -u holdfast-satellite' on that node shows the error."}
		})
	}
}

// checkLeftoverFiles reports the target files that the cluster no longer accounts for, as after a missed revert or a
// restored database. They are not removed, because clients may depend on the target.
func checkLeftoverFiles(f *health.Collector, st *model.NodeStatus) {
	if len(st.TargetFiles) == 0 {
		return
	}
	known := desired.Files(f.World, st.Node)
	for _, path := range st.TargetFiles {
		isExternal := slices.ContainsFunc(known.Files, func(e link.ExternalFile) bool { return e.Path == path })
		if isExternal || slices.Contains(known.TransferredPaths, path) {
			continue
		}
		f.Add("leftover file "+st.Node+" "+path, "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertService, Severity: v1.AlertWarning, Node: st.Node,
				Message: "Node " + st.Node + " can serve a gateway target that the cluster does not manage.",
				Cause:   "it has the file " + path + ", which belongs to no target and is not a deployed external file",
				Correction: "To stop the target, delete that file on the node; the data stays. To keep the target, " +
					"store the file with 'holdfast file modify' and deploy it with 'holdfast file deploy'."}
		})
	}
}

// checkServices reports the gateway targets and promoter services that are not running on any node.
func checkServices(f *health.Collector) {
	shouldRun := map[string]bool{}
	for st := range f.World.NodeStatus.All {
		for _, resource := range st.Services {
			shouldRun[model.Key(resource)] = shouldRun[model.Key(resource)] || f.World.Online(st.Node)
		}
	}
	for t := range f.World.Targets.All {
		ready := !slices.ContainsFunc(t.Volumes, func(v model.TargetVolume) bool { return v.Number == 0 && !v.Ready })
		shouldRun[model.Key(t.Definition)] = t.ShouldRun() && ready
		checkIOPolicy(f, t)
	}
	for _, name := range slices.Sorted(maps.Keys(shouldRun)) {
		d, ok := f.World.Definitions.Get(name)
		if !shouldRun[name] || !ok || !runsNowhere(f, d) {
			continue
		}
		f.Add("service", d.Name, func() v1.Alert {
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
func runsNowhere(f *health.Collector, d *model.Definition) bool {
	h, ok := f.Resources[d]
	if !ok || slices.Contains([]health.State{health.StatePending, health.StateUnknown, health.StateCreating}, h.State) {
		return false
	}
	return !slices.ContainsFunc(slices.Collect(h.Members), func(r *model.Resource) bool {
		return replica.MayBeInUse(f.World, r)
	})
}

// checkIOPolicy reports a gateway target whose clients would get I/O errors in a failover.
func checkIOPolicy(f *health.Collector, t *model.Target) {
	d, ok := f.World.Definitions.Get(t.Definition)
	if !ok || t.Deleting != nil || gatewayconf.SuspendsIO(f.World, d) {
		return
	}
	f.Add("io policy "+d.Name, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning,
			Message:    "Clients of the gateway target get I/O errors if its node loses its replication links.",
			Cause:      "on-no-quorum or on-no-data-accessible is not suspend-io",
			Correction: "Set both options to suspend-io.",
			Command: "holdfast resource-definition drbd-options --on-no-quorum suspend-io " +
				"--on-no-data-accessible suspend-io " + d.Name}
	})
}
