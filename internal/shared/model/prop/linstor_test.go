package prop

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// linstorProperty is a property as LINSTOR defines it.
type linstorProperty struct {
	key, kind, constraint, scale string
	objects                      []string
}

// readLinstorProperties reads the table of LINSTOR's properties.
func readLinstorProperties(t *testing.T) []linstorProperty {
	t.Helper()
	data, err := os.ReadFile("testdata/interface.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var out []linstorProperty
	for line := range strings.Lines(string(data)) {
		if f := strings.Split(strings.TrimRight(line, "\n"), "\t"); len(f) == 6 {
			out = append(out, linstorProperty{
				key:        f[0],
				kind:       f[1],
				constraint: f[2],
				scale:      f[3],
				objects:    strings.Split(f[5], ","),
			})
		}
	}
	if len(out) < 250 {
		t.Fatalf("the table has only %d properties", len(out))
	}
	return out
}

var linstorClasses = map[string][]Class{
	"controller": {Controller}, "node": {Node}, "storagepool-definition": {StoragePoolDefinition},
	"storagepool":         {StoragePool},
	"resource-definition": {ResourceDefinition, ResourceGroup}, "resource": {Resource},
	"volume-definition": {VolumeDefinition, VolumeGroup}, "volume": {Volume},
	"drbd-proxy": {DRBDProxy}, "drbd-proxy-zlib": {DRBDProxyZlib}, "drbd-proxy-lzma": {DRBDProxyLZMA},
	"drbd-proxy-zstd": {DRBDProxyZstd},
	"rsc-conn":        {ResourceConnection}, "node-conn": {NodeConnection},
}

// deviatingKeys lists the keys whose constraint deliberately differs from LINSTOR's: ranges may be lists, the
// names of backing storage may contain dots but no leading dash, and text that represents a boolean must be a
// valid boolean.
var deviatingKeys = []string{
	"TcpPortAutoRange", "MinorNrAutoRange", "SpecStltPortAutoRange", "Autoplacer/MinThinFreeSpace",
	"StorDriver/StorPoolName", "StorDriver/LvmVg", "StorDriver/ThinPool", "StorDriver/ZPool", "StorDriver/ZPoolThin",
	"BackupShipping/AllowForceRestore", "DrbdOptions/auto-rs-discard-granularity",
	"Linstor/Drbd/auto-discard-granularity",
	"Linstor/Drbd/auto-block-size", "Linstor/Drbd/freeze-block-size",
}

func TestCatalogCoversLinstorProperties(t *testing.T) {
	for _, f := range readLinstorProperties(t) {
		for _, object := range f.objects {
			classes := linstorClasses[object]
			if classes == nil {
				t.Errorf("unknown object class %s", object)
			}
			for _, class := range classes {
				p, ok := loadCatalog().byClass[class][f.key]
				switch {
				case !ok:
					t.Errorf("%s: %s is missing", class, f.key)
				case p.ReadOnlyReason != "":
					t.Errorf("%s: %s is read-only", class, f.key)
				default:
					compareConstraint(t, p, f)
				}
			}
		}
	}
}

func compareConstraint(t *testing.T, p *Property, f linstorProperty) {
	t.Helper()
	if p.Help == "" {
		t.Errorf("%s has no help text", f.key)
	}
	if slices.Contains(deviatingKeys, f.key) {
		return
	}
	r := p.Constraint
	if string(r.Kind) != f.kind {
		t.Errorf("%s has kind %s, want %s", f.key, r.Kind, f.kind)
	}
	if got := constraintText(r); got != strings.Trim(f.constraint, "^$") {
		t.Errorf("%s has constraint %s, want %s", f.key, got, f.constraint)
	}
	if f.scale != "" && r.Scale != f.scale[0] {
		t.Errorf("%s has scale %c, want %s", f.key, r.Scale, f.scale)
	}
}

// constraintText formats a constraint in the notation of the table.
func constraintText(r Constraint) string {
	symbols := strings.Join(slices.Sorted(slices.Values(r.Symbols)), "|")
	switch r.Kind {
	case KindPattern:
		return strings.Trim(r.Pattern, "^$")
	case KindFloat:
		return fmt.Sprintf("0.0..%.1f", r.MaxFloat)
	case KindRange:
		return strconv.FormatInt(r.Min, 10) + ".." + strconv.FormatInt(r.Max, 10)
	case KindNumberOrSymbols:
		return strconv.FormatInt(r.Min, 10) + ".." + strconv.FormatInt(r.Max, 10) + "|" + symbols
	case KindSymbol:
		return symbols
	case KindText, KindInteger, KindTrueFalse, KindYesNo:
	}
	return ""
}
