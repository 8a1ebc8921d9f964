package daemon

import (
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// procFS reads /proc to find the process that owns a port; see proc(5).
type procFS struct{ fs fs.FS }

// portOwner describes the process that listens on a TCP port, if that process is visible to the caller.
func (p procFS) portOwner(port uint16) (string, bool) {
	inodes := map[string]bool{}
	for _, table := range []string{"net/tcp", "net/tcp6"} {
		data, err := fs.ReadFile(p.fs, table)
		if err != nil {
			continue
		}
		for line := range strings.SplitSeq(string(data), "\n") {
			if inode, ok := listenerInode(line, port); ok {
				inodes["socket:["+inode+"]"] = true
			}
		}
	}
	if len(inodes) == 0 {
		return "", false
	}
	// The pattern is valid, and Glob skips the unreadable directories of other users' processes.
	links, _ := fs.Glob(p.fs, "[0-9]*/fd/*")
	for _, link := range links {
		target, err := fs.ReadLink(p.fs, link)
		if err != nil || !inodes[target] {
			continue
		}
		pid := path.Dir(path.Dir(link))
		name, err := fs.ReadFile(p.fs, path.Join(pid, "comm"))
		if err != nil {
			continue
		}
		return fmt.Sprintf("%s (process %s)", strings.TrimSpace(string(name)), pid), true
	}
	return "", false
}

// listenerInode parses a line of /proc/net/tcp and returns the socket's inode if it listens on port. The
// second field is the local address, the fourth is the state (0A is LISTEN), and the tenth is the inode.
func listenerInode(line string, port uint16) (inode string, ok bool) {
	f := strings.Fields(line)
	if len(f) < 10 || f[3] != "0A" {
		return "", false
	}
	i := strings.LastIndexByte(f[1], ':')
	n, err := strconv.ParseUint(f[1][i+1:], 16, 16)
	return f[9], err == nil && uint16(n) == port
}
