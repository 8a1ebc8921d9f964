package drbd

// # Crash safety
//
// A crash can happen after any step of a plan, or in the middle of a step. Planning again from the state
// observed after the crash converges on the same result, because every intermediate state is distinguishable.
// The "last-applied file" is the copy of the resource file that DRBD most recently accepted. For a crash
// during or after each step:
//
//   - create-md: there is no metadata, or metadata that was never used. The next plan starts with create-md
//     or set-gi.
//   - set-gi for the peers' node IDs: the metadata was never used. The next plan writes all identifiers
//     again.
//   - set-gi for the local node ID: the current UUID is the desired one. The next plan continues with the
//     resource file.
//   - detach: the kernel has no disk. The next plan continues with the resource file, or reattaches the disk
//     if no peer had the data, or waits.
//   - Writing the resource file, removing the last-applied file, or adjust: the resource file is not yet
//     applied. The next plan runs adjust.
//   - Writing the last-applied file: everything is in the desired state. The next plan is empty.
//   - down: the files exist, but the resource is not in the kernel. The next plan removes the files.
//   - Removing the last-applied file after down: only the resource file exists. The next plan removes it.
//
// "Not yet applied" means that the last-applied file is missing or differs from the resource file. It is
// removed before every adjust of an identical resource file, and written after adjust succeeds. As a result,
// a connection or disk that an interrupted adjust did not reach is never mistaken for one that an
// administrator disconnected or detached.
//
// The generation identifiers of new metadata are written before the resource file that lists the disk, so
// DRBD never attaches half-initialized metadata. If the file lists a disk that has no metadata, the metadata
// was lost, which is an error regardless of any remaining grants. The only exception is a placeholder path
// for storage that had not been observed yet.

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// DesiredState is the desired state of one resource on a node.
type DesiredState struct {
	Resource Resource
	Tools    drbd.Tools
	Header   Header
	// Dir is the directory of the resource files. It has a .backup subdirectory.
	Dir string
	// Down removes the resource from the kernel and removes its files, because it is being deleted or
	// deactivated. The storage is left untouched.
	Down bool
	// SkipDisk leaves the backing devices untouched after they have failed.
	SkipDisk bool
	// MayKeepDisk reports that the replica should be diskless but may still have a disk to detach.
	// KeepingDisks reports that such disks stay attached until a peer has their data. If one of them is
	// unusable, that must not prevent the node from connecting to its peers.
	MayKeepDisk, KeepingDisks bool
	// Meta is the desired metadata by volume number.
	Meta map[int]DesiredMetadata
	// Forget lists the node IDs of permanently removed peers that should be forgotten now.
	Forget []int
	// PendingVolumes lists the volumes that are omitted until their disks have been created.
	PendingVolumes []int
	// Withdrawn lists the blank volumes that are omitted so that the others can be promoted.
	Withdrawn []int
	// Reconnect and Discard list the node IDs of peers whose StandAlone connection should be reestablished.
	// Discard does so by discarding the local data.
	Reconnect, Discard []int
	// AwaitPeers and IsBehind are those of link.DRBD.
	AwaitPeers []int
	IsBehind   bool
	// RecentReconnects lists the node IDs of peers that were reconnected a moment ago.
	RecentReconnects []int
	// CancelDiscard lists the node IDs of peers for which an earlier Discard is canceled.
	CancelDiscard []int
	// SwitchTLS is that of link.DRBD.
	SwitchTLS *link.TLSSwitch
	// Isolate, Readmit and IsOvertaken are those of link.DRBD.
	Isolate, Readmit []int
	IsOvertaken      bool
	// Arbitration is that of link.DRBD.
	Arbitration link.Arbitration
	// HandlerWarnings name the handlers that were omitted, with the reasons.
	HandlerWarnings []string
	// ForceUpToDate requests that the local disks be marked UpToDate if the disks of all replicas are
	// Outdated.
	ForceUpToDate bool
	// Restart requests that a replica with a diskless volume be taken down and brought up again if it is not in use.
	Restart bool
	// Preview requests the steps of all rounds, including steps that normally wait for a change on other
	// nodes.
	Preview bool
	// ReportLostDay0Bitmap is called by a step that has to withdraw a bitmap instead of completing it.
	ReportLostDay0Bitmap func(volume int)
}

