package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// NodeService calls the endpoints of nodes and their network interfaces.
type NodeService struct{ c *Client }

// List returns all nodes. Filters: "nodes", "props".
func (s *NodeService) List(ctx context.Context, opts ...Option) ([]v1.Node, error) {
	return get[[]v1.Node](ctx, s.c, path("nodes"), opts)
}

// Get returns one node.
func (s *NodeService) Get(ctx context.Context, name string, opts ...Option) (v1.Node, error) {
	return get[v1.Node](ctx, s.c, path("nodes", name), opts)
}

// Create registers a node.
func (s *NodeService) Create(ctx context.Context, node v1.Node, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("nodes"), node, opts)
}

// CreateEbs registers an EBS target.
func (s *NodeService) CreateEbs(ctx context.Context, node v1.NodeCreateEbs, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("nodes", "ebs"), node, opts)
}

// Modify changes the node's type and properties.
func (s *NodeService) Modify(ctx context.Context, name string, m v1.NodeModify, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name), m, opts)
}

// Delete deletes a node once its resources have been removed.
func (s *NodeService) Delete(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("nodes", name), nil, opts)
}

// Lost removes a node that is permanently lost.
func (s *NodeService) Lost(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("nodes", name, "lost"), nil, opts)
}

// Reconnect closes and reestablishes the connection to the node's satellite.
func (s *NodeService) Reconnect(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name, "reconnect"), nil, opts)
}

// Adopt lets another host replace the node.
func (s *NodeService) Adopt(ctx context.Context, name string, a v1.NodeAdopt, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name, "adopt"), a, opts)
}

// Leave deletes a node and releases its satellite, which can then join another cluster.
func (s *NodeService) Leave(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name, "leave"), nil, opts)
}

// Revoke rejects the key of the node's satellite permanently, and ends its connections.
func (s *NodeService) Revoke(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name, "revoke"), nil, opts)
}

// JoinToken creates a token with which a host joins the cluster as the node.
func (s *NodeService) JoinToken(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("nodes", name, "join-token"), nil, opts)
}

// Restore returns an evicted or evacuating node to service.
func (s *NodeService) Restore(ctx context.Context, name string, r v1.NodeRestore, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name, "restore"), r, opts)
}

// Evacuate moves all replicas off the node.
func (s *NodeService) Evacuate(ctx context.Context, name string, e v1.NodeEvacuate, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name, "evacuate"), e, opts)
}

// EnterMaintenance starts the operation that puts a node into maintenance mode.
func (s *NodeService) EnterMaintenance(
	ctx context.Context, name string, r v1.MaintenanceEnter, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("nodes", name, "maintenance", "enter"), r, opts)
}

// ExitMaintenance starts the operation that ends the maintenance mode of a node, if it is in that mode.
func (s *NodeService) ExitMaintenance(
	ctx context.Context, name string, r v1.MaintenanceExit, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("nodes", name, "maintenance", "exit"), r, opts)
}

// Evict declares an offline node failed and replaces its replicas.
func (s *NodeService) Evict(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name, "evict"), nil, opts)
}

// Config returns the satellite's configuration.
func (s *NodeService) Config(ctx context.Context, name string, opts ...Option) (v1.SatelliteConfig, error) {
	return get[v1.SatelliteConfig](ctx, s.c, path("nodes", name, "config"), opts)
}

// SetConfig changes the satellite's log levels.
func (s *NodeService) SetConfig(
	ctx context.Context, name string, cfg v1.SatelliteConfig, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", name, "config"), cfg, opts)
}

// Interfaces returns the node's network interfaces.
func (s *NodeService) Interfaces(ctx context.Context, node string, opts ...Option) ([]v1.NetInterface, error) {
	return get[[]v1.NetInterface](ctx, s.c, path("nodes", node, "net-interfaces"), opts)
}

// Interface returns one network interface.
func (s *NodeService) Interface(ctx context.Context, node, name string, opts ...Option) (v1.NetInterface, error) {
	return get[v1.NetInterface](ctx, s.c, path("nodes", node, "net-interfaces", name), opts)
}

// CreateInterface adds a network interface.
func (s *NodeService) CreateInterface(
	ctx context.Context, node string, i v1.NetInterface, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("nodes", node, "net-interfaces"), i, opts)
}

// ModifyInterface changes a network interface.
func (s *NodeService) ModifyInterface(
	ctx context.Context, node, name string, i v1.NetInterface, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", node, "net-interfaces", name), i, opts)
}

// DeleteInterface removes a network interface.
func (s *NodeService) DeleteInterface(ctx context.Context, node, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("nodes", node, "net-interfaces", name), nil, opts)
}

// PropertiesInfo returns the properties that can be set on a node.
func (s *NodeService) PropertiesInfo(ctx context.Context, opts ...Option) (map[string]v1.PropsInfo, error) {
	return get[map[string]v1.PropsInfo](ctx, s.c, path("nodes", "properties", "info"), opts)
}
