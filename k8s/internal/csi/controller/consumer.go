package controller

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// propLocalAccess makes moves leave the disk on the node that uses the volume.
const propLocalAccess = "Holdfast/LocalAccess"

// admitConsumer keeps drains and moves from taking the data away from a new pod.
func (s *Server) admitConsumer(ctx context.Context, id, node, policy string) error {
	if err := s.checkNotDrained(ctx, id, node); err != nil {
		return err
	}
	if policy != access.Local().String() {
		return nil
	}
	d, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if err == nil && d.Props[propLocalAccess] == "" {
		_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, id,
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{propLocalAccess: "true"}})
	}
	if err != nil && !client.HasCode(err, v1.FailInvalidProp) { // LINSTOR does not know the property
		return rpcError(err, "cannot record that volume %s needs a local disk", id)
	}
	return nil
}

// checkNotDrained refuses new remote access to a volume whose only disk is about to go offline. The pod that a drain
// has evicted from that node would otherwise start elsewhere, and lose its volume with the reboot.
func (s *Server) checkNotDrained(ctx context.Context, id, node string) error {
	replicas, err := s.cfg.Client.Resources.List(ctx, id)
	if err != nil {
		return rpcError(err, "cannot list the replicas of volume %s", id)
	}
	isAttached := slices.ContainsFunc(replicas, func(r v1.Resource) bool {
		return strings.EqualFold(r.NodeName, node) && (topology.HasDisk(r) || isDisklessClient(r))
	})
	disks := slices.DeleteFunc(replicas, func(r v1.Resource) bool { return !topology.HasDisk(r) })
	if isAttached || len(disks) != 1 {
		return nil
	}
	n, err := s.cfg.Client.Nodes.Get(ctx, disks[0].NodeName)
	if err != nil {
		return rpcError(err, "cannot get node %s", disks[0].NodeName)
	}
	if n.Maintenance {
		return status.Errorf(codes.Unavailable, "the only replica of volume %s is on node %s, which is cordoned or in "+
			"maintenance mode; the volume is attached when that node is back in service", id, n.Name)
	}
	return nil
}