// DesiredMetadata is the desired metadata of one volume, with the grants that apply to it.
type DesiredMetadata struct {
	Layout drbd.MetaLayout
	// Create is the grant to create metadata on a device that has none. It is nil for a volume that was
	// created earlier.
	Create *CreateGrant
	// Grow is this node's part in growing the volume, or nil if the volume is not being grown.
	Grow *link.DRBDGrow
	// Initialize is the grant link.DRBDVolume.Initialize.
	Initialize drbd.Start
	// IsAdding is set while the volume is being added to the running resource.
	IsAdding bool
	// Day0BitmapUUID names the day-0 bitmap, if the disk has one. It is 0 if the volume has no such UUID.
	Day0BitmapUUID drbd.UUID
	// HasDay0Bitmap is set while the controller counts on that bitmap.
	HasDay0Bitmap bool
}

// CreateGrant is the grant to create metadata.
type CreateGrant struct {
	Start  drbd.Start
	Day0   drbd.UUID
	Random drbd.UUID
	// Day0Bitmap is that of link.DRBDVolume.
	Day0Bitmap bool
	// Replace allows overwriting metadata with exactly this identity, such as metadata restored from a
	// snapshot. It may be nil.
	Replace *Identity
	// Reinitialize allows overwriting the metadata of a disk that was about to be removed.
	Reinitialize bool
	// KeepsData reports that the device is expected to contain data, such as a restored snapshot, so existing
	// signatures do not prevent creating metadata.
	KeepsData bool
	// OldMetadata is that of link.DRBDVolume.
	OldMetadata link.Range
}

// ObservedState is the current state of one resource on a node, plus anything that could conflict with it.
type ObservedState struct {
	// File and LastApplied are the contents of the resource file and of its last-applied copy. Each is nil if
	// the file does not exist.
	File, LastApplied []byte
	// State is the kernel's state of the resource, or nil if the resource is not running.
	State *State
	// UnreliablePeers lists the node IDs of the peers whose disk state does not prove that they have the data.
	UnreliablePeers []int
	// Others are the other resources in the kernel, by name.
	Others map[string]State
	// RunningSecret is the kernel's shared secret according to drbdsetup show, or empty if it is unknown.
	RunningSecret string
	// RunningTLS is RunningConfig.TLS. It is nil if it is unknown, or if no connection asks for TLS or has it.
	RunningTLS map[int]bool
	// FailedHandshakes lists the node IDs of the peers that are StandAlone after a failed TLS handshake.
	FailedHandshakes []int
	// Stalls lists the DRBD operations that will not complete without intervention.
	Stalls []Stall
	// OvertakenPeers lists the node IDs of the lost Primaries after which another node has become Primary.
	OvertakenPeers []int
	// LostPrimaries lists the node IDs of all peers that were Primary when their connection ended.
	LostPrimaries []int
	// ShortenedFirstSyncs lists the volumes whose disks have used another bitmap for their first sync.
	ShortenedFirstSyncs []int
	// ExposedFirstSyncs lists the volumes to which that could happen after the loss of all sources.
	ExposedFirstSyncs []int
	// Primaries is the history of the roles.
	Primaries PrimaryHistory
	// ZeroingRecords contains, by volume number, the record of the range that was last zeroed for a resize.
	ZeroingRecords map[int][]byte
	// ResyncRecords contains the volumes whose last resync may not have been flushed.
	ResyncRecords map[int]bool
	// MoveRecords contains the volumes whose bitmaps may have been misplaced; see moveOfflineMetadata.
	MoveRecords map[int]bool
	// ThinSpace is that of layer.Input.
	ThinSpace map[int]layer.ThinSpace
	// Lower maps volume numbers to backing devices.
	Lower map[int]BackingDevice
}

