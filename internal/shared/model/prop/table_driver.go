package prop

import (
	"errors"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// backingClasses is the set of classes on which options for backing volumes are set.
const backingClasses = ctrl | node | pool | rscDefOrGroup | volDefOrGroup

// backing returns a constraint for the name of a volume group, thin pool, dataset or directory. A leading '-'
// is not allowed, because the tools would parse the name as an option.
func backing() Constraint {
	r := pattern(`[a-zA-Z0-9_/.+:][a-zA-Z0-9_/.+:@-]*`,
		"letters, digits and _ / . + : @ -, not starting with '-' and not a system directory")
	r.validate = func(name string) error {
		if strings.HasPrefix(name, "/") && toolopt.IsInSystemDirectory(name) {
			return errors.New("it is a system directory")
		}
		return nil
	}
	return r
}

// directory returns a constraint for the directory in which a pool stores its files.
func directory() Constraint {
	r := pattern(".*", "an absolute path outside the system directories, such as /srv/pool")
	r.validate = func(dir string) error {
		if dir != "" && (dir[0] != '/' || toolopt.IsInSystemDirectory(dir)) {
			return errors.New("it is not absolute, or it is a system directory")
		}
		return nil
	}
	return r
}

// driverTable returns the options of the storage providers.
func driverTable() []Property {
	return []Property{
		{Key: KeyWipeNewVolumes, Constraint: trueFalse(), Default: "true", in: ctrl | node | pool,
			Help: "Whether a new thick LVM volume is zeroed, so that it exposes no data of deleted volumes"},
		{Key: "StorDriver/StorPoolName", Constraint: backing(), in: pool,
			Help: "Backing storage of the pool: volume group, volume group/thin pool, dataset or directory"},
		{Key: "StorDriver/LvmVg", Constraint: backing(), in: pool, Help: "Volume group of the pool"},
		{
			Key:        "StorDriver/ThinPool",
			Constraint: backing(),
			in:         pool,
			Help:       "LVM thin pool of the storage pool, without its volume group",
		},
		{Key: "StorDriver/ZPool", Constraint: backing(), in: pool, Help: "ZFS dataset of a thick pool"},
		{Key: "StorDriver/ZPoolThin", Constraint: backing(), in: pool, Help: "ZFS dataset of a thin pool"},
		{Key: "StorDriver/FileDir", Constraint: directory(), in: pool, Help: "Directory of the pool"},
		{
			Key:        "StorDriver/Identity",
			Constraint: text(),
			in:         pool,
			Help: "Mount point or volume group UUID on which the pool was first found; " +
				"delete it to accept the storage that is present now",
		},
		{
			Key:     "StorDriver/LvcreateType",
			in:      pool | rscDefOrGroup | volDefOrGroup,
			Default: "linear",
			Constraint: oneOf("linear", "striped", "mirror", "raid0", "raid1", "raid4", "raid5", "raid6", "raid10",
				"lzma", "lz4"),
			Help: "LVM segment type of new volumes",
		},
		{Key: "StorDriver/LvcreateOptions", Constraint: optionsOf(toolopt.Lvcreate()), in: backingClasses,
			Help: "Additional arguments for lvcreate"},
		{
			Key:        "StorDriver/LvcreatePvSelection",
			Constraint: optionsOf(toolopt.Pvs()).asText(),
			Default:    "--sort pv_used",
			in:         backingClasses,
			Help:       "Arguments for pvs that select the physical volumes for lvcreate",
		},
		{Key: "StorDriver/LvcreateSnapshotOptions", Constraint: optionsOf(toolopt.LvcreateSnapshot()),
			in:   backingClasses,
			Help: "Additional arguments for lvcreate --snapshot"},
		{Key: "StorDriver/SizesCacheTime", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "How long the output of lvs and vgs is cached",
			NoEffect: "It has no effect: the satellite decides when to scan its pools."},
		{Key: "StorDriver/DMStats", Constraint: trueFalse(), in: ctrl,
			Help: "Whether dmstats regions are created for new LVM volumes",
			NoEffect: "It has no effect: the satellite collects I/O statistics of every volume automatically; see " +
				"'holdfast top'."},
		{
			Key:        "StorDriver/WaitTimeoutAfterCreate",
			Constraint: pattern(`[0-9]+`, "an integer"),
			Unit:       "milliseconds",
			in:         ctrl | pool,
			Help:       "How long a new device may take to appear",
			NoEffect:   "It has no effect: the satellite retries until a new device appears.",
		},
		{Key: "StorDriver/EBS/Remote", Constraint: pattern("^"+poolNamePattern+"$", "the name of an EBS remote"),
			in:   pool,
			Help: "EBS remote of the pool"},
		{Key: "EBS/VolumeType", Default: "gp2", in: backingClasses,
			Help: "Type of new EBS volumes"},
	}
}

// zfsTable returns the options of ZFS pools.
func zfsTable() []Property {
	return []Property{
		{Key: "StorDriver/ZfscreateOptions", Constraint: optionsOf(toolopt.ZfsCreate()), in: backingClasses,
			Help: "Additional arguments for zfs create"},
		{Key: "StorDriver/ZfsSnapshotOptions", Constraint: optionsOf(toolopt.ZfsSnapshot()), in: backingClasses,
			Help: "Additional arguments for zfs snapshot"},
		{
			Key:        "StorDriver/Zfs/RollbackStrategy",
			Constraint: oneOf("Rollback", "Clone", "Dynamic"),
			Default:    "Dynamic",
			in:         ctrl | rscDefOrGroup,
			Help: "Whether a rollback uses zfs rollback, a clone of the snapshot, " +
				"or the first of the two that is possible",
			NoEffect: "It has no effect: a rollback always uses a clone, which keeps the newer snapshots.",
		},
		{
			Key:        "StorDriver/Zfs/DeleteStrategy",
			Constraint: oneOf("Delete", "Rename", "Dynamic"),
			Default:    "Dynamic",
			in:         ctrl | rscDefOrGroup,
			Help: "How a volume with snapshots is deleted: Delete fails, " +
				"Rename keeps the volume under another name, and Dynamic deletes if possible and renames otherwise",
		},
	}
}

// remoteSpdkTable returns the settings for accessing SPDK on other hosts.
func remoteSpdkTable() []Property {
	const in = ctrl | node | pool
	return []Property{
		{Key: "StorDriver/RemoteSpdk/ApiHost", Constraint: pattern(".+", "a host"), in: in,
			Help: "Host of the SPDK API"},
		{
			Key:        "StorDriver/RemoteSpdk/ApiPort",
			Constraint: pattern(`[0-9]+`, "a TCP port"),
			in:         in,
			Help:       "Port of the SPDK API",
		},
		{
			Key:        "StorDriver/RemoteSpdk/UserName",
			Constraint: pattern(".+", "a name"),
			in:         in,
			Help:       "User name for the SPDK API",
		},
		{
			Key:        "StorDriver/RemoteSpdk/UserNameEnv",
			Constraint: pattern(".+", "a name"),
			in:         in,
			Help:       "Environment variable that contains the user name for the SPDK API",
		},
		{
			Key:        "StorDriver/RemoteSpdk/UserPassword",
			Constraint: pattern(".+", "a password"),
			in:         in,
			Secret:     true,
			Help:       "Password for the SPDK API",
		},
		{
			Key:        "StorDriver/RemoteSpdk/UserPasswordEnv",
			Constraint: pattern(".+", "a name"),
			in:         in,
			Help:       "Environment variable that contains the password for the SPDK API",
		},
	}
}

// KeyWipeNewVolumes selects whether new thick LVM volumes are zeroed. Tenants cannot set it.
const KeyWipeNewVolumes = "StorDriver/WipeNewVolumes"
