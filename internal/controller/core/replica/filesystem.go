package replica

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/layersetup"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const keyFileSystem = "FileSystem/Type"

// CheckFileSystems rejects a request that grants a file system that its node is known to be unable to create. Volumes
// that have content get no grant, and are not affected. FileSystem/MkfsParams has no option that lifts the minimum.
func CheckFileSystems(tx *model.Tx) error {
	for _, name := range slices.Sorted(maps.Values(tx.Touched().Definitions)) {
		for r := range tx.Resources.Under(name) {
			for _, v := range r.Volumes {
				if !v.Format || wasGranted(tx.Base(), r, v.Number) {
					continue
				}
				if err := checkXFSSize(tx.World, r, v); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// HasFileSystem reports whether a volume is to get a file system as its initial content.
func HasFileSystem(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume,
) bool {
	return layersetup.HasFileSystem(w, d, vd, r, v)
}

func wasGranted(base *model.World, r *model.Resource, number int) bool {
	old, existed := base.Resources.Get(r.Definition, r.Node)
	return existed && slices.ContainsFunc(old.Volumes, func(v model.Volume) bool {
		return v.Number == number && v.Format
	})
}

func checkXFSSize(w *model.World, r *model.Resource, v model.Volume) error {
	d, _ := w.Definitions.Get(r.Definition)
	vd, _ := d.Volume(v.Number)
	node, ok := w.NodeStatus.Get(r.Node)
	if !ok || node.Host == nil || desired.VolumeProps(w, d, vd, r, v)[keyFileSystem] != "xfs" {
		return nil
	}
	deviceKiB := vd.SizeKiB
	if pool, ok := w.PoolStatus.Get(r.Node, v.Pool); ok && pool.GranularityKiB > 0 {
		deviceKiB = (deviceKiB + pool.GranularityKiB - 1) / pool.GranularityKiB * pool.GranularityKiB
	}
	if deviceKiB >= node.Host.MinXFSKiB {
		return nil
	}
	minMiB := node.Host.MinXFSKiB >> 10
	return apierror.New(v1.FailInvalidVolumeSize, "Volume %d of resource '%s' is too small for XFS.", v.Number, d.Name).
		Because("mkfs.xfs on node '%s' needs at least %d MiB", r.Node, minMiB).
		Fix("Specify at least %d MiB, or use ext4 (--fs, or the property '%s').", minMiB, keyFileSystem).
		Ref("RscDfn", d.Name)
}
