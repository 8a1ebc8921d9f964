package backupmanifest_test

import (
	"encoding/json"
	"slices"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
)

func TestNames(t *testing.T) {
	for _, c := range []struct {
		name         backupmanifest.Name
		meta, volume string
	}{
		{backupmanifest.Name{
			Resource: "db",
			Time:     "back_20261218_160639",
		}, "db_back_20261218_160639.meta", "db_00000_back_20261218_160639"},
		{backupmanifest.Name{
			Resource: "a_b-c",
			Time:     "back_20261218_160639",
			Suffix:   "-west",
		}, "a_b-c_back_20261218_160639-west.meta", "a_b-c_00000_back_20261218_160639-west"},
		{backupmanifest.Name{
			Resource: "db",
			Time:     "back_20261218_160639",
			Snapshot: "by.hand",
		}, "db_back_20261218_160639^by.hand.meta", "db_00000_back_20261218_160639^by.hand"},
		{backupmanifest.Name{
			Resource: "my_back_20200101_000000",
			Time:     "back_20261218_160639",
		}, "my_back_20200101_000000_back_20261218_160639.meta", "my_back_20200101_000000_00000_back_20261218_160639"},
	} {
		if c.name.ManifestKey() != c.meta || c.name.VolumeKey("", 0) != c.volume {
			t.Errorf("%+v is formatted as %s and %s", c.name, c.name.ManifestKey(), c.name.VolumeKey("", 0))
		}
		if got, ok := backupmanifest.ParseManifestKey(c.meta); !ok || got != c.name {
			t.Errorf("%s is parsed as %+v", c.meta, got)
		}
		got, layer, nr, ok := backupmanifest.ParseVolumeKey(c.volume)
		firstDataVolume := layer == "" && nr == 0
		if !ok || got != c.name || !firstDataVolume {
			t.Errorf("%s is parsed as %+v %q %d", c.volume, got, layer, nr)
		}
	}
	if _, layer, nr, ok := backupmanifest.ParseVolumeKey("db.meta_00003_back_20261218_160639"); !ok ||
		layer != ".meta" || nr != 3 {
		t.Errorf("an auxiliary device is parsed as %q %d", layer, nr)
	}
	for _, other := range []string{"photo.jpg", "db.meta", "db_back_2026.meta", "x_back_20261218_160639.meta"} {
		if n, ok := backupmanifest.ParseManifestKey(other); ok {
			t.Errorf("%s is parsed as %+v", other, n)
		}
	}
}

// linstorManifest returns a manifest as LINSTOR writes it, including fields that Holdfast does not know.
func linstorManifest(resource, basedOn, volume string) string {
	return `{"rscName":"` + resource + `","nodeName":"n1","startTimestamp":1,"finishTimestamp":2,"basedOn":"` + basedOn + `","somethingNew":{"a":[1]},
	"layerData":{"kind":"drbd","children":[{"kind":"storage","children":[],"rscNameSuffix":"","volumeList":[{"kind":"lvmThin","vlmNr":0,
	"storPoolApi":{"kind":"storPool","storPoolName":"thin","deviceProviderKind":"LVM_THIN"},"usableSize":69632,"snapshotAllocatedSize":55}]}],
	"rscNameSuffix":"","drbdRscDfn":{"rscNameSuffix":"","peerSlots":7,"alStripes":1,"alStripeSize":32,"transportType":"IP","port":null},"nodeId":0,"portCount":1,"peerSlots":7,"flags":128,
	"volumeList":[{"kind":"drbd","vlmNr":0,"drbdVlmDfn":{"rscNameSuffix":"","vlmNr":0}}]},
	"rscDfn":{"props":{"Aux/x":"y"},"flags":0,"vlmDfns":{"0":{"props":{},"flags":2,"size":65536}}},"rsc":{"flags":0,"vlms":{"0":{"flags":0}}},
	"backups":{"0":[{"name":"` + volume + `","finishedTimestamp":2,"node":"n1"}]},"clusterId":"c","snapDfnUuid":"u"}`
}

// TestChain parses manifests written by LINSTOR and follows the chain of incrementals.
func TestChain(t *testing.T) {
	full, inc := backupmanifest.Name{
		Resource: "db",
		Time:     "back_20261218_160639",
	}, backupmanifest.Name{Resource: "db", Time: "back_20261218_160700"}
	objects, manifests := map[string]int64{"photo.jpg": 5}, map[string]backupmanifest.Manifest{}
	for n, base := range map[backupmanifest.Name]string{full: "", inc: full.ManifestKey()} {
		m, err := backupmanifest.Parse([]byte(linstorManifest("db", base, n.VolumeKey("", 0))))
		if err != nil {
			t.Fatal(err)
		}
		objects[n.ManifestKey()], objects[n.VolumeKey("", 0)], manifests[n.ManifestKey()] = 1, 100, m
		v, _ := m.StorageVolume(0)
		if !slices.Equal(m.Stack(), []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}) || v.Usable != 69632 ||
			v.Pool.Name != "thin" {
			t.Errorf("parsed as %v, %+v", m.Stack(), v)
		}
		if encoded, err := json.Marshal(m); err != nil || !json.Valid(encoded) {
			t.Errorf("cannot marshal the manifest: %v", err)
		}
	}
	c := backupmanifest.New(objects, manifests)
	b, ok := c.Find(inc.ID())
	if !ok || !slices.Equal(c.OtherKeys, []string{"photo.jpg"}) {
		t.Fatalf("catalog = %+v", c)
	}
	if chain, missing := c.Chain(b); missing != "" || len(chain) != 2 || chain[0].ID() != full.ID() {
		t.Errorf("chain = %v, missing %q", chain, missing)
	}
	delete(objects, full.VolumeKey("", 0))
	c = backupmanifest.New(objects, manifests)
	if b, _ = c.Find(inc.ID()); c.RestoreProblem(b) == "" {
		t.Error("a backup whose base has lost its data is reported as restorable")
	}
	delete(manifests, full.ManifestKey())
	c = backupmanifest.New(objects, manifests)
	if b, _ = c.Find(inc.ID()); c.RestoreProblem(b) == "" {
		t.Error("a backup without its base is reported as restorable")
	}
}

// A dependent backup is found through the backups being deleted, regardless of their timestamps.
func TestSurvivingDependent(t *testing.T) {
	manifests := map[string]backupmanifest.Manifest{}
	base := ""
	for i, at := range []string{"back_20261218_160603", "back_20261218_160602", "back_20261218_160601"} {
		key := backupmanifest.Name{Resource: "db", Time: at}.ManifestKey()
		manifests[key], base = backupmanifest.Manifest{BasedOn: base, Started: int64(-i)}, key
	}
	c := backupmanifest.New(nil, manifests)
	top, middle, full := &c.Backups[0], &c.Backups[1], &c.Backups[2]
	if got := c.SurvivingDependent(full, []*backupmanifest.Backup{full, middle}); got != top {
		t.Errorf("the full backup is needed by %+v", got)
	}
	full.Manifest.BasedOn = top.ManifestKey()
	if got := c.SurvivingDependent(full, []*backupmanifest.Backup{full, middle, top}); got != nil {
		t.Errorf("a cycle that is deleted entirely is needed by %+v", got)
	}
}
