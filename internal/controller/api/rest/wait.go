package rest

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	explanation "github.com/holdfast-storage/holdfast/internal/controller/status/explain"
	"github.com/holdfast-storage/holdfast/internal/controller/status/render"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	flows "github.com/holdfast-storage/holdfast/internal/controller/workflow/all"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// concerned is what a change has given satellites to do.
type concerned struct {
	replicas []replicaRef
	nodes    []string
	pools    [][2]string
}

type replicaRef struct {
	definition, node string
	// snapshots tells that the node's part of the snapshots is meant, and not its replica.
	snapshots bool
}

// instruction is the name of the instruction that the node has.
func (r replicaRef) instruction() string {
	if r.snapshots {
		return wire.SnapshotsOf(r.definition)
	}
	return r.definition
}

// concern compares the instructions before and after a change.
func concern(base, now *model.World, touched model.Touched, r *routes.Request) concerned {
	out := concerned{nodes: r.AwaitNodes, pools: r.AwaitPools}
	for _, name := range touched.Definitions {
		for res := range now.Resources.Under(name) {
			old, was := base.Resources.Get(res.Definition, res.Node)
			if was && res.Toggle == old.Toggle && res.Inactive == old.Inactive && desired.Resource(base, old).Fingerprint == desired.Resource(now, res).Fingerprint &&
				!desired.HasWithheldVolume(now, res) && !membership.IsJoining(res) {
				continue
			}
			out.replicas = append(out.replicas, replicaRef{definition: res.Definition, node: res.Node})
		}
		out.replicas = append(out.replicas, snapshotRefs(base, now, name)...)
	}
	for _, asked := range r.AwaitReplicas {
		if ref := (replicaRef{definition: asked[0], node: asked[1]}); !slices.Contains(out.replicas, ref) {
			out.replicas = append(out.replicas, ref)
		}
	}
	sort.Slice(out.replicas, func(i, j int) bool {
		a, b := out.replicas[i], out.replicas[j]
		return a.definition < b.definition || a.definition == b.definition && a.node < b.node
	})
	return out
}

// snapshotRefs are the nodes that a change tells something else about snapshots.
func snapshotRefs(base, now *model.World, definition string) []replicaRef {
	var out []replicaRef
	for s := range now.Snapshots.Under(definition) {
		for _, n := range s.Nodes {
			ref := replicaRef{definition: s.Definition, node: n.Node, snapshots: true}
			if slices.Contains(out, ref) {
				continue
			}
			old, _ := desired.Snapshots(base, definition, n.Node)
			if told, _ := desired.Snapshots(now, definition, n.Node); told.Fingerprint != old.Fingerprint {
				out = append(out, ref)
			}
		}
	}
	return out
}

// wait waits until the satellites have done their part, and says for each how far
// it is. The work goes on in any case.
func (s *Server) wait(ctx context.Context, c concerned) []v1.ApiCallRc {
	if len(c.replicas)+len(c.nodes)+len(c.pools) == 0 {
		return nil
	}
	out, nodes := s.invited(c.nodes)
	s.greeted(ctx, nodes)
	err := s.cfg.Engine.Await(ctx, func(w *model.World) bool { return c.done(w) })
	w := s.cfg.Engine.World()
	for _, n := range nodes {
		out = append(out, nodeOutcome(w, n))
	}
	for _, p := range c.pools {
		out = append(out, poolOutcome(w, p)...)
	}
	for _, r := range c.replicas {
		out = append(out, replicaOutcome(w, r, err != nil))
	}
	return out
}

// greeting is how long a call waits for new satellites. A host that does not answer at
// all is found out late, and the controller goes on connecting in any case.
const greeting = 5 * time.Second

// greeted waits until satellites have answered, but not longer than greeting.
func (s *Server) greeted(ctx context.Context, nodes []string) {
	if len(nodes) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, greeting)
	defer cancel()
	// What is missing when the time is up is told by nodeOutcome.
	_ = s.cfg.Engine.Await(ctx, func(w *model.World) bool {
		for _, n := range nodes {
			if st, ok := w.NodeStatus.Get(n); exists(w.Nodes.Get(n)) && (!ok || st.State == model.ConnConnected) {
				return false
			}
		}
		return true
	})
}

func (c concerned) done(w *model.World) bool {
	for _, p := range c.pools {
		if _, known := w.PoolStatus.Get(p[0], p[1]); !known && w.Online(p[0]) && exists(w.Pools.Get(p[0], p[1])) {
			if pool, _ := w.Pools.Get(p[0], p[1]); !pool.Diskless() {
				return false
			}
		}
	}
	// Every call that waits is asked after every change: what is cheap to see comes first.
	for _, r := range c.replicas {
		if unreported(w, r) {
			return false
		}
	}
	for _, r := range c.replicas {
		if progress(w, r) == model.ProgressWorking {
			return false
		}
	}
	return true
}

