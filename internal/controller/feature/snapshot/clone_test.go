package snapshot_test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func mustClone(
	t *testing.T, c *clustertest.Cluster, source string, in v1.ResourceDefinitionCloneRequest,
) v1.ResourceDefinitionCloneStarted {
	t.Helper()
	status, resp := c.Call("POST", "/v1/resource-definitions/"+source+"/clone", in)
	var out v1.ResourceDefinitionCloneStarted
	if status != 201 || json.Unmarshal(resp, &out) != nil {
		t.Fatalf("the clone request returned %d: %s", status, resp)
	}
	return out
}

func cloneStatus(c *clustertest.Cluster, location string) string {
	return cluster.Get[v1.ResourceDefinitionCloneStatus](c, location).Status
}

// TestCloneInUse clones a resource that is in use. The clone must have the source's data, inherit the
// properties that the request does not override, and not depend on the source.
func TestCloneInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		if err := c.Node("n3").Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		c.Must("PUT", "/v1/resource-definitions/aa", v1.ResourceDefinitionModify{OverrideProps: map[string]string{
			"Aux/a":                    "1",
			"Aux/b":                    "2",
			"DrbdOptions/Net/protocol": "C",
		}})
		c.Network.HoldResync(true)
		started := mustClone(t, c, "aa", v1.ResourceDefinitionCloneRequest{
			Name:          "copy",
			ResourceGroup: "two",
			DeleteProps:   []string{"Aux/b"},
			OverrideProps: map[string]string{"Aux/c": "3"},
		})
		namesOK := started.SourceName == "aa" && started.CloneName == "copy"
		if started.Location != "/v1/resource-definitions/aa/clone/copy" || !namesOK || len(started.Messages) == 0 {
			t.Errorf("clone response = %+v", started)
		}
		c.AwaitDisks("copy", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		clustertest.Await(t, "a complete clone", func() bool { return cloneStatus(c, started.Location) == "COMPLETE" })
		c.Network.HoldResync(false)
		c.ExpectData("copy", "before", "n1", "n2")
		rd := cluster.Get[v1.ResourceDefinition](c, "/v1/resource-definitions/copy")
		inherited := rd.Props["Aux/a"] == "1" && rd.Props["DrbdOptions/Net/protocol"] == "C"
		overridden := rd.Props["Aux/b"] == "" && rd.Props["Aux/c"] == "3"
		propsOK := inherited && overridden
		if rd.ResourceGroupName != "two" || len(rd.Flags) > 0 || !propsOK {
			t.Errorf("cloned definition = %+v", rd)
		}
		time.Sleep(time.Minute) // simulated time
		if left := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(left) > 0 {
			t.Errorf("leftover snapshots: %+v", left)
		}
		if err := c.Node("n3").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/resource-definitions/aa", nil)
		c.ExpectData("copy", "before", "n1", "n2")
	})
}

// TestCloneOfEncryptedVolumes checks that a clone either inherits the source's key or gets its own
// passphrase.
func TestCloneOfEncryptedVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		if err := c.Node("n1").Machine.WriteContent(c.DevicePath("web", "n1"), simhost.KeyUserData,
			"secret"); err != nil {
			t.Fatal(err)
		}
		mustClone(t, c, "web", v1.ResourceDefinitionCloneRequest{Name: "same"})
		mustClone(t, c, "web", v1.ResourceDefinitionCloneRequest{
			Name:              "other",
			VolumePassphrases: []string{"new passphrase"},
		})
		for _, name := range []string{"same", "other"} {
			c.AwaitDisks(name, map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		}
		c.Reboot("n1")
		for _, name := range []string{"same", "other"} {
			c.AwaitDisks(name, map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
			c.ExpectData(name, "secret", "n1", "n2")
		}
		for name, want := range map[string]bool{"web": false, "same": false, "other": true} {
			if got := passphraseUnlocks(t, c, "n1", name, "new passphrase"); got != want {
				t.Errorf("the new passphrase unlocks %s: %v", name, got)
			}
		}
	})
}

// passphraseUnlocks reports whether a passphrase unlocks the LUKS container of a resource on a node.
func passphraseUnlocks(t *testing.T, c *clustertest.Cluster, node, resource, passphrase string) bool {
	for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c,
		"/v1/view/resources?resources="+resource+"&nodes="+node) {
		for _, l := range r.Volumes[0].LayerDataList {
			if data, ok := l.Data.(map[string]any); ok && l.Type == v1.LayerTypeLuks {
				return c.Node(node).LUKS.UnlockedBy(data["backing_device"].(string), passphrase)
			}
		}
	}
	t.Fatalf("%s has no LUKS layer on %s", resource, node)
	return false
}

