package torture

import (
	"context"
	"fmt"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// idleTime is how long after the last write DRBD may still update its metadata, and would notice a dead disk on its
// own. Its status does not show that.
const idleTime = 20 * time.Second

// killIdleDisk takes a disk away while nothing writes. The resources on it must not pass for healthy, and their other
// replicas must not be deleted in its favor.
func (r *run) killIdleDisk(ctx context.Context) error {
	w := r.workers[0]
	res, err := w.createSmall(ctx)
	if err != nil {
		return err
	}
	var disks []device
	err = r.await(ctx, "the disks of "+res.name, func(ctx context.Context) (err error) {
		disks, err = r.devices(ctx, res, true)
		return err
	})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(disks, func(d device) bool { return slices.Contains(r.DeadDisk.Nodes, d.node) })
	dead := disks[i].node
	if r.Replicated {
		if err := sleep(ctx, idleTime); err != nil {
			return err
		}
	}
	err = r.faults.during(ctx, r.DeadDisk, dead, func() error {
		survivors := slices.Delete(disks, i, i+1)
		// The first attempt comes before the node's next periodic scan.
		if err := r.checkIrremovable(ctx, res, survivors); err != nil {
			return err
		}
		if err := r.awaitResourceAlert(ctx, res); err != nil {
			return err
		}
		return r.checkIrremovable(ctx, res, survivors)
	})
	if err != nil {
		return err
	}
	if err := r.reattachDisks(ctx, dead); err != nil {
		return err
	}
	w.resources = append(w.resources, res)
	return nil
}

// createSmall returns a new resource with some data and the lowest number of disks.
func (w *worker) createSmall(ctx context.Context) (*resource, error) {
	template := resource{disks: w.diskCounts()[0], numbers: []int32{0}}
	res, err := w.derive(ctx, "create", "", template, exactly(content{}.grown([]int{4 * blocksPerMiB})), w.spawn)
	if err == nil && !w.Replicated {
		err = w.chooseHome(ctx, res)
	}
	if err != nil {
		return nil, err
	}
	return res, w.overwrite(ctx, res)
}

func (r *run) checkIrremovable(ctx context.Context, res *resource, survivors []device) error {
	for _, d := range survivors {
		for _, err := range []error{
			errorOf(r.API.Resources.Delete(ctx, res.name, d.node, client.Wait(false))),
			errorOf(r.API.Resources.ToggleDiskless(ctx, res.name, d.node, "", client.Wait(false))),
		} {
			if err == nil {
				return newViolation("the removal of the last good replica of %s was accepted", res.name)
			}
			r.logf("refused: %s", detailedMessage(err))
			r.count("check: last good replica kept", 1)
		}
	}
	return nil
}

func (r *run) awaitResourceAlert(ctx context.Context, res *resource) error {
	return r.await(ctx, "an alert for "+res.name, func(ctx context.Context) error {
		status, err := r.API.Status(ctx)
		isAbout := func(a v1.Alert) bool { return slices.Contains(a.Resources, res.name) }
		if err == nil && !slices.ContainsFunc(status.Alerts, isAbout) {
			err = fmt.Errorf("the alerts are %+v", status.Alerts)
		}
		return err
	})
}

// reattachDisks does what an operator does for the disks that DRBD has detached.
func (r *run) reattachDisks(ctx context.Context, node string) error {
	const skipDisk = "DrbdOptions/SkipDisk"
	replicas, err := r.API.Resources.View(ctx, client.Filter("nodes", node))
	for _, replica := range replicas {
		if err == nil && replica.Props[skipDisk] != "" {
			change := v1.ResourceModify{DeleteProps: []string{skipDisk}}
			_, err = r.API.Resources.Modify(ctx, replica.Name, node, change, client.Wait(false))
		}
	}
	return err
}
