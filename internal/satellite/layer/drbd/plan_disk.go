package drbd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// prepareDisks makes sure that every backing device can be attached.
func (p *planner) prepareDisks() error {
	if p.localNode().Diskless {
		return nil
	}
	if p.w.SkipDisk {
		p.skipDisk = true
		p.out.Warnings = append(p.out.Warnings,
			"The backing devices are not used (DrbdOptions/SkipDisk). All reads and writes go to peers.")
	}
	for _, v := range p.w.Resource.volumes() {
		if p.isAttached(v.Number) || v.OmitLocalDisk {
			continue
		}
		if p.w.KeepingDisks {
			p.prepareKeptDisk(v)
			continue
		}
		l := p.o.Lower[v.Number]
		if l.Present && !p.w.SkipDisk && p.mustDelayReattach(v.Number) {
			p.omittedDisks = append(p.omittedDisks, v.Number)
			p.wait("The disk of volume %d stays detached, because other replicas may have received newer data since "+
				"it was detached and no connected peer is UpToDate. Bring the node that was used last back online, "+
				"or repair its disk. Only if that node's data is permanently lost, delete its replica; "+
				"this replica then no longer waits to be compared with it.", v.Number)
			continue
		}
		if l.Present && !p.w.SkipDisk {
			if err := p.prepareMetadata(v); err != nil {
				return err
			}
			continue
		}
		p.skipDisk = true
		if !p.w.SkipDisk {
			p.wait("The backing device of volume %d, %s, does not exist yet.%s",
				v.Number, v.BackingPath, p.staysDownMessage())
		}
		if !listsDisk(p.o.File, p.localNode().Uname, v.Number) {
			p.omittedDisks = append(p.omittedDisks, v.Number)
		}
	}
	diskMissing := p.skipDisk && !p.w.SkipDisk && !p.w.KeepingDisks
	running := p.o.File != nil && p.o.State != nil
	// A running resource stays connected to its peers without its disk. A resource that is not running
	// waits until all its disks exist.
	p.stop = diskMissing && !running
	return nil
}

// staysDownMessage explains why a resource that was up before a reboot is not brought up without its disk.
// After the reboot, DRBD on this node no longer knows which data is current, but the peers would still count
// its quorum vote as that of a diskful node. With enough such votes, a peer with stale data would gain
// quorum.
func (p *planner) staysDownMessage() string {
	if p.o.File == nil || p.o.State != nil {
		return ""
	}
	return " DRBD stays down until the device exists, because peers would count this node's quorum vote as if it had " +
		"the data. If the disk is lost, set DrbdOptions/SkipDisk to True on the replica to access the data over the " +
		"network, or delete the replica."
}

// prepareKeptDisk prepares to attach a disk that is due for removal, so that peers can sync its data. A disk
// that has failed or cannot be attached is dropped as soon as a peer is known to have all data. If the disk
// is merely unavailable, the plan waits for it. An Inconsistent disk has no data to offer.
func (p *planner) prepareKeptDisk(v Volume) {
	l := p.o.Lower[v.Number]
	if l.Present && p.isInconsistent(v.Number) {
		p.omittedDisks = append(p.omittedDisks, v.Number)
		return
	}
	why := fmt.Sprintf("The backing device of volume %d, %s, is currently unusable.", v.Number, v.BackingPath)
	if l.Present && !p.w.SkipDisk {
		if p.wasJustDetached(v.Number) && p.keepDetached(v.Number, l.Meta) {
			return
		}
		err := p.prepareMetadata(v)
		if err == nil {
			return
		}
		why = err.Error()
	}
	hasNoMetadata := l.Present && l.MetaKnown && !l.Meta.Found
	empty := hasNoMetadata && !listsDisk(p.o.File, p.localNode().Uname, v.Number)
	unusable := l.Present || l.Failed || p.w.SkipDisk
	if empty || (unusable && p.o.peerHasData(v.Number)) {
		p.omittedDisks = append(p.omittedDisks, v.Number)
		return
	}
	p.skipDisk = true
	p.wait("%s", why)
}

