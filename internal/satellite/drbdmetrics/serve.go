package drbdmetrics

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

const (
	defaultAddress = ":9942"
	// maxAge is how long a response is cached. The endpoint is unauthenticated, and each scrape starts processes.
	maxAge = time.Second
	// requestTimeout limits reading a request, querying DRBD and writing the response.
	requestTimeout = 30 * time.Second
)

// Servers manages the metrics endpoints of a node. It is not safe for concurrent use.
type Servers struct {
	host    hostio.Host
	log     *slog.Logger
	running map[snippet.Exporter]*http.Server
	warned  map[snippet.Exporter]bool
}

// New returns a Servers without any endpoints.
func New(h hostio.Host, log *slog.Logger) *Servers {
	return &Servers{
		host:    h,
		log:     log,
		running: map[snippet.Exporter]*http.Server{},
		warned:  map[snippet.Exporter]bool{},
	}
}

// Set opens the given endpoints and closes all others. A failure to listen is logged once and retried on the
// next call.
func (s *Servers) Set(exporters []snippet.Exporter) {
	for e, srv := range s.running {
		if !slices.Contains(exporters, e) {
			_ = srv.Close() // interrupting a scrape is harmless
			delete(s.running, e)
		}
	}
	for _, e := range exporters {
		if s.running[e] != nil {
			continue
		}
		l, err := net.Listen("tcp", cmp.Or(e.Address, defaultAddress))
		if err != nil && !s.warned[e] {
			s.log.Error("cannot serve DRBD metrics; correct the address in the [[prometheus]] section", "err", err)
		}
		s.warned[e] = err != nil
		if err != nil {
			continue
		}
		srv, limited := httplimit.NewServer(l, &handler{host: s.host, enums: e.Enums}, requestTimeout, s.log)
		srv.ReadTimeout, srv.WriteTimeout, srv.MaxHeaderBytes = requestTimeout, requestTimeout, 8<<10
		s.running[e] = srv
		go func() { _ = srv.Serve(limited) }() // returns when the server is closed
	}
}

type handler struct {
	host  hostio.Host
	enums bool

	mu          sync.Mutex
	collectedAt time.Time
	text        []byte
	err         error
}

// ServeHTTP serves the metrics on every path.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h.mu.Lock()
	if time.Since(h.collectedAt) > maxAge {
		h.text, h.err = h.collect(context.WithoutCancel(r.Context()))
		h.collectedAt = time.Now()
	}
	text, err := h.text, h.err
	h.mu.Unlock()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = w.Write(text) // fails only if the scraper has disconnected
}

func (h *handler) collect(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	events, err := hostio.RunChecked(ctx, h.host,
		hostio.Command("drbdsetup", "events2", "--now", "--full", "--statistics"))
	if err != nil {
		return nil, fmt.Errorf("cannot read the DRBD state: %w", err)
	}
	versions, err := hostio.RunChecked(ctx, h.host, hostio.Command("drbdadm", "--version"))
	if err != nil {
		return nil, fmt.Errorf("cannot read the DRBD version: %w", err)
	}
	return Render(string(events.Stdout), string(versions.Stdout), h.enums), nil
}
