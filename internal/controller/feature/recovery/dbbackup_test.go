package recovery_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	recoveryeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/recovery/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestBackUpAndRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const export, failed = "all secrets", "backup of the controller's database"
		c := clustertest.New(t)
		c.Export = func(_ context.Context, _ store.Store, _ uint64, w io.Writer) error {
			_, err := io.WriteString(w, export)
			return err
		}
		c.Configure = func(cfg *server.Config) {
			cfg.BackupRemote, cfg.BackupInterval, cfg.BackupKeep = "s3r", time.Hour, 2
		}
		c.StartController()
		defer c.Close()
		time.Sleep(2 * time.Minute) // simulated time
		c.ExpectAlerts(failed)      // the remote does not exist
		c.CreateS3Remote()
		time.Sleep(4 * time.Hour)
		c.ExpectAlerts()
		c.Bucket.Fail(func(string, string) error { return errors.New("access denied") })
		time.Sleep(2 * time.Hour)
		c.ExpectAlerts(failed)
		c.StopController()
		c.Bucket.Fail(nil)

		keys := c.Bucket.Keys()
		if len(keys) != 2 {
			t.Fatalf("objects = %q, want two", keys)
		}
		good := c.Bucket.Object(keys[1])
		flipped := slices.Clone(good)
		flipped[len(good)-20] ^= 1
		for _, tc := range []struct {
			name, prefix, passphrase string
			object                   []byte
			want                     string
		}{
			{"newest", "", "hush", good, keys[1] + export},
			{"older", keys[0], "hush", flipped, keys[0] + export},
			{"wrong passphrase", "", "other", good, "does not unlock"},
			{"modified", "", "hush", flipped, "has been modified"},
			{"truncated", "", "hush", good[:len(good)-1], "is truncated"},
			{"empty", "", "hush", nil, "is truncated"},
			{"older object under a newer key", "", "hush", c.Bucket.Object(keys[0]), "has been modified"},
			{"missing", "other", "hush", good, "no database backup"},
		} {
			c.Bucket.Set(keys[1], tc.object)
			if got := read(t, c, tc.prefix, tc.passphrase); !strings.Contains(got, tc.want) {
				t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
			}
		}
		c.Bucket.Set("holdfast-database/other/automatic-20300101T000000Z.enc", good)
		if got := read(t, c, "", "hush"); !strings.Contains(got, "several clusters") {
			t.Errorf("with two clusters, got %q", got)
		}
	})
}

// read returns the key and the content of a backup, or the error.
func read(t *testing.T, c *clustertest.Cluster, prefix, passphrase string) string {
	key, export, err := recoveryeffects.Read(t.Context(), c.Bucket, prefix, passphrase)
	if err != nil {
		return err.Error()
	}
	data, err := io.ReadAll(export)
	if err != nil {
		t.Fatal(err)
	}
	return key + string(data)
}
