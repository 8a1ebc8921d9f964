package lvm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// raidTagPrefix starts the tag holdfast.raid.LEVEL.DISKS of a volume group. Every volume of a thick pool is a RAID
// volume across all disks; a thin pool is one such volume. See lvmraid(7).
const raidTagPrefix = "holdfast.raid."

// raid is the layout of a volume group. The zero value means no RAID.
type raid struct {
	// level is LVM's segment type, such as raid5.
	level string
	disks int
}

// minRAIDDisks returns the number of disks that LVM needs for a level, or 0 if the level is not supported.
func minRAIDDisks(level string) int {
	return map[string]int{"raid1": 2, "raid5": 3, "raid6": 5, "raid10": 4}[level]
}

// requestedRAID checks the RAID level of a new pool against its devices.
func requestedRAID(want provider.DevicePool) (raid, error) {
	r := raid{level: strings.ToLower(want.RAIDLevel), disks: len(want.Devices)}
	const maxMirrors = 10 // of LVM
	switch {
	case r.level == "":
		return raid{}, nil
	case minRAIDDisks(r.level) == 0:
		return r, invalidArgumentsError("raid_level", fmt.Sprintf("%q is not a supported level", want.RAIDLevel),
			"Use JBOD, RAID1, RAID5, RAID6 or RAID10.")
	case r.disks < minRAIDDisks(r.level):
		return r, invalidArgumentsError("device_paths", fmt.Sprintf("%s needs at least %d devices, but has %d",
			want.RAIDLevel, minRAIDDisks(r.level), r.disks), "Add devices, or choose another level.")
	case r.level == "raid10" && r.disks%2 != 0:
		return r, invalidArgumentsError("device_paths", "RAID10 needs an even number of devices",
			"Add or remove a device.")
	case r.level == "raid1" && r.disks > maxMirrors:
		return r, invalidArgumentsError("device_paths", fmt.Sprintf("RAID1 supports at most %d devices", maxMirrors),
			"Use RAID10.")
	case stripeCount(want.Devices) == 0:
		return r, invalidArgumentsError("device_paths", "the sizes of the devices differ by more than 1 %",
			"Use devices of the same size; 'physical-storage list' groups them by size.")
	case len(want.Args.LV) > 0:
		return r, invalidArgumentsError("lv_create_arguments", "raid_level determines the layout", "Omit one of them.")
	}
	return r, nil
}

// raidOf returns the layout in the tags of a volume group.
func raidOf(tags []string) raid {
	for _, tag := range tags {
		layout, isLayout := strings.CutPrefix(tag, raidTagPrefix)
		level, count, _ := strings.Cut(layout, ".")
		if disks, _ := strconv.Atoi(count); isLayout && minRAIDDisks(level) > 0 && disks >= minRAIDDisks(level) {
			return raid{level, disks}
		}
	}
	return raid{}
}

func (r raid) isSet() bool { return r.level != "" }

// tag returns the tag of the volume group, or "" without RAID.
func (r raid) tag() string {
	if !r.isSet() {
		return ""
	}
	return fmt.Sprintf("%s%s.%d", raidTagPrefix, r.level, r.disks)
}

// dataDisks is the capacity in disks, and the number of stripes.
func (r raid) dataDisks() int {
	return map[string]int{"raid1": 1, "raid5": r.disks - 1, "raid6": r.disks - 2, "raid10": r.disks / 2}[r.level]
}

// tolerance is the number of disks that may fail, whichever they are.
func (r raid) tolerance() int {
	return map[string]int{"raid1": r.disks - 1, "raid5": 1, "raid6": 2, "raid10": 1}[r.level]
}

// createArgs returns the arguments of lvcreate for a volume across all disks.
func (r raid) createArgs() []string {
	if r.level == "raid1" {
		return []string{"--type", r.level, "--mirrors", strconv.Itoa(r.disks - 1)}
	}
	return []string{"--type", r.level, "--stripes", strconv.Itoa(r.dataDisks()), "--stripesize", "64k"}
}

// usableKiB converts space of the volume group into the size of one volume, which also needs an extent per disk for
// its RAID metadata.
func (r raid) usableKiB(rawKiB, extentKiB int64) int64 {
	if !r.isSet() || extentKiB <= 0 {
		return rawKiB
	}
	extents := max(0, rawKiB/extentKiB/int64(r.disks)-1)
	return extents * extentKiB * int64(r.dataDisks())
}

