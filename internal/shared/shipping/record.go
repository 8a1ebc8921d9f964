package shipping

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// Streams use version 1.1 of the thin_send format: a sequence of records with 28-byte big-endian headers. The
// first record is a begin record, and the last is an end record that contains the record counts. See
// https://github.com/LINBIT/thin-send-recv.
const (
	magic      = 0x24C4F02AAE2E4FA9
	magicV10   = 0xCA7F00D5DE7EC7ED // version 1.0, which has no begin and end records
	headerSize = 28
	endSize    = 24
)

// kind is the type of a record.
type kind uint32

const (
	kindData kind = iota
	kindUnmap
	kindBegin
	kindEnd
	// kindOptional is set in the kinds of records that a reader may skip.
	kindOptional kind = 1 << 31
)

// header is the header of a record. offset and length are in bytes.
type header struct {
	offset, length int64
	kind           kind
}

func (h header) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, magic)
	b = binary.BigEndian.AppendUint64(b, uint64(h.offset))
	b = binary.BigEndian.AppendUint64(b, uint64(h.length))
	return binary.BigEndian.AppendUint32(b, uint32(h.kind))
}

// recordCounts counts the records of a stream. It is stored as JSON, so its field names must not change.
type recordCounts struct{ Records, Data, Unmaps int64 }

func (t *recordCounts) add(o recordCounts) {
	t.Records, t.Data, t.Unmaps = t.Records+o.Records, t.Data+o.Data, t.Unmaps+o.Unmaps
}

// count adds one record.
func (t *recordCounts) count(k kind) {
	t.Records++
	switch k {
	case kindData:
		t.Data++
	case kindUnmap:
		t.Unmaps++
	}
}

// appendEnd appends the end record. t must include all records except the end record itself.
func (t recordCounts) appendEnd(b []byte) []byte {
	b = header{length: endSize, kind: kindEnd}.append(b)
	for _, n := range []int64{t.Records + 1, t.Data, t.Unmaps} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

// Errors for streams that cannot be read.
var (
	// ErrDamaged is returned if a stream differs from what was written.
	ErrDamaged = errors.New("the backup is damaged")
	// ErrUnsupportedFormat is returned if a stream has an unknown format.
	ErrUnsupportedFormat = errors.New("the backup has an unsupported format")
)

func damagedError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// recordReader reads the records of a stream.
type recordReader struct {
	r     io.Reader
	magic uint64
	seen  recordCounts
	ended bool
}

// next reads the header of the next record. It returns io.EOF at the regular end of the stream. The caller
// must read the payload of a data record.
func (s *recordReader) next() (header, error) {
	var raw [headerSize]byte
	n, err := io.ReadFull(s.r, raw[:])
	mayEnd := s.ended || s.magic == magicV10
	switch {
	case errors.Is(err, io.EOF) && n == 0 && mayEnd:
		return header{}, io.EOF
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return header{}, damagedError("it is truncated")
	case err != nil:
		return header{}, err
	case s.ended:
		return header{}, damagedError("it has data after its end record")
	}
	h := header{
		offset: int64(binary.BigEndian.Uint64(raw[8:])),
		length: int64(binary.BigEndian.Uint64(raw[16:])),
		kind:   kind(binary.BigEndian.Uint32(raw[24:])),
	}
	if err := s.check(binary.BigEndian.Uint64(raw[:]), h); err != nil {
		return header{}, err
	}
	s.seen.count(h.kind)
	if h.kind == kindEnd {
		return h, s.readEndRecord(h)
	}
	return h, nil
}

func (s *recordReader) check(got uint64, h header) error {
	if s.magic == 0 {
		switch {
		case got == magic && h.kind != kindBegin:
			return damagedError("it has no begin record")
		case got != magic && got != magicV10:
			return fmt.Errorf("%w: it does not start like a volume backup", ErrUnsupportedFormat)
		}
		s.magic = got
	} else if got != s.magic || h.kind == kindBegin {
		return damagedError("a record has an invalid header")
	}
	known := h.kind <= kindEnd || h.kind&kindOptional != 0
	tooNew := s.magic == magicV10 && h.kind > kindUnmap
	badRange := h.offset < 0 || h.length < 0 || h.offset+h.length < 0
	if !known || tooNew || badRange {
		return damagedError("it has an invalid record of kind %d at offset %d with %d bytes",
			h.kind, h.offset, h.length)
	}
	return nil
}

// readEndRecord reads the end record and compares its counts with the records that were read.
func (s *recordReader) readEndRecord(h header) error {
	var raw [endSize]byte
	if h.length != endSize {
		return damagedError("its end record has %d bytes", h.length)
	}
	if _, err := io.ReadFull(s.r, raw[:]); err != nil {
		return damagedError("its end record is truncated")
	}
	s.ended = true
	declared := recordCounts{int64(binary.BigEndian.Uint64(raw[:])), int64(binary.BigEndian.Uint64(raw[8:])),
		int64(binary.BigEndian.Uint64(raw[16:]))}
	if declared != s.seen {
		return damagedError("it has %d records, but its end record says %d", s.seen.Records, declared.Records)
	}
	return nil
}