// prepareMetadata validates, creates or replaces the metadata of one detached device.
func (p *planner) prepareMetadata(v Volume) error {
	l := p.o.Lower[v.Number]
	if !l.MetaKnown {
		return p.diskError(v, "it could not be checked for DRBD metadata",
			"Run drbdmeta dump-md to find the cause. Nothing is changed until the check succeeds.")
	}
	create := p.w.Meta[v.Number].Create
	if !l.Meta.Found {
		return p.createInitialMetadata(v, l, create)
	}
	if p.isMetadataOfDeletedVolume(v, l, create) {
		p.out.Steps = append(p.out.Steps, provider.Step{Effect: provider.EffectModify,
			Remove: fmt.Sprintf("/var/lib/drbd/drbd-minor-%d.lkbd", v.Minor),
			Why:    fmt.Sprintf("forget the device size of the previous volume with minor %d", v.Minor)})
		if !p.mayReplaceMetadata(v, l, create) {
			return p.createInitialMetadata(v, l, create)
		}
	}
	if create != nil && p.mayReplaceMetadata(v, l, create) {
		return p.createMetadata(v, *create, true)
	}
	if err := p.validateMetadata(v, l, create); err != nil {
		return err
	}
	p.moveOfflineMetadata(v, l.Meta)
	if create != nil && l.Meta.IsFresh() {
		return p.setInitialGIs(v, *create, l.Meta)
	}
	if p.restartInterruptedResync(v, l.Meta) || slices.Contains(l.Meta.FullSync, drbd.Day0NodeID) {
		p.unflagDay0NodeID(v)
	}
	p.restartFirstSync(v, l.Meta)
	p.checkDay0Bitmap(v, l.Meta)
	p.replaceMisplacedMarks(v, l.Meta)
	return nil
}

// isMetadataOfDeletedVolume reports whether drbdmeta has found leftovers in the middle of a new device. It remembers
// the last device size of each minor, and also looks for metadata there. A larger volume that reuses both the minor
// and the extents of a deleted volume therefore appears to be that volume after a resize.
func (p *planner) isMetadataOfDeletedVolume(v Volume, l BackingDevice, create *CreateGrant) bool {
	if create == nil || !l.Meta.NeedsMove || listsDisk(p.o.File, p.localNode().Uname, v.Number) {
		return false
	}
	return !l.NoStaleData && !p.matchesGrant(create, l.Meta)
}

// matchesGrant reports whether the metadata is already what the grant would create, completely or in part.
func (p *planner) matchesGrant(c *CreateGrant, m Metadata) bool {
	current := c.Start.CurrentUUID(c.Day0, c.Random)
	if c.Day0Bitmap && c.Start == drbd.StartFull && m.Inconsistent {
		current = drbd.Day0BitmapUUID(c.Day0)
	}
	return m.Current == drbd.JustCreated || m.Current.WithoutRoleBit() == current.WithoutRoleBit()
}

// hasOwnMetadata reports whether the metadata has belonged to this replica since the device was created. This
// is the case if a disk removal or a deletion was canceled before the device was removed.
func (l BackingDevice) hasOwnMetadata(me Node) bool {
	return l.NoStaleData && l.Meta.Found && l.Meta.NodeID == me.NodeID
}

// hasUnusedMetadata reports whether the metadata was created on this device and never used, as opposed to
// being restored along with data.
func (l BackingDevice) hasUnusedMetadata() bool {
	neverAttached := l.Meta.NodeID < 0 && l.Meta.DeviceUUID == 0
	return l.NoStaleData && l.Meta.Found && neverAttached
}

// validateMetadata rejects metadata that cannot belong to this replica.
func (p *planner) validateMetadata(v Volume, l BackingDevice, create *CreateGrant) error {
	me, m := p.localNode(), l.Meta
	if m.NodeID >= 0 && m.NodeID != me.NodeID {
		return p.diskError(v, fmt.Sprintf("its metadata was written with node ID %d, but this replica has node ID %d",
			m.NodeID, me.NodeID),
			"The device holds the data of another replica. Find out where it came from before you use it.")
	}
	if need := len(p.diskfulPeers()); m.MaxPeers < need {
		return p.diskError(v, fmt.Sprintf("its metadata has %d peer slots, but there are %d diskful peers",
			m.MaxPeers, need),
			"Delete this replica and recreate it with enough peer slots.")
	}
	if create == nil || listsDisk(p.o.File, me.Uname, v.Number) {
		return nil
	}
	if p.matchesGrant(create, m) || l.hasOwnMetadata(me) {
		return nil
	}
	return p.diskError(v, fmt.Sprintf("it should be new, but has foreign metadata (current UUID %s, device UUID %s)",
		m.Current, m.DeviceUUID),
		"If the data on the device is not needed, remove the metadata with drbdmeta wipe-md.")
}

