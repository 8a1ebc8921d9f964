package atomicfile_test

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

func TestCreateDoesNotOverwrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.json")
	write := func(text string) error {
		return atomicfile.Create(path, func(w io.Writer) error { _, err := io.WriteString(w, text); return err })
	}
	if err := write("first"); err != nil {
		t.Fatal(err)
	}
	if err := write("second"); err == nil {
		t.Error("the second Create succeeded, want an error")
	}
	if data, err := os.ReadFile(path); err != nil || string(data) != "first" {
		t.Errorf("%q, %v", data, err)
	}
}
