package torture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

func (r *run) allResources() []*resource {
	var out []*resource
	for _, w := range r.workers {
		out = append(out, w.resources...)
	}
	return out
}

// checkpoint runs without faults or operations: the cluster must become healthy, list exactly the
// modelled objects, and have the modelled bytes on every replica.
func (r *run) checkpoint(ctx context.Context) error {
	r.logf("CHECKPOINT")
	if err := r.awaitSettled(ctx); err != nil {
		return err
	}
	r.count("check: healthy at a checkpoint", 1)
	return r.eachWorker(ctx, func(ctx context.Context, w *worker) error {
		for _, res := range w.resources {
			if err := r.verify(ctx, res, exactly(res.data)); err != nil {
				return err
			}
		}
		return nil
	})
}

// awaitSettled allows one timeout for each resource that is scrubbed meanwhile, because a node runs one scrub at a
// time. Failed and repeated scrubs gain no time.
func (r *run) awaitSettled(ctx context.Context) error {
	var earlier map[string]string
	scrubbed := map[string]bool{}
	for isSettled := false; !isSettled; {
		err := r.await(ctx, "a settled, healthy cluster", func(ctx context.Context) error {
			unsettled := r.checkSettled(ctx)
			if isSettled = unsettled == nil; isSettled {
				return nil
			}
			scrubs, err := r.succeededScrubs(ctx)
			if err != nil {
				return errors.Join(unsettled, err)
			}
			if earlier == nil {
				earlier = scrubs
			}
			for id, resource := range scrubs {
				if earlier[id] == "" && !scrubbed[resource] {
					r.logf("the scrub of %s has succeeded", resource)
					scrubbed[resource] = true
					return nil
				}
			}
			return unsettled
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// succeededScrubs maps operation IDs to resources.
func (r *run) succeededScrubs(ctx context.Context) (map[string]string, error) {
	operations, err := r.API.Operations.List(ctx)
	out := map[string]string{}
	for _, op := range operations {
		if op.Kind == "scrub" && op.State == v1.OperationSucceeded {
			out[op.ID] = op.Subject
		}
	}
	return out, err
}

func (r *run) eachWorker(ctx context.Context, f func(context.Context, *worker) error) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, w := range r.workers {
		all.Go(func() error { return f(ctx, w) })
	}
	return all.Wait()
}

func (r *run) checkSettled(ctx context.Context) error {
	var want, got []string
	resources := r.allResources()
	for _, res := range resources {
		want = append(want, res.name)
		for _, s := range res.snapshots {
			want = append(want, res.name+"/"+s.name)
		}
	}
	definitions, err := r.API.ResourceDefinitions.List(ctx)
	if err != nil {
		return err
	}
	for _, d := range definitions {
		got = append(got, d.Name)
	}
	snapshots, err := r.API.Snapshots.View(ctx)
	if err != nil {
		return err
	}
	for _, s := range snapshots {
		got = append(got, s.ResourceName+"/"+s.Name)
	}
	slices.Sort(want)
	if slices.Sort(got); !slices.Equal(got, want) {
		return fmt.Errorf("the resources and snapshots are %v, want %v", got, want)
	}
	if err := r.acknowledgeFailedOperations(ctx); err != nil {
		return err
	}
	status, err := r.API.Status(ctx)
	if err != nil {
		return err
	}
	return r.checkStatus(status, resources)
}

// acknowledgeFailedOperations requires that every operation has ended. An operation that a fault made fail is
// an alert until it is acknowledged, unless its retry was for the same resource.
func (r *run) acknowledgeFailedOperations(ctx context.Context) error {
	operations, err := r.API.Operations.List(ctx)
	if err != nil {
		return err
	}
	for _, op := range operations {
		if op.State == v1.OperationRunning {
			return fmt.Errorf("the %s of %s is still running: %s", op.Kind, op.Subject, op.Phase)
		}
		if !op.Alert {
			continue
		}
		r.logf("acknowledge the failed %s of %s: %s", op.Kind, op.Subject, op.Problem.Cause)
		r.count("check: failed operation acknowledged", 1)
		if _, err := r.API.Operations.Acknowledge(ctx, op.ID); err != nil {
			return err
		}
	}
	return nil
}

// checkStatus requires a healthy status, except that unrelated disks must not pass for replicas.
func (r *run) checkStatus(status v1.ClusterStatus, resources []*resource) error {
	var unreplicated, alerted []string
	for _, res := range resources {
		if !r.Replicated && res.disks > 1 {
			unreplicated = append(unreplicated, res.name)
		}
	}
	alerts := slices.DeleteFunc(slices.Clone(status.Alerts), func(alert v1.Alert) bool {
		expected := strings.Contains(alert.Message, "not replicated")
		if expected {
			alerted = append(alerted, alert.Resources...)
		}
		return expected
	})
	slices.Sort(unreplicated)
	slices.Sort(alerted)
	want := v1.ResourceCounts{
		Total:        len(resources),
		Healthy:      len(resources) - len(unreplicated),
		Unreplicated: len(unreplicated),
	}
	if len(alerts) > 0 || !slices.Equal(alerted, unreplicated) || status.Resources != want {
		return fmt.Errorf("the status is %+v, want %+v and no alert except for %v", status, want, unreplicated)
	}
	return nil
}

// checkNoSplitBrain has the data generations compared if a connection is StandAlone, which DRBD also does after a
// protocol error. Such a connection must be back at the next checkpoint, which allows no alert.
func (r *run) checkNoSplitBrain(ctx context.Context, status v1.ClusterStatus) error {
	if !slices.ContainsFunc(status.Alerts, func(a v1.Alert) bool { return a.Kind == v1.AlertStandAlone }) {
		return nil
	}
	diagnoses, err := r.API.Doctor.List(ctx)
	if err != nil {
		r.logf("a StandAlone connection cannot be diagnosed now: %v", err)
		return nil
	}
	diverged := []string{v1.DoctorSplitBrain, v1.DoctorPossibleSplitBrain, v1.DoctorUnrelated}
	for _, d := range diagnoses {
		for _, f := range d.Findings {
			if slices.Contains(diverged, f.Kind) {
				return newViolation("the replicas of %s have diverged: %+v", d.ResourceName, f)
			}
		}
	}
	r.count("check: StandAlone without a split brain", 1)
	return nil
}

// finish verifies every remaining snapshot and backup, deletes everything, and looks for leftovers.
func (r *run) finish(ctx context.Context) error {
	r.logf("FINAL VERIFICATION")
	err := r.eachWorker(ctx, func(ctx context.Context, w *worker) error {
		for len(w.resources) > 0 {
			if err := w.replace(ctx, w.resources[0]); err != nil {
				return err
			}
		}
		for len(w.backups) > 0 {
			if err := w.retireBackup(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if _, err := r.API.Backups.Delete(ctx, Remote, client.Query("all", "true")); err != nil {
		return fmt.Errorf("delete all backups: %s", detailedMessage(err))
	}
	if err := r.emptyTrash(ctx); err != nil {
		return err
	}
	return r.await(ctx, "an empty cluster", func(ctx context.Context) error {
		left, err := r.Leftovers(ctx)
		if err == nil && len(left) > 0 {
			err = fmt.Errorf("left over: %q", left)
		}
		if err != nil {
			return err
		}
		return r.checkSettled(ctx)
	})
}
