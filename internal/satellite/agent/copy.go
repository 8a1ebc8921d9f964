package agent

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/transfer"
)

// copier fills new volumes from snapshots, and offers snapshots to other nodes.
type copier struct {
	agent *Agent
}

// isCopying reports whether a volume is waiting for the data of a snapshot.
func isCopying(v link.Volume) bool { return v.Copy != nil && !v.Delete }

func describeCopy(c *link.Copy) string {
	text := fmt.Sprintf("copy the data of snapshot '%s' of '%s'", c.Snapshot, c.Resource)
	if c.Node != "" {
		text += " from node '" + c.Node + "'"
	}
	return text
}

// planCopies brings up only the layers through which the copies are written. The other layers stay down, and no
// device is reported, until the controller has recorded that the copies are complete. A copy can therefore
// always be repeated without overwriting a user's data.
func (w *planner) planCopies(kept []link.Volume, devices map[int]layer.Device) {
	top := kept[slices.IndexFunc(kept, isCopying)].Copy.Layer
	needed := 1 + slices.IndexFunc(w.layers, func(l scannedLayer) bool { return l.layer.Kind() == top })
	kept = slices.Clone(kept)
	for i := range kept {
		kept[i].From = nil // these layers start empty
	}
	for _, l := range w.layers[:needed] {
		devices = w.planLayerUp(l, kept, devices)
	}
	for _, v := range kept {
		rep := w.reports[v.Number]
		rep.DevicePath = ""
		for i := range rep.Layers {
			rep.Layers[i].DevicePath = ""
		}
		if !isCopying(v) {
			continue
		}
		w.plan.waiting = append(w.plan.waiting, describeCopy(v.Copy))
		pool, _, _, err := w.poolOf(poolDevice{volume: v.Number, pool: v.Pool})
		d := devices[v.Number]
		if exists := d.Present || d.Planned; err == nil && v.Create && exists {
			w.plan.copies = append(w.plan.copies,
				transfer.CopyTask{Volume: v, Target: d, Pool: w.withTrashAsFree(pool)})
		}
	}
	w.plan.inUse = nil // only the copy can have the devices open
}

// runCopies starts the copies of a plan that has no steps left, and adds their progress to its reports.
func (cp *copier) runCopies(it *workItem, p *resourcePlan) error {
	cp.agent.mu.Lock()
	defer cp.agent.mu.Unlock()
	if cp.agent.attachOnly || it.forgotten {
		return nil
	}
	for _, task := range p.copies {
		c := it.copies[task.Volume.UUID]
		in := task.Volume.Copy
		if in.Node != "" && in.Offer == nil {
			continue
		}
		if c != nil && !reflect.DeepEqual(c.Volume.Copy.Offer, in.Offer) {
			c.Cancel() // the other node has restarted, so the connection may never time out
		}
		if c == nil {
			var err error
			if c, err = cp.startCopy(p.spec.Name, it, task); err != nil {
				return err
			}
		}
		c.ApplyLimits(task)
		rep := c.Report()
		if rep.Done && c.Err() != nil {
			delete(it.copies, task.Volume.UUID) // the next pass resumes it
			return c.Err()
		}
		i := slices.IndexFunc(p.volumes, func(v link.VolumeReport) bool { return v.Number == task.Volume.Number })
		p.volumes[i].Copy = &rep
	}
	return nil
}

// startCopy starts a copy. The caller must hold mu.
func (cp *copier) startCopy(name string, it *workItem, task transfer.CopyTask) (*transfer.Copy, error) {
	c, err := cp.agent.transfers.StartCopy(name, task, func() {
		cp.agent.mu.Lock()
		defer cp.agent.mu.Unlock()
		if cp.agent.items[name] == it {
			it.freshness = cp.agent.requireAllFreshScans() // earlier scans show the target as open
			cp.agent.enqueue(name, it)
		}
	})
	if err != nil {
		return nil, err
	}
	if it.copies == nil {
		it.copies = map[string]*transfer.Copy{}
	}
	it.copies[task.Volume.UUID] = c
	return c, nil
}

// discardCopies stops the copies of the volumes that match, and removes their saved progress.
func (cp *copier) discardCopies(
	ctx context.Context, it *workItem, spec link.Resource, match func(link.Volume) bool,
) error {
	var errs error
	for _, v := range spec.Volumes {
		wasCopied := v.From != nil && v.From.Copied
		if (v.Copy == nil && !wasCopied) || !match(v) {
			continue
		}
		cp.agent.mu.Lock()
		c := it.copies[v.UUID]
		delete(it.copies, v.UUID)
		cp.agent.mu.Unlock()
		if c != nil {
			c.Cancel()
			select {
			case <-c.Done():
			case <-ctx.Done():
				return ctx.Err()
			}
			cp.agent.raiseFreshness(it, cp.agent.requireAllFreshScans())
		}
		errs = errors.Join(errs, cp.agent.transfers.CleanUpCopy(ctx, v))
	}
	return errs
}

// rebuilds reports whether a plan creates or changes a device of a volume. What was copied before may then be
// lost.
func (p *resourcePlan) rebuilds(v link.Volume) bool {
	return slices.ContainsFunc(p.steps, func(s plannedStep) bool {
		return s.volume == v.Number && s.Effect != provider.EffectAttach
	})
}
