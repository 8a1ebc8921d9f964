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

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

const (
	defaultAddress = ":9942"
	// maxAge is how long an answer is reused: anybody may ask, and each look starts processes.
	maxAge = time.Second
	// requestLimit bounds reading a request, looking at DRBD and writing the answer.
	requestLimit = 30 * time.Second
)

// Servers are the metrics endpoints of a node. They are not safe for concurrent use.
type Servers struct {
	host    hostio.Host
	log     *slog.Logger
	running map[snippet.Exporter]*http.Server
	warned  map[snippet.Exporter]bool
}

// New makes Servers that listen nowhere yet.
func New(h hostio.Host, log *slog.Logger) *Servers {
	return &Servers{host: h, log: log, running: map[snippet.Exporter]*http.Server{}, warned: map[snippet.Exporter]bool{}}
}

// Set opens the wanted endpoints and closes all others. An address that cannot be used is logged once,
// and tried again with the next call.
func (s *Servers) Set(wanted []snippet.Exporter) {
	for e, srv := range s.running {
		if !slices.Contains(wanted, e) {
			_ = srv.Close() // nothing is lost with a scrape
			delete(s.running, e)
		}
	}
	for _, e := range wanted {
		if s.running[e] != nil {
			continue
		}
		l, err := net.Listen("tcp", cmp.Or(e.Address, defaultAddress))
		if err != nil && !s.warned[e] {
			s.log.Error("DRBD's metrics are not served; correct the address in section [[prometheus]]", "err", err)
		}
		if s.warned[e] = err != nil; err != nil {
			continue
		}
		srv := &http.Server{Handler: &handler{host: s.host, enums: e.Enums}, ReadTimeout: requestLimit, WriteTimeout: requestLimit}
		s.running[e] = srv
		go func() { _ = srv.Serve(l) }() // it ends with Close
	}
}

type handler struct {
	host  hostio.Host
	enums bool

	mu     sync.Mutex
	looked time.Time
	text   []byte
	err    error
}

// ServeHTTP answers the metrics at every path.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h.mu.Lock()
	if time.Since(h.looked) > maxAge {
		h.text, h.err = h.look(context.WithoutCancel(r.Context()))
		h.looked = time.Now()
	}
	text, err := h.text, h.err
	h.mu.Unlock()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = w.Write(text) // a scraper that has gone needs no answer
}

func (h *handler) look(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	events, err := hostio.Must(ctx, h.host, hostio.Command("drbdsetup", "events2", "--now", "--full", "--statistics"))
	if err != nil {
		return nil, fmt.Errorf("read the state of DRBD: %w", err)
	}
	versions, err := hostio.Must(ctx, h.host, hostio.Command("drbdadm", "--version"))
	if err != nil {
		return nil, fmt.Errorf("read the version of DRBD: %w", err)
	}
	return render(string(events.Stdout), string(versions.Stdout), h.enums), nil
}
