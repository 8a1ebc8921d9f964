package capability_test

import (
	"slices"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// TestCatalogEntries checks that every entry is complete and consistent.
func TestCatalogEntries(t *testing.T) {
	cliNames := map[string]bool{}
	for _, p := range capability.Pools(0) {
		resolves := capability.ByCLIName(p.CLIName).Kind == p.Kind && capability.Of(p.Kind).CLIName == p.CLIName
		if p.CLIName == "" || cliNames[p.CLIName] || !resolves {
			t.Errorf("%s has a missing, duplicate or unresolvable CLI name '%s'", p.Kind, p.CLIName)
		}
		cliNames[p.CLIName] = true
		incomplete := (p.Backing.Help == "" && p.NodeType == "") || len(p.Families) == 0
		if p.Has(capability.Implemented) && !p.Has(capability.Diskless) && incomplete {
			t.Errorf("the entry of %s is incomplete: %+v", p.Kind, p)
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
		valid   bool
	}{
		{v1.ProviderKindLvm, "vg", true}, {v1.ProviderKindLvm, "vg/pool", false}, {v1.ProviderKindLvm, "-vg", false},
		{v1.ProviderKindLvm, "v g", false},
		{v1.ProviderKindLvmThin, "vg/pool", true}, {v1.ProviderKindLvmThin, "vg", false},
		{v1.ProviderKindLvmThin, "a/b/c", false},
		{v1.ProviderKindZfs, "tank", true}, {v1.ProviderKindZfsThin, "tank/a/b", true},
		{v1.ProviderKindFile, "/srv", true}, {v1.ProviderKindFileThin, "srv", false},
		{v1.ProviderKindDiskless, "", true},
	} {
		if problem := capability.Of(c.kind).CheckBacking(c.backing); (problem == "") != c.valid {
			t.Errorf("%s with backing '%s': unexpected result '%s'", c.kind, c.backing, problem)
		}
	}
	if file := capability.Of(v1.ProviderKindFile); !file.SameBacking("/srv/a", "/srv//a/") ||
		file.SameBacking("/srv/a", "/srv/b") {
		t.Error("SameBacking does not compare directories by their cleaned paths")
	}
}

func TestNames(t *testing.T) {
	if got := capability.Names(capability.Implemented | capability.CreatableOnDevices); got !=
		"LVM, LVM_THIN, ZFS or ZFS_THIN" {
		t.Error(got)
	}
	if got := capability.HeadersKiB([]v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks,
		v1.LayerTypeStorage}); got != 16<<10 {
		t.Error(got)
	}
	if !slices.ContainsFunc(capability.Layers(), capability.Layer.IsCache) {
		t.Error("no layer is a cache")
	}
}

func TestFamilies(t *testing.T) {
	canMix := func(a, b v1.ProviderKind, mixed bool) bool {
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
		{v1.ProviderKindStorageSpacesThin, zfs, true, true}, {v1.ProviderKindStorageSpaces, file, false, false},
		{"NEW", "NEW", false, false},
	}
	for _, tt := range tests {
		if canMix(tt.a, tt.b, false) != tt.always || canMix(tt.b, tt.a, true) != tt.mixed {
			t.Errorf("wrong mixing result for %s and %s", tt.a, tt.b)
		}
	}
}
