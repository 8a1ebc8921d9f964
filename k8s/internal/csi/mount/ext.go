package mount

import "encoding/binary"

const (
	extSuperblockOffset = 1024 // offset of the superblock
	extSuperblockLength = 0x154
)

// extSizeBytes returns the size of an ext2, ext3 or ext4 file system from its superblock, or 0 if sb is not an
// ext superblock. The field offsets are from the kernel's ext4 documentation.
func extSizeBytes(sb []byte) int64 {
	const magic, incompat64Bit = 0xEF53, 0x80
	le := binary.LittleEndian
	if len(sb) < extSuperblockLength || le.Uint16(sb[0x38:]) != magic {
		return 0
	}
	blocks := uint64(le.Uint32(sb[0x4:]))
	if le.Uint32(sb[0x60:])&incompat64Bit != 0 {
		blocks |= uint64(le.Uint32(sb[0x150:])) << 32
	}
	return int64(blocks << (10 + le.Uint32(sb[0x18:])%16))
}

// extNeedsRecovery reports whether a superblock has the flag INCOMPAT_RECOVER.
func extNeedsRecovery(sb []byte) bool {
	const recoverFlag = 0x4
	return extSizeBytes(sb) > 0 && binary.LittleEndian.Uint32(sb[0x60:])&recoverFlag != 0
}
