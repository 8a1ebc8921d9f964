package simhost

import (
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// AddThinDump installs what lists the allocated blocks of a thin volume, but not those of a snapshot. Content is in the
// first chunk of a device, so all volumes have the same mapping and thin ID. Call it after NewLUKS.
func (l *LVM) AddThinDump() {
	l.answer("lvs", ` thin_id .*_\d{5}$`, "  1\n")
	l.answer("dmsetup", ` table \S+_\d{5}$`, "0 8 thin 253:0 1\n")
	l.answer("dmsetup", ` mknodes \S+_tmeta$`, "")
	l.answer("dmsetup", ` (reserve|release)_metadata_snap$`, "")
	l.answer("thin_dump", ` --metadata-snap `, `<superblock data_block_size="128"><device dev_id="1">
<single_mapping origin_block="0" data_block="0"/>
</device></superblock>`)
}

// answer extends a tool with a fixed output for the command lines that match a pattern.
func (l *LVM) answer(tool, pattern, output string) {
	previous, line := l.m.tools[tool], regexp.MustCompile(pattern)
	l.m.Register(tool, func(m *Machine, c hostio.Cmd) hostio.Result {
		switch {
		case line.MatchString(strings.Join(c.Argv, " ")):
			return ok("%s", output)
		case previous != nil:
			return previous(m, c)
		}
		return notModeled(c, "the command")
	})
}