// unreported tells of a replica that it is being worked on, whatever its instruction is
// by now: then so does progress.
func unreported(w *model.World, r replicaRef) bool {
	if r.snapshots {
		return false
	}
	if _, ok := w.Resources.Get(r.definition, r.node); !ok || !w.Online(r.node) {
		return false
	}
	st, ok := w.ResourceStatus.Get(r.definition, r.node)
	return !ok || st.Progress == model.ProgressWorking && !putOff(w, r)
}

// putOff tells of a replica to be deleted that its data is waited for, which only comes to
// an end when another node does.
func putOff(w *model.World, r replicaRef) bool {
	res, ok := w.Resources.Get(r.definition, r.node)
	return ok && replica.IsDeletionBlocked(w, res)
}

func exists[T any](_ *T, ok bool) bool { return ok }

// progress is how far a replica is; working also means that its satellite has not
// reported on the newest instruction yet. Offline satellites are not waited for.
func progress(w *model.World, r replicaRef) model.Progress {
	if r.snapshots {
		return snapshotProgress(w, r)
	}
	res, ok := w.Resources.Get(r.definition, r.node)
	if !ok {
		return model.ProgressDeleted
	}
	if !w.Online(r.node) {
		return model.ProgressFailed
	}
	st, ok := w.ResourceStatus.Get(r.definition, r.node)
	if !ok || st.Fingerprint != desired.Resource(w, res).Fingerprint {
		return model.ProgressWorking
	}
	if putOff(w, r) {
		return model.ProgressFailed
	}
	if res.Deleting != nil && st.Progress == model.ProgressReady {
		return held(w, res)
	}
	if st.Progress == model.ProgressReady && moreToCome(w, res) {
		return model.ProgressWorking
	}
	return st.Progress
}

// moreToCome tells whether a replica is in a change whose next phase comes soon.
func moreToCome(w *model.World, res *model.Resource) bool {
	d, ok := w.Definitions.Get(res.Definition)
	return ok && slices.ContainsFunc(flows.Waits(w, d), func(f workflow.Wait) bool { return f.Soon && f.Concerns(res.Node) })
}

// snapshotProgress is how far a node is with its part of a definition's snapshots.
func snapshotProgress(w *model.World, r replicaRef) model.Progress {
	told, ok := desired.Snapshots(w, r.definition, r.node)
	if !ok {
		return model.ProgressDeleted
	}
	if !w.Online(r.node) {
		return model.ProgressFailed
	}
	st, ok := w.SnapshotStatus.Get(r.definition, r.node)
	switch {
	case !ok || st.Fingerprint != told.Fingerprint:
		return model.ProgressWorking
	case st.Progress == model.ProgressFailed && !snapshotting.HasPendingWork(w, r.definition, r.node):
		// What has become of older snapshots is nothing that the call has failed in.
		return model.ProgressReady
	}
	return st.Progress
}

// held is how far an NVMe target is that stays until its initiators are gone: no
// further than they are.
func held(w *model.World, target *model.Resource) model.Progress {
	for _, node := range desired.Initiators(w, target) {
		if progress(w, replicaRef{definition: target.Definition, node: node}) == model.ProgressWorking {
			return model.ProgressWorking
		}
	}
	return model.ProgressFailed
}

func refs(r replicaRef) map[string]string {
	return map[string]string{"RscDfn": r.definition, "Node": r.node}
}

func replicaOutcome(w *model.World, r replicaRef, timeout bool) v1.ApiCallRc {
	if r.snapshots {
		return snapshotOutcome(w, r)
	}
	inline := describe.ResourceName(r.definition, r.node)
	res, ok := w.Resources.Get(r.definition, r.node)
	if !ok {
		return v1.ApiCallRc{RetCode: v1.Deleted, Message: "Removed " + inline + ".", ObjRefs: refs(r)}
	}
	if !w.Online(r.node) {
		return unreachable(w, r, res)
	}
	st, _ := w.ResourceStatus.Get(r.definition, r.node)
	switch p := progress(w, r); {
	case p == model.ProgressFailed && st != nil && st.Problem != nil:
		rc := *st.Problem
		rc.Message = "On node '" + r.node + "': " + rc.Message
		rc.ObjRefs = refs(r)
		return rc
	case p == model.ProgressReady:
		return v1.ApiCallRc{RetCode: v1.Modified, Message: "Node '" + r.node + "' has done its part of resource '" + r.definition + "'.", ObjRefs: refs(r)}
	}
	doing := "the last step is being reported"
	if d, has := w.Definitions.Get(r.definition); ok && has {
		if e := explanation.Replica(w, d, res); e.Missing != "" {
			doing = e.Missing
		}
	}
	rc := v1.ApiCallRc{RetCode: v1.WarnNoEffect, Message: "The change of " + inline + " is still being made.", Cause: doing,
		Correction: "It goes on by itself; see 'resource list -r " + r.definition + "'.", ObjRefs: refs(r)}
	if waits := ok && res.Deleting != nil && (len(desired.Initiators(w, res)) > 0 || putOff(w, r)); !timeout && !waits {
		rc.Message = "The change of " + inline + " was interrupted."
	}
	return rc
}

