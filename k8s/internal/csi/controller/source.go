package controller

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// withGroupSettings fills in the layers and pools of the resource group if the class does not specify them.
func (s *Server) withGroupSettings(ctx context.Context, c class.Class) (class.Class, error) {
	g, err := s.cfg.Client.ResourceGroups.Get(ctx, c.Group)
	if err != nil && !client.IsNotFound(err) {
		return c, rpcError(err, "cannot get resource group %s", c.Group)
	}
	if g.SelectFilter == nil {
		return c, nil
	}
	if len(c.Filter.StoragePoolList) == 0 {
		c.Filter.StoragePoolList = g.SelectFilter.StoragePoolList
	}
	if c.FollowTopology && c.Filter.PlaceCount == nil {
		c.Filter.PlaceCount = g.SelectFilter.PlaceCount
	}
	if len(c.Filter.LayerStack) == 0 && len(g.SelectFilter.LayerStack) > 0 {
		c.Layers = nil
		for _, layer := range g.SelectFilter.LayerStack {
			c.Layers = append(c.Layers, v1.LayerType(strings.ToUpper(layer)))
		}
	}
	if !c.SupportsRemoteAccess() {
		c.Access = access.Local()
	}
	return c, nil
}

// topologyForCopy limits a clone or a restored volume to the topology of its pod, if the scheduler has placed that pod.
// The request also permits all other nodes, but the pod may be unable to follow the volume to the nodes of its source.
func (s *Server) topologyForCopy(ctx context.Context, spec volumeSpec) (*csi.TopologyRequirement, error) {
	preferred := spec.topology.GetPreferred()
	isClaimKnown := s.cfg.Kube != nil && spec.class.ClaimName != ""
	followsPod := len(preferred) > 0 && !spec.shared && !spec.class.HasManualPlacement()
	if spec.source == nil || !isClaimKnown || !followsPod {
		return spec.topology, nil
	}
	node, err := s.cfg.Kube.SelectedNode(ctx, spec.class.ClaimNamespace, spec.class.ClaimName)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, status.Errorf(codes.Unavailable, "cannot get the node of volume %s: %v", spec.id, err)
	}
	if node == "" {
		return spec.topology, nil
	}
	// The provisioner lists the selected node first.
	return &csi.TopologyRequirement{Preferred: preferred[:1], Requisite: preferred[:1]}, nil
}

func (spec volumeSpec) isReplicated() bool {
	return slices.Contains(spec.class.Layers, v1.LayerTypeDrbd)
}

func (spec volumeSpec) allowsPool(pool string) bool {
	pools := spec.class.Filter.StoragePoolList
	return len(pools) == 0 || containsFold(pools, pool)
}

func containsFold(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
}

// wrongPoolError returns the error for a source that is in a pool that the class does not allow, and cannot be
// copied, because no eligible node has one of its pools.
func (spec volumeSpec) wrongPoolError(source, pool string) error {
	return status.Errorf(codes.InvalidArgument,
		"storage class: parameter storagePool is %q, but %s is in storage pool %s "+
			"and no eligible node has one of these pools; use a class with storagePool %s",
		strings.Join(spec.class.Filter.StoragePoolList, " "), source, pool, pool)
}

// layerStackError returns a descriptive error if the controller refused to change the layers of a source, and
// nil for any other error.
func layerStackError(err error, source string) error {
	if !client.HasCode(err, v1.FailInvalidLayerStack) {
		return nil
	}
	return status.Errorf(codes.InvalidArgument,
		"storage class: parameters encryption and layerList cannot be applied to %s: %v", source, err)
}

// checkFileSystem rejects a source whose file system differs from the claim's. An empty type means unknown or
// raw.
func (spec volumeSpec) checkFileSystem(source, have string) error {
	if have == "" || spec.fs == "" || have == spec.fs {
		return nil
	}
	return status.Errorf(codes.InvalidArgument,
		"storage class: parameter csi.storage.k8s.io/fstype is %s, but %s has the "+
			"file system %s; use a class with fstype %s", spec.fs, source, have, have)
}

// destination says where a clone or a restored volume is created.
type destination struct {
	nodes []string
	// pool is empty for the pools of the source.
	pool string
	// isRemote is set if the source is not on the nodes.
	isRemote bool
}

// chooseDestination prefers the nodes of a source, whose storage pools are in pools. If the class or the topology
// allows none of them, it chooses one other node, from which DRBD syncs any further replicas.
func (s *Server) chooseDestination(
	ctx context.Context, spec volumeSpec, ns nodeList, source string, pools map[string][]string,
) (destination, error) {
	local := maps.Clone(pools)
	pool, err := s.targetPool(ctx, spec, local)
	if err != nil {
		return destination{}, err
	}
	nodes, localErr := spec.sourceNodes(ns, source, local)
	if localErr == nil || !ns.canRead(pools) {
		return destination{nodes: nodes, pool: pool}, localErr
	}
	if to, err := s.placeCopy(ctx, spec, ns); err != nil || to.isRemote {
		return to, err
	}
	return destination{}, localErr
}

