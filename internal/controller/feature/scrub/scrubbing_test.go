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
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const scrubPath = "/v1/resource-definitions/data/scrub"

// fixture is a cluster with the resource "data". All sleeps are in simulated time.
type fixture struct {
	*clustertest.Cluster
	t     *testing.T
	nodes []string
}

// run calls test with replicas whose disks hold the given words, although DRBD wrote "good" to all of them.
func run(t *testing.T, disks string, test func(fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		words := strings.Fields(disks)
		c := fixture{clustertest.WithDRBD(t, len(words)), t, []string{"n1", "n2", "n3"}[:len(words)]}
		defer c.Close()
		c.Spawn(map[int]string{2: "two", 3: "three"}[len(words)], "data")
		time.Sleep(10 * time.Second)
		c.WriteData("n1", "good")
		for i, word := range words {
			c.Node(c.nodes[i]).DRBD.Corrupt("data", 0, word)
		}
		test(c)
	})
}

func (c fixture) status() v1.ScrubStatus { return cluster.Get[v1.ScrubStatus](c, scrubPath) }

func (c fixture) set(key, value string) {
	c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{OverrideProps: map[string]string{key: value}})
}

// expect waits for the end of the scrub, and checks its outcome, or "" if it has none, and the disks.
func (c fixture) expect(outcome v1.ScrubOutcome, disks string) (result v1.ScrubResult) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Hour); c.status().Running != nil; time.Sleep(5 * time.Second) {
		if time.Now().After(deadline) {
			c.t.Fatalf("the scrub does not end: %+v", c.status().Running)
		}
	}
	if last := c.status().Last; last != nil {
		result = *last
	}
	var got []string
	for _, n := range c.nodes {
		got = append(got, c.Node(n).DRBD.Inspect("data", 0).Data)
	}
	if result.Outcome != outcome || strings.Join(got, " ") != disks {
		_, ops := c.Call("GET", "/v1/operations", nil)
		c.t.Fatalf("got %+v and disks %q, want %q and %q: %s", result, got, outcome, disks, ops)
	}
	return result
}

func (c fixture) awaitPhase(phase model.ScrubPhase) {
	c.t.Helper()
	for range 10_000 {
		if d, _ := c.World().Definitions.Get("data"); d.RunningScrub() != nil && d.RunningScrub().Phase == phase {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	c.t.Fatalf("the scrub does not reach phase %s", phase)
}

// holdComparison starts a scrub that cannot read its snapshot on n1 until release is called. It gives up after 50 s.
func (c fixture) holdComparison() (release func()) {
	c.Node("n1").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
		if p.Op == simhost.OpRead && strings.Contains(p.Path, "scrub-") && strings.HasSuffix(p.Path, ".img") {
			return simhost.Fault{Kind: simhost.Fail}
		}
		return simhost.Fault{}
	}))
	c.Must("POST", scrubPath, nil)
	time.Sleep(2 * time.Second)
	if c.status().Running == nil || c.World().Snapshots.Len() == 0 {
		c.t.Fatalf("the scrub is not held: %+v", c.status())
	}
	return func() { c.Node("n1").Machine.SetFaults(nil) }
}

func (c fixture) nodeID(node string) int {
	r, _ := c.World().Resources.Get("data", node)
	return r.DRBD.NodeID
}

func (c fixture) resync(target, source string) {
	c.Node(target).DRBD.ResyncFrom("data", 0, c.nodeID(source))
	time.Sleep(time.Second)
}

func (c fixture) expectNoSnapshots() {
	c.t.Helper()
	time.Sleep(time.Minute)
	for s := range c.World().Snapshots.All {
		c.t.Errorf("snapshot %s is left", s.Name)
	}
}

