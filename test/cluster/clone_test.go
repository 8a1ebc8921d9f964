package cluster

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func cloned(c *Cluster, source string, in v1.ResourceDefinitionCloneRequest) v1.ResourceDefinitionCloneStarted {
	c.tb.Helper()
	status, answer := c.Call("POST", "/v1/resource-definitions/"+source+"/clone", in)
	var out v1.ResourceDefinitionCloneStarted
	if status != 201 || json.Unmarshal(answer, &out) != nil {
		c.tb.Fatalf("the clone answers %d: %s", status, answer)
	}
	return out
}

func cloneStatus(c *Cluster, at string) string {
	c.tb.Helper()
	return Get[v1.ResourceDefinitionCloneStatus](c, at).Status
}

// TestCloneInUse: the copy of a resource that is written to has what was there, its properties
// where nothing else is asked for, and depends on nothing.
func TestCloneInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		if err := c.Node("n3").Machine.Hold(drbdDevice); err != nil {
			t.Fatal(err)
		}
		c.Must("PUT", "/v1/resource-definitions/aa", v1.ResourceDefinitionModify{OverrideProps: map[string]string{"Aux/a": "1", "Aux/b": "2", "DrbdOptions/Net/protocol": "C"}})
		c.Network.HoldResync(true)
		started := cloned(c, "aa", v1.ResourceDefinitionCloneRequest{Name: "copy", ResourceGroup: "two", DeleteProps: []string{"Aux/b"}, OverrideProps: map[string]string{"Aux/c": "3"}})
		if started.Location != "/v1/resource-definitions/aa/clone/copy" || started.SourceName != "aa" || started.CloneName != "copy" || len(started.Messages) == 0 {
			t.Errorf("the call answers %+v", started)
		}
		awaitDisks(t, c, "copy", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
		if got := cloneStatus(c, started.Location); got != "COMPLETE" {
			t.Errorf("the status is %s", got)
		}
		c.Network.HoldResync(false)
		reading(t, c, "copy", "before", "n1", "n2")
		rd := Get[v1.ResourceDefinition](c, "/v1/resource-definitions/copy")
		if rd.ResourceGroupName != "two" || len(rd.Flags) > 0 || rd.Props["Aux/a"] != "1" || rd.Props["Aux/b"] != "" || rd.Props["Aux/c"] != "3" || rd.Props["DrbdOptions/Net/protocol"] != "C" {
			t.Errorf("the copy is %+v", rd)
		}
		time.Sleep(time.Minute) // simulated time
		if left := Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(left) > 0 {
			t.Errorf("left are %+v", left)
		}
		if err := c.Node("n3").Machine.Release(drbdDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/resource-definitions/aa", nil)
		reading(t, c, "copy", "before", "n1", "n2")
	})
}

// TestCloneOfEncryptedVolumes takes over the key, or gets a passphrase of its own.
func TestCloneOfEncryptedVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := encryptedPair(t)
		defer c.Close()
		if err := c.Node("n1").Machine.SetMark(device(c, "web", "n1"), simhost.MarkData, "secret"); err != nil {
			t.Fatal(err)
		}
		cloned(c, "web", v1.ResourceDefinitionCloneRequest{Name: "same"})
		cloned(c, "web", v1.ResourceDefinitionCloneRequest{Name: "other", VolumePassphrases: []string{"own words"}})
		for _, name := range []string{"same", "other"} {
			awaitDisks(t, c, name, map[string]string{"n1": up, "n2": up})
		}
		reboot(c, "n1")
		for _, name := range []string{"same", "other"} {
			awaitDisks(t, c, name, map[string]string{"n1": up, "n2": up})
			reading(t, c, name, "secret", "n1", "n2")
		}
		for name, want := range map[string]bool{"web": false, "same": false, "other": true} {
			if got := opens(c, "n1", name, "own words"); got != want {
				t.Errorf("the new passphrase opens %s: %v", name, got)
			}
		}
	})
}

// opens tells whether a passphrase opens the container of a resource.
func opens(c *Cluster, node, resource, passphrase string) bool {
	for _, r := range Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources="+resource+"&nodes="+node) {
		for _, l := range r.Volumes[0].LayerDataList {
			if data, ok := l.Data.(map[string]any); ok && l.Type == v1.LayerTypeLuks {
				return c.Node(node).LUKS.UnlockedBy(data["backing_device"].(string), passphrase)
			}
		}
	}
	c.tb.Fatalf("%s has no LUKS layer on %s", resource, node)
	return false
}

// TestCloneWithALongName: the snapshot that a copy is made from is named after it, and may
// not be longer than other names.
func TestCloneWithALongName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		name := strings.Repeat("x", 47)
		for _, last := range []string{"1", "2"} {
			cloned(c, "aa", v1.ResourceDefinitionCloneRequest{Name: name + last})
			awaitDisks(t, c, name+last, map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
		}
	})
}

// TestCloneRefused leaves nothing behind, neither of the copy nor of its snapshot.
func TestCloneRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := false
		c := snapshotted(t, refusing("n2", &fail))
		defer c.Close()
		const path = "/v1/resource-definitions/aa/clone"
		for want, in := range map[string]v1.ResourceDefinitionCloneRequest{
			"already exists":       {Name: "bb"},
			"'none'":               {Name: "copy", ResourceGroup: "none"},
			"luks":                 {Name: "copy", LayerList: []v1.LayerType{"DRBD", "LUKS", "STORAGE"}},
			"'volume_passphrases'": {Name: "copy", VolumePassphrases: []string{"x"}},
			"name":                 {},
		} {
			refused(c, "POST", path, in, want)
		}
		fail = true
		refused(c, "POST", path, v1.ResourceDefinitionCloneRequest{Name: "copy"}, "on node 'n2'")
		time.Sleep(time.Minute) // simulated time
		if _, there := c.World().Definitions.Get("copy"); there || c.World().Snapshots.Len() > 0 {
			t.Errorf("left are the copy: %v, and %d snapshots", there, c.World().Snapshots.Len())
		}
		if status, _ := c.Call("GET", path+"/copy", nil); status != 404 {
			t.Errorf("the status of a clone that is none answers %d", status)
		}
	})
}
