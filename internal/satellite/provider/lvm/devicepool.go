package lvm

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// noteThin describes the logical volume that has the thin pool's name: "pool", "other", or empty if there is
// none.
const noteThin = "thin"

// poolNames returns the volume group and the thin pool of a device pool. The name of a thin pool may specify
// both, as GROUP/POOL.
func poolNames(kind v1.ProviderKind, name string) backing {
	if vg, thin, _ := strings.Cut(name, "/"); thin != "" && kind == v1.ProviderKindLvmThin {
		return backing{vg: vg, thinPool: thin}
	}
	if kind == v1.ProviderKindLvmThin {
		return backing{vg: "linstor_" + name, thinPool: name}
	}
	return backing{vg: name}
}

// BackingName returns the value of StorDriver/StorPoolName for a device pool.
func (*Provider) BackingName(kind v1.ProviderKind, name string) string {
	b := poolNames(kind, name)
	if b.thinPool == "" {
		return b.vg
	}
	return b.qualifiedName(b.thinPool)
}

// ScanDevicePool checks whether the volume group and its thin pool exist.
func (*Provider) ScanDevicePool(
	ctx context.Context, h hostio.Host, kind v1.ProviderKind, name string,
) (provider.DevicePoolState, error) {
	var s provider.DevicePoolState
	b := poolNames(kind, name)
	if err := checkPoolName(kind, name); err != nil {
		return s, err
	}
	f, err := readState(ctx, h, []string{b.vg})
	if err != nil {
		return s, err
	}
	g, ok := f.vgs[b.vg]
	if !ok {
		if f.vgsErrors != "" && !strings.Contains(f.vgsErrors, "not found") {
			return s, apierror.New(v1.FailStoragePoolConfigurationError, "cannot read volume group %s", b.vg).
				Because("%s", f.vgsErrors).Fix("Repair the volume group, or use another pool name.")
		}
		return s, nil
	}
	s = provider.DevicePoolState{Exists: true, Devices: g.pvs, Notes: map[string]string{}}
	if g.raid.isSet() {
		s.Notes[noteRAID] = g.raid.tag()
	}
	if g.hasVDO() {
		s.Notes[noteVDO] = "true"
	}
	if isUnassembled(f.lvs[b.vg][metadataVolumeName(b)], name) {
		s.Notes[noteUnassembledMetadata] = "true"
	}
	for _, t := range g.Tags {
		s.Owned = s.Owned || t == poolTagPrefix+name
	}
	if l, ok := f.lvs[b.vg][b.thinPool]; ok && b.thinPool != "" {
		switch {
		case l.isThinPool():
			s.Notes[noteThin] = "pool"
			if kib := grownSizeKiB(g, l); kib > 0 {
				s.Notes[noteGrownSize] = formatKiB(kib)
			}
		case (g.raid.isSet() || g.hasVDO()) && isUnassembled(l, name):
			s.Notes[noteUnassembledData] = "true"
		default:
			s.Notes[noteThin] = "other"
		}
	}
	return s, nil
}

// PlanDevicePool creates the volume group and then the thin pool. The group is created with a single command
// and tagged as Holdfast's, because after a crash the result of a separate pvcreate would be
// indistinguishable from a user's physical volumes.
func (*Provider) PlanDevicePool(want provider.DevicePool, have provider.DevicePoolState) ([]provider.Step, error) {
	if err := checkPoolName(want.Kind, want.Name); err != nil {
		return nil, err
	}
	args, err := parsePoolArgs(want)
	if err != nil {
		return nil, err
	}
	b := poolNames(want.Kind, want.Name)
	if have.Exists && !have.Owned {
		return nil, apierror.New(v1.FailExistsStoragePool, "volume group %s already exists", b.vg).
			Because("it has no tag %s%s, so it was not created by this request", poolTagPrefix, want.Name).
			Fix("Use another pool name, or create the storage pool on the existing volume group.")
	}
	if err := cmp.Or(checkSameRAID(args.raid, have, b), checkSameVDO(args.vdo, have, b)); err != nil {
		return nil, err
	}
	var steps []provider.Step
	if !have.Exists {
		steps = append(steps, createVolumeGroup(want, args, b))
	}
	if b.thinPool == "" || have.Notes[noteThin] == "pool" {
		return steps, nil
	}
	if have.Notes[noteThin] == "other" {
		return nil, apierror.New(v1.FailExistsStoragePool, "cannot create thin pool %s", b.qualifiedName(b.thinPool)).
			Because("a logical volume of that name exists and is not a thin pool").
			Fix("If its data is not needed, remove it with lvremove %s. Otherwise, use another pool name.",
				b.qualifiedName(b.thinPool))
	}
	if args.raid.isSet() {
		return append(steps, createThinPoolOnRAID(want, have, args.raid, b)...), nil
	}
	if args.vdo.isSet() {
		return append(steps, createThinPoolOnVDO(want, have, args.vdo, b)...), nil
	}
	return append(steps, createThinPool(want, args.lv, b)), nil
}

func checkSameRAID(want raid, have provider.DevicePoolState, b backing) error {
	if !have.Exists || have.Notes[noteRAID] == want.tag() {
		return nil
	}
	return apierror.New(v1.FailExistsStoragePool, "volume group %s already exists", b.vg).
		Because("it has another RAID level or number of disks, which cannot be changed").
		Fix("Specify the raid_level with which it was created, or create another pool from other devices.")
}

