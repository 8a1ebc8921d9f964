package drbd_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"pgregory.net/rapid"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// modelNode is a small model of a DRBD node: files, backing devices and kernel state. It fails the test on
// any harmful command.
type modelNode struct {
	rt   *rapid.T
	want *drbdlayer.DesiredState
	// current is the desired state that the running steps were planned for. It differs from want while disks
	// are kept.
	current *drbdlayer.DesiredState
	files   map[string][]byte
	lower   map[int]*drbdlayer.BackingDevice
	kernel  *drbdlayer.State
	// mayReplace contains the volumes whose metadata may be overwritten.
	mayReplace map[int]bool
	nextUUID   drbd.UUID
}

func (m *modelNode) observe() drbdlayer.ObservedState {
	o := drbdlayer.ObservedState{
		File:           m.files[m.want.Path()],
		LastApplied:    m.files[m.want.LastAppliedPath()],
		Lower:          map[int]drbdlayer.BackingDevice{},
		ZeroingRecords: map[int][]byte{},
	}
	for _, v := range m.want.Resource.Volumes {
		if record := m.files[m.want.ZeroingRecordPath(v.Number)]; record != nil {
			o.ZeroingRecords[v.Number] = record
		}
	}
	if m.kernel != nil {
		s := m.kernel.Clone()
		o.State = &s
	}
	for n, l := range m.lower {
		observed := *l
		observed.StorageExists = true
		observed.Meta.Bitmap = maps.Clone(l.Meta.Bitmap)
		observed.Meta = observed.Meta.WithNetKiB(dataAreaKiB(l))
		o.Lower[n] = observed
	}
	return o
}

// run executes a step. If interrupted is set, the step is aborted partway through.
func (m *modelNode) run(s provider.Step, interrupted bool) {
	switch {
	case s.Write != nil:
		if !interrupted {
			m.files[s.Write.Path] = s.Write.Data
		}
	case s.Remove != "":
		if !interrupted {
			delete(m.files, s.Remove)
		}
	default:
		m.command(s.Cmd.Argv, interrupted)
	}
}

func (m *modelNode) command(argv []string, interrupted bool) {
	line := strings.Join(argv, " ")
	if strings.Contains(line, m.want.Resource.Secret) {
		m.rt.Fatalf("the command contains the secret: %s", line)
	}
	switch {
	case argv[0] == "drbdmeta":
		m.drbdmeta(argv, interrupted)
	case argv[0] == "flock":
		m.zero(argv[2:])
	case strings.Contains(line, "adjust"):
		m.adjust(slices.Contains(argv, "--skip-disk"), interrupted)
	case strings.Contains(line, "resize"):
		m.resize(argv, interrupted)
	case argv[1] == "down":
		m.down(interrupted)
	case argv[1] == "detach":
		m.detach(argv, interrupted)
	case argv[1] == "forget-peer":
	default:
		m.rt.Fatalf("unknown command %s", line)
	}
}

// volumeOf returns the number of the volume with the given minor number.
func (m *modelNode) volumeOf(minor string) int {
	for _, v := range m.want.Resource.Volumes {
		if strconv.Itoa(v.Minor) == minor {
			return v.Number
		}
	}
	m.rt.Fatalf("no volume has minor %s", minor)
	return 0
}

func (m *modelNode) drbdmeta(argv []string, interrupted bool) {
	id := ""
	if i := slices.Index(argv, "--node-id"); i > 0 {
		id, argv = argv[i+1], slices.Delete(slices.Clone(argv), i, i+2)
	}
	n := m.volumeOf(argv[2])
	l := m.lower[n]
	if l == nil || !l.Present || m.isAttached(n) {
		m.rt.Fatalf("drbdmeta on a device that is missing or in use: %q", argv)
	}
	switch argv[6] {
	case "create-md":
		protected := l.Meta.Found && !l.Meta.IsFresh() && !m.mayReplace[n]
		if protected || l.Signature != "" {
			m.rt.Fatalf("the metadata of volume %d was overwritten", n)
		}
		l.Meta = drbdlayer.Metadata{}
		if !interrupted {
			l.Meta = drbdlayer.Metadata{
				Found:    true,
				NodeID:   -1,
				MaxPeers: 7,
				Current:  drbd.JustCreated,
				Bitmap:   map[int]drbd.UUID{},
			}
			delete(m.mayReplace, n)
		}
	case "set-gi":
		if l.Meta.NodeID >= 0 {
			m.rt.Fatalf("the generation identifiers of volume %d were overwritten after it had been in use", n)
		}
		if !interrupted {
			m.setGI(l, id, argv[7])
		}
	case "check-resize":
		l.Meta.NeedsMove = l.Meta.NeedsMove && interrupted
	default:
		m.rt.Fatalf("unknown command %q", argv)
	}
}

