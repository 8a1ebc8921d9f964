package clustertest

import (
	"fmt"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// WithDRBD returns a running cluster of hosts with DRBD, set up by StartWithDRBD.
func WithDRBD(t *testing.T, nodes int) *Cluster {
	t.Helper()
	c := New(t)
	c.StartWithDRBD(nodes)
	return c
}

// StartWithDRBD adds nodes n1, n2, ... with DRBD to a new cluster, starts the controller, and creates the
// resource groups "two" and "three" with those place counts.
func (c *Cluster) StartWithDRBD(nodes int) {
	c.t.Helper()
	c.Network = simhost.NewNetwork()
	for i := range nodes {
		c.AddNode(fmt.Sprintf("n%d", i+1), 64<<20)
	}
	c.StartController()
	for i := range nodes {
		c.Register(fmt.Sprintf("n%d", i+1))
	}
	for name, count := range map[string]v1.FlexInt{"three": 3, "two": 2} {
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
			Name:         name,
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count},
		})
	}
}

// WithoutDRBD returns a running cluster of three hosts without DRBD. Its resource group "grp" places two
// unreplicated disks.
func WithoutDRBD(t *testing.T) *Cluster {
	c := New(t)
	for i := range 3 {
		c.AddNode(fmt.Sprintf("n%d", i+1), 64<<20)
	}
	c.StartController()
	for i := range 3 {
		c.Register(fmt.Sprintf("n%d", i+1))
	}
	two := v1.FlexInt(2)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "grp",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &two, LayerStack: []string{"storage"}}})
	return c
}

// WithThreeReplicas returns a cluster of the given size with resource "data" on three UpToDate replicas, and
// the expected disk states.
func WithThreeReplicas(t *testing.T, nodes int) (c *Cluster, disks map[string]string) {
	t.Helper()
	c = WithDRBD(t, nodes)
	c.Spawn("three", "data")
	disks = map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"}
	c.AwaitDisks("data", disks)
	return c, disks
}

// WithDisklessReplica returns a cluster with resource "data" on three nodes, of which the given node is
// diskless.
func WithDisklessReplica(t *testing.T, node string) *Cluster {
	t.Helper()
	c, want := WithThreeReplicas(t, 3)
	c.Must("PUT", "/v1/resource-definitions/data/resources/"+node+"/toggle-disk/diskless", nil)
	want[node] = "Diskless"
	c.AwaitDisks("data", want)
	return c
}

// WithEncryptedPair returns a two-node cluster with the replicated, encrypted resource "web".
func WithEncryptedPair(t *testing.T) *Cluster {
	t.Helper()
	c := WithDRBD(t, 2)
	c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	count := v1.FlexInt(2)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
		Name: "safe",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count,
			LayerStack: []string{"drbd", "luks", "storage"}},
	})
	c.Spawn("safe", "web")
	c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	return c
}

// WithUnreplicatedDisks returns a cluster in which resource "data" has independent disks on n1 and n2. Only
// n2 has been written to.
func WithUnreplicatedDisks(t *testing.T) *Cluster {
	t.Helper()
	c := WithDRBD(t, 3)
	c.CreateS3Remote()
	two := v1.FlexInt(2)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "plain",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &two, LayerStack: []string{"storage"},
			NodeNameList: []string{"n1", "n2"}}})
	ExpectWarning(t, c.Spawn("plain", "data"), "is not replicated")
	if err := c.Node("n2").Machine.WriteContent(c.DevicePath("data", "n2"), simhost.KeyUserData,
		"precious"); err != nil {
		t.Fatal(err)
	}
	return c
}

// WithZones returns a running cluster like WithDRBD, whose node i is in the zone that the i-th letter of zones names.
// The groups "zonal2" and "zonal3" place that many disks in different zones.
func WithZones(t *testing.T, zones string) *Cluster {
	t.Helper()
	c := WithDRBD(t, len(zones))
	for i, zone := range zones {
		c.Must("PUT", fmt.Sprintf("/v1/nodes/n%d", i+1),
			v1.NodeModify{OverrideProps: map[string]string{"Aux/zone": string(zone)}})
	}
	for _, count := range []v1.FlexInt{2, 3} {
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: fmt.Sprint("zonal", count),
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count, ReplicasOnDifferent: []string{"Aux/zone"}}})
	}
	return c
}
