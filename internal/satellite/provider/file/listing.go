package file

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// entry is a file of a pool directory that concerns us.
type entry struct {
	name      string
	kind      string
	bytes     int64
	allocated int64
	dev, ino  uint64
	// unreadable reports that the type, size or identity is unusable.
	unreadable bool
}

// listing is what find says about the pool directories.
type listing struct {
	// entries by directory; a directory without a key is not there.
	entries map[string][]entry
	// complaints by directory: its entries may not be complete.
	complaints map[string]string
}

// listFormat prints one entry. NUL ends it because a name can hold anything else.
const listFormat = `%H\t%d\t%y\t%s\t%b\t%D\t%i\t%f\0`

// listCommand lists images, sidecars and, because a directory can be in the place
// of an image, directories; among them the pool directories themselves.
func listCommand(dirs []string) hostio.Cmd {
	argv := append([]string{"find", "-H"}, dirs...)
	return hostio.Command(append(argv, "-ignore_readdir_race", "-maxdepth", "1",
		"(", "-type", "d", "-o", "-name", "*"+imageSuffix, "-o", "-name", ".*"+sidecarSuffix, ")",
		"-printf", listFormat)...)
}

func list(ctx context.Context, h hostio.Host, dirs []string) (listing, error) {
	res, err := h.Run(ctx, listCommand(dirs))
	if err != nil {
		return listing{}, fmt.Errorf("list pool directories: %w", err)
	}
	// find exits with 1 when it complained about some path; the rest is good.
	if res.ExitCode > 1 {
		return listing{}, fmt.Errorf("list pool directories: %w", &hostio.ExitError{Cmd: listCommand(dirs), Result: res})
	}
	l, err := parseListing(res.Stdout)
	if err != nil {
		return l, err
	}
	l.complaints = complaints(string(res.Stderr), dirs)
	return l, nil
}

func parseListing(out []byte) (listing, error) {
	l := listing{entries: map[string][]entry{}}
	room := bytes.Count(out, []byte{0}) // mostly the first directory is the only pool
	for rec := range strings.SplitSeq(string(out), "\x00") {
		if rec == "" {
			continue
		}
		dir, depth, e, err := parseEntry(rec)
		if err != nil {
			return l, err
		}
		switch {
		case depth == "0" && e.kind == "d":
			l.entries[dir] = append(make([]entry, 0, room), l.entries[dir]...)
			room = 0
		case depth == "1":
			l.entries[dir] = append(l.entries[dir], e)
		}
	}
	return l, nil
}

func parseEntry(rec string) (dir, depth string, e entry, err error) {
	var f [7]string // the name comes last, and may hold tabs
	name := rec
	for i := range f {
		var more bool
		if f[i], name, more = strings.Cut(name, "\t"); !more {
			return "", "", e, fmt.Errorf("parse find output: %d fields in %q", i+1, rec)
		}
	}
	if f[1] != "0" && f[1] != "1" {
		return "", "", e, fmt.Errorf("parse find output: unknown depth in %q", rec)
	}
	size, badSize := strconv.ParseInt(f[3], 10, 64)
	blocks, err := strconv.ParseInt(f[4], 10, 54)
	if err != nil || blocks < 0 {
		blocks = 0 // The allocation is only a statistic.
	}
	dev, badDev := strconv.ParseUint(f[5], 10, 64)
	ino, badIno := strconv.ParseUint(f[6], 10, 64)
	if cmp.Or(badSize, badDev, badIno) != nil || size < 0 || len(f[2]) != 1 {
		return f[0], f[1], entry{name: name, kind: f[2], unreadable: true}, nil
	}
	return f[0], f[1], entry{name: name, kind: f[2], bytes: size, allocated: blocks * 512, dev: dev, ino: ino}, nil
}

// complaints gives each directory the first line of stderr about it or something
// in it. A pool can be in the directory of another one, so the longest path counts.
func complaints(stderr string, dirs []string) map[string]string {
	out := map[string]string{}
	for line := range strings.SplitSeq(stderr, "\n") {
		about := ""
		for _, dir := range dirs {
			named := strings.Contains(line, "'"+dir+"'") || strings.Contains(line, "'"+dir+"/")
			if named && len(dir) > len(about) {
				about = dir
			}
		}
		if about != "" && out[about] == "" {
			out[about] = strings.TrimSpace(line)
		}
	}
	return out
}
