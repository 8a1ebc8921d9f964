package agent

import (
	"context"
	"errors"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// TestScanRetriesOnce checks that a failed scan is retried once, unless it timed out.
func TestScanRetriesOnce(t *testing.T) {
	changed := errors.New("a file was deleted during the scan")
	for name, c := range map[string]struct {
		errs  []error
		scans int
		want  error
	}{
		"success": {[]error{nil}, 1, nil},
		"changed": {[]error{changed, nil}, 2, nil},
		"broken":  {[]error{changed, changed}, 2, changed},
		"timeout": {[]error{context.DeadlineExceeded}, 1, context.DeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLifecycle()
			defer l.cancel()
			scans := 0
			s := newScanner(func(context.Context, []provider.Pool) (provider.Observation, any, error) {
				scans++
				return provider.Observation{}, nil, c.errs[scans-1]
			}, l)
			if got := s.observe(t.Context(), 1); !errors.Is(got.err, c.want) || scans != c.scans {
				t.Errorf("%d scans: %v", scans, got.err)
			}
		})
	}
}
