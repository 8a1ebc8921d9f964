package api

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const thirdPath = dataPath + "/resources/n3"

// withTiebreaker runs a test on the resource "data", which has disks on n1 and n2 and its tiebreaker on n3.
func withTiebreaker(t *testing.T, test func(*testing.T, *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.DefineResource("data", nil)
		c.Must("POST", dataPath+"/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool"), clustertest.ReplicaRequest("n2", "pool")})
		time.Sleep(2 * time.Minute) // simulated time
		test(t, c)
	})
}

var intoClient = v1.ToggleDiskRequest{Operation: "INTO_DRBD_CLIENT"}

func TestNeededVoteCannotBecomeAClient(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		const want = "need the quorum vote of this replica: n2"
		client := clustertest.ReplicaRequest("n3", "DfltDisklessStorPool")
		client.DRBDClient = true
		c.Network.Isolate("n1")
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("PUT", thirdPath, v1.ResourceModify{DRBDClient: new(true)}, want)
		c.ExpectRejected("POST", thirdPath, client, want)
		c.ExpectRejected("PUT", thirdPath+"/toggle-disk", intoClient, want)
		c.WriteData("n2", "newer")
		c.Network.HealAll()
		time.Sleep(time.Minute) // simulated time
		c.Must("PUT", thirdPath, v1.ResourceModify{DRBDClient: new(true)})
	})
}

func TestDeletingTheSourceEndsALiveMigration(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", thirdPath+"/make-available", nil)
		c.HoldOpen("n3")
		c.Must("POST", dataPath+"/resources/n1/make-available", v1.ResourceMakeAvailable{AutoManageDualPrimary: true})
		c.HoldOpen("n1")
		c.Node("n3").Machine.Release(clustertest.DRBDDevice)
		c.Must("DELETE", thirdPath, nil)
		time.Sleep(time.Minute) // simulated time
		if c.Node("n3").Machine.HoldOpen(clustertest.DRBDDevice) == nil {
			t.Error("n3 can still be Primary together with n1")
		}
	})
}

func TestMakeAvailableWithLayersAddsADisk(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", thirdPath+"/make-available", v1.ResourceMakeAvailable{
			Diskful: true, LayerList: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}})
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}

// withThreeDisks is like withTiebreaker, but n3 has a disk too, and DRBD on n1 has lost its peers.
func withThreeDisks(t *testing.T, test func(*testing.T, *clustertest.Cluster)) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", thirdPath+"/toggle-disk/diskful/pool", nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.Network.Isolate("n1")
		time.Sleep(time.Minute) // simulated time
		test(t, c)
	})
}

func TestNeededDiskKeepsItsVote(t *testing.T) {
	withThreeDisks(t, func(_ *testing.T, c *clustertest.Cluster) {
		const want = "need the quorum vote of this replica: n2"
		c.ExpectRejected("PUT", thirdPath+"/toggle-disk", intoClient, want)
		c.ExpectRejected("POST", thirdPath+"/deactivate", nil, want)
	})
}

func expectQuorum(t *testing.T, c *clustertest.Cluster, want string) {
	t.Helper()
	time.Sleep(5 * time.Minute) // simulated time
	if d, _ := c.World().Definitions.Get("data"); d.Props["DrbdOptions/Resource/quorum"] != want {
		t.Errorf("quorum is not %s: %v", want, d.Props)
	}
}

func TestDeletionOfANeededDiskWaits(t *testing.T) {
	for autoTiebreaker, want := range map[string]string{"false": "off", "true": "majority"} {
		withThreeDisks(t, func(t *testing.T, c *clustertest.Cluster) {
			c.Must("PUT", dataPath, v1.ResourceDefinitionModify{
				OverrideProps: map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": autoTiebreaker}})
			c.Must("DELETE", thirdPath, nil)
			expectQuorum(t, c, "majority")
			c.WriteData("n2", "newer")
			c.Network.HealAll()
			expectQuorum(t, c, want)
			c.ExpectData("data", "newer", "n1", "n2")
		})
	}
}

func TestQuorumStaysOnDuringAPartition(t *testing.T) {
	withThreeDisks(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Node("n3").Stop()
		c.Node("n3").Machine.PowerLoss(0)
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		expectQuorum(t, c, "majority")
		c.Network.HealAll()
		expectQuorum(t, c, "off")
	})
}

func TestCreateOnATiebreakerAppliesTheRequest(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		in := clustertest.ReplicaRequest("n3", "pool")
		in.LayerList = []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}
		in.Resource.Props["Aux/owner"] = "me"
		c.Must("POST", thirdPath, in)
		if r, _ := c.World().Resources.Get("data", "n3"); len(r.Stack) != 3 || r.Props["Aux/owner"] != "me" {
			t.Errorf("replica = %+v", r)
		}
	})
}

