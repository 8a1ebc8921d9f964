package lvm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	vgFields = "vg_name,vg_uuid,vg_attr,vg_size,vg_free,vg_extent_size,vg_missing_pv_count,vg_tags,pv_name," +
		"pv_used,pv_missing"
	lvFields = "lv_name,vg_name,lv_size,lv_attr,segtype,pool_lv,origin,data_percent,metadata_percent," +
		"lv_health_status,lv_check_needed,chunk_size,lv_active,lv_device_open,lv_path,lv_role,lv_tags"
)

// scanResult is everything that one scan has found.
type scanResult struct {
	vgs map[string]volumeGroup
	// lvs is keyed by volume group and then by name.
	lvs map[string]map[string]lvRow
	// vgsErrors is the error output of vgs about the groups that it omitted.
	vgsErrors string
	// selectedPVs maps each LvcreatePvSelection to the PVs that it selects, in order.
	selectedPVs map[string][]pvRow
	// nodes holds the paths in /dev that exist for the volumes.
	nodes map[string]bool
}

type volumeGroup struct {
	vgRow
	// pvs are the physical volumes that are present, least used first.
	pvs []string
	// blockBytes is the largest logical block size of the group's disks, or 0 if unknown.
	blockBytes int64
	raid       raid
	// unhealthy lists the RAID volumes with a failed disk, including the hidden ones of a thin pool.
	unhealthy []string
}

func (g volumeGroup) hasVDO() bool { return slices.Contains(g.Tags, vdoTag) }

// Scan inspects the pools with one vgs and one lvs command, plus one pvs command for each distinct
// StorDriver/LvcreatePvSelection.
func (*Provider) Scan(ctx context.Context, h hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{
		Pools:   make(map[string]provider.PoolState, len(pools)),
		Devices: make(map[string]map[string]provider.ObservedDevice, len(pools)),
	}
	var valid []provider.Pool
	var names []string
	for _, p := range pools {
		b, err := parseBacking(p)
		if err != nil {
			obs.Pools[p.Name] = provider.PoolState{Space: unknownSpace(), Err: err}
			continue
		}
		valid = append(valid, p)
		names = append(names, b.vg)
	}
	if len(valid) == 0 {
		return obs, nil
	}
	slices.Sort(names)
	f, err := readState(ctx, h, slices.Compact(names))
	if err != nil {
		return provider.Observation{}, err
	}
	if err := readSelections(ctx, h, valid, &f); err != nil {
		return provider.Observation{}, err
	}
	if err := readBlockSizes(ctx, h, &f); err != nil {
		return provider.Observation{}, err
	}
	if err := readDeviceNodes(ctx, h, &f); err != nil {
		return provider.Observation{}, err
	}
	for _, p := range valid {
		b, _ := parseBacking(p)
		state := poolState(p, b, f)
		state.Degraded = degradation(f.vgs[b.vg])
		obs.Pools[p.Name] = state
		obs.Devices[p.Name] = observedDevices(p, b, f)
	}
	return obs, nil
}

// readState runs vgs, and then lvs for the groups that vgs found. A failed lvs must not look like a group
// without volumes, because a missing volume would be recreated or considered deleted.
func readState(ctx context.Context, h hostio.Host, names []string) (scanResult, error) {
	f := scanResult{vgs: map[string]volumeGroup{}, lvs: map[string]map[string]lvRow{}}
	c := reportCommand("vgs", append([]string{"--reportformat", "json", "--units", "b", "--nosuffix", "-o", vgFields},
		names...)...)
	r, err := h.Run(ctx, c)
	if err != nil {
		return f, fmt.Errorf("cannot list volume groups: %w", err)
	}
	_, rows, _, err := parse(r.Stdout)
	if err != nil {
		return f, fmt.Errorf("cannot list volume groups: %w", preferExitError(r, c, err))
	}
	f.vgsErrors = errorText(r.Stderr)
	f.vgs = mergeVolumeGroups(rows)
	var known []string
	for _, n := range names {
		if _, ok := f.vgs[n]; ok {
			known = append(known, n)
			f.lvs[n] = map[string]lvRow{}
		}
	}
	if len(known) == 0 {
		return f, nil
	}
	fields := lvFields
	if slices.ContainsFunc(known, func(n string) bool { return f.vgs[n].hasVDO() }) {
		fields += ",vdo_operating_mode" // which an older LVM would reject
	}
	args := []string{"--reportformat", "json", "--units", "b", "--nosuffix", "-o", fields}
	if slices.ContainsFunc(known, func(n string) bool { return f.vgs[n].raid.isSet() }) {
		args = append(args, "--all")
	}
	r, err = hostio.RunChecked(ctx, h, reportCommand("lvs", append(args, known...)...))
	if err != nil {
		return f, fmt.Errorf("cannot list logical volumes: %w", err)
	}
	lvs, _, _, err := parse(r.Stdout)
	if err != nil {
		return f, fmt.Errorf("cannot list logical volumes: %w", err)
	}
	for _, l := range lvs {
		if m := f.lvs[l.VG]; m != nil && !strings.HasPrefix(l.Name, "[") {
			m[l.Name] = l
		}
		if g, ok := f.vgs[l.VG]; ok && strings.HasPrefix(l.SegType, "raid") && l.Health == "refresh needed" {
			g.unhealthy = append(g.unhealthy, strings.Trim(l.Name, "[]"))
			f.vgs[l.VG] = g
		}
	}
	return f, nil
}

