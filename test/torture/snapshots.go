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

// slowBlocks is the maximum length of a write during which a snapshot is taken.
const slowBlocks = 24

func (w *worker) snapshot(ctx context.Context, res *resource) error {
	if err := w.makeRoom(ctx, res); err != nil {
		return err
	}
	// Pools without reflinks refuse snapshots of volumes in use, so retries do not write.
	underLoad := w.random.IntN(2) == 0
	return w.do(ctx, "snapshot", res.name, func(request requester) error {
		s := &snapshot{name: w.newName("s"), want: exactly(res.data)}
		req := v1.Snapshot{Name: s.name, Nodes: w.snapshotNodes(ctx, res)}
		written := make(chan error, 1)
		if underLoad {
			load, choice := w.newWrite(res, slowBlocks), w.random.Int()
			s.want, underLoad = &expectation{res.data.during(load)}, false
			go func() { written <- w.write(ctx, res, load, true, choice) }()
		} else {
			written <- nil
		}
		refused := request(func(ctx context.Context, wait client.Option) error {
			return errorOf(w.API.Snapshots.Create(ctx, res.name, req, wait))
		})
		if err := <-written; err != nil {
			return err
		}
		if refused == nil {
			// What is written after the response must never appear in the snapshot.
			if err := w.overwrite(ctx, res); err != nil {
				return err
			}
		}
		exists, err := w.record(ctx, res, s)
		switch {
		case err != nil || exists:
			return err
		case refused == nil:
			return newViolation("snapshot %s was reported as taken and does not exist", s.name)
		}
		return refused
	})
}

// snapshotNodes sometimes selects a single replica of a replicated resource; nil means all.
func (w *worker) snapshotNodes(ctx context.Context, res *resource) []string {
	if !w.Replicated || w.random.IntN(2) == 0 {
		return nil
	}
	devices, err := w.devices(ctx, res, false)
	if err != nil {
		return nil
	}
	return []string{pick(w.random, devices).node}
}

// record waits until a snapshot is either complete or gone, and adds a complete one to the model.
func (w *worker) record(ctx context.Context, res *resource, s *snapshot) (exists bool, err error) {
	err = w.await(ctx, "the outcome of snapshot "+s.name, func(ctx context.Context) error {
		got, err := w.API.Snapshots.Get(ctx, res.name, s.name)
		if exists = err == nil; !exists {
			return expectNotFound(err)
		}
		if !slices.Equal(got.Flags, []string{"SUCCESSFUL"}) {
			return fmt.Errorf("it has the flags %v", got.Flags)
		}
		return nil
	})
	if exists && err == nil {
		res.snapshots = append(res.snapshots, s)
	}
	return exists, err
}

// makeRoom drops a snapshot if the resource has the maximum number.
func (w *worker) makeRoom(ctx context.Context, res *resource) error {
	if len(res.snapshots) < maxSnapshots {
		return nil
	}
	return w.dropSnapshot(ctx, res, pick(w.random, res.snapshots))
}

// anySnapshot returns one of a resource's snapshots, and takes one if there is none.
func (w *worker) anySnapshot(ctx context.Context, res *resource) (*snapshot, error) {
	if len(res.snapshots) == 0 {
		if err := w.snapshot(ctx, res); err != nil {
			return nil, err
		}
	}
	return pick(w.random, res.snapshots), nil
}

// dropSnapshot verifies a snapshot for the last time and deletes it.
func (w *worker) dropSnapshot(ctx context.Context, res *resource, s *snapshot) error {
	restored, err := w.restoreSnapshot(ctx, res, s)
	if err != nil {
		return err
	}
	if err := w.remove(ctx, restored.name); err != nil {
		return err
	}
	res.snapshots = slices.DeleteFunc(res.snapshots, func(other *snapshot) bool { return other == s })
	return w.removeSnapshot(ctx, res.name, s.name)
}

