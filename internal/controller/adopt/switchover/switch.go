package switchover

import (
	"context"
	"errors"
	"slices"
)

// Switch hands the cluster to Holdfast, from any stage. Where Holdfast has it already, nodes that
// were left out follow. If the comparison refuses, LINSTOR's controller is started again.
func (s *Switchover) Switch(ctx context.Context) error {
	at, err := s.read()
	if err != nil {
		return err
	}
	switch at.Stage {
	case Linstor:
		if err := s.here("Looking at this host", s.script(linstorLeads+"\n"+noReactor))(ctx); err != nil {
			return err
		}
		return s.takeOver(ctx, nil)
	case Switching, Restoring:
		// Somebody may have run LINSTOR meanwhile, so that nothing of the former attempt is used.
		return s.takeOver(ctx, at.Nodes)
	}
	if err := s.here("Looking at this host", s.script(linstorRests))(ctx); err != nil {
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
	if at.Stage == Holdfast {
		late := slices.DeleteFunc(nodes, func(n node) bool { return s.leftOut(n) || s.runs(ctx, n, satellite) })
		if err := s.examine(ctx, Cluster{World: c.World}, late); err != nil {
			return err
		}
		return s.startHoldfast(late)(ctx)
	}
	return steps(ctx, s.startHoldfast(nodes), s.agree)
}

// takeOver goes the whole way. touched are the nodes that may run Holdfast's satellite already.
func (s *Switchover) takeOver(ctx context.Context, touched []node) error {
	err := steps(ctx, s.enter(Switching, touched...),
		s.here("Stopping LINSTOR's controller", s.script(stop(controller)+" && "+stop("linstor-controller"))))
	if err != nil {
		return err
	}
	nodes, err := s.prepare(ctx)
	if err != nil {
		return errors.Join(err, s.restore(context.WithoutCancel(ctx), touched))
	}
	return steps(ctx,
		// Satellites of a former switch are bound to the certificates of a database that is replaced now.
		s.on(touched, "Resetting Holdfast's satellites", s.script(stop(satellite)+" && "+forgetCluster)),
		s.Databases.ImportHoldfast,
		// From the moment its controller runs, Holdfast acknowledges changes.
		s.enter(Agreeing), s.startHoldfast(nodes), s.agree)
}

// prepare reads and compares, and stops no satellite.
func (s *Switchover) prepare(ctx context.Context) ([]node, error) {
	c, err := s.Databases.ExportLinstor(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := s.nodesOf(c.World)
	if err != nil {
		return nil, err
	}
	return nodes, s.examine(ctx, c, nodes)
}

// examine refuses nodes that are not fit for Holdfast's satellite.
func (s *Switchover) examine(ctx context.Context, c Cluster, nodes []node) error {
	if err := s.on(nodes, "Looking for other controllers", s.script(noLinstorController))(ctx); err != nil {
		return err
	}
	return s.shadow(ctx, c, nodes)
}

func (s *Switchover) runs(ctx context.Context, n node, unit string) bool {
	return s.script("systemctl is-active -q "+unit)(ctx, n) == nil
}

func (s *Switchover) startHoldfast(nodes []node) func(context.Context) error {
	return func(ctx context.Context) error {
		return steps(ctx,
			s.on(nodes, "Starting Holdfast's satellites in place of LINSTOR's", s.replace("linstor-satellite", satellite)),
			s.here("Starting Holdfast's controller", s.replace("linstor-controller", controller)))
	}
}

// replace runs Holdfast's daemon in place of LINSTOR's. A daemon that runs is left alone: it may
// have been upgraded since.
func (s *Switchover) replace(theirs, ours string) work {
	return func(ctx context.Context, n node) error {
		if s.runs(ctx, n, ours) {
			return nil
		}
		if err := s.install(ours)(ctx, n); err != nil {
			return err
		}
		return s.script(stop(theirs)+" && "+start(ours))(ctx, n)
	}
}

func (s *Switchover) agree(ctx context.Context) error {
	agree := func(ctx context.Context, _ node) error { return s.Agree(ctx, len(s.Without) > 0) }
	return steps(ctx, s.here("Letting the nodes get their orders", agree), s.enter(Holdfast))
}
