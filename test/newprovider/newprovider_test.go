// Package newprovider checks that a storage provider can be added as CONTRIBUTING.md describes: one
// directory, one line in the list of providers, and one row in the capability table. It uses a compiler
// overlay, so the source files are not modified.
package newprovider

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const (
	row = `{Kind: "PAPER", CLIName: "paper", Backing: directory, Families: []string{"paper"}, Traits: ` +
		`Implemented | Thin | ZeroFilled},`
	line = `paper.New(), `
)

func TestNewProvider(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	replacements := map[string]string{
		filepath.Join(root, "internal/satellite/provider/paper/paper.go"): filepath.Join(root,
			"test/newprovider/testdata/paper.go"),
		filepath.Join(root, "test/newprovider/newprovider_test.go"): filepath.Join(root,
			"test/newprovider/testdata/paper_test.go"),
		filepath.Join(root, "internal/shared/capability/table.go"): insertBefore(t, root,
			"internal/shared/capability/table.go", "{\n\t\tKind:     v1.ProviderKindFileThin,", row),
		filepath.Join(root, "internal/satellite/provider/all/all.go"): insertBefore(t, root,
			"internal/satellite/provider/all/all.go", "diskless.New()", line),
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(file, overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "test", "-vet=off", "-overlay", file, "./test/newprovider")
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// insertBefore writes a copy of a source file with text inserted before at, adds the import that text needs,
// and returns the copy's path.
func insertBefore(t *testing.T, root, name, at, text string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	source := strings.Replace(string(data), at, text+at, 1)
	if source == string(data) {
		t.Fatalf("%s has no %s", name, at)
	}
	if strings.Contains(text, "paper.") {
		source = strings.Replace(source, "import (\n",
			"import (\n\t\"github.com/holdfast-storage/holdfast/internal/satellite/provider/paper\"\n", 1)
	}
	out := filepath.Join(t.TempDir(), filepath.Base(name))
	if err := os.WriteFile(out, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	return out
}
