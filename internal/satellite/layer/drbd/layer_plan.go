package drbd

import (
	"cmp"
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
	scanned, probed, err := scanAndProbeResults(in)
	if err != nil {
		return layer.Output{}, err
	}
	o := buildObserved(in, scanned, probed)
	switch {
	case in.Down && (in.EntireResource || len(remainingVolumes(in.Resource)) == 0):
		return planTakeDown(in, scanned, probed, o)
	case in.Down:
		// Only some volumes are removed. Bringing up the remaining volumes applies a configuration without them,
		// so only report which ones are released.
		return layer.Output{Released: releasedVolumes(in.Volumes, o), InUse: inUse(o)}, nil
	}
	desired, err := buildDesiredState(in, scanned, probed, false)
	if err := cmp.Or(err, checkRemovedVolumes(in.Resource, o)); err != nil {
		return layer.Output{}, err
	}
	report := reportBuilder{in: in, w: &desired, o: &o, failedDisks: probed.failedDisks}
	if probed.awaitsDiskEvent && !in.Preview {
		return report.output(Outcome{Waiting: []string{"Waiting for DRBD to report why a disk was detached."}}), nil
	}
	failed := report.failedVolumes()
	desired.SkipDisk, desired.Preview = desired.SkipDisk || len(failed) > 0, in.Preview
	desired.Restart = desired.Restart && !l.hasRestarted(in.Resource)
	desired.ReportLostDay0Bitmap = func(volume int) { l.recordLostDay0Bitmap(in.Resource.Name, volume) }
	o.Primaries = l.primaryHistory(in.Resource.Name)
	desired.RecentReconnects = l.recentReconnects(in.Resource.Name)
	desired.Forget = l.peersToForget(in.Resource, &o, probed, scanned.tools.Kernel)
	var waiting []string
	if !in.Preview {
		waiting = l.withdrawBlankVolumes(in.Resource, &desired, &o)
		o.ShortenedFirstSyncs = l.volumesWith(&desired, firstSyncShortened)
		o.ExposedFirstSyncs = l.volumesWith(&desired, firstSyncExposed)
		o.OvertakenPeers = l.overtakenPeers(in.Resource.Name, desired.Readmit)
		o.LostPrimaries = l.lostPrimaries(in.Resource.Name)
	}
	out, err := Plan(desired, o)
	if err != nil {
		return layer.Output{}, err
	}
	out.Waiting = append(out.Waiting, waiting...)
	out.rescanWithin(probed.stopTimeLeft)
	if out.Restarts && !in.Preview {
		l.recordRestart(in.Resource)
	}
	if out.IsUnverified {
		me, _ := memberOf(in.Resource, scanned.uname)
		l.doubtOwnDisk(in.Resource.Name, me.NodeID)
	}
	if !in.Preview {
		l.recordReconnects(in.Resource.Name, out.ReconnectedPeers)
		l.recordForgetRequests(in.Resource, out.ForgottenPeers)
		if out.RestartedResync != nil {
			l.resetStall(in.Resource.Name, *out.RestartedResync)
		}
	}
	out.Waiting = append(out.Waiting, diskWaits(failed, desired.PendingVolumes, in.Goals)...)
	scrub := l.planHistory(in.Resource.DRBD.Scrub, &desired, &o, probed, &out)
	res := report.output(out)
	res.DRBD.Scrub, res.DRBD.LostMarks = scrub, l.reportLostMarks(in.Resource.Name)
	if !in.Preview {
		l.reportLostDay0Bitmaps(&desired, out.LostDay0Bitmaps, res.DRBDVolumes)
	}
	res.DRBD.DiskKept = len(in.Goals) > 0 && len(res.Steps) == 0
	return res, nil
}

// diskWaits describes what the failed, the pending and the kept disks are waiting for.
func diskWaits(failed, pending []int, kept layer.Goals) (out []string) {
	for _, n := range failed {
		out = append(out, failedDiskMessage(n))
	}
	for _, n := range pending {
		out = append(out, fmt.Sprintf("Volume %d will be added once its disk has been created.", n))
	}
	for _, n := range slices.Sorted(maps.Keys(kept)) {
		out = append(out, keptDiskMessage(n))
	}
	return out
}