// noteRAID is the tag of the group's layout, in PoolState.Notes and DevicePoolState.Notes.
const noteRAID = "raid"

// Notes about the two volumes from which a thin pool on RAID or VDO is assembled.
const (
	noteUnassembledData     = "unassembled data"
	noteUnassembledMetadata = "unassembled metadata"
)

func metadataVolumeName(b backing) string { return b.thinPool + "-metadata" }

// isUnassembled reports whether an interrupted creation has left a volume, which therefore has no data.
func isUnassembled(l lvRow, poolName string) bool {
	isPart := strings.HasPrefix(l.SegType, "raid") || l.SegType == "linear" || l.SegType == "vdo"
	return isPart && slices.Contains(l.Tags, poolTagPrefix+poolName)
}

// createThinPoolOnRAID creates the volumes for the metadata and the data, and converts them, because lvcreate cannot
// create a thin pool on RAID. The metadata is mirrored, and survives as many failures as the data.
func createThinPoolOnRAID(want provider.DevicePool, have provider.DevicePoolState, r raid, b backing) []provider.Step {
	const slackKiB = 32 << 10 // for labels, RAID metadata and rounding
	metadata := metadataKiB(want.Devices)
	smallest := slices.MinFunc(want.Devices, func(a, b provider.BlockDevice) int {
		return cmp.Compare(a.SizeBytes, b.SizeBytes)
	})
	// One disk may hold the spare metadata too. One percent remains for extending both.
	perDiskKiB := smallest.SizeBytes/1024*99/100 - 2*metadata - slackKiB
	create := func(name string, layout raid, sizeKiB int64) provider.Step {
		args := slices.Concat([]string{"--yes", "--addtag", poolTagPrefix + want.Name, "--name", name},
			layout.createArgs(), []string{"--size", formatKiB(sizeKiB), b.vg})
		return newStep(provider.EffectCreate, fmt.Sprintf("create %s volume %s", layout.level, b.qualifiedName(name)),
			command("lvcreate", args...))
	}
	var steps []provider.Step
	if have.Notes[noteUnassembledMetadata] == "" {
		steps = append(steps, create(metadataVolumeName(b), raid{"raid1", r.tolerance() + 1}, metadata))
	}
	if have.Notes[noteUnassembledData] == "" {
		steps = append(steps, create(b.thinPool, r, perDiskKiB*int64(r.dataDisks())))
	}
	return append(steps, assembleThinPool(b))
}

func assembleThinPool(b backing) provider.Step {
	return newStep(provider.EffectCreate, "create thin pool "+b.qualifiedName(b.thinPool),
		command("lvconvert", "--yes", "--type", "thin-pool", "--poolmetadata", b.qualifiedName(metadataVolumeName(b)),
			b.qualifiedName(b.thinPool)))
}

// degradation describes the lost redundancy of a group with RAID, and how to restore it. It is "" if nothing is lost.
func degradation(g volumeGroup) string {
	switch {
	case !g.raid.isSet():
		return ""
	case g.MissingPV > 0:
		return fmt.Sprintf("A disk of the RAID in volume group %s is missing. %s", g.Name, repairAdvice(g))
	case len(g.unhealthy) > 0:
		return fmt.Sprintf("A disk of RAID volume %s/%s has failed; see 'lvs -a -o +lv_health_status,devices %[1]s'. "+
			"If the failure was temporary, run 'lvchange --refresh' for that volume. Otherwise, add a disk with "+
			"vgextend, and run 'lvconvert --replace OLD_DISK' for each RAID volume.", g.Name, g.unhealthy[0])
	}
	return ""
}

func repairAdvice(g volumeGroup) string {
	return fmt.Sprintf("Run 'vgextend %s NEW_DISK', then 'lvconvert --yes --repair %[1]s/VOLUME' for each volume in "+
		"\"lvs -a -S 'segtype=~raid' %[1]s\", 'lvremove --yes %[1]s/lvol0_pmspare' if it has a thin pool, and finally "+
		"'vgreduce --removemissing %[1]s'.", g.Name)
}

func extensionOfRAIDError(b backing) error {
	return apierror.New(v1.FailInvalidRequest, "cannot add devices to volume group %s", b.vg).
		Because("it is a RAID with a fixed number of disks").Fix("Create another pool from the new devices.")
}
