package prop

import (
	"slices"
	"strings"
	"testing"
)

func TestTablesAreConsistent(t *testing.T) {
	seen := map[Class]map[string]bool{}
	for _, table := range tables() {
		for _, p := range table {
			if p.Help == "" || p.in == 0 {
				t.Errorf("%s has no help text or no class", p.Key)
			}
			if got, f := NormalizeKey(p.Key); f != nil || got != p.Key {
				t.Errorf("key %s is not normalized", p.Key)
			}
			for _, c := range p.Classes() {
				if seen[c] == nil {
					seen[c] = map[string]bool{}
				}
				if seen[c][p.Key] {
					t.Errorf("%s is defined twice for %s", p.Key, c)
				}
				seen[c][p.Key] = true
			}
		}
	}
}

func TestDefaultsAreValidValues(t *testing.T) {
	descriptiveDefaults := []string{"unlimited", "64 for pmem, 65536 for ssd", "thread count",
		"place count of the resource group",
		"user of the satellite, or 'nobody' if a group is given", "group of the owner"}
	for _, class := range Classes() {
		for _, p := range List(class) {
			if p.Default == "" || slices.Contains(descriptiveDefaults, p.Default) ||
				strings.HasSuffix(p.Key, "/discard-granularity") {
				continue
			}
			if normalized, problem := p.Constraint.accept(p.Default); problem != "" || normalized != p.Default {
				t.Errorf("%s: default %s is normalized to %q, problem: %s", p.Key, p.Default, normalized, problem)
			}
		}
	}
}

func TestGroupsAcceptDefinitionProperties(t *testing.T) {
	for _, pair := range [][2]Class{{ResourceDefinition, ResourceGroup}, {VolumeDefinition, VolumeGroup}} {
		// Quotas apply only to the group itself.
		isQuota := func(key string) bool { return strings.HasPrefix(key, "Quota/") }
		// A finding about the data of one resource is not a setting.
		settings := slices.DeleteFunc(Keys(pair[0]), func(key string) bool { return key == KeySuspectData })
		if !slices.Equal(settings, slices.DeleteFunc(Keys(pair[1]), isQuota)) {
			t.Errorf("%s and %s accept different keys", pair[0], pair[1])
		}
	}
}

func TestClassBits(t *testing.T) {
	want := map[Class]classSet{Controller: ctrl, Node: node, StoragePool: pool, StoragePoolDefinition: poolDef,
		ResourceGroup: group,
		VolumeGroup:   volGroup, ResourceDefinition: rscDef, VolumeDefinition: volDef, Resource: res,
		Volume:         replicaVol,
		NodeConnection: nodeConn, ResourceConnection: rscConn, Snapshot: snap, DRBDProxy: proxy, DRBDProxyLZ4: proxyLZ4,
		DRBDProxyLZMA: proxyLZMA, DRBDProxyZlib: proxyZlib, DRBDProxyZstd: proxyZstd}
	for _, c := range Classes() {
		if c.bit() != want[c] {
			t.Errorf("%s has bit %b", c, c.bit())
		}
		if c.DisplayName() == "" {
			t.Errorf("%s has no display name", c)
		}
	}
	if Class("OTHER").bit() != 0 {
		t.Error("an unknown class has a bit")
	}
}

func TestInfos(t *testing.T) {
	infos := Infos(VolumeDefinition)
	got := infos["DrbdOptions/Disk/disk-timeout"]
	constraintMatches := got.PropType == "range" && got.Value == "(0 - 6000)"
	defaultMatches := got.Dflt == "0" && got.Unit == "1/10 seconds"
	if !constraintMatches || !defaultMatches || got.Info == "" {
		t.Errorf("disk-timeout is %+v", got)
	}
	if got := infos["StorDriver/LvcreateType"].Value; got !=
		"(?:linear|lz4|lzma|mirror|raid0|raid1|raid10|raid4|raid5|raid6|striped)" {
		t.Errorf("LvcreateType is %s", got)
	}
	if _, ok := Infos(Node)["NodeUname"]; ok {
		t.Error("Infos lists a read-only key")
	}
	if got := Infos(Controller)["ExtCmd/KillTimeout"].Info; !strings.HasPrefix(got, "It has no effect") {
		t.Errorf("ExtCmd/KillTimeout is %s", got)
	}
}
