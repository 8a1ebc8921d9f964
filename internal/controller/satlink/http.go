package satlink

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
)

// requestTimeout applies to all requests except the long-running ones, whose callers set their own deadline.
const requestTimeout = 20 * time.Second

// maxErrorBytes limits the headers of a response, and the body of an error.
const maxErrorBytes = 1 << 20

// httpPeer implements link.Peer over HTTP.
type httpPeer struct {
	base   string
	client *http.Client
	// plain is set once the satellite has turned out not to use the cluster's TLS. hasUserTLS reports whether
	// the user's TLS layer is in use.
	plain      atomic.Bool
	hasUserTLS bool
	// allowance is that of messageReader.
	allowance func() int
}

func newPeer(address string, connect func(context.Context) (net.Conn, error)) *httpPeer {
	// The connect function sets up TLS, so the HTTP client always uses the http scheme.
	p := &httpPeer{base: "http://" + address}
	p.client = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			MaxIdleConnsPerHost:    4,
			IdleConnTimeout:        time.Minute,
			MaxResponseHeaderBytes: maxErrorBytes,
			DisableCompression:     true,
			DialContext:            func(ctx context.Context, _, _ string) (net.Conn, error) { return connect(ctx) },
		},
	}
	return p
}

// LocalPeer connects to a satellite on this host through a Unix socket that only this user can open.
func LocalPeer(socket string) link.Peer {
	return newPeer("localhost", func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	})
}

func (p *httpPeer) Close() { p.client.CloseIdleConnections() }

func (p *httpPeer) send(ctx context.Context, path string, in any) (*http.Response, error) {
	body, err := json.Marshal(in)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the request: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("cannot create the request: %w", err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := p.client.Do(req)
	if inner, ok := errors.AsType[*url.Error](err); ok {
		return nil, inner.Err // the URL would suggest that the connection is not encrypted
	}
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, decodeError(resp, p.base)
}

// decodeError returns the error for a response whose status is not 200.
func decodeError(resp *http.Response, from string) error {
	r := &link.RefusedError{}
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	if err != nil || json.Unmarshal(data, &r.ErrorResponse) != nil || r.Problem.Message == "" {
		return fmt.Errorf("%s does not respond like a satellite: HTTP status %d", from, resp.StatusCode)
	}
	if size := bound(&r.ErrorResponse); size > maxStatusBytes {
		return violationf("it sent an error of %d KiB", size>>10)
	}
	return r
}

func roundTrip[Out any](ctx context.Context, p *httpPeer, path string, in any, timeout time.Duration) (Out, error) {
	var out Out
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	resp, err := p.send(ctx, path, in)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	body := &messageReader{r: resp.Body, limit: baseMessageCost, allowance: p.allowance}
	// An inventory describes devices that the database does not know, and package recovery validates it.
	isData := slices.Contains([]string{wire.PathCollect, wire.PathExtents, wire.PathInventory}, path)
	if isData || path == wire.PathShip {
		body.limit = bulkMessageCost
	}
	if err := json.NewDecoder(body).Decode(&out); err != nil {
		return out, fmt.Errorf("cannot read the satellite's response: %w", err)
	}
	if !isData && path != wire.PathReactor { // their content must not be changed
		bound(&out)
	}
	return out, nil
}

func (p *httpPeer) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	w, err := roundTrip[wire.Welcome](ctx, p, wire.PathHello, h, requestTimeout)
	if err == nil && p.plain.Load() && !p.hasUserTLS {
		w.Plain, w.Warnings = true, append(w.Warnings, plaintextWarning)
	}
	return w, err
}

// Leave implements link.Peer.
func (p *httpPeer) Leave(ctx context.Context, req wire.LeaveRequest) error {
	_, err := roundTrip[struct{}](ctx, p, wire.PathLeave, req, requestTimeout)
	return err
}

func (p *httpPeer) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	return roundTrip[wire.SetResponse](ctx, p, wire.PathApply, set, requestTimeout)
}

func (p *httpPeer) Ping(ctx context.Context, f wire.Fence) error {
	_, err := roundTrip[struct{}](ctx, p, wire.PathPing, f, pingTimeout)
	return err
}

func (p *httpPeer) Plan(ctx context.Context, req wire.PlanRequest) (wire.PlanResponse, error) {
	return roundTrip[wire.PlanResponse](ctx, p, wire.PathPlan, req, 0)
}

