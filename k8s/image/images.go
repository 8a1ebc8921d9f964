package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
)

// image is what one container holds.
type image struct {
	name string
	// programs are our own static ones; the first is the entry point.
	programs []string
	// links are names of programs, by other names.
	links map[string]string
	// tools are programs of this machine, with what they load; files are further paths.
	tools, files []string
}

func (i image) entry() string { return "/usr/bin/" + i.programs[0] }

func images() []image {
	fileSystems := []string{"mount", "umount", "e2fsck", "resize2fs", "xfs_growfs", "xfs_io", "/bin/sh"}
	return []image{
		{name: "holdfast-controller", programs: []string{"holdfast-controller", "holdfast"}, links: map[string]string{"/usr/bin/linstor": "holdfast"}},
		{name: "holdfast-operator", programs: []string{"holdfast-operator"}},
		{name: "holdfast-ha", programs: []string{"holdfast-ha"}, links: map[string]string{"/agent": "usr/bin/holdfast-ha"}},
		{name: "holdfast-affinity", programs: []string{"holdfast-affinity"}},
		{name: "holdfast-scheduler", programs: []string{"holdfast-scheduler"}},
		{name: "holdfast-pools", programs: []string{"holdfast-pools"}, tools: []string{"vgs", "lvs"}},
		{name: "holdfast-nfs", programs: []string{"holdfast-nfs"}, tools: []string{"ganesha.nfsd"}, links: map[string]string{"/etc/mtab": "/proc/self/mounts", "/var/run": "/run"},
			files: []string{"/usr/lib/x86_64-linux-gnu/ganesha", "/usr/lib/aarch64-linux-gnu/ganesha", "/usr/lib/x86_64-linux-gnu/libnfsidmap",
				"/usr/lib/aarch64-linux-gnu/libnfsidmap", "/etc/idmapd.conf", "/etc/netconfig"}},
		{name: "holdfast-csi", programs: []string{"holdfast-csi"}, tools: fileSystems},
		{name: "holdfast-satellite", programs: []string{"holdfast-satellite", "holdfast"}, links: map[string]string{"/usr/bin/linstor": "holdfast"},
			tools: slices.Concat(fileSystems, []string{
				"awk", "basename", "cat", "chmod", "chown", "cp", "cut", "date", "dd", "df", "dirname", "env", "find", "grep", "head", "hostname", "id", "ip", "kill", "ln",
				"ls", "mkdir", "mktemp", "mv", "ps", "readlink", "rm", "rmdir", "sed", "seq", "sleep", "sort", "stat", "sync", "tail", "test", "touch", "tr", "truncate", "uname", "wc",
				"losetup", "blkid", "lsblk", "blockdev", "wipefs", "findmnt", "fallocate", "modprobe", "udevadm", "dmsetup", "dmesg",
				"mkfs.ext4", "mke2fs", "dumpe2fs", "tune2fs", "mkfs.xfs", "xfs_admin", "xfs_repair", "xfs_info", "mkfs.btrfs", "btrfs",
				"lvm", "vgs", "lvs", "pvs", "vgcreate", "lvcreate", "lvchange", "lvremove", "lvresize", "lvconvert", "lvrename", "pvcreate", "vgchange",
				"thin_check", "thin_dump", "thin_delta", "zfs", "zpool", "cryptsetup",
				"drbdadm", "drbdsetup", "drbdmeta", "nvme", "make-bcache", "zstd", "socat"}),
			files: []string{"/etc/lvm", "/etc/drbd.conf", "/etc/drbd.d/global_common.conf", "/usr/lib/drbd", "/etc/mke2fs.conf"}},
	}
}

// content gives the files by their paths in the image, and the tools that are missing.
func (i image) content(bin string) (root map[string]file, missing []string, err error) {
	root = map[string]file{}
	for _, p := range i.programs {
		if root["/usr/bin/"+p], err = read(filepath.Join(bin, p)); err != nil {
			return nil, nil, fmt.Errorf("%w; make the programs first", err)
		}
	}
	for from, to := range i.links {
		root[from] = file{link: to}
	}
	for _, t := range i.tools {
		path, err := exec.LookPath(t)
		if err != nil {
			missing = append(missing, t)
			continue
		}
		if err := tool(root, path); err != nil {
			return nil, nil, err
		}
	}
	for _, f := range i.files {
		if err := tree(root, f); err != nil {
			return nil, nil, err
		}
	}
	return root, missing, nil
}

// tool adds a program with its libraries. Its links are followed: the image has a file
// under each name.
func tool(root map[string]file, path string) (err error) {
	if root[path], err = read(path); err != nil {
		return err
	}
	// A script or a static program has no libraries; ldd then fails or names none.
	libs, _ := exec.Command("ldd", path).Output()
	for _, m := range regexp.MustCompile(`(/\S+) \(0x`).FindAllSubmatch(libs, -1) {
		lib := string(m[1])
		if root[lib], err = read(lib); err != nil {
			return err
		}
	}
	return nil
}

// tree adds a file or a folder, if it is there.
func tree(root map[string]file, top string) error {
	err := filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		f, err := read(path)
		if err == nil {
			root[path] = f
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func read(path string) (file, error) {
	info, err := os.Stat(path)
	if err != nil {
		return file{}, err
	}
	data, err := os.ReadFile(path)
	return file{data: data, mode: info.Mode().Perm()}, err
}
