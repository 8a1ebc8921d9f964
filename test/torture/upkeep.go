package torture

import (
	"context"
	"fmt"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// exerciseUpkeep runs the stages that follow the random operations. Their faults may make operations fail, but must
// not change any data or leave the cluster unhealthy.
func (r *run) exerciseUpkeep(ctx context.Context) error {
	completed := 0
	for _, stage := range []struct {
		name      string
		needsDRBD bool
		run       func(context.Context) error
	}{
		{"reused-name", false, r.workers[0].reuseName},
		{"maintenance", false, r.restartInMaintenance},
		{"full-trash", false, r.writeOverFullTrash},
		{"dead-disk", false, r.killIdleDisk},
		{"tenant", false, r.runTenant},
		{"scrub", true, r.scrubAll},
		{"corruption", true, r.scrubCorrupted},
		{"copied-damage", true, r.scrubCopiedDamage},
		{"move", true, r.moveAll},
	} {
		isSelected := len(r.opts.Stages) == 0 || slices.Contains(r.opts.Stages, stage.name)
		if !isSelected || (stage.needsDRBD && !r.Replicated) {
			continue
		}
		r.logf("STAGE %s", stage.name)
		if err := stage.run(ctx); err != nil {
			return fmt.Errorf("stage %s: %w", stage.name, err)
		}
		completed++
		if err := r.checkpoint(ctx); err != nil {
			return fmt.Errorf("checkpoint after stage %s: %w", stage.name, err)
		}
	}
	if completed < len(r.opts.Stages) {
		return fmt.Errorf("one of the stages %q does not exist", r.opts.Stages)
	}
	return nil
}

func (r *run) interruptSatellite(ctx context.Context, node string) error {
	faults := slices.DeleteFunc(slices.Clone(r.Faults), func(f Fault) bool { return f.Effect != SatelliteOffline })
	return r.faults.inject(ctx, pick(r.faults.random, faults), node, time.Second)
}

func (r *run) restartInMaintenance(ctx context.Context) error {
	node := pick(r.faults.random, r.Nodes)
	if _, err := r.API.Nodes.EnterMaintenance(ctx, node, v1.MaintenanceEnter{Force: !r.Replicated}); err != nil {
		return fmt.Errorf("start the maintenance of %s: %s", node, detailedMessage(err))
	}
	if err := r.interruptSatellite(ctx, node); err != nil {
		return err
	}
	r.count("operation: maintenance", 1)
	return r.await(ctx, "end the maintenance", func(ctx context.Context) error {
		return errorOf(r.API.Nodes.ExitMaintenance(ctx, node, v1.MaintenanceExit{}))
	})
}

// scrubAll relies on the next checkpoint to detect a false alarm, which would be an alert.
func (r *run) scrubAll(ctx context.Context) error {
	for _, res := range r.allResources() {
		if _, err := r.API.Scrubs.Start(ctx, res.name, v1.ScrubRequest{}); err != nil {
			return fmt.Errorf("scrub %s: %s", res.name, detailedMessage(err))
		}
		r.count("operation: scrub", 1)
	}
	return r.interruptSatellite(ctx, pick(r.faults.random, r.Nodes))
}

func (r *run) moveAll(ctx context.Context) error {
	node, moves, err := r.planMoves(ctx, r.Nodes)
	if err != nil || len(moves) == 0 {
		return err
	}
	for _, m := range moves {
		if _, err := r.API.Moves.Move(ctx, m.res.name, node, v1.MoveRequest{}); err != nil {
			return fmt.Errorf("move %s off %s: %s", m.res.name, node, detailedMessage(err))
		}
		r.count("operation: move", 1)
	}
	return r.interruptSatellite(ctx, pick(r.faults.random, []string{node, moves[0].to}))
}
