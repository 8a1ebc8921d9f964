package server

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
)

// TestMeetOtherCluster: a token is sent only to a certificate that somebody vouches for, be it
// the user with its fingerprint.
func TestMeetOtherCluster(t *testing.T) {
	var tokens []string
	far := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tokens = append(tokens, r.Header.Get("Authorization"))
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"Cluster/LocalID":"far"}`))
	}))
	defer far.Close()
	its, another := certs.Fingerprint(far.Certificate()), strings.Repeat("ab", 32)
	for _, c := range []struct {
		name   string
		to     routes.OtherCluster
		want   routes.OtherCluster
		sent   []string
		refuse string
	}{
		{"without a token", routes.OtherCluster{}, routes.OtherCluster{ID: "far", Fingerprint: its}, []string{"", ""}, ""},
		{"token to a stranger", routes.OtherCluster{Token: "t"}, routes.OtherCluster{Token: "t", Unvouched: its}, nil, "unknown authority"},
		{"token and fingerprint", routes.OtherCluster{Token: "t", Fingerprint: its}, routes.OtherCluster{ID: "far", Token: "t", Fingerprint: its}, []string{"Bearer t", "Bearer t"}, ""},
		{"another certificate", routes.OtherCluster{Token: "t", Fingerprint: another}, routes.OtherCluster{Token: "t", Fingerprint: another}, nil, "--fingerprint"},
	} {
		tokens, c.to.URL, c.want.URL = nil, far.URL, far.URL
		err := clusters{}.meet(t.Context(), &c.to)
		if c.to != c.want || !slices.Equal(tokens, c.sent) {
			t.Errorf("%s: %+v, with tokens %q", c.name, c.to, tokens)
		}
		if (err == nil) != (c.refuse == "") || err != nil && !strings.Contains(err.Error(), c.refuse) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
