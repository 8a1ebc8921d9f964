package adopt

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// exportCacheLayer exports a cache layer and the storage layers of its devices. The UUID of a bcache set is
// omitted, because LINSTOR reads it from the superblock.
func (e *exporter) exportCacheLayer(id int, loc location, object string, kind v1.LayerType, volumes []model.Volume) {
	table := "LAYER_" + string(kind) + "_VOLUMES"
	if _, ok := e.original.table(table); !ok {
		e.findings = append(e.findings, Finding{Object: object, Reason: "LINSTOR's database has no table " + table,
			Remedy: "Move its data to a replica without the layer " + string(kind) + " first.", Blocking: true})
	}
	columns := map[string]string{".dmcache_cache": "pool_name_cache", ".dmcache_meta": "pool_name_meta"}
	layer, _ := capability.LayerOf(kind)
	children := map[string]int{}
	for _, v := range volumes {
		r := row{"layer_resource_id": id, "vlm_nr": v.Number}
		for _, p := range v.Parts {
			if !slices.ContainsFunc(layer.Parts, func(own capability.Part) bool { return own.Suffix == p.Suffix }) {
				continue
			}
			if children[p.Suffix] == 0 {
				children[p.Suffix] = e.addLayer(loc, v1.LayerTypeStorage, id, p.Suffix)
			}
			e.putStorageRow(children[p.Suffix], loc, v.Number, p.Pool)
			r["node_name"], r[cmp.Or(columns[p.Suffix], "pool_name")] = loc.node, key(p.Pool)
		}
		e.rows[table] = append(e.rows[table], r)
	}
}

// exportLayerProps sets the properties with which LINSTOR runs the cache and NVMe layers as Holdfast did.
func (e *exporter) exportLayerProps() {
	for r := range e.w.Resources.All {
		e.findings = append(e.findings, layerFindings(e.w, r)...)
		if model.HasLayer(r.Stack, v1.LayerTypeCache) && e.w.Props()[keyCacheMode] == "" {
			e.setRawProp(satellitesPath, keyCacheMode, "writethrough")
		}
		if theirs, ours := nvmeInterfaces(e.w, r); theirs != ours {
			e.setRawProp("/RSCS/"+key(r.Node)+"/"+key(r.Definition), keyNVMeNic, ours)
		}
		if model.HasLayer(r.Stack, v1.LayerTypeNvme) {
			for _, node := range desired.Initiators(e.w, r) {
				e.setRawProp("/RSCS/"+key(node)+"/"+key(r.Definition), "NvmeTargetNodeName", r.Node)
			}
		}
	}
	for d := range e.w.Definitions.All {
		for _, vd := range d.Volumes {
			e.exportCacheSizes(d, vd)
		}
	}
}

// exportCacheSizes states the sizes of the cache devices that Holdfast created. LINSTOR would otherwise compute
// smaller sizes and shrink the devices while they hold data.
func (e *exporter) exportCacheSizes(d *model.Definition, vd model.VolumeDefinition) {
	largestKiB, sizedByHoldfast := map[string]int64{}, false
	vd.SizeKiB = vd.RequiredKiB()
	for r := range e.w.Resources.Under(d.Name) {
		v, _ := r.Volume(vd.Number)
		for _, p := range v.Parts {
			name, kib := cacheSize(p.Suffix, desired.VolumeProps(e.w, d, vd, r, v), model.StorageKiB(&vd, r, &v))
			if name != "" {
				largestKiB[name] = max(largestKiB[name], kib)
				sizedByHoldfast = sizedByHoldfast || p.SizeKiB == 0
			}
		}
	}
	if !sizedByHoldfast {
		return
	}
	for name, kib := range largestKiB {
		e.setRawProp("/VLM_DFNS/"+key(d.Name)+"/"+decimal(vd.Number), name, strconv.FormatInt(kib, 10))
	}
	e.findings = append(e.findings, Finding{Object: describe("resource definition", d.Name), Topic: "cache sizes",
		Reason: "LINSTOR shrinks a cache device that is larger than its size property, which destroys cached data",
		Remedy: "If that property was lowered after the cache was created, restore its previous value first."})
}

// cacheSize returns the property that sizes a cache device, and an upper bound for the size that either Holdfast or
// LINSTOR has given it. The name is empty if the device is not part of a cache.
func cacheSize(suffix string, props map[string]string, volumeKiB int64) (name string, kib int64) {
	const mib = 1024
	number := func(name, fallback string) int64 {
		text, percent := strings.CutSuffix(cmp.Or(props[name], fallback), "%")
		n, _ := strconv.ParseFloat(text, 64) // the value was validated when it was set
		if percent {
			n *= float64(volumeKiB+mib) / 100 // the margin covers the alignment of the layers above
		}
		return int64(math.Ceil(n))
	}
	size := func(name, fallback string, minKiB int64) (string, int64) {
		return name, (max(number(name, fallback), minKiB) + mib - 1) / mib * mib
	}
	blockSectors := max(1, number("Cache/Blocksize", "4096"))
	switch suffix {
	case ".cache":
		return size("Writecache/Size", "5%", 4*mib+number("Writecache/Options/StartSector", "0")/2)
	case ".bcache":
		return size("BCache/Size", "5%", 512*mib)
	case ".dmcache_cache":
		return size("Cache/Cachesize", "5%", blockSectors/2)
	case ".dmcache_meta":
		_, cacheKiB := cacheSize(".dmcache_cache", props, volumeKiB)
		// A block needs 16 bytes. For its default, LINSTOR takes the block size to be in bytes.
		mappingKiB := cacheKiB * 16 / blockSectors
		if props["Cache/Metasize"] != "" {
			mappingKiB /= 512
		}
		return size("Cache/Metasize", "12288", 4*mib+mappingKiB+1)
	}
	return "", 0
}
