package server

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
)

// TestDiscoverOtherCluster checks that a token is sent only to a certificate that a CA has signed or whose
// fingerprint the user has given.
func TestDiscoverOtherCluster(t *testing.T) {
	var tokens []string
	remote := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tokens = append(tokens, r.Header.Get("Authorization"))
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"Cluster/LocalID":"far"}`))
	}))
	defer remote.Close()
	actual, another := certs.Fingerprint(remote.Certificate()), strings.Repeat("ab", 32)
	for _, c := range []struct {
		name       string
		to         route.OtherCluster
		want       route.OtherCluster
		wantTokens []string
		wantErr    string
	}{
		{"without a token", route.OtherCluster{}, route.OtherCluster{
			ID:          "far",
			Fingerprint: actual,
		}, []string{"", ""}, ""},
		{"token and untrusted certificate", route.OtherCluster{Token: "t"}, route.OtherCluster{
			Token:                "t",
			UntrustedFingerprint: actual,
		}, nil, "unknown authority"},
		{"token and fingerprint", route.OtherCluster{
			Token:       "t",
			Fingerprint: actual,
		}, route.OtherCluster{ID: "far", Token: "t", Fingerprint: actual}, []string{"Bearer t", "Bearer t"}, ""},
		{"another certificate", route.OtherCluster{
			Token:       "t",
			Fingerprint: another,
		}, route.OtherCluster{Token: "t", Fingerprint: another}, nil, "--fingerprint"},
	} {
		tokens, c.to.URL, c.want.URL = nil, remote.URL, remote.URL
		err := clusterDialer{}.discover(t.Context(), &c.to)
		if c.to != c.want || !slices.Equal(tokens, c.wantTokens) {
			t.Errorf("%s: %+v, with tokens %q", c.name, c.to, tokens)
		}
		if (err == nil) != (c.wantErr == "") || (err != nil && !strings.Contains(err.Error(), c.wantErr)) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