// placeCopy returns the best node and pool in the requested topology for a copy of a source, or the zero value if
// none fits.
func (s *Server) placeCopy(ctx context.Context, spec volumeSpec, ns nodeList) (destination, error) {
	groups := ns.candidateGroups(spec)
	if len(groups) == 0 {
		groups = [][]string{nil}
	}
	for _, group := range groups {
		var names []string
		for _, n := range ns {
			isListed := len(spec.class.Nodes) == 0 || containsFold(spec.class.Nodes, n.name)
			if n.online && isListed && (group == nil || slices.Contains(group, n.name)) {
				names = append(names, n.name)
			}
		}
		if to, err := s.askPlacer(ctx, spec, names); err != nil || to.isRemote {
			return to, err
		}
	}
	return destination{}, nil
}

// askPlacer returns where the controller would place a replica among some nodes, or the zero value if none fits.
func (s *Server) askPlacer(ctx context.Context, spec volumeSpec, nodes []string) (destination, error) {
	if len(nodes) == 0 {
		return destination{}, nil
	}
	filter := spec.class.Filter
	filter.PlaceCount, filter.NodeNameList = new(v1.FlexInt(1)), nodes
	query := v1.QuerySizeInfoRequest{SelectFilter: &filter}
	resp, err := s.cfg.Client.ResourceGroups.QuerySizeInfo(ctx, spec.class.Group, query)
	if client.IsNotFound(err) { // the group of a class is created with its first volume
		resp, err = s.cfg.Client.ResourceGroups.QuerySizeInfo(ctx, "DfltRscGrp", query)
	}
	if err != nil {
		return destination{}, rpcError(err, "cannot find a node for volume %s", spec.id)
	}
	info := resp.SpaceInfo
	if info == nil || len(info.NextSpawnResult) == 0 || info.MaxVlmSizeInKiB < spec.sizeKiB {
		return destination{}, nil
	}
	next := info.NextSpawnResult[0]
	return destination{nodes: []string{next.NodeName}, pool: next.StorPoolName, isRemote: true}, nil
}

// targetPool returns the pool to which the data of a source must be copied, or "" if the class allows the
// source's own pools on a node. It also removes the nodes without that pool from pools, and updates the others.
func (s *Server) targetPool(ctx context.Context, spec volumeSpec, pools map[string][]string) (string, error) {
	for _, have := range pools {
		if !slices.ContainsFunc(have, func(pool string) bool { return !spec.allowsPool(pool) }) {
			return "", nil
		}
	}
	for _, pool := range spec.class.Filter.StoragePoolList {
		found, err := s.cfg.Client.StoragePools.View(ctx, client.Filter("storage_pools", pool))
		if err != nil {
			return "", rpcError(err, "cannot list the storage pools %s", pool)
		}
		found = slices.DeleteFunc(found, func(p v1.StoragePool) bool {
			return pools[strings.ToLower(p.NodeName)] == nil
		})
		if len(found) == 0 {
			continue
		}
		clear(pools)
		for _, p := range found {
			pools[strings.ToLower(p.NodeName)] = []string{pool}
		}
		return pool, nil
	}
	return "", nil
}

// awaitRestore waits until the data of a restored volume has been copied, if that is necessary.
func (s *Server) awaitRestore(ctx context.Context, id string) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		ops, err := s.cfg.Client.Operations.List(ctx, client.Filter("resources", id),
			client.Filter("states", "running"))
		if err != nil {
			return rpcError(err, "cannot get the status of the restore of volume %s", id)
		}
		if !slices.ContainsFunc(ops, func(op v1.Operation) bool { return op.Kind == "snapshot-restore" }) {
			return s.checkRestored(ctx, id)
		}
		select {
		case <-ctx.Done():
			return rpcError(ctx.Err(), "cannot wait for the restore of volume %s", id)
		case <-tick.C:
		}
	}
}

// checkRestored fails if the controller has deleted the replicas of a volume because its copy failed.
func (s *Server) checkRestored(ctx context.Context, id string) error {
	disks, err := s.listDiskful(ctx, id)
	isKept := func(r v1.ResourceWithVolumes) bool { return !slices.Contains(r.Flags, "DELETE") }
	if err != nil || slices.ContainsFunc(disks, isKept) {
		return err
	}
	// This code causes the volume to be rolled back.
	return status.Errorf(codes.ResourceExhausted,
		"the data of volume %s was not copied; 'holdfast operation list --resources %s' shows why", id, id)
}

