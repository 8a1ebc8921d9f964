package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
)

// forge puts a changed description of a backup into the bucket, under an id.
func forge(t *testing.T, c *Cluster, of v1.Backup, id string, change func(*backupmanifest.Manifest)) {
	t.Helper()
	m, err := backupmanifest.Parse(c.Bucket.Object(of.S3.MetaName))
	if err != nil {
		t.Fatal(err)
	}
	change(&m)
	data, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	c.Bucket.Set(id+".meta", data)
}

// TestBackupForgedDescriptions: whoever writes to the bucket gets no more than a call of the API would.
func TestBackupForgedDescriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/aa", v1.ResourceDefinitionModify{OverrideProps: map[string]string{"DrbdOptions/Net/shared-secret": "between-peers"}})
		good := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		if strings.Contains(string(c.Bucket.Object(good.S3.MetaName)), "between-peers") {
			t.Error("DRBD's secret is in the bucket")
		}
		for name, forged := range map[string]struct {
			change func(*backupmanifest.Manifest)
			want   string
		}{
			"nodata": {func(m *backupmanifest.Manifest) { m.Volumes = nil }, "names no object"},
			"cut":    {func(m *backupmanifest.Manifest) { m.Holdfast.Parts[good.Vlms[0].S3.Key][0].Bytes++ }, "were written"},
			"huge": {func(m *backupmanifest.Manifest) {
				m.Definition.Volumes["0"] = backupmanifest.VolumeDefinition{SizeKiB: 1 << 62}
			}, "too large"},
			"empty": {func(m *backupmanifest.Manifest) { m.Definition.Volumes["0"] = backupmanifest.VolumeDefinition{} }, "no size"},
			"layer": {func(m *backupmanifest.Manifest) { m.Layers.Kind = "evil" }, "not valid"},
			"slots": {func(m *backupmanifest.Manifest) { m.Layers.PeerSlots = 1000 }, "not valid"},
		} {
			forge(t, c, good, name+"_back_20260101_000000", forged.change)
			backupRefused(t, c, "POST", backups+"/restore", v1.BackupRestore{SrcRscName: name, TargetRscName: "bb", NodeName: "n1", DownloadOnly: true}, forged.want)
		}
		const odd = "odd_back_20260101_000000^../--x"
		forge(t, c, good, odd, func(m *backupmanifest.Manifest) {
			m.Definition.Props["files/etc/x"] = "True"
			m.Definition.Volumes["0"].Props["FileSystem/Type"] = "../sh"
		})
		if snap := c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: odd, TargetRscName: "back", NodeName: "n3"})[0].ObjRefs["Snapshot"]; snap != "back_20260101_000000" {
			t.Errorf("the snapshot is named %q", snap)
		}
		awaitDisks(t, c, "back", map[string]string{"n3": up})
		if d, _ := c.World().Definitions.Get("back"); d.Props["files/etc/x"]+d.Volumes[0].Props["FileSystem/Type"] != "" {
			t.Errorf("properties: %v, %v", d.Props, d.Volumes[0].Props)
		}
		c.Must("DELETE", backups+"?resource_name=huge", nil)
		if !slices.Contains(c.Bucket.Keys(), good.Vlms[0].S3.Key) {
			t.Error("the data of a backup went with a description that named it")
		}
	})
}

// TestBackupLeavesABrokenChain: no backup rests on a chain that lacks its beginning or was found damaged, and a
// restore that fails says why.
func TestBackupLeavesABrokenChain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		next := func() v1.Backup { return backUp(t, c, v1.BackupCreate{RscName: "aa"}) }
		expired := next().Vlms[0].S3.Key
		next()
		if err := c.Bucket.Delete(t.Context(), expired); err != nil {
			t.Fatal(err)
		}
		b := next()
		if b.BasedOnID != "" || !b.Restorable {
			t.Fatalf("after the full backup has expired: %+v", b)
		}
		data := c.Bucket.Object(b.Vlms[0].S3.Key)
		data[len(data)/2] ^= 1
		c.Bucket.Set(b.Vlms[0].S3.Key, data)
		c.Must("POST", backups+"/restore", v1.BackupRestore{SrcRscName: "aa", TargetRscName: "back", NodeName: "n3"})
		c.Must("POST", backups+"/verify", v1.BackupVerify{RscName: "aa"})
		time.Sleep(20 * time.Second)
		if why := Get[v1.BackupList](c, backups).Linstor[b.ID].FailedRestores; len(why) != 1 || !strings.Contains(why[0], "checksum") {
			t.Errorf("of the restore it says %q", why)
		}
		if full, inc := next(), next(); full.BasedOnID != "" || inc.BasedOnID != full.S3.MetaName {
			t.Errorf("after the damage was found: %+v\nand then %+v", full, inc)
		}
	})
}

// TestNoCallInTheNameOfHoldfast: a remote for a cluster of Holdfast does not open the calls that LINSTOR
// makes without credentials.
func TestNoCallInTheNameOfHoldfast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := twoClusters(t)
		defer near.Close()
		defer far.Close()
		_, answer := near.Call("POST", "/v1/internal/backups/requestShip", v1.LinstorShipRequest{SrcClusterID: far.World().Props()["Cluster/LocalID"]})
		if !strings.Contains(string(answer), "No call without credentials") {
			t.Errorf("answered %s", answer)
		}
	})
}
