package scrub_test

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestDamageInAllReplicasKeepsAnAlert(t *testing.T) {
	const path = "/v1/resource-definitions/data"
	for name, spread := range map[string]func(fixture){
		"rollback": func(c fixture) {
			c.Must("POST", snapshotsPath, v1.Snapshot{Name: "s1"})
			c.Must("POST", path+"/snapshot-rollback/s1", nil)
		},
		"removal": func(c fixture) {
			c.Must("POST", path+"/resources/n2/deactivate", nil)
			c.Must("DELETE", path+"/resources/n2", nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, "bad good", func(c fixture) {
				hasAlert := func() bool {
					time.Sleep(5 * time.Minute)
					return len(c.AlertsOfKind(v1.AlertScrub)) > 0
				}
				c.Must("POST", scrubPath, nil)
				c.expect(v1.ScrubDifferent, "bad good")
				spread(c)
				if !hasAlert() {
					c.t.Error("the alert has ended with the differences")
				}
				c.Must("PUT", path, v1.ResourceDefinitionModify{DeleteProps: []string{prop.KeySuspectData}})
				if hasAlert() {
					c.t.Error("the user cannot end the alert")
				}
			})
		})
	}
}

func TestProtectedSnapshotKeepsAnIntactPart(t *testing.T) {
	run(t, "bad good good", func(c fixture) {
		c.Must("POST", snapshotsPath, v1.Snapshot{Name: "s1"})
		c.Must("PUT", snapshotsPath+"/s1",
			map[string]any{"override_props": map[string]string{prop.KeyDeleteProtection: "true"}})
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubRepaired, "good good good")
		c.Must("DELETE", snapshotsPath+"/s1?nodes=n2", nil)
		c.ExpectRejected("DELETE", snapshotsPath+"/s1?nodes=n3", nil, "is protected")
	})
}

func TestSeveralDamagedReplicasAreRepairedAsAdvised(t *testing.T) {
	run(t, "a b good", func(c fixture) {
		const second = "/v1/resource-definitions/data/resources/n2"
		c.Must("POST", scrubPath, v1.ScrubRequest{Keep: "n3"})
		c.expect(v1.ScrubDifferent, "a b good")
		c.Must("POST", snapshotsPath, v1.Snapshot{Name: "s1"})
		c.Must("DELETE", second, nil)
		time.Sleep(time.Minute)
		c.Must("POST", scrubPath, v1.ScrubRequest{Keep: "n3"})
		c.expect(v1.ScrubRepaired, "good  good")
		c.Must("POST", second, clustertest.ReplicaRequest("n2", "pool"))
		time.Sleep(time.Minute)
		c.expect(v1.ScrubRepaired, "good good good")
	})
}
