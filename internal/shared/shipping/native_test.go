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
)

// native is a stream that ends with an error; io.EOF is its orderly end.
func native(stream []byte, end error) shipping.Source {
	return shipping.Source{Native: &shipping.Native{Bytes: int64(len(stream)), Open: func(context.Context) (io.ReadCloser, error) {
		return io.NopCloser(io.MultiReader(bytes.NewReader(stream), iotest.ErrReader(end))), nil
	}}}
}

func (v volume) zfsStream() []byte {
	var changes []zfsstream.Change
	for at := 0; at < len(v); at += 128 << 10 {
		changes = append(changes, zfsstream.Change{Offset: int64(at), Data: v[at : at+128<<10]})
	}
	return zfsstream.Encode(false, changes...)
}

// TestNativeResume: a stream goes on after its last part, unless its beginning has changed since.
func TestNativeResume(t *testing.T) {
	v := filled(6)[:24<<20]
	changed := slices.Clone(v)
	changed[0]++
	for wantBegun, then := range []volume{v, changed} {
		b := shippingtest.New()
		var kept shipping.Progress
		s := shipping.Sender{Store: b, Patience: quick(), Save: func(p shipping.Progress) error {
			if len(p.Parts) == 0 {
				return nil
			}
			kept, kept.Parts = p, slices.Clone(p.Parts[:1])
			return context.Canceled
		}}
		if _, err := s.Send(t.Context(), "v", native(v.zfsStream(), io.EOF), shipping.Progress{}); err == nil {
			t.Fatal("the sender was killed and knows nothing of it")
		}
		var begun atomic.Int64
		b.Fail(func(op, _ string) error {
			if op == "Begin" {
				begun.Add(1)
			}
			return nil
		})
		s.Save = nil
		sent, err := s.Send(t.Context(), "v", native(then.zfsStream(), io.EOF), kept)
		got := make(volume, len(v))
		if err = errors.Join(err, receive(b, "v", sent.Parts, got, true)); err != nil || !bytes.Equal(got, then) || int(begun.Load()) != wantBegun {
			t.Errorf("begun anew %d times, want %d; same data: %t; %v", begun.Load(), wantBegun, bytes.Equal(got, then), err)
		}
	}
}

// TestNativeFails: a command that fails after some output makes no object.
func TestNativeFails(t *testing.T) {
	b, failed := shippingtest.New(), errors.New("exit code 1")
	s := shipping.Sender{Store: b, Patience: quick()}
	if _, err := s.Send(t.Context(), "v", native(make([]byte, 2<<20), failed), shipping.Progress{}); !errors.Is(err, failed) || len(b.Keys()) > 0 {
		t.Errorf("objects %v, error %v", b.Keys(), err)
	}
}

// TestZFSIncrement: freed ranges read as zeroes, and damage within intact compression is found.
func TestZFSIncrement(t *testing.T) {
	b := shippingtest.New()
	good := zfsstream.Encode(true, zfsstream.Change{Offset: 12, Length: -1}, zfsstream.Change{Offset: 2, Data: []byte("new data")})
	restore := func(stream []byte, to volume) error {
		send(t, b, "v", native(stream, io.EOF))
		return receive(b, "v", nil, to, false)
	}
	got := volume("..............")
	if err := restore(good, got); err != nil || string(got) != "..new data..\x00\x00" {
		t.Errorf("restored %q, %v", got, err)
	}
	if err := restore(good, got[:9]); !errors.Is(err, shipping.ErrTooSmall) {
		t.Errorf("into a small volume: %v", err)
	}
	for name, bad := range map[string][]byte{"changed": bytes.Replace(good, []byte("new"), []byte("old"), 1), "without its end": good[:len(good)-312], "longer": slices.Concat(good, good)} {
		if err := restore(bad, got); !errors.Is(err, shipping.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
