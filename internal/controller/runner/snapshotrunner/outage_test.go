package snapshotrunner_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// outageStore is a database whose writes get no response for a minute, starting when countdown reaches zero.
type outageStore struct {
	*mem.Store
	// applied means that the first of these writes is nevertheless stored.
	applied bool

	mu        sync.Mutex
	countdown int
	until     time.Time
}

func (o *outageStore) Apply(
	ctx context.Context, lease store.Lease, base uint64, changes []store.Change,
) (uint64, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.countdown--; o.countdown == 0 {
		o.until = time.Now().Add(time.Minute)
		if o.applied {
			_, _ = o.Store.Apply(ctx, lease, base, changes)
		}
	}
	if time.Now().Before(o.until) {
		return 0, store.ErrUnknownOutcome
	}
	return o.Store.Apply(ctx, lease, base, changes)
}

// TestSnapshotOperationsEndAfterADatabaseOutage interrupts each of the three writes of an operation.
func TestSnapshotOperationsEndAfterADatabaseOutage(t *testing.T) {
	if testing.Short() {
		t.Skip("skipping the database outages in short mode")
	}
	for _, op := range []struct {
		name, path string
		body       any
	}{
		{"snapshot", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"}},
		{"clone", "/v1/resource-definitions/aa/clone", v1.ResourceDefinitionCloneRequest{Name: "cc"}},
		{"rollback", "/v1/resource-definitions/aa/snapshot-rollback/s1", nil},
		{"backup", "/v1/remotes/store/backups", v1.BackupCreate{RscName: "aa"}},
	} {
		for i := range 6 {
			write, applied := 1+i/2, i%2 == 0
			t.Run(fmt.Sprintf("%s, write %d, applied %t", op.name, write, applied), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c, db := clusterWithOutage(t, applied)
					defer c.Close()
					db.mu.Lock()
					db.countdown = write
					db.mu.Unlock()
					c.Call("POST", op.path, op.body)
					time.Sleep(5 * time.Minute) // simulated time
					if left := unfinishedOperations(c.World()); len(left) > 0 {
						t.Errorf("unfinished: %v", left)
					}
					c.ExpectData("aa", "before", "n1", "n2")
				})
			})
		}
	}
}

func clusterWithOutage(t *testing.T, applied bool) (*clustertest.Cluster, *outageStore) {
	c := clustertest.NewSnapshotFixture(t, nil)
	c.StopController()
	db := &outageStore{Store: c.Disk().Open(), applied: applied}
	c.UseStore(func() store.Store { return db })
	c.StartController()
	time.Sleep(time.Minute) // simulated time
	c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	c.Must("POST", "/v1/remotes/s3", v1.S3Remote{RemoteName: "store", Endpoint: "s3.example.com", Bucket: "backups",
		Region: "eu", AccessKey: "access", SecretKey: "secret"})
	c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
	return c, db
}

func unfinishedOperations(w *model.World) (out []string) {
	for s := range w.Snapshots.All {
		if s.Group != "" || s.Safety != nil || strings.HasPrefix(s.Name, "CF_") {
			out = append(out, "snapshot "+s.Name)
		}
	}
	for d := range w.Definitions.All {
		if d.Rollback != nil || (d.Clone != nil && d.Clone.Snapshot != "") {
			out = append(out, "resource "+d.Name)
		}
	}
	for t := range w.Transfers.All {
		if t.Active() {
			out = append(out, "backup "+t.Backup)
		}
	}
	return out
}
