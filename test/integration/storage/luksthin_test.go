package storage_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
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

const webReplicas = "/v1/resource-definitions/web/resources"

// thinFixture has three nodes on which no resync ends, so a replica is UpToDate only if it has skipped its sync.
type thinFixture struct {
	*clustertest.Cluster
	t *testing.T
}

// runThin runs a test with the encrypted definition "web". The satellite on oldNode knows nothing of shared keys.
func runThin(t *testing.T, oldNode string, test func(c thinFixture)) {
	synctest.Test(t, func(t *testing.T) {
		c := thinFixture{clustertest.New(t), t}
		c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
			if n.Name == oldNode {
				return oldSatellite{p}
			}
			return p
		}
		c.StartWithDRBD(3)
		defer c.Close()
		c.Network.HoldResync(true)
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{
			ResourceDefinition: &v1.ResourceDefinition{Name: "web", LayerData: []v1.ResourceDefinitionLayer{
				{Type: v1.LayerTypeDrbd}, {Type: v1.LayerTypeLuks}, {Type: v1.LayerTypeStorage}}}})
		c.Must("POST", "/v1/resource-definitions/web/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
		test(c)
	})
}

type oldSatellite struct{ link.Peer }

func (p oldSatellite) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	set.Resources = slices.Clone(set.Resources)
	for i := range set.Resources {
		volumes := slices.Clone(set.Resources[i].Volumes)
		for j, v := range volumes {
			if v.LUKS != nil {
				volumes[j].LUKS = &wire.LUKS{Passphrase: v.LUKS.Passphrase, ChangeToken: v.LUKS.ChangeToken}
			}
		}
		set.Resources[i].Volumes = volumes
	}
	return p.Peer.Apply(ctx, set)
}

// create requests replicas. The first node is the winner. The request may fail because of an injected fault.
func (c thinFixture) create(nodes ...string) {
	var body []v1.ResourceCreate
	for _, n := range nodes {
		body = append(body, clustertest.ReplicaRequest(n, "pool"))
	}
	c.Call("POST", webReplicas, body)
}

// expectSynced checks which replicas need an initial sync, and that all of them end up with the data.
func (c thinFixture) expectSynced(nodes ...string) {
	c.t.Helper()
	want := map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"}
	time.Sleep(3 * time.Minute) // simulated time
	for node, state := range c.DiskStates("web") {
		if (state != "UpToDate") != slices.Contains(nodes, node) {
			c.t.Errorf("%s is %q, want an initial sync on %v only", node, state, nodes)
		}
	}
	c.Network.HoldResync(false)
	c.AwaitDisks("web", want)
	c.WriteData("n1", "precious")
	c.ExpectReads("precious", "n1", "n2", "n3")
	for r := range c.World().Resources.Under("web") {
		if v := r.Volumes[0]; v.SharesKey || v.BlankDigest != "" {
			c.t.Errorf("the comparison has not ended on %s", r.Node)
		}
	}
}

func (c thinFixture) setNodeProp(node, key, value string) {
	c.Must("PUT", "/v1/nodes/"+node, v1.NodeModify{OverrideProps: map[string]string{key: value}})
}

func TestEncryptedReplicasSkipTheInitialSync(t *testing.T) {
	runThin(t, "", func(c thinFixture) {
		var key atomic.Value
		c.Node("n1").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.Op == simhost.OpRun && p.Cmd.Secret != nil {
				key.Store(base64.StdEncoding.EncodeToString(p.Cmd.Secret))
			}
			return simhost.Fault{}
		}))
		c.create("n1", "n2", "n3")
		c.expectSynced()
		state, err := json.Marshal(c.Node("n1").Agent().CurrentSet())
		if secret, _ := key.Load().(string); err != nil || secret == "" || strings.Contains(string(state), secret) {
			t.Errorf("the volume key was not used, or is still in the instruction (%v)", err)
		}
	})
}