// BackingDevice is a backing device together with its internal or external metadata.
type BackingDevice struct {
	// Present reports that the device exists and that its storage provider has verified its identity.
	// StorageExists reports that the storage exists, even if it is not usable right now.
	Present, StorageExists bool
	// Failed reports that the lower layers refuse to provide a device for the storage.
	Failed  bool
	SizeKiB int64
	// InUse reports that the device is open. Nothing should open it before DRBD does.
	InUse bool
	// NoStaleData reports that everything on the device was written after the device was created, so no data
	// of an earlier device can be visible.
	NoStaleData bool
	// MetaKnown reports that Meta is valid. The metadata of an attached device does not have to be read.
	MetaKnown bool
	Meta      Metadata
	// SignatureKnown reports that the metadata device was searched for signatures other than DRBD's.
	// Signature is the signature found, such as ext4.
	SignatureKnown bool
	Signature      string
	// Blocks is that of layer.Device.
	Blocks layer.Blocks
}

// Outcome is the result of Plan: the steps to run, and the work that cannot be planned yet.
type Outcome struct {
	Steps []provider.Step
	// KeptDisks lists the volumes whose disks cannot be detached yet although the replica should be diskless.
	KeptDisks []int
	// Waiting describes the external events that must occur before the plan can continue.
	Waiting []string
	// Warnings are problems to report to the user.
	Warnings []string
	// Unapplied, ClearText, StillEncrypted, FailedHandshakes and TLSBlocker are those of link.DRBDReport.
	Unapplied, ClearText, StillEncrypted, FailedHandshakes []string
	TLSBlocker                                             string
	// RescanAfter is that of layer.Output.
	RescanAfter time.Duration
	// AwaitsPeer is that of link.DRBDReport.
	AwaitsPeer bool
	// StaleClients and CutOffDisks are those of link.DRBDReport.
	StaleClients, CutOffDisks []string
	// Separation is that of link.DRBDReport.
	Separation *link.Separation
	// IsUnverified reports that a disk may have lost blocks in a crash without DRBD knowing.
	IsUnverified bool
	// LostDay0Bitmaps lists the volumes whose metadata has no day-0 bitmap after the steps.
	LostDay0Bitmaps []int
	// Restarts reports that the steps carry out the restart request.
	Restarts bool
	// ReconnectedPeers lists the node IDs of the peers that the steps reconnect.
	ReconnectedPeers []int
	// ForgottenPeers lists the node IDs of the peers that the steps forget.
	ForgottenPeers []int
	// Stalled reports that a DRBD handshake or resync has stalled. The steps restart it, unless that would
	// suspend I/O on a volume that is in use.
	Stalled bool
	// RestartedResync is the stalled resync that the steps restart, or nil.
	RestartedResync *Stall
	// ConfigApplied reports that the kernel runs the desired configuration.
	ConfigApplied bool
	// Marks classifies the out-of-sync blocks of connected, UpToDate peers.
	Marks map[peerVolume]link.MarkState
	// Adjusts reports that the steps apply the configuration.
	Adjusts bool
	// CompletedGrowSteps maps volume numbers to the resize step that is complete on this node.
	CompletedGrowSteps map[int]link.GrowStep
}

// rescanWithin lowers RescanAfter. It ignores 0.
func (o *Outcome) rescanWithin(limit time.Duration) {
	if limit > 0 && (o.RescanAfter == 0 || limit < o.RescanAfter) {
		o.RescanAfter = limit
	}
}

// Path returns the path of the resource file.
func (w *DesiredState) Path() string { return filepath.Join(w.Dir, w.Resource.FullName()+".res") }

// LastAppliedPath returns the path of the copy of the resource file that was last applied.
func (w *DesiredState) LastAppliedPath() string {
	return filepath.Join(w.Dir, ".backup", w.Resource.FullName()+".res")
}

