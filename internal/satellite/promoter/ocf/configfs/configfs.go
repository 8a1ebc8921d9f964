// Package configfs reads and changes the folders by which the kernel's iSCSI and NVMe targets are
// configured.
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

// Tree reads and writes the kernel's files until the first error, which Flush returns. Changes are
// gathered, and made by a single process before anything is read: each process is time for which
// initiators wait.
type Tree struct {
	ctx     context.Context
	host    hostio.Host
	subject string
	err     error
	changes strings.Builder
}

// Open begins a piece of work. Errors name the subject, such as "iSCSI target".
func Open(ctx context.Context, h hostio.Host, subject string) *Tree {
	return &Tree{ctx: ctx, host: h, subject: subject}
}

// put writes a file as it is, in one piece. A line end would become a part of names and passwords.
const put = `put() { printf %s "$2" >"$1" || { echo "$1 cannot be written" >&2; exit 1; }; }` + "\n"

func (t *Tree) change(words ...string) {
	for _, w := range words {
		t.changes.WriteString("'" + strings.ReplaceAll(w, "'", `'\''`) + "' ")
	}
	t.changes.WriteString("\n")
}

// Flush makes the gathered changes. They are the input of the shell: some are secrets.
func (t *Tree) Flush() error {
	if t.changes.Len() > 0 && t.err == nil {
		if _, err := hostio.Must(t.ctx, t.host, hostio.Cmd{Argv: []string{"sh", "-e"}, Stdin: []byte(put + t.changes.String())}); err != nil {
			t.err = fmt.Errorf("configure the kernel's %s: %w", t.subject, err)
		}
	}
	t.changes.Reset()
	return t.err
}

// Fail ends the work with an error, unless an earlier error has ended it.
func (t *Tree) Fail(err error) {
	if t.err == nil {
		t.err = err
	}
}

// Set writes a file.
func (t *Tree) Set(file, value string) { t.change("put", file, value) }

// Mkdir makes a folder unless it is there.
func (t *Tree) Mkdir(dir string) { t.change("mkdir", "-p", dir) }

// Rmdir removes a folder with the kernel's own files in it.
func (t *Tree) Rmdir(dir string) { t.change("rmdir", dir) }

// Link makes a symbolic link in a folder unless it is there.
func (t *Tree) Link(to, in, name string) {
	if at := path.Join(in, name); !t.Has(at) {
		t.change("ln", "-s", to, at)
	}
}

// Unlink removes a symbolic link.
func (t *Tree) Unlink(link string) { t.change("rm", link) }

// List gives the paths that match a pattern.
func (t *Tree) List(pattern string) []string {
	if t.Flush() != nil {
		return nil
	}
	found, err := t.host.Glob(t.ctx, pattern)
	t.err = err
	return found
}

// Has tells whether any path matches a pattern.
func (t *Tree) Has(pattern string) bool { return len(t.List(pattern)) > 0 }

// Get reads a file without the blanks around its content; a missing file is empty.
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

// Load tells whether a path exists, if need be after loading the kernel modules that bring it.
// A host without these modules is no error.
func Load(ctx context.Context, h hostio.Host, brought string, modules ...string) (bool, error) {
	if found, err := h.Glob(ctx, brought); len(found) > 0 || err != nil {
		return err == nil, err
	}
	r, err := h.Run(ctx, hostio.Command(append([]string{"modprobe", "-a"}, modules...)...))
	if hostio.NotInstalled(err) || err == nil && r.ExitCode != 0 {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	found, err := h.Glob(ctx, brought)
	return len(found) > 0, err
}
