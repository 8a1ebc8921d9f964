package switchover

import (
	"context"
	"errors"
	"slices"
)

// Switch migrates the cluster to Holdfast, from any stage. If Holdfast already manages the cluster, Switch
// migrates the nodes that were skipped. If the Holdfast controller cannot take over, LINSTOR is started again.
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
		return runSteps(ctx, s.startController, s.replaceSatellites(remaining))
	}
	if err := s.startController(ctx); err != nil {
		return err
	}
	return s.finish(ctx, nodes)
}

// migrate performs a complete switch. The touched nodes may already be running a Holdfast satellite.
func (s *Switchover) migrate(ctx context.Context, touched []node) error {
	if err := s.enter(Switching, touched...)(ctx); err != nil {
		return err
	}
	var nodes []node
	prepare := func(ctx context.Context) (err error) {
		if nodes, err = s.prepare(ctx); err == nil && s.CheckHTTPSPort != nil {
			return s.CheckHTTPSPort(ctx)
		}
		return err
	}
	err := runSteps(ctx, s.stopControllers("Stopping the LINSTOR controller"),
		// Satellites from an earlier switch are bound to the certificates of the database that is about to be
		// replaced.
		s.onNodes(touched, "Resetting the Holdfast satellites", s.releaseNode("true")),
		prepare, s.Databases.ImportHoldfast)
	// Holdfast acknowledges changes as soon as it runs, so its start must not be interrupted and undone.
	detached := context.WithoutCancel(ctx)
	if err == nil {
		err = runSteps(detached, s.enter(Confirming), s.startController)
	}
	if err == nil {
		return s.finish(ctx, nodes)
	}
	if stopErr := s.stopControllers("Canceling the switch")(detached); stopErr != nil {
		return errors.Join(err, stopErr)
	}
	return errors.Join(err, s.restore(detached, touched))
}

func (s *Switchover) stopControllers(description string) func(context.Context) error {
	return s.onLocalHost(description, s.script(stopUnit(controller)+" && "+stopUnit("linstor-controller")))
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

func (s *Switchover) startController(ctx context.Context) error {
	return s.onLocalHost("Starting the Holdfast controller", s.replace("linstor-controller", controller))(ctx)
}

func (s *Switchover) replaceSatellites(nodes []node) func(context.Context) error {
	return s.onNodes(nodes, "Replacing the LINSTOR satellites with Holdfast satellites",
		s.replace("linstor-satellite", satellite))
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

// finish replaces the satellites and takes the controller out of safe mode. It does so even if a node fails, so
// that the other nodes are managed; all of them have been compared already.
func (s *Switchover) finish(ctx context.Context, nodes []node) error {
	err := s.replaceSatellites(nodes)(ctx)
	confirm := func(ctx context.Context, _ node) error { return s.Confirm(ctx, len(s.Without) > 0 || err != nil) }
	if err := errors.Join(err, s.onLocalHost("Leaving safe mode", confirm)(ctx)); err != nil {
		return err
	}
	return s.enter(Holdfast)(ctx)
}