// Plan returns the steps from the observed to the desired state, or no steps if the resource is in the
// desired state. Anything foreign, conflicting or unknown results in an error and never in a step.
func Plan(w DesiredState, o ObservedState) (Outcome, error) {
	if err := checkOwnership(&w, &o); err != nil {
		return Outcome{}, err
	}
	if w.Down {
		return planDown(&w, &o)
	}
	if err := w.Resource.Check(); err != nil {
		return Outcome{}, err
	}
	if err := checkConflicts(&w, &o); err != nil {
		return Outcome{}, err
	}
	p := &planner{w: &w, o: &o}
	if volume := unverifiedVolume(&w, &o); volume >= 0 {
		p.wait("The DRBD configuration is left unchanged until the identity of the disk of volume %d has been "+
			"verified.", volume)
		return p.out, nil
	}
	for _, stage := range []func() error{p.signalLostQuorum, p.endSeparation, p.demoteStaleClient,
		p.detachShortenedSyncs, p.detachExposedSyncs, p.checkTLS, p.prepareDisks, p.flushResyncs, p.renderConfig,
		p.detach, p.reconnect, p.reconnectSuspended, p.recoverFromStall, p.disconnectForTLS, p.leaveDeletedPath,
		p.apply, p.limitResyncs, p.initialize, p.grow, p.forgetPeers, p.retryHandshakes} {
		if err := stage(); err != nil {
			return Outcome{}, err
		}
		if p.stop {
			break
		}
	}
	p.addWarnings()
	p.out.ConfigApplied = p.configText != nil && bytes.Equal(Body(o.File), Body(p.configText)) && p.isApplied()
	return p.out, nil
}

// planner collects the steps for a resource that should be up.
type planner struct {
	w          *DesiredState
	o          *ObservedState
	configText []byte
	out        Outcome
	// rendered is the resource from which configText was rendered.
	rendered *Resource
	// skipDisk leaves the disks untouched in this round.
	skipDisk bool
	// omittedDisks lists the volumes whose disks the resource file must not list, for example because their
	// metadata is not known to be complete.
	omittedDisks []int
	// tlsModes holds the decisions of checkTLS by node ID.
	tlsModes map[int]tlsMode
	// tlsChanges lists the peers whose connection becomes blocked or unblocked.
	tlsChanges []Node
	// leavesPath is the peer whose connection is interrupted to delete its established path, or nil.
	leavesPath *Node
	// forceAdjust applies the configuration even if DRBD already runs it.
	forceAdjust bool
	// stop ends the plan early. The remaining stages have to wait for a later round.
	stop bool
}

func (p *planner) addCommand(effect provider.Effect, why string, argv ...string) {
	c := hostio.Command(argv...)
	p.out.Steps = append(p.out.Steps, provider.Step{Cmd: &c, Why: why, Effect: effect})
}

func (p *planner) wait(format string, args ...any) {
	p.out.Waiting = append(p.out.Waiting, fmt.Sprintf(format, args...))
}

func (p *planner) localNode() Node {
	n, _ := p.w.Resource.localNode()
	return n
}

// renderConfig renders the resource file without the disks in omittedDisks.
func (p *planner) renderConfig() error {
	r := p.w.Resource
	p.dropInvalidResyncAfter(&r)
	p.keepEstablishedPaths(&r)
	p.fenceSecondPrimary(&r)
	p.outlastDisks(&r)
	p.keepPeersIsolated(&r)
	p.bypassMissingProxy(&r)
	records := p.isolateAfterTakeover(&r)
	records = append(records, p.applyTLSModes(&r)...)
	r.Volumes = slices.Clone(r.Volumes)
	for i, v := range r.Volumes {
		r.Volumes[i].OmitLocalDisk = v.OmitLocalDisk || slices.Contains(p.omittedDisks, v.Number)
	}
	if p.awaitsPeer() {
		p.requireQuorum(&r)
		records = append(records, awaitingRecord...)
	}
	pinDisklessQuorum(&r)
	for _, v := range r.Volumes {
		if p.ownsPause(v.Number) {
			records = append(records, pauseRecord(v.Number)...)
		}
	}
	file, err := RenderConfig(&r, p.w.Tools, p.w.Header)
	p.rendered, p.configText = &r, append(file.Text, records...)
	for _, n := range p.w.Withdrawn {
		p.configText = append(p.configText, withdrawalRecord(n)...)
	}
	p.out.Warnings = append(append(p.out.Warnings, p.w.HandlerWarnings...), file.Warnings...)
	p.out.Unapplied = slices.Concat(p.out.Unapplied, p.w.HandlerWarnings, file.Unapplied)
	return err
}

