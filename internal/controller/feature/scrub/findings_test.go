package scrub_test

import (
	"slices"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const dataPath = "/v1/resource-definitions/data"

func (c fixture) isSuspect(b v1.Backup) bool {
	return cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[b.ID].Suspect
}

func TestSuspectDataReplacesNoIntactCopy(t *testing.T) {
	run(t, "good good", func(c fixture) {
		set := func(props map[string]string) {
			c.Must("PUT", dataPath, v1.ResourceDefinitionModify{OverrideProps: props})
		}
		c.CreateS3Remote()
		set(map[string]string{"AutoSnapshot/RunEvery": "1", "AutoSnapshot/Keep": "1"})
		time.Sleep(150 * time.Second)
		set(map[string]string{prop.KeySuspectData: "its replicas differed"})
		if found := c.Diagnosis("data").Findings; len(found) != 1 {
			c.t.Errorf("the doctor's findings are %+v", found)
		}
		if got := c.status().SuspectData; got != "its replicas differed" {
			c.t.Errorf("the scrub status has the suspicion %q", got)
		}
		c.WriteData("n1", "bad")
		time.Sleep(4 * time.Minute)
		var kept []string
		for s := range c.World().Snapshots.All {
			kept = append(kept, c.SnapshotData("n1", "data", s.Name))
		}
		if !slices.Equal(kept, []string{"good", "bad"}) {
			c.t.Errorf("the snapshots hold %q", kept)
		}
		if !c.isSuspect(c.BackUp(v1.BackupCreate{RscName: "data"})) {
			c.t.Error("a backup of suspect data counts as intact")
		}
	})
}

func TestSuspectBackupSurvivesADatabaseRestore(t *testing.T) {
	run(t, "bad good good", func(c fixture) {
		c.CreateS3Remote()
		damaged := c.BackUp(v1.BackupCreate{RscName: "data", NodeName: "n1"})
		restore := c.BackUpDatabase()
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubRepaired, "good good good")
		time.Sleep(time.Minute)
		restore()
		c.Must("PUT", clustertest.ComparisonPath, nil)
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		time.Sleep(time.Minute)
		for _, s := range cluster.Get[[]v1.Snapshot](c, snapshotsPath) {
			c.Must("DELETE", snapshotsPath+"/"+s.Name, nil)
		}
		c.Must("DELETE", dataPath, nil)
		if !c.isSuspect(damaged) {
			c.t.Error("the damaged backup counts as intact again")
		}
	})
}

func TestFindingsReachAFormerReplica(t *testing.T) {
	run(t, "bad good good", func(c fixture) {
		c.CreateS3Remote()
		damaged := c.BackUp(v1.BackupCreate{RscName: "data", NodeName: "n1", SnapName: "nightly"})
		c.resync("n2", "n1")
		c.Must("DELETE", dataPath+"/resources/n1", nil)
		time.Sleep(time.Minute)
		c.Must("POST", scrubPath, v1.ScrubRequest{Keep: "n3"})
		c.expect(v1.ScrubRepaired, " good good")
		s, _ := c.World().Snapshots.Get("data", "nightly")
		if part, _ := s.OnNode("n1"); part.Suspicion == "" || !c.isSuspect(damaged) {
			c.t.Errorf("the snapshot (%q) or the backup of n1 counts as intact", part.Suspicion)
		}
	})
}

func TestProtectedSnapshotKeepsAllPartsUntilAChoice(t *testing.T) {
	run(t, "bad good", func(c fixture) {
		c.Must("POST", snapshotsPath, v1.Snapshot{Name: "s1"})
		c.Must("PUT", snapshotsPath+"/s1",
			map[string]any{"override_props": map[string]string{prop.KeyDeleteProtection: "true"}})
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubDifferent, "bad good")
		c.ExpectRejected("DELETE", snapshotsPath+"/s1?nodes=n2", nil, "is protected")
	})
}

func TestFindingsReachEarlierCopies(t *testing.T) {
	run(t, "good good good", func(c fixture) {
		restore := func(from, to, node string) {
			path := "/v1/resource-definitions/" + from
			c.Must("POST", path+"/snapshots", v1.Snapshot{Name: to})
			c.Must("POST", "/v1/resource-definitions",
				v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: to}})
			c.Must("POST", path+"/snapshot-restore-volume-definition/"+to, v1.SnapshotRestore{ToResource: to})
			c.Must("POST", path+"/snapshot-restore-resource/"+to,
				v1.SnapshotRestore{ToResource: to, Nodes: []string{node}})
			time.Sleep(time.Minute)
		}
		restore("data", "older", "n1")
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubClean, "good good good")
		c.Node("n1").DRBD.Corrupt("data", 0, "bad")
		restore("data", "direct", "n1")
		restore("direct", "indirect", "n1")
		restore("data", "intact", "n2")
		c.Must("DELETE", "/v1/resource-definitions/indirect", nil)
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubRepaired, "good good good")
		c.Must("POST", "/v1/trash/indirect/restore", nil)
		if s, _ := c.World().Snapshots.Get("direct", "indirect"); s.Nodes[0].Suspicion == "" {
			c.t.Error("an earlier snapshot of a damaged copy is not suspect")
		}
		for name, node := range map[string]string{"older": "n1", "direct": "n1", "indirect": "n1", "intact": "n2"} {
			status := cluster.Get[v1.ScrubStatus](c, "/v1/resource-definitions/"+name+"/scrub")
			if data := c.Node(node).DRBD.Inspect(name, 0).Data; (data == "bad") != (status.SuspectData != "") {
				c.t.Errorf("%s holds %q, and has the suspicion %q", name, data, status.SuspectData)
			}
		}
	})
}

func TestEarlierCloneIsScrubbed(t *testing.T) {
	run(t, "bad good good", func(c fixture) {
		c.Call("POST", dataPath+"/clone", v1.ResourceDefinitionCloneRequest{Name: "copy"})
		time.Sleep(time.Minute)
		c.Must("POST", scrubPath, nil)
		time.Sleep(15 * time.Minute)
		last := cluster.Get[v1.ScrubStatus](c, "/v1/resource-definitions/copy/scrub").Last
		if last == nil || last.Outcome != v1.ScrubDifferent {
			c.t.Errorf("the last scrub of the clone is %+v", last)
		}
	})
}
