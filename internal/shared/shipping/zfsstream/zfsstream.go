// Package zfsstream parses the full and incremental volume streams that "zfs send" writes without options.
// Parsing them here instead of using "zfs receive" allows restoring a ZFS backup into any kind of pool and
// verifying it without a pool. It also keeps untrusted data away from the kernel's parser.
//
// Next returns io.EOF only after an end record whose checksum covers the entire stream.
package zfsstream

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// The layout is that of dmu_replay_record_t in OpenZFS, in little-endian byte order.
const (
	// MagicBytes is the number of bytes that HasMagic needs.
	MagicBytes = 16

	magic           = 0x2F5BACBAC
	recordBytes     = 312
	checksumOffset  = recordBytes - 32
	maxPayloadBytes = 16 << 20
	// singleSnapshot is the header type of a stream created without "zfs send -R". plainFeatures are the
	// feature flags that do not affect write records: spill blocks, large blocks and large dnodes.
	singleSnapshot = 1
	plainFeatures  = 1<<2 | 1<<19 | 1<<23
	volumeDataset  = 3
	// dataObject is the object that holds a volume's content. The volume's other object holds its size.
	dataObject = 1
)

// Record types.
const (
	typeBegin = iota
	typeObject
	typeFreeObjects
	typeWrite
	typeFree
	typeEnd
)

// Errors for streams that cannot be read.
var (
	ErrDamaged     = errors.New("damaged ZFS stream")
	ErrUnsupported = errors.New("unsupported ZFS stream")
)

// HasMagic reports whether prefix is the start of a "zfs send" stream.
func HasMagic(prefix []byte) bool {
	return len(prefix) >= MagicBytes && binary.LittleEndian.Uint64(prefix) == typeBegin &&
		binary.LittleEndian.Uint64(prefix[8:]) == magic
}

// Change is a byte range of a volume and its new content.
type Change struct {
	Offset, Length int64
	// Data is valid until the next call of Next. If it is nil, the range was freed: it reads as zeros, and
	// may extend beyond the end of the volume.
	Data []byte
}

// Reader reads the changes of one stream.
type Reader struct {
	// Incremental is set if the changes apply on top of an earlier snapshot.
	Incremental bool

	in      io.Reader
	sum     fletcher4
	record  [recordBytes]byte
	payload []byte
}

// NewReader reads the begin record. Errors either match ErrDamaged or ErrUnsupported, or are read errors of
// in.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{in: in}
	if err := r.readFull(r.record[:]); err != nil {
		return nil, err
	}
	r.sum.add(r.record[:])
	switch version := r.field64(16); {
	case !HasMagic(r.record[:]):
		return nil, fmt.Errorf("%w: it has no begin record", ErrDamaged)
	case version&3 != singleSnapshot || version>>2&^plainFeatures != 0:
		return nil, fmt.Errorf("%w: it was created with zfs send options (version field %#x)", ErrUnsupported, version)
	case r.field32(32) != volumeDataset:
		return nil, fmt.Errorf("%w: it holds a file system, not a volume", ErrUnsupported)
	}
	r.Incremental = r.field64(48) != 0
	return r, nil
}

// Next returns the next change, or io.EOF after the last change.
func (r *Reader) Next() (Change, error) {
	for {
		err := r.readRecord()
		if err != nil {
			return Change{}, err
		}
		switch kind, isData := r.field32(0), r.field64(8) == dataObject; kind {
		case typeEnd:
			return Change{}, r.checkEndOfStream()
		case typeObject:
			err = r.readPayload((r.field32(28) + 7) &^ 7)
		case typeWrite:
			if err = r.readPayload(r.field64(32)); err == nil && isData {
				return newChange(r.field64(24), r.field64(32), r.payload), nil
			}
		case typeFree:
			if isData {
				return newChange(r.field64(16), r.field64(24), nil), nil
			}
		case typeFreeObjects: // the two objects of a volume are never freed
		default:
			err = fmt.Errorf("%w: it has a record of type %d", ErrUnsupported, kind)
		}
		if err != nil {
			return Change{}, err
		}
	}
}

// newChange limits offset and length so that their sum cannot overflow. ZFS encodes "to the end" as a length
// with all bits set.
func newChange(offset, length uint64, data []byte) Change {
	const limit = math.MaxInt64 / 2
	return Change{Offset: int64(min(offset, limit)), Length: int64(min(length, limit)), Data: data}
}

// readRecord reads a record and verifies its trailing checksum, which covers all preceding bytes of the
// stream.
func (r *Reader) readRecord() error {
	if err := r.readFull(r.record[:]); err != nil {
		return err
	}
	r.sum.add(r.record[:checksumOffset])
	for i, want := range r.sum {
		if r.field64(checksumOffset+8*i) != want {
			return fmt.Errorf("%w: the checksum of a record is wrong", ErrDamaged)
		}
	}
	r.sum.add(r.record[checksumOffset:])
	return nil
}

func (r *Reader) readPayload(n uint64) error {
	if n > maxPayloadBytes || n%8 != 0 {
		return fmt.Errorf("%w: a record claims %d bytes", ErrDamaged, n)
	}
	if uint64(cap(r.payload)) < n {
		r.payload = make([]byte, n)
	}
	r.payload = r.payload[:n]
	if err := r.readFull(r.payload); err != nil {
		return err
	}
	r.sum.add(r.payload)
	return nil
}

func (r *Reader) checkEndOfStream() error {
	if _, err := io.ReadFull(r.in, r.record[:1]); err != nil {
		return err
	}
	return fmt.Errorf("%w: it has data after its end record", ErrDamaged)
}

func (r *Reader) readFull(b []byte) error {
	_, err := io.ReadFull(r.in, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: it ends before its end record", ErrDamaged)
	}
	return err
}

func (r *Reader) field32(offset int) uint64 {
	return uint64(binary.LittleEndian.Uint32(r.record[offset:]))
}

func (r *Reader) field64(offset int) uint64 { return binary.LittleEndian.Uint64(r.record[offset:]) }

// fletcher4 is ZFS's running checksum over 32-bit words.
type fletcher4 [4]uint64

func (f *fletcher4) add(data []byte) {
	a, b, c, d := f[0], f[1], f[2], f[3]
	for ; len(data) >= 4; data = data[4:] {
		a += uint64(binary.LittleEndian.Uint32(data))
		b += a
		c += b
		d += c
	}
	*f = fletcher4{a, b, c, d}
}
