package zfs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// scanResult is everything that one scan has found.
type scanResult struct {
	pools map[string]poolRow
	rows  map[string]datasetRow
	// children maps a dataset to the names of its direct children.
	children map[string][]string
	// snapshots is keyed by zvol.
	snapshots map[string][]string
	// clonesByVolume maps a zvol to the clones of its snapshots.
	clonesByVolume map[string][]string
	// clonesBySnapshot maps a snapshot to its clones.
	clonesBySnapshot map[string][]string
	zpoolErrors      string
	// malformed lists the datasets whose lines could not be split into fields.
	malformed []string
}

// Scan inspects the pools with one zpool list and one zfs list command. Pools that cannot perform I/O are
// excluded from zfs list, because it would block on them.
func (*Provider) Scan(ctx context.Context, h hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{
		Pools:   make(map[string]provider.PoolState, len(pools)),
		Devices: make(map[string]map[string]provider.ObservedDevice, len(pools)),
	}
	var valid []provider.Pool
	for _, p := range pools {
		if err := checkBacking(p); err != nil {
			obs.Pools[p.Name] = provider.PoolState{Space: unknownSpace(), Err: err}
			continue
		}
		valid = append(valid, p)
	}
	if len(valid) == 0 {
		return obs, nil
	}
	f, err := readState(ctx, h, valid)
	if err != nil {
		return provider.Observation{}, err
	}
	for _, p := range valid {
		obs.Pools[p.Name] = poolState(p, f)
		obs.Devices[p.Name] = observedDevices(p, f)
	}
	return obs, nil
}

func zpoolOf(p provider.Pool) string {
	name, _, _ := strings.Cut(p.Backing, "/")
	return name
}

func readState(ctx context.Context, h hostio.Host, pools []provider.Pool) (scanResult, error) {
	f := scanResult{
		pools:            map[string]poolRow{},
		rows:             map[string]datasetRow{},
		children:         map[string][]string{},
		snapshots:        map[string][]string{},
		clonesByVolume:   map[string][]string{},
		clonesBySnapshot: map[string][]string{},
	}
	zpools, datasets := map[string]bool{}, map[string]bool{}
	for _, p := range pools {
		zpools[zpoolOf(p)] = true
	}
	r, err := h.Run(ctx,
		hostio.Command(append([]string{"zpool", "list", "-H", "-p", "-o", poolFields},
			slices.Sorted(maps.Keys(zpools))...)...))
	if err != nil {
		return f, fmt.Errorf("cannot list ZFS pools: %w", err)
	}
	rows, err := parsePools(r.Stdout)
	if err != nil {
		return f, fmt.Errorf("cannot list ZFS pools: %w", err)
	}
	f.zpoolErrors = errorText(r.Stderr)
	for _, row := range rows {
		f.pools[row.name] = row
	}
	for _, p := range pools {
		if z, found := f.pools[zpoolOf(p)]; found && z.isOperational() {
			datasets[p.Backing] = true
		}
	}
	if len(datasets) == 0 {
		return f, nil
	}
	return f, f.readDatasets(ctx, h, slices.Sorted(maps.Keys(datasets)))
}

// readDatasets lists the datasets, their volumes and the snapshots of those volumes.
func (f *scanResult) readDatasets(ctx context.Context, h hostio.Host, names []string) error {
	c := hostio.Command(append([]string{"zfs", "list", "-H", "-p", "-r", "-d", "2", "-t", "filesystem,volume,snapshot",
		"-o", listFields}, names...)...)
	r, err := h.Run(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot list ZFS datasets: %w", err)
	}
	if r.ExitCode != 0 && !onlyMissingDatasets(r.Stderr) {
		// A possibly incomplete list must not look as if volumes had been deleted.
		return fmt.Errorf("cannot list ZFS datasets: %w", &hostio.ExitError{Cmd: c, Result: r})
	}
	rows, malformed, err := parseList(r.Stdout)
	if err != nil {
		return fmt.Errorf("cannot list ZFS datasets: %w", err)
	}
	f.malformed = malformed
	for _, row := range rows {
		f.add(row)
	}
	return nil
}

