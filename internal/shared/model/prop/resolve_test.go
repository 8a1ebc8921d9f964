package prop

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func level(c Class, n string, kv ...string) Level {
	l := Level{Class: c, Name: n, Props: map[string]string{}}
	for i := 0; i < len(kv); i += 2 {
		l.Props[kv[i]] = kv[i+1]
	}
	return l
}

func TestResolve(t *testing.T) {
	const key = "DrbdOptions/Resource/quorum"
	s := Scope{
		ResourceDefinition: level(ResourceDefinition, "web", key, "off"),
		Controller:         level(Controller, "", key, "majority"),
		ResourceGroup:      level(ResourceGroup, "fast"),
	}
	got, ok := Resolve(key, s.ResourceOptions()...)
	want := Effective{Setting: Setting{"off", s.ResourceDefinition}, Overridden: []Setting{{"majority", s.Controller}}}
	if d := cmp.Diff(want, got); !ok || d != "" {
		t.Error(ok, d)
	}
	if _, ok := Resolve("other", s.ResourceOptions()...); ok {
		t.Error("Resolve found a key that is not set")
	}
}

func TestPrecedence(t *testing.T) {
	names := func(levels []Level) (out string) {
		for _, l := range levels {
			out += l.Name + " "
		}
		return out
	}
	s := Scope{
		Volume:             Level{Name: "V"},
		Resource:           Level{Name: "R"},
		VolumeDefinition:   Level{Name: "VD"},
		VolumeGroup:        Level{Name: "VG"},
		ResourceDefinition: Level{Name: "RD"},
		ResourceGroup:      Level{Name: "RG"},
		Pools:              []Level{{Name: "SP"}},
		PoolDefinition:     Level{Name: "SPD"},
		Node:               Level{Name: "N"},
		NodeConnection:     Level{Name: "NC"},
		ResourceConnection: Level{Name: "RC"},
		Controller:         Level{Name: "C"},
	}
	for _, tt := range []struct {
		got  []Level
		want string
	}{
		{s.DiskOptions(), "V R VD VG RD RG N C "},
		{s.ResourceOptions(), "R RD RG N C "},
		{s.ConnectionOptions(), "RC RD NC RG C "},
		{s.PathOptions(), "RC NC "},
		{s.DefinitionOptions(), "RD RG C "},
		{s.VolumeDefinitionOptions(), "VD VG RD RG C "},
		{s.BlockSizeOptions(), "VD RD VG RG C "},
		{s.AutoDiskfulOptions(), "R N RD RG C "},
		{s.PoolOptions(), "SP SPD N C "},
		{s.PoolAndResourceOptions(), "SP R RD RG N C "},
		{s.NVMeInterfaceOptions(), "R SP N C "},
		{s.StorageOptions(), "V R VD RD VG RG "},
		{s.PeerVolumeOptions(&Scope{Volume: Level{Name: "peer"}}), "V peer VD VG "},
		{s.PoolPrecedence(), "V R VD RD VG RG N "},
		{s.NodeOptions(), "N C "},
	} {
		if got := names(tt.got); got != tt.want {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}

func TestBoolAndInt(t *testing.T) {
	levels := []Level{level(Node, "n", "a", "No", "b", "maybe", "c", "7"),
		level(Controller, "", "a", "true", "d", "TRUE")}
	if Bool("a", true, levels...) || !Bool("d", false, levels...) {
		t.Error("Bool did not return the effective value")
	}
	if !Bool("b", true, levels...) || Bool("e", false, levels...) {
		t.Error("Bool did not return the fallback")
	}
	if Int("c", 1, levels...) != 7 || Int("b", 1, levels...) != 1 || Int("e", 2, levels...) != 2 {
		t.Error("Int returned a wrong value")
	}
}

// TestResolvePrefersFirstLevel checks that the first level with the key provides the effective value, and
// that the other levels with the key are reported as overridden, in order.
func TestResolvePrefersFirstLevel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var levels []Level
		for i := range rapid.IntRange(0, 6).Draw(t, "levels") {
			l := Level{Name: fmt.Sprint(i)}
			l.Props = rapid.MapOfN(rapid.SampledFrom([]string{"n/a", "n/b", "m/c"}),
				rapid.SampledFrom([]string{"", "1", "2"}), 0, 3).Draw(t, "props")
			levels = append(levels, l)
		}
		all := Merge([]string{"n/"}, levels...)
		for _, key := range []string{"n/a", "n/b", "m/c"} {
			var want []Setting
			for _, l := range levels {
				if v, ok := l.Props[key]; ok {
					want = append(want, Setting{Value: v, Level: l})
				}
			}
			got, ok := Resolve(key, levels...)
			v, okGet := Get(key, levels...)
			if ok != (len(want) > 0) || okGet != ok || v != got.Value {
				t.Fatal("Resolve and Get disagree")
			}
			if merged, listed := all[key]; listed != (ok && key != "m/c") || (listed && merged != v) {
				t.Fatal("Merge and Get disagree")
			}
			if !ok {
				continue
			}
			if d := cmp.Diff(want, append([]Setting{got.Setting}, got.Overridden...)); d != "" {
				t.Fatal(d)
			}
		}
	})
}

func TestResolveMissDoesNotAllocate(t *testing.T) {
	levels := []Level{level(Node, "n", "a", "1"), level(Controller, "")}
	if n := testing.AllocsPerRun(100, func() { Resolve("DrbdOptions/none", levels...) }); n != 0 {
		t.Errorf("got %g allocations, want 0", n)
	}
}
