package lifecycle_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const (
	oldUtils, newUtils = "9.22.0", "9.36.2"

	keyTLS      = "DrbdOptions/Net/tls"
	keyBioSize  = "DrbdOptions/Disk/max-bio-size"
	clusterPath = "/v1/controller/properties"
)

// runOnTools runs a test on a cluster with one node for each version of drbd-utils.
func runOnTools(t *testing.T, utils []string, test func(*testing.T, *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, len(utils))
		defer c.Close()
		for i, version := range utils {
			installUtils(c, version, "n"+string(rune('1'+i)))
		}
		test(t, c)
	})
}

// installUtils does what the corrections say: it replaces the tools, and reconnects the nodes.
func installUtils(c *clustertest.Cluster, version string, nodes ...string) {
	for _, node := range nodes {
		synctest.Wait()
		c.Node(node).DRBD.Utils = version
		c.Must("PUT", "/v1/nodes/"+node+"/reconnect", nil)
		time.Sleep(time.Minute) // simulated time
	}
}

func setting(key, value string) v1.VolumeModify {
	return v1.VolumeModify{OverrideProps: map[string]string{key: value}}
}

// storeUnchecked sets a property of the controller as an older version or an adoption would.
func storeUnchecked(t *testing.T, c *clustertest.Cluster, key, value string) {
	t.Helper()
	changeUnchecked(t, c, func(tx *model.Tx) {
		next := *tx.Controller()
		next.Props = maps.Clone(next.Props)
		next.Props[key] = value
		tx.SetController(&next)
	})
}

func changeUnchecked(t *testing.T, c *clustertest.Cluster, change func(*model.Tx)) {
	t.Helper()
	_, err := c.Controller().Engine().Do(t.Context(), "test", func(tx *model.Tx) error {
		change(tx)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Minute) // simulated time
}

func spawnData(c *clustertest.Cluster, group string) {
	c.Spawn(group, "data")
	time.Sleep(time.Minute) // simulated time
}

// expectEncryption checks the kernel's established connections of a node.
func expectEncryption(t *testing.T, c *clustertest.Cluster, node string, want map[string]bool) {
	t.Helper()
	if got := c.Node(node).DRBD.Encryption("data"); !maps.Equal(got, want) {
		t.Fatalf("encryption of the connections of %s = %v, want %v", node, got, want)
	}
}

func expectAlert(t *testing.T, c *clustertest.Cluster, severity, text string) {
	t.Helper()
	alerts := c.AlertsOfKind(v1.AlertConfig)
	if !slices.ContainsFunc(alerts, func(a v1.Alert) bool {
		return a.Severity == severity && strings.Contains(a.Message+a.Cause, text)
	}) {
		t.Fatalf("alerts = %+v, want a %s one with %q", alerts, severity, text)
	}
}

func TestUnsupportedSettingIsRefused(t *testing.T) {
	runOnTools(t, []string{newUtils, newUtils, oldUtils}, func(t *testing.T, c *clustertest.Cluster) {
		spawnData(c, "three")
		const refusal = "Node 'n3' cannot apply "
		c.ExpectRejected("POST", clusterPath, setting(keyBioSize, "4096"), refusal+keyBioSize, "9.24.0", "reconnect")
		for _, path := range []string{"/v1/resource-groups/three", "/v1/nodes/n3", dataPath,
			dataPath + "/resources/n3", dataPath + "/volume-definitions/0"} {
			c.ExpectRejected("PUT", path, setting(keyBioSize, "4096"), refusal+keyBioSize)
		}
		c.ExpectRejected("PUT", dataPath+"/volume-definitions/0",
			setting("DrbdOptions/Disk/block-size", "2048"), refusal)
		for _, path := range []string{"/v1/node-connections/n1/n3", dataPath + "/resource-connections/n1/n3"} {
			c.ExpectRejected("PUT", path, setting("DrbdOptions/Net/sndbuf-size", "20971520"), refusal)
		}
		c.Must("PUT", "/v1/nodes/n1", setting(keyBioSize, "4096"))
		c.Must("PUT", dataPath, setting(keyTLS, "no"))
		time.Sleep(time.Minute) // simulated time
		c.ExpectAlerts()
	})
}

func TestReplicaOnOldToolsIsRefused(t *testing.T) {
	for key, value := range map[string]string{keyTLS: "yes", keyBioSize: "4096"} {
		runOnTools(t, []string{newUtils, newUtils, newUtils, oldUtils}, func(_ *testing.T, c *clustertest.Cluster) {
			c.Must("POST", clusterPath, setting(key, value))
			spawnData(c, "three")
			c.ExpectRejected("POST", dataPath+"/resources/n4/make-available", v1.ResourceMakeAvailable{}, key)
			c.ExpectRejected("POST", dataPath+"/resources/n1/move", v1.MoveRequest{ToNode: "n4"}, key)
			c.ExpectRejected("POST", dataPath+"/resources",
				[]v1.ResourceCreate{{Resource: &v1.Resource{NodeName: "n4"}}}, key)
		})
	}
}

func TestPlacementAvoidsNodesWithoutTLS(t *testing.T) {
	utils := []string{oldUtils, oldUtils, newUtils, newUtils, newUtils}
	runOnTools(t, utils, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", clusterPath, setting(keyTLS, "yes"))
		spawnData(c, "two")
		expectEncryption(t, c, "n3", map[string]bool{"n4": true, "n5": true})
		c.ExpectAlerts()
		c.ExpectRejected("POST", dataPath+"/autoplace",
			v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(4))}}, "requires TLS")
	})
}

