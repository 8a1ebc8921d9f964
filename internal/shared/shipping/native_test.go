package shipping_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// nativeSource returns a native source that yields stream and then the error end. io.EOF is a regular end.
func nativeSource(stream []byte, end error) shipping.Source {
	return shipping.Source{Native: &shipping.NativeStream{
		Bytes: int64(len(stream)),
		Open: func(context.Context) (io.ReadCloser, error) {
			return io.NopCloser(io.MultiReader(bytes.NewReader(stream), iotest.ErrReader(end))), nil
		},
	}}
}

func (v volume) zfsStream() []byte {
	var changes []zfsstream.Change
	for at := 0; at < len(v); at += 128 << 10 {
		changes = append(changes, zfsstream.Change{Offset: int64(at), Data: v[at : at+128<<10]})
	}
	return zfsstream.Encode(false, changes...)
}

// TestNativeResume checks that a native stream resumes after its last part, unless its beginning has changed.
func TestNativeResume(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	v := mixedVolume(6)[:24<<20]
	changed := slices.Clone(v)
	changed[0]++
	for wantRestarts, resumed := range []volume{v, changed} {
		b := shippingtest.New()
		var saved shipping.Progress
		s := shipping.Sender{Store: b, Retry: quickRetry(), Save: func(p shipping.Progress) error {
			if len(p.Parts) == 0 {
				return nil
			}
			saved, saved.Parts = p, slices.Clone(p.Parts[:1])
			return context.Canceled
		}}
		if _, err := s.Send(t.Context(), "v", nativeSource(v.zfsStream(), io.EOF), shipping.Progress{}); err == nil {
			t.Fatal("Send succeeded although it was interrupted")
		}
		var restarts atomic.Int64
		b.Fail(func(op, _ string) error {
			if op == "CreateUpload" {
				restarts.Add(1)
			}
			return nil
		})
		s.Save = nil
		sent, err := s.Send(t.Context(), "v", nativeSource(resumed.zfsStream(), io.EOF), saved)
		got := make(volume, len(v))
		if err = errors.Join(err, receive(b, "v", sent.Parts, got, true)); err != nil || !bytes.Equal(got, resumed) ||
			int(restarts.Load()) != wantRestarts {
			t.Errorf("upload restarted %d times, want %d; same data: %t; %v",
				restarts.Load(), wantRestarts, bytes.Equal(got, resumed), err)
		}
	}
}

// TestNativeFailure checks that no object is created if the command fails after producing some output.
func TestNativeFailure(t *testing.T) {
	b, failed := shippingtest.New(), errors.New("exit code 1")
	s := shipping.Sender{Store: b, Retry: quickRetry()}
	if _, err := s.Send(t.Context(), "v", nativeSource(make([]byte, 2<<20), failed),
		shipping.Progress{}); !errors.Is(err,
		failed) || len(b.Keys()) > 0 {
		t.Errorf("objects %v, error %v", b.Keys(), err)
	}
}

// TestZFSIncremental checks that freed ranges read as zeros, and that damage is detected even if the
// compression layer is intact.
func TestZFSIncremental(t *testing.T) {
	b := shippingtest.New()
	intact := zfsstream.Encode(true, zfsstream.Change{
		Offset: 12,
		Length: -1,
	}, zfsstream.Change{Offset: 2, Data: []byte("new data")})
	restore := func(stream []byte, to volume) error {
		send(t, b, "v", nativeSource(stream, io.EOF))
		return receive(b, "v", nil, to, false)
	}
	got := volume("..............")
	if err := restore(intact, got); err != nil || string(got) != "..new data..\x00\x00" {
		t.Errorf("restored %q, %v", got, err)
	}
	if err := restore(intact, got[:9]); !errors.Is(err, shipping.ErrTooSmall) {
		t.Errorf("restore into a volume that is too small: %v", err)
	}
	for name, corrupt := range map[string][]byte{
		"changed":   bytes.Replace(intact, []byte("new"), []byte("old"), 1),
		"truncated": intact[:len(intact)-312],
		"longer":    slices.Concat(intact, intact),
	} {
		if err := restore(corrupt, got); !errors.Is(err, shipping.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
