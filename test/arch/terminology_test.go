package arch_test

import (
	"go/ast"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/tools"
)

const (
	glossaryPath   = "docs/glossary.md"
	retiredHeading = "## Retired terms"
)

// retiredTerms reads the table of retired terms from the glossary, so that the list that contributors
// read is the list that is enforced. It maps each term to its replacement.
func retiredTerms(t *testing.T) map[string]string {
	t.Helper()
	_, table, _ := strings.Cut(readText(t, glossaryPath), retiredHeading)
	terms := map[string]string{}
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) != 4 {
			continue
		}
		for _, m := range regexp.MustCompile("`([a-z ]+)`").FindAllStringSubmatch(cells[1], -1) {
			terms[m[1]] = strings.TrimSpace(cells[2])
		}
	}
	if len(terms) == 0 {
		t.Fatalf("%s lists no retired terms", glossaryPath)
	}
	return terms
}

// allowedTerms lists, by file, the retired terms that are data rather than prose.
func allowedTerms() map[string][]string {
	storedValue, unixUser := []string{"drill"}, []string{"nobody"}
	return map[string][]string{
		shared + "model/migrate.go":                       storedValue,
		controller + "feature/backup/schedule/enable.go":  storedValue,
		shared + "model/transfer.go":                      storedValue,
		satellite + "layer/filesystem/filesystem.go":      unixUser,
		satellite + "layer/filesystem/filesystem_test.go": unixUser,
		shared + "model/prop/catalog_test.go":             unixUser,
		shared + "model/prop/table_filesystem.go":         unixUser,
		"docs/reference/properties.md":                    unixUser,
		"test/dbserver/dbserver.go":                       unixUser,
		"test/simhost/tool_users.go":                      unixUser,
		"test/simhost/tools_test.go":                      unixUser,
	}
}

func readText(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

var (
	camelCase  = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	separators = regexp.MustCompile(`[\s_/]+`)
	nonWord    = regexp.MustCompile(`[^a-z0-9 ]`)
)

// findTerms returns the terms that occur in text as complete words, including inside identifiers.
func findTerms(text string, terms map[string]string) []string {
	text = strings.ToLower(camelCase.ReplaceAllString(text, "$1 $2"))
	// Punctuation becomes a word of its own, so that a phrase does not match across it.
	text = " " + nonWord.ReplaceAllString(separators.ReplaceAllString(text, " "), " . ") + " "
	var found []string
	for term := range terms {
		if strings.Contains(text, " "+term+" ") {
			found = append(found, term)
		}
	}
	slices.Sort(found)
	return found
}

// goText returns the comments, identifiers and strings of a file. It omits struct tags, which define
// stored and transmitted formats.
func goText(f *ast.File) string {
	var parts []string
	for _, group := range f.Comments {
		parts = append(parts, group.Text())
	}
	var tag *ast.BasicLit
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			tag = n.Tag
		case *ast.Ident:
			parts = append(parts, n.Name)
		case *ast.BasicLit:
			if n.Kind == token.STRING && n != tag && !strings.HasPrefix(n.Value, "`json:") {
				parts = append(parts, n.Value)
			}
		}
		return true
	})
	return strings.Join(parts, ".")
}

// TestRetiredTerms checks the code, the web UI, scripts, manifests and the documentation.
func TestRetiredTerms(t *testing.T) {
	tools.SkipIfShort(t, "it searches all files, and checks no behavior")
	texts := map[string]string{}
	for _, s := range sources(t) {
		texts[s.path] = goText(s.file)
	}
	names, err := projectFiles()
	if err != nil {
		t.Fatal(err)
	}
	documents := []string{"ARCHITECTURE.md", "CONTRIBUTING.md", "SECURITY.md", "README.md", "Makefile"}
	extensions := []string{".html", ".js", ".css", ".sh", ".yaml", ".yml", ".toml", ".service"}
	for _, name := range names {
		isSource := slices.Contains(extensions, path.Ext(name)) && !strings.Contains(name, "testdata/")
		isPage := strings.HasPrefix(name, "docs/") && path.Ext(name) != ".png"
		if isSource || isPage || slices.Contains(documents, name) {
			texts[name] = readText(t, name)
		}
	}
	delete(texts, "test/arch/terminology_test.go")
	texts[glossaryPath], _, _ = strings.Cut(texts[glossaryPath], retiredHeading)

	terms, allowed := retiredTerms(t), allowedTerms()
	for name, text := range texts {
		found := findTerms(name+"."+text, terms)
		for _, term := range found {
			if !slices.Contains(allowed[name], term) {
				t.Errorf("%s: %q is retired; write: %s (see %s)", name, term, terms[term], glossaryPath)
			}
		}
	}
	for name, exceptions := range allowed {
		if found := findTerms(texts[name], terms); !slices.Equal(found, exceptions) {
			t.Errorf("%s contains %q, but allowedTerms lists %q", name, found, exceptions)
		}
	}
}

func TestFindTerms(t *testing.T) {
	terms := map[string]string{"patience": "timeout", "let go": "release", "mend": "repair"}
	for text, want := range map[string][]string{
		"const movePatience = 5":           {"patience"},
		"MOVE_PATIENCE":                    {"patience"},
		"the node must let\n// go of it":   {"let go"},
		"recommend an amendment; let. Go!": nil,
		"Mend it, then letGo()":            {"let go", "mend"},
	} {
		if got := findTerms(text, terms); !slices.Equal(got, want) {
			t.Errorf("findTerms(%q) = %q, want %q", text, got, want)
		}
	}
}
