package reference

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// parseFiles parses the files that match a pattern below the repository's root, except tests.
func parseFiles(t *testing.T, pattern string) (files []*ast.File) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	return files
}

// apiTypes holds the declarations of package api/v1. They are read from the source, which has the comments.
type apiTypes struct {
	specs     map[string]*ast.TypeSpec
	constants []*ast.ValueSpec
}

func loadAPITypes(t *testing.T) apiTypes {
	t.Helper()
	out := apiTypes{specs: map[string]*ast.TypeSpec{}}
	for _, f := range parseFiles(t, "api/v1/*.go") {
		for _, decl := range f.Decls {
			if g, ok := decl.(*ast.GenDecl); ok {
				out.add(g)
			}
		}
	}
	return out
}

func (a *apiTypes) add(g *ast.GenDecl) {
	for _, spec := range g.Specs {
		switch s := spec.(type) {
		case *ast.TypeSpec:
			if s.Doc == nil {
				s.Doc = g.Doc
			}
			a.specs[s.Name.Name] = s
		case *ast.ValueSpec:
			a.constants = append(a.constants, s)
		}
	}
}

// commentText returns comments as a single line.
func commentText(groups ...*ast.CommentGroup) string {
	var words []string
	for _, g := range groups {
		words = append(words, strings.Fields(g.Text())...)
	}
	return strings.Join(words, " ")
}

// stringValue returns the value of a string literal, or "" for any other expression.
func stringValue(e ast.Expr) string {
	if lit, ok := e.(*ast.BasicLit); ok && lit != nil {
		text, _ := strconv.Unquote(lit.Value)
		return text
	}
	return ""
}

// jsonTag returns the name in a field's JSON tag, and whether an empty value is omitted.
func jsonTag(f *ast.Field) (name string, omitted bool) {
	name, options, _ := strings.Cut(reflect.StructTag(stringValue(f.Tag)).Get("json"), ",")
	return name, strings.Contains(options, "omit")
}