// mayReplaceMetadata reports whether the grant allows overwriting the existing metadata on l.
func (p *planner) mayReplaceMetadata(v Volume, l BackingDevice, create *CreateGrant) bool {
	if p.matchesGrant(create, l.Meta) {
		return false
	}
	if create.Replace != nil && l.Meta.Identity() == *create.Replace {
		return true
	}
	if listsDisk(p.o.File, p.localNode().Uname, v.Number) {
		return false
	}
	if (create.Reinitialize || create.KeepsData) && !l.hasOwnMetadata(p.localNode()) {
		return true
	}
	// Unused metadata was created under an earlier grant, before a deletion that was canceled.
	return l.hasUnusedMetadata()
}

func (p *planner) diskfulPeers() []Node {
	var out []Node
	for _, n := range p.w.Resource.peers() {
		if !n.Diskless {
			out = append(out, n)
		}
	}
	return out
}

// createInitialMetadata creates metadata on a device that has none.
func (p *planner) createInitialMetadata(v Volume, l BackingDevice, create *CreateGrant) error {
	switch {
	case listsDisk(p.o.File, p.localNode().Uname, v.Number) && !p.listsPlaceholder(v.Number):
		return p.diskError(v, "its DRBD metadata has disappeared",
			"Find out what overwrote the metadata. If peers have the data, delete this replica and recreate it.")
	case create == nil:
		return p.diskError(v, "it has no DRBD metadata, although the replica is not new",
			"Check that this is the correct device. If peers have the data, delete this replica and recreate it.")
	case create.KeepsData: // the existing data is to be kept
	case !l.SignatureKnown:
		return p.diskError(v, "it could not be checked for existing data",
			"Run blkid -p to find the cause. Nothing is written until the check succeeds.")
	case l.Signature != "":
		return p.diskError(v, "it holds other data: "+l.Signature, "If the data is not needed, remove it with wipefs.")
	}
	return p.createMetadata(v, *create, false)
}

// listsPlaceholder reports whether the resource file lists a placeholder path for the volume, because its
// storage was incomplete or could not be scanned. DRBD has never attached a disk from such a file.
func (p *planner) listsPlaceholder(number int) bool {
	disk, meta := listedPaths(p.o.File, p.localNode().Uname, number)
	return strings.HasPrefix(disk, placeholderPrefix) || strings.HasPrefix(meta, placeholderPrefix)
}

func (p *planner) createMetadata(v Volume, c CreateGrant, replace bool) error {
	if p.o.Lower[v.Number].InUse {
		// The agent retries FailInUse for a while before it reports a failure. That is needed because the
		// host's udev briefly opens every new device, and a satellite in a container cannot wait for udev.
		return apierror.New(v1.FailInUse, "Cannot use backing device %s of volume %d of resource '%s'.",
			v.BackingPath, v.Number, p.w.Resource.FullName()).
			Because("it is open on the node").
			Fix("Use lsblk or fuser to find out what is using it.").Ref("RscDfn", p.w.Resource.Name)
	}
	argv, err := p.createMDCommand(v)
	if err != nil {
		return err
	}
	p.zeroOldMetadata(v, c)
	why := fmt.Sprintf("create DRBD metadata for volume %d", v.Number)
	if replace {
		why = fmt.Sprintf("replace the DRBD metadata of volume %d that was copied along with its data", v.Number)
		switch {
		case c.Replace == nil && !c.Reinitialize && !c.KeepsData:
			why = fmt.Sprintf("replace the DRBD metadata of volume %d, which was created for an earlier request and "+
				"never used", v.Number)
		case c.Reinitialize:
			why = fmt.Sprintf("replace the DRBD metadata of volume %d that is left over from its removed disk",
				v.Number)
		}
	}
	p.addCommand(provider.EffectCreate, why, argv...)
	p.out.Steps[len(p.out.Steps)-1].Destructive = replace
	return p.setInitialGIs(v, c, Metadata{})
}

func (p *planner) createMDCommand(v Volume) ([]string, error) {
	m, err := p.w.Meta[v.Number].Layout.Resolve()
	if err != nil {
		return nil, err
	}
	argv := p.metaCommand(v, "create-md")
	if m.ALStripes != drbd.DefaultALStripes || m.ALStripeSizeKiB != drbd.DefaultALStripeSizeKiB {
		argv = append(argv, "--al-stripes", strconv.Itoa(m.ALStripes), "--al-stripe-size-kB",
			strconv.Itoa(m.ALStripeSizeKiB))
	}
	if m.BitmapBlockKiB != drbd.DefaultBitmapBlockKiB {
		if !p.w.Tools.Utils.AtLeast(drbd.SinceBitmapBlock) {
			return nil, apierror.New(v1.FailInvalidConfig,
				"Volume %d of resource '%s' cannot have a bitmap block size of %d KiB on this node.",
				v.Number, p.w.Resource.FullName(), m.BitmapBlockKiB).
				Because("this requires drbd-utils %s, but the node has %s", drbd.SinceBitmapBlock, p.w.Tools.Utils).
				Fix("Update drbd-utils, or use 4 KiB.")
		}
		argv = append(argv, "--bitmap-block-size", strconv.Itoa(m.BitmapBlockKiB<<10))
	}
	return append(argv, strconv.Itoa(m.Peers)), nil
}

