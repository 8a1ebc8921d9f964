package file

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// fileSystem is the df result for the file system of a directory.
type fileSystem struct {
	kind  string
	space provider.Space
}

// measureSpace determines the space of all directories with a single command.
func measureSpace(ctx context.Context, h hostio.Host, dirs []string) (map[string]fileSystem, error) {
	c := hostio.Command(append([]string{"df", "--block-size=1K", "--output=fstype,size,avail,file"}, dirs...)...)
	res, err := h.Run(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("cannot determine the free space of pool directories: %w", err)
	}
	// df exits with 1 if a path is missing. The lines for the other paths are still valid.
	if res.ExitCode > 1 {
		return nil, fmt.Errorf("cannot determine the free space of pool directories: %w",
			&hostio.ExitError{Cmd: c, Result: res})
	}
	return parseSpace(string(res.Stdout)), nil
}

// parseSpace parses the output of df. It skips malformed lines, so that only the affected pool has no
// measurement.
func parseSpace(out string) map[string]fileSystem {
	found := map[string]fileSystem{}
	lines := strings.Split(strings.TrimRight(out, "\n"), "\n")
	for _, line := range lines[1:] { // Skip the header.
		var fields [3]string
		rest := line
		for i := range fields {
			fields[i], rest, _ = strings.Cut(strings.TrimLeft(rest, " "), " ")
		}
		total, badTotal := strconv.ParseInt(fields[1], 10, 64)
		free, badFree := strconv.ParseInt(fields[2], 10, 64)
		if badTotal != nil || badFree != nil {
			continue
		}
		dir := strings.TrimLeft(rest, " ")
		found[dir] = fileSystem{kind: fields[0], space: provider.Space{TotalKiB: total, FreeKiB: max(free, 0),
			DataPercent: -1, MetaPercent: -1, GranularityKiB: granularityKiB, MinIOSizeBytes: 512}}
	}
	return found
}

// canPreallocate reports whether a type of file system supports preallocation. It returns false for the types
// whose Linux drivers are known not to implement fallocate. If another type does not implement it either,
// that shows only when creating a volume fails.
func canPreallocate(kind string) bool {
	switch kind {
	case "zfs", "nfs", "9p", "exfat", "ecryptfs", "jfs", "reiserfs", "minix", "hfs", "hfsplus", "udf", "ufs":
		return false
	}
	return true
}

// supportsDirectIO reports whether loop devices should use direct I/O on a type of file system, which avoids
// a second copy in the page cache. btrfs is excluded, because a buffer that changes during a write breaks its
// checksums.
func supportsDirectIO(kind string) bool {
	switch kind {
	case "ext2", "ext3", "ext4", "xfs", "f2fs":
		return true
	}
	return false
}

// noteFileSystem is the key of the pool note that holds the file system type.
const noteFileSystem = "fs"
