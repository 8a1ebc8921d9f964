package access_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// keyServer supplies its passphrase, or is down if that is empty.
type keyServer struct {
	passphrase atomic.Pointer[string]
	requests   atomic.Int64
}

func (k *keyServer) fetch(context.Context) (string, error) {
	k.requests.Add(1)
	if p := k.passphrase.Load(); p != nil {
		return *p, nil
	}
	return "", errors.New("the key server is down")
}

func restartWith(c *clustertest.Cluster, k *keyServer) {
	c.StopController()
	c.Configure = func(cfg *server.Config) { cfg.FetchPassphrase = k.fetch }
	c.StartController()
}

func awaitLockedAlert(t *testing.T, c *clustertest.Cluster, severity, cause string) {
	t.Helper()
	clustertest.Await(t, "an alert says: "+cause, func() bool {
		alerts := c.AlertsOfKind(v1.AlertLocked)
		return len(alerts) == 1 && alerts[0].Severity == severity && strings.Contains(alerts[0].Cause, cause)
	})
}

func keyStatus(c *clustertest.Cluster) string {
	return cluster.Get[v1.PassphraseStatus](c, "/v1/encryption/passphrase").Status
}

func TestUnlockWaitsForTheKeyServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, k := clustertest.WithEncryptedPair(t), &keyServer{}
		defer c.Close()
		restartWith(c, k)
		awaitLockedAlert(t, c, v1.AlertCritical, "the key server is down")
		k.passphrase.Store(new("wrong"))
		awaitLockedAlert(t, c, v1.AlertCritical, "does not match")
		k.passphrase.Store(new("hush"))
		clustertest.Await(t, "the key is unlocked", func() bool { return keyStatus(c) == "unlocked" })
		if alerts := c.AlertsOfKind(v1.AlertLocked); len(alerts) > 0 {
			t.Errorf("still reported: %+v", alerts)
		}
	})
}

func TestSourceIsCheckedAgainstAPassphraseSetByHand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, k := clustertest.WithoutDRBD(t), &keyServer{}
		defer c.Close()
		restartWith(c, k)
		awaitLockedAlert(t, c, v1.AlertWarning, "the key server is down")
		k.passphrase.Store(new("\xff\xfe"))
		awaitLockedAlert(t, c, v1.AlertWarning, "not UTF-8")
		if got := keyStatus(c); got != "unset" {
			t.Errorf("the passphrase is %s", got)
		}
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		k.passphrase.Store(new("other"))
		awaitLockedAlert(t, c, v1.AlertWarning, "does not match")
		k.passphrase.Store(new("hush"))
		clustertest.Await(t, "the alert has ended", func() bool { return len(c.AlertsOfKind(v1.AlertLocked)) == 0 })
		before := k.requests.Load()
		time.Sleep(10 * time.Minute) // simulated time
		if further := k.requests.Load() - before; further > 0 {
			t.Errorf("%d further attempts", further)
		}
	})
}

func TestOutdatedSourceIsReportedBeforeARestart(t *testing.T) {
	k := &keyServer{}
	k.passphrase.Store(new("hush"))
	for name, configure := range map[string]func(*server.Config){
		"command": func(cfg *server.Config) { cfg.FetchPassphrase = k.fetch },
		"setting": func(cfg *server.Config) { cfg.MasterPassphrase = "hush" },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithEncryptedPair(t)
				defer c.Close()
				c.StopController()
				c.Configure = configure
				c.StartController()
				clustertest.Await(t, "the key is unlocked", func() bool { return keyStatus(c) == "unlocked" })
				const path = "/v1/encryption/passphrase"
				c.Must("PUT", path, v1.PassPhraseCreate{OldPassphrase: "hush", NewPassphrase: "new"})
				awaitLockedAlert(t, c, v1.AlertWarning, "does not match")
				c.Must("PUT", path, v1.PassPhraseCreate{OldPassphrase: "new", NewPassphrase: "hush"})
				clustertest.Await(t, "the alert has ended", func() bool {
					return len(c.AlertsOfKind(v1.AlertLocked)) == 0
				})
			})
		})
	}
}
