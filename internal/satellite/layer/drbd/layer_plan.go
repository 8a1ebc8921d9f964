package drbd

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// Plan returns the next steps for one resource, and its current state.
func (l *Layer) Plan(in layer.Input) (layer.Output, error) {
	scanned, found, err := scanAndProbeResults(in)
	if err != nil {
		return layer.Output{}, err
	}
	o := buildObserved(in, scanned, found)
	switch {
	case in.Down && (in.EntireResource || len(remainingVolumes(in.Resource)) == 0):
		return planTakeDown(in, scanned, found, o)
	case in.Down:
		// The configuration without these volumes is applied when the stack is brought up.
		return layer.Output{Released: releasedVolumes(in.Volumes, o), InUse: inUse(o)}, nil
	}
	w, err := buildDesiredState(in, scanned, found, false)
	if err != nil {
		return layer.Output{}, err
	}
	v := reportBuilder{in: in, w: &w, o: &o, failedDisks: found.failedDisks}
	failed := v.failedVolumes()
	w.SkipDisk, w.Preview = w.SkipDisk || len(failed) > 0, in.Preview
	w.Restart = w.Restart && !l.hasRestarted(in.Resource)
	w.RecentReconnects = l.recentReconnects(in.Resource.Name)
	w.Forget = l.peersToForget(in.Resource, &o, found, scanned.tools.Kernel)
	out, err := Plan(w, o)
	if err != nil {
		return layer.Output{}, err
	}
	if out.Restarts && !in.Preview {
		l.recordRestart(in.Resource)
	}
	if !in.Preview {
		l.recordReconnects(in.Resource.Name, out.ReconnectedPeers)
		l.recordForgetRequests(in.Resource, out.ForgottenPeers)
		if out.RestartedResync != nil {
			l.resetStall(in.Resource.Name, *out.RestartedResync)
		}
	}
	for _, n := range failed {
		out.Waiting = append(out.Waiting, failedDiskMessage(n))
	}
	for _, n := range w.PendingVolumes {
		out.Waiting = append(out.Waiting, fmt.Sprintf("Volume %d will be added once its disk has been created.", n))
	}
	for _, n := range slices.Sorted(maps.Keys(in.Goals)) {
		out.Waiting = append(out.Waiting, keptDiskMessage(n))
	}
	l.planMarks(&w, o.State, found.verifyLogs, &out)
	res := v.output(out)
	res.DRBD.DiskKept = len(in.Goals) > 0 && len(res.Steps) == 0
	return res, nil
}

// Recover rolls back to the last configuration that DRBD accepted.
func (l *Layer) Recover(in layer.Input) []layer.Step {
	scanned, found, err := scanAndProbeResults(in)
	if err != nil || in.Down {
		return nil
	}
	w, err := buildDesiredState(in, scanned, found, false)
	if err != nil {
		return nil
	}
	o := buildObserved(in, scanned, found)
	// The resource file has been rewritten since Probe read it.
	o.File = nil
	return layerSteps(w, append(PlanFallback(w, o), restoreIOPolicy(&w, &o)...))
}

func scanAndProbeResults(in layer.Input) (*scanResult, *probeResult, error) {
	scanned, err := scanResultOf(in)
	if err != nil {
		return nil, nil, err
	}
	found, ok := in.Probed.(*probeResult)
	if !ok || found == nil {
		return nil, nil, apierror.New(v1.FailImplementationError,
			"Resource '%s' was planned without having been probed.",
			in.Resource.Name)
	}
	return scanned, found, nil
}

var localNodeIDPattern = regexp.MustCompile(`\n        node-id ([0-9]+);\n    }\n`)

