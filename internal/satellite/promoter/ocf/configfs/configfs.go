// Package configfs reads and modifies the configfs trees of the kernel's iSCSI and NVMe targets.
package configfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Tree accesses configfs until the first error, which Flush returns. Changes are batched and applied by a
// single process before the next read, because initiators wait for every process that is started.
type Tree struct {
	ctx     context.Context
	host    hostio.Host
	subject string
	err     error
	changes strings.Builder
}

// Open returns a Tree. Its errors name the subject, such as "iSCSI target".
func Open(ctx context.Context, h hostio.Host, subject string) *Tree {
	return &Tree{ctx: ctx, host: h, subject: subject}
}

// putFunc is a shell function that writes a value in a single write and without a newline, which would become
// part of a name or password.
const putFunc = `put() { printf %s "$2" >"$1" || { echo "$1 cannot be written" >&2; exit 1; }; }` + "\n"

func (t *Tree) queueChange(words ...string) {
	for _, arg := range words {
		t.changes.WriteString("'" + strings.ReplaceAll(arg, "'", `'\''`) + "' ")
	}
	t.changes.WriteString("\n")
}

// Flush applies the batched changes. They are passed to the shell on standard input, because some contain
// secrets.
func (t *Tree) Flush() error {
	if t.changes.Len() > 0 && t.err == nil {
		if _, err := hostio.RunChecked(t.ctx, t.host, hostio.Cmd{
			Argv:  []string{"sh", "-e"},
			Stdin: []byte(putFunc + t.changes.String()),
		}); err != nil {
			t.err = fmt.Errorf("cannot configure the kernel's %s: %w", t.subject, err)
		}
	}
	t.changes.Reset()
	return t.err
}

// Fail records an error unless an earlier error has occurred.
func (t *Tree) Fail(err error) {
	if t.err == nil {
		t.err = err
	}
}

// Set writes a file.
func (t *Tree) Set(file, value string) { t.queueChange("put", file, value) }

// Mkdir creates a directory unless it exists.
func (t *Tree) Mkdir(dir string) { t.queueChange("mkdir", "-p", dir) }

// Rmdir removes a directory, including the attribute files that the kernel created in it.
func (t *Tree) Rmdir(dir string) { t.queueChange("rmdir", dir) }

// Link creates a symbolic link to target in dir, unless it exists.
func (t *Tree) Link(target, dir, name string) {
	if link := path.Join(dir, name); !t.Has(link) {
		t.queueChange("ln", "-s", target, link)
	}
}

// Unlink removes a symbolic link.
func (t *Tree) Unlink(link string) { t.queueChange("rm", link) }

// List returns the paths that match a pattern.
func (t *Tree) List(pattern string) []string {
	if t.Flush() != nil {
		return nil
	}
	found, err := t.host.Glob(t.ctx, pattern)
	t.err = err
	return found
}

// Has reports whether any path matches a pattern.
func (t *Tree) Has(pattern string) bool { return len(t.List(pattern)) > 0 }

// Get returns the content of a file without surrounding white space. A missing file is treated as empty.
func (t *Tree) Get(file string) string {
	if t.Flush() != nil {
		return ""
	}
	data, err := t.host.ReadFile(t.ctx, file)
	if !errors.Is(err, fs.ErrNotExist) {
		t.err = err
	}
	return strings.TrimSpace(string(data))
}

// EnsureLoaded reports whether a path exists, after loading the kernel modules that provide it if necessary.
// It is not an error if the host does not have the modules.
func EnsureLoaded(ctx context.Context, h hostio.Host, pattern string, modules ...string) (bool, error) {
	if found, err := h.Glob(ctx, pattern); len(found) > 0 || err != nil {
		return err == nil, err
	}
	r, err := h.Run(ctx, hostio.Command(append([]string{"modprobe", "-a"}, modules...)...))
	if hostio.IsNotInstalled(err) || (err == nil && r.ExitCode != 0) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	found, err := h.Glob(ctx, pattern)
	return len(found) > 0, err
}
