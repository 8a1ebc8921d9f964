package ec2

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

// TestRetriedCreateUsesTheSameToken uses a service whose listing lags behind and whose first token belongs to
// a deleted volume.
func TestRetriedCreateUsesTheSameToken(t *testing.T) {
	tokens := make(chan string, maxIdempotencyTokens)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch token := r.FormValue("ClientToken"); token {
		case "":
			fmt.Fprint(w, "<DescribeVolumesResponse/>")
		case "u1-0":
			fmt.Fprint(w, "<CreateVolumeResponse><status>deleted</status></CreateVolumeResponse>")
		default:
			tokens <- token
			w.WriteHeader(http.StatusGatewayTimeout)
		}
	}))
	defer s.Close()
	m := Machine{Access: Access{Endpoint: s.URL, AccessKey: "a", SecretKey: "s"}, Host: TargetHost}
	var got []string
	for range 2 {
		if err := m.Create(t.Context(), CreateRequest{Pool: "p", Name: "r", UUID: "u1", GiB: 1}); err == nil {
			t.Fatal("a request that timed out succeeded")
		}
		got = append(got, <-tokens)
	}
	if !slices.Equal(got, []string{"u1-1", "u1-1"}) {
		t.Errorf("tokens %v", got)
	}
}
