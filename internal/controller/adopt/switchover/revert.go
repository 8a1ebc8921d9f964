package switchover

import (
	"context"
	"errors"
	"slices"
)

// Revert returns the cluster to LINSTOR, from any stage, including all changes made under Holdfast. If
// LINSTOR is not installed or cannot represent the cluster, Revert fails before it stops anything.
func (s *Switchover) Revert(ctx context.Context) error {
	current, err := s.readCheckpoint()
	if err != nil {
		return err
	}
	switch current.Stage {
	case Linstor:
		return nil
	case Switching, Restoring:
		return s.restore(ctx, current.Nodes)
	}
	var nodes []node
	export := func(ctx context.Context) (err error) {
		nodes, err = s.exportForLinstor(ctx)
		return err
	}
	err = runSteps(ctx, s.onLocalHost("Checking for the LINSTOR controller",
		s.script(checkControllerPackage+"\n"+checkLinstorStopped)), export, s.enter(Reverting),
		s.onLocalHost("Stopping the Holdfast controller",
			s.script(stopUnit(controller)+" && "+stopUnit("linstor-controller"))),
		// Export again, because the controller acknowledged changes until it stopped.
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
	if err := s.evaluate(c.Findings, 0); err != nil {
		return nil, err
	}
	nodes, err := s.nodesOf(c.World)
	if err != nil {
		return nil, err
	}
	return nodes, s.onNodes(nodes, "Checking for the LINSTOR satellites", s.script(checkSatellitePackage))(ctx)
}

// restore starts LINSTOR's daemons on its current database. It starts the controller even if a node fails, so
// that the other nodes are managed.
func (s *Switchover) restore(ctx context.Context, nodes []node) error {
	if err := s.enter(Restoring, nodes...)(ctx); err != nil {
		return err
	}
	err := errors.Join(
		s.onNodes(nodes, "Replacing the Holdfast satellites with LINSTOR satellites",
			s.script(stopUnit(satellite)+" && "+resetSatellite+" && "+startUnit("linstor-satellite")))(ctx),
		s.onLocalHost("Starting the LINSTOR controller",
			s.script(stopUnit(controller)+" && "+startUnit("linstor-controller")))(ctx))
	if err != nil {
		return err
	}
	if remaining := slices.DeleteFunc(slices.Clone(nodes), func(n node) bool {
		return !s.isSkipped(n)
	}); len(remaining) > 0 {
		return s.enter(Restoring, remaining...)(ctx)
	}
	return s.enter(Linstor)(ctx)
}
