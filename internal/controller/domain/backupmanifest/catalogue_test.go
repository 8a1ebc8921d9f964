package backupmanifest_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
)

func TestNames(t *testing.T) {
	for _, c := range []struct {
		name         backupmanifest.Name
		meta, volume string
	}{
		{backupmanifest.Name{Resource: "db", Time: "back_20261218_160639"}, "db_back_20261218_160639.meta", "db_00000_back_20261218_160639"},
		{backupmanifest.Name{Resource: "a_b-c", Time: "back_20261218_160639", Suffix: "-west"}, "a_b-c_back_20261218_160639-west.meta", "a_b-c_00000_back_20261218_160639-west"},
		{backupmanifest.Name{Resource: "db", Time: "back_20261218_160639", Snapshot: "by.hand"}, "db_back_20261218_160639^by.hand.meta", "db_00000_back_20261218_160639^by.hand"},
		{backupmanifest.Name{Resource: "my_back_20200101_000000", Time: "back_20261218_160639"}, "my_back_20200101_000000_back_20261218_160639.meta", "my_back_20200101_000000_00000_back_20261218_160639"},
	} {
		if c.name.Meta() != c.meta || c.name.Volume("", 0) != c.volume {
			t.Errorf("%+v is written %s and %s", c.name, c.name.Meta(), c.name.Volume("", 0))
		}
		if got, ok := backupmanifest.ParseMeta(c.meta); !ok || got != c.name {
			t.Errorf("%s is read as %+v", c.meta, got)
		}
		if got, layer, nr, ok := backupmanifest.ParseVolume(c.volume); !ok || got != c.name || layer != "" || nr != 0 {
			t.Errorf("%s is read as %+v %q %d", c.volume, got, layer, nr)
		}
	}
	if _, layer, nr, ok := backupmanifest.ParseVolume("db.meta_00003_back_20261218_160639"); !ok || layer != ".meta" || nr != 3 {
		t.Errorf("a part is read as %q %d", layer, nr)
	}
	for _, other := range []string{"photo.jpg", "db.meta", "db_back_2026.meta", "x_back_20261218_160639.meta"} {
		if n, ok := backupmanifest.ParseMeta(other); ok {
			t.Errorf("%s is read as %+v", other, n)
		}
	}
}

// described is a backup as LINSTOR describes it, with fields that Holdfast does not know.
func described(resource, basedOn, volume string) string {
	return `{"rscName":"` + resource + `","nodeName":"n1","startTimestamp":1,"finishTimestamp":2,"basedOn":"` + basedOn + `","somethingNew":{"a":[1]},
	"layerData":{"kind":"drbd","children":[{"kind":"storage","children":[],"rscNameSuffix":"","volumeList":[{"kind":"lvmThin","vlmNr":0,
	"storPoolApi":{"kind":"storPool","storPoolName":"thin","deviceProviderKind":"LVM_THIN"},"usableSize":69632,"snapshotAllocatedSize":55}]}],
	"rscNameSuffix":"","drbdRscDfn":{"rscNameSuffix":"","peerSlots":7,"alStripes":1,"alStripeSize":32,"transportType":"IP","port":null},"nodeId":0,"portCount":1,"peerSlots":7,"flags":128,
	"volumeList":[{"kind":"drbd","vlmNr":0,"drbdVlmDfn":{"rscNameSuffix":"","vlmNr":0}}]},
	"rscDfn":{"props":{"Aux/x":"y"},"flags":0,"vlmDfns":{"0":{"props":{},"flags":2,"size":65536}}},"rsc":{"flags":0,"vlms":{"0":{"flags":0}}},
	"backups":{"0":[{"name":"` + volume + `","finishedTimestamp":2,"node":"n1"}]},"clusterId":"c","snapDfnUuid":"u"}`
}

// TestChain reads what LINSTOR has written, and follows what rests on what.
func TestChain(t *testing.T) {
	full, inc := backupmanifest.Name{Resource: "db", Time: "back_20261218_160639"}, backupmanifest.Name{Resource: "db", Time: "back_20261218_160700"}
	objects, metas := map[string]int64{"photo.jpg": 5}, map[string]backupmanifest.Meta{}
	for n, base := range map[backupmanifest.Name]string{full: "", inc: full.Meta()} {
		m, err := backupmanifest.Parse([]byte(described("db", base, n.Volume("", 0))))
		if err != nil {
			t.Fatal(err)
		}
		objects[n.Meta()], objects[n.Volume("", 0)], metas[n.Meta()] = 1, 100, m
		v, _ := m.Storage(0)
		if !slices.Equal(m.Stack(), []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}) || v.Usable != 69632 || v.Pool.Name != "thin" {
			t.Errorf("read as %v, %+v", m.Stack(), v)
		}
		if again, err := json.Marshal(m); err != nil || !json.Valid(again) {
			t.Errorf("written: %v", err)
		}
	}
	c := backupmanifest.New(objects, metas)
	b, ok := c.Find(inc.ID())
	if !ok || !slices.Equal(c.Others, []string{"photo.jpg"}) {
		t.Fatalf("catalogue = %+v", c)
	}
	if chain, missing := c.Chain(b); missing != "" || len(chain) != 2 || chain[0].ID() != full.ID() {
		t.Errorf("chain = %v, missing %q", chain, missing)
	}
	delete(objects, full.Volume("", 0))
	c = backupmanifest.New(objects, metas)
	if b, _ = c.Find(inc.ID()); c.Restorable(b) == "" {
		t.Error("a backup whose base has lost its data can be restored")
	}
	delete(metas, full.Meta())
	c = backupmanifest.New(objects, metas)
	if b, _ = c.Find(inc.ID()); c.Restorable(b) == "" {
		t.Error("a backup without its base can be restored")
	}
}

// TestNeeding: what rests on a backup is found through those that go, whatever their times say.
func TestNeeding(t *testing.T) {
	metas := map[string]backupmanifest.Meta{}
	base := ""
	for i, at := range []string{"back_20261218_160603", "back_20261218_160602", "back_20261218_160601"} {
		key := backupmanifest.Name{Resource: "db", Time: at}.Meta()
		metas[key], base = backupmanifest.Meta{BasedOn: base, Begun: int64(-i)}, key
	}
	c := backupmanifest.New(nil, metas)
	top, middle, full := &c.Backups[0], &c.Backups[1], &c.Backups[2]
	if got := c.Needing(full, []*backupmanifest.Backup{full, middle}); got != top {
		t.Errorf("the full backup is needed by %+v", got)
	}
	full.Meta.BasedOn = top.Name.Meta()
	if got := c.Needing(full, []*backupmanifest.Backup{full, middle, top}); got != nil {
		t.Errorf("a ring that goes as a whole is needed by %+v", got)
	}
}
