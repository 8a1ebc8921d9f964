package controller

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// withGroupSettings completes the class with the layers and pools of its resource group, which
// apply where the class does not name its own.
func (s *Server) withGroupSettings(ctx context.Context, c class.Class) (class.Class, error) {
	g, err := s.cfg.Client.ResourceGroups.Get(ctx, c.Group)
	if err != nil && !client.IsNotFound(err) {
		return c, failed(err, "look for resource group %s", c.Group)
	}
	if g.SelectFilter == nil {
		return c, nil
	}
	if len(c.Filter.StoragePoolList) == 0 {
		c.Filter.StoragePoolList = g.SelectFilter.StoragePoolList
	}
	if len(c.Filter.LayerStack) == 0 && len(g.SelectFilter.LayerStack) > 0 {
		c.Layers = nil
		for _, layer := range g.SelectFilter.LayerStack {
			c.Layers = append(c.Layers, v1.LayerType(strings.ToUpper(layer)))
		}
	}
	if !c.Remote() {
		c.Access = access.Local()
	}
	return c, nil
}

func (o order) replicated() bool { return slices.Contains(o.class.Layers, v1.LayerTypeDrbd) }

func (o order) allowsPool(pool string) bool {
	pools := o.class.Filter.StoragePoolList
	return len(pools) == 0 || containsFold(pools, pool)
}

func containsFold(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
}

// wrongPool refuses a source in a pool that the class does not allow: a restored or cloned volume
// shares its blocks with the source.
func (o order) wrongPool(source, pool string) error {
	return status.Errorf(codes.InvalidArgument, "storage class: parameter storagePool is %q, but %s is in storage pool %s "+
		"and cannot be copied to another pool; use a class with storagePool %s",
		strings.Join(o.class.Filter.StoragePoolList, " "), source, pool, pool)
}

// layersRefused explains a refusal of the controller to change the layers of a source.
func layersRefused(err error, source string) error {
	if !client.HasCode(err, v1.FailInvalidLayerStack) {
		return nil
	}
	return status.Errorf(codes.InvalidArgument, "storage class: parameters encryption and layerList do not fit %s: only DRBD can be "+
		"added or removed; use a class with the same encryption and caches as the source (%v)", source, err)
}

// checkFileSystem refuses a source with another file system than the claim's. An empty type is unknown or raw.
func (o order) checkFileSystem(source, have string) error {
	if have == "" || o.fs == "" || have == o.fs {
		return nil
	}
	return status.Errorf(codes.InvalidArgument, "storage class: parameter csi.storage.k8s.io/fstype is %s, but %s has the "+
		"file system %s; use a class with fstype %s", o.fs, source, have, have)
}

// sourceNodes chooses the nodes that create their replica from the source. pools has the storage
// pools that the source occupies on each node.
func (o order) sourceNodes(ns nodes, source string, pools map[string][]string) ([]string, error) {
	var usable []string
	var refusal error
	for _, n := range ns {
		have, ok := pools[strings.ToLower(n.name)]
		if !ok {
			continue
		}
		if i := slices.IndexFunc(have, func(pool string) bool { return !o.allowsPool(pool) }); i >= 0 {
			refusal = o.wrongPool(source, have[i])
			continue
		}
		if len(o.class.Nodes) == 0 || containsFold(o.class.Nodes, n.name) {
			usable = append(usable, n.name)
		}
	}
	if len(usable) == 0 && refusal != nil {
		return nil, refusal
	}
	if len(usable) == 0 && len(o.class.Nodes) > 0 {
		return nil, status.Errorf(codes.InvalidArgument, "storage class: parameter nodeList is %q, but %s is on none of these nodes; "+
			"use a class that includes one of its nodes", strings.Join(o.class.Nodes, " "), source)
	}
	on := ns.preferred(o, usable)
	if len(on) == 0 {
		return nil, status.Errorf(codes.ResourceExhausted, "%s is on node %s, which is offline or not where the volume is wanted",
			source, strings.Join(usable, " and "))
	}
	if !o.replicated() {
		return on[:1], nil // nothing would keep a second disk in sync
	}
	return on, nil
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

// disks lists the diskful replicas of a resource.
func (s *Server) disks(ctx context.Context, resource string) ([]v1.ResourceWithVolumes, error) {
	all, err := s.cfg.Client.Resources.View(ctx, client.Filter("resources", resource))
	if err != nil {
		return nil, failed(err, "list the replicas of volume %s", resource)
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

// verifyCopy reads a restored or cloned volume back and compares it with its class. It runs before
// replicas are added, because without DRBD these would be empty disks. It also catches volumes that an
// older driver began.
func (s *Server) verifyCopy(ctx context.Context, o order) error {
	disks, err := s.disks(ctx, o.id)
	if err != nil {
		return err
	}
	if len(disks) > 1 && !o.replicated() {
		return status.Errorf(codes.InvalidArgument, "volume %s has %d disks that are not replicated; it is created again", o.id, len(disks))
	}
	want := slices.DeleteFunc(slices.Clone(o.class.Layers), func(l v1.LayerType) bool { return l == v1.LayerTypeStorage })
	for _, r := range disks {
		if have := upperLayers(r.LayerObject); !slices.Equal(have, want) {
			return status.Errorf(codes.InvalidArgument, "storage class: parameters encryption and layerList ask for the layers %v above "+
				"the storage, but the source gives %v; use a class with the layers of the source", want, have)
		}
		for _, v := range r.Volumes {
			if !o.allowsPool(v.StoragePoolName) {
				return o.wrongPool("the source", v.StoragePoolName)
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
