package controller

import (
	"context"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// host is a node as volumes are placed on it.
type host struct {
	name     string
	online   bool
	segments access.Segments
}

type nodes []host

// nodes asks for the present nodes with their topology.
func (s *Server) nodes(ctx context.Context) (nodes, error) {
	list, err := s.cfg.Client.Nodes.List(ctx)
	if err != nil {
		return nil, failed(err, "list the nodes")
	}
	pools := map[string][]string{}
	if s.cfg.PoolLabels {
		all, err := s.cfg.Client.StoragePools.View(ctx)
		if err != nil {
			return nil, failed(err, "list the storage pools")
		}
		pools = topology.Pools(all)
	}
	var out nodes
	for _, n := range list {
		out = append(out, host{name: n.Name, online: n.ConnectionStatus == "ONLINE",
			segments: topology.Of(n, s.cfg.Class.Namespace, pools[strings.ToLower(n.Name)])})
	}
	return out, nil
}

// of gives the topology of the replicas that have a disk.
func (ns nodes) of(replicas []v1.Resource) []access.Segments {
	var out []access.Segments
	for _, n := range ns {
		if slices.ContainsFunc(replicas, func(r v1.Resource) bool { return topology.HasDisk(r) && strings.EqualFold(r.NodeName, n.name) }) {
			out = append(out, n.segments)
		}
	}
	return out
}

// where lists groups of nodes for the first replica, the best group first: those where
// the volume is wanted, and then those from which it can be used there.
func (ns nodes) where(o order) [][]string {
	var out [][]string
	add := func(match func(host) bool) {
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
	for _, list := range [][]*csi.Topology{o.where.GetPreferred(), o.where.GetRequisite()} {
		for _, t := range list {
			there := access.Segments(t.GetSegments())
			add(func(n host) bool { return there.Within(n.segments) })
			add(func(n host) bool {
				return slices.ContainsFunc(ns, func(user host) bool {
					return there.Within(user.segments) && o.class.Access.Reaches(user.segments, n.segments)
				})
			})
		}
	}
	return out
}

// preferred puts those of some nodes that are online in the order in which the volume is
// wanted there. Without a wish all are taken.
func (ns nodes) preferred(o order, of []string) []string {
	groups := ns.where(o)
	if len(groups) == 0 {
		groups = [][]string{of}
	}
	var out []string
	for _, g := range groups {
		for _, n := range ns {
			if n.online && containsFold(g, n.name) && containsFold(of, n.name) && !slices.Contains(out, n.name) {
				out = append(out, n.name)
			}
		}
	}
	return out
}

// place sees to it that the volume has its replicas, one of them where it is wanted.
func (s *Server) place(ctx context.Context, o order, ns nodes) error {
	have, err := s.cfg.Client.Resources.List(ctx, o.id)
	if err != nil {
		return failed(err, "list the replicas of volume %s", o.id)
	}
	if o.source != nil && len(ns.of(have)) == 0 {
		// Replicas that were placed now would be empty.
		return status.Errorf(codes.Internal, "volume %s has no replica with the data that it is made from", o.id)
	}
	if o.class.Manual() {
		return s.placeByHand(ctx, o)
	}
	groups := ns.where(o)
	if len(groups) > 0 && !o.class.Anywhere {
		if err := s.placeFirst(ctx, o, groups, have); err != nil {
			return err
		}
	}
	count := &v1.AutoSelectFilter{}
	wouldBeEmpty := o.source != nil && !o.replicated() // a second disk would not get the source's data
	if !o.class.Remote() || wouldBeEmpty {
		count.PlaceCount = new(v1.FlexInt(1)) // copies that nobody keeps in step
	}
	if _, err := s.cfg.Client.Resources.Autoplace(ctx, o.id, v1.AutoPlaceRequest{SelectFilter: count}); err != nil {
		return failed(err, "place the replicas of volume %s", o.id)
	}
	return nil
}

// placeFirst sees to it that one replica is where the volume is wanted.
func (s *Server) placeFirst(ctx context.Context, o order, groups [][]string, have []v1.Resource) error {
	for _, r := range have {
		if slices.ContainsFunc(groups, func(g []string) bool { return topology.HasDisk(r) && slices.Contains(g, r.NodeName) }) {
			return nil
		}
		if o.class.Remote() {
			continue
		}
		if o.source != nil {
			return status.Errorf(codes.ResourceExhausted, "volume %s is not replicated and the data that it is made from is on node %s, where it is not wanted", o.id, r.NodeName)
		}
		// Left by an earlier try for another node, empty and never handed out. A second copy
		// beside it would be another volume.
		if _, err := s.cfg.Client.Resources.Delete(ctx, o.id, r.NodeName); err != nil {
			return failed(err, "take volume %s away from node %s", o.id, r.NodeName)
		}
	}
	var last error
	for _, g := range groups {
		_, err := s.cfg.Client.Resources.Autoplace(ctx, o.id, v1.AutoPlaceRequest{
			SelectFilter: &v1.AutoSelectFilter{NodeNameList: g, AdditionalPlaceCount: new(v1.FlexInt(1))}})
		if err == nil {
			return nil
		}
		last = failed(err, "place volume %s on one of the nodes %s", o.id, strings.Join(g, ", "))
		if status.Code(last) != codes.ResourceExhausted {
			return last
		}
	}
	return last
}

// placeByHand uses the nodes that the class names.
func (s *Server) placeByHand(ctx context.Context, o order) error {
	for i, node := range slices.Concat(o.class.Nodes, o.class.Clients) {
		_, err := s.cfg.Client.Resources.MakeAvailable(ctx, o.id, node, v1.ResourceMakeAvailable{Diskful: i < len(o.class.Nodes)})
		if err != nil {
			return failed(err, "place volume %s on node %s", o.id, node)
		}
	}
	return nil
}
