package ctrllink

import (
	"context"
	"crypto/x509"
	"net/http"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
)

// maxClaimBytes limits the size of a claim, which an unauthenticated client can send. A claim is a
// controller's request that the satellite join its cluster.
const maxClaimBytes = 64 << 10

// Authenticator decides which controllers may use the satellite. The chain is the client's certificate chain.
// TLS has already verified that the client has its private key.
type Authenticator interface {
	// Admit verifies that the client is a controller of the satellite's cluster.
	Admit(chain []*x509.Certificate) (pki.ControllerInfo, error)
	// Claim makes the satellite a member of the client's cluster, or returns the reason for rejecting it.
	Claim(chain []*x509.Certificate, c wire.Claim) error
}

// AuthenticatedHandler serves a satellite only to the controllers of its cluster. Except for a claim, no
// request from another client is parsed.
func AuthenticatedHandler(auth Authenticator, p link.Peer) http.Handler {
	mux := http.NewServeMux()
	next := Handler(p)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		caller, err := auth.Admit(peerChain(r))
		if err != nil {
			writeError(w, err)
			return
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, caller)))
	})
	mux.HandleFunc("POST "+wire.PathClaim, func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxClaimBytes)
		jsonHandler(func(_ context.Context, c wire.Claim) (struct{}, error) {
			return struct{}{}, auth.Claim(peerChain(r), c)
		})(w, r)
	})
	return mux
}

type callerKey struct{}

// callerOf returns the authenticated controller. It returns false if the link has no TLS.
func callerOf(ctx context.Context) (pki.ControllerInfo, bool) {
	c, ok := ctx.Value(callerKey{}).(pki.ControllerInfo)
	return c, ok
}

func peerChain(r *http.Request) []*x509.Certificate {
	if r.TLS == nil {
		return nil
	}
	return r.TLS.PeerCertificates
}
