package scrub_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestEncryptedResourcesAreScrubbedOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		c.Spawn("two", "plain")
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{OverrideProps: map[string]string{prop.KeyScrubMaxPerNode: "2",
				"DrbdOptions/Net/verify-alg": "sha256"}})
		if due := scrub.Due(c.World(), time.Now().AddDate(0, 0, 31)).Start; !slices.Equal(due, []string{"plain"}) {
			t.Errorf("%q are due after a month", due)
		}
		const path = "/v1/resource-definitions/web/scrub"
		c.WriteData("n1", "good")
		for _, want := range []v1.ScrubOutcome{v1.ScrubClean, v1.ScrubDifferent} {
			c.Must("POST", path, nil)
			time.Sleep(2 * time.Minute)
			got := cluster.Get[v1.ScrubStatus](c, path).Last
			if got == nil || got.Outcome != want || c.World().Snapshots.Len() > 0 {
				t.Fatalf("got %+v, want %s and no snapshot: %+v", got, want, c.AlertsOfKind(v1.AlertOperation))
			}
			c.Node("n2").DRBD.Corrupt("web", 0, "bad")
		}
	})
}

func TestScheduledScrubNeedsRoomForItsSnapshot(t *testing.T) {
	run(t, "good good", func(c fixture) {
		var agenda scrub.Agenda
		_, err := c.Controller().Engine().Do(c.t.Context(), "test", func(tx *model.Tx) error {
			for _, st := range slices.Collect(tx.PoolStatus.Under("n2")) {
				full := *st
				full.FreeKiB = full.TotalKiB / 20
				tx.SetPoolStatus(&full)
			}
			agenda = scrub.Due(tx.World, tx.Now.AddDate(0, 0, 38))
			scrub.StartScheduled(tx, agenda)
			return nil
		})
		alert, _ := c.AlertAbout("overdue")
		if err != nil || len(agenda.Start) > 0 || !strings.Contains(alert.Cause, "more free space") {
			c.t.Errorf("agenda %+v, alert %+v, error %v", agenda, alert, err)
		}
	})
}

func TestScrubThatMissesItsWindowIsOverdue(t *testing.T) {
	run(t, "good good", func(c fixture) {
		c.set(prop.KeyScrubWindow, "03:00-03:15")
		for days, want := range map[int]bool{36: false, 38: true} {
			reason := scrub.Due(c.World(), time.Now().AddDate(0, 0, days)).Overdue["data"]
			if strings.Contains(reason, prop.KeyScrubWindow) != want {
				c.t.Errorf("after %d days, the reason is %q", days, reason)
			}
		}
	})
}

func TestFailedScrubOfMarksIsRepeatedSoon(t *testing.T) {
	run(t, "good good", func(c fixture) {
		release := c.holdComparison()
		c.Node("n1").DRBD.SetOutOfSync("data", 0, c.nodeID("n2"))
		c.expect("", "good good")
		release()
		time.Sleep(4 * time.Minute)
		c.expect(v1.ScrubClean, "good good")
		c.ExpectAlerts()
	})
}

func TestResourceThatIsBeingCreatedIsNotOverdue(t *testing.T) {
	run(t, "good good", func(c fixture) {
		for _, node := range c.nodes {
			c.Node(node).Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
				if strings.Contains(strings.Join(p.Cmd.Argv, " "), "fresh") {
					return simhost.Fault{Kind: simhost.Fail, Exit: 1}
				}
				return simhost.Fault{}
			}))
		}
		c.Call("POST", "/v1/resource-groups/two/spawn",
			v1.ResourceGroupSpawn{ResourceDefinitionName: "fresh", VolumeSizes: []int64{1 << 20}})
		if r, ok := c.World().Resources.Get("fresh", "n1"); !ok || r.Created != nil {
			c.t.Fatalf("the replica is not waiting for its creation: %+v", r)
		}
		if overdue := scrub.Due(c.World(), time.Now()).Overdue; len(overdue) > 0 {
			c.t.Errorf("overdue: %v", overdue)
		}
	})
}
