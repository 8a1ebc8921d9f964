package switchover

import (
	"context"
	"errors"
	"slices"
)

// Switch migrates the cluster to Holdfast, from any stage. If Holdfast already manages the cluster, Switch
// migrates the nodes that were skipped. If the comparison fails, the LINSTOR controller is restarted.
func (s *Switchover) Switch(ctx context.Context) error {
	current, err := s.readCheckpoint()
	if err != nil {
		return err
	}
	switch current.Stage {
	case Linstor:
		if err := s.onLocalHost("Checking this host",
			s.script(checkLinstorActive+"\n"+checkNoReactor))(ctx); err != nil {
			return err
		}
		return s.migrate(ctx, nil)
	case Switching, Restoring:
		// LINSTOR may have run in the meantime, so nothing from the previous attempt is reused.
		return s.migrate(ctx, current.Nodes)
	}
	if err := s.onLocalHost("Checking this host", s.script(checkLinstorStopped))(ctx); err != nil {
		return err
	}
	c, err := s.Databases.ExportHoldfast(ctx)
	if err != nil {
		return err
	}
	nodes, err := s.nodesOf(c.World)
	if err != nil {
		return err
	}
	if current.Stage == Holdfast {
		remaining := slices.DeleteFunc(nodes, func(n node) bool {
			return s.isSkipped(n) || s.isRunning(ctx, n, satellite)
		})
		if err := s.checkNodes(ctx, Cluster{World: c.World}, remaining); err != nil {
			return err
		}
		return s.startHoldfast(remaining)(ctx)
	}
	return runSteps(ctx, s.startHoldfast(nodes), s.confirm)
}

// migrate performs a complete switch. The touched nodes may already be running a Holdfast satellite.
func (s *Switchover) migrate(ctx context.Context, touched []node) error {
	err := runSteps(ctx, s.enter(Switching, touched...),
		s.onLocalHost("Stopping the LINSTOR controller",
			s.script(stopUnit(controller)+" && "+stopUnit("linstor-controller"))))
	if err != nil {
		return err
	}
	nodes, err := s.prepare(ctx)
	if err != nil {
		return errors.Join(err, s.restore(context.WithoutCancel(ctx), touched))
	}
	return runSteps(ctx,
		// Satellites from an earlier switch are bound to the certificates of the database that is about to be
		// replaced.
		s.onNodes(touched, "Resetting the Holdfast satellites", s.script(stopUnit(satellite)+" && "+resetSatellite)),
		s.Databases.ImportHoldfast,
		// Holdfast acknowledges changes as soon as its controller runs.
		s.enter(Confirming), s.startHoldfast(nodes), s.confirm)
}

// prepare exports the LINSTOR database and compares it with the nodes. It does not stop any satellite.
func (s *Switchover) prepare(ctx context.Context) ([]node, error) {
	c, err := s.Databases.ExportLinstor(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := s.nodesOf(c.World)
	if err != nil {
		return nil, err
	}
	return nodes, s.checkNodes(ctx, c, nodes)
}

// checkNodes returns an error if a node is not ready for the Holdfast satellite.
func (s *Switchover) checkNodes(ctx context.Context, c Cluster, nodes []node) error {
	if err := s.onNodes(nodes, "Checking for other controllers", s.script(checkNoLinstorController))(ctx); err != nil {
		return err
	}
	return s.shadow(ctx, c, nodes)
}

func (s *Switchover) isRunning(ctx context.Context, n node, unit string) bool {
	return s.script("systemctl is-active -q "+unit)(ctx, n) == nil
}

func (s *Switchover) startHoldfast(nodes []node) func(context.Context) error {
	return func(ctx context.Context) error {
		return runSteps(ctx,
			s.onNodes(nodes, "Replacing the LINSTOR satellites with Holdfast satellites",
				s.replace("linstor-satellite", satellite)),
			s.onLocalHost("Starting the Holdfast controller", s.replace("linstor-controller", controller)))
	}
}

// replace starts a Holdfast daemon in place of its LINSTOR counterpart. If the Holdfast daemon is already
// running, it is left alone, because it may have been upgraded since.
func (s *Switchover) replace(linstorUnit, holdfastUnit string) nodeFunc {
	return func(ctx context.Context, n node) error {
		if s.isRunning(ctx, n, holdfastUnit) {
			return nil
		}
		if err := s.install(holdfastUnit)(ctx, n); err != nil {
			return err
		}
		return s.script(stopUnit(linstorUnit)+" && "+startUnit(holdfastUnit))(ctx, n)
	}
}

func (s *Switchover) confirm(ctx context.Context) error {
	confirm := func(ctx context.Context, _ node) error { return s.Confirm(ctx, len(s.Without) > 0) }
	return runSteps(ctx, s.onLocalHost("Leaving safe mode", confirm), s.enter(Holdfast))
}