func (f *scanResult) add(r datasetRow) {
	if _, duplicate := f.rows[r.name]; duplicate {
		return
	}
	f.rows[r.name] = r
	if volume, _, snap := strings.Cut(r.name, "@"); snap {
		f.snapshots[volume] = append(f.snapshots[volume], r.name)
		return
	}
	if r.origin != "" {
		volume, _, _ := strings.Cut(r.origin, "@")
		f.clonesByVolume[volume] = append(f.clonesByVolume[volume], r.name)
		f.clonesBySnapshot[r.origin] = append(f.clonesBySnapshot[r.origin], r.name)
	}
	if i := strings.LastIndexByte(r.name, '/'); i > 0 {
		f.children[r.name[:i]] = append(f.children[r.name[:i]], r.name)
	}
}

// onlyMissingDatasets reports whether all errors of zfs are about datasets that do not exist. In that case,
// the listing of the other datasets is complete.
func onlyMissingDatasets(stderr []byte) bool {
	missing := 0
	for line := range strings.Lines(string(stderr)) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		if !strings.HasPrefix(line, "cannot open '") || !strings.HasSuffix(line, "dataset does not exist") {
			return false
		}
		missing++
	}
	return missing > 0
}

func errorText(stderr []byte) string {
	return strings.Join(strings.FieldsFunc(strings.TrimSpace(string(stderr)), func(r rune) bool {
		return r == '\n'
	}), "; ")
}

// Keys of ObservedDevice.Notes.
const (
	noteForeign    = "foreign"
	noteDependents = "dependents"
	noteBlockSize  = "volblocksize"
	noteLocked     = "locked"
)

func observedDevices(p provider.Pool, f scanResult) map[string]provider.ObservedDevice {
	out := map[string]provider.ObservedDevice{}
	for _, full := range f.children[p.Backing] {
		r := f.rows[full]
		name := full[len(p.Backing)+1:]
		if _, ok := receivedSnapshot(p, name, r, f); ok {
			continue
		}
		out[name] = observedDevice(p, name, r, f)
		if out[name].Notes[noteFormerName] == "" {
			maps.Copy(out, snapshotsOf(p, r, f))
		}
	}
	for _, full := range f.children[p.Backing] {
		if o, ok := receivedSnapshot(p, full[len(p.Backing)+1:], f.rows[full], f); ok {
			key := o.Notes[noteFormerName]
			if out[key].UUID != "" {
				key = o.Name
			}
			out[key] = o
			continue
		}
		if former := out[full[len(p.Backing)+1:]].Notes[noteFormerName]; former != "" {
			addUnderFormerName(former, snapshotsOf(p, f.rows[full], f), out)
		}
	}
	return out
}

func observedDevice(p provider.Pool, name string, r datasetRow, f scanResult) provider.ObservedDevice {
	o := provider.ObservedDevice{Pool: p.Name, Name: name, SizeKiB: max(0, r.volsize) / 1024,
		AllocatedKiB: max(0, r.used) / 1024, Notes: map[string]string{}, Err: r.parseError()}
	if r.blockSize > 0 {
		o.Notes[noteBlockSize] = strconv.FormatInt(r.blockSize, 10)
	}
	if deps := slices.Concat(f.snapshots[r.name], f.clonesByVolume[r.name]); len(deps) > 0 {
		slices.Sort(deps)
		o.Notes[noteDependents], o.Pinned = strings.Join(deps, ", "), true
	}
	switch {
	case r.kind != "volume":
		o.Notes[noteForeign] = "it is a " + r.kind + ", not a volume"
		return o
	case r.uuid == "":
		o.Notes[noteForeign], o.Notes[provider.NoteUntagged] = "it has no property "+propUUID, "true"
	case r.uuid == f.rows[p.Backing].uuid:
		o.Notes[noteForeign] = "it inherits the property " + propUUID + " from " + p.Backing
	default:
		o.UUID = r.uuid
	}
	if former := formerName(name, r, o.UUID); former != "" {
		o.Notes[noteFormerName] = former
	} else if o.UUID != "" && o.Notes[noteDependents] != "" {
		o.Notes[noteDeletedName] = deletedName(p, name, o.UUID, f)
	}
	o.ReadOnly = r.readOnly
	if r.stopped {
		o.Notes[noteStopped] = "true"
	}
	if r.locked {
		o.Notes[noteLocked] = "true"
		return o
	}
	o.Path = "/dev/zvol/" + r.name
	return o
}