// preferExitError returns the tool's own error if it failed, because that is more useful than the parse
// error.
func preferExitError(r hostio.Result, c hostio.Cmd, err error) error {
	if r.ExitCode != 0 {
		return &hostio.ExitError{Cmd: c, Result: r}
	}
	return err
}

// mergeVolumeGroups merges the rows of vgs, one per physical volume, into volume groups.
func mergeVolumeGroups(rows []vgRow) map[string]volumeGroup {
	slices.SortStableFunc(rows, func(a, b vgRow) int {
		return cmp.Or(cmp.Compare(a.PVUsed, b.PVUsed), strings.Compare(a.PV, b.PV))
	})
	out := map[string]volumeGroup{}
	for _, row := range rows {
		g, ok := out[row.Name]
		if !ok {
			g = volumeGroup{vgRow: row, raid: raidOf(row.Tags)}
		}
		if row.PVMissing == "" && strings.HasPrefix(row.PV, "/") {
			g.pvs = append(g.pvs, row.PV)
		}
		out[row.Name] = g
	}
	return out
}

// errorText returns LVM's stderr as a single line, without indentation and file descriptor warnings.
func errorText(stderr []byte) string {
	var lines []string
	for line := range strings.Lines(string(stderr)) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "File descriptor ") {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "; ")
}

// observedDevices lists every logical volume in the pool's volume group, because a volume name must be unique
// across all pools in the group. A volume outside this pool must never be changed through this pool, so it is
// reported without a UUID.
func observedDevices(p provider.Pool, b backing, f scanResult) map[string]provider.ObservedDevice {
	out := make(map[string]provider.ObservedDevice, len(f.lvs[b.vg]))
	for name, l := range f.lvs[b.vg] {
		isPool := (name == b.thinPool && l.isThinPool()) || (name == vdoPoolName(b) && l.SegType == "vdo-pool")
		if isPool || deletedUUID(l) != "" {
			continue
		}
		o := observedDevice(p, b, l)
		if f.vgs[b.vg].hasVDO() && l.Pool != "" {
			o.Notes[noteVDO] = "true"
		}
		if o.Notes[noteThickSnapshot] != "" {
			// LVM reports the size of the copy-on-write area, but the device is as large as its origin.
			o.SizeKiB = f.lvs[b.vg][l.Origin].Size.kib()
		}
		if o.Path != "" && !f.hasNode(l) {
			o.Notes[noteNoNode] = "true"
		}
		o.Fault = cmp.Or(faultOf(f.vgs[b.vg], l), faultOf(f.vgs[b.vg], f.lvs[b.vg][l.Pool]))
		out[name] = o
	}
	return out
}

// Keys of ObservedDevice.Notes and PoolState.Notes.
const (
	// noteForeign explains why a volume is foreign.
	noteForeign = "foreign"
	// noteOrigin marks a volume with thick snapshots, which would be removed along with it.
	noteOrigin = "origin"
	// noteThickSnapshot marks a snapshot that can only be activated and deactivated together with its volume.
	noteThickSnapshot = "thick-snapshot"
	// noteSuspended marks a volume whose I/O is suspended.
	noteSuspended = "suspended"
	// notePVs lists the physical volumes of a pool to allocate from.
	notePVs = "pvs"
	// noteInactive marks a thin pool that is healthy but inactive.
	noteInactive = "inactive"
)

func observedDevice(p provider.Pool, b backing, l lvRow) provider.ObservedDevice {
	o := provider.ObservedDevice{
		Pool: p.Name, Name: l.Name, SizeKiB: l.Size.kib(), AllocatedKiB: allocatedKiB(l),
		Open: l.Open == "open" || attr(l.Attr, 5) == 'o', Notes: map[string]string{},
	}
	if slices.Contains(l.Tags, unwipedTag) {
		o.Notes[unwipedTag] = "true"
	} else if l.isActive() {
		o.Path = l.Path
	}
	if c := attr(l.Attr, 0); c == 'o' || c == 'O' || strings.Contains(l.Role, "thickorigin") {
		o.Notes[noteOrigin] = "true"
	}
	if c := attr(l.Attr, 0); c == 's' || c == 'S' {
		o.Notes[noteThickSnapshot] = "true"
	}
	if c := attr(l.Attr, 4); c == 's' || c == 'S' {
		o.Notes[noteSuspended] = "true"
	}
	uuid, several := uuidOf(l.Tags)
	switch {
	case several:
		o.Notes[noteForeign] = "it has several " + uuidTagPrefix + "* tags"
	case l.isThinPool():
		o.Notes[noteForeign] = "it is a thin pool"
	case p.Kind == v1.ProviderKindLvmThin && l.Pool != b.thinPool:
		o.Notes[noteForeign] = "it is not in the thin pool " + b.thinPool
	case p.Kind == v1.ProviderKindLvm && l.Pool != "":
		o.Notes[noteForeign] = "it is in the pool " + l.Pool
	case uuid == "":
		o.Notes[noteForeign] = "it has no tag " + uuidTagPrefix + "*"
		if isAdoptable(p.Kind, l) {
			o.Notes[provider.NoteUntagged] = selectAsScanned(l)
		}
	default:
		o.UUID = uuid
	}
	o.UUIDUnknown = several
	if l.Size < 0 {
		o.Err = provider.UnparsableError("lvs", b.qualifiedName(l.Name))
	}
	return o
}

func allocatedKiB(l lvRow) int64 {
	if l.Pool == "" {
		return l.Size.kib()
	}
	if l.Data < 0 {
		return 0
	}
	return int64(float64(l.Size.kib()) * float64(l.Data) / 100)
}