// buildObserved combines the scan and probe results for a resource.
func buildObserved(in layer.Input, scanned *scanResult, found *probeResult) ObservedState {
	o := ObservedState{
		File:           found.file,
		LastApplied:    found.lastApplied,
		RunningSecret:  found.runningConfig.Secret,
		Stalls:         found.stalls,
		ZeroingRecords: found.zeroingRecords,
		Lower:          map[int]BackingDevice{},
		Others:         scanned.states,
	}
	if s, ok := scanned.states[in.Resource.Name]; ok {
		// The event stream omits the local node ID. The kernel runs the last applied configuration, so take
		// the ID from there.
		if id := localNodeIDPattern.FindSubmatch(found.lastApplied); id != nil && IsManaged(found.lastApplied) &&
			s.NodeID < 0 {
			s.NodeID, _ = strconv.Atoi(string(id[1]))
		}
		if s.NodeID < 0 {
			s.NodeID = found.runningConfig.NodeID
		}
		o.State = &s
	}
	for _, v := range remainingVolumes(in.Resource) {
		disk, ok := found.lower[v.Number]
		if !ok {
			disk = backingDeviceOf(in.Lower[v.Number], v)
		}
		_, disk.StorageExists = in.Lower[v.Number]
		disk.Failed = in.LowerFailed && in.Goals[v.Number] == layer.GoalKeepDisk
		o.Lower[v.Number] = disk
	}
	return o
}

// planTakeDown takes down the entire resource.
func planTakeDown(in layer.Input, scanned *scanResult, found *probeResult, o ObservedState) (layer.Output, error) {
	w, err := buildDesiredState(in, scanned, found, true)
	if err != nil {
		return layer.Output{}, err
	}
	if isForeignResource(&w, &o) {
		return skipForeignResource(in, o), nil
	}
	plan, err := Plan(w, o)
	if err != nil {
		return layer.Output{}, err
	}
	if blocker := o.deletionBlocker(in.Resource); blocker != "" && !in.Preview {
		return deferDeletion(reportBuilder{in: in, w: &w, o: &o}, blocker), nil
	}
	out := layer.Output{
		Steps:    layerSteps(w, plan.Steps),
		Waiting:  plan.Waiting,
		Released: map[int]bool{},
		InUse:    inUse(o),
	}
	if len(out.Steps) == 0 {
		out.Released = releasedVolumes(in.Volumes, o)
	}
	return out, nil
}

// isForeignResource reports whether the running DRBD resource with this name does not belong to Holdfast. In
// that case Holdfast's own resource has no files, so it was either removed already or never brought up.
func isForeignResource(w *DesiredState, o *ObservedState) bool {
	hasNoFiles := o.File == nil && o.LastApplied == nil
	return o.State != nil && hasNoFiles && checkOwnership(w, o) != nil
}

// skipForeignResource returns an output that leaves a foreign resource untouched. The backing devices count
// as released unless the foreign resource uses them.
func skipForeignResource(in layer.Input, o ObservedState) layer.Output {
	out := layer.Output{Released: map[int]bool{}}
	inUse := map[string]bool{}
	for _, d := range o.State.Devices {
		inUse[d.BackingPath] = d.BackingPath != ""
	}
	for _, v := range in.Volumes {
		dev := in.Lower[v.Number]
		out.Released[v.Number] = !inUse[dev.Path] && !inUse[dev.Parts[metaSuffix].Path]
	}
	return out
}

func releasedVolumes(vols []link.Volume, o ObservedState) map[int]bool {
	out := map[int]bool{}
	for _, v := range vols {
		out[v.Number] = IsReleased(o, v.Number)
	}
	return out
}

func inUse(o ObservedState) *bool {
	used := o.State != nil && o.State.InUse()
	return &used
}

// layerSteps assigns each step of a plan to its volume. Volume -1 means all volumes.
func layerSteps(w DesiredState, in []provider.Step) []layer.Step {
	minors := map[string]int{}
	for _, v := range w.Resource.Volumes {
		minors[strconv.Itoa(v.Minor)] = v.Number
	}
	var out []layer.Step
	for _, s := range in {
		out = append(out, layer.Step{Step: s, Volume: stepVolume(s, minors)})
	}
	return out
}

func stepVolume(s provider.Step, minors map[string]int) int {
	minor := ""
	if s.Cmd == nil {
		return -1
	}
	switch argv := s.Cmd.Argv; {
	case argv[0] == "drbdmeta":
		minor = argv[max(1, slices.Index(argv, "v09"))-1]
	case argv[0] == "drbdsetup" && argv[1] == "detach":
		minor = argv[2]
	case slices.Contains(argv, "resize"), slices.Contains(argv, "attach"):
		_, number, _ := strings.Cut(argv[len(argv)-1], "/")
		if n, err := strconv.Atoi(number); err == nil {
			return n
		}
	}
	if n, ok := minors[minor]; ok {
		return n
	}
	return -1
}
