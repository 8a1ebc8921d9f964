package lio

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// fakeKernel models the rules of the kernel's SCSI target that matter here. New directories contain attribute
// files, objects in use cannot be removed, and identifiers are fixed once a device is exported.
type fakeKernel struct {
	files map[string]string
	// dirs holds the created directories, and links the symbolic links.
	dirs  map[string]bool
	links map[string]string
	// removedWhileEnabled lists the logical units that were removed while initiators were logged in.
	removedWhileEnabled []string
	// commands holds the command lines, without their input.
	commands []string
	// changes counts the applied changes. If failAfter is positive, it counts down to the change at which the
	// power fails.
	changes, failAfter int
	// tools lists the binaries of other target implementations.
	tools []string
}

func newFakeKernel() *fakeKernel {
	return &fakeKernel{files: map[string]string{}, dirs: map[string]bool{root: true}, links: map[string]string{}}
}

// attributeFiles returns the files that the kernel creates in a new directory.
func attributeFiles(dir string) []string {
	for pattern, files := range map[string][]string{
		coreDir + "/*/*": {"control", "udev_path", "enable", "wwn/vpd_unit_serial", "wwn/product_id"},
		fabricDir + "/*/tpgt_1": {"enable", "attrib/authentication", "attrib/generate_node_acls",
			"attrib/cache_dynamic_acls", "attrib/demo_mode_write_protect", "auth/userid", "auth/password"},
		fabricDir + "/*/tpgt_1/acls/*":       {"auth/userid", "auth/password"},
		fabricDir + "/*/tpgt_1/lun/*":        {"alua_tg_pt_gp"},
		fabricDir + "/*/tpgt_1/acls/*/lun_*": {"write_protect"},
	} {
		if ok, _ := path.Match(pattern, dir); ok {
			return files
		}
	}
	return nil
}

// paths returns all visible paths, including those reached through links.
func (c *fakeKernel) paths() []string {
	all := slices.Concat(slices.Collect(maps.Keys(c.files)), slices.Collect(maps.Keys(c.dirs)))
	for range 2 { // follow a link to a directory that contains a link
		for link, target := range c.links {
			for _, p := range slices.Clone(all) {
				if rest, below := strings.CutPrefix(p, target+"/"); below {
					all = append(all, link+"/"+rest)
				}
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(all, slices.Collect(maps.Keys(c.links)), c.tools))))
}

// resolve follows links.
func (c *fakeKernel) resolve(name string) string {
	for link, target := range c.links {
		if rest, below := strings.CutPrefix(name, link+"/"); below {
			return c.resolve(target + "/" + rest)
		}
	}
	return name
}

func (c *fakeKernel) Glob(_ context.Context, pattern string) (out []string, err error) {
	for _, p := range c.paths() {
		if ok, _ := path.Match(pattern, p); ok {
			out = append(out, p)
		}
	}
	return out, nil
}

func (c *fakeKernel) ReadFile(_ context.Context, name string) ([]byte, error) {
	text, ok := c.files[c.resolve(name)]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

func (c *fakeKernel) WriteFile(context.Context, hostio.File) error {
	panic("configfs files cannot be replaced")
}
func (c *fakeKernel) Remove(context.Context, string) error {
	panic("configfs files cannot be removed")
}
func failure(message string) (hostio.Result, error) {
	return hostio.Result{ExitCode: 1, Stderr: []byte(message)}, nil
}
func (c *fakeKernel) isEnabled(unit string) bool {
	return c.files[path.Dir(path.Dir(unit))+"/enable"] == "1"
}
func (c *fakeKernel) isLinked(dir string) bool {
	return slices.Contains(slices.Collect(maps.Values(c.links)), dir)
}
func under(dir string) func(string) bool {
	return func(p string) bool { return strings.HasPrefix(p, dir+"/") }
}
func anyUnder[V any](m map[string]V, dir string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(m)), under(dir))
}
func (c *fakeKernel) Run(_ context.Context, cmd hostio.Cmd) (hostio.Result, error) {
	c.commands = append(c.commands, cmd.String())
	_, changes, _ := strings.Cut(string(cmd.Stdin), "\n")
	for line := range strings.Lines(changes) {
		if r, err := c.apply(strings.Split(strings.Trim(line, "' \n"), "' '")); err != nil || r.ExitCode != 0 {
			return r, err
		}
	}
	return hostio.Result{}, nil
}

// apply applies one change.
func (c *fakeKernel) apply(argv []string) (hostio.Result, error) {
	if c.failAfter--; c.failAfter == 0 {
		return failure("power failure")
	}
	c.changes++
	last := argv[len(argv)-1]
	switch argv[0] {
	case "mkdir":
		return c.mkdir(last)
	case "put":
		return c.write(argv[1], last)
	case "ln":
		c.links[last] = argv[2]
	case "rm":
		if c.links[last] == "" {
			return failure("not a link: " + last)
		}
		if strings.Contains(last, "/tpgt_1/lun/") && c.isEnabled(path.Dir(last)) {
			c.removedWhileEnabled = append(c.removedWhileEnabled, last)
		}
		delete(c.links, last)
	case "rmdir":
		busy := anyUnder(c.dirs, last) || anyUnder(c.links, last) || c.isLinked(last)
		if !c.dirs[last] || busy {
			return failure("missing or in use: " + last)
		}
		delete(c.dirs, last)
		maps.DeleteFunc(c.files, func(p, _ string) bool { return under(last)(p) })
	default:
		return failure("unknown command " + argv[0])
	}
	return hostio.Result{}, nil
}

func (c *fakeKernel) mkdir(dir string) (hostio.Result, error) {
	isPredefined := func(dir string) bool {
		return dir == coreDir || dir == fabricDir || slices.Contains([]string{"lun", "acls", "np"}, path.Base(dir))
	}
	for ; !isPredefined(dir) && !c.dirs[dir]; dir = path.Dir(dir) {
		c.dirs[dir] = true
		for _, f := range attributeFiles(dir) {
			c.files[dir+"/"+f] = "\n"
		}
	}
	return hostio.Result{}, nil
}

func (c *fakeKernel) write(file, text string) (hostio.Result, error) {
	switch old, exists := c.files[file]; {
	case !exists:
		return failure("no such file: " + file)
	case path.Base(file) == "enable" && old == text:
		return failure("already enabled: " + file)
	case path.Base(path.Dir(file)) == "wwn" && c.isLinked(path.Dir(path.Dir(file))):
		return failure("identifiers are fixed: " + file)
	}
	c.files[file] = text
	return hostio.Result{}, nil
}
