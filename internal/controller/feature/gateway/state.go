package gateway

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// Request returns the desired state of a node's services.
func Request(w *model.World, node string) (req link.ServicesRequest) {
	req.ReplacedChecksums, req.Fingerprints = map[string]string{}, map[string]string{}
	req.Maintenance = new(w.InMaintenance(node))
	for t := range w.Targets.All {
		if t.ReplacedChecksum != "" {
			req.ReplacedChecksums[gatewayconf.Path(t)] = t.ReplacedChecksum
		}
		file, remove := fileOn(w, t, node)
		if _, placed := w.Resources.Get(t.Definition, node); placed && (remove || file.Text != "") {
			req.Fingerprints[file.Path] = fingerprint(t, file, remove)
		}
		switch {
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
	return link.ServiceFile{Path: gatewayconf.Path(t), Resource: t.Definition, Text: text,
		ExportedKiB: ExportedKiB(w, t)}, remove
}

func fingerprint(t *model.Target, f link.ServiceFile, remove bool) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, t.UUID, t.Generation, remove, f.ExportedKiB, f.Text)))
}

// currentStatus returns the status of a node, or nil unless it has reported on the current file of a target.
func currentStatus(w *model.World, t *model.Target, node string) *model.NodeStatus {
	if !w.Online(node) || !hasConfirmed(w, t, node) {
		return nil
	}
	st, _ := w.NodeStatus.Get(node)
	return st
}

// isServed reports whether all services of a target are running as desired on the node that uses its resource.
func isServed(w *model.World, t *model.Target) bool {
	st := currentStatus(w, t, ActiveNode(w, t))
	if st == nil {
		return false
	}
	missing, isLocal := st.LocalServices[gatewayconf.Path(t)]
	return isLocal && missing == "" && st.TargetProblems[gatewayconf.Path(t)] == ""
}

// IsStopped reports whether all reachable nodes have stopped a target and no node uses its resource.
func IsStopped(w *model.World, t *model.Target) bool {
	if ActiveNode(w, t) != "" {
		return false
	}
	for r := range w.Resources.Under(t.Definition) {
		if replica.MayBePrimary(w, r) {
			return false // its peers still see it as Primary
		}
		if !w.Online(r.Node) {
			continue
		}
		st, path := currentStatus(w, t, r.Node), gatewayconf.Path(t)
		if st == nil || st.TargetProblems[path] != "" || slices.Contains(st.Stopping, path) {
			return false
		}
	}
	return true
}

// IsSettled reports whether a target is in its desired state.
func IsSettled(w *model.World, t *model.Target) bool {
	switch {
	case t.Deleting != nil, isJustModified(t) && len(unconfirmedNodes(w, t)) > 0:
		return false
	case t.Stopped:
		return IsStopped(w, t)
	}
	// The file systems of an NFS target grow only after its volumes.
	isGrowing := t.Kind == model.TargetNFS && ExportedKiB(w, t) == 0
	return IsReady(t) && !isGrowing && isServed(w, t)
}

// candidates returns the nodes that may serve a target.
func candidates(w *model.World, t *model.Target) (nodes []string) {
	for r := range w.Resources.Under(t.Definition) {
		if r.Deleting == nil && !r.Inactive {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// isJustModified reports whether the last request for a target has changed its addresses or access rules.
func isJustModified(t *model.Target) bool {
	return t.Generation > 0 && t.ModifiedGeneration == t.Generation
}

// nodesMissingStop returns the offline nodes that have missed the stop of a target.
func nodesMissingStop(w *model.World, t *model.Target) []string {
	return slices.DeleteFunc(unconfirmedNodes(w, t), w.Online)
}

// unconfirmedNodes returns the nodes that may have missed a stop or a change of the access rules.
func unconfirmedNodes(w *model.World, t *model.Target) []string {
	if (!t.Stopped || t.IsStopConfirmed) && !isJustModified(t) {
		return nil
	}
	return slices.DeleteFunc(candidates(w, t), func(node string) bool {
		st, _ := w.NodeStatus.Get(node)
		return hasConfirmed(w, t, node) && !slices.Contains(st.Outdated, gatewayconf.Path(t))
	})
}

// hasConfirmed reports whether the last report of a node was about the current file of a target.
func hasConfirmed(w *model.World, t *model.Target, node string) bool {
	st, reported := w.NodeStatus.Get(node)
	file, remove := fileOn(w, t, node)
	return reported && st.TargetFingerprints[file.Path] == fingerprint(t, file, remove)
}

// IsReady reports whether all volumes of a target have become usable.
func IsReady(t *model.Target) bool {
	return !slices.ContainsFunc(t.Volumes, func(v model.TargetVolume) bool { return !v.Ready })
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
	for _, node := range unconfirmedNodes(w, t) {
		if !w.Online(node) {
			out[node] = "the satellite is offline; until it has reconnected, it may serve the target as before"
		}
	}
	for r := range w.Resources.Under(t.Definition) {
		st, reported := w.NodeStatus.Get(r.Node)
		switch {
		case !reported: // unknown
		case st.TargetProblems[path] != "":
			out[st.Node] = st.TargetProblems[path]
		case slices.Contains(st.Stopping, path):
			out[st.Node] = "its services are still stopping; see the satellite log: journalctl -u holdfast-satellite"
		case st.LocalServices[path] != "" && t.ShouldRun():
			out[st.Node] = st.LocalServices[path] +
				" is not running yet; see the satellite log: journalctl -u holdfast-satellite"
		}
	}
	return out
}

// Explain explains the state of the target that a resource belongs to. It returns nil if there is no
// such target.
func Explain(w *model.World, d *model.Definition) []v1.Explanation {
	t, ok := w.TargetOf(d.Name)
	if !ok {
		return nil
	}
	e := v1.Explanation{
		Object:   DisplayName(t.Kind, t.ID),
		Desired:  "stopped",
		Observed: "not active on any node",
	}
	if t.ShouldRun() {
		e.Desired = "served at " + strings.Join(t.Addresses, ", ")
	}
	if on := ActiveNode(w, t); on != "" {
		e.Observed = "active on " + describe.NodeName(on)
	} else if t.ShouldRun() {
		e.Missing, e.Reason = "a node that serves it",
			"a node needs quorum and UpToDate data, and all services must start on it"
	}
	out, problems := []v1.Explanation{e}, Problems(w, t)
	for _, node := range slices.Sorted(maps.Keys(problems)) {
		out = append(out, v1.Explanation{
			Object:  e.Object + " on " + describe.NodeName(node),
			Missing: "the node cannot serve it",
			Reason:  problems[node],
		})
	}
	return out
}
