package backupstream

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// FirstPort and LastPort are where nodes offer streams; LINSTOR uses the same ports.
const (
	FirstPort = 12000
	LastPort  = 12999
)

// headersLimit bounds how long a client may take to say what it wants.
const headersLimit = 10 * time.Second

// Offer lets another node read streams, by their keys, until stop is called.
func Offer(streams map[string]*shipping.Stream, ports []link.PortRange) (at link.Offer, stop func(), err error) {
	pair, own, err := certificate()
	if err != nil {
		return at, nil, err
	}
	l, err := listen(ports)
	if err != nil {
		return at, nil, err
	}
	at = link.Offer{Port: l.Addr().(*net.TCPAddr).Port, Fingerprint: certs.Fingerprint(own), Token: rand.Text()}
	var readers sync.WaitGroup
	srv := &http.Server{Handler: counted(&readers, handler(streams, at.Token)), ReadHeaderTimeout: headersLimit, MaxHeaderBytes: 8 << 10}
	go func() {
		// It ends when stop is called; whoever reads notices everything else.
		_ = srv.Serve(tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13}))
	}()
	return at, func() {
		_ = srv.Close() // it ends all connections, and with them what reads the volumes
		readers.Wait()
	}, nil
}

// counted lets one wait until nobody reads any more.
func counted(readers *sync.WaitGroup, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		readers.Add(1)
		defer readers.Done()
		h.ServeHTTP(w, r)
	})
}

// certificate makes a pair for one offer.
func certificate() (pair tls.Certificate, own *x509.Certificate, err error) {
	text, err := certs.Own("holdfast-offer", time.Now())
	if err == nil {
		pair, err = tls.X509KeyPair(text, text)
	}
	if err == nil {
		own, err = x509.ParseCertificate(pair.Certificate[0])
	}
	if err != nil {
		return pair, nil, fmt.Errorf("make a certificate for a transfer: %w", err)
	}
	return pair, own, nil
}

// listen takes the first free port of some ranges; without ranges, from FirstPort to LastPort.
func listen(ports []link.PortRange) (net.Listener, error) {
	if len(ports) == 0 {
		ports = []link.PortRange{{Min: FirstPort, Max: LastPort}}
	}
	for _, r := range ports {
		for port := r.Min; port <= r.Max; port++ {
			l, err := net.Listen("tcp", ":"+strconv.Itoa(port))
			if !errors.Is(err, syscall.EADDRINUSE) {
				return l, err
			}
		}
	}
	return nil, errors.New("all ports for shipping are in use: widen the controller's property SnapshotShipping/TcpPortRange")
}

func handler(streams map[string]*shipping.Stream, token string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		given := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if subtle.ConstantTimeCompare([]byte(given), []byte(token)) != 1 {
			http.Error(w, "the token is wrong", http.StatusUnauthorized)
			return
		}
		stream, ok := streams[strings.TrimPrefix(r.URL.Path, "/")]
		if !ok || r.Method != http.MethodGet {
			http.NotFound(w, r)
			return
		}
		from, err := strconv.ParseInt(r.URL.Query().Get("from"), 10, 64)
		if err != nil || from < 0 {
			http.Error(w, "query parameter 'from' is no position", http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/octet-stream")
		if err := send(r.Context(), stream, w, from); err != nil {
			// The reader must not take what it has for the whole.
			panic(http.ErrAbortHandler)
		}
	})
}

func send(ctx context.Context, stream *shipping.Stream, w http.ResponseWriter, from int64) error {
	if err := http.NewResponseController(w).Flush(); err != nil {
		return err
	}
	return stream.WriteFrom(ctx, w, from)
}