func TestOutcomes(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	const healthy = "good good good"
	for name, tc := range map[string]struct {
		before, after string
		outcome       v1.ScrubOutcome
		request       v1.ScrubRequest
		// saved is the content of the snapshots, and alert the severity of the alerts.
		saved, alert string
	}{
		"healthy":     {healthy, healthy, v1.ScrubClean, v1.ScrubRequest{}, "", ""},
		"secondary":   {"good good bad", healthy, v1.ScrubRepaired, v1.ScrubRequest{}, "bad", "warning"},
		"primary":     {"bad good good", healthy, v1.ScrubRepaired, v1.ScrubRequest{}, "bad", "warning"},
		"online":      {"good bad good", healthy, v1.ScrubRepaired, v1.ScrubRequest{Online: true}, "bad", "warning"},
		"no snapshot": {"good bad good", healthy, v1.ScrubRepaired, v1.ScrubRequest{WithoutSnapshot: true}, "", ""},
		"no repair":   {"a b a", "a b a", v1.ScrubDifferent, v1.ScrubRequest{NoRepair: true}, "", "critical"},
		"all differ":  {"a b c", "a b c", v1.ScrubDifferent, v1.ScrubRequest{}, "", "critical"},
		"pair":        {"a b", "a b", v1.ScrubDifferent, v1.ScrubRequest{}, "", "critical"},
		"keep of two": {"a b", "b b", v1.ScrubRepaired, v1.ScrubRequest{Keep: "N2"}, "a", "warning"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, tc.before, func(c fixture) {
				c.HoldOpen("n1")
				c.Must("POST", scrubPath, tc.request)
				result := c.expect(tc.outcome, tc.after)
				var saved, alerts []string
				for i, snapshot := range result.Snapshots {
					saved = append(saved, c.SnapshotData(result.Targets[i], "data", snapshot))
				}
				for _, a := range slices.Concat(c.AlertsOfKind(v1.AlertScrub), c.AlertsOfKind(v1.AlertRedundancy)) {
					alerts = append(alerts, a.Severity)
				}
				if strings.Join(saved, " ") != tc.saved || strings.Join(slices.Compact(alerts), " ") != tc.alert {
					c.t.Errorf("the snapshots hold %q, and the alerts are %q", saved, alerts)
				}
			})
		})
	}
}

// TestInterruptions checks that a scrub that cannot finish has no result and changes no data.
func TestInterruptions(t *testing.T) {
	for name, interrupt := range map[string]func(fixture){
		"canceled":     func(c fixture) { c.Must("DELETE", scrubPath, nil) },
		"node offline": func(c fixture) { c.Node("n3").Stop() },
		"unreadable":   func(fixture) { time.Sleep(time.Minute) },
		"volume added": func(c fixture) {
			c.Must("POST", "/v1/resource-definitions/data/volume-definitions",
				map[string]any{"volume_definition": map[string]any{"size_kib": 8192}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, "good good bad", func(c fixture) {
				release := c.holdComparison()
				interrupt(c)
				release()
				c.expect("", "good good bad")
				if alerts := c.AlertsOfKind(v1.AlertOperation); (len(alerts) == 0) != (name == "canceled") {
					c.t.Errorf("alerts: %+v", alerts)
				}
			})
		})
	}
}

func TestNoRepairWithoutTheSnapshot(t *testing.T) {
	run(t, "good good bad", func(c fixture) {
		c.Node("n3").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if strings.Contains(strings.Join(p.Cmd.Argv, " "), scrub.SnapshotPrefix) {
				return simhost.Fault{Kind: simhost.Fail, Exit: 1}
			}
			return simhost.Fault{}
		}))
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubDifferent, "good good bad")
		c.Node("n3").Machine.SetFaults(nil)
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubRepaired, "good good good")
	})
}

func TestInvalidRequests(t *testing.T) {
	run(t, "good good", func(c fixture) {
		c.ExpectRejected("POST", scrubPath, v1.ScrubRequest{Keep: "n9"}, "field 'keep'", "n1, n2")
		c.ExpectRejected("POST", scrubPath, v1.ScrubRequest{Keep: "n1", NoRepair: true}, "field 'no_repair'")
		c.holdComparison()
		c.ExpectRejected("POST", scrubPath, nil, "already being scrubbed")
		c.Must("DELETE", scrubPath, nil)
		c.Node("n2").Stop()
		time.Sleep(time.Minute)
		c.ExpectRejected("POST", scrubPath, nil, "is offline")
	})
}

