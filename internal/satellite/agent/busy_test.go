package agent

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// TestBusyDeviceGracePeriod checks that deleting a device that is briefly open is not a failure. A device
// that stays in use is a failure until it is released.
func TestBusyDeviceGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, m := startStackedAgent(t, &fakeLayer{kind: v1.LayerTypeDrbd}, &fakeLayer{kind: v1.LayerTypeLuks})
		r := replica("u", "up", false)
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{r}})
		time.Sleep(time.Second)
		synctest.Wait()
		const dev = "/dev/loop0"
		if err := m.Mount(dev, "/mnt"); err != nil {
			t.Fatal(err)
		}
		apply(t, a, link.Set{Resources: []link.Resource{replica("u", "gone", true)}})
		for _, s := range []struct {
			after    time.Duration
			progress string
		}{{time.Second, progressWorking}, {3 * time.Second, progressWorking}, {4 * time.Second, progressFailed},
			{time.Minute, progressFailed}} {
			time.Sleep(s.after)
			synctest.Wait()
			got := lastReport(a)
			if got.Progress != s.progress || (got.Problem != nil) != (s.progress == progressFailed) {
				t.Fatalf("report after %s: %+v", s.after, got)
			}
			if s.progress == progressWorking && !strings.Contains(got.Activity, "in use") {
				t.Errorf("activity = %q", got.Activity)
			}
		}
		if err := m.Release(dev); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if got := lastReport(a); got.Progress != progressDeleted {
			t.Errorf("final report: %+v", got)
		}
	})
}
