package shipping

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// The format of a stream is that of thin_send, version 1.1: records with a header of 28 bytes
// in big endian, the first of which begins the stream and the last of which ends it with the
// number of records. See https://github.com/LINBIT/thin-send-recv.
const (
	magic    = 0x24C4F02AAE2E4FA9
	magic10  = 0xCA7F00D5DE7EC7ED // version 1.0, without begin and end
	headSize = 28
	endSize  = 24
)

// kind is what a record does.
type kind uint32

const (
	kindData kind = iota
	kindUnmap
	kindBegin
	kindEnd
	// kindOptional is the bit of kinds that a reader may leave out.
	kindOptional kind = 1 << 31
)

// head is the header of a record; offset and length are in bytes.
type head struct {
	offset, length int64
	kind           kind
}

func (h head) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, magic)
	b = binary.BigEndian.AppendUint64(b, uint64(h.offset))
	b = binary.BigEndian.AppendUint64(b, uint64(h.length))
	return binary.BigEndian.AppendUint32(b, uint32(h.kind))
}

// tally counts the records of a stream.
type tally struct{ Records, Data, Unmaps int64 }

func (t *tally) add(o tally) {
	t.Records, t.Data, t.Unmaps = t.Records+o.Records, t.Data+o.Data, t.Unmaps+o.Unmaps
}

// count notes a record.
func (t *tally) count(k kind) {
	t.Records++
	switch k {
	case kindData:
		t.Data++
	case kindUnmap:
		t.Unmaps++
	}
}

// appendEnd writes the end of a stream, of which t has all records but the end itself.
func (t tally) appendEnd(b []byte) []byte {
	b = head{length: endSize, kind: kindEnd}.append(b)
	for _, n := range []int64{t.Records + 1, t.Data, t.Unmaps} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

// Errors of streams that cannot be read.
var (
	// ErrDamaged is a stream that is not as it was written.
	ErrDamaged = errors.New("the backup is damaged")
	// ErrForeign is a stream in an unknown format.
	ErrForeign = errors.New("the backup is of a kind that cannot be read here")
)

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// records reads the records of a stream.
type records struct {
	r     io.Reader
	magic uint64
	seen  tally
	ended bool
}

// next reads the header of the next record; io.EOF is the orderly end of the stream. The caller
// reads the data of a data record.
func (s *records) next() (head, error) {
	var raw [headSize]byte
	n, err := io.ReadFull(s.r, raw[:])
	switch {
	case errors.Is(err, io.EOF) && n == 0 && (s.ended || s.magic == magic10):
		return head{}, io.EOF
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return head{}, damaged("it ends in the middle")
	case err != nil:
		return head{}, err
	case s.ended:
		return head{}, damaged("it goes on after its end")
	}
	h := head{offset: int64(binary.BigEndian.Uint64(raw[8:])), length: int64(binary.BigEndian.Uint64(raw[16:])), kind: kind(binary.BigEndian.Uint32(raw[24:]))}
	if err := s.check(binary.BigEndian.Uint64(raw[:]), h); err != nil {
		return head{}, err
	}
	s.seen.count(h.kind)
	if h.kind == kindEnd {
		return h, s.end(h)
	}
	return h, nil
}

func (s *records) check(got uint64, h head) error {
	if s.magic == 0 {
		switch {
		case got == magic && h.kind != kindBegin:
			return damaged("it has no beginning")
		case got != magic && got != magic10:
			return fmt.Errorf("%w: it does not begin as a backup of a volume", ErrForeign)
		}
		s.magic = got
	} else if got != s.magic || h.kind == kindBegin {
		return damaged("a record does not begin as one")
	}
	known := h.kind <= kindEnd || h.kind&kindOptional != 0
	if !known || s.magic == magic10 && h.kind > kindUnmap || h.offset < 0 || h.length < 0 || h.offset+h.length < 0 {
		return damaged("it has a record of kind %d at %d with %d bytes", h.kind, h.offset, h.length)
	}
	return nil
}

// end compares the number of records with what the end says.
func (s *records) end(h head) error {
	var raw [endSize]byte
	if h.length != endSize {
		return damaged("its end has %d bytes", h.length)
	}
	if _, err := io.ReadFull(s.r, raw[:]); err != nil {
		return damaged("its end is cut off")
	}
	s.ended = true
	said := tally{int64(binary.BigEndian.Uint64(raw[:])), int64(binary.BigEndian.Uint64(raw[8:])), int64(binary.BigEndian.Uint64(raw[16:]))}
	if said != s.seen {
		return damaged("it has %d records, and its end says %d", s.seen.Records, said.Records)
	}
	return nil
}
