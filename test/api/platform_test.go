package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestDriverDependencies checks what the drivers of other projects read from responses beyond the API's
// specification. docs/compatibility.md is generated from the same table.
func TestDriverDependencies(t *testing.T) {
	table, err := os.ReadFile("testdata/drivers.txt")
	if err != nil {
		t.Fatal(err)
	}
	withPair(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("DELETE", "/v1/nodes/n3/storage-pools/pool", nil)
		for line := range strings.Lines(string(table)) {
			row := strings.Split(strings.TrimSpace(line), " | ")
			if len(row) != 4 {
				continue
			}
			var got string
			for step := range strings.SplitSeq(row[2], "; ") {
				got = runDriverStep(c, strings.Fields(step))
			}
			if !regexp.MustCompile(row[3]).MatchString(got) {
				t.Errorf("%s: %s\n got %s\nwant %s", row[0], row[1], got, row[3])
			}
		}
	})
}

func runDriverStep(c *clustertest.Cluster, words []string) string {
	switch words[0] {
	case "stop":
		c.Node(words[1]).Stop()
		time.Sleep(time.Minute) // simulated time
		return ""
	case "size":
		return fmt.Sprint(c.Node(words[1]).Machine.DeviceSize(words[2]))
	}
	var body any
	if len(words) > 2 {
		body = json.RawMessage(words[2])
	}
	status, response := c.Call(words[0], "/v1/"+strings.Replace(words[1], "RD", "resource-definitions", 1), body)
	return fmt.Sprintf("%d %s", status, response)
}

func TestNodeTokens(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs func(token, method, path, body string) response, root string) {
		tokenAfter := func(method, path, body, node string) string {
			t.Helper()
			sendAs(root, method, path, body).wantStatus(http.StatusOK)
			synctest.Wait()
			return nodetoken.Instruction(e.World(), node).Secret
		}
		set := func(node, value string) string {
			body := `{"override_props":{"` + prop.KeyNodeToken + `":"` + value + `"}}`
			return tokenAfter("PUT", "/v1/nodes/"+node, body, node)
		}
		first, other := set("n1", "true"), set("n2", "true")
		sendAs(first, "POST", "/v1/resource-groups", `{"name":"vms"}`).wantStatus(http.StatusCreated)
		sendAs(first, "POST", "/v1/resource-groups/vms/volume-groups", `{}`).wantStatus(http.StatusCreated)
		sendAs(first, "PUT", "/v1/resource-groups/vms", `{"override_props":{"Quota/Volumes":"9"}}`).
			wantStatus(http.StatusForbidden)
		sendAs(first, "POST", "/v1/resource-groups", `{"name":"limited","props":{"Quota/Volumes":"9"}}`).
			wantStatus(http.StatusCreated)
		sendAs(first, "DELETE", "/v1/resource-groups/limited", "").wantStatus(http.StatusForbidden)
		sendAs(first, "DELETE", "/v1/resource-groups/vms", "").wantStatus(http.StatusOK)
		for _, route := range []string{"PUT /v1/nodes/n1", "POST /v1/controller/properties", "POST /api/v2/iscsi",
			"POST /v1/nodes/n1/storage-pools", "POST /v1/remotes/s3/backups", "PUT /v1/files/x",
			"GET /v1/controller/auth/token", "GET /v1/key-value-store"} {
			method, path, _ := strings.Cut(route, " ")
			sendAs(first, method, path, "").wantStatus(http.StatusForbidden)
		}
		second := tokenAfter("DELETE", "/v1/controller/auth/token/2", "", "n1")
		sendAs(second, "GET", "/v1/nodes", "").wantStatus(http.StatusOK)
		if left := set("n1", "false") + tokenAfter("DELETE", "/v1/nodes/n2", "", "n2"); left != "" {
			t.Error("a node still has a token")
		}
		for _, revoked := range []string{first, second, other} {
			sendAs(revoked, "GET", "/v1/nodes", "").wantStatus(http.StatusUnauthorized)
		}
	})
}

func TestAddressAllowList(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs func(token, method, path, body string) response, root string) {
		allow := func(address string) response {
			return sendAs(root, "POST", "/v1/controller/auth/token",
				`{"description":"kvm","address_only":true,"ip_filter":"`+address+`"}`)
		}
		for _, bad := range []string{"", "0.0.0.0", "192.0.2.0/24"} {
			allow(bad).wantStatus(http.StatusInternalServerError)
		}
		allow("192.0.2.2").wantStatus(http.StatusCreated)
		e.send("GET", "/v1/nodes", "", "X-Forwarded-For", "192.0.2.2").wantStatus(http.StatusUnauthorized)
		for range 2 {
			allow("192.0.2.1").wantStatus(http.StatusCreated) // the client address of package httptest
		}
		sendAs(root, "POST", "/v1/controller/auth/token",
			`{"description":"second entry","address_only":true,"ip_filter":"192.0.2.1","role":"administrator"}`).
			wantStatus(http.StatusInternalServerError)
		e.send("GET", "/v1/nodes", "").wantStatus(http.StatusOK)
		e.send("PUT", "/v1/nodes/n1", "{}").wantStatus(http.StatusForbidden)
		e.send("GET", "/v1/nodes", "", "User-Agent", "Mozilla/5.0").wantStatus(http.StatusForbidden)
		sendAs(root, "DELETE", "/v1/controller/auth/token/5", "").wantStatus(http.StatusOK)
		e.send("GET", "/v1/nodes", "").wantStatus(http.StatusUnauthorized)
	})
}

func TestResizeWaitsForShortResync(t *testing.T) {
	withPair(t, nil, func(_ *testing.T, c *clustertest.Cluster) {
		c.Must("DELETE", dataPath+"/resources/n2", nil)
		c.Network.HoldResync(true)
		c.Must("POST", dataPath+"/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n2", clustertest.PairPool)})
		grow := v1.VolumeDefinitionModify{SizeKiB: new(int64(9 << 20))}
		c.ExpectRejected("PUT", dataPath+"/volume-definitions/0", grow, "Inconsistent")
		time.AfterFunc(2*time.Second, c.Network.FinishResync)
		c.Must("PUT", dataPath+"/volume-definitions/0", grow)
	})
}
