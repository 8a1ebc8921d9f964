package rest

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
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

// TestSlowUploadsDelayOnlyTheirClient checks that a client's unfinished uploads block neither small requests nor
// the large requests of other clients, and that the memory remains limited.
func TestSlowUploadsDelayOnlyTheirClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBodyBuffer()
		large := strings.Repeat("a", 2*smallMessageBytes)
		read := func(host string, body io.Reader) error {
			r := httptest.NewRequest(http.MethodPut, "/v1/nodes/x", body)
			r.ContentLength, r.RemoteAddr = -1, host+":1234" // chunked encoding
			_, free, err := b.Read(httptest.NewRecorder(), r)
			if err == nil {
				free()
			}
			return err
		}
		stalled, end := io.Pipe()
		var uploads sync.WaitGroup
		stall := func(host, sent string) {
			uploads.Go(func() { _ = read(host, io.MultiReader(strings.NewReader(sent), stalled)) })
			synctest.Wait()
		}
		expect := func(host, body string, accepted bool) {
			t.Helper()
			if err := read(host, strings.NewReader(body)); (err == nil) != accepted {
				t.Errorf("%d bytes from %s: %v", len(body), host, err)
			}
		}
		expect("a", strings.Repeat("a", maxBodyBytes+1), false)
		stall("a", " ")
		expect("a", large, true)
		for range 10 {
			stall("a", large)
		}
		expect("b", large, true)
		expect("a", "{}", true)
		expect("a", large, false)
		for _, host := range []string{"b", "c", "d"} {
			stall(host, large)
		}
		expect("e", large, false)
		_ = end.Close()
		uploads.Wait()
		if len(b.shares) > 0 {
			t.Errorf("shares are left: %v", b.shares)
		}
	})
}