func TestEncryptedReplicasThatMayDifferAreSynced(t *testing.T) {
	for _, tc := range []struct {
		name, oldNode string
		prepare       func(c thinFixture)
		synced        []string
	}{
		{name: "old peer", oldNode: "n2", synced: []string{"n2"}},
		{name: "old winner", oldNode: "n1", synced: []string{"n2", "n3"}},
		{name: "sector size", synced: []string{"n3"}, prepare: func(c thinFixture) {
			c.setNodeProp("n3", "StorDriver/LuksFormatOptions", "--sector-size 4096")
		}},
		{name: "cipher", synced: []string{"n2", "n3"}, prepare: func(c thinFixture) {
			c.setNodeProp("n1", "StorDriver/LuksFormatOptions", "--cipher serpent-xts-plain64")
		}},
		{name: "forced", synced: []string{"n2", "n3"}, prepare: func(c thinFixture) {
			c.Must("PUT", "/v1/resource-definitions/web", v1.ResourceDefinitionModify{
				OverrideProps: map[string]string{"DrbdOptions/ForceInitialSync": "True"}})
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			runThin(t, tc.oldNode, func(c thinFixture) {
				if tc.prepare != nil {
					tc.prepare(c)
				}
				c.create("n1", "n2", "n3")
				c.expectSynced(tc.synced...)
			})
		})
	}
}

func TestLaterEncryptedReplicaIsSynced(t *testing.T) {
	runThin(t, "", func(c thinFixture) {
		c.create("n1", "n2")
		c.create("n3")
		c.expectSynced("n3")
	})
}

func TestDelayedEncryptedReplicaGetsTheWrites(t *testing.T) {
	runThin(t, "", func(c thinFixture) {
		c.Node("n3").Machine.SetFaults(clustertest.FailCommands("cryptsetup"))
		c.create("n1", "n2", "n3")
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n1", "early")
		c.Network.HoldResync(false)
		c.Node("n3").Machine.SetFaults(simhost.NoFaults{})
		time.Sleep(10 * time.Minute) // simulated time
		c.Network.Isolate("n3")
		if got := c.Node("n3").Machine.ReadContent(clustertest.WebLUKSDevice, simhost.KeyUserData); got != "early" {
			t.Errorf("the disk of n3 holds %q", got)
		}
	})
}

// The controller does not store the key, so a node that formats after a restart gets another one.
func TestEncryptedReplicaIsSyncedAfterAControllerRestart(t *testing.T) {
	runThin(t, "", func(c thinFixture) {
		c.Node("n3").Machine.SetFaults(clustertest.FailCommands("cryptsetup"))
		c.create("n1", "n2", "n3")
		c.StopController()
		c.StartController()
		time.Sleep(time.Minute)                              // simulated time
		c.Call("PATCH", "/v1/encryption/passphrase", "hush") // reports the fault of n3
		time.Sleep(time.Second)                              // simulated time
		c.Node("n3").Machine.SetFaults(simhost.NoFaults{})
		c.expectSynced("n3")
	})
}

func TestEncryptedReplicasOutliveTheirWinner(t *testing.T) {
	runThin(t, "", func(c thinFixture) {
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("cryptsetup"))
		c.create("n1", "n2", "n3")
		c.PowerOff("n1")
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		c.Network.HoldResync(false)
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n2", "precious")
		c.ExpectReads("precious", "n2", "n3")
	})
}

func TestOfflineNodeDoesNotBecomeTheWinner(t *testing.T) {
	runThin(t, "", func(c thinFixture) {
		c.PowerOff("n1")
		c.create("n1", "n2", "n3")
		time.Sleep(time.Minute) // simulated time
		if states := c.DiskStates("web"); states["n2"] != "UpToDate" || states["n3"] != "UpToDate" {
			c.t.Errorf("the disks are %v", states)
		}
		c.WriteData("n2", "precious")
		c.Network.HoldResync(false)
		c.PowerOn("n1")
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.ExpectReads("precious", "n1")
	})
}
