//go:build linux

package oshost

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

func dirNames(t *testing.T, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	out := []string{}
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return out
}

func TestWriteFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a")
	h := New()
	for _, text := range []string{"first", "second, longer", ""} {
		if err := h.WriteFile(t.Context(), hostio.File{Path: path, Data: []byte(text)}); err != nil {
			t.Fatal(err)
		}
		got, err := h.ReadFile(t.Context(), path)
		if err != nil || string(got) != text {
			t.Errorf("content = %q, %v, want %q", got, err, text)
		}
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode = %v, %v, want 0600", info.Mode(), err)
	}
	if err := h.WriteFile(t.Context(), hostio.File{Path: path, Mode: 0o666}); err != nil {
		t.Fatal(err)
	}
	if info, err = os.Stat(path); err != nil || info.Mode().Perm() != 0o666 {
		t.Errorf("mode = %v, %v, want 0666 despite the umask", info.Mode(), err)
	}
	if got := dirNames(t, dir); !cmp.Equal(got, []string{"a"}) {
		t.Errorf("files = %v", got)
	}
}

func TestWriteFileExclusive(t *testing.T) {
	for name, write := range map[string]func(hostio.File) error{
		"WriteFile":                   func(f hostio.File) error { return New().WriteFile(context.Background(), f) },
		"without O_TMPFILE":           createNamed,
		"without the Lstat fast path": create,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			f := hostio.File{Path: filepath.Join(dir, "a"), Data: []byte("mine"), Exclusive: true}
			if err := write(f); err != nil {
				t.Fatal(err)
			}
			other := f
			other.Data = []byte("other")
			if err := write(other); !errors.Is(err, fs.ErrExist) {
				t.Errorf("second write: %v, want fs.ErrExist", err)
			}
			// A dangling symbolic link also occupies the name, and it is not followed.
			link := hostio.File{Path: filepath.Join(dir, "link"), Exclusive: true}
			if err := os.Symlink(filepath.Join(dir, "target"), link.Path); err != nil {
				t.Fatal(err)
			}
			if err := write(link); !errors.Is(err, fs.ErrExist) {
				t.Errorf("write to a dangling link: %v, want fs.ErrExist", err)
			}
			if data, err := os.ReadFile(f.Path); err != nil || string(data) != "mine" {
				t.Errorf("content = %q, %v", data, err)
			}
			if got := dirNames(t, dir); !cmp.Equal(got, []string{"a", "link"}) {
				t.Errorf("files = %v", got)
			}
		})
	}
}

func TestWriteFileExclusiveHasOneWinner(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a")
	h := New()
	var wg sync.WaitGroup
	wins := make(chan string, 16)
	for i := range 16 {
		wg.Go(func() {
			text := strings.Repeat(string(rune('a'+i)), 100)
			err := h.WriteFile(context.Background(), hostio.File{Path: path, Data: []byte(text), Exclusive: true})
			switch {
			case err == nil:
				wins <- text
			case !errors.Is(err, fs.ErrExist):
				t.Error(err)
			}
		})
	}
	wg.Wait()
	close(wins)
	if len(wins) != 1 {
		t.Fatalf("%d writers succeeded, want 1", len(wins))
	}
	if data, err := os.ReadFile(path); err != nil || string(data) != <-wins {
		t.Errorf("content = %q, %v", data, err)
	}
}

func TestWriteFileIsAtomic(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a")
	h := New()
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			text := strings.Repeat(string(rune('a'+i)), 10000)
			for range 5 {
				if err := h.WriteFile(context.Background(), hostio.File{Path: path, Data: []byte(text)}); err != nil {
					t.Error(err)
				}
				data, err := os.ReadFile(path)
				if err != nil || len(data) != 10000 || strings.Count(string(data), string(data[:1])) != 10000 {
					t.Errorf("read %d bytes, %v", len(data), err)
				}
			}
		})
	}
	wg.Wait()
}

func TestWriteFileRequiresDirectory(t *testing.T) {
	for _, exclusive := range []bool{false, true} {
		f := hostio.File{Path: filepath.Join(t.TempDir(), "no", "a"), Exclusive: exclusive}
		if err := New().WriteFile(t.Context(), f); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("exclusive %v: %v, want fs.ErrNotExist", exclusive, err)
		}
	}
}

func TestWriteFileOverwritesStaleTempFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a")
	if err := os.WriteFile(tempPath(path), []byte("half"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := New().WriteFile(t.Context(), hostio.File{Path: path, Data: []byte("whole")}); err != nil {
		t.Fatal(err)
	}
	if got := dirNames(t, dir); !cmp.Equal(got, []string{"a"}) {
		t.Errorf("files = %v", got)
	}
}

func TestRemove(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a")
	h := New()
	for _, p := range []string{path, tempPath(path)} {
		if err := os.WriteFile(p, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 { // a missing file is not an error
		if err := h.Remove(t.Context(), path); err != nil {
			t.Fatal(err)
		}
	}
	if err := h.Remove(t.Context(), filepath.Join(dir, "no", "a")); err != nil {
		t.Errorf("a file in a missing directory: %v", err)
	}
	if got := dirNames(t, dir); len(got) != 0 {
		t.Errorf("files = %v", got)
	}
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := h.Remove(t.Context(), path); err == nil {
		t.Error("a directory was removed")
	}
}

func TestReadFileAndGlob(t *testing.T) {
	dir := t.TempDir()
	h := New()
	if _, err := h.ReadFile(t.Context(), filepath.Join(dir, "a")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
	for _, n := range []string{"b.x", "a.x", ".c.x", "d"} {
		if err := os.WriteFile(filepath.Join(dir, n), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := h.Glob(t.Context(), filepath.Join(dir, "*.x"))
	want := []string{filepath.Join(dir, ".c.x"), filepath.Join(dir, "a.x"), filepath.Join(dir, "b.x")}
	if err != nil || !cmp.Equal(got, want) {
		t.Errorf("glob = %v, %v", got, err)
	}
	if got, err := h.Glob(t.Context(), filepath.Join(dir, "z*")); err != nil || len(got) != 0 {
		t.Errorf("glob without a match = %v, %v", got, err)
	}
	if _, err := h.Glob(t.Context(), "["); err == nil {
		t.Error("an invalid pattern did not cause an error")
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := h.WriteFile(canceled, hostio.File{Path: filepath.Join(dir, "z")}); !errors.Is(err, context.Canceled) {
		t.Errorf("write with a canceled context: %v", err)
	}
}

func TestPipeWithALongName(t *testing.T) {
	h, path := New(), filepath.Join(t.TempDir(), strings.Repeat("x", 250))
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := h.ReadFile(t.Context(), path); err == nil {
		t.Error("the pipe was read")
	}
	if err := h.Remove(t.Context(), path); err != nil {
		t.Error(err)
	}
}
