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

// machine is a small model of a node with DRBD: files, lower devices, a kernel.
// It refuses whatever would do harm.
type machine struct {
	rt   *rapid.T
	want *drbdlayer.Wanted
	// now is what the present steps lead to; it differs as long as disks are kept.
	now    *drbdlayer.Wanted
	files  map[string][]byte
	lower  map[int]*drbdlayer.Lower
	kernel *drbdlayer.State
	// mayReplace has the volumes whose metadata may be overwritten.
	mayReplace map[int]bool
	nextUUID   drbd.UUID
}

func (m *machine) observe() drbdlayer.Observed {
	o := drbdlayer.Observed{File: m.files[m.want.Path()], LastApplied: m.files[m.want.LastAppliedPath()], Lower: map[int]drbdlayer.Lower{}, Zeroed: map[int][]byte{}}
	for _, v := range m.want.Resource.Volumes {
		if note := m.files[m.want.ZeroedPath(v.Number)]; note != nil {
			o.Zeroed[v.Number] = note
		}
	}
	if m.kernel != nil {
		s := m.kernel.Clone()
		o.State = &s
	}
	for n, l := range m.lower {
		seen := *l
		seen.StorageExists = true
		seen.Meta.Bitmap = maps.Clone(l.Meta.Bitmap)
		seen.Meta = seen.Meta.WithNetKiB(room(l))
		o.Lower[n] = seen
	}
	return o
}

// run executes a step; cut ends it somewhere in the middle.
func (m *machine) run(s provider.Step, cut bool) {
	switch {
	case s.Write != nil:
		if !cut {
			m.files[s.Write.Path] = s.Write.Data
		}
	case s.Remove != "":
		if !cut {
			delete(m.files, s.Remove)
		}
	default:
		m.command(s.Cmd.Argv, cut)
	}
}

func (m *machine) command(argv []string, cut bool) {
	line := strings.Join(argv, " ")
	if strings.Contains(line, m.want.Resource.Secret) {
		m.rt.Fatalf("the secret is in a command: %s", line)
	}
	switch {
	case argv[0] == "drbdmeta":
		m.drbdmeta(argv, cut)
	case argv[0] == "flock":
		m.zero(argv[2:])
	case strings.Contains(line, "adjust"):
		m.adjust(slices.Contains(argv, "--skip-disk"), cut)
	case strings.Contains(line, "resize"):
		m.resize(argv, cut)
	case argv[1] == "down":
		m.down(cut)
	case argv[1] == "detach":
		m.detach(argv, cut)
	case argv[1] == "forget-peer":
	default:
		m.rt.Fatalf("unknown command %s", line)
	}
}

// volumeOf finds the volume of a minor number.
func (m *machine) volumeOf(minor string) int {
	for _, v := range m.want.Resource.Volumes {
		if strconv.Itoa(v.Minor) == minor {
			return v.Number
		}
	}
	m.rt.Fatalf("no volume has minor %s", minor)
	return 0
}

func (m *machine) drbdmeta(argv []string, cut bool) {
	id := ""
	if i := slices.Index(argv, "--node-id"); i > 0 {
		id, argv = argv[i+1], slices.Delete(slices.Clone(argv), i, i+2)
	}
	n := m.volumeOf(argv[2])
	l := m.lower[n]
	if l == nil || !l.Present || m.attached(n) {
		m.rt.Fatalf("drbdmeta on a device that is missing or in use: %q", argv)
	}
	switch argv[6] {
	case "create-md":
		if l.Meta.Found && !l.Meta.IsFresh() && !m.mayReplace[n] || l.Signature != "" {
			m.rt.Fatalf("metadata of volume %d is overwritten", n)
		}
		l.Meta = drbdlayer.Metadata{}
		if !cut {
			l.Meta = drbdlayer.Metadata{Found: true, NodeID: -1, MaxPeers: 7, Current: drbd.JustCreated, Bitmap: map[int]drbd.UUID{}}
			delete(m.mayReplace, n)
		}
	case "set-gi":
		if l.Meta.NodeID >= 0 {
			m.rt.Fatalf("identifiers of volume %d are overwritten after it was in use", n)
		}
		if !cut {
			m.setGI(l, id, argv[7])
		}
	case "check-resize":
		l.Meta.NeedsMove = l.Meta.NeedsMove && cut
	default:
		m.rt.Fatalf("unknown command %q", argv)
	}
}

func (m *machine) setGI(l *drbdlayer.Lower, id, arg string) {
	parts := strings.Split(arg, ":")
	if parts[0] != "" {
		l.Meta.Current, _ = drbd.ParseUUID(parts[0])
	}
	if parts[1] != "" {
		n, _ := strconv.Atoi(id)
		l.Meta.Bitmap[n], _ = drbd.ParseUUID(parts[1])
	}
}

func (m *machine) attached(n int) bool {
	return m.kernel != nil && m.kernel.Devices[n].Minor != 0 && m.kernel.Devices[n].Disk != drbd.DiskDiskless
}

// some decides, for what is cut off, what was still done.
func (m *machine) some(cut bool, what string) bool {
	return !cut || rapid.Bool().Draw(m.rt, what)
}