func (w *worker) removeSnapshot(ctx context.Context, resource, name string) error {
	return w.do(ctx, "delete snapshot", resource+"/"+name, func(request requester) error {
		err := request(func(ctx context.Context, wait client.Option) error {
			return errorOf(w.API.Snapshots.Delete(ctx, resource, name, wait))
		})
		if err != nil {
			return err
		}
		return w.await(ctx, "the deletion of snapshot "+name, func(ctx context.Context) error {
			return expectNotFound(errorOf(w.API.Snapshots.Get(ctx, resource, name)))
		})
	})
}

func (w *worker) restore(ctx context.Context, res *resource) error {
	s, err := w.anySnapshot(ctx, res)
	if err != nil {
		return err
	}
	restored, err := w.restoreSnapshot(ctx, res, s)
	if err != nil {
		return err
	}
	return w.adopt(ctx, res, restored)
}

func (w *worker) restoreSnapshot(ctx context.Context, res *resource, s *snapshot) (*resource, error) {
	return w.derive(ctx, "restore snapshot", res.name+"/"+s.name, w.template(res), s.want,
		func(ctx context.Context, to *resource, wait client.Option) error {
			if err := w.define(ctx, to); err != nil {
				return err
			}
			req := v1.SnapshotRestore{ToResource: to.name}
			if _, err := w.API.Snapshots.RestoreVolumeDefinition(ctx, res.name, s.name, req); err != nil {
				return err
			}
			if res.home != "" {
				req.Nodes = []string{res.home}
			}
			return errorOf(w.API.Snapshots.RestoreResource(ctx, res.name, s.name, req, wait))
		})
}

// template returns the model for a resource that is derived from res. Only the home disk of an unreplicated
// resource is used.
func (w *worker) template(res *resource) resource {
	if w.Replicated {
		return *res
	}
	return resource{disks: 1, numbers: res.numbers, home: res.home}
}

func (w *worker) clone(ctx context.Context, res *resource) error {
	like := w.template(res)
	clone, err := w.derive(ctx, "clone", res.name, like, exactly(res.data),
		func(ctx context.Context, to *resource, wait client.Option) error {
			req := v1.ResourceDefinitionCloneRequest{
				Name:          to.name,
				ResourceGroup: groupName(like.disks),
				Node:          res.home,
			}
			return errorOf(w.API.ResourceDefinitions.Clone(ctx, res.name, req, wait))
		})
	if err != nil {
		return err
	}
	return w.adopt(ctx, res, clone)
}

// copy clones a resource into another pool, which needs a block copy. The clone is not kept, because the other
// operations expect a single pool.
func (w *worker) copy(ctx context.Context, res *resource) error {
	kind, like := "copy", w.template(res)
	var nodes []string
	if w.random.IntN(3) > 0 {
		kind = "copy to random nodes"
		for _, i := range w.random.Perm(len(w.Nodes))[:like.disks] {
			nodes = append(nodes, w.Nodes[i])
		}
		if like.home != "" {
			like.home = nodes[0]
		}
	}
	clone, err := w.derive(ctx, kind, res.name, like, exactly(res.data),
		func(ctx context.Context, to *resource, wait client.Option) error {
			req := v1.ResourceDefinitionCloneRequest{Name: to.name, ResourceGroup: groupName(to.disks), Node: res.home,
				StoragePool: CopyPool, TargetNodes: nodes}
			if _, err := w.API.ResourceDefinitions.Clone(ctx, res.name, req, wait); err != nil {
				return err
			}
			return w.awaitClone(context.WithoutCancel(ctx), to.name)
		})
	if err != nil || clone == nil {
		return err
	}
	return cmp.Or(w.verify(ctx, res, exactly(res.data)), w.destroy(ctx, clone))
}

// awaitClone waits for the result of the operation that creates a clone.
func (w *worker) awaitClone(ctx context.Context, name string) error {
	var failure error
	err := w.await(ctx, "the copy to "+name, func(ctx context.Context) error {
		ops, err := w.API.Operations.List(ctx, client.Filter("resources", name))
		if err != nil || len(ops) == 0 || ops[0].State == v1.OperationRunning {
			return cmp.Or(err, fmt.Errorf("its operations are %+v", ops))
		}
		if ops[0].State != v1.OperationSucceeded {
			failure = fmt.Errorf("%w: %+v", errShownAsFailed, ops[0].Problem)
		}
		return nil
	})
	return cmp.Or(err, failure)
}