// snapshotOutcome says how far a node has come with its part of a definition's snapshots.
func snapshotOutcome(w *model.World, r replicaRef) v1.ApiCallRc {
	if !w.Online(r.node) {
		return unreachable(w, r, nil)
	}
	st, _ := w.SnapshotStatus.Get(r.definition, r.node)
	switch p := progress(w, r); {
	case p == model.ProgressFailed && st != nil && st.Problem != nil:
		rc := *st.Problem
		rc.Message = "On node '" + r.node + "': " + rc.Message
		rc.ObjRefs = refs(r)
		return rc
	case p == model.ProgressReady, p == model.ProgressDeleted:
		return v1.ApiCallRc{RetCode: v1.Modified, Message: "Node '" + r.node + "' has done its part of the snapshots of resource '" + r.definition + "'.", ObjRefs: refs(r)}
	}
	return v1.ApiCallRc{RetCode: v1.WarnNoEffect, Message: "The change of the snapshots of resource '" + r.definition + "' on node '" + r.node + "' is still being made.",
		Correction: "It goes on by itself; see 'explain resource " + r.definition + "'.", ObjRefs: refs(r)}
}

// unreachable says what becomes of the change of a replica, or of what a gone one has left,
// whose satellite does not answer.
func unreachable(w *model.World, r replicaRef, res *model.Resource) v1.ApiCallRc {
	inline := describe.ResourceName(r.definition, r.node)
	rc := v1.ApiCallRc{RetCode: v1.WarnNotConnected, Message: "No active connection to satellite '" + r.node + "'.",
		Cause:      describe.OfflineReason(w, r.node),
		Details:    "The change of " + inline + " is stored and is made when the satellite is connected again.",
		Correction: "See 'node list'; for a node that will never come back use 'node lost " + r.node + "'.", ObjRefs: refs(r)}
	if d, ok := w.Definitions.Get(r.definition); ok && res != nil && membership.IsDeletionDeferred(res) {
		e := explanation.Replica(w, d, res)
		rc.Details = "The deletion of " + inline + " is stored, and is put off: " + e.Reason + "."
		rc.Correction = e.Correction
	}
	return rc
}

func nodeOutcome(w *model.World, n string) v1.ApiCallRc {
	if w.Online(n) {
		rc := v1.ApiCallRc{RetCode: v1.Modified, Message: "Satellite of node '" + n + "' is online.", ObjRefs: map[string]string{"Node": n}}
		if st, ok := w.NodeStatus.Get(n); ok && st.Host != nil {
			rc.Details = render.Leftovers(st.Host.Leftovers)
		}
		return rc
	}
	if st, ok := w.NodeStatus.Get(n); !ok || st.State == model.ConnConnected {
		return v1.ApiCallRc{RetCode: v1.WarnNotConnected, Message: "The satellite of node '" + n + "' has not answered yet; the controller is still connecting.",
			Cause:      describe.OfflineReason(w, n),
			Correction: "See 'node list' in a moment. If it stays like this, check the node's address and port, and that no firewall is in between.",
			ObjRefs:    map[string]string{"Node": n}}
	}
	return v1.ApiCallRc{RetCode: v1.WarnNotConnected, Message: "No active connection to satellite '" + n + "'.",
		Cause:      describe.OfflineReason(w, n),
		Correction: describe.OfflineCorrection(w, n),
		ObjRefs:    map[string]string{"Node": n}}
}

func poolOutcome(w *model.World, p [2]string) []v1.ApiCallRc {
	pool, ok := w.Pools.Get(p[0], p[1])
	if !ok || pool.Diskless() {
		return nil
	}
	obj := map[string]string{"Node": p[0], "StorPoolDfn": p[1]}
	if !w.Online(p[0]) {
		return []v1.ApiCallRc{{RetCode: v1.WarnNotConnected, Message: "No active connection to satellite '" + p[0] + "'; the storage pool was not checked.",
			Cause:      describe.OfflineReason(w, p[0]),
			Correction: describe.OfflineCorrection(w, p[0]) + " Then the pool is checked.", ObjRefs: obj}}
	}
	st, ok := w.PoolStatus.Get(p[0], p[1])
	switch {
	case !ok:
		return []v1.ApiCallRc{{RetCode: v1.WarnNoEffect, Message: "The storage pool has not been checked yet.", ObjRefs: obj}}
	case st.Problem != nil:
		rc := *st.Problem
		// The pool is kept, so that the user can mend the storage below it.
		rc.RetCode = rc.RetCode&^v1.MaskBitsType | v1.MaskWarn
		rc.ObjRefs = obj
		return []v1.ApiCallRc{rc}
	}
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: fmt.Sprintf("Node '%s' has checked storage pool '%s': %s of %s KiB are free.",
		p[0], p[1], fmt.Sprint(st.FreeKiB), fmt.Sprint(st.TotalKiB)), ObjRefs: obj}}
}
