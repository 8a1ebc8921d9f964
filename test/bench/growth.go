package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// growth compares a cluster with one ten times as large. Requests for one object or one page should take the
// same time in both, and lists should not be held in memory.
func (b *bench) growth() {
	for _, definitions := range []int{10_000, 100_000} {
		b.measureSize(definitions)
	}
}

func (b *bench) measureSize(definitions int) {
	dir, err := os.MkdirTemp("", "holdfast-bench-")
	if err != nil {
		exitOnFailure{}.Fatalf("create a directory: %v", err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "holdfast.db")
	fill(path, definitions, 3)
	c := b.controller(dir, path, fmt.Sprintf("rsc%05d", definitions-1))
	starts := []time.Duration{c.took}
	for range b.runs - 1 {
		c.stop()
		c = b.controller(dir, path, fmt.Sprintf("rsc%05d", definitions-1))
		starts = append(starts, c.took)
	}
	c.took = median(starts)
	defer c.stop()
	small := definitions < 100_000
	limit := func(less, more time.Duration) time.Duration {
		if small {
			return less
		}
		return more
	}
	peak := memory(c.pid, "VmHWM")
	before := c.idleMemory()
	replicas := fmt.Sprintf("%d 000 resources: ", definitions*3/1000)
	b.add(replicas+"start", "< "+limit(time.Second, 3*time.Second).String(), c.took.Round(time.Millisecond).String(),
		c.took < limit(time.Second, 3*time.Second))
	b.add("  peak resident memory during startup", "< 600 MB", fmt.Sprintf("%d MB", peak/1000), peak < 600_000)
	b.add("  resident memory when idle", "< 600 MB", fmt.Sprintf("%d MB", before/1000), before < 600_000)
	for _, m := range []struct {
		what, query string
		limit       time.Duration
	}{
		{"filter for one resource", "?resources=rsc05000", time.Millisecond},
		{"first page of 500", "?limit=500", 15 * time.Millisecond},
		{"last page of 500", fmt.Sprintf("?limit=500&offset=%d", definitions*3-500), 15 * time.Millisecond},
		{"all", "", limit(500*time.Millisecond, 5*time.Second)},
	} {
		var took []time.Duration
		for start := time.Now(); len(took) < b.runs || time.Since(start) < time.Second/4; {
			t := time.Now()
			resp, err := http.Get(c.url + "/v1/view/resources" + m.query)
			if err == nil {
				_, err = io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
			}
			if err != nil {
				exitOnFailure{}.Fatalf("list resources: %v", err)
			}
			took = append(took, time.Since(t))
		}
		b.add("  "+m.what, "< "+m.limit.String(), median(took).Round(time.Millisecond/100).String(),
			median(took) < m.limit)
	}
	more := memory(c.pid, "VmHWM") - before
	if small {
		// A small heap is deliberately collected rarely; see server.TuneGC.
		b.add("  peak resident memory while listing", "< 300 MB", fmt.Sprintf("%d MB", (before+more)/1000),
			before+more < 300_000)
	} else {
		b.add("  peak memory while listing, above idle", "< 50 MB", fmt.Sprintf("%d MB", more/1000), more < 50_000)
	}
	rate, _ := c.changes(5000, 32)
	b.add("  changes, 32 in flight", "≥ 1000/s", fmt.Sprintf("%.0f/s", rate), rate >= 1000)
}

// idleMemory waits until the controller has released its startup memory and returns its resident memory in
// kB. It also resets the kernel's peak counter.
func (c controllerProcess) idleMemory() int64 {
	now := rss(c.pid)
	for before := 2 * now; now < before; before, now = now, rss(c.pid) {
		time.Sleep(2 * time.Second)
	}
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", c.pid), []byte("5"), 0); err != nil {
		exitOnFailure{}.Fatalf("reset the peak of resident memory: %v", err)
	}
	return now
}

// changes sets a property on the first count resource definitions. It returns the throughput and the latency
// of each request.
func (c controllerProcess) changes(count, inFlight int) (perSecond float64, took []time.Duration) {
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: inFlight}}
	defer client.CloseIdleConnections()
	took = make([]time.Duration, count)
	var g errgroup.Group
	g.SetLimit(inFlight)
	start := time.Now()
	body := fmt.Sprintf(`{"override_props":{"Aux/changed":"%d"}}`, start.UnixNano())
	for i := range count {
		g.Go(func() error {
			defer func(t time.Time) { took[i] = time.Since(t) }(time.Now())
			r, err := http.NewRequest(http.MethodPut, fmt.Sprintf("%s/v1/resource-definitions/rsc%05d?wait=false",
				c.url, i), strings.NewReader(body))
			if err != nil {
				return err
			}
			resp, err := client.Do(r)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			response, err := io.ReadAll(resp.Body)
			if resp.StatusCode >= http.StatusMultipleChoices {
				return fmt.Errorf("%s: %s", resp.Status, response)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		exitOnFailure{}.Fatalf("change a definition: %v", err)
	}
	return float64(count) / time.Since(start).Seconds(), took
}
