package switchover

import (
	"context"
	"errors"
	"slices"
)

// Back hands the cluster to LINSTOR, from any stage, with all changes that were made meanwhile. It
// refuses before it stops anything where LINSTOR is not installed or cannot hold the cluster.
func (s *Switchover) Back(ctx context.Context) error {
	at, err := s.read()
	if err != nil {
		return err
	}
	switch at.Stage {
	case Linstor:
		return nil
	case Switching, Restoring:
		return s.restore(ctx, at.Nodes)
	}
	var nodes []node
	export := func(ctx context.Context) (err error) {
		nodes, err = s.exportForLinstor(ctx)
		return err
	}
	err = steps(ctx, s.here("Looking for LINSTOR's controller", s.script(hasLinstorController+"\n"+linstorRests)), export, s.enter(Returning),
		s.here("Stopping Holdfast's controller", s.script(stop(controller)+" && "+stop("linstor-controller"))),
		// Once more: changes were acknowledged until the controller stopped.
		export, s.Databases.ImportLinstor)
	if err != nil {
		return err
	}
	return s.restore(ctx, nodes)
}

func (s *Switchover) exportForLinstor(ctx context.Context) ([]node, error) {
	c, err := s.Databases.ExportHoldfast(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.judge(c.Findings, 0); err != nil {
		return nil, err
	}
	nodes, err := s.nodesOf(c.World)
	if err != nil {
		return nil, err
	}
	return nodes, s.on(nodes, "Looking for LINSTOR's satellites", s.script(hasLinstorSatellite))(ctx)
}

// restore starts LINSTOR's daemons on its database as it is. Its controller is started even if a
// node fails, so that the other nodes are managed.
func (s *Switchover) restore(ctx context.Context, nodes []node) error {
	if err := s.enter(Restoring, nodes...)(ctx); err != nil {
		return err
	}
	err := errors.Join(
		s.on(nodes, "Starting LINSTOR's satellites in place of Holdfast's", s.script(stop(satellite)+" && "+forgetCluster+" && "+start("linstor-satellite")))(ctx),
		s.here("Starting LINSTOR's controller", s.script(stop(controller)+" && "+start("linstor-controller")))(ctx))
	if err != nil {
		return err
	}
	if left := slices.DeleteFunc(slices.Clone(nodes), func(n node) bool { return !s.leftOut(n) }); len(left) > 0 {
		return s.enter(Restoring, left...)(ctx)
	}
	return s.enter(Linstor)(ctx)
}
