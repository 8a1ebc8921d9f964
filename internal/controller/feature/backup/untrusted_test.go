package backup_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// forgeManifest stores a modified copy of a backup's manifest in the bucket under the given ID.
func forgeManifest(
	t *testing.T, c *clustertest.Cluster, original v1.Backup, id string, change func(*backupmanifest.Manifest),
) {
	t.Helper()
	m, err := backupmanifest.Parse(c.Bucket.Object(original.S3.MetaName))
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

// TestBackupForgedManifests checks that write access to the bucket allows nothing that an API request would
// not allow.
func TestBackupForgedManifests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/aa",
			v1.ResourceDefinitionModify{
				OverrideProps: map[string]string{"DrbdOptions/Net/shared-secret": "between-peers"},
			})
		genuine := c.BackUp(v1.BackupCreate{RscName: "aa"})
		if strings.Contains(string(c.Bucket.Object(genuine.S3.MetaName)), "between-peers") {
			t.Error("the DRBD shared secret was written to the bucket")
		}
		for name, forged := range map[string]struct {
			change func(*backupmanifest.Manifest)
			want   string
		}{
			"nodata": {func(m *backupmanifest.Manifest) { m.Volumes = nil }, "lists no object"},
			"cut": {func(m *backupmanifest.Manifest) {
				m.Holdfast.Parts[genuine.Vlms[0].S3.Key][0].Bytes++
			}, "were written"},
			"huge": {func(m *backupmanifest.Manifest) {
				m.Definition.Volumes["0"] = backupmanifest.VolumeDefinition{SizeKiB: 1 << 62}
			}, "too large"},
			"empty": {func(m *backupmanifest.Manifest) {
				m.Definition.Volumes["0"] = backupmanifest.VolumeDefinition{}
			}, "not a valid volume size"},
			"layer": {func(m *backupmanifest.Manifest) { m.Layers.Kind = "evil" }, "not valid"},
			"slots": {func(m *backupmanifest.Manifest) { m.Layers.PeerSlots = 1000 }, "not valid"},
		} {
			forgeManifest(t, c, genuine, name+"_back_20260101_000000", forged.change)
			c.ExpectActionableError("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
				SrcRscName:    name,
				TargetRscName: "bb",
				NodeName:      "n1",
				DownloadOnly:  true,
			}, forged.want)
		}
		const hostileID = "odd_back_20260101_000000^../--x"
		forgeManifest(t, c, genuine, hostileID, func(m *backupmanifest.Manifest) {
			m.Definition.Props["files/etc/x"] = "True"
			m.Definition.Volumes["0"].Props["FileSystem/Type"] = "../sh"
		})
		if snap := c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			LastBackup:    hostileID,
			TargetRscName: "back",
			NodeName:      "n3",
		})[0].ObjRefs["Snapshot"]; snap != "back_20260101_000000" {
			t.Errorf("snapshot name = %q", snap)
		}
		c.AwaitDisks("back", map[string]string{"n3": "UpToDate"})
		d, _ := c.World().Definitions.Get("back")
		if d.Props["files/etc/x"]+d.Volumes[0].Props["FileSystem/Type"] != "" {
			t.Errorf("properties: %v, %v", d.Props, d.Volumes[0].Props)
		}
		c.Must("DELETE", clustertest.BackupsPath+"?resource_name=huge", nil)
		if !slices.Contains(c.Bucket.Keys(), genuine.Vlms[0].S3.Key) {
			t.Error("deleting a forged manifest deleted the data of the backup that it referenced")
		}
	})
}

// TestBackupAbandonsBrokenChain checks that no incremental is added to a chain whose full backup is missing
// or damaged, and that a failed restore reports the reason.
func TestBackupAbandonsBrokenChain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		next := func() v1.Backup { return c.BackUp(v1.BackupCreate{RscName: "aa"}) }
		expired := next().Vlms[0].S3.Key
		next()
		if err := c.Bucket.Delete(t.Context(), expired); err != nil {
			t.Fatal(err)
		}
		b := next()
		if b.BasedOnID != "" || !b.Restorable {
			t.Fatalf("backup after the full backup expired = %+v", b)
		}
		data := c.Bucket.Object(b.Vlms[0].S3.Key)
		data[len(data)/2] ^= 1
		c.Bucket.Set(b.Vlms[0].S3.Key, data)
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			SrcRscName:    "aa",
			TargetRscName: "back",
			NodeName:      "n3",
		})
		c.Must("POST", clustertest.BackupsPath+"/verify", v1.BackupVerify{RscName: "aa"})
		time.Sleep(20 * time.Second)
		failures := cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[b.ID].FailedRestores
		if len(failures) != 1 || !strings.Contains(failures[0], "checksum") {
			t.Errorf("failed restores = %q", failures)
		}
		if full, inc := next(), next(); full.BasedOnID != "" || inc.BasedOnID != full.S3.MetaName {
			t.Errorf("backups after the damage was detected:\n%+v\n%+v", full, inc)
		}
	})
}

// TestHoldfastRemoteRequiresCredentials checks that a remote for a Holdfast cluster does not enable the
// endpoints that LINSTOR calls without credentials.
func TestHoldfastRemoteRequiresCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		_, resp := src.Call("POST", "/v1/internal/backups/requestShip",
			v1.LinstorShipRequest{SrcClusterID: dst.World().Props()["Cluster/LocalID"]})
		if !strings.Contains(string(resp), "Requests without credentials are not accepted") {
			t.Errorf("response = %s", resp)
		}
	})
}

func TestLinstorCannotShipUnlessItsNetworkIsAllowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key, id = "Holdfast/Backup/LinstorSenders", "5a0c9b1e-0000-4000-8000-000000000001"
		c := clustertest.New(t)
		defer c.Close()
		c.StartWithDRBD(2)
		// The address is the one from which package httptest sends requests.
		c.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "old", URL: "192.0.2.1", ClusterID: id})
		expectRefusal := func(want string) {
			t.Helper()
			_, resp := c.Call("POST", "/v1/internal/backups/requestShip", v1.LinstorShipRequest{SrcClusterID: id})
			if !strings.Contains(string(resp), want) {
				t.Errorf("the response does not mention %s: %s", want, resp)
			}
		}
		expectRefusal(key)
		allow := func(networks string) v1.ControllerPropsModify {
			return v1.ControllerPropsModify{OverrideProps: map[string]string{key: networks}}
		}
		c.ExpectRejected("POST", "/v1/controller/properties", allow("10.0.0.1"))
		c.Must("POST", "/v1/controller/properties", allow("10.0.0.0/24,fd00::/64"))
		expectRefusal("zstd") // the next check
	})
}
