package adopt

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// propPaths names the properties of a DRBD volume on one node, and those of its replica or snapshot.
type propPaths struct{ volume, replica string }

// diskPaths returns the paths of a volume on its diskful DRBD replicas.
func diskPaths(w *model.World, definition string, number int) (out []propPaths) {
	for r := range w.Resources.Under(definition) {
		if _, has := r.Volume(number); has && r.DRBD != nil && r.Diskless == model.Diskful {
			at := key(r.Node) + "/" + key(definition)
			out = append(out, propPaths{"/VLMS/" + at + "/" + decimal(number), "/RSCS/" + at})
		}
	}
	return out
}

// snapshotPaths is like diskPaths for a snapshot.
func snapshotPaths(s *model.SnapshotDefinition, number int) (out []propPaths) {
	for _, n := range s.Nodes {
		if model.HasLayer(n.Stack, v1.LayerTypeDrbd) {
			at := key(n.Node) + "/" + key(s.Definition) + "/" + key(s.Name)
			out = append(out, propPaths{"/SNAP_VLMS_VLM/" + at + "/" + decimal(number), "/SNAPS_RSC/" + at})
		}
	}
	return out
}

// convertBitmapBlocks moves the bitmap block size, which LINSTOR records per node, to the volume definitions.
func (c *conversion) convertBitmapBlocks() error {
	for _, d := range slices.Collect(c.tx.Definitions.All) {
		for _, vd := range d.Volumes {
			kib := c.commonBitmapBlock(describe("resource definition", d.Name),
				diskPaths(c.tx.World, d.Name, vd.Number), drbdalloc.RequestedBitmapBlockKiB(c.tx.World, d, vd))
			d = drbdalloc.SetBitmapBlock(c.tx, d, vd.Number, kib)
		}
	}
	for _, s := range slices.Collect(c.tx.Snapshots.All) {
		next := *s
		next.Volumes = slices.Clone(s.Volumes)
		object := describe("snapshot", s.Name) + " of " + describe("resource", s.Definition)
		for i, v := range s.Volumes {
			next.Volumes[i].BitmapBlockKiB = c.commonBitmapBlock(object, snapshotPaths(s, v.Number), 0)
		}
		c.tx.PutSnapshot(&next)
	}
	return nil
}

// commonBitmapBlock returns the bitmap block size on which all nodes agree, or adds a blocking finding.
func (c *conversion) commonBitmapBlock(object string, paths []propPaths, fallbackKiB int) (common int) {
	sizes := map[int]bool{}
	for _, p := range paths {
		kib, err := drbdalloc.RecordedBitmapBlockKiB(c.props[p.volume], c.props[p.replica])
		if err != nil {
			c.findings = append(c.findings, Finding{Object: object, Reason: err.Error(),
				Remedy: "Correct the property in LINSTOR.", Blocking: true})
			return 0
		}
		common = cmp.Or(kib, fallbackKiB, common)
		sizes[cmp.Or(kib, fallbackKiB, drbd.DefaultBitmapBlockKiB)] = true
	}
	if len(sizes) > 1 {
		c.findings = append(c.findings, Finding{Object: object, Blocking: true,
			Reason: "the property '" + drbdalloc.KeyBitmapBlock + "' of a volume differs between its nodes",
			Remedy: "Delete it from the nodes that differ first."})
	}
	return common
}

// exportBitmapBlocks records the bitmap block sizes wherever LINSTOR could otherwise assume a different size.
func (e *exporter) exportBitmapBlocks() {
	record := func(paths []propPaths, kib int, requested bool) {
		for _, p := range paths {
			const name = drbdalloc.KeyBitmapBlock
			if kib != 0 || requested || cmp.Or(e.props[p.volume][name], e.props[p.replica][name]) != "" {
				e.setRawProp(p.volume, name, decimal(cmp.Or(kib, drbd.DefaultBitmapBlockKiB)))
			}
		}
	}
	for d := range e.w.Definitions.All {
		for _, vd := range d.Volumes {
			requested := drbdalloc.RequestedBitmapBlockKiB(e.w, d, vd) != 0
			record(diskPaths(e.w, d.Name, vd.Number), vd.BitmapBlockKiB, requested)
		}
	}
	exported := map[any]bool{}
	for _, r := range e.rows["RESOURCE_DEFINITIONS"] {
		exported[r["uuid"]] = true
	}
	for s := range e.w.Snapshots.All {
		d, ok := e.w.Definitions.Get(s.Definition)
		if !ok || !exported[s.UUID] {
			continue
		}
		for _, v := range s.Volumes {
			vd := model.VolumeDefinition{Number: v.Number, Props: v.Props}
			record(snapshotPaths(s, v.Number), v.BitmapBlockKiB, drbdalloc.RequestedBitmapBlockKiB(e.w, d, vd) != 0)
		}
	}
}
