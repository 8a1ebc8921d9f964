package cluster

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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
)

var backupRuns = flag.Uint64("backup-runs", 15, "seeds of TestBackupsEndWhateverHappens")

// TestBackupsEndWhateverHappens: with a remote that fails now and then, deletions, and satellites and
// controllers that are killed at any moment, every backup ends as a success that restores the data of
// its time, or with a reason and without remains.
func TestBackupsEndWhateverHappens(t *testing.T) {
	for seed := range *backupRuns {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &backupChaos{t: t, c: withRemote(t), random: rand.New(rand.NewPCG(seed, 1)), written: map[string]string{}}
				defer b.c.Close()
				b.run()
				b.check()
			})
		})
	}
}

type backupChaos struct {
	t *testing.T
	c *Cluster
	// written is the data of resource aa by the snapshot that holds it.
	written map[string]string

	mu     sync.Mutex // operations of the store draw at the same time
	random *rand.Rand
}

func (b *backupChaos) pick(n int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.random.IntN(n)
}

func (b *backupChaos) run() {
	chance := b.pick(4)
	b.c.Bucket.Fail(func(string, string) error {
		if b.pick(10) < chance {
			return shippingtest.ErrConnectionLost
		}
		return nil
	})
	for i := range 8 {
		data, resource := fmt.Sprint("round ", i), []string{"aa", "aa", "bb"}[b.pick(3)]
		put(b.t, b.c, "n3", data)
		var rcs []v1.ApiCallRc
		if status, answer := b.c.Call("POST", backups, v1.BackupCreate{RscName: resource}); status < 400 && json.Unmarshal(answer, &rcs) == nil {
			b.written[rcs[0].ObjRefs["Snapshot"]] = data
		}
		time.Sleep(time.Duration(b.pick(3000)) * time.Millisecond)
		b.disturb()
		// Satellites that were away have to be heard of before the next snapshot.
		time.Sleep(15 * time.Second)
	}
	b.c.Bucket.Fail(nil)
	for minute := 0; slices.ContainsFunc(slices.Collect(b.c.World().Transfers.All), (*model.Transfer).Active); minute++ {
		if minute == 20 {
			b.t.Fatalf("transfers do not end: %+v", Get[v1.BackupList](b.c, backups))
		}
		time.Sleep(time.Minute)
	}
}

func (b *backupChaos) disturb() {
	c := b.c
	switch n := c.Node([]string{"n1", "n2"}[b.pick(2)]); b.pick(6) {
	case 0:
		n.Stop()
		time.Sleep(time.Duration(b.pick(20)) * time.Second)
		n.Start(c.log)
	case 1:
		c.StopController()
		time.Sleep(time.Duration(b.pick(20)) * time.Second)
		c.StartController()
		time.Sleep(time.Duration(b.pick(5)) * time.Second)
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
	case 2:
		c.Call("POST", backups+"/abort", v1.BackupAbort{RscName: "aa"})
	case 3:
		if keys := c.Bucket.Keys(); len(keys) > 0 {
			c.Call("DELETE", fmt.Sprintf("%s?cascading=%t&s3key=%s", backups, b.pick(2) == 0, keys[b.pick(len(keys))]), nil)
		}
	}
}

func (b *backupChaos) check() {
	t, c := b.t, b.c
	list, good, newest := Get[v1.BackupList](c, backups), 0, ""
	for id, row := range list.Linstor {
		if row.Success != row.Restorable || !row.Success && row.FailMessages == "" {
			t.Errorf("%s has a broken chain, or has failed without a reason: %+v", id, row)
		}
		if row.Success {
			good++
		}
		if row.Success && row.OriginRsc == "aa" {
			newest = max(newest, row.OriginSnap)
		}
	}
	time.Sleep(time.Minute)
	if snaps := c.World().Snapshots.Len(); len(list.Other.Files) > 0 || c.Bucket.Uploads() > 0 || snaps != good {
		t.Errorf("%d backups are good; left are %d snapshots, %d uploads, objects %v", good, snaps, c.Bucket.Uploads(), list.Other.Files)
	}
	if newest == "" {
		return
	}
	c.Must("POST", backups+"/restore", v1.BackupRestore{SrcRscName: "aa", TargetRscName: "back", NodeName: "n3"})
	awaitDisks(t, c, "back", map[string]string{"n3": up})
	reading(t, c, "back", b.written[newest], "n3")
}
