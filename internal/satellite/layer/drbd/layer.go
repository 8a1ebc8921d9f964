package drbd

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// metaSuffix is the name suffix of the device that holds external metadata.
const metaSuffix = ".meta"

// Layer is the DRBD layer of a node. It observes the node with the DRBD tools and plans with the Plan
// function of this package.
type Layer struct {
	// hostLock guards host. It is held while commands run, which must not delay the event stream, nor a caller whose
	// context has ended.
	hostLock *semaphore.Weighted
	host     hostInfo

	mu          sync.Mutex
	failedDisks diskFailures
	// attachedDisks holds the diskID of each disk that is attached according to the running event stream.
	attachedDisks sync.Map
	// scanCount is the number of scans that have started.
	scanCount int
	stalls    stallTimes
	// primaries is keyed by resource name.
	primaries map[string]primaryRecord
	// stopEnds maps resource names to the time when the stop of their volumes ends.
	stopEnds map[string]time.Time
	// restarts maps resource names to the last restart request that was carried out.
	restarts       map[string]int64
	reconnects     reconnectTimes
	forgetRequests forgetRequests
	marks          map[markedVolume]markHistory
	returning      quorumReturn
	resyncEnds     resyncEnds
	firstSyncs     firstSyncs
	// roles is keyed by resource name.
	roles map[string]roleHistory
	// hasReplayedRoles is unset until roles has the changes from before the current event stream.
	hasReplayedRoles bool
	// lostDay0Bitmaps contains the volumes for which link.DRBDVolumeReport.Day0BitmapLost is set.
	lostDay0Bitmaps map[markedVolume]bool
	// lostMarks and resyncStamps are keyed by resource name. The latter is nil while no events are received.
	lostMarks    map[string]link.LostMarks
	resyncStamps map[string]string
	stampCount   int
	// scrubRuns holds the current scrub task by resource name.
	scrubRuns map[string]scrubRun
	// blankVolumes is keyed by resource name and volume number.
	blankVolumes map[string]map[int]blankVolume
	handlers     []string
}

var (
	_ layer.Layer     = (*Layer)(nil)
	_ layer.Watcher   = (*Layer)(nil)
	_ layer.Explainer = (*Layer)(nil)
	_ layer.Recoverer = (*Layer)(nil)
	_ layer.Suspender = (*Layer)(nil)
	_ layer.Network   = (*Layer)(nil)
	_ layer.Lister    = (*Layer)(nil)
	_ layer.Adopter   = (*Layer)(nil)
)

// New returns a DRBD layer, which inspects the node on first use. handlers lists the binaries that DRBD may
// run as handlers in addition to those of drbd-utils.
func New(handlers ...string) *Layer {
	return &Layer{handlers: append(toolopt.BuiltinHandlers(), handlers...), scrubRuns: map[string]scrubRun{},
		lostDay0Bitmaps: map[markedVolume]bool{}, stopEnds: map[string]time.Time{},
		marks: map[markedVolume]markHistory{}, lostMarks: map[string]link.LostMarks{},
		blankVolumes: map[string]map[int]blankVolume{}, returning: quorumReturn{},
		resyncEnds: newResyncEnds(), roles: map[string]roleHistory{}, hostLock: semaphore.NewWeighted(1)}
}

// Kind returns v1.LayerTypeDrbd.
func (l *Layer) Kind() v1.LayerType { return v1.LayerTypeDrbd }

// AccessesRemotely implements layer.Network. A diskless replica accesses the data on its peers.
func (l *Layer) AccessesRemotely(*link.Resource) bool { return true }

// Exports implements layer.Network.
func (l *Layer) Exports(*link.Resource) bool { return false }

// Adopts implements layer.Adopter. A resource created by LINSTOR is recognized by its shared secret.
func (l *Layer) Adopts() {}

// Explain implements layer.Explainer by calling the package-level Explain.
func (l *Layer) Explain(c hostio.Cmd, r hostio.Result) error { return Explain(c, r) }

// volumeOf returns the DRBD settings of a volume from the instruction.
func volumeOf(r *link.Resource, number int) (link.DRBDVolume, error) {
	if r.DRBD != nil {
		if i := slices.IndexFunc(r.DRBD.Volumes, func(v link.DRBDVolume) bool { return v.Number == number }); i >= 0 {
			return r.DRBD.Volumes[i], nil
		}
	}
	return link.DRBDVolume{}, missingSettingsError(r).Because("no DRBD settings are stored for volume %d", number)
}

// LowerKiB returns the size of the backing device that a volume of sizeKiB needs.
func (l *Layer) LowerKiB(r *link.Resource, v *link.Volume, sizeKiB int64) (int64, error) {
	dv, err := volumeOf(r, v.Number)
	if err != nil {
		return 0, err
	}
	return drbd.GrossKiB(sizeKiB, drbd.LayoutOf(dv))
}

// UpperKiB returns the usable size on a backing device of lowerKiB.
func (l *Layer) UpperKiB(r *link.Resource, v *link.Volume, lowerKiB int64) (int64, error) {
	dv, err := volumeOf(r, v.Number)
	if err != nil {
		return 0, err
	}
	return drbd.NetKiB(lowerKiB, drbd.LayoutOf(dv))
}

// Parts returns the external metadata device if the volume uses external metadata.
func (l *Layer) Parts(r *link.Resource, v *link.Volume, sizeKiB int64) ([]link.Part, error) {
	dv, err := volumeOf(r, v.Number)
	if err != nil || !dv.ExternalMeta {
		return nil, err
	}
	part := link.Part{Suffix: metaSuffix}
	if i := slices.IndexFunc(v.Parts, func(p link.Part) bool { return p.Suffix == metaSuffix }); i >= 0 {
		part = v.Parts[i]
	}
	if part.SizeKiB == 0 {
		part.SizeKiB, err = drbd.ExternalMetaKiB(sizeKiB, drbd.LayoutOf(dv))
	}
	return []link.Part{part}, err
}

// devicePath returns the path of the DRBD device with the given minor number.
func devicePath(minor int) string { return fmt.Sprintf("/dev/drbd%d", minor) }
