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

// entry is a relevant file in a pool directory.
type entry struct {
	name           string
	kind           string
	bytes          int64
	allocatedBytes int64
	dev, ino       uint64
	// unreadable reports that the type, size or inode could not be parsed.
	unreadable bool
}

// listing is the parsed output of find for the pool directories.
type listing struct {
	// entries is keyed by directory. A directory without a key does not exist.
	entries map[string][]entry
	// problems holds find's error message for each directory whose entries may be incomplete.
	problems map[string]string
}

// listFormat is the find format for one entry. It ends with NUL because a file name can contain any other
// character.
const listFormat = `%H\t%d\t%y\t%s\t%b\t%D\t%i\t%f\0`

// listCommand returns the command that lists images and sidecars. It also lists directories, including the
// pool directories themselves, because a directory can occupy the path of an image.
func listCommand(dirs []string) hostio.Cmd {
	argv := append([]string{"find", "-H"}, dirs...)
	return hostio.Command(append(argv, "-ignore_readdir_race", "-maxdepth", "1",
		"(", "-type", "d", "-o", "-name", "*"+imageSuffix, "-o", "-name", ".*"+sidecarSuffix, ")",
		"-printf", listFormat)...)
}

func listDirectories(ctx context.Context, h hostio.Host, dirs []string) (listing, error) {
	res, err := h.Run(ctx, listCommand(dirs))
	if err != nil {
		return listing{}, fmt.Errorf("cannot list pool directories: %w", err)
	}
	// find exits with 1 if some path caused an error. The remaining output is still valid.
	if res.ExitCode > 1 {
		return listing{}, fmt.Errorf("cannot list pool directories: %w", &hostio.ExitError{
			Cmd:    listCommand(dirs),
			Result: res,
		})
	}
	l, err := parseListing(res.Stdout)
	if err != nil {
		return l, err
	}
	l.problems = errorsByDirectory(string(res.Stderr), dirs)
	return l, nil
}

func parseListing(out []byte) (listing, error) {
	l := listing{entries: map[string][]entry{}}
	capacity := bytes.Count(out, []byte{0}) // Usually the first directory is the only pool.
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
			l.entries[dir] = append(make([]entry, 0, capacity), l.entries[dir]...)
			capacity = 0
		case depth == "1":
			l.entries[dir] = append(l.entries[dir], e)
		}
	}
	return l, nil
}

func parseEntry(rec string) (dir, depth string, e entry, err error) {
	var f [7]string // The name comes last and may contain tabs.
	name := rec
	for i := range f {
		var more bool
		if f[i], name, more = strings.Cut(name, "\t"); !more {
			return "", "", e, fmt.Errorf("cannot parse find output: %d fields in %q", i+1, rec)
		}
	}
	if f[1] != "0" && f[1] != "1" {
		return "", "", e, fmt.Errorf("cannot parse find output: unknown depth in %q", rec)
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
	return f[0], f[1], entry{name: name, kind: f[2], bytes: size, allocatedBytes: blocks * 512, dev: dev, ino: ino}, nil
}

// errorsByDirectory returns, for each directory, the first line of stderr about the directory or its content.
// A pool can be nested in another pool's directory, so the longest matching path wins.
func errorsByDirectory(stderr string, dirs []string) map[string]string {
	out := map[string]string{}
	for line := range strings.SplitSeq(stderr, "\n") {
		match := ""
		for _, dir := range dirs {
			named := strings.Contains(line, "'"+dir+"'") || strings.Contains(line, "'"+dir+"/")
			if named && len(dir) > len(match) {
				match = dir
			}
		}
		if match != "" && out[match] == "" {
			out[match] = strings.TrimSpace(line)
		}
	}
	return out
}