// bypassMissingProxy connects directly where a connection would lead to a proxy that does not exist.
func (p *planner) bypassMissingProxy(r *Resource) {
	if p.w.Tools.HasProxy || !slices.ContainsFunc(r.Connections, func(c Connection) bool { return c.Proxy }) {
		return
	}
	r.Connections, r.Proxy = slices.Clone(r.Connections), nil
	for i := range r.Connections {
		r.Connections[i].Proxy = false
	}
	p.reportUnapplied("DRBD Proxy is not used: it is not installed.")
}

// reportUnapplied reports a setting that the resource file does not follow.
func (p *planner) reportUnapplied(message string) {
	p.out.Warnings, p.out.Unapplied = append(p.out.Warnings, message), append(p.out.Unapplied, message)
}

// device returns the kernel's state of a volume.
func (p *planner) device(number int) (Device, bool) {
	if p.o.State == nil {
		return Device{}, false
	}
	d, ok := p.o.State.Devices[number]
	return d, ok
}

// isAttached reports whether the volume has a disk in the kernel.
func (p *planner) isAttached(number int) bool {
	d, ok := p.device(number)
	return ok && d.Disk != drbd.DiskDiskless
}

// addWarnings reports states that the planner must not repair on its own.
func (p *planner) addWarnings() {
	s := p.o.State
	if s == nil {
		return
	}
	for _, n := range p.w.Resource.linkedPeers() {
		isExplained := p.out.Adjusts || slices.Contains(p.o.FailedHandshakes, n.NodeID)
		if l, ok := s.Connections[n.NodeID]; ok && l.Connection == drbd.StandAlone && !isExplained {
			p.out.Warnings = append(p.out.Warnings, fmt.Sprintf(
				"The connection to %s is StandAlone: an administrator disconnected it, or DRBD detected a split brain.",
				n.Name))
		}
	}
	if s.Suspended.Quorum {
		p.out.Warnings = append(p.out.Warnings, "I/O is suspended because too few nodes are connected for quorum.")
	}
}

// forgetPeers makes the kernel drop the votes and bitmap slots of removed peers. Repeating it is harmless.
func (p *planner) forgetPeers() error {
	if p.o.State == nil {
		return nil
	}
	for _, id := range slices.Sorted(slices.Values(p.w.Forget)) {
		if _, linked := p.o.State.Connections[id]; linked {
			p.wait("Node ID %d can be forgotten once its connection has been removed.", id)
			continue
		}
		if slices.ContainsFunc(p.w.Resource.Nodes, func(n Node) bool { return n.NodeID == id }) {
			return apierror.New(v1.FailImplementationError,
				"Node ID %d of resource '%s' is still a member and cannot be forgotten.", id, p.w.Resource.FullName())
		}
		p.addCommand(provider.EffectModify,
			fmt.Sprintf("forget the deleted peer with node ID %d so that it no longer counts toward quorum", id),
			"drbdsetup", "forget-peer", p.w.Resource.FullName(), fmt.Sprint(id))
		// Older kernels exit with 10 if the peer has already been forgotten.
		p.out.Steps[len(p.out.Steps)-1].OKExitCodes = []int{10}
		p.out.ForgottenPeers = append(p.out.ForgottenPeers, id)
	}
	return nil
}
