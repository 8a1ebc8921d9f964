package lvm

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// LVM in a container bypasses udev. When it resumes a device that the host has activated, as for a snapshot or a
// resize after a reboot, the host's udev removes the links to that device. It does so after LVM has checked them, so
// only a later scan can notice. Links that LVM has created itself stay.

// noteNoNode marks an active volume whose device path is missing.
const noteNoNode = "no-node"

// readDeviceNodes records the entries of /dev that belong to the volume groups.
func readDeviceNodes(ctx context.Context, h hostio.Host, f *scanResult) error {
	f.nodes = map[string]bool{}
	for _, vg := range slices.Sorted(maps.Keys(f.vgs)) {
		for _, pattern := range []string{"/dev/" + vg + "/*", mapperPath(vg, "*")} {
			paths, err := h.Glob(ctx, pattern)
			if err != nil {
				return fmt.Errorf("cannot list the devices of volume group %s: %w", vg, err)
			}
			for _, p := range paths {
				f.nodes[p] = true
			}
		}
	}
	return nil
}

// hasNode reports whether the path of an active volume exists, and the device node to which it may point.
func (f scanResult) hasNode(l lvRow) bool {
	return f.nodes[l.Path] && f.nodes[mapperPath(l.VG, l.Name)]
}

func mapperPath(vg, lv string) string { return "/dev/mapper/" + mapperName(vg) + "-" + mapperName(lv) }

// restoreNodeStep creates the missing paths of a volume. Where LVM relies on udev, it needs the option to do that.
func restoreNodeStep(b backing, name string) provider.Step {
	return newStep(provider.EffectModify, "restore the device path of volume "+b.qualifiedName(name),
		hostio.Command("vgmknodes", "--config", drbdFilter+" activation { verify_udev_operations=1 }",
			b.qualifiedName(name)))
}

// ensureMetadataNode creates the device node of a thin pool's metadata if it is missing, and returns its path.
func ensureMetadataNode(ctx context.Context, h hostio.Host, b backing) (string, error) {
	node := mapperPath(b.vg, b.thinPool+"_tmeta")
	found, err := h.Glob(ctx, node)
	if err == nil && len(found) == 0 {
		_, err = hostio.RunChecked(ctx, h, hostio.Command("dmsetup", "mknodes", path.Base(node)))
	}
	return node, err
}
