package switchover

import (
	"context"
	"errors"
	"slices"
	"strings"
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
	tryImport := func(ctx context.Context, _ node) error { return s.Databases.TryImportLinstor(ctx) }
	err = runSteps(ctx,
		s.onLocalHost("Checking for the LINSTOR controller", s.script(checkControllerPackage+"\n"+checkLinstorStopped)),
		export, s.onLocalHost("Importing into a scratch database", tryImport))
	if err != nil && current.Stage != Reverting {
		return err
	}
	if err == nil {
		err = runSteps(ctx, s.enter(Reverting), s.stopControllers("Stopping the Holdfast controller"),
			// Export again, because the controller acknowledged changes until it stopped.
			export, s.Databases.ImportLinstor)
	}
	// LINSTOR acknowledges changes as soon as it runs, so its start must not be interrupted and undone.
	detached := context.WithoutCancel(ctx)
	if err == nil {
		err = s.startLinstor(detached, nodes)
	}
	if err != nil {
		return errors.Join(err, s.resumeHoldfast(detached, current.Stage))
	}
	return s.restoreSatellites(ctx, nodes)
}

// resumeHoldfast ends a revert that has failed before LINSTOR ran. previous is the stage at which it began.
func (s *Switchover) resumeHoldfast(ctx context.Context, previous Stage) error {
	if previous == Reverting {
		previous = Confirming // it is not known whether the switch was complete
	}
	return runSteps(ctx, s.stopControllers("Canceling the revert"), s.enter(previous), s.startController)
}

func (s *Switchover) exportForLinstor(ctx context.Context) ([]node, error) {
	c, err := s.Databases.ExportHoldfast(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.evaluate(c.Findings, nil); err != nil {
		return nil, err
	}
	nodes, err := s.nodesOf(c.World)
	if err != nil {
		return nil, err
	}
	checkPackage, checkImages := s.script(checkSatellitePackage), s.checkImages(c.World)
	return nodes, s.onNodes(nodes, "Checking the nodes for LINSTOR", func(ctx context.Context, n node) error {
		if err := checkPackage(ctx, n); err != nil {
			return err
		}
		return checkImages(ctx, n)
	})(ctx)
}

// restore starts LINSTOR's daemons on its current database.
func (s *Switchover) restore(ctx context.Context, nodes []node) error {
	if err := s.startLinstor(ctx, nodes); err != nil {
		return err
	}
	return s.restoreSatellites(ctx, nodes)
}

// startLinstor makes the LINSTOR database authoritative, and starts its controller.
func (s *Switchover) startLinstor(ctx context.Context, nodes []node) error {
	return runSteps(ctx, s.enter(Restoring, nodes...), s.onLocalHost("Starting the LINSTOR controller",
		s.script(stopUnit(controller)+" && "+startUnit("linstor-controller"))))
}

// releaseNode returns a function that stops the Holdfast satellite, removes its state, and then runs a script.
func (s *Switchover) releaseNode(then string) nodeFunc {
	return func(ctx context.Context, n node) error {
		script := strings.Join([]string{stopUnit(satellite), resetSatellite, releaseFiles, then}, " && ")
		_, err := s.shell(ctx, n, script, []byte(n.ImageDirs))
		return err
	}
}

func (s *Switchover) restoreSatellites(ctx context.Context, nodes []node) error {
	err := s.onNodes(nodes, "Replacing the Holdfast satellites with LINSTOR satellites",
		s.releaseNode(startUnit("linstor-satellite")))(ctx)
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
