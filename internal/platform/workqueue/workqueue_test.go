package workqueue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueue(t *testing.T) {
	const s = time.Second
	type result struct {
		again time.Duration
		err   error
	}
	failure := result{err: errors.New("failed")}
	for name, c := range map[string]struct {
		// Each call takes a second. results are returned by the first calls.
		results []result
		act     func(q *Queue)
		want    []string
	}{
		"two workers": {act: func(q *Queue) { q.Add("a"); q.Add("b"); q.Add("c") },
			want: []string{"a 0s", "b 0s", "c 1s"}},
		"added while running": {act: func(q *Queue) { q.Add("a"); synctest.Wait(); q.Add("a"); q.Add("a") },
			want: []string{"a 0s", "a 1s"}},
		"earliest timer": {act: func(q *Queue) { q.AddAfter("a", 9*s); q.AddAfter("a", s); q.AddAfter("a", 5*s) },
			want: []string{"a 1s"}},
		"a timer set while running": {act: func(q *Queue) { q.Add("a"); synctest.Wait(); q.AddAfter("a", 3*s) },
			want: []string{"a 0s", "a 3s"}},
		"again": {results: []result{{again: 3 * s}}, act: func(q *Queue) { q.Add("a") },
			want: []string{"a 0s", "a 4s"}},
		"backoff doubles and resets": {results: []result{failure, failure, {again: s}, failure},
			act: func(q *Queue) { q.Add("a") }, want: []string{"a 0s", "a 1.25s", "a 2.75s", "a 4.75s", "a 6s"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				var got []string
				start := time.Now()
				q := New(2, func(_ context.Context, key string) (time.Duration, error) {
					mu.Lock()
					n := len(got)
					got = append(got, fmt.Sprint(key, " ", time.Since(start)))
					mu.Unlock()
					time.Sleep(s) // simulated time
					if n < len(c.results) {
						return c.results[n].again, c.results[n].err
					}
					return 0, nil
				})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				go c.act(q)
				q.Run(ctx)
				if slices.Sort(got); !slices.Equal(got, c.want) {
					t.Errorf("got the calls %q, want %q", got, c.want)
				}
				if len(q.entries) != 0 {
					t.Errorf("the idle queue retains %d keys", len(q.entries))
				}
			})
		})
	}
}
