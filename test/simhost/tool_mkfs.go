package simhost

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// mkfsTools returns the mkfs commands, which only write a signature.
func mkfsTools() map[string]Tool {
	return map[string]Tool{"mkfs.ext4": mkfs("ext4"), "mkfs.xfs": mkfs("xfs")}
}

// keyFSBytes is the content key of the size that mkfs gave a file system.
const keyFSBytes = "fs-bytes"

// fileSystemFits reports whether a device holds a file system that is known to be no larger than the given
// size.
func fileSystemFits(d *Device, bytes int64) bool {
	size, err := strconv.ParseInt(d.content().Get(keyFSBytes), 10, 64)
	return err == nil && fsType(d) == d.content().Get(KeyFSType) && size <= bytes
}

// mkfs accepts any option, because users pass their own. The device is the last argument.
func mkfs(kind string) Tool {
	return func(m *Machine, c hostio.Cmd) hostio.Result {
		p := c.Argv[len(c.Argv)-1]
		d := m.findDevice(p)
		switch {
		case d == nil:
			return fail(1, "mkfs.%s: %s: No such file or directory", kind, p)
		case d.isOpen():
			return fail(1, "mkfs.%s: %s is apparently in use by the system; will not make a filesystem here!", kind, p)
		case kind == "xfs" && fsType(d) != "" && !slices.ContainsFunc(c.Argv, func(a string) bool {
			return strings.HasPrefix(a, "-f")
		}):
			return fail(1, "mkfs.xfs: %s appears to contain an existing filesystem (%s).", p, fsType(d))
		}
		err := d.writeAsUser(func() {
			d.content().Set(KeyFSType, kind)
			d.content().Set(keyFSBytes, strconv.FormatInt(d.size(), 10))
			d.content().Set(KeyFSUUID, fmt.Sprintf("%s-%s-%d", m.name, d.kname(), d.content().writes))
		})
		if err != nil {
			return fail(1, "mkfs.%s: %v", kind, err)
		}
		m.noteChange()
		return ok("")
	}
}
