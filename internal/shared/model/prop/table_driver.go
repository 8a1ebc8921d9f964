package prop

import (
	"errors"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// onDisk are the objects on which options of backing volumes are set.
const onDisk = ctrl | node | pool | def | volume

// backing is the name of a volume group, thin pool, dataset or directory. One that
// starts with '-' would be taken for an option by the tools.
func backing() Rule {
	r := pattern(`[a-zA-Z0-9_/.+:][a-zA-Z0-9_/.+:@-]*`, "letters, digits and _ / . + : @ -, the first not '-'; no directory of the operating system")
	r.options = func(name string) error {
		if strings.HasPrefix(name, "/") && toolopt.SystemDirectory(name) {
			return errors.New("it belongs to the operating system")
		}
		return nil
	}
	return r
}

// directory is where a pool puts its files.
func directory() Rule {
	r := pattern(".*", "an absolute path outside the directories of the operating system, such as /srv/pool")
	r.options = func(dir string) error {
		if dir != "" && (dir[0] != '/' || toolopt.SystemDirectory(dir)) {
			return errors.New("it is not absolute, or belongs to the operating system")
		}
		return nil
	}
	return r
}

// driverTable has the options of storage providers.
func driverTable() []Property {
	return []Property{
		{Key: "StorDriver/StorPoolName", Rule: backing(), in: pool,
			Help: "What the pool is made of: volume group, volume group/thin pool, dataset or directory"},
		{Key: "StorDriver/LvmVg", Rule: backing(), in: pool, Help: "Volume group of the pool"},
		{Key: "StorDriver/ThinPool", Rule: backing(), in: pool, Help: "Thin pool of the pool, without its volume group"},
		{Key: "StorDriver/ZPool", Rule: backing(), in: pool, Help: "ZFS dataset of a thick pool"},
		{Key: "StorDriver/ZPoolThin", Rule: backing(), in: pool, Help: "ZFS dataset of a thin pool"},
		{Key: "StorDriver/FileDir", Rule: directory(), in: pool, Help: "Directory of the pool"},
		{Key: "StorDriver/Identity", Rule: text(), in: pool,
			Help: "Mount point or UUID of the volume group that the pool was first found on; deleting it lets the pool go on with what is there now"},
		{Key: "StorDriver/LvcreateType", in: pool | def | volume, Default: "linear",
			Rule: oneOf("linear", "striped", "mirror", "raid0", "raid1", "raid4", "raid5", "raid6", "raid10", "lzma", "lz4"),
			Help: "How LVM lays out new volumes"},
		{Key: "StorDriver/LvcreateOptions", Rule: optionsOf(toolopt.Lvcreate()), in: onDisk,
			Help: "More arguments for lvcreate"},
		{Key: "StorDriver/LvcreatePvSelection", Rule: optionsOf(toolopt.Pvs()).asText(), Default: "--sort pv_used", in: onDisk,
			Help: "Arguments for pvs, which chooses the physical volumes for lvcreate"},
		{Key: "StorDriver/LvcreateSnapshotOptions", Rule: optionsOf(toolopt.LvcreateSnapshot()), in: onDisk,
			Help: "More arguments for lvcreate --snapshot"},
		{Key: "StorDriver/SizesCacheTime", Rule: whole(), Unit: "milliseconds", in: ctrl | node,
			Help:       "How long the output of lvs and vgs is used again",
			Deprecated: "It has no effect: the satellite decides when to scan its pools."},
		{Key: "StorDriver/DMStats", Rule: trueFalse(), in: ctrl,
			Help:       "Whether dmstats regions are made for new LVM volumes",
			Deprecated: "It has no effect: no dmstats regions are created."},
		{Key: "StorDriver/WaitTimeoutAfterCreate", Rule: pattern(`[0-9]+`, "a whole number"), Unit: "milliseconds", in: ctrl | pool,
			Help:       "How long a new device may take to appear",
			Deprecated: "It has no effect: the satellite retries until a new device appears."},
		{Key: "StorDriver/EBS/Remote", Rule: pattern("^"+poolNamePattern+"$", "the name of an EBS remote"), in: pool,
			Help: "EBS remote of the pool"},
		{Key: "EBS/VolumeType", Default: "gp2", in: onDisk,
			Help: "Type of new EBS volumes"},
	}
}

// zfsTable has the options of ZFS pools.
func zfsTable() []Property {
	return []Property{
		{Key: "StorDriver/ZfscreateOptions", Rule: optionsOf(toolopt.ZfsCreate()), in: onDisk,
			Help: "More arguments for zfs create"},
		{Key: "StorDriver/ZfsSnapshotOptions", Rule: optionsOf(toolopt.ZfsSnapshot()), in: onDisk,
			Help: "More arguments for zfs snapshot"},
		{Key: "StorDriver/Zfs/RollbackStrategy", Rule: oneOf("Rollback", "Clone", "Dynamic"), Default: "Dynamic", in: ctrl | def,
			Help:       "Whether a rollback uses zfs rollback, a clone of the snapshot, or the first of the two that is possible",
			Deprecated: "It has no effect: the rollback method cannot be chosen."},
		{Key: "StorDriver/Zfs/DeleteStrategy", Rule: oneOf("Delete", "Rename", "Dynamic"), Default: "Dynamic", in: ctrl | def,
			Help: "Whether a volume with snapshots is refused deletion, put aside under another name, or the first of the two that is possible"},
	}
}

// remoteSpdkTable has the access to SPDK on other hosts.
func remoteSpdkTable() []Property {
	const in = ctrl | node | pool
	return []Property{
		{Key: "StorDriver/RemoteSpdk/ApiHost", Rule: pattern(".+", "a host"), in: in, Help: "Host of the SPDK API"},
		{Key: "StorDriver/RemoteSpdk/ApiPort", Rule: pattern(`[0-9]+`, "a TCP port"), in: in, Help: "Port of the SPDK API"},
		{Key: "StorDriver/RemoteSpdk/UserName", Rule: pattern(".+", "a name"), in: in, Help: "User of the SPDK API"},
		{Key: "StorDriver/RemoteSpdk/UserNameEnv", Rule: pattern(".+", "a name"), in: in, Help: "Environment variable with the user of the SPDK API"},
		{Key: "StorDriver/RemoteSpdk/UserPassword", Rule: pattern(".+", "a password"), in: in, Secret: true, Help: "Password for the SPDK API"},
		{Key: "StorDriver/RemoteSpdk/UserPasswordEnv", Rule: pattern(".+", "a name"), in: in, Help: "Environment variable with the password for the SPDK API"},
	}
}