func TestCreateOnADeletedDisklessReplicaAddsADisk(t *testing.T) {
	withTiebreaker(t, func(_ *testing.T, c *clustertest.Cluster) {
		c.Node("n3").Disconnect()
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", thirdPath, nil)
		c.Must("POST", thirdPath, clustertest.ReplicaRequest("n3", "pool"))
		c.Node("n3").AllowConnections()
		time.Sleep(time.Minute) // simulated time
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}

func TestCreateOnADeletedDiskAppliesTheRequestOrFails(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("PUT", thirdPath+"/toggle-disk/diskful/pool", nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.Node("n3").Disconnect()
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", thirdPath, nil)

		in := clustertest.ReplicaRequest("n3", "pool")
		in.LayerList = []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}
		c.ExpectRejected("POST", thirdPath, in, "but the request specifies [DRBD LUKS STORAGE]")
		if r, _ := c.World().Resources.Get("data", "n3"); r.Deleting == nil {
			t.Fatal("a rejected request canceled the deletion")
		}
		in.LayerList, in.Resource.Props["Aux/owner"] = nil, "me"
		c.Must("POST", thirdPath, in)
		if r, _ := c.World().Resources.Get("data", "n3"); r.Deleting != nil || r.Props["Aux/owner"] != "me" {
			t.Errorf("replica = %+v", r)
		}
	})
}

func TestCreateOnADeletedDisklessReplicaMakesItAClient(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", thirdPath+"/make-available", nil)
		c.Node("n3").Disconnect()
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", thirdPath, nil)
		c.Must("POST", thirdPath, v1.ResourceCreate{DRBDClient: true})
		if r, _ := c.World().Resources.Get("data", "n3"); r.Deleting != nil || !r.DRBD.Client {
			t.Errorf("replica = %+v", r)
		}
	})
}

func TestExistingDiskRejectsOtherLayers(t *testing.T) {
	withTiebreaker(t, func(_ *testing.T, c *clustertest.Cluster) {
		const secondPath = dataPath + "/resources/n2"
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Node("n2").Disconnect()
		time.Sleep(time.Minute) // simulated time
		c.Must("PUT", secondPath+"/toggle-disk/diskless", nil)
		in := clustertest.ReplicaRequest("n2", "pool")
		in.LayerList = []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}
		c.ExpectRejected("POST", secondPath, in, "but the request specifies [DRBD LUKS STORAGE]")
	})
}

// withMixedLayers is like withTiebreaker, but the placer has added an encrypted disk to n3.
func withMixedLayers(t *testing.T, test func(*testing.T, *clustertest.Cluster)) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("POST", dataPath+"/autoplace", v1.AutoPlaceRequest{
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(3))},
			LayerList:    []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}})
		time.Sleep(5 * time.Minute) // simulated time
		test(t, c)
	})
}

func TestRestoredReplicasKeepTheirLayers(t *testing.T) {
	withMixedLayers(t, func(t *testing.T, c *clustertest.Cluster) {
		c.WriteData("n1", "old")
		c.Must("POST", dataPath+"/snapshots", v1.Snapshot{Name: "mixed"})
		c.WriteData("n1", "new")
		c.Must("POST", dataPath+"/snapshot-restore-resource/mixed", c.NewRestoreTarget("copy"))
		c.Must("POST", dataPath+"/snapshot-rollback/mixed", nil)
		time.Sleep(5 * time.Minute) // simulated time
		for _, resource := range []string{"data", "copy"} {
			c.AwaitDisks(resource, map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
			c.ExpectData(resource, "old", "n1", "n2", "n3")
			for r := range c.World().Resources.Under(resource) {
				if isEncrypted := len(r.Stack) == 3; isEncrypted != (r.Node == "n3") {
					t.Errorf("%s on %s has the layers %v", resource, r.Node, r.Stack)
				}
			}
		}
	})
}

func TestAlertAdvisesToActivateInactiveReplicas(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", dataPath+"/resources/n1/deactivate", nil)
		c.Must("POST", dataPath+"/resources/n2/deactivate", nil)
		time.Sleep(time.Minute) // simulated time
		if a, _ := c.AlertAbout("active diskful replica"); a.Command != "holdfast resource activate n2 data" {
			t.Errorf("alert = %+v", a)
		}
	})
}

func TestRollbackDoesNotRemoveEncryption(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		const secondPath = dataPath + "/resources/n2"
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.WriteData("n1", "old")
		c.Must("POST", dataPath+"/snapshots", v1.Snapshot{Name: "plain"})
		c.Must("PUT", secondPath+"/toggle-disk/diskless", nil)
		in := clustertest.ReplicaRequest("n2", "pool")
		in.LayerList = []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}
		c.Must("POST", secondPath, in)
		time.Sleep(5 * time.Minute) // simulated time
		c.ExpectRejected("POST", dataPath+"/snapshot-rollback/plain", nil, "snapshot delete -n n2 data plain")
		c.Must("DELETE", dataPath+"/snapshots/plain?nodes=n2", nil)
		c.Must("POST", dataPath+"/snapshot-rollback/plain", nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.ExpectData("data", "old", "n1", "n2")
		if r, _ := c.World().Resources.Get("data", "n2"); len(r.Stack) != 3 {
			t.Errorf("n2 has the layers %v", r.Stack)
		}
	})
}