func (m *machine) adjust(skipDisk, cut bool) {
	r := &m.now.Resource
	if !strings.Contains(string(m.files[m.want.Path()]), fmt.Sprintf("resource %q", r.FullName())) {
		m.rt.Fatal("adjust without a file")
	}
	if m.kernel == nil {
		m.kernel = &drbdlayer.State{Name: r.FullName(), NodeID: 0, Role: "Secondary", Devices: map[int]drbdlayer.Device{}, Connections: map[int]drbdlayer.Link{}}
	}
	peers := map[int]drbdlayer.Node{}
	me := r.Nodes[0]
	for _, n := range r.Nodes[1:] {
		if !me.Diskless || !n.Diskless {
			peers[n.NodeID] = n
		}
	}
	for id := range m.kernel.Connections {
		if _, ok := peers[id]; !ok && m.some(cut, "del-peer") {
			delete(m.kernel.Connections, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		if m.some(cut, "new-peer") {
			m.connect(peers[id], cut)
		}
	}
	wanted := map[int]bool{}
	for _, v := range r.Volumes {
		wanted[v.Number] = true
		if m.some(cut, "new-minor") {
			m.attach(v, me.Diskless || skipDisk || v.NoDisk, cut)
		}
	}
	for n := range m.kernel.Devices {
		if !wanted[n] && m.some(cut, "del-minor") {
			delete(m.kernel.Devices, n)
		}
	}
}

func (m *machine) connect(n drbdlayer.Node, cut bool) {
	l := drbdlayer.Link{Name: n.Uname, Connection: drbd.StandAlone, Volumes: map[int]drbdlayer.PeerDevice{}}
	if m.some(cut, "connect") {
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

func (m *machine) attach(v drbdlayer.Volume, diskless, cut bool) {
	d, ok := m.kernel.Devices[v.Number]
	if !ok {
		d = drbdlayer.Device{Minor: v.Minor, Disk: drbd.DiskDiskless}
	}
	if !diskless && d.Disk == drbd.DiskDiskless && m.some(cut, "attach") {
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
			l.Meta.DataSectors = 2 * room(l)
		}
		d.Disk, d.SizeKiB, d.Client = drbd.DiskUpToDate, l.Meta.DataSectors/2, drbd.No
		m.inSync(l)
	}
	m.kernel.Devices[v.Number] = d
}

// inSync notes that the connected peers have all.
func (m *machine) inSync(l *drbdlayer.Lower) {
	for id, peer := range m.kernel.Connections {
		if peer.Connection == drbd.Connected {
			delete(l.Meta.Bitmap, id)
		}
	}
}

// checkMetadata makes sure that nothing half made is ever attached.
func (m *machine) checkMetadata(n int) {
	l := m.lower[n]
	if l == nil || !l.Present || !l.Meta.Found || l.Meta.NeedsMove {
		m.rt.Fatalf("volume %d is attached without metadata in place", n)
	}
	c := m.want.Meta[n].Create
	if c == nil || l.Meta.NodeID >= 0 {
		return
	}
	switch c.Start {
	case drbd.StartWinner:
		for _, peer := range m.want.Resource.Nodes {
			if peer.Name != m.want.Resource.Local && l.Meta.Bitmap[peer.NodeID] != c.Day0 || l.Meta.Current != c.Random {
				m.rt.Fatalf("volume %d is attached before its identifiers are complete", n)
			}
		}
	case drbd.StartSkip:
		if l.Meta.Current != c.Day0 {
			m.rt.Fatalf("volume %d is attached before its identifiers are complete", n)
		}
	}
}

// room is the space before the metadata of a device.
func room(l *drbdlayer.Lower) int64 { return l.SizeKiB - 64 }

// resize moves metadata with a change of size alone.
func (m *machine) resize(argv []string, cut bool) {
	_, number, _ := strings.Cut(argv[len(argv)-1], "/")
	n, _ := strconv.Atoi(number)
	d, l := m.kernel.Devices[n], m.lower[n]
	to := room(l)
	for _, a := range argv {
		if size, ok := strings.CutPrefix(a, "--size="); ok {
			to, _ = strconv.ParseInt(strings.TrimSuffix(size, "K"), 10, 64)
		}
	}
	if to > room(l) {
		m.rt.Fatalf("volume %d is to have %d KiB of %d KiB", n, to, room(l))
	}
	if to != d.SizeKiB && m.some(cut, "resize") {
		d.SizeKiB, l.Meta.DataSectors, l.Meta.NeedsMove = to, 2*to, false
		m.kernel.Devices[n] = d
	}
}

// zero allows what is beyond the volume and before its metadata.
func (m *machine) zero(argv []string) {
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
		if !m.attached(n) || l.Meta.NeedsMove || from>>10 < m.kernel.Devices[n].SizeKiB || (from+count)>>10 > room(l) {
			m.rt.Fatalf("data or metadata of volume %d is zeroed: %q", n, argv)
		}
	}
}

func (m *machine) detach(argv []string, cut bool) {
	n := m.volumeOf(argv[2])
	if d := m.kernel.Devices[n]; !cut {
		d.Disk, d.Client = drbd.DiskDiskless, drbd.Yes
		m.kernel.Devices[n] = d
	}
}

func (m *machine) down(cut bool) {
	if m.kernel.InUse() {
		m.rt.Fatal("a resource in use is taken down")
	}
	if !cut {
		m.kernel = nil
		return
	}
	clear(m.kernel.Connections)
	if m.some(cut, "del-minor") {
		clear(m.kernel.Devices)
	}
}