func (w *worker) rollBack(ctx context.Context, res *resource) error {
	// Once per round, a rollback loses a node while others could continue without it.
	interrupt := res.disks > 1 && w.faults.interrupted.CompareAndSwap(false, true)
	s, err := w.anySnapshot(ctx, res)
	if err == nil && interrupt {
		err = w.snapshot(ctx, res)
		s = res.snapshots[len(res.snapshots)-1]
	}
	if err != nil {
		return err
	}
	return w.do(ctx, "rollback", res.name+"/"+s.name, func(request requester) error {
		holders, err := w.holders(ctx, res, s)
		if err != nil {
			return err
		}
		previous := res.data
		start := func(options ...client.Option) error {
			return request(func(ctx context.Context, wait client.Option) error {
				options = append([]client.Option{wait}, options...)
				return errorOf(w.API.Snapshots.Rollback(ctx, res.name, s.name, v1.SnapshotRollback{}, options...))
			})
		}
		var refused error
		if !interrupt {
			refused = start()
		} else if refused, err = w.faults.interrupt(ctx, w.random, cmp.Or(res.home, holders[0]), func() error {
			return start(client.Wait(false))
		}); err != nil {
			return err
		}
		// A rollback fails if it loses a node that can still write, so the next attempt runs without that fault.
		interrupt = interrupt && refused != nil
		oldOrNew := &expectation{append([]content{previous}, s.want.candidates...)}
		if err := w.verify(ctx, res, oldOrNew); err != nil {
			return err
		}
		shownAsFailed, err := w.acknowledgeFailedRollback(ctx, res)
		if err != nil {
			return err
		}
		mismatch := s.want.match(res.data)
		switch {
		case shownAsFailed:
			return errShownAsFailed
		case mismatch != nil && refused == nil:
			return newViolation("the rollback was accepted, is not shown as failed, and had no effect: %w", mismatch)
		case mismatch != nil:
			return refused
		}
		return nil
	})
}

// holders returns the nodes with both the snapshot and a disk. After an evacuation there may be none.
func (w *worker) holders(ctx context.Context, res *resource, s *snapshot) (nodes []string, err error) {
	err = w.await(ctx, "the nodes of snapshot "+s.name, func(ctx context.Context) error {
		devices, err := w.devices(ctx, res, true)
		if err != nil {
			return err
		}
		got, err := w.API.Snapshots.Get(ctx, res.name, s.name)
		if !w.Replicated && len(got.Nodes) < res.disks {
			return err // unrelated disks can be rolled back only together
		}
		nodes = slices.DeleteFunc(got.Nodes, func(node string) bool {
			return !slices.ContainsFunc(devices, func(d device) bool { return d.node == node })
		})
		return err
	})
	if err == nil && len(nodes) == 0 {
		return nil, errNotApplicable
	}
	return nodes, err
}

// acknowledgeFailedRollback reports whether an alert shows a rollback as failed, and follows its advice.
func (w *worker) acknowledgeFailedRollback(ctx context.Context, res *resource) (bool, error) {
	var status v1.ClusterStatus
	err := w.await(ctx, "the status", func(ctx context.Context) (err error) {
		status, err = w.API.Status(ctx)
		return err
	})
	for _, alert := range status.Alerts {
		safety, ok := strings.CutPrefix(alert.Command, "holdfast snapshot delete "+res.name+" ")
		if ok && strings.Contains(alert.Message, "rollback") {
			return true, errors.Join(err, w.removeSnapshot(ctx, res.name, safety))
		}
		// A rollback that is given up before it has deleted anything leaves no safety snapshot.
		id, ok := strings.CutPrefix(alert.Command, "holdfast operation acknowledge ")
		if ok && strings.HasPrefix(alert.Message, "The rollback of "+res.name+" to ") {
			return true, errors.Join(err, w.await(ctx, "the acknowledgment", func(ctx context.Context) error {
				return errorOf(w.API.Operations.Acknowledge(ctx, id))
			}))
		}
	}
	return false, err
}
