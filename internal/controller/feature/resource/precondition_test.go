package resource_test

import (
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestResizeFromOutdatedSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		const path = "/v1/resource-definitions/aa/volume-definitions/0"
		in := v1.VolumeDefinitionModify{SizeKiB: new(int64(128 << 10)), ExpectedSizeKiB: new(int64(65537))}
		c.Must("PUT", path, in)
		c.ExpectActionableError("PUT", path, in, "another request")
	})
}

func TestPrepareDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		const aa, path = "/v1/resource-definitions/aa", "/v1/resource-definitions/aa/prepare-deletion"
		snapshots := func() []v1.Snapshot { return cluster.Get[[]v1.Snapshot](c, aa+"/snapshots") }
		c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: "first"})
		c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: "second"})
		in := v1.ResourceDefinitionPrepareDeletion{UUID: "other", SnapshotUUIDs: []string{snapshots()[0].UUID}}
		c.ExpectActionableError("POST", path, in, "not its UUID")
		in.UUID = cluster.Get[v1.ResourceDefinition](c, aa).UUID
		c.ExpectActionableError("POST", path, in, "'second' is new")
		in.SnapshotUUIDs = append(in.SnapshotUUIDs, snapshots()[1].UUID)
		c.Node("n2").Stop()
		synctest.Wait()
		c.ExpectActionableError("POST", path, in, "offline")
		if got := snapshots(); len(got) != 2 {
			t.Errorf("snapshots = %+v after refusals, want both", got)
		}
	})
}