func TestOldModuleWithoutTLS(t *testing.T) {
	runOnTools(t, []string{newUtils, newUtils}, func(_ *testing.T, c *clustertest.Cluster) {
		synctest.Wait()
		c.Node("n2").DRBD.Kernel = "9.1.23"
		installUtils(c, newUtils, "n2")
		spawnData(c, "two")
		c.ExpectRejected("PUT", dataPath, setting(keyTLS, "yes"), "needs the DRBD module 9.2.6")
	})
}

func TestAutomaticOptionsAreNoFault(t *testing.T) {
	runOnTools(t, []string{oldUtils, oldUtils, oldUtils, oldUtils}, func(t *testing.T, c *clustertest.Cluster) {
		spawnData(c, "three")
		// This is what the rule does for thin storage with large blocks, which file pools are not.
		changeUnchecked(t, c, func(tx *model.Tx) {
			d, _ := tx.Definitions.Get("data")
			next := *d
			next.Volumes = slices.Clone(d.Volumes)
			next.Volumes[0].Props = maps.Clone(d.Volumes[0].Props)
			next.Volumes[0].Props["DrbdOptions/Disk/block-size"] = "4096"
			next.Volumes[0].Props["DrbdOptions/Disk/discard-granularity"] = "65536"
			tx.PutDefinition(&next)
		})
		c.Must("POST", dataPath+"/resources/n1/move", v1.MoveRequest{ToNode: "n4"})
		time.Sleep(10 * time.Minute) // simulated time
		c.ExpectAlerts()
	})
}

func TestOldUnsupportedSettingIsAnAlert(t *testing.T) {
	runOnTools(t, []string{oldUtils, oldUtils, oldUtils, oldUtils}, func(t *testing.T, c *clustertest.Cluster) {
		spawnData(c, "three")
		storeUnchecked(t, c, keyBioSize, "4096")
		expectAlert(t, c, v1.AlertWarning, "max-bio-size")
		c.Must("POST", clusterPath, setting("DrbdOptions/Net/ping-int", "5"))
		c.Must("POST", dataPath+"/resources/n4/make-available", v1.ResourceMakeAvailable{})
		c.Spawn("three", "more")
		installUtils(c, newUtils, "n1", "n2", "n3", "n4")
		c.ExpectAlerts()
	})
}

