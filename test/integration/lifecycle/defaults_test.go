package lifecycle_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestDefaultsReachTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		text := readResourceFile(t, c, "n1")
		for _, want := range []string{"ping-int 2;", "al-extents 6007;", "c-max-rate 1048576;"} {
			if !strings.Contains(text, want) {
				t.Errorf("the resource file has no %q:\n%s", want, text)
			}
		}
		// The defaults bypass the validation of requests.
		for key, value := range c.World().Props() {
			if strings.Count(key, "/") == 2 && strings.HasPrefix(key, "DrbdOptions/") {
				in := v1.VolumeModify{OverrideProps: map[string]string{key: value}}
				c.Must("POST", "/v1/controller/properties", in)
			}
		}
	})
}

func TestOnlyADisklessPrimaryAndItsDisksWaitLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 4)
		defer c.Close()
		expect := func(node, option string, want int) {
			t.Helper()
			time.Sleep(time.Minute) // simulated time
			if text := readResourceFile(t, c, node); strings.Count(text, option) != want {
				t.Fatalf("%s does not have %q %d times:\n%s", node, option, want, text)
			}
		}
		const replicas, longer = "/v1/resource-definitions/data/resources/", "ping-timeout 45;"
		c.Must("PUT", replicas+"n1/toggle-disk/diskless", nil)
		c.HoldOpen("n1")
		expect("n1", longer, 0) // with one of two disks, it is the majority
		c.Must("POST", replicas+"n4/make-available", v1.ResourceMakeAvailable{})
		expect("n1", longer, 2)
		expect("n2", longer, 1)
		expect("n4", longer, 0)
		set := func(path, option, value string) {
			c.Must("PUT", path, v1.VolumeModify{OverrideProps: map[string]string{"DrbdOptions/Net/" + option: value}})
		}
		// The Primary outlasts a slow connection between two other nodes.
		set("/v1/node-connections/n2/n3", "ping-timeout", "50")
		expect("n1", "ping-timeout 80;", 2)
		// With DRBD's own options, the disks ping often instead of the Primary waiting beyond its send timeout.
		set("/v1/resource-definitions/data", "ping-int", "10")
		set("/v1/resource-definitions/data", "ping-timeout", "5")
		expect("n1", longer, 2)
		expect("n2", "ping-int 1;", 3)
		expect("n2", "ping-timeout 15;", 2)
		// The disks leave room for the Primary's timeout even with DRBD's highest timeout.
		set("/v1/resource-definitions/data/resource-connections/n2/n3", "ping-timeout", "300")
		expect("n3", "ping-timeout 270;", 1)
		expect("n1", "ping-timeout 300;", 2)
		if err := c.Node("n1").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		expect("n1", "ping-timeout 300;", 0)
		expect("n2", "ping-timeout 300;", 0)
		expect("n2", "ping-int 1;", 3) // its satellite may be down at the next promotion
	})
}

func TestKOCountSuitsThePingTimeoutOfADisklessPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 4)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/resources/n4/make-available", v1.ResourceMakeAvailable{})
		c.HoldOpen("n4")
		for _, step := range []struct{ timeout, koCount, want string }{
			{"60", "0", "7"}, {"90", "0", "7"}, {"20", "1", "3"}, {"20", "30", "8"}, {"60", "9", "9"}, {"1", "0", "45"},
		} {
			c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{OverrideProps: map[string]string{
				"DrbdOptions/Net/timeout": step.timeout, "DrbdOptions/Net/ko-count": step.koCount}})
			time.Sleep(time.Minute) // simulated time
			want := "ko-count " + step.want + ";"
			for node, connections := range map[string]int{"n4": 3, "n1": 1} {
				if text := readResourceFile(t, c, node); strings.Count(text, want) < connections {
					t.Errorf("%+v: %s does not have %q on %d connections:\n%s", step, node, want, connections, text)
				}
			}
		}
	})
}

func TestSendTimeoutOutlastsThePingTimeoutOfADisklessPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 4)
		defer c.Close()
		expect := func(option string, onClient, onDisk int) {
			t.Helper()
			time.Sleep(time.Minute) // simulated time
			for node, want := range map[string]int{"n4": onClient, "n1": onDisk} {
				if text := readResourceFile(t, c, node); strings.Count(text, option) != want {
					t.Errorf("%s does not have %q %d times:\n%s", node, option, want, text)
				}
			}
		}
		setPingTimeout := func(tenths string) {
			c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{
				OverrideProps: map[string]string{"DrbdOptions/Net/ping-timeout": tenths}})
		}
		setPingTimeout("30")
		c.Must("POST", "/v1/resource-definitions/data/resources/n4/make-available", v1.ResourceMakeAvailable{})
		expect(" timeout 90;", 3, 1) // before the promotion, which does not reconnect
		c.HoldOpen("n4")
		expect(" timeout 90;", 3, 1)
		expect("ko-count 5;", 3, 1) // 45 seconds for a hung disk, instead of 42
		setPingTimeout("300")
		expect(" timeout 330;", 3, 1)
		expect("ko-count 5;", 3, 1) // 30 seconds on the connections that began with DRBD's timeout
		setPingTimeout("29")
		expect(" timeout 60;", 3, 3)
	})
}

func TestRoleOfADisklessNodeDoesNotEndADisconnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 4)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/resources/n4/make-available", v1.ResourceMakeAvailable{})
		c.HoldOpen("n4")
		time.Sleep(time.Minute) // simulated time
		drbdsetup := func(args ...string) string {
			out, err := c.Node("n1").Machine.Run(t.Context(), hostio.Command(append([]string{"drbdsetup"}, args...)...))
			if err != nil {
				t.Fatal(err)
			}
			return string(out.Stdout)
		}
		if shown := drbdsetup("show", "data", "--json"); !strings.Contains(shown, "45") {
			t.Fatalf("the kernel does not have the longer timeout:\n%s", shown)
		}
		client, _ := c.World().Resources.Get("data", "n4")
		drbdsetup("disconnect", "data", strconv.Itoa(client.DRBD.NodeID), "--force")
		time.Sleep(5 * time.Second)
		if status := drbdsetup("status", "data", "--json"); !strings.Contains(status, "StandAlone") {
			t.Errorf("n1 has reconnected:\n%s", status)
		}
	})
}