// sourceNodes selects the nodes that create their replica from the source. pools holds the storage pools that
// the source occupies on each node.
func (spec volumeSpec) sourceNodes(ns nodeList, source string, pools map[string][]string) ([]string, error) {
	var usable []string
	var poolErr error
	for _, n := range ns {
		have, ok := pools[strings.ToLower(n.name)]
		if !ok {
			continue
		}
		if i := slices.IndexFunc(have, func(pool string) bool { return !spec.allowsPool(pool) }); i >= 0 {
			poolErr = spec.wrongPoolError(source, have[i])
			continue
		}
		if len(spec.class.Nodes) == 0 || containsFold(spec.class.Nodes, n.name) {
			usable = append(usable, n.name)
		}
	}
	if len(usable) == 0 && poolErr != nil {
		return nil, poolErr
	}
	if len(usable) == 0 && len(spec.class.Nodes) > 0 {
		return nil, status.Errorf(codes.InvalidArgument,
			"storage class: parameter nodeList is %q, but %s is on none of these nodes; "+
				"use a class that includes one of its nodes", strings.Join(spec.class.Nodes, " "), source)
	}
	preferred := ns.byPreference(spec, usable)
	if len(preferred) == 0 {
		return nil, status.Errorf(codes.ResourceExhausted,
			"%s is on node %s, which is offline, out of service or outside the requested topology",
			source, strings.Join(usable, " and "))
	}
	if !spec.isReplicated() {
		return preferred[:1], nil // nothing would keep a second replica in sync
	}
	return preferred, nil
}

// snapshotPools returns the storage pools of a snapshot by node name in lower case.
func snapshotPools(snap v1.Snapshot) map[string][]string {
	pools := map[string][]string{}
	for _, part := range snap.Snapshots {
		var names []string
		for _, v := range part.SnapshotVolumes {
			if pool := v.VolumeProps["StorPoolName"]; pool != "" {
				names = append(names, pool)
			}
		}
		pools[strings.ToLower(part.NodeName)] = names
	}
	return pools
}

// listDiskful returns the diskful replicas of a resource.
func (s *Server) listDiskful(ctx context.Context, resource string) ([]v1.ResourceWithVolumes, error) {
	all, err := s.cfg.Client.Resources.View(ctx, client.Filter("resources", resource))
	if err != nil {
		return nil, rpcError(err, "cannot list the replicas of volume %s", resource)
	}
	return slices.DeleteFunc(all, func(r v1.ResourceWithVolumes) bool { return !topology.HasDisk(r.Resource) }), nil
}

// replicaPools returns the storage pools of replicas by node name in lower case.
func replicaPools(replicas []v1.ResourceWithVolumes) map[string][]string {
	pools := map[string][]string{}
	for _, r := range replicas {
		node := strings.ToLower(r.NodeName)
		for _, v := range r.Volumes {
			pools[node] = append(pools[node], v.StoragePoolName)
		}
	}
	return pools
}

// verifyAgainstClass reads back a restored or cloned volume and compares it with its class. It runs before
// replicas are added, because if the volume has no DRBD layer, added replicas would be empty. It also catches
// volumes that an older driver started to create.
func (s *Server) verifyAgainstClass(ctx context.Context, spec volumeSpec) error {
	disks, err := s.listDiskful(ctx, spec.id)
	if err != nil {
		return err
	}
	if len(disks) > 1 && !spec.isReplicated() {
		return status.Errorf(codes.InvalidArgument,
			"volume %s has %d diskful replicas but is not replicated; it will be recreated", spec.id, len(disks))
	}
	want := slices.DeleteFunc(slices.Clone(spec.class.Layers), func(l v1.LayerType) bool {
		return l == v1.LayerTypeStorage
	})
	for _, r := range disks {
		if have := upperLayers(r.LayerObject); !slices.Equal(have, want) {
			return status.Errorf(codes.InvalidArgument,
				"storage class: parameters encryption and layerList request the layers %v above the storage, "+
					"but the source has %v; use a class with the layers of the source", want, have)
		}
		for _, v := range r.Volumes {
			if !spec.allowsPool(v.StoragePoolName) {
				return spec.wrongPoolError("the source", v.StoragePoolName)
			}
		}
	}
	return nil
}

// upperLayers lists the layers above the storage, from the top. The first child of a layer holds its data.
func upperLayers(top *v1.ResourceLayer) []v1.LayerType {
	var layers []v1.LayerType
	for l := top; l != nil && len(l.Children) > 0; l = &l.Children[0] {
		layers = append(layers, l.Type)
	}
	return layers
}
