package backupstream

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// FirstPort and LastPort are the default port range for offers. LINSTOR uses the same range.
const (
	FirstPort = 12000
	LastPort  = 12999
)

// headerTimeout is the time allowed for reading a request header.
const headerTimeout = 10 * time.Second

// Offer serves streams, by key, to another node until stop is called.
func Offer(streams map[string]shipping.Offered, ports []link.PortRange) (offer link.Offer, stop func(), err error) {
	pair, leaf, err := newCertificate()
	if err != nil {
		return offer, nil, err
	}
	l, err := listen(ports)
	if err != nil {
		return offer, nil, err
	}
	offer = link.Offer{Port: l.Addr().(*net.TCPAddr).Port, Fingerprint: certs.Fingerprint(leaf), Token: rand.Text()}
	var readers sync.WaitGroup
	// The receiver reports failed connections, and those of strangers are of no interest.
	srv, limited := httplimit.NewServer(l, trackRequests(&readers, handler(streams, offer.Token)), time.Minute,
		slog.New(slog.DiscardHandler))
	srv.ReadHeaderTimeout, srv.MaxHeaderBytes = headerTimeout, 8<<10
	go func() {
		// Serve returns when stop is called. The receiver detects any other failure.
		_ = srv.Serve(tls.NewListener(limited, &tls.Config{
			Certificates: []tls.Certificate{pair},
			MinVersion:   tls.VersionTLS13,
		}))
	}()
	return offer, func() {
		_ = srv.Close() // closes all connections, which stops the reads from the volumes
		readers.Wait()
	}, nil
}

// trackRequests adds each running request to a WaitGroup.
func trackRequests(readers *sync.WaitGroup, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		readers.Add(1)
		defer readers.Done()
		h.ServeHTTP(w, r)
	})
}

// newCertificate generates a key pair for one offer.
func newCertificate() (pair tls.Certificate, leaf *x509.Certificate, err error) {
	text, err := certs.SelfSigned("holdfast-offer", time.Now())
	if err == nil {
		pair, err = tls.X509KeyPair(text, text)
	}
	if err == nil {
		leaf, err = x509.ParseCertificate(pair.Certificate[0])
	}
	if err != nil {
		return pair, nil, fmt.Errorf("cannot create a certificate for the transfer: %w", err)
	}
	return pair, leaf, nil
}

// listen listens on the first free port of the given ranges. The default range is FirstPort to LastPort.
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
	return nil, errors.New("all ports for shipping are in use; extend the range in the controller property " +
		"SnapshotShipping/TcpPortRange")
}

func handler(streams map[string]shipping.Offered, token string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		given := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if subtle.ConstantTimeCompare([]byte(given), []byte(token)) != 1 {
			http.Error(w, "invalid token", http.StatusUnauthorized)
			return
		}
		stream, ok := streams[strings.TrimPrefix(r.URL.Path, "/")]
		if !ok || r.Method != http.MethodGet {
			http.NotFound(w, r)
			return
		}
		from, err := strconv.ParseInt(r.URL.Query().Get("from"), 10, 64)
		if err != nil || from < 0 {
			http.Error(w, "query parameter 'from' is not a valid offset", http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/octet-stream")
		if err := send(r.Context(), stream, w, from); err != nil {
			// Abort the response, so that the receiver does not mistake a partial stream for a complete one.
			panic(http.ErrAbortHandler)
		}
	})
}

func send(ctx context.Context, stream shipping.Offered, w http.ResponseWriter, from int64) error {
	if err := http.NewResponseController(w).Flush(); err != nil {
		return err
	}
	return stream.WriteFrom(ctx, w, from)
}
