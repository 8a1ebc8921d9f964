package exporting

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// removed is the fingerprint of a file that a node must not have.
const removed = "removed"

// Request returns the desired state of a node's services.
func Request(w *model.World, node string) (req link.ServicesRequest) {
	req.ReplacedChecksums = map[string]string{}
	for t := range w.Targets.All {
		if t.ReplacedChecksum != "" {
			req.ReplacedChecksums[gatewayconf.Path(t)] = t.ReplacedChecksum
		}
		switch file, remove := fileOn(w, t, node); {
		case remove:
			req.Remove = append(req.Remove, file.Path)
		case file.Text != "":
			req.Files = append(req.Files, file)
		}
	}
	return req
}

func fileOn(w *model.World, t *model.Target, node string) (file link.ServiceFile, remove bool) {
	text, remove := PromoterFileOn(w, t, node)
	return link.ServiceFile{Path: gatewayconf.Path(t), Text: text, ExportedKiB: ExportedKiB(w, t)}, remove
}

func fingerprint(f link.ServiceFile) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, f.ExportedKiB, " ", f.Text)))
}

// Fingerprints identifies, by path, the files of a request.
func Fingerprints(req link.ServicesRequest) map[string]string {
	out := map[string]string{}
	for _, f := range req.Files {
		out[f.Path] = fingerprint(f)
	}
	for _, path := range req.Remove {
		out[path] = removed
	}
	return out
}

// Connection returns a value that changes when a satellite restarts or reconnects.
func Connection(w *model.World, node string) string {
	st, ok := w.NodeStatus.Get(node)
	if !ok || st.Host == nil {
		return ""
	}
	return st.Host.Session + " " + st.Since.String()
}

// statusOf returns the status of a node, or nil unless it has responded over its current connection.
func statusOf(w *model.World, node string) *model.NodeStatus {
	st, _ := w.NodeStatus.Get(node)
	if !w.Online(node) || st.Targets.Connection != Connection(w, node) {
		return nil
	}
	return st
}

// currentStatus is like statusOf, but also requires that the node has the current file of a target.
func currentStatus(w *model.World, t *model.Target, node string) *model.NodeStatus {
	st := statusOf(w, node)
	file, remove := fileOn(w, t, node)
	want := removed
	if !remove {
		want = fingerprint(file)
	}
	if st == nil || st.Targets.Fingerprints[file.Path] != want {
		return nil
	}
	return st
}

// isServed reports whether all services of a target are running as desired on one node.
func isServed(w *model.World, t *model.Target) bool {
	for r := range w.Resources.Under(t.Definition) {
		if st := statusOf(w, r.Node); st != nil {
			missing, isLocal := st.Targets.LocalServices[gatewayconf.Path(t)]
			if isLocal && missing == "" && currentStatus(w, t, r.Node) != nil {
				return true
			}
		}
	}
	return false
}

// IsStopped reports whether all reachable nodes have stopped a target and no node uses its resource.
func IsStopped(w *model.World, t *model.Target) bool {
	if ActiveNode(w, t) != "" {
		return false
	}
	for r := range w.Resources.Under(t.Definition) {
		if snapshotting.MayBePrimary(w, r) {
			return false // its peers still see it as Primary
		}
		if !w.Online(r.Node) {
			continue
		}
		if st := currentStatus(w, t, r.Node); st == nil || st.TargetProblems[gatewayconf.Path(t)] != "" {
			return false
		}
	}
	return true
}

// IsSettled reports whether a target is in its desired state.
func IsSettled(w *model.World, t *model.Target) bool {
	switch {
	case t.Deleting != nil:
		return false
	case t.Stopped:
		return IsStopped(w, t)
	}
	return !slices.ContainsFunc(t.Volumes, func(v model.TargetVolume) bool { return !v.Ready }) && isServed(w, t)
}

// isRejectedByAll reports whether every node with a replica has reported that it cannot serve a target.
func isRejectedByAll(w *model.World, t *model.Target) (rejected bool) {
	for r := range w.Resources.Under(t.Definition) {
		if st := currentStatus(w, t, r.Node); st == nil || st.TargetProblems[gatewayconf.Path(t)] == "" {
			return false
		}
		rejected = true
	}
	return rejected
}

// Problems returns, by node, the reason why the node does not serve a target.
func Problems(w *model.World, t *model.Target) map[string]string {
	out, path := unservedReasons(w, t), gatewayconf.Path(t)
	for n := range w.Nodes.All {
		_, placed := w.Resources.Get(t.Definition, n.Name)
		switch st := statusOf(w, n.Name); {
		case st == nil:
		case st.TargetProblems[path] != "":
			out[n.Name] = st.TargetProblems[path]
		case st.Targets.Error != "" && placed:
			out[n.Name] = "the configuration of the gateway target could not be sent to the satellite, " +
				"which may run an older version than the controller: " + st.Targets.Error
		case st.Targets.LocalServices[path] != "" && t.ShouldRun():
			out[n.Name] = st.Targets.LocalServices[path] +
				" is not running yet; see the satellite log: journalctl -u holdfast-satellite"
		}
	}
	return out
}