// parseError returns an error if the dataset's line has invalid values, in which case nothing can be planned
// for it.
func (r datasetRow) parseError() error {
	if r.volsize < 0 || r.blockSize < 0 {
		return provider.UnparsableError("zfs list", r.name)
	}
	return nil
}

// isOperational reports whether the pool can perform I/O.
func (z poolRow) isOperational() bool { return z.health == "ONLINE" || z.health == "DEGRADED" }

func unknownSpace() provider.Space { return provider.Space{DataPercent: -1, MetaPercent: -1} }

// poolState returns the state of a pool. The capacity is that of the dataset, which quotas and reservations
// may make smaller than that of the zpool.
func poolState(p provider.Pool, f scanResult) provider.PoolState {
	s := provider.PoolState{Space: unknownSpace(), Err: checkPool(p, f)}
	if z := f.pools[zpoolOf(p)]; z.health == "DEGRADED" {
		s.Degraded = "Run 'zpool status " + z.name + "' on the node, and replace the failed disk with 'zpool replace'."
	}
	r, found := f.rows[p.Backing]
	if name := f.malformedIn(p); name != "" {
		// The line could describe any volume or snapshot, so nothing in this pool is known to be absent.
		s.Err = provider.UnparsableError("zfs list", name)
	}
	if !found {
		return s
	}
	if r.used < 0 || r.available < 0 {
		s.Err = provider.UnparsableError("zfs list", r.name)
		return s
	}
	s.Space.TotalKiB, s.Space.FreeKiB = (r.used+r.available)/1024, r.available/1024
	if p.Kind == v1.ProviderKindZfsThin && s.Space.TotalKiB > 0 {
		s.Space.DataPercent = float64(r.used) * 100 / float64(r.used+r.available)
	}
	block, err := blockSize(p.Props, nil)
	s.Space.GranularityKiB = max(block/1024, 1)
	if s.Err == nil && err != nil {
		s.Err = err
	}
	return s
}

// malformedIn returns a dataset in the pool whose line is malformed, or "" if there is none.
func (f scanResult) malformedIn(p provider.Pool) string {
	for _, name := range f.malformed {
		if name == p.Backing || strings.HasPrefix(name, p.Backing+"/") {
			return name
		}
	}
	return ""
}

func checkPool(p provider.Pool, f scanResult) error {
	z, found := f.pools[zpoolOf(p)]
	e := apierror.New(v1.FailStoragePoolConfigurationError, "cannot use ZFS dataset %s of storage pool %s",
		p.Backing, p.Name).
		Ref("StorPool", p.Name)
	switch {
	case !found && f.zpoolErrors == "":
		f.zpoolErrors = "zpool list does not show the pool " + zpoolOf(p)
		fallthrough
	case !found:
		return e.Because("%s", f.zpoolErrors).
			Fix("Attach the disks and run zpool import %s, create the pool, or correct StorDriver/StorPoolName.",
				zpoolOf(p))
	case z.health == "SUSPENDED":
		return e.Because("the pool is SUSPENDED, so I/O blocks until its disks return").
			Fix("Reattach the disks and run zpool clear %s.", z.name)
	case !z.isOperational():
		return e.Because("the pool is %s", z.health).
			Fix("Check zpool status %s, replace the failed disks and run zpool clear.", z.name)
	case z.readOnly:
		return e.Because("the pool was imported read-only").
			Fix("Run zpool export %s and import it again without readonly.", z.name)
	}
	r, found := f.rows[p.Backing]
	switch {
	case !found:
		return e.Because("there is no such dataset").
			Fix("Create it with zfs create %s, or correct StorDriver/StorPoolName.", p.Backing)
	case r.kind != "filesystem":
		return e.Because("it is a %s, but volumes can only be created in a file system", r.kind).
			Fix("Correct StorDriver/StorPoolName.")
	}
	return nil
}
