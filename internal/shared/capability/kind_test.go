package capability_test

import (
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Whatever satellites can drive is described well enough for all who ask.
func TestRows(t *testing.T) {
	words := map[string]bool{}
	for _, p := range capability.Pools(0) {
		if p.Word == "" || words[p.Word] || capability.Named(p.Word).Kind != p.Kind || capability.Of(p.Kind).Word != p.Word {
			t.Errorf("%s is not found by its word '%s'", p.Kind, p.Word)
		}
		words[p.Word] = true
		if p.Has(capability.Driven) && !p.Has(capability.Diskless) && (p.Backing.Help == "" && p.NodeType == "" || len(p.Families) == 0) {
			t.Errorf("%s is not described: %+v", p.Kind, p)
		}
	}
	suffixes := map[string]bool{}
	for _, l := range capability.Layers() {
		for _, below := range l.Below {
			if _, known := capability.LayerOf(below); !known || below == l.Type {
				t.Errorf("%s cannot be below %s", below, l.Type)
			}
		}
		for _, p := range l.Parts {
			if suffixes[p.Suffix] {
				t.Errorf("two parts have the suffix %s", p.Suffix)
			}
			suffixes[p.Suffix] = true
		}
	}
}

func TestBacking(t *testing.T) {
	for _, c := range []struct {
		kind    v1.ProviderKind
		backing string
		good    bool
	}{
		{v1.ProviderKindLvm, "vg", true}, {v1.ProviderKindLvm, "vg/pool", false}, {v1.ProviderKindLvm, "-vg", false}, {v1.ProviderKindLvm, "v g", false},
		{v1.ProviderKindLvmThin, "vg/pool", true}, {v1.ProviderKindLvmThin, "vg", false}, {v1.ProviderKindLvmThin, "a/b/c", false},
		{v1.ProviderKindZfs, "tank", true}, {v1.ProviderKindZfsThin, "tank/a/b", true},
		{v1.ProviderKindFile, "/srv", true}, {v1.ProviderKindFileThin, "srv", false}, {v1.ProviderKindDiskless, "", true},
	} {
		if why := capability.Of(c.kind).Wrong(c.backing); (why == "") != c.good {
			t.Errorf("%s of '%s': %s", c.kind, c.backing, why)
		}
	}
	if file := capability.Of(v1.ProviderKindFile); !file.Same("/srv/a", "/srv//a/") || file.Same("/srv/a", "/srv/b") {
		t.Error("the same directory in another spelling is not the same storage")
	}
}

func TestNames(t *testing.T) {
	if got := capability.Names(capability.Driven | capability.OnDevices); got != "LVM, LVM_THIN, ZFS or ZFS_THIN" {
		t.Error(got)
	}
	if got := capability.HeadersKiB([]v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}); got != 16<<10 {
		t.Error(got)
	}
	if !slices.ContainsFunc(capability.Layers(), capability.Layer.Caches) {
		t.Error("no layer is a cache")
	}
}

func TestFamilies(t *testing.T) {
	mix := func(a, b v1.ProviderKind, mixed bool) bool {
		return capability.FamiliesOf(a, mixed)&capability.FamiliesOf(b, mixed) != 0
	}
	const lvm, thin, zfs, zt = v1.ProviderKindLvm, v1.ProviderKindLvmThin, v1.ProviderKindZfs, v1.ProviderKindZfsThin
	const file, ft, none = v1.ProviderKindFile, v1.ProviderKindFileThin, v1.ProviderKindDiskless
	tests := []struct {
		a, b          v1.ProviderKind
		always, mixed bool
	}{
		{lvm, lvm, true, true}, {thin, thin, true, true}, {zfs, zt, true, true}, {file, ft, true, true},
		{lvm, thin, false, true}, {lvm, zfs, false, true}, {thin, zt, false, true}, {lvm, file, false, false},
		{none, lvm, true, true}, {none, file, true, true}, {v1.ProviderKindStorageSpaces, lvm, true, true},
		{v1.ProviderKindStorageSpacesThin, zfs, true, true}, {v1.ProviderKindStorageSpaces, file, false, false}, {"NEW", "NEW", false, false},
	}
	for _, tt := range tests {
		if mix(tt.a, tt.b, false) != tt.always || mix(tt.b, tt.a, true) != tt.mixed {
			t.Errorf("%s and %s", tt.a, tt.b)
		}
	}
}
