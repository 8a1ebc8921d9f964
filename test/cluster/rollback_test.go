package cluster

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const rollbackAA = "/v1/resource-definitions/aa/snapshot-rollback/"

var allUp = map[string]string{"n1": up, "n2": up, "n3": "Diskless"}

// keptSnapshots are the names of a resource's snapshots once no rollback needs any more.
func keptSnapshots(t *testing.T, c *Cluster, resource string) string {
	t.Helper()
	time.Sleep(time.Minute) // simulated time
	var out []string
	for _, s := range Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources="+resource) {
		out = append(out, s.Name)
	}
	return strings.Join(out, " ")
}

// TestRollback goes to any snapshot, back and forth, with all replicas and properties.
func TestRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/aa/resources/n1", v1.ResourceModify{OverrideProps: map[string]string{"Aux/a": "1"}})
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		put(t, c, "n3", "after")
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"})
		put(t, c, "n3", "lost")
		for _, step := range []struct{ to, want string }{{"s1", "before"}, {"s2", "after"}, {"s1", "before"}} {
			c.Must("POST", rollbackAA+step.to, nil)
			awaitDisks(t, c, "aa", allUp)
			reading(t, c, "aa", step.want, "n1", "n2", "n3")
			if got := keptSnapshots(t, c, "aa"); got != "s1 s2" {
				t.Errorf("after the rollback to %s the snapshots are %s", step.to, got)
			}
		}
		if d, _ := c.World().Definitions.Get("aa"); d.Rollback != nil || d.Deleting != nil {
			t.Errorf("left is %+v", d)
		}
		if r := Get[v1.Resource](c, "/v1/resource-definitions/aa/resources/n1"); r.Props["Aux/a"] != "1" {
			t.Errorf("the replica on n1 has lost its properties: %+v", r.Props)
		}
		reboot(c, "n1")
		awaitDisks(t, c, "aa", allUp)
		reading(t, c, "aa", "before", "n1", "n2", "n3")
	})
}

// TestRollbackOnAnyStorage: a volume goes although its snapshots stay.
func TestRollbackOnAnyStorage(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindLvmThin, v1.ProviderKindZfs, v1.ProviderKindZfsThin} {
		t.Run(string(kind), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := pairOn(t, kind)
				defer k.Close()
				for _, text := range []string{"s1", "s2", "lost"} {
					put(t, k.Cluster, "n1", text)
					if text != "lost" {
						k.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: text})
					}
				}
				for _, to := range []string{"s1", "s2", "s1"} {
					k.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/"+to, nil)
					awaitDisks(t, k.Cluster, "data", map[string]string{"n1": up, "n2": up})
					reading(t, k.Cluster, "data", to, "n1", "n2")
					if got := keptSnapshots(t, k.Cluster, "data"); got != "s1 s2" {
						t.Errorf("after the rollback to %s the snapshots are %s", to, got)
					}
				}
			})
		})
	}
}

// TestRollbackWithoutANode: who is away gets the data of the snapshot when it returns.
func TestRollbackWithoutANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		put(t, c, "n3", "after")
		c.Node("n1").Stop()
		c.Node("n1").Machine.PowerLoss(0)
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", rollbackAA+"s1", nil)
		reading(t, c, "aa", "before", "n2")
		c.Node("n1").Start(slog.New(slog.DiscardHandler))
		awaitDisks(t, c, "aa", allUp)
		reading(t, c, "aa", "before", "n1", "n2", "n3")
		if got := keptSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("the snapshots are %s", got)
		}
	})
}

// TestRollbackRefused: what is in use stays as it is, and so does what could not be kept.
func TestRollbackRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := false
		c := snapshotted(t, refusing("n2", &fail))
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		put(t, c, "n3", "after")
		refused(c, "POST", rollbackAA+"none", nil, "'none'", "not found")
		refused(c, "POST", rollbackAA+"s1", v1.SnapshotRollback{ZfsRollbackStrategy: "typo"}, "zfs_rollback_strategy", "'typo'")
		if err := c.Node("n3").Machine.Hold(drbdDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		refused(c, "POST", rollbackAA+"s1", nil, "in use", "'n3'")
		if err := c.Node("n3").Machine.Release(drbdDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		fail = true
		refused(c, "POST", rollbackAA+"s1", nil, "on node 'n2'")
		if got := keptSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("the snapshots are %s", got)
		}
		reading(t, c, "aa", "after", "n1", "n2", "n3")
	})
}

// TestRollbackGoesOnByItself: a caller who does not wait, and a storage that fails for a while,
// leave nothing half done; what was there is kept until the end.
func TestRollbackGoesOnByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		put(t, c, "n3", "after")
		c.Node("n1").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.After || p.Op != simhost.OpRun || !slices.Contains(p.Cmd.Argv, "--detach") {
				return simhost.Fault{}
			}
			return simhost.Fault{Kind: simhost.Fail, Exit: 1}
		}))
		c.Call("POST", rollbackAA+"s1?wait=5s", nil)
		if got := keptSnapshots(t, c, "aa"); !strings.Contains(got, "safety-snap-") {
			t.Errorf("nothing keeps what was there: %s", got)
		}
		refused(c, "POST", rollbackAA+"s1", nil, "under way")
		refused(c, "DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil, "under way")
		refused(c, "DELETE", "/v1/resource-definitions/aa", nil, "snapshot")
		c.Node("n1").Machine.SetFaults(failing("cp"))
		time.Sleep(time.Minute) // simulated time
		if got := keptSnapshots(t, c, "aa"); !strings.Contains(got, "safety-snap-") {
			t.Errorf("nothing keeps what was there: %s", got)
		}
		c.Node("n1").Machine.SetFaults(nil)
		awaitDisks(t, c, "aa", allUp)
		reading(t, c, "aa", "before", "n1", "n2", "n3")
		if got := keptSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("the snapshots are %s", got)
		}
	})
}
