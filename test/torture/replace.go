package torture

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// move is a replica on an offline node, and the node that gets its replacement.
type move struct {
	res *resource
	to  string
}

// replaceReplicas takes the node with the most replicas offline, and replaces all of them on other
// nodes before it returns, as an operator does after a hardware failure.
func (r *run) replaceReplicas(ctx context.Context) error {
	faults := slices.DeleteFunc(slices.Clone(r.Faults), func(f Fault) bool { return f.Effect != NodeOffline })
	if len(faults) == 0 {
		return nil
	}
	fault := pick(r.faults.random, faults)
	node, moves, err := r.planMoves(ctx, fault.Nodes)
	if err != nil || len(moves) == 0 {
		return err
	}
	err = r.faults.during(ctx, fault, node, func() error {
		if err := r.awaitAlert(ctx, NodeOffline, node); err != nil {
			return err
		}
		return r.addReplacements(ctx, moves)
	})
	if err != nil {
		return err
	}
	for _, m := range moves {
		if err := r.verify(ctx, m.res, exactly(m.res.data)); err != nil {
			return err
		}
		err := r.await(ctx, "delete the replaced replica", func(ctx context.Context) error {
			return errorOf(r.API.Resources.Delete(ctx, m.res.name, node))
		})
		if err != nil {
			return err
		}
	}
	return r.checkpoint(ctx)
}

func (r *run) planMoves(ctx context.Context, candidates []string) (node string, moves []move, err error) {
	replicas, err := r.API.Resources.View(ctx)
	if err != nil {
		return "", nil, err
	}
	for _, candidate := range candidates {
		var found []move
		for _, res := range r.allResources() {
			free, diskful := slices.Clone(r.Nodes), false
			for _, replica := range replicas {
				if replica.Name == res.name {
					free = slices.DeleteFunc(free, func(n string) bool { return n == replica.NodeName })
					diskful = diskful || (replica.NodeName == candidate && !slices.Contains(replica.Flags, "DISKLESS"))
				}
			}
			if diskful && len(free) > 0 {
				found = append(found, move{res, free[0]})
			}
		}
		if len(found) > len(moves) {
			node, moves = candidate, found
		}
	}
	return node, moves, nil
}

func (r *run) addReplacements(ctx context.Context, moves []move) error {
	for _, m := range moves {
		r.logf("replace a replica of %s on %s", m.res.name, m.to)
		replica := v1.ResourceCreate{Resource: &v1.Resource{
			NodeName: m.to,
			Props:    map[string]string{"StorPoolName": Pool},
		}}
		if _, err := r.API.Resources.Create(ctx, m.res.name, []v1.ResourceCreate{replica},
			client.Wait(false)); err != nil {
			return fmt.Errorf("create %s on %s: %s", m.res.name, m.to, detailedMessage(err))
		}
	}
	for _, m := range moves {
		err := r.await(ctx, "the replacement replica of "+m.res.name, func(ctx context.Context) error {
			replicas, err := r.API.Resources.View(ctx, client.Filter("resources", m.res.name),
				client.Filter("nodes", m.to))
			if err != nil || len(replicas) != 1 {
				return cmp.Or(err, fmt.Errorf("%d replicas are listed", len(replicas)))
			}
			return errorOf(r.usableDevice(replicas[0], m.res))
		})
		if err != nil {
			return err
		}
		r.count("operation: replace replica", 1)
	}
	status, err := r.API.Status(ctx)
	if err != nil {
		return err
	}
	return r.checkNoSplitBrain(ctx, status)
}
