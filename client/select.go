package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

// A change must not be sent to two controllers, so the client cannot simply try them in parallel. Instead,
// the first request starts by probing for a controller that responds. If a controller does not respond within
// hedgeDelay, the next controller is probed in parallel. After probeTimeout, controllers that have not
// responded count as unreachable.
const (
	hedgeDelay   = 100 * time.Millisecond
	probeTimeout = 10 * time.Second
)

type pingResult struct {
	index int
	err   error
}

// selectController makes the first controller that responds the current controller. It remains selected until
// a request to it fails.
func (c *Client) selectController(callerCtx context.Context) error {
	if len(c.endpoints) < 2 || c.selected.Load() || c.cfg.Transport != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(callerCtx, probeTimeout)
	defer cancel()
	first, results := int(c.current.Load()), make(chan pingResult, len(c.endpoints))
	attempts, started := []Attempt{}, 0
	timer := time.NewTimer(0)
	defer timer.Stop()
	for len(attempts) < len(c.endpoints) {
		select {
		case <-timer.C:
			if started == len(c.endpoints) {
				continue
			}
			go c.ping(ctx, (first+started)%len(c.endpoints), results)
			started++
			timer.Reset(hedgeDelay)
		case a := <-results:
			if a.err == nil {
				c.current.Store(int64(a.index))
				c.selected.Store(true)
				return nil
			}
			attempts = append(attempts, Attempt{Controller: c.endpoints[a.index].Load().String(), Err: a.err})
			timer.Reset(0)
		}
	}
	if callerCtx.Err() != nil {
		return nil // the request itself reports the timeout
	}
	return &ConnectError{Attempts: attempts}
}

// ping requests a controller's version without credentials. Any response counts as success, including a
// redirect to TLS.
func (c *Client) ping(ctx context.Context, index int, results chan<- pingResult) {
	e := *c.endpoints[index].Load()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, e.BaseURL()+"/v1/controller/version", nil)
	if err != nil {
		results <- pingResult{index, err}
		return
	}
	res, err := c.exchange(req, e)
	if _, ok := errors.AsType[redirectError](err); ok {
		err = nil
	}
	if res != nil {
		_, _ = io.Copy(io.Discard, io.LimitReader(res.Body, maxErrorBody))
		res.Body.Close()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("no response within " + probeTimeout.String())
	}
	results <- pingResult{index, unwrapURLError(err)}
}
