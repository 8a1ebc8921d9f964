package node_test

import (
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// reconnect puts an offline node into the state in which its new satellite has yet to report on the resource.
func (c fixture) reconnect(node string) {
	c.t.Helper()
	_, err := c.Controller().Engine().Do(c.t.Context(), "test", func(tx *model.Tx) error {
		oldNode, _ := tx.NodeStatus.Get(node)
		oldReport, _ := tx.ResourceStatus.Get("data", node)
		status, report := *oldNode, *oldReport
		status.State, report.Progress, report.PredatesRestart = model.ConnOnline, model.ProgressWorking, true
		tx.SetNodeStatus(&status)
		tx.SetResourceStatus(&report)
		return nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c fixture) healthOf(node string) health.ReplicaState {
	d, _ := c.World().Definitions.Get("data")
	return health.Of(c.World(), d).Replicas.On(node)
}

func (c fixture) tiebreaker() string {
	for r := range c.World().Resources.Under("data") {
		if r.Diskless == model.Tiebreaker {
			return r.Node
		}
	}
	return ""
}

// In a rolling reboot, the next drain starts as soon as the previous node is online.
func TestReportFromBeforeARebootIsNoProof(t *testing.T) {
	run(t, "three", func(c fixture) {
		c.PowerOff("n3")
		time.Sleep(time.Minute)
		c.WriteData("n1", "newer")
		c.reconnect("n3")
		c.ExpectRejected("POST", enter("n2"), nil, "would lose quorum")
		if got := c.healthOf("n3"); got != health.ReplicaPending {
			t.Errorf("the replica counts as %q", got)
		}
		r := cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?nodes=n3")[0]
		if r.State != nil || r.Volumes[0].State != nil || len(r.LayerObject.DRBD.Connections) > 0 {
			t.Errorf("the API shows %+v, %+v and %+v", r.State, r.Volumes[0].State, r.LayerObject.DRBD.Connections)
		}
	})
}

func TestRestartOfASatelliteKeepsItsReplicaHealthy(t *testing.T) {
	run(t, "three", func(c fixture) {
		c.Node("n3").Stop()
		time.Sleep(time.Minute)
		c.reconnect("n3")
		if got := c.healthOf("n3"); got != health.ReplicaHealthy {
			t.Errorf("the replica counts as %q, although its peers see it up to date", got)
		}
	})
}

// One of two disks has failed, so the other one depends on the tiebreaker, whether or not their satellites report.
func TestTiebreakerIsNeededWhileASatelliteIsOffline(t *testing.T) {
	for _, silent := range []string{"tiebreaker", "disk"} {
		run(t, "two", func(c fixture) {
			disks := clustertest.OtherNodes(c.tiebreaker())
			nodes := map[string]string{"tiebreaker": c.tiebreaker(), "disk": disks[0]}
			c.PowerOff(disks[1])
			time.Sleep(time.Minute)
			c.Node(nodes[silent]).Stop()
			time.Sleep(time.Minute)
			c.WriteData(disks[0], "still running")
			c.ExpectRejected("POST", enter(nodes["tiebreaker"]), nil, "resource 'data' would")
			report := cluster.Get[v1.FailureReport](c, "/v1/explain/failure?nodes="+nodes["tiebreaker"])
			if len(report.Resources) != 1 || report.Resources[0].Outcome == v1.FailureSurvived {
				t.Errorf("with a silent %s, the tiebreaker's failure is predicted as %+v", silent, report.Resources)
			}
		})
	}
}

func (c fixture) quorum() string {
	d, _ := c.World().Definitions.Get("data")
	return d.Props["DrbdOptions/Resource/quorum"]
}

// failOverFromDisklessUser acts like a driver, which deletes the diskless replica of a failed node so that the
// application can start elsewhere. It returns that node.
func (c fixture) failOverFromDisklessUser() string {
	c.t.Helper()
	user := c.tiebreaker()
	path := "/v1/resource-definitions/data/resources/" + user
	c.Must("POST", path+"/make-available", v1.ResourceMakeAvailable{})
	c.HoldOpen(user)
	time.Sleep(time.Minute)
	c.PowerOff(user)
	time.Sleep(time.Minute)
	c.Must("DELETE", path+"?keep_tiebreaker=true", nil)
	time.Sleep(time.Minute)
	c.WriteData(clustertest.OtherNodes(user)[0], "after the failover")
	if c.quorum() != "majority" {
		c.t.Fatalf("after the failover, quorum is %q", c.quorum())
	}
	return user
}

func TestQuorumOutlastsAFailedDisklessUser(t *testing.T) {
	run(t, "two", func(c fixture) {
		user := c.failOverFromDisklessUser()
		c.PowerOn(user)
		for range 1200 {
			time.Sleep(50 * time.Millisecond)
			if c.quorum() != "majority" {
				t.Fatalf("while the node returns, quorum is %q", c.quorum())
			}
		}
		if c.tiebreaker() != user {
			t.Errorf("the tiebreaker is on %q, want %s", c.tiebreaker(), user)
		}
		c.ExpectReads("after the failover", user)
	})
}

func TestQuorumEndsWhenTheFailedUserIsGivenUp(t *testing.T) {
	for action, method := range map[string]string{"lost": "DELETE", "evict": "PUT"} {
		run(t, "two", func(c fixture) {
			user := c.failOverFromDisklessUser()
			c.Must(method, "/v1/nodes/"+user+"/"+action, nil)
			time.Sleep(time.Minute)
			if c.quorum() != "off" {
				t.Errorf("after 'node %s', quorum is %q", action, c.quorum())
			}
			disks := clustertest.OtherNodes(user)
			c.PowerOff(disks[1])
			time.Sleep(time.Minute)
			c.WriteData(disks[0], "alone")
		})
	}
}

func TestExplainNamesTheFailedUserAsTheNextTiebreaker(t *testing.T) {
	run(t, "two", func(c fixture) {
		want := "Start node '" + c.failOverFromDisklessUser() + "'"
		d, _ := c.World().Definitions.Get("data")
		if got := replica.TiebreakerAdvice(c.World(), d); !strings.HasPrefix(got, want) {
			t.Errorf("the advice is %q, want %q", got, want)
		}
	})
}
