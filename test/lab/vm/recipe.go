package vm

import (
	_ "embed"
	"slices"
	"strings"
)

// DefaultNodes is the default number of VMs in a lab, and MaxNodes is the maximum.
const (
	DefaultNodes = 3
	MaxNodes     = 4
)

// NewSuite is the release of Debian for the scenarios that need a newer kernel or LVM than the default image has.
const NewSuite = "trixie"

const (
	defaultSuite     = "bookworm"
	imageSize        = "1536M"
	defaultMemoryMiB = 1024
	dataDisks        = 2
	dataDiskSize     = 2 << 30
	rootFilesystem   = "ext4"
)

// packages lists the packages that are installed in addition to a minimal Debian.
var packages = []string{
	"linux-image-cloud-amd64",
	"bcache-tools", "cryptsetup-bin", "dmsetup", "drbd-utils", "e2fsprogs",
	"iproute2", "iptables", "iputils-arping", "iputils-ping", "jq", "kmod", "less", "lvm2", "mdadm",
	"nfs-common", "nfs-kernel-server", "nvme-cli", "open-iscsi", "procps", "psmisc", "resource-agents",
	"socat", "thin-provisioning-tools", "udev", "util-linux", "xfsprogs", "zfsutils-linux", "zstd",
}

func (c Config) packages() []string {
	if c.suite() == NewSuite {
		return append(slices.Clone(packages), "vdo")
	}
	return packages
}

// bootModules lists the modules that are needed for the root file system and the network.
var bootModules = []string{"virtio_pci", "virtio_blk", "virtio_net", "virtio-rng", "ext4"}

// kernelArguments disables checks that take seconds in an emulated boot and are useless in a disposable VM.
var kernelArguments = strings.Join([]string{
	"console=ttyS0", "quiet", "panic=-1", "cryptomgr.notests", "mitigations=off",
	"random.trust_cpu=on", "net.ifnames=0", "no_timer_check", "tsc=reliable",
}, " ")

// sources returns the APT sources. zfsutils-linux is in contrib.
func (c Config) sources() []string {
	mirror, suite := c.Mirror, c.suite()
	return []string{
		"deb " + mirror + "/debian " + suite + " main contrib",
		"deb " + mirror + "/debian " + suite + "-updates main",
		"deb " + mirror + "/debian-security " + suite + "-security main",
	}
}

// excludedPaths are not installed, to keep the image small.
var excludedPaths = []string{"/usr/share/doc/*", "/usr/share/man/*", "/usr/share/locale/*", "/usr/share/info/*"}

//go:embed init.sh
var initScript []byte

// imageRecipe returns all inputs that determine the content of the image.
func imageRecipe(c Config) []string {
	parts := []string{"image v1", imageSize, rootFilesystem}
	parts = append(parts, c.sources()...)
	parts = append(parts, c.packages()...)
	parts = append(parts, bootModules...)
	return append(parts, excludedPaths...)
}
