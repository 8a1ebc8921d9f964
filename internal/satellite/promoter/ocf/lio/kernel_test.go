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

// simulated models the kernel's target software as far as its rules matter here: folders bring
// their own files, what is used cannot go, and names are fixed once a device is seen.
type simulated struct {
	files map[string]string
	// dirs are folders that were made, and links symbolic ones.
	dirs  map[string]bool
	links map[string]string
	// lost notes units that went while initiators were logged in.
	lost []string
	// done are the commands, without what they were fed.
	done []string
	// changes counts what was done. With left the power fails before that many more are.
	changes, left int
	// tools are programs of other target software.
	tools []string
}

func newSimulated() *simulated {
	return &simulated{files: map[string]string{}, dirs: map[string]bool{root: true}, links: map[string]string{}}
}

// brings are the kernel's own files in a new folder.
func brings(dir string) []string {
	for pattern, files := range map[string][]string{
		core + "/*/*":                     {"control", "udev_path", "enable", "wwn/vpd_unit_serial", "wwn/product_id"},
		fabric + "/*/tpgt_1":              {"enable", "attrib/authentication", "attrib/generate_node_acls", "attrib/cache_dynamic_acls", "attrib/demo_mode_write_protect", "auth/userid", "auth/password"},
		fabric + "/*/tpgt_1/acls/*":       {"auth/userid", "auth/password"},
		fabric + "/*/tpgt_1/lun/*":        {"alua_tg_pt_gp"},
		fabric + "/*/tpgt_1/acls/*/lun_*": {"write_protect"},
	} {
		if ok, _ := path.Match(pattern, dir); ok {
			return files
		}
	}
	return nil
}

// paths are all names that can be seen, also through links.
func (c *simulated) paths() []string {
	all := slices.Concat(slices.Collect(maps.Keys(c.files)), slices.Collect(maps.Keys(c.dirs)))
	for range 2 { // a link to a folder that has one
		for at, to := range c.links {
			for _, p := range slices.Clone(all) {
				if rest, below := strings.CutPrefix(p, to+"/"); below {
					all = append(all, at+"/"+rest)
				}
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(all, slices.Collect(maps.Keys(c.links)), c.tools))))
}

// real follows links.
func (c *simulated) real(name string) string {
	for at, to := range c.links {
		if rest, below := strings.CutPrefix(name, at+"/"); below {
			return c.real(to + "/" + rest)
		}
	}
	return name
}

func (c *simulated) Glob(_ context.Context, pattern string) (out []string, err error) {
	for _, p := range c.paths() {
		if ok, _ := path.Match(pattern, p); ok {
			out = append(out, p)
		}
	}
	return out, nil
}

func (c *simulated) ReadFile(_ context.Context, name string) ([]byte, error) {
	text, ok := c.files[c.real(name)]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

func (c *simulated) WriteFile(context.Context, hostio.File) error {
	panic("the kernel's files cannot be exchanged")
}
func (c *simulated) Remove(context.Context, string) error {
	panic("the kernel's files cannot be removed")
}
func refused(why string) (hostio.Result, error) {
	return hostio.Result{ExitCode: 1, Stderr: []byte(why)}, nil
}
func (c *simulated) enabled(unit string) bool {
	return c.files[path.Dir(path.Dir(unit))+"/enable"] == "1"
}
func (c *simulated) used(dir string) bool {
	return slices.Contains(slices.Collect(maps.Values(c.links)), dir)
}
func under(dir string) func(string) bool {
	return func(p string) bool { return strings.HasPrefix(p, dir+"/") }
}
func anyUnder[V any](m map[string]V, dir string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(m)), under(dir))
}
func (c *simulated) Run(_ context.Context, cmd hostio.Cmd) (hostio.Result, error) {
	c.done = append(c.done, cmd.String())
	_, changes, _ := strings.Cut(string(cmd.Stdin), "\n")
	for line := range strings.Lines(changes) {
		if r, err := c.one(strings.Split(strings.Trim(line, "' \n"), "' '")); err != nil || r.ExitCode != 0 {
			return r, err
		}
	}
	return hostio.Result{}, nil
}

// one makes one change.
func (c *simulated) one(words []string) (hostio.Result, error) {
	if c.left--; c.left == 0 {
		return refused("the power is off")
	}
	c.changes++
	last := words[len(words)-1]
	switch words[0] {
	case "mkdir":
		return c.mkdir(last)
	case "put":
		return c.write(words[1], last)
	case "ln":
		c.links[last] = words[2]
	case "rm":
		if c.links[last] == "" {
			return refused("no link: " + last)
		}
		if strings.Contains(last, "/tpgt_1/lun/") && c.enabled(path.Dir(last)) {
			c.lost = append(c.lost, last)
		}
		delete(c.links, last)
	case "rmdir":
		if !c.dirs[last] || anyUnder(c.dirs, last) || anyUnder(c.links, last) || c.used(last) {
			return refused("not there, or in use: " + last)
		}
		delete(c.dirs, last)
		maps.DeleteFunc(c.files, func(p, _ string) bool { return under(last)(p) })
	default:
		return refused("unknown command " + words[0])
	}
	return hostio.Result{}, nil
}

func (c *simulated) mkdir(dir string) (hostio.Result, error) {
	for ; dir != core && dir != fabric && !slices.Contains([]string{"lun", "acls", "np"}, path.Base(dir)) && !c.dirs[dir]; dir = path.Dir(dir) {
		c.dirs[dir] = true
		for _, f := range brings(dir) {
			c.files[dir+"/"+f] = "\n"
		}
	}
	return hostio.Result{}, nil
}

func (c *simulated) write(file, text string) (hostio.Result, error) {
	switch old, there := c.files[file]; {
	case !there:
		return refused("no such file: " + file)
	case path.Base(file) == "enable" && old == text:
		return refused("enabled already: " + file)
	case path.Base(path.Dir(file)) == "wwn" && c.used(path.Dir(path.Dir(file))):
		return refused("names are fixed: " + file)
	}
	c.files[file] = text
	return hostio.Result{}, nil
}
