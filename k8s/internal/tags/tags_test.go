package tags

import (
	"maps"
	"reflect"
	"slices"
	"testing"
)

func TestFind(t *testing.T) {
	vgs := `{"report": [{"vg": [{"vg_name": "vg0", "vg_tags": "linstor-data,other"}, {"vg_name": "vg1", "vg_tags": ""},
		{"vg_name": "vg2", "vg_tags": "linstor-a01,linstor-b01"}, {"vg_name": "vg3", "vg_tags": "linstor-x"}, {"vg_name": "vg4", "vg_tags": "linstor-twice"}]}]}`
	lvs := `{"report": [{"lv": [{"lv_name": "thin", "vg_name": "vg1", "lv_attr": "twi-aotz--", "lv_tags": "linstor-thindata"},
		{"lv_name": "root", "vg_name": "vg1", "lv_attr": "-wi-ao----", "lv_tags": "linstor-root"}, {"lv_name": "t", "vg_name": "vg5", "lv_attr": "twi-aotz--", "lv_tags": "linstor-twice"}]}]}`
	pools, skipped, err := Find([]byte(vgs), []byte(lvs))
	if err != nil {
		t.Fatal(err)
	}
	if want := []Pool{{"data", "LVM", "vg0"}, {"thindata", "LVM_THIN", "vg1/thin"}}; !reflect.DeepEqual(pools, want) {
		t.Errorf("got pools %v, want %v", pools, want)
	}
	want := []Skipped{{"vg2", "it has several tags: linstor-a01, linstor-b01"},
		{"vg3", `"x" is not a valid storage pool name`}, {"vg1/root", "it is not a thin pool"},
		{"vg4", "the tag linstor-twice is on vg5/t too"}, {"vg5/t", "the tag linstor-twice is on vg4 too"}}
	if !reflect.DeepEqual(skipped, want) {
		t.Errorf("got skipped %v, want %v", skipped, want)
	}
	if _, _, err := Find([]byte("x"), []byte("{}")); err == nil {
		t.Error("Find accepted an invalid report")
	}
}

func TestClasses(t *testing.T) {
	for nodes, want := range map[int][]string{
		0: nil,
		2: {"linstor-fast-ssd-r1", "linstor-fast-ssd-r2"},
		9: {"linstor-fast-ssd-r1", "linstor-fast-ssd-r2", "linstor-fast-ssd-r3"},
	} {
		if got := slices.Sorted(maps.Keys(StorageClasses("Fast_ssd", nodes))); !reflect.DeepEqual(got, want) {
			t.Errorf("on %d nodes: %v, want %v", nodes, got, want)
		}
	}
}
