// Package iostats combines the I/O samples of the nodes, finds the source of latency, and keeps a bounded history.
package iostats

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// ClusterKey is the key of the cluster's history.
const ClusterKey = "cluster"

// SeriesKey returns the key of the history of a resource, a node or a node's pool, or of the cluster if all names are
// empty. It is the object's UUID, so a new object does not inherit the history of its name.
func SeriesKey(w *model.World, resource, node, pool string) (key string, exists bool) {
	switch {
	case resource != "":
		if d, ok := w.Definitions.Get(resource); ok {
			return d.UUID, true
		}
	case pool != "":
		if p, ok := w.Pools.Get(node, pool); ok {
			return p.UUID, true
		}
	case node != "":
		if n, ok := w.Nodes.Get(node); ok {
			return n.UUID, true
		}
	default:
		return ClusterKey, true
	}
	return "", false
}

type volumeKey struct {
	resource, node string
	number         int
}

// Combine builds the statistics from the responses, by node name. It uses only plausible values for volumes that a
// node really has. The resources are sorted by name.
func Combine(w *model.World, responses map[string]link.StatsResponse, now time.Time) *v1.IOStats {
	reported := 0
	for _, response := range responses {
		reported += len(response.Volumes)
	}
	measured := make(map[volumeKey]v1.IOUsage, min(reported, w.Resources.Len()))
	for node, response := range responses {
		for _, v := range response.Volumes {
			if isPlausible(v.IOUsage) {
				measured[volumeKey{v.Resource, node, v.Number}] = v.IOUsage
			}
		}
	}
	out := &v1.IOStats{Timestamp: now.UnixMilli(), Resources: make([]v1.ResourceIO, 0, w.Definitions.Len())}
	sums := map[model.Location]v1.IOUsage{}
	for d := range w.Definitions.All {
		r := combineResource(w, d, measured)
		for _, v := range r.Volumes {
			at := model.Location{Node: v.Node}
			sums[at] = add(sums[at], v.IOUsage)
			at.Pool = model.Key(v.StoragePool)
			if at.Pool != "" {
				sums[at] = add(sums[at], v1.IOUsage{Disk: v.Disk})
			}
		}
		out.Resources = append(out.Resources, r)
	}
	row := func(node, pool string, idle v1.IOUsage) v1.NodeIO {
		usage, hasVolumes := sums[model.Location{Node: node, Pool: model.Key(pool)}]
		if !hasVolumes && responses[node].Seconds > 0 {
			usage = idle
		}
		return v1.NodeIO{Node: node, StoragePool: pool, IOUsage: usage}
	}
	for n := range w.Nodes.All {
		if n.Type.HasSatellite() {
			node := row(n.Name, "", v1.IOUsage{Application: &v1.IORates{}, Disk: &v1.IORates{}})
			out.Nodes, out.Cluster = append(out.Nodes, node), add(out.Cluster, node.IOUsage)
			if node.Application == nil {
				out.MissingNodes = append(out.MissingNodes, n.Name)
			}
		}
	}
	if out.Cluster.Application != nil && slices.ContainsFunc(out.Resources, isStalled) {
		out.Cluster.Application.Stalled = true
	}
	for p := range w.Pools.All {
		if !p.Diskless() {
			out.Pools = append(out.Pools, row(p.Node, p.Name, v1.IOUsage{Disk: &v1.IORates{}}))
		}
	}
	return out
}

func isStalled(r v1.ResourceIO) bool { return r.Application != nil && r.Application.Stalled }

// maxClaimBytes is the length of a namespace, a slash and a name.
const maxClaimBytes = 63 + 1 + 253

// Claim returns the namespace and the name of a definition's Kubernetes claim, separated by a slash, or "".
// Any user can set these properties, so text that Kubernetes would not permit is ignored.
func Claim(d *model.Definition) string {
	name := d.Props["Aux/csi.storage.k8s.io/pvc/name"]
	if name == "" {
		return ""
	}
	claim := d.Props["Aux/csi.storage.k8s.io/pvc/namespace"] + "/" + name
	if len(claim) > maxClaimBytes || strings.ContainsFunc(claim, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return ""
	}
	return claim
}

