package ctrllink

import (
	"context"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Host handles the requests that concern the host rather than its volumes.
type Host interface {
	// Files installs external files or reports their state.
	Files(ctx context.Context, req wire.FilesRequest) (wire.FilesResponse, error)
	// InstallTLS prepares the node for TLS handshakes, and reports whether it is ready.
	InstallTLS(ctx context.Context, want wire.NodeTLS) *wire.NodeTLSReport
	// Reactor runs a command that manages promoter services.
	Reactor(ctx context.Context, req wire.ReactorRequest) (wire.ReactorResponse, error)
	// Collect gathers logs and state, without secrets.
	Collect(ctx context.Context, req wire.CollectRequest) (wire.CollectResponse, error)
}

// Files implements link.Peer.
func (s *Service) Files(ctx context.Context, req wire.FilesRequest) (wire.FilesResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.FilesResponse{}, err
	}
	return s.cfg.Host.Files(ctx, req)
}

// Reactor implements link.Peer.
func (s *Service) Reactor(ctx context.Context, req wire.ReactorRequest) (wire.ReactorResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.ReactorResponse{}, err
	}
	return s.cfg.Host.Reactor(ctx, req)
}

// Collect implements link.Peer.
func (s *Service) Collect(ctx context.Context, req wire.CollectRequest) (wire.CollectResponse, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return wire.CollectResponse{}, err
	}
	return s.cfg.Host.Collect(ctx, req)
}

// Extents implements link.Peer.
func (s *Service) Extents(ctx context.Context, req wire.ExtentsRequest) (v1.SnapshotExtents, error) {
	if err := s.admit(ctx, req.Fence, false); err != nil {
		return v1.SnapshotExtents{}, err
	}
	return s.cfg.Agent.Transfers().Extents(ctx, req)
}

// Inventory implements link.Peer. A controller in safe mode has no session, so only its cluster is checked.
func (s *Service) Inventory(ctx context.Context, req wire.InventoryRequest) (wire.Inventory, error) {
	s.mu.Lock()
	isForeign := s.fence.Cluster != "" && s.fence.Cluster != req.Fence.Cluster
	s.mu.Unlock()
	if _, authenticated := callerOf(ctx); isForeign && !authenticated {
		return wire.Inventory{}, rejectOtherController("the satellite belongs to another cluster")
	}
	return s.cfg.Agent.Inventory(ctx), nil
}
