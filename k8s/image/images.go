package main

// baseImage is a Debian root file system that several images share as their first layer.
type baseImage struct {
	name string
	// packages are installed in addition to Debian's essential packages.
	packages []string
}

// imageDefinition describes one image.
type imageDefinition struct {
	name string
	base baseImage
	// binaries lists the Holdfast binaries in the image. The first is the entry point.
	binaries []string
	// links maps the paths of symbolic links to their targets, and files maps the paths of files to their
	// content.
	links, files map[string]string
	env          []string
	// tools are the executables that the binaries run. The build fails if any is missing from the base.
	tools []string
}

// lvmConfig makes LVM independent of the host's udev rules and daemons. LVM in a container cannot wait for
// udev: the host may have no udev rule that signals completion, and the semaphores for that signal are in
// another IPC namespace.
const lvmConfig = `devices {
	obtain_device_list_from_udev = 0
	external_device_info_source = "none"
	use_devicesfile = 0
	hints = "none"
}
activation {
	udev_sync = 0
	udev_rules = 0
	monitoring = 0
}
`

// disableUdevEnv makes cryptsetup and dmsetup independent of udev. They then create their device nodes
// themselves.
const disableUdevEnv = "DM_DISABLE_UDEV=1"

const stateDirEnv = "HOLDFAST_SATELLITE_STATE_DIRECTORY=/var/lib/linstor.d/holdfast-satellite"

func imageDefinitions() []imageDefinition {
	minimal := baseImage{name: "minimal", packages: []string{"ca-certificates"}}
	nfs := baseImage{name: "nfs", packages: []string{"nfs-ganesha", "nfs-ganesha-vfs"}}
	storage := baseImage{name: "storage", packages: []string{
		"bcache-tools", "btrfs-progs", "ca-certificates", "cryptsetup-bin", "dmsetup", "drbd-utils", "e2fsprogs",
		"iproute2", "kmod", "lvm2", "mount", "nvme-cli", "procps", "smartmontools", "socat", "thin-provisioning-tools",
		"udev", "xfsprogs", "zfsutils-linux", "zstd",
	}}
	client := map[string]string{"usr/bin/linstor": "holdfast"}
	lvm := map[string]string{"etc/lvm/lvmlocal.conf": lvmConfig}
	return []imageDefinition{
		{
			name:     "holdfast-controller",
			base:     minimal,
			binaries: []string{"holdfast-controller", "holdfast"},
			links:    client,
		},
		{name: "holdfast-operator", base: minimal, binaries: []string{"holdfast-operator"}},
		{name: "holdfast-ha", base: minimal, binaries: []string{"holdfast-ha"},
			links: map[string]string{"agent": "usr/bin/holdfast-ha"}},
		{name: "holdfast-affinity", base: minimal, binaries: []string{"holdfast-affinity"}},
		{name: "holdfast-scheduler", base: minimal, binaries: []string{"holdfast-scheduler"}},
		{name: "holdfast-nfs", base: nfs, binaries: []string{"holdfast-nfs"}, tools: []string{"ganesha.nfsd"},
			links: map[string]string{"etc/mtab": "/proc/self/mounts"}},
		{name: "holdfast-pools", base: storage, binaries: []string{"holdfast-pools"}, tools: []string{"lvs", "vgs"},
			files: lvm, env: []string{disableUdevEnv}},
		{name: "holdfast-csi", base: storage, binaries: []string{"holdfast-csi"},
			tools: []string{"e2fsck", "mount", "resize2fs", "umount", "xfs_growfs", "xfs_io", "xfs_logprint"}},
		{name: "holdfast-satellite", base: storage, binaries: []string{"holdfast-satellite", "holdfast"}, links: client,
			files: lvm, tools: satelliteTools(),
			env: []string{disableUdevEnv, stateDirEnv}},
	}
}

// satelliteTools returns the executables that the satellite runs. TestSatelliteTools compares them with the
// satellite's source.
func satelliteTools() []string {
	return []string{
		"blkid", "blockdev", "btrfs", "chattr", "cp", "cryptsetup", "dd", "df", "dmesg", "dmsetup", "drbdadm",
		"drbdmeta", "drbdsetup", "e2fsck", "fallocate", "find", "flock", "getent", "grep", "id", "ip", "kill", "ln",
		"losetup", "ls", "lsblk", "lvchange", "lvconvert", "lvcreate", "lvextend", "lvm", "lvremove", "lvrename",
		"lvresize", "lvs", "make-bcache", "mkdir", "mkfs.ext4", "mkfs.xfs", "modinfo", "modprobe", "mount", "mv",
		"nvme", "pvcreate", "pvs", "resize2fs", "rm", "rmdir", "sh", "socat", "ss", "stat", "sync", "tail", "tee",
		"blkdiscard", "env", "fstrim", "smartctl", "test", "timeout", "thin_check",
		"thin_delta", "thin_dump", "truncate", "udevadm", "umount", "vgchange", "vgcreate", "vgextend", "vgs",
		"vgmknodes", "wipefs", "xfs_growfs", "xfs_repair", "zfs", "zpool", "zstd",
	}
}
