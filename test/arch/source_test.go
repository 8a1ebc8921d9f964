package arch_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	root   = "../.."
	module = "github.com/holdfast-storage/holdfast"
)

// goPackage is a package as printed by "go list".
type goPackage struct {
	ImportPath string
	Imports    []string
	Deps       []string
	Standard   bool
}

// name returns the package's path within the module.
func (l goPackage) name() string { return strings.TrimPrefix(l.ImportPath, module+"/") }

func inModule(importPath string) bool { return strings.HasPrefix(importPath, module+"/") }

var goList = sync.OnceValues(func() ([]goPackage, error) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Imports,Deps,Standard", "-deps", "./...")
	cmd.Dir = root
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, stderr.String())
	}
	var all []goPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var l goPackage
		if err := dec.Decode(&l); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("read go list: %w", err)
		}
		all = append(all, l)
	}
})

// packages returns the packages of this module.
func packages(t *testing.T) []goPackage {
	t.Helper()
	all, err := goList()
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(slices.Clone(all), func(l goPackage) bool { return !inModule(l.ImportPath) })
}

// source is one parsed Go file.
type source struct {
	// path is relative to the repository root, and dir is its directory.
	path, dir string
	test      bool
	file      *ast.File
	fset      *token.FileSet
	lines     int
}

func (s source) line(n ast.Node) int { return s.fset.Position(n.Pos()).Line }

var parseSources = sync.OnceValues(func() ([]source, error) {
	names, err := projectFiles()
	if err != nil {
		return nil, err
	}
	var all []source
	fset := token.NewFileSet()
	for _, name := range names {
		if !strings.HasSuffix(name, ".go") || strings.Contains(name, "testdata/") {
			continue
		}
		data, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return nil, err
		}
		f, err := parser.ParseFile(fset, name, data, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		if ast.IsGenerated(f) {
			continue
		}
		all = append(all, source{path: name, dir: path.Dir(name), test: strings.HasSuffix(name, "_test.go"),
			file: f, fset: fset, lines: bytes.Count(data, []byte("\n"))})
	}
	return all, nil
})

func sources(t *testing.T) []source {
	t.Helper()
	all, err := parseSources()
	if err != nil {
		t.Fatal(err)
	}
	if len(all) == 0 {
		t.Fatal("no Go file was found, so nothing would be checked")
	}
	return all
}

// projectFiles returns all files that git does not ignore. Outside a git checkout, it returns all files except
// hidden directories and build output.
var projectFiles = sync.OnceValues(func() ([]string, error) {
	cmd := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	cmd.Dir = root
	out, err := cmd.Output()
	if err != nil {
		return walkProject()
	}
	var names []string
	for name := range strings.SplitSeq(strings.TrimSuffix(string(out), "\x00"), "\x00") {
		// Skip files that were deleted but are still in the index.
		if _, err := os.Stat(filepath.Join(root, name)); err == nil {
			names = append(names, name)
		}
	}
	return names, nil
})

func walkProject() (names []string, err error) {
	err = fs.WalkDir(os.DirFS(root), ".", func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && isIgnoredDir(p):
			return fs.SkipDir
		case d.Type().IsRegular():
			names = append(names, p)
		}
		return nil
	})
	return names, err
}

// matches reports whether a package or directory matches one of the patterns. "a/b" matches itself, "a/b/..."
// also matches everything below it, and "*" stands for one element of the path.
func matches(name string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		p, includesBelow := strings.CutSuffix(p, "/...")
		elements := strings.Split(name, "/")
		if includesBelow {
			elements = elements[:min(len(elements), strings.Count(p, "/")+1)]
		}
		isMatch, _ := path.Match(p, strings.Join(elements, "/"))
		return isMatch
	})
}

func isIgnoredDir(dir string) bool {
	hidden := dir != "." && strings.HasPrefix(path.Base(dir), ".")
	return slices.Contains([]string{"bin", "dist"}, dir) || (hidden && dir != ".ci")
}
