package drbd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// scanResult is the result of Scan: all resources in the kernel, and facts about the node.
type scanResult struct {
	states map[string]State
	// unreadable contains the resources whose state is unknown.
	unreadable map[string]error
	tools      drbd.Tools
	uname      string
	// handlers are the binaries that DRBD may run as handlers on this node.
	handlers []string
	// scanNumber is the sequence number that the scan was assigned when it started.
	scanNumber int
}

// Scan reads the state of all resources from the kernel with a single command. It uses drbdsetup events2
// rather than drbdsetup status, because status omits the backing devices, the paths and the promotion score.
func (l *Layer) Scan(ctx context.Context, h hostio.Host) (any, error) {
	node, err := l.loadHostInfo(ctx, h)
	if err != nil {
		return nil, err
	}
	scan := l.beginScan()
	tree, err := readKernelState(ctx, h)
	if err != nil {
		return nil, err
	}
	for name, s := range tree.Resources {
		for n, d := range s.Devices {
			if d.Disk == drbd.DiskFailed {
				l.recordFailedDisk(name, n)
			}
		}
	}
	l.recordStalls(tree.Resources)
	l.recordPrimaries(ctx, h, tree.Resources)
	l.findLostMarks(tree.Resources)
	l.findUnreplicatedResyncs(ctx, h, tree.Resources)
	l.reviewFirstSyncs(ctx, h, tree.Resources)
	l.replayRoles(ctx, h, tree.Resources)
	return &scanResult{states: tree.Resources, unreadable: tree.Unreadable, tools: node.tools, uname: node.uname,
		handlers: l.handlers, scanNumber: scan}, nil
}

func (l *Layer) beginScan() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.scanCount++
	return l.scanCount
}

// probeResult is the result of Probe: the state of one resource that Scan does not cover.
type probeResult struct {
	file, lastApplied []byte
	lower             map[int]BackingDevice
	// peersWithSlot contains the node IDs that have a bitmap slot on at least one volume.
	peersWithSlot map[int]bool
	// knownPeers contains the node IDs that the metadata of a volume knows, with or without a bitmap slot.
	knownPeers map[int]bool
	// runningConfig is the configuration in the kernel. It is only read if Holdfast has no file for the
	// resource. Its secret must never be displayed.
	runningConfig RunningConfig
	// runningTLS and failedHandshakes are those of ObservedState.
	runningTLS       map[int]bool
	failedHandshakes []int
	// failedDisks contains the volumes with a disk failure that has not been handled yet.
	failedDisks map[int]bool
	// awaitsDiskEvent is set while it is unknown why a disk was detached.
	awaitsDiskEvent bool
	// stalls lists the DRBD operations that have exceeded their timeout.
	stalls []Stall
	// stopTimeLeft is how long volumes that are stopped stay so.
	stopTimeLeft time.Duration
	// zeroingRecords contains, by volume number, the record of the range that was zeroed for a resize.
	zeroingRecords map[int][]byte
	// resyncRecords and moveRecords are those of ObservedState.
	resyncRecords, moveRecords map[int]bool
	// verifyLogs contains the kernel log's verification results for volumes with out-of-sync marks.
	verifyLogs map[peerVolume]verifyLog
}

