package shipping

import (
	"bytes"
	"context"
	"errors"
	"hash"
	"io"

	"github.com/klauspost/compress/zstd"
)

// heldBytes is how much of a part is held back until its checksum is known. The length of a part comes
// from the bucket, and must not decide how much memory is taken.
const heldBytes = 32 << 20

// decoded decompresses an object part by part, and tells damage that the decompression has found from
// a store that fails.
type decoded struct {
	ctx  context.Context
	z    *zstd.Decoder
	from *checked
	// passed is told how many parts were handed on, before the next part is begun.
	passed func(parts int) error
}

// Read implements io.Reader.
func (d *decoded) Read(b []byte) (int, error) {
	// A few bytes of an object can stand for gigabytes, during which the store is not asked.
	for d.ctx.Err() == nil {
		n, err := d.z.Read(b)
		switch {
		case err == nil, n > 0 && errors.Is(err, io.EOF):
			return n, nil
		case d.from.err != nil:
			return n, d.from.err
		case !errors.Is(err, io.EOF):
			return n, damaged("%v", err)
		}
		if err := d.nextPart(); err != nil {
			return 0, err
		}
	}
	return 0, d.ctx.Err()
}

// nextPart goes on behind the part that has ended; io.EOF is the end of the object.
func (d *decoded) nextPart() error {
	if err := d.from.next(); err != nil {
		return err
	}
	if d.passed != nil {
		if err := d.passed(d.from.at); err != nil {
			return err
		}
	}
	return d.z.Reset(d.from)
}

// checked reads the part at an index, and hands on its end only if its checksum is right. Without parts
// it reads all of the object.
type checked struct {
	r     io.Reader
	parts []Part
	at    int
	// got is how many bytes of the part have come, sum their checksum; whole tells that it is right.
	got   int64
	sum   hash.Hash
	whole bool
	ready bytes.Buffer
	// err stays, so that a part that was refused is never handed on. It is never io.EOF.
	err error
}

// Read implements io.Reader.
func (c *checked) Read(b []byte) (n int, err error) {
	switch {
	case c.err != nil:
		return 0, c.err
	case len(c.parts) == 0:
		if n, err = c.r.Read(b); err != io.EOF { //nolint:errorlint // a wrapped EOF is a connection that broke
			c.err = err
		}
		return n, err
	case c.ready.Len() == 0 && !c.whole:
		if c.err = c.fill(c.parts[c.at]); c.err != nil {
			return 0, c.err
		}
	}
	return c.ready.Read(b)
}

func (c *checked) fill(p Part) error {
	want := min(max(p.Bytes-c.got, 0), heldBytes)
	c.ready.Reset()
	c.ready.Grow(int(want) + bytes.MinRead)
	if _, err := io.CopyN(&c.ready, c.r, want); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return damaged("it is shorter than what was written")
	} else if err != nil {
		return err
	}
	c.sum.Write(c.ready.Bytes())
	if c.got += want; c.got < p.Bytes {
		return nil
	}
	if c.whole = bytes.Equal(c.sum.Sum(nil), p.Sum); !c.whole {
		return damaged("the checksum of a part of %d bytes is wrong", p.Bytes)
	}
	return nil
}

// next turns to the next part; io.EOF is the end of the object.
func (c *checked) next() error {
	if c.at+1 < len(c.parts) {
		c.at, c.got, c.whole = c.at+1, 0, false
		c.sum.Reset()
		return nil
	}
	if _, err := io.ReadFull(c.r, make([]byte, 1)); err != nil {
		return err
	}
	return damaged("it is longer than what was written")
}
