package shipping

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"hash"
	"io"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
)

// maxBufferedBytes limits how much of a part is buffered until its checksum has been verified. The length of
// a part comes from the bucket and must not determine memory use.
const maxBufferedBytes = 32 << 20

// decompressor decompresses an object part by part. It distinguishes corrupt data from errors of the store.
type decompressor struct {
	ctx  context.Context
	z    *zstd.Decoder
	from *partReader
	// onPartDone is called with the number of completed parts before the next part is started.
	onPartDone func(parts int) error
}

// Read implements io.Reader.
func (d *decompressor) Read(b []byte) (int, error) {
	// A few compressed bytes can expand to gigabytes without any request to the store, so check ctx here.
	for d.ctx.Err() == nil {
		n, err := d.z.Read(b)
		switch {
		case err == nil, n > 0 && errors.Is(err, io.EOF):
			return n, nil
		case d.from.err != nil:
			return n, d.from.err
		case !errors.Is(err, io.EOF):
			return n, damagedError("%v", err)
		}
		if err := d.nextPart(); err != nil {
			return 0, err
		}
	}
	return 0, d.ctx.Err()
}

// nextPart advances to the next part. It returns io.EOF at the end of the object.
func (d *decompressor) nextPart() error {
	if err := d.from.next(); err != nil {
		return err
	}
	if d.onPartDone != nil {
		if err := d.onPartDone(d.from.index); err != nil {
			return err
		}
	}
	return d.z.Reset(d.from)
}

// partReader reads the current part of an object. It returns the last bytes of a part only if the checksum of
// the part is correct. If no parts are known, it reads the entire object.
type partReader struct {
	r     *objectReader
	parts []Part
	index int
	// bytesRead is the number of bytes read from the current part, and sum is their checksum. verified is set
	// once the checksum of the complete part has matched.
	bytesRead int64
	sum       hash.Hash
	verified  bool
	buffer    bytes.Buffer
	// plain yields the decrypted content of buffer. It is nil once that has been read.
	plain io.Reader
	// err is sticky, so that the data of a rejected part is never returned. It is never io.EOF.
	err error
}

// Read implements io.Reader.
func (c *partReader) Read(b []byte) (n int, err error) {
	switch {
	case c.err != nil:
		return 0, c.err
	case len(c.parts) == 0:
		if n, err = c.r.Read(b); err != io.EOF { //nolint:errorlint // a wrapped EOF is a broken connection
			c.err = err
		}
		return n, err
	}
	for n == 0 && len(b) > 0 {
		if c.plain == nil {
			if c.verified {
				return 0, io.EOF
			}
			c.err = c.fill(c.parts[c.index])
			if c.err == nil {
				c.plain, c.err = decrypt(&c.buffer, c.r.DataKey)
			}
			if c.err != nil {
				return 0, c.err
			}
		}
		if n, err = c.plain.Read(b); err == io.EOF { //nolint:errorlint // a wrapped EOF means truncated data
			c.plain = nil
		} else if err != nil {
			c.err = damagedError("%v", err)
			return 0, c.err
		}
	}
	return n, nil
}

func decrypt(part io.Reader, dataKey string) (io.Reader, error) {
	if dataKey == "" {
		return part, nil
	}
	if identity, err := age.ParseHybridIdentity(dataKey); err == nil {
		if plain, err := age.Decrypt(part, identity); err == nil {
			return plain, nil
		}
	}
	return nil, damagedError("a part cannot be decrypted")
}

func (c *partReader) fill(p Part) error {
	want := min(max(p.Bytes-c.bytesRead, 0), maxBufferedBytes)
	if p.ChunkBytes > 0 {
		want = min(want, p.ChunkBytes)
	}
	c.buffer.Reset()
	c.buffer.Grow(int(want) + bytes.MinRead)
	if _, err := io.CopyN(&c.buffer, c.r, want); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return damagedError("it is shorter than the data that was written")
	} else if err != nil {
		return err
	}
	if p.ChunkBytes > 0 {
		sum := sha256.Sum256(c.buffer.Bytes())
		c.sum.Write(sum[:])
	} else {
		c.sum.Write(c.buffer.Bytes())
	}
	c.bytesRead += want
	if c.bytesRead < p.Bytes {
		return nil
	}
	c.verified = bytes.Equal(c.sum.Sum(nil), p.Sum)
	if !c.verified {
		return damagedError("the checksum of a part of %d bytes is wrong", p.Bytes)
	}
	return nil
}

// next advances to the next part. It returns io.EOF at the end of the object.
func (c *partReader) next() error {
	isLast := c.index+1 >= len(c.parts)
	if isLast || c.parts[c.index+1].Segment != c.r.segment {
		_, err := io.ReadFull(c.r, make([]byte, 1))
		if err == nil {
			return damagedError("it is longer than the data that was written")
		}
		if isLast || !errors.Is(err, io.EOF) {
			return err
		}
		c.r.close()
		c.r.segment, c.r.offset = c.parts[c.index+1].Segment, 0
	}
	c.index, c.bytesRead, c.verified = c.index+1, 0, false
	c.sum.Reset()
	return nil
}