// TestCloneWithLongName checks that the temporary snapshot, which is named after the clone, stays within the
// length limit for names.
func TestCloneWithLongName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		name := strings.Repeat("x", 47)
		for _, last := range []string{"1", "2"} {
			mustClone(t, c, "aa", v1.ResourceDefinitionCloneRequest{Name: name + last})
			c.AwaitDisks(name+last, map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		}
	})
}

// TestCloneRejected checks that a rejected clone leaves neither a definition nor a snapshot behind.
func TestCloneRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := false
		c := clustertest.NewSnapshotFixture(t, clustertest.FailSnapshotOn("n2", &fail))
		defer c.Close()
		const path = "/v1/resource-definitions/aa/clone"
		for want, in := range map[string]v1.ResourceDefinitionCloneRequest{
			"already exists":       {Name: "bb"},
			"'none'":               {Name: "copy", ResourceGroup: "none"},
			"master passphrase":    {Name: "copy", LayerList: []v1.LayerType{"DRBD", "LUKS", "STORAGE"}},
			"'volume_passphrases'": {Name: "copy", VolumePassphrases: []string{"x"}},
			"name":                 {},
		} {
			c.ExpectRejected("POST", path, in, want)
		}
		fail = true
		c.ExpectRejected("POST", path, v1.ResourceDefinitionCloneRequest{Name: "copy"}, "on node 'n2'")
		time.Sleep(time.Minute) // simulated time
		if _, exists := c.World().Definitions.Get("copy"); exists || c.World().Snapshots.Len() > 0 {
			t.Errorf("leftovers: definition %v, %d snapshots", exists, c.World().Snapshots.Len())
		}
		if status, _ := c.Call("GET", path+"/copy", nil); status != 404 {
			t.Errorf("status of a nonexistent clone returned %d, want 404", status)
		}
	})
}

// Drivers use a clone on any of its nodes as soon as it is COMPLETE.
func TestCloneIsCompleteOnlyWithAllReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		c.WrapHost = func(n *cluster.Node, h hostio.Host) hostio.Host {
			if n.Name == "n2" {
				return slowCloneHost{h.(*simhost.Process)}
			}
			return h
		}
		c.StartWithDRBD(3)
		c.DefineResource("aa", nil)
		for _, n := range []string{"n1", "n2", "n3"} {
			c.Must("POST", "/v1/resource-definitions/aa/resources",
				[]v1.ResourceCreate{clustertest.ReplicaRequest(n, "pool")})
		}
		c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.WriteData("n3", "before")
		const path = "/v1/resource-definitions/aa/clone"
		go c.Call("POST", path, v1.ResourceDefinitionCloneRequest{Name: "copy"}) // the response waits for the nodes
		for range 600 {
			if _, body := c.Call("GET", path+"/copy", nil); strings.Contains(string(body), `"COMPLETE"`) {
				c.ExpectData("copy", "before", "n1", "n2", "n3")
				return
			}
			time.Sleep(time.Second) // simulated time
		}
		t.Error("the clone was not completed")
	})
}

func TestCloneIsCompleteOnlyWithTiebreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		c.WrapHost = func(n *cluster.Node, h hostio.Host) hostio.Host {
			if n.Name == "n3" {
				return slowTiebreakerHost{h.(*simhost.Process)}
			}
			return h
		}
		c.StartWithDRBD(3)
		c.DefineResource("aa", nil)
		c.Must("POST", "/v1/resource-definitions/aa/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool"), clustertest.ReplicaRequest("n2", "pool")})
		c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		const path = "/v1/resource-definitions/aa/clone"
		go c.Call("POST", path, v1.ResourceDefinitionCloneRequest{Name: "copy"}) // the response waits for the nodes
		clustertest.Await(t, "a complete clone", func() bool {
			_, body := c.Call("GET", path+"/copy", nil)
			return strings.Contains(string(body), `"COMPLETE"`)
		})
		if r, ok := c.World().Resources.Get("copy", "n3"); !ok || r.Created == nil {
			t.Errorf("the tiebreaker has not been created: %+v", r)
		}
	})
}

// slowTiebreakerHost takes seconds to bring up the resource "copy".
type slowTiebreakerHost struct{ *simhost.Process }

func (h slowTiebreakerHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if slices.Contains(c.Argv, "adjust") && slices.Contains(c.Argv, "copy") {
		time.Sleep(3 * time.Second) // simulated time
	}
	return h.Process.Run(ctx, c)
}

// slowCloneHost takes minutes to attach the disk of the resource "copy".
type slowCloneHost struct{ *simhost.Process }

func (h slowCloneHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if c.Argv[0] == "losetup" && slices.Contains(c.Argv, "/pool/copy_00000.img") {
		time.Sleep(3 * time.Minute) // simulated time
	}
	return h.Process.Run(ctx, c)
}
