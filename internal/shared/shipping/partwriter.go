package shipping

import (
	"bytes"
	"encoding/binary"
	"io"

	"filippo.io/age"
)

const (
	// skippableMagic starts a Zstandard frame that decoders ignore (RFC 8878, section 3.1.2).
	skippableMagic       = 0x184D2A50
	skippableHeaderBytes = 8
	// reservedBytes keeps room in a part for the header of the padding, or for the end record.
	reservedBytes = 256
	// maxEncryptionOverhead is the most that age adds to a part.
	maxEncryptionOverhead = 8 << 10
)

// partWriter collects whole frames in a part, and optionally encrypts them. Its writes go to memory and cannot fail.
type partWriter struct {
	buffer *bytes.Buffer
	w      io.Writer
	// free is the number of bytes that the part can still take.
	free int
}

func newPartWriter(buffer []byte, size int, dataKey string) (*partWriter, error) {
	p := &partWriter{buffer: bytes.NewBuffer(buffer), free: size}
	p.w = p.buffer
	if dataKey == "" {
		return p, nil
	}
	identity, err := age.ParseHybridIdentity(dataKey)
	if err == nil {
		p.w, err = age.Encrypt(p.buffer, identity.Recipient())
	}
	return p, err
}

func (p *partWriter) hasRoomFor(frame []byte) bool { return len(frame)+reservedBytes <= p.free }

func (p *partWriter) write(b []byte) {
	_, _ = p.w.Write(b)
	p.free -= len(b)
}

// pad fills the part, because Cloudflare R2 requires that all parts but the last have the same size.
func (p *partWriter) pad() {
	start := binary.LittleEndian.AppendUint32(nil, skippableMagic)
	p.write(binary.LittleEndian.AppendUint32(start, uint32(p.free-skippableHeaderBytes)))
	for p.free > 0 {
		p.write(zeroes[:min(p.free, len(zeroes))])
	}
}

func (p *partWriter) finish() []byte {
	if encrypter, ok := p.w.(io.Closer); ok {
		_ = encrypter.Close()
	}
	return p.buffer.Bytes()
}
