package agent

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/redact"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Differences lists what the agent would change on devices and in the kernel if it got a set, and
// what it would refuse. Identity marks and files are left out. Nothing is changed and the agent
// need not run, so that it can be asked on a node that LINSTOR manages.
func (a *Agent) Differences(ctx context.Context, set link.Set) []link.PlanStep {
	pools := map[string]link.Pool{}
	for _, p := range set.Pools {
		pools[p.Name] = p
	}
	seen := a.lookOnce(ctx, set.Resources, pools)
	var out []link.PlanStep
	for _, spec := range set.Resources {
		p := a.planResource(ctx, spec, true, seen, nil)
		if identified, changed := withIdentities(spec, p.volumes); changed {
			p = a.planResource(ctx, identified, true, seen, nil)
		}
		var steps []plannedStep
		for _, s := range p.steps {
			changes, err := a.changesOf(ctx, s)
			steps, p.err = append(steps, changes...), errors.Join(p.err, err)
		}
		p.steps = steps
		out = append(out, p.shown()...)
		resource, _ := link.ParseInstructionName(spec.Name)
		for _, why := range p.waiting {
			out = append(out, link.PlanStep{Resource: resource, Volume: -1, Reason: why})
		}
	}
	return out
}

// withIdentities gives volumes the identities that their headers bear, as the controller will.
func withIdentities(spec link.Resource, reports []link.VolumeReport) (_ link.Resource, changed bool) {
	spec.Volumes = slices.Clone(spec.Volumes)
	for _, r := range reports {
		i := slices.IndexFunc(spec.Volumes, func(v link.Volume) bool { return v.Number == r.Number })
		if i >= 0 && r.Identity != "" {
			spec.Volumes[i].UUID, changed = r.Identity, true
		}
	}
	return spec, changed
}

// changesOf asks a step's tool what the step would change, where the tool can tell.
func (a *Agent) changesOf(ctx context.Context, s plannedStep) ([]plannedStep, error) {
	if s.Bookkeeping {
		return nil, nil
	}
	if s.DryRun == nil {
		return []plannedStep{s}, nil
	}
	r, err := hostio.Must(ctx, a.cfg.Host, *s.DryRun)
	var out []plannedStep
	for line := range strings.Lines(strings.TrimSpace(string(redact.Text(r.Stdout)))) {
		s.Cmd = &hostio.Cmd{Argv: strings.Fields(line)}
		out = append(out, s)
	}
	return out, err
}
