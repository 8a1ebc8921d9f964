package shipping_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// TestSegments crashes the sender of an encrypted object whenever it has saved new progress, and the receiver at each
// checkpoint.
func TestSegments(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	b, want, crash := shippingtest.New(), randomVolume(26<<20), errors.New("crash")
	var saved shipping.Progress
	var sent shipping.SentObject
	seen := map[string]bool{}
	s := shipping.Sender{Store: b, MaxParts: 2, Encrypt: true, Save: func(p shipping.Progress) error {
		state := fmt.Sprint(p.Segment, len(p.Parts), p.Completing)
		if saved = p; !seen[state] {
			seen[state] = true
			return crash
		}
		return nil
	}}
	untilDone := func(attempt func() error) {
		for err := attempt(); err != nil; err = attempt() {
			if !errors.Is(err, crash) {
				t.Fatal(err)
			}
		}
	}
	for range 2 { // the second call finds the object complete
		untilDone(func() (err error) { sent, err = s.Send(t.Context(), "k", want.source(), saved); return err })
	}
	got, r := make(volume, len(want)), shipping.Receiver{Store: b, DataKey: sent.DataKey}
	r.OnCheckpoint = func(at shipping.Checkpoint) error { r.From = at; return crash }
	untilDone(func() error { return r.Receive(t.Context(), "k", sent.Parts, got, int64(len(got)), true) })
	if !bytes.Equal(got, want) || len(b.Keys()) != 3 || len(sent.Parts) != 3 {
		t.Fatalf("got %d entries and the objects %v, want 3 of each and equal data", len(sent.Parts), b.Keys())
	}
	first := b.Object("k")
	if bytes.Contains(first, want[100:200]) {
		t.Error("the object is not encrypted")
	}
	for name, damaged := range map[string][]byte{
		"reordered parts":    slices.Concat(first[len(first)/2:], first[:len(first)/2]),
		"reordered segments": b.Object("k.segment-00001"),
		"truncated":          first[:len(first)/2],
		"extended":           append(bytes.Clone(first), 0),
	} {
		b.Set("k", damaged)
		r := shipping.Receiver{Store: b, DataKey: sent.DataKey}
		if err := r.Receive(t.Context(), "k", sent.Parts, nil, 0, true); !errors.Is(err, shipping.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