func (m *modelNode) setGI(l *drbdlayer.BackingDevice, id, arg string) {
	parts := strings.Split(arg, ":")
	if parts[0] != "" {
		l.Meta.Current, _ = drbd.ParseUUID(parts[0])
	}
	if parts[1] != "" {
		n, _ := strconv.Atoi(id)
		l.Meta.Bitmap[n], _ = drbd.ParseUUID(parts[1])
	}
}

func (m *modelNode) isAttached(n int) bool {
	return m.kernel != nil && m.kernel.Devices[n].Minor != 0 && m.kernel.Devices[n].Disk != drbd.DiskDiskless
}

// completes reports whether a part of a command takes effect. For an interrupted command the result is
// random.
func (m *modelNode) completes(interrupted bool, label string) bool {
	return !interrupted || rapid.Bool().Draw(m.rt, label)
}

func (m *modelNode) adjust(skipDisk, interrupted bool) {
	r := &m.current.Resource
	if !strings.Contains(string(m.files[m.want.Path()]), fmt.Sprintf("resource %q", r.FullName())) {
		m.rt.Fatal("adjust ran without a resource file")
	}
	if m.kernel == nil {
		m.kernel = &drbdlayer.State{
			Name:        r.FullName(),
			NodeID:      0,
			Role:        "Secondary",
			Devices:     map[int]drbdlayer.Device{},
			Connections: map[int]drbdlayer.Link{},
		}
	}
	peers := map[int]drbdlayer.Node{}
	me := r.Nodes[0]
	for _, n := range r.Nodes[1:] {
		if !me.NonVoting || !n.NonVoting {
			peers[n.NodeID] = n
		}
	}
	for id := range m.kernel.Connections {
		if _, ok := peers[id]; !ok && m.completes(interrupted, "del-peer") {
			delete(m.kernel.Connections, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		if m.completes(interrupted, "new-peer") {
			m.connect(peers[id], interrupted)
		}
	}
	wanted := map[int]bool{}
	for _, v := range r.Volumes {
		wanted[v.Number] = true
		if m.completes(interrupted, "new-minor") {
			m.attach(v, me.Diskless || skipDisk || v.OmitLocalDisk, interrupted)
		}
	}
	for n := range m.kernel.Devices {
		if !wanted[n] && m.completes(interrupted, "del-minor") {
			delete(m.kernel.Devices, n)
		}
	}
}

func (m *modelNode) connect(n drbdlayer.Node, interrupted bool) {
	l := drbdlayer.Link{Name: n.Uname, Connection: drbd.StandAlone, Volumes: map[int]drbdlayer.PeerDevice{}}
	if m.completes(interrupted, "connect") {
		l.Connection = drbd.Connected
		for _, v := range m.want.Resource.Volumes {
			disk := drbd.DiskUpToDate
			if n.Diskless {
				disk = drbd.DiskDiskless
			}
			l.Volumes[v.Number] = drbdlayer.PeerDevice{Disk: disk}
		}
	}
	m.kernel.Connections[n.NodeID] = l
}

func (m *modelNode) attach(v drbdlayer.Volume, diskless, interrupted bool) {
	d, ok := m.kernel.Devices[v.Number]
	if !ok {
		d = drbdlayer.Device{Minor: v.Minor, Disk: drbd.DiskDiskless}
	}
	if !diskless && d.Disk == drbd.DiskDiskless && m.completes(interrupted, "attach") {
		m.checkMetadata(v.Number)
		l := m.lower[v.Number]
		l.Meta.NodeID = 0
		if l.Meta.DeviceUUID == 0 {
			m.nextUUID += 2
			l.Meta.DeviceUUID = m.nextUUID
		}
		if l.Meta.Current == drbd.JustCreated {
			l.Meta.Current = 0x777770
		}
		if l.Meta.DataSectors == 0 {
			l.Meta.DataSectors = 2 * dataAreaKiB(l)
		}
		d.Disk, d.SizeKiB, d.Client = drbd.DiskUpToDate, l.Meta.DataSectors/2, drbd.No
		m.markPeersInSync(l)
	}
	m.kernel.Devices[v.Number] = d
}

// markPeersInSync records that the connected peers have all data.
func (m *modelNode) markPeersInSync(l *drbdlayer.BackingDevice) {
	for id, peer := range m.kernel.Connections {
		if peer.Connection == drbd.Connected {
			delete(l.Meta.Bitmap, id)
		}
	}
}

// checkMetadata checks that half-initialized metadata is never attached.
func (m *modelNode) checkMetadata(n int) {
	l := m.lower[n]
	present := l != nil && l.Present
	if !present || !l.Meta.Found || l.Meta.NeedsMove {
		m.rt.Fatalf("volume %d was attached without valid metadata", n)
	}
	c := m.want.Meta[n].Create
	if c == nil || l.Meta.NodeID >= 0 {
		return
	}
	switch c.Start {
	case drbd.StartWinner:
		for _, peer := range m.want.Resource.Nodes {
			if (peer.Name != m.want.Resource.Local && l.Meta.Bitmap[peer.NodeID] != c.Day0) ||
				l.Meta.Current != c.Random {
				m.rt.Fatalf("volume %d was attached before its generation identifiers were complete", n)
			}
		}
	case drbd.StartSkip:
		if l.Meta.Current != c.Day0 {
			m.rt.Fatalf("volume %d was attached before its generation identifiers were complete", n)
		}
	}
}

// dataAreaKiB returns the size of the area in front of a device's metadata.
func dataAreaKiB(l *drbdlayer.BackingDevice) int64 { return l.SizeKiB - 64 }

// resize models that DRBD moves the metadata only if the size changes.
func (m *modelNode) resize(argv []string, interrupted bool) {
	_, number, _ := strings.Cut(argv[len(argv)-1], "/")
	n, _ := strconv.Atoi(number)
	d, l := m.kernel.Devices[n], m.lower[n]
	to := dataAreaKiB(l)
	for _, a := range argv {
		if size, ok := strings.CutPrefix(a, "--size="); ok {
			to, _ = strconv.ParseInt(strings.TrimSuffix(size, "K"), 10, 64)
		}
	}
	if to > dataAreaKiB(l) {
		m.rt.Fatalf("volume %d was resized to %d KiB, but only %d KiB are available", n, to, dataAreaKiB(l))
	}
	if to != d.SizeKiB && m.completes(interrupted, "resize") {
		d.SizeKiB, l.Meta.DataSectors, l.Meta.NeedsMove = to, 2*to, false
		m.kernel.Devices[n] = d
	}
}

// zero permits zeroing only between the end of the volume and the start of its metadata.
func (m *modelNode) zero(argv []string) {
	from, count := int64(0), int64(0)
	for _, a := range argv {
		if v, ok := strings.CutPrefix(a, "seek="); ok {
			from, _ = strconv.ParseInt(v, 10, 64)
		}
		if v, ok := strings.CutPrefix(a, "count="); ok {
			count, _ = strconv.ParseInt(v, 10, 64)
		}
	}
	for n, l := range m.lower {
		if !slices.Contains(argv, "of="+m.want.Resource.Volumes[n].BackingPath) {
			continue
		}
		ready := m.isAttached(n) && !l.Meta.NeedsMove
		if !ready || from>>10 < m.kernel.Devices[n].SizeKiB || (from+count)>>10 > dataAreaKiB(l) {
			m.rt.Fatalf("data or metadata of volume %d was zeroed: %q", n, argv)
		}
	}
}

func (m *modelNode) detach(argv []string, interrupted bool) {
	n := m.volumeOf(argv[2])
	if d := m.kernel.Devices[n]; !interrupted {
		d.Disk, d.Client = drbd.DiskDiskless, drbd.Yes
		m.kernel.Devices[n] = d
	}
}

func (m *modelNode) down(interrupted bool) {
	if m.kernel.InUse() {
		m.rt.Fatal("a resource in use was taken down")
	}
	if !interrupted {
		m.kernel = nil
		return
	}
	clear(m.kernel.Connections)
	if m.completes(interrupted, "del-minor") {
		clear(m.kernel.Devices)
	}
}
