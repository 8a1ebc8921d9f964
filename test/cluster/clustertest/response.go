package clustertest

import (
	"net/http"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ExpectRejected sends a request that must fail with an error that contains all strings in want, and must not
// change the number of replicas.
func (c *Cluster) ExpectRejected(method, path string, body any, want ...string) {
	c.t.Helper()
	before := c.World().Resources.Len()
	status, resp := c.Call(method, path, body)
	for _, w := range want {
		if status < http.StatusBadRequest || !strings.Contains(string(resp), w) {
			c.t.Fatalf("%s %s returned %d, want an error that contains %q: %s", method, path, status, w, resp)
		}
	}
	if after := c.World().Resources.Len(); after != before {
		c.t.Fatalf("%s %s was rejected but left %d replicas, want %d", method, path, after, before)
	}
}

// ExpectActionableError sends a request that must fail with an error that contains want and has a correction.
func (c *Cluster) ExpectActionableError(method, path string, body any, want string) {
	c.t.Helper()
	if status, resp := c.Call(method, path, body); status < 400 || !strings.Contains(string(resp), want) ||
		!strings.Contains(string(resp), `"correction"`) {
		c.t.Errorf("%s %s returned %d %s, want an error that contains %q and has a correction",
			method, path, status, resp, want)
	}
}

// ExpectWarning fails the test unless a response has a warning whose message contains text.
func ExpectWarning(t *testing.T, rcs []v1.ApiCallRc, text string) {
	t.Helper()
	for _, rc := range rcs {
		if rc.RetCode&v1.MaskBitsType == v1.MaskWarn && strings.Contains(rc.Message, text) {
			return
		}
	}
	t.Errorf("no warning with %q in %+v", text, rcs)
}
