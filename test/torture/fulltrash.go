package torture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// writeOverFullTrash fills the trash of a pool beyond its budget, and then, during a fault of the controller, writes
// more than fits next to it. No write may fail, the pool must not grow, and what remains in the trash must be intact.
func (r *run) writeOverFullTrash(ctx context.Context) error {
	const deleted, liveSteps = 6, 14
	f := filler{run: r, node: pick(r.faults.random, r.Nodes)}
	freeKiB, totalKiB, err := f.space(ctx)
	if err != nil {
		return err
	}
	// Live data stays below three quarters of the pool.
	f.stepMiB = (freeKiB - totalKiB/4) >> 10 / liveSteps
	if f.stepMiB <= 0 {
		return fmt.Errorf("only %d of %d KiB are free on %s", freeKiB, totalKiB, f.node)
	}
	for i := range deleted {
		name := fmt.Sprint("filler", i)
		if err := cmp.Or(f.spawn(ctx, name, 2), f.fill(ctx, name, 2, nil), f.delete(ctx, name)); err != nil {
			return newViolation("fill the trash with %s: %s", name, detailedMessage(err))
		}
	}
	faults := slices.DeleteFunc(slices.Clone(r.Faults), func(f Fault) bool { return len(f.Nodes) > 0 })
	fault := pick(r.faults.random, faults)
	if err := cmp.Or(f.spawn(ctx, "live", liveSteps), f.fill(ctx, "live", liveSteps, &fault),
		f.verify(ctx, "live", liveSteps)); err != nil {
		return newViolation("write next to a full trash: %s", detailedMessage(err))
	}
	if _, now, err := f.space(ctx); err != nil || now != totalKiB {
		return errors.Join(err, newViolation("the pool on %s has %d KiB instead of %d", f.node, now, totalKiB))
	}
	r.count("operation: write over a full trash", 1)
	return cmp.Or(f.delete(ctx, "live"), f.verifyTrash(ctx), r.emptyTrash(ctx))
}

// filler creates unreplicated volumes on a node, and fills each with its name.
type filler struct {
	*run
	node string
	// stepMiB is the unit of sizes, and what is written at once.
	stepMiB int64
}

func (f filler) space(ctx context.Context) (freeKiB, totalKiB int64, err error) {
	pools, err := f.API.StoragePools.View(ctx, client.Filter("nodes", f.node), client.Filter("storage_pools", Pool))
	if err != nil || len(pools) != 1 || pools[0].FreeCapacity == nil {
		return 0, 0, errors.Join(err, fmt.Errorf("the capacity of the pool on %s is unknown", f.node))
	}
	return *pools[0].FreeCapacity, *pools[0].TotalCapacity, nil
}

func (f filler) spawn(ctx context.Context, name string, steps int64) error {
	return errorOf(f.API.ResourceGroups.Spawn(ctx, groupName(2), v1.ResourceGroupSpawn{ResourceDefinitionName: name,
		VolumeSizes: []int64{steps * f.stepMiB << 10}, SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(1)), NodeNameList: []string{f.node}, LayerStack: []string{"storage"}}}))
}

func (f filler) delete(ctx context.Context, name string) error {
	return f.workers[0].moveToTrash(ctx, name)
}

func (f filler) path(ctx context.Context, name string) (path string, err error) {
	err = f.await(ctx, "the device of "+name, func(ctx context.Context) error {
		all, err := f.API.Resources.View(ctx, client.Filter("resources", name))
		if len(all) == 0 || len(all[0].Volumes) == 0 || all[0].Volumes[0].DevicePath == "" {
			return errors.Join(err, errors.New("it has none"))
		}
		path = all[0].Volumes[0].DevicePath
		return nil
	})
	return path, err
}

// fill writes a volume once, without retries. fault may be nil.
func (f filler) fill(ctx context.Context, name string, steps int64, fault *Fault) error {
	path, err := f.path(ctx, name)
	if err != nil {
		return err
	}
	write := func() error {
		return errorOf(f.Shell(ctx, f.node, fmt.Sprintf("for ((i = 0; i < %d; i++)); do dd of=%s bs=1M count=%d "+
			"seek=$((i * %[3]d)) iflag=fullblock oflag=direct conv=nocreat,fsync status=none < <(yes %s); "+
			"sleep 1; done", steps, path, f.stepMiB, name), nil))
	}
	if fault == nil {
		return write()
	}
	return f.faults.during(ctx, *fault, "", write)
}

func (f filler) verify(ctx context.Context, name string, steps int64) error {
	path, err := f.path(ctx, name)
	if err != nil {
		return err
	}
	return errorOf(f.Shell(ctx, f.node, fmt.Sprintf(
		"for ((i = 0; i < %d; i++)); do cmp -n %dM -i $((i * %[2]d))M:0 %s - < <(yes %s); done",
		steps, f.stepMiB, path, name), nil))
}

// verifyTrash restores and reads the fillers that the trash still lists.
func (f filler) verifyTrash(ctx context.Context) error {
	all, err := f.API.Trash.List(ctx)
	for _, e := range all {
		if !strings.HasPrefix(e.ResourceName, "filler") {
			continue
		}
		if err := cmp.Or(errorOf(f.API.Trash.Restore(ctx, e.ID, v1.TrashRestore{})), f.verify(ctx, e.ResourceName, 2),
			f.delete(ctx, e.ResourceName)); err != nil {
			return newViolation("restore %s from the trash: %s", e.ResourceName, detailedMessage(err))
		}
	}
	return err
}

func (r *run) emptyTrash(ctx context.Context) error {
	all, err := r.API.Trash.List(ctx)
	for _, e := range all {
		err = errors.Join(err, r.workers[0].purge(ctx, e.ID))
	}
	return err
}