func combineResource(w *model.World, d *model.Definition, measured map[volumeKey]v1.IOUsage) v1.ResourceIO {
	out := v1.ResourceIO{Name: d.Name, Claim: Claim(d)}
	missesUser, lostUser, hasUser := false, false, false
	replicas := w.Resources.AppendUnder(make([]*model.Resource, 0, 4), d.Name)
	out.Volumes = slices.Grow(out.Volumes, len(replicas)*len(d.Volumes))
	for _, r := range replicas {
		if r.Inactive {
			continue
		}
		for _, v := range r.Volumes {
			usage := measured[volumeKey{d.Name, r.Node, v.Number}]
			if r.Diskless != model.Diskful {
				v.Pool, usage.Disk = "", nil
			} else if model.HasLayer(r.Stack, v1.LayerTypeNvme) && r.DRBD == nil && usage.Application != nil {
				usage.Application = &v1.IORates{} // the initiator counts the same requests
			}
			out.IOUsage = add(out.IOUsage, usage)
			out.Volumes = append(out.Volumes,
				v1.VolumeIO{Volume: v.Number, NodeIO: v1.NodeIO{Node: r.Node, StoragePool: v.Pool, IOUsage: usage}})
			if usage.Application == nil {
				missesUser = missesUser || r.DRBD == nil || replica.MayBePrimary(w, r)
				lostUser = lostUser || (!missesUser && wasInUse(w, r))
			} else if !hasUser {
				hasUser = usage.Application.ReadIOPS+usage.Application.WriteIOPS > 0 || wasInUse(w, r)
			}
		}
	}
	if missesUser || (lostUser && !hasUser) {
		out.Application = nil
	}
	out.LatencySource = latencySource(out.Volumes, model.HasLayer(d.Stack, v1.LayerTypeDrbd))
	if out.Application != nil && out.Application.IOPS() == 0 {
		markSuspension(&out, health.SuspendedNodes(w, d))
	}
	return out
}

// markSuspension keeps a suspended resource from looking idle. DRBD blocks its requests before the kernel counts them.
func markSuspension(r *v1.ResourceIO, nodes []string) {
	if len(nodes) == 0 {
		return
	}
	r.Application.Stalled = true
	r.LatencySource = &v1.LatencySource{Kind: v1.LatencySuspended,
		Evidence: "DRBD has suspended I/O on " + describe.List(nodes) + ". Check the alerts."}
}

// wasInUse reports whether a replica was in use at its last report, which may be old.
func wasInUse(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	return ok && st.InUse != nil && *st.InUse
}

// add adds to a sum, whose values it modifies.
func add(sum, u v1.IOUsage) v1.IOUsage {
	addRates := func(to, r *v1.IORates) *v1.IORates {
		switch {
		case r == nil: // nothing to add
		case to == nil:
			return new(*r)
		default:
			*to = to.Plus(*r)
		}
		return to
	}
	sum.Application, sum.Disk = addRates(sum.Application, u.Application), addRates(sum.Disk, u.Disk)
	if r := u.Replication; r != nil {
		sum.Replication = cmp.Or(sum.Replication, &v1.ReplicationRates{})
		sum.Replication.SentBytes += r.SentBytes
		sum.Replication.ReceivedBytes += r.ReceivedBytes
	}
	return sum
}

// isPlausible keeps a faulty node from making the sums negative or infinite.
func isPlausible(u v1.IOUsage) bool {
	const limit = 1e13
	inRange := func(values ...float64) bool { return slices.Min(values) >= 0 && slices.Max(values) < limit }
	for _, r := range []*v1.IORates{u.Application, u.Disk} {
		if r != nil && !inRange(r.ReadIOPS, r.WriteIOPS, r.ReadBytes, r.WriteBytes, r.ReadLatencyMS, r.WriteLatencyMS,
			r.QueueDepth, r.Utilization) {
			return false
		}
	}
	return u.Replication == nil || inRange(u.Replication.SentBytes, u.Replication.ReceivedBytes)
}

// Sorted returns a copy of resources in one of the orders of v1.IOSortKeys.
func Sorted(resources []v1.ResourceIO, key string) []v1.ResourceIO {
	out := append([]v1.ResourceIO{}, resources...)
	slices.SortFunc(out, func(a, b v1.ResourceIO) int {
		return cmp.Or(v1.CompareIO(key, a.Application, b.Application), strings.Compare(a.Name, b.Name))
	})
	return out
}

// ConcernsResource reports whether an event is about a resource, or about a node that had one of its replicas.
func ConcernsResource(w *model.World, e v1.ClusterEvent, resource string) bool {
	if e.Resource != "" {
		return strings.EqualFold(e.Resource, resource)
	}
	r, ok := w.Resources.Get(resource, e.Node)
	return ok && r.Created != nil && r.Created.UnixMilli() <= e.Timestamp
}
