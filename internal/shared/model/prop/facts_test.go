package prop

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// fact is a property as users of LINSTOR know it.
type fact struct {
	key, kind, rule, scale string
	objects                []string
}

// readFacts reads the table of them.
func readFacts(t *testing.T) []fact {
	t.Helper()
	data, err := os.ReadFile("testdata/interface.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var out []fact
	for line := range strings.Lines(string(data)) {
		if f := strings.Split(strings.TrimRight(line, "\n"), "\t"); len(f) == 6 {
			out = append(out, fact{key: f[0], kind: f[1], rule: f[2], scale: f[3], objects: strings.Split(f[5], ",")})
		}
	}
	if len(out) < 250 {
		t.Fatalf("the table has %d properties", len(out))
	}
	return out
}

var factClasses = map[string][]Class{
	"controller": {Controller}, "node": {Node}, "storagepool-definition": {StoragePoolDefinition}, "storagepool": {StoragePool},
	"resource-definition": {ResourceDefinition, ResourceGroup}, "resource": {Resource},
	"volume-definition": {VolumeDefinition, VolumeGroup}, "volume": {Volume},
	"drbd-proxy": {DRBDProxy}, "drbd-proxy-zlib": {DRBDProxyZlib}, "drbd-proxy-lzma": {DRBDProxyLZMA}, "drbd-proxy-zstd": {DRBDProxyZstd},
	"rsc-conn": {ResourceConnection}, "node-conn": {NodeConnection},
}

// ownRules are the keys whose rule is our own on purpose: ranges may be lists, pool
// backings may have dots but no leading dash, and text that stands for a truth must
// be one.
var ownRules = []string{
	"TcpPortAutoRange", "MinorNrAutoRange", "SpecStltPortAutoRange", "Autoplacer/MinThinFreeSpace",
	"StorDriver/StorPoolName", "StorDriver/LvmVg", "StorDriver/ThinPool", "StorDriver/ZPool", "StorDriver/ZPoolThin",
	"BackupShipping/AllowForceRestore", "DrbdOptions/auto-rs-discard-granularity", "Linstor/Drbd/auto-discard-granularity",
	"Linstor/Drbd/auto-block-size", "Linstor/Drbd/freeze-block-size",
}

func TestCatalogueCoversTheInterface(t *testing.T) {
	for _, f := range readFacts(t) {
		for _, object := range f.objects {
			classes := factClasses[object]
			if classes == nil {
				t.Errorf("object %s is not known", object)
			}
			for _, class := range classes {
				p, ok := index().byClass[class][f.key]
				switch {
				case !ok:
					t.Errorf("%s: %s is missing", class, f.key)
				case p.ReadOnly != "":
					t.Errorf("%s: %s cannot be set", class, f.key)
				default:
					compareRule(t, p, f)
				}
			}
		}
	}
}

func compareRule(t *testing.T, p *Property, f fact) {
	t.Helper()
	if p.Help == "" {
		t.Errorf("%s has no help", f.key)
	}
	if slices.Contains(ownRules, f.key) {
		return
	}
	r := p.Rule
	if string(r.Kind) != f.kind {
		t.Errorf("%s is a %s, want %s", f.key, r.Kind, f.kind)
	}
	if got := ruleText(r); got != strings.Trim(f.rule, "^$") {
		t.Errorf("%s takes %s, want %s", f.key, got, f.rule)
	}
	if f.scale != "" && r.Scale != f.scale[0] {
		t.Errorf("%s counts in %c, want %s", f.key, r.Scale, f.scale)
	}
}

// ruleText writes a rule as the table has it.
func ruleText(r Rule) string {
	symbols := strings.Join(slices.Sorted(slices.Values(r.Symbols)), "|")
	switch r.Kind {
	case KindPattern:
		return strings.Trim(r.Pattern, "^$")
	case KindFraction:
		return fmt.Sprintf("0.0..%.1f", r.MaxFraction)
	case KindRange:
		return strconv.FormatInt(r.Min, 10) + ".." + strconv.FormatInt(r.Max, 10)
	case KindNumberOrSymbols:
		return strconv.FormatInt(r.Min, 10) + ".." + strconv.FormatInt(r.Max, 10) + "|" + symbols
	case KindSymbol:
		return symbols
	case KindText, KindWhole, KindTrueFalse, KindYesNo:
	}
	return ""
}
