package storage_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// slowLink lets a satellite finish its work before the next instructions arrive, so that the counts do not vary.
type slowLink struct{ link.Peer }

func (p slowLink) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	time.Sleep(time.Millisecond) // simulated time
	return p.Peer.Apply(ctx, set)
}

// withThinPair returns a cluster with resource "data" on LVM thin, shortly after a periodic scan.
func withThinPair(t *testing.T) *clustertest.Cluster {
	c := clustertest.New(t)
	c.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return slowLink{p} }
	c.StartWithDRBD(2)
	c.CreatePair(v1.ProviderKindLvmThin, nil)
	time.Sleep(time.Second) // simulated time
	return c
}

// programsOf returns the programs that the satellite of n1 starts during f and the following second. It omits the
// periodic poll of the thin pool.
func programsOf(c *clustertest.Cluster, f func()) string {
	m := c.Node("n1").Machine
	m.ForgetCommands()
	f()
	time.Sleep(time.Second) // simulated time
	var names []string
	for _, r := range m.Commands() {
		if !strings.HasPrefix(r.String(), "dmsetup status") {
			names = append(names, r.Argv[0])
		}
	}
	return strings.Join(names, " ")
}

// A creation may start at most 15 programs per node.
func TestProgramsOfACreation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withThinPair(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "thin", SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(2)), StoragePoolList: []string{clustertest.PairPool}}})
		const want = "lvcreate vgs lvs drbdsetup " +
			"drbdmeta blkid " + // the checks for foreign data
			"drbdmeta drbdmeta drbdadm drbdsetup"
		// DRBD's events cost one more scan, unless they have all arrived before the last one began.
		if got := programsOf(c, func() { c.Spawn("thin", "db") }); got != want && got != want+" drbdsetup" {
			t.Errorf("programs:\n got %s\nwant %s", got, want)
		}
	})
}

// A node that has stopped the volume may get an update of the trash before its peer has, depending on the order of
// goroutines. That must not cost a scan in either order, so the test is repeated.
func TestScansOfADeletion(t *testing.T) {
	// One for the destruction gate, and one each before DRBD goes down and before the rename.
	const want, repetitions = 3, 10
	for range repetitions {
		synctest.Test(t, func(t *testing.T) {
			c := withThinPair(t)
			defer c.Close()
			got := programsOf(c, func() { c.Must("DELETE", "/v1/resource-definitions/data", nil) })
			before, _, isRenamed := strings.Cut(got, "lvrename")
			if !isRenamed || strings.Count(before, "lvs") != want {
				t.Errorf("want %d scans of the pool before the rename, got: %s", want, got)
			}
		})
	}
}

// Each DRBD event starts a pass, and a new replica waits in several short states.
func TestEventsOfAWaitingReplicaDoNotScanThePool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withThinPair(t)
		defer c.Close()
		const replica = "/v1/resource-definitions/data/resources/n1"
		c.Must("PUT", replica+"/toggle-disk/diskless", nil)
		n := c.Node("n1")
		n.DRBD.StallAttach()
		go c.Call("PUT", replica+"/toggle-disk/diskful/"+clustertest.PairPool, nil)
		time.Sleep(500 * time.Millisecond) // simulated time
		got := programsOf(c, func() {
			if err := c.Node("n2").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "x"); err != nil {
				t.Fatal(err)
			}
		})
		if !strings.Contains(got, "drbdsetup") || strings.Contains(got, "lvs") {
			t.Errorf("programs after an event: %s", got)
		}
		if got := programsOf(c, func() { time.Sleep(2 * time.Second) }); !strings.Contains(got, "lvs") {
			t.Errorf("programs of the next poll: %s", got)
		}
		time.Sleep(5 * time.Minute) // simulated time, for the request to end
	})
}
