package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestRevokeAndRotate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.ExpectActionableError("PUT", "/v1/nodes/n1/revoke", nil, "no key")
		// In-process satellites have no keys.
		if _, err := c.Controller().Engine().Do(t.Context(), "test", func(tx *model.Tx) error {
			for _, name := range []string{"n1", "n2"} {
				n, _ := tx.Nodes.Get(name)
				next := *n
				next.Identity = "key of " + name
				tx.PutNode(&next)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		c.Must("PUT", "/v1/nodes/n1/revoke", nil)
		c.ExpectRejected("PUT", "/v1/nodes/n1/reconnect", nil, "revoked")
		c.Node("n2").Disconnect()
		before := c.World().ClusterCA().Cluster
		c.Must("POST", "/v1/controller/rotate-ca", nil)
		time.Sleep(time.Minute) // simulated time
		n := cluster.Get[v1.Node](c, "/v1/nodes/n1")
		if n.ConnectionStatus != "AUTHENTICATION_ERROR" || !strings.Contains(n.ConnectionReason, "revoked") {
			t.Errorf("the revoked node is %+v", n)
		}
		if a, ok := c.AlertAbout("previous CA"); !ok || a.Node != "n2" {
			t.Errorf("the alert about the offline node is %+v", a)
		}
		if c.World().ClusterCA().Cluster == before || !c.World().Online("n3") {
			t.Error("the CA is unchanged, or the remaining node is offline")
		}
		c.Must("PUT", "/v1/nodes/n1/adopt", nil)
		clustertest.Await(t, "the replaced host is online", func() bool { return c.World().Online("n1") })
	})
}
