package scrubbing_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/scrubbing"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestDefaultSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		c.Spawn("two", "plain")
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{OverrideProps: map[string]string{prop.KeyScrubMaxPerNode: "2",
				"DrbdOptions/Net/verify-alg": "sha256"}})
		for days, want := range map[int][]string{29: nil, 31: {"plain"}} {
			if got, _ := scrubbing.Due(c.World(), time.Now().AddDate(0, 0, days)); !slices.Equal(got, want) {
				t.Errorf("after %d days, %v are due, want %v", days, got, want)
			}
		}
	})
}
