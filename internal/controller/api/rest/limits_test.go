package rest

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestLargeMessagesWaitForMemory also checks that small messages never wait.
func TestLargeMessagesWaitForMemory(t *testing.T) {
	b := newMemoryLimits()
	done, err := reserve(t.Context(), b.lists, 2*listBudgetBytes, listBudgetBytes)
	if err != nil {
		t.Fatal(err)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := reserve(canceled, b.lists, smallMessageBytes+1, listBudgetBytes); err == nil {
		t.Error("a large response did not wait")
	}
	if _, err := reserve(canceled, b.lists, smallMessageBytes, listBudgetBytes); err != nil {
		t.Errorf("a small response waited: %v", err)
	}
	done()
	done() // releasing twice is harmless
	if _, err := reserve(t.Context(), b.lists, listBudgetBytes, listBudgetBytes); err != nil {
		t.Error(err)
	}
}

func TestSizeEstimateDecaysSlowly(t *testing.T) {
	var l sizeEstimate
	if l.neededBytes() != unknownListBytes {
		t.Errorf("initial estimate = %d, want unknownListBytes", l.neededBytes())
	}
	l.observe(1 << 20)
	l.observe(10)
	if got := l.neededBytes(); got < 1<<20 {
		t.Errorf("the estimate dropped to %d after one small response", got)
	}
}

// TestBodyBuffer checks that a standby controller applies the same limits to unauthenticated request bodies
// as the leader applies to authenticated ones.
func TestBodyBuffer(t *testing.T) {
	in := NewBodyBuffer()
	read := func(ctx context.Context, body string) (func(), error) {
		r := httptest.NewRequestWithContext(ctx, "PUT", "/v1/nodes/x", strings.NewReader(body))
		r.ContentLength = -1 // chunked encoding
		got, free, err := in.Read(httptest.NewRecorder(), r)
		if err == nil && string(got) != body {
			t.Errorf("sent %d bytes, read %d", len(body), len(got))
		}
		return free, err
	}
	if _, err := read(t.Context(), strings.Repeat("a", maxBodyBytes+1)); err == nil {
		t.Error("an oversized body was accepted")
	}
	free, err := read(t.Context(), "a")
	if err != nil {
		t.Fatal(err)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := read(canceled, "b"); err == nil {
		t.Error("the second request did not wait")
	}
	free()
	if _, err := read(t.Context(), "b"); err != nil {
		t.Error(err)
	}
}
