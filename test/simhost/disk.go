package simhost

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// maxContentBytes is the maximum size of a device's content entries when they are encoded as JSON.
const maxContentBytes = 64 << 10

// metadataBytes is the part of a device that DRBD's metadata occupies at least.
const metadataBytes = 32 << 10

var _ hostio.DiskOpener = (*Process)(nil)

// disk presents the content entries of a device as bytes: a JSON object at the start, followed by zeros.
// DRBD's metadata differs between replicas, and follows the data as on a real disk.
type disk struct {
	p       *Process
	path    string
	content *Content
	size    int64
	head    []byte
	// tail is DRBD's metadata, which starts at tailOffset.
	tail       []byte
	tailOffset int64
	written    bool
	// hasMarked is set after a write of bits to where DRBD keeps its bitmap.
	hasMarked bool
}

// OpenDisk opens a device or an image.
func (p *Process) OpenDisk(ctx context.Context, path string, write bool) (hostio.Disk, error) {
	d := &disk{p: p, path: path}
	err := p.operate(ctx, Point{Op: OpRead, Path: path}, func() error {
		if dev := p.m.findDevice(path); dev != nil {
			d.content, d.size = dev.content(), dev.size()
		} else if node := p.m.files.at(path); node != nil && node.kind == 'f' {
			d.content, d.size = node.content, node.size
		} else {
			return pathErr("open", path, syscall.ENOENT)
		}
		return d.load()
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}

// load encodes the content entries. The caller must hold the machine's lock.
func (d *disk) load() error {
	entries := d.content.all()
	d.head = make([]byte, maxContentBytes)
	if d.size >= maxContentBytes+metadataBytes {
		d.tail, d.tailOffset = []byte(entries[keyDRBD]), cmp.Or(d.content.metadataOffset, d.size-metadataBytes)
		delete(entries, keyDRBD)
	}
	if len(entries) == 0 {
		return nil
	}
	text, err := json.Marshal(entries)
	if err != nil || len(text) > maxContentBytes {
		return fmt.Errorf("sim: the content of %s is too large: %w", d.path, err)
	}
	copy(d.head, text)
	return nil
}

// OpenDisk opens a device or an image as the machine's default process.
func (m *Machine) OpenDisk(ctx context.Context, path string, write bool) (hostio.Disk, error) {
	return m.defaultProcess().OpenDisk(ctx, path, write)
}

// OpenOutput implements hostio.DiskOpener.
func (p *Process) OpenOutput(ctx context.Context, c hostio.Cmd) (io.ReadCloser, error) {
	r, err := p.Run(ctx, c)
	if err != nil {
		return nil, err
	}
	if r.ExitCode != 0 {
		return nil, &hostio.ExitError{Cmd: c, Result: r}
	}
	return io.NopCloser(bytes.NewReader(r.Stdout)), nil
}

// OpenOutput runs the command as the machine's default process.
func (m *Machine) OpenOutput(ctx context.Context, c hostio.Cmd) (io.ReadCloser, error) {
	return m.defaultProcess().OpenOutput(ctx, c)
}

func (d *disk) Size() int64 { return d.size }

func (d *disk) checkAlive() (err error) {
	d.p.m.withLock(func() { err = d.p.checkAlive() })
	return err
}

func (d *disk) ReadAt(b []byte, off int64) (int, error) {
	if err := d.checkAlive(); err != nil {
		return 0, err
	}
	n := int(min(int64(len(b)), max(d.size-off, 0)))
	clear(b[:n])
	if off < maxContentBytes {
		copy(b[:n], d.head[off:])
	}
	if d.coversTail(off, int64(n)) {
		copy(b[max(d.tailOffset-off, 0):n], d.tail[max(off-d.tailOffset, 0):])
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (d *disk) WriteAt(b []byte, off int64) (int, error) {
	if err := d.checkAlive(); err != nil {
		return 0, err
	}
	if off+int64(len(b)) > d.size {
		return 0, pathErr("write", d.path, syscall.ENOSPC)
	}
	if off < maxContentBytes {
		copy(d.head[off:], b)
		d.written = true
	}
	d.eraseTail(off, int64(len(b)))
	beyondHead := b[min(max(maxContentBytes-off, 0), int64(len(b))):]
	if i := bytes.IndexByte(beyondHead, '{'); i >= 0 {
		text, _, _ := bytes.Cut(beyondHead[i:], []byte{0})
		d.tail, d.tailOffset, d.written = bytes.Clone(text), off+int64(len(b)-len(beyondHead)+i), true
	} else if slices.ContainsFunc(beyondHead, func(bits byte) bool { return bits != 0 }) {
		d.hasMarked = true
	}
	return len(b), nil
}

func (d *disk) coversTail(off, length int64) bool {
	return len(d.tail) > 0 && off < d.tailOffset+int64(len(d.tail)) && d.tailOffset < off+length
}

func (d *disk) eraseTail(off, length int64) {
	if d.coversTail(off, length) {
		d.tail, d.written = nil, true
	}
}

func (d *disk) DataRanges(yield func(offset, length int64) bool) error {
	if yield(0, min(d.size, maxContentBytes)) && len(d.tail) > 0 {
		yield(d.tailOffset, metadataBytes)
	}
	return nil
}

func (d *disk) ZeroRange(off, length int64) error {
	if off < maxContentBytes {
		clear(d.head[off:min(off+length, maxContentBytes)])
		d.written = true
	}
	d.eraseTail(off, length)
	return d.checkAlive()
}

// Sync decodes the written bytes and stores them as the content entries of the device.
func (d *disk) Sync() error {
	return d.p.operate(context.Background(), Point{Op: OpWrite, Path: d.path}, func() error {
		if dev := d.p.m.findDevice(d.path); d.hasMarked && dev != nil {
			markAllContent(dev)
		}
		if !d.written {
			return nil
		}
		text := d.head
		for len(text) > 0 && text[len(text)-1] == 0 {
			text = text[:len(text)-1]
		}
		entries := map[string]string{}
		if len(text) > 0 {
			if err := json.Unmarshal(text, &entries); err != nil {
				return fmt.Errorf("sim: the data written to %s is not a JSON object of content entries: %w",
					d.path, err)
			}
		}
		d.content.Wipe()
		for k, v := range entries {
			d.content.Set(k, v)
		}
		if len(d.tail) > 0 {
			d.content.Set(keyDRBD, string(d.tail))
			d.content.metadataOffset = d.tailOffset
		}
		d.p.m.noteChange()
		return nil
	})
}

func (*disk) Close() error { return nil }
