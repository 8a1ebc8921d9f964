package simhost

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// markBytes is the maximum size of a device's encoded marks.
const markBytes = 64 << 10

var _ hostio.Disks = (*Process)(nil)

// disk presents the marks of a device as bytes: a JSON object at the start, followed by zeros.
type disk struct {
	p       *Process
	path    string
	content *Content
	size    int64
	head    []byte
	written bool
}

// OpenDisk opens a device or an image.
func (p *Process) OpenDisk(ctx context.Context, path string, write bool) (hostio.Disk, error) {
	d := &disk{p: p, path: path, head: make([]byte, markBytes)}
	err := p.operate(ctx, Point{Op: OpRead, Path: path}, func() error {
		if dev := p.m.findDevice(path); dev != nil {
			d.content, d.size = dev.content(), dev.size()
		} else if node := p.m.files.at(path); node != nil && node.kind == 'f' {
			d.content, d.size = node.content, node.size
		} else {
			return pathErr("open", path, syscall.ENOENT)
		}
		if marks := d.content.all(); len(marks) > 0 {
			text, err := json.Marshal(marks)
			if err != nil || len(text) > markBytes {
				return fmt.Errorf("sim: the marks of %s do not fit: %w", path, err)
			}
			copy(d.head, text)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}

// OpenDisk opens a device or an image as the machine's own process.
func (m *Machine) OpenDisk(ctx context.Context, path string, write bool) (hostio.Disk, error) {
	return m.ownProcess().OpenDisk(ctx, path, write)
}

// OpenOutput implements hostio.Disks.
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

// OpenOutput runs the command as the machine's own process.
func (m *Machine) OpenOutput(ctx context.Context, c hostio.Cmd) (io.ReadCloser, error) {
	return m.ownProcess().OpenOutput(ctx, c)
}

func (d *disk) Size() int64 { return d.size }

func (d *disk) alive() (err error) {
	d.p.m.do(func() { err = d.p.alive() })
	return err
}

func (d *disk) ReadAt(b []byte, off int64) (int, error) {
	if err := d.alive(); err != nil {
		return 0, err
	}
	n := int(min(int64(len(b)), max(d.size-off, 0)))
	clear(b[:n])
	if off < markBytes {
		copy(b[:n], d.head[off:])
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (d *disk) WriteAt(b []byte, off int64) (int, error) {
	if err := d.alive(); err != nil {
		return 0, err
	}
	if off+int64(len(b)) > d.size {
		return 0, pathErr("write", d.path, syscall.ENOSPC)
	}
	if off < markBytes {
		copy(d.head[off:], b)
		d.written = true
	}
	return len(b), nil
}

func (d *disk) DataRanges(yield func(offset, length int64) bool) error {
	yield(0, min(d.size, markBytes))
	return nil
}

func (d *disk) ZeroRange(off, length int64) error {
	if off < markBytes {
		clear(d.head[off:min(off+length, markBytes)])
		d.written = true
	}
	return d.alive()
}

// Sync decodes the written bytes and stores the marks on the device.
func (d *disk) Sync() error {
	return d.p.operate(context.Background(), Point{Op: OpWrite, Path: d.path}, func() error {
		if !d.written {
			return nil
		}
		text := d.head
		for len(text) > 0 && text[len(text)-1] == 0 {
			text = text[:len(text)-1]
		}
		marks := map[string]string{}
		if len(text) > 0 {
			if err := json.Unmarshal(text, &marks); err != nil {
				return fmt.Errorf("sim: the data written to %s is not a valid set of marks: %w", d.path, err)
			}
		}
		d.content.Wipe()
		for k, v := range marks {
			d.content.Set(k, v)
		}
		d.p.m.changed()
		return nil
	})
}

func (*disk) Close() error { return nil }