func (p *httpPeer) Physical(ctx context.Context, req wire.PhysicalRequest) (wire.PhysicalResponse, error) {
	return roundTrip[wire.PhysicalResponse](ctx, p, wire.PathPhysical, req, 0)
}

func (p *httpPeer) Inspect(ctx context.Context, req wire.InspectRequest) (wire.InspectResponse, error) {
	return roundTrip[wire.InspectResponse](ctx, p, wire.PathInspect, req, requestTimeout)
}

func (p *httpPeer) Stats(ctx context.Context, req wire.StatsRequest) (wire.StatsResponse, error) {
	return roundTrip[wire.StatsResponse](ctx, p, wire.PathStats, req, requestTimeout)
}

func (p *httpPeer) Snapshot(ctx context.Context, c wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	return roundTrip[wire.SnapshotResponse](ctx, p, wire.PathSnapshot, c, snapshotTimeout(c))
}

// snapshotTimeout outlasts the limit that the node applies to a phase.
func snapshotTimeout(c wire.SnapshotRequest) time.Duration {
	limitMS := c.LimitMS
	if c.Phase == wire.SnapshotPrepare {
		return 0 // preparing may copy data, so the caller sets the deadline
	}
	if c.Phase == wire.SnapshotHooks || c.Phase == wire.SnapshotResume {
		limitMS = max(limitMS, c.HookTimeoutMS)
	}
	return max(requestTimeout, time.Duration(limitMS)*time.Millisecond+requestTimeout/2)
}

func (p *httpPeer) Services(ctx context.Context, req wire.ServicesRequest) (wire.ServicesResponse, error) {
	return roundTrip[wire.ServicesResponse](ctx, p, wire.PathServices, req, requestTimeout)
}

func (p *httpPeer) Ship(ctx context.Context, req wire.ShipRequest) (wire.ShipResponse, error) {
	return roundTrip[wire.ShipResponse](ctx, p, wire.PathShip, req, requestTimeout)
}

func (p *httpPeer) Files(ctx context.Context, req wire.FilesRequest) (wire.FilesResponse, error) {
	return roundTrip[wire.FilesResponse](ctx, p, wire.PathFiles, req, requestTimeout)
}

func (p *httpPeer) Reactor(ctx context.Context, req wire.ReactorRequest) (wire.ReactorResponse, error) {
	return roundTrip[wire.ReactorResponse](ctx, p, wire.PathReactor, req, 0)
}

func (p *httpPeer) Collect(ctx context.Context, req wire.CollectRequest) (wire.CollectResponse, error) {
	return roundTrip[wire.CollectResponse](ctx, p, wire.PathCollect, req, 0)
}

func (p *httpPeer) LogLevel(ctx context.Context, req wire.LogLevelRequest) (wire.LogLevelResponse, error) {
	return roundTrip[wire.LogLevelResponse](ctx, p, wire.PathLogLevel, req, requestTimeout)
}

func (p *httpPeer) Watch(ctx context.Context, f wire.Fence, onReport func(wire.Report)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	resp, err := p.send(ctx, wire.PathWatch, f)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body := &messageReader{r: resp.Body, limit: baseMessageCost, allowance: p.allowance}
	dec := json.NewDecoder(body)
	// A satellite that stops reporting counts as offline, even if the connection is still open.
	silence := time.AfterFunc(reportTimeout, cancel)
	defer silence.Stop()
	limiter := rate.NewLimiter(reportCostPerSecond, reportCostBurst)
	for {
		var rep wire.Report
		if err := dec.Decode(&rep); err != nil {
			if ctx.Err() != nil {
				return fmt.Errorf("the satellite sent no report for %s", reportTimeout)
			}
			return fmt.Errorf("the satellite closed the connection: %w", err)
		}
		silence.Stop() // the controller's own delays are not the satellite's fault
		onReport(rep)
		if err := limiter.WaitN(ctx, min(max(body.cost, minReportCost), reportCostBurst)); err != nil {
			return err
		}
		body.next()
		silence.Reset(reportTimeout)
	}
}

// Extents implements link.Peer.
func (p *httpPeer) Extents(ctx context.Context, req wire.ExtentsRequest) (v1.SnapshotExtents, error) {
	return roundTrip[v1.SnapshotExtents](ctx, p, wire.PathExtents, req, 0)
}

// Inventory implements link.Peer.
func (p *httpPeer) Inventory(ctx context.Context, req wire.InventoryRequest) (wire.Inventory, error) {
	return roundTrip[wire.Inventory](ctx, p, wire.PathInventory, req, 0)
}
