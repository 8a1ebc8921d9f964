package deletion_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

var disklessRequest = v1.ResourceCreate{Resource: &v1.Resource{Flags: []string{"DRBD_DISKLESS"}}}

// quorumCluster is a cluster in which resource "data" has two diskful replicas, one of them in use, and a
// tiebreaker.
type quorumCluster struct {
	*testing.T
	*clustertest.Cluster
	// primary is the diskful node in use, secondary is the other diskful node, and emptyNode has no replica.
	primary, secondary, tiebreaker, emptyNode string
}

func newQuorumCluster(t *testing.T) quorumCluster {
	t.Helper()
	v := quorumCluster{T: t, Cluster: clustertest.WithDRBD(t, 4)}
	v.Spawn("two", "data")
	time.Sleep(time.Minute) // simulated time
	for _, n := range []string{"n1", "n2", "n3", "n4"} {
		switch r, exists := v.World().Resources.Get("data", n); {
		case !exists:
			v.emptyNode = n
		case r.Diskless == model.Tiebreaker:
			v.tiebreaker = n
		case v.primary == "":
			v.primary = n
		default:
			v.secondary = n
		}
	}
	if v.tiebreaker == "" || v.emptyNode == "" || v.secondary == "" {
		t.Fatalf("want two diskful replicas, a tiebreaker and a node without a replica, got %v", v.DiskStates("data"))
	}
	if err := v.Node(v.primary).Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
		t.Fatal(err)
	}
	return v
}

func (v quorumCluster) powerOff(node string) {
	v.Node(node).Stop()
	v.Node(node).Machine.PowerLoss(0)
	time.Sleep(time.Minute) // simulated time
}

func (v quorumCluster) powerOn(node string) {
	v.Node(node).Start(v.Logger())
	time.Sleep(5 * time.Minute) // simulated time
}

// isolate disconnects a node from its peers and from the controller.
func (v quorumCluster) isolate(node string) {
	v.Network.Isolate(node)
	v.Node(node).Disconnect()
	time.Sleep(5 * time.Minute) // simulated time
}

// reconnect undoes isolate.
func (v quorumCluster) reconnect(node string) {
	v.Network.HealAll()
	v.Node(node).AllowConnections()
	time.Sleep(5 * time.Minute) // simulated time
}

// expectQuorum checks that the primary has quorum and can therefore still write.
func (v quorumCluster) expectQuorum(when string) {
	v.Helper()
	if !v.Node(v.primary).DRBD.Inspect("data", 0).HasQuorum {
		v.Errorf("%s: %s has no quorum and its I/O is suspended; replicas: %v", when, v.primary, v.DiskStates("data"))
	}
}

// TestDeletedDisklessReplicaHasNoVote checks that a deleted diskless peer stops counting toward quorum. DRBD
// counts the peer as a missing voter as long as it is in the metadata. All diskful nodes must forget it,
// because a node that was offline at the time would otherwise add it to the others' metadata again.
func TestDeletedDisklessReplicaHasNoVote(t *testing.T) {
	for name, outage := range map[string]struct{ start, end func(v quorumCluster) }{
		"all online": {func(quorumCluster) {}, func(quorumCluster) {}},
		"secondary powered off": {func(v quorumCluster) {
			v.powerOff(v.secondary)
		}, func(v quorumCluster) { v.powerOn(v.secondary) }},
		"secondary isolated": {func(v quorumCluster) {
			v.isolate(v.secondary)
		}, func(v quorumCluster) { v.reconnect(v.secondary) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newQuorumCluster(t)
				defer v.Close()
				v.Must("POST", "/v1/resource-definitions/data/resources/"+v.emptyNode, disklessRequest)
				time.Sleep(time.Minute) // simulated time
				outage.start(v)
				v.Call("DELETE", "/v1/resource-definitions/data/resources/"+v.emptyNode+"?wait=5s", nil)
				time.Sleep(time.Minute) // simulated time
				v.expectQuorum("after the deletion")
				outage.end(v)
				if d, _ := v.World().Definitions.Get("data"); len(d.DRBD.FormerPeers) > 0 {
					t.Errorf("former peers were never forgotten: %+v", d.DRBD.FormerPeers)
				}
				v.powerOff(v.secondary)
				v.expectQuorum("with the secondary offline")
			})
		})
	}
}