// Probe reads the resource's files, and the metadata of the devices that are about to be attached.
func (l *Layer) Probe(ctx context.Context, h hostio.Host, in layer.Input) (any, error) {
	scanned, err := scanResultOf(in)
	if err != nil {
		return nil, err
	}
	w := DesiredState{Dir: resourceDir, Resource: Resource{Name: in.Resource.Name}}
	p := &probeResult{
		lower:         map[int]BackingDevice{},
		peersWithSlot: map[int]bool{},
		knownPeers:    map[int]bool{},
		runningConfig: RunningConfig{NodeID: -1},
	}
	for path, to := range map[string]*[]byte{w.Path(): &p.file, w.LastAppliedPath(): &p.lastApplied} {
		if *to, err = readFile(ctx, h, path); err != nil {
			return nil, err
		}
	}
	if p.zeroingRecords, err = readZeroingRecords(ctx, h, in, &w); err != nil {
		return nil, err
	}
	if p.resyncRecords, err = findRecords(ctx, h, in.Resource.DRBD, w.resyncRecordPath); err != nil {
		return nil, err
	}
	if p.moveRecords, err = findRecords(ctx, h, in.Resource.DRBD, w.moveRecordPath); err != nil {
		return nil, err
	}
	state, running := scanned.states[in.Resource.Name]
	if running && !IsManaged(p.file) && !IsManaged(p.lastApplied) {
		if p.runningConfig, err = readRunningConfig(ctx, h, in.Resource.Name); err != nil {
			return nil, err
		}
	}
	concernsTLS := mentionsTLS(in.Resource.DRBD) || recordsTLS(p.file) || recordsTLS(p.lastApplied)
	if running && !in.Down && scanned.tools.ShowsTLS() && concernsTLS {
		config, err := readRunningConfig(ctx, h, in.Resource.Name)
		if err != nil {
			return nil, err
		}
		p.runningTLS, p.failedHandshakes = config.TLS, readFailedHandshakes(ctx, h, &state, config.TLS)
	}
	me, member := memberOf(in.Resource, scanned.uname)
	disksUnused := in.Down || !member || ignoresDisks(in.Resource.DRBD, me)
	// This comes first, so that an event that arrives in between is not missed.
	p.awaitsDiskEvent = !disksUnused && l.awaitsDiskEvent(in.Resource.Name, state)
	p.failedDisks = l.unhandledFailures(in, scanned, disksUnused)
	p.stopTimeLeft = l.stopTimeLeft(in.Resource)
	p.stalls = l.expiredStalls(in.Resource.Name, state)
	p.verifyLogs = readVerifyLogs(ctx, h, &state)
	nothingToAttach := disksUnused || len(p.failedDisks) > 0 || me.Diskless
	if len(in.Goals) == 0 && nothingToAttach {
		return p, nil
	}
	for _, v := range remainingVolumes(in.Resource) {
		if len(in.Goals) > 0 && in.Goals[v.Number] != layer.GoalKeepDisk {
			continue
		}
		d, exists := state.Devices[v.Number]
		attached := exists && d.Disk != drbd.DiskDiskless
		if attached && len(in.Resource.DRBD.Forget) == 0 && v.Grow == nil && !v.ReportNeverSynced {
			continue
		}
		if err := p.inspectDisk(ctx, h, in, v, attached); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// mentionsTLS reports whether any connection may ask for TLS.
func mentionsTLS(d *link.DRBD) bool {
	isOn := func(o link.DRBDOption) bool { return o.Name == drbd.OptionTLS && o.Value == "yes" }
	hasIt := func(c link.DRBDConnection) bool { return slices.ContainsFunc(c.Net, isOn) }
	return d != nil && (slices.ContainsFunc(d.Net, isOn) || slices.ContainsFunc(d.Connections, hasIt))
}

// readZeroingRecords reads the zeroing records of the volumes that are being resized or taken down.
func readZeroingRecords(ctx context.Context, h hostio.Host, in layer.Input, w *DesiredState) (map[int][]byte, error) {
	out := map[int][]byte{}
	if in.Resource.DRBD == nil {
		return nil, nil
	}
	for _, v := range in.Resource.DRBD.Volumes {
		if v.Grow == nil && !in.Down {
			continue
		}
		record, err := readFile(ctx, h, w.ZeroingRecordPath(v.Number))
		if err != nil {
			return nil, err
		}
		if record != nil {
			out[v.Number] = record
		}
	}
	return out, nil
}

// inspectDisk reads the metadata and the signatures on the backing device of one volume.
func (p *probeResult) inspectDisk(
	ctx context.Context, h hostio.Host, in layer.Input, v link.DRBDVolume, attached bool,
) error {
	dev := in.Lower[v.Number]
	disk := backingDeviceOf(dev, v)
	disk.NoStaleData = !v.KeepsData &&
		(isMetadataDeviceZeroed(dev, v) || slices.Contains(in.Resource.Stack, v1.LayerTypeLuks))
	defer func() { p.lower[v.Number] = disk }()
	if !disk.Present || dev.Planned {
		return nil
	}
	path, index := dev.Path, "internal"
	if v.ExternalMeta {
		path, index = dev.Parts[metaSuffix].Path, "flex-external"
	}
	r, err := runDumpMD(ctx, h, "drbdmeta", "--force", strconv.Itoa(v.Minor), "v09", path, index, "dump-md")
	if err != nil {
		return fmt.Errorf("cannot check for DRBD metadata on %s: %w", path, err)
	}
	// Metadata that cannot be parsed is unknown, and the planner will not touch the device.
	if disk.Meta, err = ParseDumpMD(string(r.Stdout), string(r.Stderr), r.ExitCode); err != nil {
		return nil
	}
	disk.MetaKnown = true
	for _, id := range disk.Meta.Slots {
		p.peersWithSlot[id] = true
	}
	for _, id := range disk.Meta.KnownPeers {
		p.knownPeers[id] = true
	}
	mustBeEmpty := in.MayCreate[v.Number] && !v.KeepsData
	if hasMetadata := disk.Meta.Found && !disk.Meta.NeedsMove; hasMetadata || attached || !mustBeEmpty {
		return nil
	}
	disk.Signature, disk.SignatureKnown, err = probeSignature(ctx, h, path)
	return err
}

// backingDeviceOf converts the device that the lower layer reports. A device that is only planned counts as
// present and empty.
func backingDeviceOf(dev layer.Device, v link.DRBDVolume) BackingDevice {
	present := func(d layer.Device) bool { return d.Present || d.Planned }
	out := BackingDevice{
		Present:        present(dev),
		SizeKiB:        dev.SizeKiB,
		InUse:          dev.Open,
		Blocks:         dev.Blocks,
		MetaKnown:      dev.Planned,
		SignatureKnown: dev.Planned,
	}
	if v.ExternalMeta {
		part := dev.Parts[metaSuffix]
		out.Present, out.InUse = out.Present && present(part), out.InUse || part.Open
	}
	return out
}

// isMetadataDeviceZeroed reports whether the device that holds the metadata reads as zeros when it is new.
func isMetadataDeviceZeroed(dev layer.Device, v link.DRBDVolume) bool {
	if v.ExternalMeta {
		return dev.Parts[metaSuffix].ZeroFilled
	}
	return dev.ZeroFilled
}

// probeSignature searches a device for signatures of foreign data. known reports whether the search was
// conclusive.
func probeSignature(ctx context.Context, h hostio.Host, path string) (found string, known bool, err error) {
	r, err := h.Run(ctx, hostio.Command("blkid", "-p", "-o", "export", path))
	if err != nil {
		return "", false, fmt.Errorf("cannot probe %s for signatures: %w", path, err)
	}
	// blkid exits with 2 if it finds nothing, and with 8 if the result is ambiguous.
	switch {
	case r.ExitCode == 2 && len(bytes.TrimSpace(r.Stderr)) == 0:
		return "", true, nil
	case r.ExitCode == 8:
		return "multiple conflicting signatures", true, nil
	case bytes.Contains(r.Stderr, []byte("Resource temporarily unavailable")):
		return "", false, fmt.Errorf("cannot probe %s for signatures: %s", path, bytes.TrimSpace(r.Stderr))
	case r.ExitCode != 0:
		return "", false, nil
	}
	for line := range strings.Lines(string(r.Stdout)) {
		key, val, _ := strings.Cut(strings.TrimSpace(line), "=")
		if (key == "TYPE" || key == "PTTYPE") && val != "" {
			return val, true, nil
		}
	}
	return "", false, nil
}

// readFile returns the content of a file, or nil if the file does not exist.
func readFile(ctx context.Context, h hostio.Host, path string) ([]byte, error) {
	data, err := h.ReadFile(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	if data == nil {
		data = []byte{}
	}
	return data, nil
}

// readRunningConfig reads the running configuration of a resource from the kernel. The output contains the
// shared secret, so no part of it may appear in an error.
func readRunningConfig(ctx context.Context, h hostio.Host, name string) (RunningConfig, error) {
	none := RunningConfig{NodeID: -1}
	r, err := h.Run(ctx, hostio.Command("drbdsetup", "show", "--json", name))
	if err != nil {
		return none, fmt.Errorf("cannot read the configuration of DRBD resource %s: %w", name, err)
	}
	if r.ExitCode != 0 {
		return none, nil
	}
	all, err := ParseShow(r.Stdout)
	if s, exists := all[name]; exists && err == nil {
		return s, nil
	}
	return none, err
}

func scanResultOf(in layer.Input) (*scanResult, error) {
	scanned, ok := in.Observed.(*scanResult)
	if !ok || scanned == nil {
		return nil, apierror.New(v1.FailImplementationError,
			"The DRBD layer was called for resource '%s' without a preceding scan.", in.Resource.Name)
	}
	if err := scanned.unreadable[in.Resource.Name]; err != nil {
		return nil, apierror.New(v1.FailUnknownError, "The DRBD state of resource '%s' is unknown.", in.Resource.Name).
			Because("%v", err).
			Fix("Check that drbd-utils matches the kernel module. The satellite retries automatically.")
	}
	return scanned, nil
}

// ignoresDisks reports whether the instruction tells the local node not to use any disks.
func ignoresDisks(d *link.DRBD, me link.DRBDNode) bool {
	return (me.Diskless && !d.MayKeepDisk) || d.SkipDisk
}
