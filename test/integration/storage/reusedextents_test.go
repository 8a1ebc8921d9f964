package storage_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestLargerVolumeOnReusedExtents checks that the metadata of a deleted volume does not block a larger volume
// with the same minor number and extents, although drbdmeta finds it there.
func TestLargerVolumeOnReusedExtents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		t.Cleanup(c.Close)
		c.CreatePair(v1.ProviderKindLvm, nil)
		device := c.DevicePath("data", "n1")
		const data = "/v1/resource-definitions/data"
		c.Must("DELETE", data, nil)

		c.DefineResource("data", nil)
		c.Must("PUT", data+"/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: new(int64(9 << 20))})
		c.Node("n1").Machine.ForgetCommands()
		for _, n := range []string{"n1", "n2"} {
			c.Must("POST", data+"/resources", []v1.ResourceCreate{clustertest.ReplicaRequest(n, clustertest.PairPool)})
		}
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		if got := c.DevicePath("data", "n1"); got != device {
			t.Fatalf("the new volume is %s, so it does not reuse the minor number of %s", got, device)
		}
		commands := mutatingCommands(c.Node("n1"))
		if slices.ContainsFunc(commands, func(s string) bool { return strings.Contains(s, "check-resize") }) {
			t.Errorf("the metadata of the deleted volume was reused:\n%s", strings.Join(commands, "\n"))
		}
		c.WriteData("n1", "new")
		c.ExpectReads("new", "n1", "n2")
	})
}

// TestNewThickVolumeIsWiped checks that the data of a deleted volume is not exposed, even after an interrupted wipe.
func TestNewThickVolumeIsWiped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		t.Cleanup(c.Close)
		lvm, _ := c.CreatePair(v1.ProviderKindLvm, map[string]string{"Holdfast/TrashRetentionHours": "0"})
		c.WriteData("n1", "secret")
		c.Must("DELETE", "/v1/resource-definitions/data", nil)

		c.DefineResource("other", nil)
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("blkdiscard"))
		plain := clustertest.ReplicaRequest("n1", clustertest.PairPool)
		plain.LayerList = []v1.LayerType{v1.LayerTypeStorage}
		c.Call("POST", "/v1/resource-definitions/other/resources", []v1.ResourceCreate{plain})
		content := func() string { return lvm["n1"].ReadVolumeContent("vg", "other_00000", simhost.KeyUserData) }
		if content() != "secret" {
			t.Fatal("the extents were not reused")
		}
		time.Sleep(time.Minute) // simulated time
		if _, body := c.Call("GET", "/v1/view/resources", nil); strings.Contains(string(body), `path":"/dev/`) {
			t.Errorf("the device is offered before it is zeroed: %s", body)
		}
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands())
		c.Reboot("n1")
		if device := c.DevicePath("other", "n1"); device == "" || content() != "" {
			t.Errorf("the new volume %q holds %q", device, content())
		}
	})
}