func createVolumeGroup(want provider.DevicePool, args poolArgs, b backing) provider.Step {
	argv := []string{"-qq", "--addtag", poolTagPrefix + want.Name}
	if args.raid.isSet() {
		argv = append(argv, "--addtag", args.raid.tag())
	}
	if args.vdo.isSet() {
		argv = append(argv, "--addtag", vdoTag)
	}
	argv = append(append(argv, args.pv.Args()...), args.vg.Args()...)
	argv = append(argv, b.vg)
	for _, d := range want.Devices {
		argv = append(argv, d.Path)
	}
	return newStep(provider.EffectCreate, "create volume group "+b.vg, command("vgcreate", argv...))
}

func createThinPool(want provider.DevicePool, opts toolopt.Options, b backing) provider.Step {
	args := []string{"--yes", "--type", "thin-pool", "--addtag", poolTagPrefix + want.Name, "--name", b.thinPool}
	if !opts.Has("--extents", "--size") {
		// Full metadata needs a repair, and a pool cannot shrink to make room for more. The rest suffices to triple the
		// metadata and its spare.
		args = append(args, "--extents", "99%FREE")
	}
	if !opts.Has("--poolmetadatasize") {
		args = append(args, "--poolmetadatasize", formatKiB(metadataKiB(want.Devices)))
	}
	if n := stripeCount(want.Devices); n > 1 && !opts.Has("--stripes", "--stripesize", "--mirrors") {
		args = append(args, "--stripes", strconv.Itoa(n), "--stripesize", "64k")
	}
	args = append(append(args, opts.Args()...), b.vg)
	return newStep(provider.EffectCreate, fmt.Sprintf("create thin pool %s", b.qualifiedName(b.thinPool)),
		command("lvcreate", args...))
}

// stripeCount returns the number of devices to stripe the thin pool across. It uses all devices if they have
// about the same size. Otherwise it returns 0, because striping would waste part of the larger devices.
func stripeCount(devices []provider.BlockDevice) int {
	lo, hi := int64(-1), int64(0)
	for _, d := range devices {
		if lo < 0 || d.SizeBytes < lo {
			lo = d.SizeBytes
		}
		hi = max(hi, d.SizeBytes)
	}
	if lo <= 0 || hi-lo > hi/100 {
		return 0
	}
	return len(devices)
}

// metadataKiB sizes the metadata of a thin pool at 0.2% of the devices. That is twice what a full pool with
// 64 KiB chunks needs (64 bytes per chunk), to leave room for snapshots. LVM reserves the same amount again
// as a spare. The kernel's limit is 15.81 GiB.
func metadataKiB(devices []provider.BlockDevice) int64 {
	var total int64
	for _, d := range devices {
		total += d.SizeBytes / 1024
	}
	return metadataForKiB(total)
}

func metadataForKiB(dataKiB int64) int64 {
	const minKiB, maxKiB, unitKiB = 8 << 10, 15 << 20, 4 << 10
	return roundUp(min(max(dataKiB/500, minKiB), maxKiB), unitKiB)
}

func checkPoolName(kind v1.ProviderKind, name string) error {
	b := poolNames(kind, name)
	reason := invalidNameReason(b.vg)
	if reason == "" && b.thinPool != "" {
		reason = invalidVolumeNameReason(b.thinPool)
	}
	if reason == "" {
		return nil
	}
	return apierror.New(v1.FailInvalidStoragePoolName, "pool_name %q is invalid", name).
		Because("%s", reason).Fix("Use only letters, digits, _ and -, and start with a letter.")
}

// poolArgs are the user's options for the tools that create a pool.
type poolArgs struct {
	pv, vg, lv toolopt.Options
	raid       raid
	vdo        vdo
}

// parsePoolArgs parses the user's arguments. It rejects options that would override LVM's own checks or
// create something other than the requested pool.
func parsePoolArgs(want provider.DevicePool) (poolArgs, error) {
	var out poolArgs
	for _, a := range []struct {
		field string
		words []string
		tool  *toolopt.Grammar
		into  *toolopt.Options
	}{
		{"pv_create_arguments", want.Args.PV, toolopt.Pvcreate(), &out.pv},
		{"vg_create_arguments", want.Args.VG, toolopt.Vgcreate(), &out.vg},
		{"lv_create_arguments", want.Args.LV, toolopt.LvcreatePool(), &out.lv},
	} {
		var err error
		if *a.into, err = a.tool.ParseWords(a.words); err != nil {
			return out, invalidArgumentsError(a.field, err.Error(), "Use only "+a.tool.AllowedOptions()+
				"; specify devices in device_paths, and clear a device whose data is not needed with wipefs -a.")
		}
	}
	if want.Kind == v1.ProviderKindLvm && len(want.Args.LV) > 0 {
		return out, invalidArgumentsError("lv_create_arguments", "a pool of kind LVM has no logical volume of its own",
			"Omit it and set "+KeyCreateOptions+" or "+KeyCreateType+" on the storage pool.")
	}
	if len(want.Args.Zpool) > 0 {
		return out, invalidArgumentsError("zpool_create_arguments", "the pool is not of kind ZFS", "Omit it.")
	}
	var err error
	if out.vdo, err = requestedVDO(want); err != nil {
		return out, err
	}
	out.raid, err = requestedRAID(want)
	return out, err
}

func invalidArgumentsError(field, cause, fix string) error {
	return apierror.New(v1.FailInvalidRequest, "field %s is invalid", field).Because("%s", cause).Fix("%s", fix)
}
