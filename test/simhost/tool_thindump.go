package simhost

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// AddThinDump installs what lists the allocated blocks of a thin volume. Content is in the first chunk of a device, so
// all volumes have the same mapping and the same thin ID.
func (l *LVM) AddThinDump() {
	l.answerIf("lvs", "thin_id", "  1\n")
	l.answerIf("dmsetup", "reserve_metadata_snap", "")
	l.answerIf("dmsetup", "release_metadata_snap", "")
	l.answerIf("thin_dump", "--metadata-snap", `<superblock data_block_size="128"><device dev_id="1">
<single_mapping origin_block="0" data_block="0"/>
</device></superblock>`)
}

// answerIf extends a tool with a fixed output for the commands that have the given argument.
func (l *LVM) answerIf(tool, argument, output string) {
	previous := l.m.tools[tool]
	l.m.Register(tool, func(m *Machine, c hostio.Cmd) hostio.Result {
		switch {
		case slices.Contains(c.Argv, argument):
			return ok("%s", output)
		case previous != nil:
			return previous(m, c)
		}
		return notModeled(c, "the command")
	})
}
