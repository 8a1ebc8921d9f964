package prop

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// passThroughNamespaces lists the namespaces whose keys take effect although the code does not name them
// individually.
var passThroughNamespaces = []string{
	// Read by users and by clients such as CSI drivers.
	"Aux/",
	// Written to DRBD's configuration.
	"DrbdOptions/Disk/", "DrbdOptions/Handlers/", "DrbdOptions/Net/", "DrbdOptions/PeerDevice/",
	"DrbdOptions/Resource/", "DrbdOptions/Proxy/", "DrbdOptions/ProxyCompression/",
}

func allEntries() []Property { return slices.Concat(append(tables(), namespaceTable())...) }

// TestNoPropertyIsIgnored fails if a property can be set but is never read and causes no warning.
func TestNoPropertyIsIgnored(t *testing.T) {
	files := productLiterals(t)
	for _, p := range allEntries() {
		declared := p.NoEffect != "" || p.RejectReason != "" || p.ReadOnlyReason != ""
		passed := slices.ContainsFunc(passThroughNamespaces, func(ns string) bool {
			return strings.HasPrefix(p.Key, ns)
		})
		stored := cmp.Or(p.ReplacedBy, p.Key)
		if !declared && !passed && !slices.ContainsFunc(files, func(f literals) bool { return f.containsKey(stored) }) {
			t.Errorf("no code reads %s: implement it, set NoEffect, or add it to passThroughNamespaces", p.Key)
		}
	}
}

func TestPropertiesWithoutEffectWarn(t *testing.T) {
	for key, value := range map[string]string{
		"ExtCmd/KillTimeout": "1", "StorDriver/DMStats": "true", "NetCom/Plain/Port": "1",
		"Autoplacer/Weights/Misspelled": "1",
	} {
		next, changes, f := Modify(Controller, nil, map[string]string{key: value}, nil, nil)
		if f != nil || len(next) != 1 {
			t.Fatalf("%s is not stored: %v", key, f)
		}
		if rc := changes[0].RC(); !rc.RetCode.IsWarning() || !strings.Contains(rc.Correction, "no effect") {
			t.Errorf("setting %s returns %+v, want a warning", key, rc)
		}
	}
	_, changes, _ := Modify(Controller, nil, map[string]string{"Autoplacer/Weights/MaxFreeSpace": "2"}, nil, nil)
	if len(changes) != 1 || changes[0].Op != Set {
		t.Errorf("setting an effective weight returns %+v, want no warning", changes)
	}
	for _, p := range allEntries() {
		if p.NoEffect != "" && !strings.HasPrefix(p.NoEffect, "It has no effect") {
			t.Errorf("the warning of %s does not say that it has no effect", p.Key)
		}
	}
}

// literals is the set of string literals in one file.
type literals map[string]bool

// containsKey reports whether the file contains the key, either in full or split into namespace and last
// element.
func (l literals) containsKey(key string) bool {
	i := strings.LastIndexByte(key, '/') + 1
	return l[key] || (l[key[:i]] && l[key[i:]])
}

// productLiterals returns the string literals of the controller and the satellite. It skips packages that
// only set, display or copy properties.
func productLiterals(t *testing.T) (files []literals) {
	t.Helper()
	skipped := []string{"adopt", "cli", "sim", "testdata", "webui"}
	err := filepath.WalkDir("../../..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(skipped, d.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err == nil {
			files = append(files, literalsOf(f))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func literalsOf(f *ast.File) literals {
	out := literals{}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			// The catalog's tables do not count as uses, but its exported constants do.
			return f.Name.Name != "prop"
		case *ast.BasicLit:
			if text, err := strconv.Unquote(n.Value); err == nil {
				out[text] = true
			}
		}
		return true
	})
	return out
}
