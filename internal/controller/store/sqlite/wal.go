package sqlite

import "encoding/binary"

// Layout of SQLite's write-ahead log (https://www.sqlite.org/fileformat2.html#walformat).
const (
	walHeaderBytes   = 32
	frameHeaderBytes = 24
	// The magic number at the start of the log determines the byte order of its checksums.
	walMagicLittleEndian = 0x377f0682
	walMagicBigEndian    = 0x377f0683
	walFormatVersion     = 3007000
)

// checkWAL verifies the checksums of a write-ahead log and describes the damage, or returns "" if there is
// none. SQLite itself silently ignores all transactions after a damaged frame. A log that merely ends in the
// middle of a transaction is intact, because that is the normal result of a crash.
func checkWAL(b []byte) string {
	const frameSize = frameHeaderBytes + pageSize
	if len(b) < walHeaderBytes+frameSize {
		return ""
	}
	sum, valid := walSum(b)
	if !valid {
		return "the header of the write-ahead log is damaged"
	}
	salt := string(b[16:24])
	for rest := b[walHeaderBytes:]; len(rest) >= frameSize; rest = rest[frameSize:] {
		frame := rest[:frameSize]
		current := string(frame[8:16]) == salt // other frames are from before the last checkpoint
		if valid {
			sum = sum.add(frame[:8]).add(frame[frameHeaderBytes:])
			valid = current && sum.matches(frame[16:24])
		}
		isCommit := binary.BigEndian.Uint32(frame[4:]) != 0
		if current && isCommit && !valid {
			return "the write-ahead log is damaged in the middle"
		}
	}
	return ""
}

// walChecksum is the running checksum of the log.
type walChecksum struct {
	a, b  uint32
	order binary.ByteOrder
}

func (w walChecksum) add(p []byte) walChecksum {
	for ; len(p) >= 8; p = p[8:] {
		w.a += w.order.Uint32(p) + w.b
		w.b += w.order.Uint32(p[4:]) + w.a
	}
	return w
}

func (w walChecksum) matches(p []byte) bool {
	return binary.BigEndian.Uint32(p) == w.a && binary.BigEndian.Uint32(p[4:]) == w.b
}

// walSum returns the checksum of the log's header and reports whether the header is valid.
func walSum(b []byte) (walChecksum, bool) {
	w := walChecksum{order: binary.LittleEndian}
	magic := binary.BigEndian.Uint32(b)
	if magic == walMagicBigEndian {
		w.order = binary.BigEndian
	}
	w = w.add(b[:24])
	knownMagic := magic == walMagicLittleEndian || magic == walMagicBigEndian
	ok := knownMagic && w.matches(b[24:]) && binary.BigEndian.Uint32(b[4:]) == walFormatVersion
	return w, ok && binary.BigEndian.Uint32(b[8:]) == pageSize
}