// TestTiebreakerIsReplacedWithoutLosingQuorum checks that a tiebreaker that is being replaced stays while the
// secondary is offline, because it provides quorum. It is removed only after the secondary returns.
func TestTiebreakerIsReplacedWithoutLosingQuorum(t *testing.T) {
	for name, replace := range map[string]func(v quorumCluster){
		"diskless": func(v quorumCluster) {
			v.Call("POST", "/v1/resource-definitions/data/resources/"+v.emptyNode, disklessRequest)
		},
		"make available": func(v quorumCluster) {
			v.Call("POST", "/v1/resource-definitions/data/resources/"+v.emptyNode+"/make-available", nil)
		},
		"evacuate": func(v quorumCluster) { v.Call("PUT", "/v1/nodes/"+v.tiebreaker+"/evacuate", nil) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newQuorumCluster(t)
				defer v.Close()
				v.powerOff(v.secondary)
				v.expectQuorum("with the secondary offline")
				replace(v)
				time.Sleep(5 * time.Minute) // simulated time
				v.expectQuorum("after requesting the replacement")
				v.powerOn(v.secondary)
				v.expectQuorum("with the secondary online")
				if r, exists := v.World().Resources.Get("data", v.tiebreaker); exists {
					t.Errorf("the former tiebreaker still exists: %+v", r)
				}
				v.powerOff(v.secondary)
				v.expectQuorum("with the secondary offline again")
			})
		})
	}
}

// TestVoteStaysWhileDiskfulNodeIsOffline covers the seconds after a power failure in which the controller
// sees the node as offline, while DRBD on its peers still reports it as connected. The deletion of the third
// voter must wait.
func TestVoteStaysWhileDiskfulNodeIsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newQuorumCluster(t)
		defer v.Close()
		v.Must("POST", "/v1/resource-definitions/data/resources/"+v.tiebreaker+"/make-available", nil)
		v.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": "false"}})
		v.Node(v.secondary).Stop()
		time.Sleep(time.Minute) // simulated time
		v.Call("DELETE", "/v1/resource-definitions/data/resources/"+v.tiebreaker+"?wait=5s", nil)
		time.Sleep(time.Minute) // simulated time
		if _, retained := v.World().Resources.Get("data", v.tiebreaker); !retained {
			t.Fatal("the third vote was deleted while a diskful node was offline")
		}
		v.powerOff(v.secondary)
		v.expectQuorum("after the offline node lost power")
		v.powerOn(v.secondary)
		if r, exists := v.World().Resources.Get("data", v.tiebreaker); exists {
			t.Errorf("the deletion did not continue: %+v", r)
		}
	})
}

// TestNeededVoteSurvivesAControllerRestart checks that missing reports do not end the deferral of a deletion.
func TestNeededVoteSurvivesAControllerRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newQuorumCluster(t)
		defer v.Close()
		v.powerOff(v.secondary)
		v.Must("DELETE", "/v1/resource-definitions/data/resources/"+v.tiebreaker, nil)
		v.StopController()
		v.OnControllerStart = func(c *server.Controller) {
			c.Engine().Listen(func(_, w *model.World, _ model.Touched) {
				if r, ok := w.Resources.Get("data", v.tiebreaker); !ok || !membership.IsDeletionDeferred(r) {
					t.Errorf("revision %d releases the tiebreaker", w.Rev)
				}
			})
		}
		v.StartController()
		time.Sleep(time.Minute) // simulated time
		v.expectQuorum("after the restart")
	})
}
