package clustertest

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// BackupsPath is the API path of the backups at the remote that CreateS3Remote creates.
const BackupsPath = "/v1/remotes/s3r/backups"

// NewBackupFixture is like NewSnapshotFixture, but also creates the S3 remote "s3r".
func NewBackupFixture(t *testing.T) *Cluster {
	t.Helper()
	c := NewSnapshotFixture(t, nil)
	c.CreateS3Remote()
	return c
}

// CreateS3Remote sets the master passphrase to "hush" and creates the S3 remote "s3r".
func (c *Cluster) CreateS3Remote() {
	c.t.Helper()
	c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	c.Must("POST", "/v1/remotes/s3", v1.S3Remote{
		RemoteName: "s3r",
		Endpoint:   "http://s3",
		Bucket:     "b",
		Region:     "r",
		AccessKey:  "a",
		SecretKey:  "s",
	})
}

// BackUp creates a backup and waits for it to finish.
func (c *Cluster) BackUp(in v1.BackupCreate) v1.Backup {
	c.t.Helper()
	snap := c.Must("POST", BackupsPath, in)[0].ObjRefs["Snapshot"]
	return c.AwaitBackup(snap)
}

// AwaitBackup waits until the backup of a snapshot has finished, successfully or not, and returns it.
func (c *Cluster) AwaitBackup(snap string) v1.Backup {
	c.t.Helper()
	for range 600 {
		for _, b := range cluster.Get[v1.BackupList](c, BackupsPath).Linstor {
			if b.OriginSnap == snap && !b.Shipping {
				return b
			}
		}
		time.Sleep(time.Second) // simulated time
	}
	c.t.Fatalf("the backup of snapshot %s did not finish: %+v", snap, cluster.Get[v1.BackupList](c, BackupsPath))
	return v1.Backup{}
}