func TestTLSExcludesOtherTransports(t *testing.T) {
	runOnTools(t, []string{newUtils, newUtils, newUtils}, func(_ *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", "/v1/resource-groups/two", setting("DrbdOptions/Net/transport", "rdma"))
		c.ExpectRejected("PUT", "/v1/resource-groups/two", setting(keyTLS, "yes"), "plain TCP")
		c.ExpectRejected("POST", clusterPath, setting(keyTLS, "yes"), "plain TCP")
		c.Must("PUT", "/v1/resource-groups/two", setting("DrbdOptions/Net/transport", "tcp"))
		c.Must("POST", clusterPath, setting(keyTLS, "yes"))
		c.ExpectRejected("PUT", "/v1/resource-groups/two", setting("DrbdOptions/Net/load-balance-paths", "yes"),
			"plain TCP")
		spawnData(c, "three")
		c.ExpectRejected("PUT", dataPath, setting("DrbdOptions/Net/load-balance-paths", "yes"), "plain TCP")
		c.ExpectRejected("PUT", "/v1/resource-groups/two", setting("DrbdOptions/Net/shared-secret", "common"),
			"connect different resources")
		c.Must("PUT", dataPath, setting("DrbdOptions/Net/shared-secret", "own"))
		c.ExpectRejected("PUT", "/v1/node-connections/n1/n2",
			setting("DrbdOptions/Net/transport", "rdma"), "plain TCP")
	})
}

// TestClearTextSurvivesUpgrade starts from a cluster that has silently dropped TLS. No connection is lost meanwhile.
func TestClearTextSurvivesUpgrade(t *testing.T) {
	runOnTools(t, []string{oldUtils, oldUtils, oldUtils}, func(t *testing.T, c *clustertest.Cluster) {
		spawnData(c, "three")
		c.HoldOpen("n1")
		storeUnchecked(t, c, keyTLS, "yes")
		for _, node := range []string{"n2", "n3", "n1"} {
			c.ExpectAlerts("not encrypted")
			installUtils(c, newUtils, node)
			if node != "n1" {
				c.Reboot(node)
			}
			isUpgraded := node == "n1"
			expectEncryption(t, c, "n1", map[string]bool{"n2": isUpgraded, "n3": isUpgraded})
			c.WriteData("n1", node)
			c.ExpectReads(node, "n1")
		}
		c.ExpectAlerts()
	})
}

func TestDowngradeNeverConnectsInClearText(t *testing.T) {
	runOnTools(t, []string{newUtils, newUtils, newUtils}, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", clusterPath, setting(keyTLS, "yes"))
		spawnData(c, "three")
		c.HoldOpen("n1")
		installUtils(c, oldUtils, "n1", "n2", "n3")
		expectEncryption(t, c, "n1", map[string]bool{"n2": true, "n3": true})
		expectAlert(t, c, v1.AlertWarning, "TLS lasts only until")
		c.WriteData("n1", "kept")
		for range 2 {
			c.Reboot("n2")
			c.Reboot("n3")
			expectEncryption(t, c, "n2", map[string]bool{})
			expectAlert(t, c, v1.AlertCritical, "n2 does not connect")
		}
		installUtils(c, newUtils, "n1", "n2", "n3")
		expectEncryption(t, c, "n2", map[string]bool{"n1": true, "n3": true})
		c.ExpectReads("kept", "n1")
		if alerts := c.AlertsOfKind(v1.AlertConfig); len(alerts) > 0 {
			t.Errorf("alerts = %+v", alerts)
		}
	})
}

func TestProxyMustBeInstalled(t *testing.T) {
	runOnTools(t, []string{newUtils, newUtils, newUtils}, func(t *testing.T, c *clustertest.Cluster) {
		c.Node("n1").DRBD.InstallProxy()
		installUtils(c, newUtils, "n1")
		spawnData(c, "three")
		c.ExpectRejected("POST", dataPath+"/drbd-proxy/enable/n1/n3", nil, "Node 'n3' cannot apply DRBD Proxy")
		c.Must("PUT", "/v1/nodes/n2", setting("Site", "A"))
		c.Must("PUT", "/v1/nodes/n3", setting("Site", "B"))
		c.ExpectRejected("POST", clusterPath, setting("DrbdProxy/AutoEnable", "true"), "cannot apply DRBD Proxy")
		storeUnchecked(t, c, "DrbdProxy/AutoEnable", "true")
		expectAlert(t, c, v1.AlertWarning, "DRBD Proxy is not used")
		expectEncryption(t, c, "n2", map[string]bool{"n1": false, "n3": false})
	})
}
