package backup_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

var backupRuns = flag.Uint64("backup-runs", 5, "number of seeds for TestBackupsUnderRandomFaults; make sim runs more")

// TestBackupsUnderRandomFaults runs backups against an unreliable remote while backups are deleted and
// satellites and controllers are killed at random. Each backup must either succeed and restore the data from
// the time it was taken, or fail with a reason and leave nothing behind.
func TestBackupsUnderRandomFaults(t *testing.T) {
	tools.AnnounceFailure(t)
	tools.SkipIfShort(t, "injects many faults")
	for seed := range *backupRuns {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &backupChaos{
					t:       t,
					c:       clustertest.NewBackupFixture(t),
					random:  rand.New(rand.NewPCG(seed, 1)),
					written: map[string]string{},
				}
				defer b.c.Close()
				b.run()
				b.check()
			})
		})
	}
}

type backupChaos struct {
	t *testing.T
	c *clustertest.Cluster
	// written maps a snapshot name to the data that resource aa held when the snapshot was taken.
	written map[string]string

	mu     sync.Mutex // guards random, which bucket operations use concurrently
	random *rand.Rand
}

func (b *backupChaos) randomIntN(n int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.random.IntN(n)
}

func (b *backupChaos) run() {
	failuresInTen := b.randomIntN(4)
	b.c.Bucket.Fail(func(string, string) error {
		if b.randomIntN(10) < failuresInTen {
			return shippingtest.ErrConnectionLost
		}
		return nil
	})
	for i := range 8 {
		data, resource := fmt.Sprint("round ", i), []string{"aa", "aa", "bb"}[b.randomIntN(3)]
		b.c.WriteData("n3", data)
		var rcs []v1.ApiCallRc
		if status, resp := b.c.Call("POST", clustertest.BackupsPath,
			v1.BackupCreate{RscName: resource}); status < 400 && json.Unmarshal(resp, &rcs) == nil {
			b.written[rcs[0].ObjRefs["Snapshot"]] = data
		}
		time.Sleep(time.Duration(b.randomIntN(3000)) * time.Millisecond)
		b.injectFault()
		// Restarted satellites must be online again before the next snapshot.
		time.Sleep(15 * time.Second)
	}
	b.c.Bucket.Fail(nil)
	anyActive := func() bool {
		return slices.ContainsFunc(slices.Collect(b.c.World().Transfers.All), (*model.Transfer).Active)
	}
	for minute := 0; anyActive(); minute++ {
		if minute == 20 {
			b.t.Fatalf("transfers did not finish: %+v", cluster.Get[v1.BackupList](b.c, clustertest.BackupsPath))
		}
		time.Sleep(time.Minute)
	}
}

func (b *backupChaos) injectFault() {
	c := b.c
	switch n := c.Node([]string{"n1", "n2"}[b.randomIntN(2)]); b.randomIntN(6) {
	case 0:
		n.Stop()
		time.Sleep(time.Duration(b.randomIntN(20)) * time.Second)
		n.Start(c.Logger())
	case 1:
		c.StopController()
		time.Sleep(time.Duration(b.randomIntN(20)) * time.Second)
		c.StartController()
		time.Sleep(time.Duration(b.randomIntN(5)) * time.Second)
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
	case 2:
		c.Call("POST", clustertest.BackupsPath+"/abort", v1.BackupAbort{RscName: "aa"})
	case 3:
		if keys := c.Bucket.Keys(); len(keys) > 0 {
			c.Call("DELETE", fmt.Sprintf("%s?cascading=%t&s3key=%s",
				clustertest.BackupsPath, b.randomIntN(2) == 0, keys[b.randomIntN(len(keys))]), nil)
		}
	}
}

func (b *backupChaos) check() {
	t, c := b.t, b.c
	list, succeeded, newest := cluster.Get[v1.BackupList](c, clustertest.BackupsPath), 0, ""
	for id, row := range list.Linstor {
		if row.Success != row.Restorable || (!row.Success && row.FailMessages == "") {
			t.Errorf("%s has a broken chain or failed without a reason: %+v", id, row)
		}
		if row.Success {
			succeeded++
		}
		if row.Success && row.OriginRsc == "aa" {
			newest = max(newest, row.OriginSnap)
		}
	}
	time.Sleep(time.Minute)
	if snaps := c.World().Snapshots.Len(); len(list.Other.Files) > 0 || c.Bucket.UploadCount() > 0 ||
		snaps != succeeded {
		t.Errorf("%d backups succeeded; found %d snapshots, %d uploads, stray objects %v",
			succeeded, snaps, c.Bucket.UploadCount(), list.Other.Files)
	}
	if newest == "" {
		return
	}
	c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
		SrcRscName:    "aa",
		TargetRscName: "back",
		NodeName:      "n3",
	})
	c.AwaitDisks("back", map[string]string{"n3": "UpToDate"})
	c.ExpectData("back", b.written[newest], "n3")
}
