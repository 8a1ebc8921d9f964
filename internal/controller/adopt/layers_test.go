package adopt_test

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// putLayered adds a replica of the resource "layered" to the sample cluster.
func putLayered(tx *model.Tx, node, layers string, kind model.DisklessKind, suffixes ...string) {
	tx.PutDefinition(&model.Definition{Name: "layered", UUID: "d", Group: model.DefaultGroup,
		Volumes: []model.VolumeDefinition{{UUID: "vd", SizeKiB: 65536, Minor: -1}}})
	sample, _ := tx.Resources.Get("secrets", "n1")
	v := model.Volume{UUID: "v" + node, Pool: sample.Volumes[0].Pool}
	for _, suffix := range suffixes {
		v.Parts = append(v.Parts, model.VolumePart{Suffix: suffix, Pool: v.Pool})
	}
	r := &model.Resource{Definition: "layered", Node: node, UUID: "r" + node, Diskless: kind,
		Volumes: []model.Volume{v}}
	for l := range strings.SplitSeq(layers, ",") {
		r.Stack = append(r.Stack, v1.LayerType(l))
	}
	tx.PutResource(r)
}

func exportWithCaches(t *testing.T, w *model.World) []byte {
	t.Helper()
	original := regexp.MustCompile(`"tables"\s*:\s*\[`).ReplaceAll(sampleExport(t), []byte(
		`$0{"name":"LAYER_CACHE_VOLUMES"},{"name":"LAYER_BCACHE_VOLUMES"},{"name":"LAYER_WRITECACHE_VOLUMES"},`))
	var out bytes.Buffer
	env := adopt.Env{Crypt: w.WrappedKey(), NewUUID: func() string { return "new" }}
	if _, err := adopt.Export(w, bytes.NewReader(original), env, &out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// adoptReversed converts an export whose layer rows are in reverse order, and returns its blocking findings.
func adoptReversed(t *testing.T, export []byte) (w *model.World, blocking string) {
	t.Helper()
	d, err := adopt.Read(bytes.NewReader(export))
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range d.Tables {
		if table.Name == "LAYER_RESOURCE_IDS" {
			slices.Reverse(table.Data)
		}
	}
	tx := model.NewWorld().Begin(model.Env{})
	findings, err := adopt.Convert(d, tx)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range findings {
		if f.Blocking {
			blocking += f.String() + "\n"
		}
	}
	return tx.World, blocking
}

func TestCacheAndNVMeLayers(t *testing.T) {
	w, _ := adoptFixture(t)
	tx := w.Begin(model.Env{})
	const stack = "WRITECACHE,NVME,CACHE,BCACHE,STORAGE"
	putLayered(tx, "n1", stack, model.Diskful, ".dmcache_cache", ".dmcache_meta", ".bcache")
	putLayered(tx, "n2", stack, model.NVMeInitiator, ".cache")
	export := exportWithCaches(t, tx.World)
	rows := rowsOf(t, export)
	for table, wanted := range map[string][]string{
		"LAYER_WRITECACHE_VOLUMES": {"N1LAYEREDWRITECACHE vlm_nr=0", "N2LAYEREDWRITECACHE node_name=N2 pool_name="},
		"LAYER_CACHE_VOLUMES":      {"node_name=N1 pool_name_cache=", "pool_name_meta="},
		"LAYER_BCACHE_VOLUMES":     {"node_name=N1 pool_name="},
		"LAYER_RESOURCE_IDS":       {"parent_id=N1LAYEREDCACHE layer_resource_suffix=.dmcache_meta"},
		"PROPS_CONTAINERS": {"NvmeTargetNodeName prop_value=n1 props_instance=/RSCS/N2/LAYERED",
			"Cache/OpMode prop_value=writethrough props_instance=/STLT", "Cache/Metasize prop_value=12288 ",
			"Cache/Cachesize prop_value=4096 "},
	} {
		for _, want := range wanted {
			if !strings.Contains(strings.Join(rows[table], "\n"), want) {
				t.Errorf("%s has no row with %q", table, want)
			}
		}
	}

	w, blocking := adoptReversed(t, bytes.ReplaceAll(export, []byte("Cache/OpMode"), []byte("Aux/unset")))
	if strings.Contains(blocking, "layered") {
		t.Error(blocking)
	}
	for before := range tx.Resources.Under("layered") {
		r, _ := w.Resources.Get("layered", before.Node)
		v := desired.Resource(w, r).Volumes[0]
		if !slices.Equal(r.Stack, before.Stack) || len(v.Parts) != len(before.Volumes[0].Parts) {
			t.Fatalf("adopted replica = %+v", r)
		}
		if !v.TakeOver || v.Parts[0].SizeKiB != 4 || v.Props["Cache/OpMode"] != "writeback" {
			t.Errorf("instruction for %s = %+v", r.Node, v)
		}
	}

	putLayered(tx, "n1", "DRBD,NVME,STORAGE", model.Diskful)
	if _, blocking := adoptReversed(t, exportWithCaches(t, tx.World)); !strings.Contains(blocking, "cannot be above") {
		t.Errorf("DRBD above NVME does not block the migration: %s", blocking)
	}
}

func TestBitmapBlockSize(t *testing.T) {
	w, _ := adoptFixture(t)
	tx := w.Begin(model.Env{})
	d, _ := w.Definitions.Get("db")
	vd := d.Volumes[0]
	vd.BitmapBlockKiB = 512
	tx.PutVolumeDefinition("db", vd)
	for s := range w.Snapshots.All {
		next := *s
		next.Volumes = slices.Clone(s.Volumes)
		next.Volumes[0].BitmapBlockKiB = 16
		tx.PutSnapshot(&next)
	}
	export := exportWithCaches(t, tx.World)
	w, blocking := adoptReversed(t, export)
	for r := range w.Resources.Under("db") {
		if got := desired.Resource(w, r).DRBD.Volumes[0]; r.Diskless == model.Diskful && got.BitmapBlockKiB != 512 {
			t.Errorf("instruction for %s = %+v; %s", r.Node, got, blocking)
		}
	}
	for s := range w.Snapshots.All {
		if model.HasLayer(s.Nodes[0].Stack, v1.LayerTypeDrbd) && s.Volumes[0].BitmapBlockKiB != 16 {
			t.Errorf("snapshot %s has %+v", s.Name, s.Volumes[0])
		}
	}
	recorded := regexp.MustCompile(`"BitmapBlockSize",\s*"prop_value": "512"`).Find(export)
	for value, want := range map[string]string{"8": "differs between its nodes", "12": "invalid value"} {
		changed := bytes.Replace(export, recorded, []byte(`"BitmapBlockSize","prop_value":"`+value+`"`), 1)
		if _, blocking := adoptReversed(t, changed); !strings.Contains(blocking, want) {
			t.Errorf("blocking findings with %s KiB on one node: %s", value, blocking)
		}
	}
}