func (c fixture) makeDue(resource string) {
	_, err := c.Controller().Engine().Do(c.t.Context(), "test", func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get(resource)
		next := *d
		next.Scrubs = &model.Scrubs{Started: tx.Now.AddDate(0, -2, 0)}
		tx.PutDefinition(&next)
		return nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestNextScrubFollowsAtOnce(t *testing.T) {
	run(t, "good good", func(c fixture) {
		c.Spawn("two", "other")
		c.makeDue("data")
		c.makeDue("other")
		c.awaitResult("data")
		start := time.Now()
		c.awaitResult("other")
		if gap := time.Since(start); gap > 20*time.Second {
			c.t.Errorf("the second scrub ended %s after the first", gap)
		}
	})
}

func (c fixture) awaitResult(resource string) {
	for range 600 {
		if d, _ := c.World().Definitions.Get(resource); d.LastScrub() != nil {
			return
		}
		time.Sleep(time.Second)
	}
	c.t.Fatalf("%s is not scrubbed", resource)
}

func TestSchedule(t *testing.T) {
	run(t, "good bad good", func(c fixture) { // simulated time starts at midnight
		c.set("Scrub/Window", "00:15-02:00")
		for hours, want := range map[time.Duration]int{29*24 + 1: 0, 30*24 + 1: 1, 30*24 + 3: 0} {
			if due := scrub.Due(c.World(), time.Now().Add(hours*time.Hour)).Start; len(due) != want {
				c.t.Errorf("after %d hours, %q are due", hours, due)
			}
		}
		c.makeDue("data")
		time.Sleep(13 * time.Minute)
		c.expect("", "good bad good")
		time.Sleep(13 * time.Minute)
		c.expect(v1.ScrubRepaired, "good good good")
	})
}

// TestDifferingReplicasAreKept checks what may happen between a canceled scrub and the user's choice.
func TestDifferingReplicasAreKept(t *testing.T) {
	run(t, "bad good", func(c fixture) {
		c.Must("PUT", "/v1/resource-definitions/data/volume-definitions/0", map[string]any{"size_kib": 2 << 20})
		c.Must("POST", scrubPath, v1.ScrubRequest{Online: true})
		time.Sleep(15 * time.Second)
		c.failReadsAfter(1) // the scrub confirms the difference, and cannot read the second GiB
		time.Sleep(15 * time.Second)
		c.Node("n1").Machine.SetFaults(nil)
		c.Must("DELETE", scrubPath, nil)
		c.expect(v1.ScrubDifferent, "bad good")
		c.ExpectRejected("POST", "/v1/nodes/n2/maintenance/enter", nil, "different data")

		c.AddNode("n3", 64<<20)
		c.Register("n3")
		c.Must("PUT", "/v1/resource-definitions/data/resources/n3/migrate-disk/n2", nil)
		time.Sleep(5 * time.Minute)
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubDifferent, "bad good")
	})
}

func TestDryRun(t *testing.T) {
	run(t, "good good bad", func(c fixture) {
		dryRun := func(method string) {
			if status, body := c.Call(method, scrubPath+"?dry_run=true", nil); status != 200 {
				c.t.Errorf("%s returned %d: %s", method, status, body)
			}
		}
		dryRun("POST")
		c.expect("", "good good bad")
		release := c.holdComparison()
		dryRun("DELETE")
		release()
		c.expect(v1.ScrubRepaired, "good good good")
	})
}

func TestRestarts(t *testing.T) {
	for _, duringRepair := range []bool{false, true} {
		run(t, "bad good good", func(c fixture) {
			c.Network.HoldResync(true)
			c.holdComparison()()
			if duringRepair {
				c.awaitPhase(model.ScrubRepair)
				time.Sleep(time.Minute)
			}
			c.StopController()
			c.Node("n1").Stop()
			c.StartController()
			time.Sleep(time.Minute)
			c.Node("n1").Start(c.Logger())
			c.Network.HoldResync(false)
			c.expect(v1.ScrubRepaired, "good good good")
		})
	}
}

func TestLimitPerNode(t *testing.T) {
	run(t, "good good", func(c fixture) {
		const other = "/v1/resource-definitions/other/scrub"
		c.Spawn("two", "other")
		release := c.holdComparison()
		c.Must("POST", other, nil)
		synctest.Wait()
		if phase := cluster.Get[v1.ScrubStatus](c, other).Running.Phase; !strings.Contains(phase, "Scrub/MaxPerNode") {
			c.t.Errorf("the second scrub is in phase %q", phase)
		}
		release()
		c.expect(v1.ScrubClean, "good good")
		c.expectNoSnapshots()
	})
}
