package lvm

// A pool on VDO is a thin pool whose data volume is a VDO volume; see lvmvdo(7). VDO promises more space than it has,
// which only a thin pool's users expect, so there are no thick pools on it.

import (
	"cmp"
	"context"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	// vdoTag marks a volume group whose thin pool is on VDO.
	vdoTag = "holdfast.vdo"
	// noteVDO is set in DevicePoolState.Notes and ObservedDevice.Notes if the group has vdoTag.
	noteVDO = "vdo"
)

// Limits of VDO.
const (
	minSlabKiB, defaultSlabKiB, maxSlabKiB = 128 << 10, 2 << 20, 32 << 20
	maxSlabs                               = 8192
	// maxDiscardBlocks is in units of 4 KiB. The thin pool passes no discards down unless that covers one of its
	// chunks, which it does up to maxLogicalKiB.
	maxDiscardBlocks = 1024
	maxLogicalKiB    = 512 << 30
	// vdoOverheadKiB covers the deduplication index of the default size, and the journals.
	vdoOverheadKiB = 3 << 20
)

var _ provider.VDOCreator = (*Provider)(nil)

// vdo is the layout of a thin pool on VDO. The zero value means no VDO.
type vdo struct {
	// logicalKiB is 0 for the size that fits even if nothing can be compressed.
	physicalKiB, logicalKiB, slabKiB, metadataKiB int64
}

func (v vdo) isSet() bool { return v.physicalKiB > 0 }

func vdoPoolName(b backing) string { return b.thinPool + "-vdo" }

// CheckVDO implements provider.VDOCreator.
func (*Provider) CheckVDO(ctx context.Context, h hostio.Host) error {
	succeeds := func(argv ...string) bool {
		_, err := hostio.RunChecked(ctx, h, hostio.Command(argv...))
		return err == nil
	}
	missing := apierror.New(v1.FailStoragePoolConfigurationError, "this node cannot create pools on VDO")
	if !succeeds("modprobe", "--dry-run", "dm-vdo") && !succeeds("modprobe", "--dry-run", "kvdo") {
		return missing.Because("its kernel has no module dm-vdo").
			Fix("Install Linux 6.9 or newer, or the package kmod-kvdo, or omit vdo_enable.")
	}
	if !succeeds("vdoformat", "--version") {
		return missing.Because("vdoformat is not installed").Fix("Install the package vdo, or omit vdo_enable.")
	}
	types, err := hostio.RunChecked(ctx, h, hostio.Command("lvm", "segtypes"))
	if err != nil {
		return fmt.Errorf("cannot list the volume types of LVM: %w", err)
	}
	if !slices.Contains(strings.Fields(string(types.Stdout)), "vdo") {
		return missing.Because("its LVM was built without VDO").Fix("Install a newer lvm2, or omit vdo_enable.")
	}
	return nil
}

// requestedVDO checks the VDO settings of a new pool against its devices.
func requestedVDO(want provider.DevicePool) (v vdo, err error) {
	if want.VDO == nil {
		return vdo{}, nil
	}
	var totalKiB int64
	for _, d := range want.Devices {
		totalKiB += d.SizeBytes / 1024
	}
	const slackKiB = 32 << 10 // for labels and rounding
	v.logicalKiB = want.VDO.LogicalSizeKiB
	v.metadataKiB = metadataForKiB(max(v.logicalKiB, totalKiB))
	// The metadata has a spare, and one percent remains for extending both.
	v.physicalKiB = totalKiB*99/100 - 2*v.metadataKiB - slackKiB
	v.slabKiB = cmp.Or(want.VDO.SlabSizeKiB, max(defaultSlabKiB, int64(1)<<bits.Len64(uint64(totalKiB/maxSlabs))))
	switch {
	case want.Kind != v1.ProviderKindLvmThin:
		err = invalidArgumentsError("vdo_enable", "a thick pool guarantees its space, which VDO cannot do",
			"Use the kind LVM_THIN.")
	case want.RAIDLevel != "" || len(want.Args.LV) > 0:
		err = invalidArgumentsError("vdo_enable", "it cannot be combined with raid_level or lv_create_arguments",
			"Omit them. For redundancy, create the pool on an MD RAID device.")
	case v.logicalKiB < 0 || v.logicalKiB > maxLogicalKiB || (v.logicalKiB > 0 && v.logicalKiB < minSlabKiB):
		err = invalidArgumentsError("vdo_logical_size_kib", "it must be between 128 MiB and 512 TiB",
			"Use the amount of data that you expect to fit, such as three times the size of the devices.")
	case v.slabKiB < minSlabKiB || v.slabKiB > maxSlabKiB || bits.OnesCount64(uint64(v.slabKiB)) != 1:
		err = invalidArgumentsError("vdo_slab_size_kib", "it must be a power of two from 128 MiB to 32 GiB", "Omit it.")
	case v.physicalKiB/v.slabKiB > maxSlabs:
		err = invalidArgumentsError("vdo_slab_size_kib", fmt.Sprintf("VDO supports at most %d slabs", maxSlabs),
			"Omit it.")
	case v.physicalKiB < vdoOverheadKiB+v.slabKiB:
		err = invalidArgumentsError("device_paths", fmt.Sprintf("VDO needs %d MiB, but only %d MiB remain beside "+
			"the thin pool's metadata", (vdoOverheadKiB+v.slabKiB)>>10, max(0, v.physicalKiB)>>10),
			"Add devices, or reduce vdo_slab_size_kib or vdo_logical_size_kib.")
	}
	return v, err
}

