package satlink

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
)

// deadline bounds every call but those that may take long, whose callers have limits of their own.
const deadline = 20 * time.Second

// httpPeer reaches a satellite over HTTP.
type httpPeer struct {
	base   string
	client *http.Client
	// plain is set once the satellite was found to answer without the cluster's TLS; outer
	// tells that there is the user's own.
	plain atomic.Bool
	outer bool
}

func newPeer(address string, connect func(context.Context) (net.Conn, error)) *httpPeer {
	// What guards a connection is the connection's matter: HTTP goes on top of it.
	return &httpPeer{base: "http://" + address, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return connect(ctx) }}}}
}

// LocalPeer reaches a satellite of this host at a Unix socket that nobody else can open.
func LocalPeer(socket string) link.Peer {
	return newPeer("localhost", func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "unix", socket) })
}

func (p *httpPeer) Close() { p.client.CloseIdleConnections() }

func (p *httpPeer) send(ctx context.Context, path string, in any) (*http.Response, error) {
	body, err := json.Marshal(in)
	if err != nil {
		return nil, fmt.Errorf("encode the message: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("make the request: %w", err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := p.client.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, refusalOf(resp, p.base)
}

// refusalOf reads an answer that is not 200.
func refusalOf(resp *http.Response, from string) error {
	r := &link.Refused{}
	data, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil || json.Unmarshal(data, &r.ErrorResponse) != nil || r.Problem.Message == "" {
		return fmt.Errorf("%s does not answer as a satellite: HTTP status %d", from, resp.StatusCode)
	}
	return r
}

func ask[Out any](ctx context.Context, p *httpPeer, path string, in any, limit time.Duration) (Out, error) {
	var out Out
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	resp, err := p.send(ctx, path, in)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&out); err != nil {
		return out, fmt.Errorf("read the satellite's answer: %w", err)
	}
	return out, nil
}

func (p *httpPeer) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	w, err := ask[wire.Welcome](ctx, p, wire.PathHello, h, deadline)
	if err == nil && p.plain.Load() && !p.outer {
		w.Plain, w.Warnings = true, append(w.Warnings, warnPlain)
	}
	return w, err
}

// Leave implements link.Peer.
func (p *httpPeer) Leave(ctx context.Context, req wire.LeaveRequest) error {
	_, err := ask[struct{}](ctx, p, wire.PathLeave, req, deadline)
	return err
}

func (p *httpPeer) Apply(ctx context.Context, set wire.Set) (wire.Applied, error) {
	return ask[wire.Applied](ctx, p, wire.PathApply, set, deadline)
}

func (p *httpPeer) Ping(ctx context.Context, f wire.Fence) error {
	_, err := ask[struct{}](ctx, p, wire.PathPing, f, pingTimeout)
	return err
}

func (p *httpPeer) Plan(ctx context.Context, req wire.PlanRequest) (wire.PlanResponse, error) {
	return ask[wire.PlanResponse](ctx, p, wire.PathPlan, req, 0)
}

func (p *httpPeer) Physical(ctx context.Context, req wire.PhysicalRequest) (wire.PhysicalResponse, error) {
	return ask[wire.PhysicalResponse](ctx, p, wire.PathPhysical, req, 0)
}

func (p *httpPeer) Inspect(ctx context.Context, req wire.InspectRequest) (wire.InspectResponse, error) {
	return ask[wire.InspectResponse](ctx, p, wire.PathInspect, req, deadline)
}

func (p *httpPeer) Snapshot(ctx context.Context, c wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	limit := deadline
	if c.Phase == wire.SnapshotPrepare {
		limit = 0 // Data may be copied, for which the caller has a limit of its own.
	}
	return ask[wire.SnapshotResponse](ctx, p, wire.PathSnapshot, c, limit)
}

func (p *httpPeer) Services(ctx context.Context, req wire.ServicesRequest) (wire.ServicesResponse, error) {
	return ask[wire.ServicesResponse](ctx, p, wire.PathServices, req, deadline)
}

func (p *httpPeer) Ship(ctx context.Context, req wire.ShipRequest) (wire.ShipResponse, error) {
	return ask[wire.ShipResponse](ctx, p, wire.PathShip, req, deadline)
}

func (p *httpPeer) Files(ctx context.Context, req wire.FilesRequest) (wire.FilesResponse, error) {
	return ask[wire.FilesResponse](ctx, p, wire.PathFiles, req, deadline)
}

func (p *httpPeer) Reactor(ctx context.Context, req wire.ReactorRequest) (wire.ReactorResponse, error) {
	return ask[wire.ReactorResponse](ctx, p, wire.PathReactor, req, 0)
}

func (p *httpPeer) Collect(ctx context.Context, req wire.CollectRequest) (wire.CollectResponse, error) {
	return ask[wire.CollectResponse](ctx, p, wire.PathCollect, req, 0)
}

func (p *httpPeer) LogLevel(ctx context.Context, req wire.LogLevelRequest) (wire.LogLevelResponse, error) {
	return ask[wire.LogLevelResponse](ctx, p, wire.PathLogLevel, req, deadline)
}

func (p *httpPeer) Watch(ctx context.Context, f wire.Fence, tell func(wire.Report)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	resp, err := p.send(ctx, wire.PathWatch, f)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	dec := json.NewDecoder(resp.Body)
	// A satellite that falls silent is gone, even if the connection stands.
	silence := time.AfterFunc(silenceLimit, cancel)
	defer silence.Stop()
	for {
		var rep wire.Report
		if err := dec.Decode(&rep); err != nil {
			if ctx.Err() != nil {
				return fmt.Errorf("the satellite was silent for %s", silenceLimit)
			}
			return fmt.Errorf("the satellite closed the connection: %w", err)
		}
		silence.Reset(silenceLimit)
		tell(rep)
	}
}

// Extents implements link.Peer.
func (p *httpPeer) Extents(ctx context.Context, req wire.ExtentsRequest) (v1.SnapshotExtents, error) {
	return ask[v1.SnapshotExtents](ctx, p, wire.PathExtents, req, 0)
}
