package scrubbing_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/scrubbing"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestNothingIsScheduledByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		c.Spawn("two", "plain")
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{OverrideProps: map[string]string{prop.KeyScrubMaxPerNode: "2",
				"DrbdOptions/Net/verify-alg": "sha256"}})
		if due, isScheduled := scrubbing.Due(c.World(), time.Now().AddDate(1, 0, 0)); isScheduled {
			t.Errorf("scrubs are scheduled, and %q are due after a year", due)
		}
	})
}
