package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

var diskless = v1.ResourceCreate{Resource: &v1.Resource{Flags: []string{"DRBD_DISKLESS"}}}

// votes is a cluster with resource data on two disks, one of which is in use, and a tiebreaker.
type votes struct {
	*testing.T
	*Cluster
	// user has the disk in use, other the second one; tie is the tiebreaker, spare a node
	// without a replica.
	user, other, tie, spare string
}

func newVotes(t *testing.T) votes {
	t.Helper()
	v := votes{T: t, Cluster: replicated(t, 4)}
	spawn(v.Cluster, "two", "data")
	time.Sleep(time.Minute) // simulated time
	for _, n := range []string{"n1", "n2", "n3", "n4"} {
		switch r, has := v.World().Resources.Get("data", n); {
		case !has:
			v.spare = n
		case r.Diskless == model.Tiebreaker:
			v.tie = n
		case v.user == "":
			v.user = n
		default:
			v.other = n
		}
	}
	if v.tie == "" || v.spare == "" || v.other == "" {
		t.Fatalf("two disks, a tiebreaker and a free node expected: %v", disks(v.Cluster, "data"))
	}
	if err := v.Node(v.user).Machine.Hold(drbdDevice); err != nil {
		t.Fatal(err)
	}
	return v
}

func (v votes) powerOff(node string) {
	v.Node(node).Stop()
	v.Node(node).Machine.PowerLoss(0)
	time.Sleep(time.Minute) // simulated time
}

func (v votes) powerOn(node string) {
	v.Node(node).Start(v.log)
	time.Sleep(5 * time.Minute) // simulated time
}

// cut parts a node from all others and from the controller, or joins it again.
func (v votes) cut(node string, cut bool) {
	if cut {
		v.Network.Isolate(node)
	} else {
		v.Network.HealAll()
	}
	v.Node(node).Cut(cut)
	time.Sleep(5 * time.Minute) // simulated time
}

// goesOn tells that the user can still write.
func (v votes) goesOn(when string) {
	v.Helper()
	if !v.Node(v.user).DRBD.Inspect("data", 0).Quorum {
		v.Errorf("%s: %s has no quorum, its users wait; replicas: %v", when, v.user, disks(v.Cluster, "data"))
	}
}

// TestDisklessReplicaThatWentHasNoVote: DRBD's metadata counts a diskless peer that has gone as
// a voter that is missing, until all nodes with a disk have forgotten it. A node that was away
// then brings the record back with it.
func TestDisklessReplicaThatWentHasNoVote(t *testing.T) {
	for name, away := range map[string]struct{ leave, come func(v votes) }{
		"all there":   {func(votes) {}, func(votes) {}},
		"one off":     {func(v votes) { v.powerOff(v.other) }, func(v votes) { v.powerOn(v.other) }},
		"one cut off": {func(v votes) { v.cut(v.other, true) }, func(v votes) { v.cut(v.other, false) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVotes(t)
				defer v.Close()
				v.Must("POST", "/v1/resource-definitions/data/resources/"+v.spare, diskless)
				time.Sleep(time.Minute) // simulated time
				away.leave(v)
				v.Call("DELETE", "/v1/resource-definitions/data/resources/"+v.spare+"?wait=5s", nil)
				time.Sleep(time.Minute) // simulated time
				v.goesOn("deleted")
				away.come(v)
				if d, _ := v.World().Definitions.Get("data"); len(d.DRBD.FormerPeers) > 0 {
					t.Errorf("the nodes forget for ever: %+v", d.DRBD.FormerPeers)
				}
				v.powerOff(v.other)
				v.goesOn("the other disk is away")
			})
		})
	}
}

// TestVoteIsExchangedWithoutLosingQuorum: while the second disk is away, the tiebreaker keeps
// the quorum, and goes only once that disk is back.
func TestVoteIsExchangedWithoutLosingQuorum(t *testing.T) {
	for name, exchange := range map[string]func(v votes){
		"diskless": func(v votes) {
			v.Call("POST", "/v1/resource-definitions/data/resources/"+v.spare, diskless)
		},
		"make available": func(v votes) {
			v.Call("POST", "/v1/resource-definitions/data/resources/"+v.spare+"/make-available", nil)
		},
		"evacuate": func(v votes) { v.Call("PUT", "/v1/nodes/"+v.tie+"/evacuate", nil) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVotes(t)
				defer v.Close()
				v.powerOff(v.other)
				v.goesOn("the other disk is away")
				exchange(v)
				time.Sleep(5 * time.Minute) // simulated time
				v.goesOn("exchanged")
				v.powerOn(v.other)
				v.goesOn("the other disk is back")
				if r, left := v.World().Resources.Get("data", v.tie); left {
					t.Errorf("the former tiebreaker is still there: %+v", r)
				}
				v.powerOff(v.other)
				v.goesOn("the other disk is away again")
			})
		})
	}
}

// TestVoteStaysWhileDiskfulNodeIsOffline covers the seconds after a power failure in which the node
// is offline while DRBD on its peers still reports it as connected.
func TestVoteStaysWhileDiskfulNodeIsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVotes(t)
		defer v.Close()
		v.Must("POST", "/v1/resource-definitions/data/resources/"+v.tie+"/make-available", nil)
		v.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": "false"}})
		v.Node(v.other).Stop()
		time.Sleep(time.Minute) // simulated time
		v.Call("DELETE", "/v1/resource-definitions/data/resources/"+v.tie+"?wait=5s", nil)
		time.Sleep(time.Minute) // simulated time
		if _, kept := v.World().Resources.Get("data", v.tie); !kept {
			t.Fatal("the third vote was deleted while a diskful node was offline")
		}
		v.powerOff(v.other)
		v.goesOn("the offline node has lost power")
		v.powerOn(v.other)
		if r, left := v.World().Resources.Get("data", v.tie); left {
			t.Errorf("the deletion did not continue: %+v", r)
		}
	})
}