func checkSameVDO(want vdo, have provider.DevicePoolState, b backing) error {
	if !have.Exists || (have.Notes[noteVDO] != "") == want.isSet() {
		return nil
	}
	return apierror.New(v1.FailExistsStoragePool, "volume group %s already exists", b.vg).
		Because("VDO cannot be added or removed later").
		Fix("Specify vdo_enable as when it was created, or create another pool from other devices.")
}

// createThinPoolOnVDO creates the volumes for the metadata and the data, and converts them. The metadata stays outside
// of VDO, so that volumes can still be deleted when VDO is full.
func createThinPoolOnVDO(want provider.DevicePool, have provider.DevicePoolState, v vdo, b backing) []provider.Step {
	create := func(why, name string, args ...string) provider.Step {
		common := []string{"--yes", "--addtag", poolTagPrefix + want.Name, "--name", name}
		c := command("lvcreate", append(common, args...)...)
		return newStep(provider.EffectCreate, why+b.qualifiedName(name), c)
	}
	var steps []provider.Step
	if have.Notes[noteUnassembledMetadata] == "" {
		steps = append(steps, create("create volume ", metadataVolumeName(b), "--size", formatKiB(v.metadataKiB), b.vg))
	}
	if have.Notes[noteUnassembledData] == "" {
		args := []string{"--type", "vdo", "--size", formatKiB(v.physicalKiB),
			"--vdosettings", fmt.Sprintf("slab_size_mb=%d max_discard=%d", v.slabKiB>>10, maxDiscardBlocks)}
		if v.logicalKiB > 0 {
			args = append(args, "--virtualsize", formatKiB(v.logicalKiB))
		}
		args = append(args, b.qualifiedName(vdoPoolName(b)))
		steps = append(steps, create("create VDO volume ", b.thinPool, args...))
	}
	return append(steps, assembleThinPool(b))
}

// limitToVDO corrects the state of a thin pool for the VDO pool below it. Only space that can hold incompressible data
// counts as free, and the capacity is that plus the used space. Everything that protects a thin pool from filling up
// then protects VDO too.
func limitToVDO(s provider.PoolState, p provider.Pool, b backing, l lvRow) provider.PoolState {
	name := b.qualifiedName(vdoPoolName(b))
	s.ExtendableKiB = 0
	if s.Space.DataPercent < 0 {
		return s
	}
	if l.Size <= 0 || l.Data < 0 {
		s.Space, s.Err = unknownSpace(), cmp.Or(s.Err, provider.UnparsableError("lvs", name))
		return s
	}
	usedKiB := s.Space.TotalKiB - s.Space.FreeKiB
	physicalFreeKiB := int64(float64(l.Size.kib()) * (100 - float64(l.Data)) / 100)
	s.Space.FreeKiB = min(s.Space.FreeKiB, physicalFreeKiB)
	s.Space.TotalKiB = usedKiB + s.Space.FreeKiB
	s.Space.DataPercent = 100 - 100*float64(s.Space.FreeKiB)/float64(max(1, s.Space.TotalKiB))
	switch {
	case l.VDOMode == "read-only":
		s.Full, s.Err = false, apierror.New(v1.FailStoragePoolConfigurationError,
			"cannot use VDO pool %s of storage pool %s", name, p.Name).Because("it is read-only after an error").
			Fix("Check the kernel log. Move the replicas to another pool, and create this pool again.").
			Ref("StorPool", p.Name)
	case physicalFreeKiB == 0 && s.Err == nil:
		s.Full, s.Err = true, apierror.New(v1.FailNotEnoughFreeSpace, "VDO pool %s of storage pool %s is full",
			name, p.Name).Because("its physical space is exhausted, so writes fail").
			Fix("Delete snapshots or resources in it, or add a disk with vgextend and run 'lvextend "+
				"--extents +90%%FREE %s'.", name).Ref("StorPool", p.Name)
	}
	return s
}

// vdoStatus returns the usage and the mode of all VDO pools in the form of thinPoolStatus.
func vdoStatus(ctx context.Context, h hostio.Host) (string, error) {
	if modules, err := h.Glob(ctx, "/sys/module/*vdo"); err != nil || len(modules) == 0 {
		return "", err
	}
	r, err := hostio.RunChecked(ctx, h, hostio.Command("dmsetup", "status", "--noflush", "--target", "vdo"))
	if err != nil {
		return "", fmt.Errorf("cannot poll VDO pools: %w", err)
	}
	var out strings.Builder
	for line := range strings.Lines(string(r.Stdout)) {
		// NAME: START LENGTH vdo DEVICE MODE RECOVERY INDEX COMPRESSION USED TOTAL
		if f := strings.Fields(line); len(f) >= 11 {
			fmt.Fprintf(&out, "%s %s/%s %s\n", f[0], f[9], f[10], strings.Replace(f[5], "read-only", "ro", 1))
		}
	}
	return out.String(), nil
}