// Recover rolls back to the last configuration that DRBD accepted.
func (l *Layer) Recover(in layer.Input) []layer.Step {
	scanned, probed, err := scanAndProbeResults(in)
	if err != nil || in.Down {
		return nil
	}
	desired, err := buildDesiredState(in, scanned, probed, false)
	if err != nil {
		return nil
	}
	o := buildObserved(in, scanned, probed)
	// The resource file has been rewritten since Probe read it.
	o.File = nil
	return layerSteps(desired, append(PlanFallback(desired, o), restoreIOPolicy(&desired, &o)...))
}

func scanAndProbeResults(in layer.Input) (*scanResult, *probeResult, error) {
	scanned, err := scanResultOf(in)
	if err != nil {
		return nil, nil, err
	}
	probed, ok := in.Probed.(*probeResult)
	if !ok || probed == nil {
		return nil, nil, apierror.New(v1.FailImplementationError,
			"Resource '%s' was planned without having been probed.",
			in.Resource.Name)
	}
	return scanned, probed, nil
}

var localNodeIDPattern = regexp.MustCompile(`\n        node-id ([0-9]+);\n    }\n`)

// buildObserved combines the scan and probe results for a resource.
func buildObserved(in layer.Input, scanned *scanResult, probed *probeResult) ObservedState {
	o := ObservedState{
		File:             probed.file,
		LastApplied:      probed.lastApplied,
		RunningSecret:    probed.runningConfig.Secret,
		RunningTLS:       probed.runningTLS,
		FailedHandshakes: probed.failedHandshakes,
		Stalls:           probed.stalls,
		ZeroingRecords:   probed.zeroingRecords,
		MoveRecords:      probed.moveRecords,
		ResyncRecords:    probed.resyncRecords,
		Lower:            map[int]BackingDevice{},
		Others:           scanned.states,
		ThinSpace:        in.ThinSpace,
	}
	if in.Resource.DRBD != nil {
		o.UnreliablePeers = in.Resource.DRBD.UnreliablePeers
	}
	if s, ok := scanned.states[in.Resource.Name]; ok {
		// The event stream omits the local node ID. The kernel runs the last applied configuration, so take
		// the ID from there.
		if id := localNodeIDPattern.FindSubmatch(probed.lastApplied); id != nil && IsManaged(probed.lastApplied) &&
			s.NodeID < 0 {
			s.NodeID, _ = strconv.Atoi(string(id[1]))
		}
		if s.NodeID < 0 {
			s.NodeID = probed.runningConfig.NodeID
		}
		o.State = &s
	}
	for _, v := range remainingVolumes(in.Resource) {
		disk, ok := probed.lower[v.Number]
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
func planTakeDown(in layer.Input, scanned *scanResult, probed *probeResult, o ObservedState) (layer.Output, error) {
	desired, err := buildDesiredState(in, scanned, probed, true)
	if err != nil {
		return layer.Output{}, err
	}
	if isForeignResource(&desired, &o) {
		return skipForeignResource(in, o), nil
	}
	if mustKeepRunning(in.Resource, o) {
		report := reportBuilder{in: in, w: &desired, o: &o}
		return layer.Output{Waiting: []string{"The resource is not taken down while it has a Primary."},
			InUse: inUse(o), DRBD: report.report(Outcome{})}, nil
	}
	plan, err := Plan(desired, o)
	if err != nil {
		return layer.Output{}, err
	}
	if blocker := o.deletionBlocker(in.Resource); blocker != "" && !in.Preview {
		return deferDeletion(reportBuilder{in: in, w: &desired, o: &o}, blocker), nil
	}
	out := layer.Output{
		Steps:    layerSteps(desired, plan.Steps),
		Waiting:  plan.Waiting,
		Released: map[int]bool{},
		InUse:    inUse(o),
	}
	if len(out.Steps) == 0 {
		out.Released = releasedVolumes(in.Volumes, o)
	}
	return out, nil
}

// isForeignResource reports whether the running DRBD resource with this name does not belong to Holdfast. That is
// assumed only if Holdfast has neither a resource file nor a last applied configuration for the name, which means
// that its replica was already removed or never brought up.
func isForeignResource(desired *DesiredState, o *ObservedState) bool {
	hasNoFiles := o.File == nil && o.LastApplied == nil
	return o.State != nil && hasNoFiles && checkOwnership(desired, o) != nil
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
func layerSteps(desired DesiredState, in []provider.Step) []layer.Step {
	minors := map[string]int{}
	for _, v := range desired.Resource.Volumes {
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