// peersNeedingGI returns the node IDs for drbd.StartGIs. A volume that is being added has no data yet and may skip its
// sync, which would leave a bitmap UUID behind.
func (p *planner) peersNeedingGI(v Volume, c CreateGrant, current Metadata) (ids []int) {
	for _, n := range p.w.Resource.peers() {
		maySendData := !n.Diskless && !p.w.Meta[v.Number].IsAdding
		if c.Start != drbd.StartFull || (maySendData && current.Bitmap[n.NodeID] == 0) {
			ids = append(ids, n.NodeID)
		}
	}
	return ids
}

// setInitialGIs completes fresh metadata. current is the zero value if the plan has just created it.
func (p *planner) setInitialGIs(v Volume, c CreateGrant, current Metadata) error {
	invalidDay0 := (c.Start != drbd.StartFull || c.Day0Bitmap) && !c.Day0.IsAssignable()
	invalidRandom := c.Start == drbd.StartWinner && (!c.Random.IsAssignable() || c.Random == c.Day0)
	if invalidDay0 || invalidRandom {
		return apierror.New(v1.FailImplementationError,
			"The initial generation identifiers of volume %d of resource '%s' are invalid.",
			v.Number, p.w.Resource.FullName()).
			Because("initial sync mode %s was requested with the UUIDs %s and %s", c.Start, c.Day0, c.Random)
	}
	gis := drbd.StartGIs(c.Start, p.localNode().NodeID, p.peersNeedingGI(v, c, current), c.Day0, c.Random)
	switch {
	case c.Day0Bitmap && c.Start == drbd.StartFull:
		gis = []drbd.SetGI{drbd.Day0TargetGI(c.Day0)}
	case c.Day0Bitmap:
		return p.startDay0Bitmap(v, c)
	}
	for _, g := range gis {
		p.addCommand(provider.EffectCreate,
			fmt.Sprintf("set the initial generation identifiers of volume %d for node ID %d", v.Number, g.NodeID),
			p.setGICommand(v, g)...)
	}
	return nil
}

func (p *planner) setGICommand(v Volume, g drbd.SetGI) []string {
	return append(slices.Insert(p.metaCommand(v, "set-gi"), 2, "--node-id", strconv.Itoa(g.NodeID)), g.Arg)
}

// metaCommand returns the start of a drbdmeta command line. It passes --force because drbdmeta would
// otherwise prompt before writing; the planner has already checked the conditions that it would ask about.
// Even with --force, drbdmeta refuses to change the metadata of an attached minor.
func (p *planner) metaCommand(v Volume, command string) []string {
	dev, index := v.BackingPath, "internal"
	if v.MetaPath != "" {
		dev, index = v.MetaPath, "flex-external"
	}
	return []string{"drbdmeta", "--force", strconv.Itoa(v.Minor), "v09", dev, index, command}
}

func (p *planner) diskError(v Volume, cause, fix string) error {
	return apierror.New(v1.FailInvalidResourceState, "Cannot use backing device %s of volume %d of resource '%s'.",
		v.BackingPath, v.Number, p.w.Resource.FullName()).Because("%s", cause).
		Fix("%s", fix).Ref("RscDfn", p.w.Resource.Name)
}

// listsDisk reports whether a resource file written by this package lists a disk for a host's volume.
func listsDisk(text []byte, uname string, number int) bool {
	return strings.HasPrefix(volumeSection(text, uname, number), `            disk "`)
}

// listsNoDisk reports whether a resource file written by this package specifies "disk none" for a host's
// volume.
func listsNoDisk(text []byte, uname string, number int) bool {
	return strings.HasPrefix(volumeSection(text, uname, number), "            disk none;")
}

// volumeSection returns the text that follows the opening line of a host's volume section in a resource file
// written by this package.
func volumeSection(text []byte, uname string, number int) string {
	host, err := quote(uname)
	if err != "" {
		return ""
	}
	_, member, ok := strings.Cut(string(text), "\n    on "+host+" {\n")
	if !ok {
		return ""
	}
	member, _, _ = strings.Cut(member, "\n    }\n")
	_, volume, _ := strings.Cut("\n"+member, fmt.Sprintf("\n        volume %d {\n", number))
	return volume
}
