package backup_test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func manifestOf(t *testing.T, c *clustertest.Cluster, b v1.Backup) backupmanifest.Manifest {
	t.Helper()
	m, err := backupmanifest.Parse(c.Bucket.Object(b.ID + ".meta"))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func expectDerived(t *testing.T, c *clustertest.Cluster, b v1.Backup, want bool) {
	t.Helper()
	e := manifestOf(t, c, b).Holdfast
	if b.BasedOnID == "" || e.Sums["0"] == "" || (e.Digests["0"] == "") != want {
		t.Errorf("backup %s of base %q has digests %v and sums %v", b.ID, b.BasedOnID, e.Digests, e.Sums)
	}
}

// testRestoreOf runs a restore test, and returns its result and its warnings.
func testRestoreOf(c *clustertest.Cluster, b v1.Backup, node string) (v1.BackupVerification, string) {
	reply := client.Reply{RCs: c.Must("POST", clustertest.BackupsPath+"/verify",
		v1.BackupVerify{LastBackup: b.ID, NodeName: node, Restore: true})}
	time.Sleep(time.Minute) // simulated time
	warnings := ""
	for _, rc := range cluster.Get[v1.Operation](c, "/v1/operations/"+reply.Ref(v1.RefOperation)).Warnings {
		warnings += rc.Message
	}
	return *cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[b.ID].Verification, warnings
}

func TestRestoreTestOfIncremental(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *clustertest.Cluster{
		"files": clustertest.NewBackupFixture, "ZFS": zfsClusterWithRemote,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := start(t)
				defer c.Close()
				b := c.BackUp(v1.BackupCreate{RscName: "aa", NodeName: "n2"})
				for _, data := range []string{"later", "latest"} {
					c.WriteData("n3", data)
					b = c.BackUp(v1.BackupCreate{RscName: "aa"})
					expectDerived(t, c, b, true)
				}
				if got, warnings := testRestoreOf(c, b, ""); !got.ContentMatches || got.Problem+warnings != "" {
					t.Errorf("with the snapshot: got %+v and warnings %q", got, warnings)
				}
				for _, node := range []string{"n1", ""} {
					if node == "" {
						c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+b.OriginSnap, nil)
					}
					got, warnings := testRestoreOf(c, b, node)
					if got.ContentMatches || got.Problem != "" || !strings.Contains(warnings, "was not compared") {
						t.Errorf("on node %q: got %+v and warnings %q", node, got, warnings)
					}
				}
			})
		})
	}
}

// TestRestoreTestFindsOmittedChange gives an incremental the object and the sum that it would have if its pool had
// reported no changes.
func TestRestoreTestFindsOmittedChange(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		c.BackUp(v1.BackupCreate{RscName: "aa", NodeName: "n2"})
		from := manifestOf(t, c, c.BackUp(v1.BackupCreate{RscName: "aa"}))
		c.WriteData("n1", "latest")
		last := c.BackUp(v1.BackupCreate{RscName: "aa"})
		to := manifestOf(t, c, last)
		to.Volumes, to.Holdfast.Parts, to.Holdfast.Sums = from.Volumes, from.Holdfast.Parts, from.Holdfast.Sums
		forged, _ := json.MarshalIndent(to, "", " ")
		c.Bucket.Set(last.ID+".meta", forged)
		for _, node := range []string{"", "n1"} { // a test without the snapshot passes, but must not clear the damage
			result, _ := testRestoreOf(c, last, node)
			got := backupsOf(c, "aa")[2]
			isDamaged := strings.Contains(got.FailMessages, "differs from the snapshot")
			if !isDamaged || (result.Problem == "") != (node != "") {
				t.Errorf("on node %q: got %+v, %+v", node, got, result)
			}
		}
		if next := c.BackUp(v1.BackupCreate{RscName: "aa"}); next.BasedOnID != "" {
			t.Errorf("the next backup has base %s", next.BasedOnID)
		}
	})
}

func TestRestoreTestKeepsOriginal(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		c.BackUp(v1.BackupCreate{RscName: "aa"})
		b := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.Bucket.BreakReads(5)
		c.Must("POST", clustertest.BackupsPath+"/verify", v1.BackupVerify{LastBackup: b.ID, Restore: true})
		c.ExpectRejected("DELETE", "/v1/resource-definitions/aa/snapshots/"+b.OriginSnap, nil, "needs it")
	})
}

func TestSumsOfEncryptedChain(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		addKey(t, c)
		c.BackUp(v1.BackupCreate{RscName: "aa", NodeName: "n2"})
		c.WriteData("n3", "later")
		got, warnings := testRestoreOf(c, c.BackUp(v1.BackupCreate{RscName: "aa"}), "n1")
		if got.Problem != "" || !strings.Contains(warnings, "matches its checksums") {
			t.Errorf("got %+v and warnings %q", got, warnings)
		}
		for _, key := range c.Bucket.Keys() {
			if strings.Contains(string(c.Bucket.Object(key)), "xxh128") {
				t.Errorf("object %s reveals a digest", key)
			}
		}
	})
}

// sumlessPeer is a satellite that does not know block sums while isOld is set.
type sumlessPeer struct {
	link.Peer
	isOld *atomic.Bool
}

func (p sumlessPeer) Ship(ctx context.Context, req wire.ShipRequest) (wire.ShipResponse, error) {
	if !p.isOld.Load() {
		return p.Peer.Ship(ctx, req)
	}
	for i := range req.Jobs {
		req.Jobs[i].Volumes = slices.Clone(req.Jobs[i].Volumes)
		for j := range req.Jobs[i].Volumes {
			v := &req.Jobs[i].Volumes[j]
			v.Sum, v.BaseSum, v.Original = "", "", nil
		}
	}
	resp, err := p.Peer.Ship(ctx, req)
	for _, job := range resp.Jobs {
		for i := range job.Volumes {
			job.Volumes[i].Sum = ""
		}
	}
	return resp, err
}

func TestChainAcrossVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isOld atomic.Bool
		c := clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer {
			return sumlessPeer{p, &isOld}
		})
		defer c.Close()
		c.CreateS3Remote()
		isOld.Store(true)
		chain := []v1.Backup{c.BackUp(v1.BackupCreate{RscName: "aa"})}
		isOld.Store(false)
		for i, data := range []string{"later", "latest"} {
			c.WriteData("n3", data)
			chain = append(chain, c.BackUp(v1.BackupCreate{RscName: "aa"}))
			expectDerived(t, c, chain[i+1], i > 0)
		}
		for _, old := range []bool{false, true} {
			isOld.Store(old)
			for i, b := range chain {
				got, warnings := testRestoreOf(c, b, "")
				isUnchecked := old && i == 2
				isWarned := strings.Contains(warnings, "was not checked")
				if got.Problem != "" || got.ContentMatches == isUnchecked || isWarned != isUnchecked {
					t.Errorf("backup %d, old satellite %t: got %+v and warnings %q", i, old, got, warnings)
				}
			}
		}
	})
}
