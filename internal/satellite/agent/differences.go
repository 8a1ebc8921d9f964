package agent

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/redact"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Differences lists the changes to devices and kernel state that the agent would make for a set, and the
// parts of the set that it would reject. Ownership tags and files are omitted. It changes nothing and does
// not require a running agent, so it can be used on a node that LINSTOR manages.
func (a *Agent) Differences(ctx context.Context, set link.Set) []link.PlanStep {
	pools := map[string]link.Pool{}
	for _, p := range set.Pools {
		pools[p.Name] = p
	}
	observed := a.scanOnce(ctx, set.Resources, pools)
	var out []link.PlanStep
	for _, spec := range set.Resources {
		p := a.planResource(ctx, spec, true, observed, nil)
		for range spec.Stack { // each round identifies one layer
			if identified, changed := withIdentities(p.spec, p.volumes); changed {
				p = a.planResource(ctx, identified, true, observed, nil)
			}
		}
		var steps []plannedStep
		for _, s := range p.steps {
			changes, err := a.changesOf(ctx, s)
			steps, p.err = append(steps, changes...), errors.Join(p.err, err)
		}
		p.steps = steps
		out = append(out, p.toAPI()...)
		resource, _ := link.ParseInstructionName(spec.Name)
		for _, reason := range p.waiting {
			out = append(out, link.PlanStep{Resource: resource, Volume: -1, Reason: reason})
		}
	}
	return out
}

// withIdentities sets each volume's UUID to the UUID in its on-disk header and adds the identifiers of the
// layers, as the controller will do when it adopts the volume.
func withIdentities(spec link.Resource, reports []link.VolumeReport) (_ link.Resource, changed bool) {
	spec.Volumes = slices.Clone(spec.Volumes)
	spec.LayerIDs = maps.Collect(maps.All(spec.LayerIDs))
	for _, r := range reports {
		maps.Copy(spec.LayerIDs, r.LayerIDs)
		changed = changed || len(r.LayerIDs) > 0
		i := slices.IndexFunc(spec.Volumes, func(v link.Volume) bool { return v.Number == r.Number })
		if i >= 0 && r.Identity != "" {
			spec.Volumes[i].UUID, changed = r.Identity, true
		}
	}
	return spec, changed
}

// changesOf returns the changes that a step would make, using its tool's dry run if there is one.
func (a *Agent) changesOf(ctx context.Context, s plannedStep) ([]plannedStep, error) {
	if s.RecordOnly {
		return nil, nil
	}
	if s.DryRun == nil {
		return []plannedStep{s}, nil
	}
	r, err := hostio.RunChecked(ctx, a.cfg.Host, *s.DryRun)
	var out []plannedStep
	for line := range strings.Lines(strings.TrimSpace(string(redact.Text(r.Stdout)))) {
		s.Cmd = &hostio.Cmd{Argv: strings.Fields(line)}
		out = append(out, s)
	}
	return out, err
}
