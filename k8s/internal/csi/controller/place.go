package controller

import (
	"context"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// nodeInfo holds the attributes of a node that matter for placement.
type nodeInfo struct {
	name   string
	online bool
	// inService is set if the node is online and accepts new replicas.
	inService bool
	segments  access.Segments
}

type nodeList []nodeInfo

// listNodes returns the current nodes with their topology.
func (s *Server) listNodes(ctx context.Context) (nodeList, error) {
	list, err := s.cfg.Client.Nodes.List(ctx)
	if err != nil {
		return nil, rpcError(err, "cannot list the nodes")
	}
	pools := map[string][]string{}
	if s.cfg.PoolLabels {
		all, err := s.cfg.Client.StoragePools.View(ctx)
		if err != nil {
			return nil, rpcError(err, "cannot list the storage pools")
		}
		pools = topology.PoolsByNode(all)
	}
	var out nodeList
	for _, n := range list {
		online := n.ConnectionStatus == "ONLINE"
		inService := online && !n.Maintenance && !slices.Contains(n.Flags, "EVACUATE")
		out = append(out, nodeInfo{name: n.Name, online: online, inService: inService,
			segments: topology.Of(n, s.cfg.Class.TopologyPrefix, pools[strings.ToLower(n.Name)])})
	}
	return out, nil
}

// diskfulTopology returns the topology of the nodes that have a diskful replica.
func (ns nodeList) diskfulTopology(replicas []v1.Resource) []access.Segments {
	var out []access.Segments
	for _, n := range ns {
		if slices.ContainsFunc(replicas, func(r v1.Resource) bool {
			return topology.HasDisk(r) && strings.EqualFold(r.NodeName, n.name)
		}) {
			out = append(out, n.segments)
		}
	}
	return out
}

// candidateGroups returns groups of candidate nodes for the first replica, best group first. For each
// requested topology, it lists the nodes in that topology, and then the nodes whose replicas can be used from
// it.
func (ns nodeList) candidateGroups(spec volumeSpec) [][]string {
	var out [][]string
	add := func(match func(nodeInfo) bool) {
		var names []string
		for _, n := range ns {
			if match(n) {
				names = append(names, n.name)
			}
		}
		if len(names) > 0 && !slices.ContainsFunc(out, func(have []string) bool { return slices.Equal(have, names) }) {
			out = append(out, names)
		}
	}
	for _, list := range [][]*csi.Topology{spec.topology.GetPreferred(), spec.topology.GetRequisite()} {
		for _, t := range list {
			requested := access.Segments(t.GetSegments())
			add(func(n nodeInfo) bool { return requested.SubsetOf(n.segments) })
			add(func(n nodeInfo) bool {
				return slices.ContainsFunc(ns, func(consumer nodeInfo) bool {
					return requested.SubsetOf(consumer.segments) &&
						spec.class.Access.Allows(consumer.segments, n.segments)
				})
			})
		}
	}
	return out
}

// byPreference returns the nodes in names that are in service and satisfy the requested topology, most preferred
// first. If no topology is requested, it returns all that are in service.
func (ns nodeList) byPreference(spec volumeSpec, names []string) []string {
	groups := ns.candidateGroups(spec)
	if len(groups) == 0 {
		groups = [][]string{names}
	}
	var out []string
	for _, g := range groups {
		for _, n := range ns {
			eligible := n.inService && containsFold(g, n.name) && containsFold(names, n.name)
			if eligible && !slices.Contains(out, n.name) {
				out = append(out, n.name)
			}
		}
	}
	return out
}

// place ensures that the volume has all its replicas, one of them in the requested topology.
func (s *Server) place(ctx context.Context, spec volumeSpec, ns nodeList) error {
	have, err := s.cfg.Client.Resources.List(ctx, spec.id)
	if err != nil {
		return rpcError(err, "cannot list the replicas of volume %s", spec.id)
	}
	if spec.source != nil && len(ns.diskfulTopology(have)) == 0 {
		// Replicas placed now would be empty.
		return status.Errorf(codes.Internal, "volume %s has no replica with the data of its source", spec.id)
	}
	if spec.class.HasManualPlacement() {
		return s.placeManually(ctx, spec)
	}
	groups := ns.candidateGroups(spec)
	if len(groups) > 0 && !spec.class.IgnoreTopology {
		if err := s.placeFirstReplica(ctx, spec, groups, have); err != nil {
			return err
		}
	}
	if spec.class.FollowTopology && spec.isReplicated() {
		if err := s.followTopology(ctx, spec, ns); err != nil {
			return err
		}
	}
	filter := &v1.AutoSelectFilter{}
	wouldBeEmpty := spec.source != nil && !spec.isReplicated() // a second replica would not get the source's data
	if !spec.class.SupportsRemoteAccess() || wouldBeEmpty {
		filter.PlaceCount = new(v1.FlexInt(1)) // nothing would keep further replicas in sync
	}
	if _, err := s.cfg.Client.Resources.Autoplace(ctx, spec.id, v1.AutoPlaceRequest{SelectFilter: filter}); err != nil {
		return rpcError(err, "cannot place the replicas of volume %s", spec.id)
	}
	return nil
}

// placeFirstReplica ensures that one replica is in the requested topology.
func (s *Server) placeFirstReplica(ctx context.Context, spec volumeSpec, groups [][]string, have []v1.Resource) error {
	for _, r := range have {
		if slices.ContainsFunc(groups, func(g []string) bool {
			return topology.HasDisk(r) && slices.Contains(g, r.NodeName)
		}) {
			return nil
		}
		if spec.class.SupportsRemoteAccess() {
			continue
		}
		if spec.source != nil {
			return status.Errorf(codes.ResourceExhausted,
				"volume %s is not replicated and the data of its source is on node %s, "+
					"which is outside the requested topology", spec.id, r.NodeName)
		}
		// An earlier attempt for another node left this replica. It is empty and was never returned to
		// Kubernetes. Without replication, a second replica would hold different data.
		if _, err := s.cfg.Client.Resources.Delete(ctx, spec.id, r.NodeName); err != nil {
			return rpcError(err, "cannot delete the replica of volume %s on node %s", spec.id, r.NodeName)
		}
	}
	var lastErr error
	for _, g := range groups {
		lastErr = s.addReplica(ctx, spec, g)
		if status.Code(lastErr) != codes.ResourceExhausted {
			return lastErr
		}
	}
	return lastErr
}

// followTopology places one replica in each preferred topology, in order, until the volume has enough. It skips
// topologies that have no room or that the constraints of the class exclude.
func (s *Server) followTopology(ctx context.Context, spec volumeSpec, ns nodeList) error {
	for _, t := range spec.topology.GetPreferred() {
		have, err := s.cfg.Client.Resources.List(ctx, spec.id)
		if err != nil {
			return rpcError(err, "cannot list the replicas of volume %s", spec.id)
		}
		disks, requested := ns.diskfulTopology(have), access.Segments(t.GetSegments())
		if len(disks) >= spec.replicaCount() {
			break
		}
		var names []string
		for _, n := range ns {
			if requested.SubsetOf(n.segments) {
				names = append(names, n.name)
			}
		}
		if len(names) == 0 || slices.ContainsFunc(disks, requested.SubsetOf) {
			continue
		}
		if err := s.addReplica(ctx, spec, names); err != nil && status.Code(err) != codes.ResourceExhausted {
			return err
		}
	}
	return nil
}

// addReplica places one more replica on one of the nodes.
func (s *Server) addReplica(ctx context.Context, spec volumeSpec, nodes []string) error {
	_, err := s.cfg.Client.Resources.Autoplace(ctx, spec.id, v1.AutoPlaceRequest{
		SelectFilter: &v1.AutoSelectFilter{NodeNameList: nodes, AdditionalPlaceCount: new(v1.FlexInt(1))}})
	if err != nil {
		return rpcError(err, "cannot place volume %s on one of the nodes %s", spec.id, strings.Join(nodes, ", "))
	}
	return nil
}

// placeManually creates replicas on the nodes that the class lists.
func (s *Server) placeManually(ctx context.Context, spec volumeSpec) error {
	for i, node := range slices.Concat(spec.class.Nodes, spec.class.Clients) {
		_, err := s.cfg.Client.Resources.MakeAvailable(ctx, spec.id, node,
			v1.ResourceMakeAvailable{Diskful: i < len(spec.class.Nodes)})
		if err != nil {
			return rpcError(err, "cannot place volume %s on node %s", spec.id, node)
		}
	}
	return nil
}
