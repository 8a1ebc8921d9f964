package ctrllink

import (
	"context"
	"crypto/x509"
	"net/http"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
)

// maxClaim bounds what a stranger can make a satellite read.
const maxClaim = 64 << 10

// Gate knows to whom the satellite belongs. The certificates are those that the caller has
// shown: that it has their key is proved.
type Gate interface {
	// Admit tells whether the caller is a controller of the satellite's cluster.
	Admit(shown []*x509.Certificate) (pki.Caller, error)
	// Claim makes the satellite a member of the caller's cluster, or says why not.
	Claim(shown []*x509.Certificate, c wire.Claim) error
}

// Guarded serves a satellite to the controllers of its cluster alone. Nothing of a
// stranger's message is looked at, save a claim.
func Guarded(g Gate, p link.Peer) http.Handler {
	mux := http.NewServeMux()
	next := Handler(p)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		caller, err := g.Admit(shown(r))
		if err != nil {
			refuse(w, err)
			return
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, caller)))
	})
	mux.HandleFunc("POST "+wire.PathClaim, func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxClaim)
		call(func(_ context.Context, c wire.Claim) (struct{}, error) { return struct{}{}, g.Claim(shown(r), c) })(w, r)
	})
	return mux
}

type callerKey struct{}

// callerOf is the controller whose certificate was checked; false where there is no TLS.
func callerOf(ctx context.Context) (pki.Caller, bool) {
	c, ok := ctx.Value(callerKey{}).(pki.Caller)
	return c, ok
}

func shown(r *http.Request) []*x509.Certificate {
	if r.TLS == nil {
		return nil
	}
	return r.TLS.PeerCertificates
}
