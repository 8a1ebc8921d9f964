package recovery_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const (
	confirmPath = clustertest.ComparisonPath
	definitions = "/v1/resource-definitions/"
	webPath     = definitions + "web"
)

func (c fixture) addNode() {
	c.AddNode("n4", 100<<20)
	c.Register("n4")
}

func (c fixture) changePassphrase(passphrase string) {
	c.Must("PUT", webPath+"/volume-definitions/0/encryption-passphrase?wait=5s",
		v1.VolumeDefinitionModifyPassphrase{NewPassphrase: passphrase})
	settle()
}

func (c fixture) write(resource, node, value string) {
	c.t.Helper()
	if err := c.Node(node).Machine.WriteContent(c.DevicePath(resource, node), simhost.KeyUserData, value); err != nil {
		c.t.Fatal(err)
	}
}

// expectUndisturbed restores a database, and checks that neither the objects nor the nodes change.
func (c fixture) expectUndisturbed(restore func()) {
	c.t.Helper()
	settle()
	want := c.state()
	for _, n := range nodes() {
		c.Node(n).Machine.ForgetCommands()
	}
	restore()
	c.unlock()
	c.Must("PUT", confirmPath, nil)
	settle()
	c.expectState(want)
	c.expectUnchangedNodes()
}

// everydayChanges holds changes of "web", each of which returns a node that can use it afterwards.
func everydayChanges() map[string]func(c fixture) string {
	return map[string]func(c fixture) string{
		"attach": func(c fixture) string {
			c.Must("POST", webPath+"/resources/n4/make-available", v1.ResourceMakeAvailable{})
			return "n4"
		},
		"move": func(c fixture) string {
			c.Must("DELETE", webPath+"/snapshots/snap", nil)
			c.Must("POST", webPath+"/resources/n1/move", v1.MoveRequest{})
			time.Sleep(5 * time.Minute) // simulated time
			return "n2"
		},
		"rollback": func(c fixture) string {
			c.Must("POST", webPath+"/snapshot-rollback/snap", nil)
			return "n1"
		},
		"passphrase": func(c fixture) string {
			c.changePassphrase("fresh")
			return "n1"
		},
		"settings": func(c fixture) string {
			for path, key := range map[string]string{"/v1/resource-groups/safe": "DrbdOptions/Net/ping-int",
				"/v1/node-connections/n1/n2": "DrbdOptions/Net/ko-count", "/v1/nodes/n1/storage-pools/pool": "Aux/a"} {
				c.Must("PUT", path, map[string]any{"override_props": map[string]string{key: "9"}})
			}
			c.Must("POST", "/v1/controller/properties",
				v1.ControllerPropsModify{OverrideProps: map[string]string{"DrbdOptions/Net/timeout": "50"}})
			return "n1"
		},
	}
}

func TestRestoreKeepsLaterChanges(t *testing.T) {
	for name, change := range everydayChanges() {
		t.Run(name, func(t *testing.T) {
			run(t, func(c fixture) {
				c.addNode()
				restore := c.BackUpDatabase()
				user := change(c)
				settle()
				c.HoldOpen(user)
				c.expectUndisturbed(restore)
				c.ExpectReads("precious", user)
				c.WriteData(user, "later")
				c.Reboot(user)
				c.Reboot("n2")
				c.ExpectReads("later", user, "n2")
				c.ExpectAlerts()
			})
		})
	}
}

func TestRestoreAfterNamesAndNumbersWereReused(t *testing.T) {
	run(t, func(c fixture) {
		c.Spawn("three", "gone")
		c.Spawn("three", "reused")
		restore := c.BackUpDatabase()
		c.Must("DELETE", definitions+"gone", nil)
		c.Must("DELETE", definitions+"reused", nil)
		c.Spawn("three", "reused")
		c.Spawn("three", "new")
		settle()
		c.write("reused", "n1", "second")
		c.expectUndisturbed(restore)
		c.ExpectData("reused", "second", nodes()...)
	})
}

func TestRestoreAfterTheTrashHasChanged(t *testing.T) {
	run(t, func(c fixture) {
		for _, name := range []string{"back", "later"} {
			c.Spawn("three", name)
			c.setProperty(name, "Holdfast/TrashRetentionHours", "1")
		}
		settle()
		c.write("back", "n1", "rows")
		settle()
		c.Must("DELETE", definitions+"back", nil)
		restore := c.BackUpDatabase()
		c.Must("POST", "/v1/trash/back/restore", v1.TrashRestore{})
		c.Must("DELETE", definitions+"later", nil)
		c.expectUndisturbed(restore)
		c.ExpectRejected("POST", "/v1/trash/back/restore", v1.TrashRestore{ResourceName: "twin"}, "not in the trash")
		time.Sleep(70 * time.Minute) // simulated time
		c.ExpectData("back", "rows", nodes()...)
	})
}

// A backup may be taken at any moment, and the copy or rollback has long completed when it is restored.
func TestRestoreRepeatsNoOperation(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for _, tc := range []struct {
		name, resource, path string
		body                 any
	}{
		{"clone", "vm", "/clone", v1.ResourceDefinitionCloneRequest{Name: "vm", StoragePool: "other"}},
		{"restore", "vm", "/snapshot-restore-resource/snap",
			v1.SnapshotRestore{ToResource: "vm", StorPoolRename: map[string]string{"pool": "other"}}},
		{"rollback", "web", "/snapshot-rollback/snap", nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			run(t, func(c fixture) {
				if tc.name == "restore" {
					c.Must("POST", "/v1/resource-definitions",
						v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "vm"}})
				}
				restores, _ := c.backUpDuring(tc.path, tc.body)
				c.write(tc.resource, "n1", "newer")
				for _, restore := range restores {
					c.expectUndisturbed(restore)
					c.ExpectData(tc.resource, "newer", "n1", "n2")
				}
			})
		})
	}
}

func TestNodeRepeatsNoCopy(t *testing.T) {
	run(t, func(c fixture) {
		_, sent := c.backUpDuring("/clone", v1.ResourceDefinitionCloneRequest{Name: "vm", StoragePool: "other"})
		c.write("vm", "n1", "newer")
		device, n := c.DevicePath("vm", "n1"), c.Node("n1")
		c.StopController()
		i := slices.IndexFunc(sent, func(r wire.Resource) bool { return r.Name == "vm" && r.Volumes[0].Copy != nil })
		if _, err := n.Agent().Apply(wire.Set{Base: n.Agent().SetNumber(), Resources: sent[i : i+1]}); err != nil {
			c.t.Fatal(err)
		}
		settle()
		for _, r := range n.Agent().CurrentSet().Resources {
			if r.Fingerprint == sent[i].Fingerprint {
				c.t.Error("the node has accepted the copy again")
			}
		}
		if got := n.Machine.ReadContent(device, simhost.KeyUserData); got != "newer" {
			c.t.Errorf("the clone holds %q", got)
		}
	})
}

type applyHook struct {
	link.Peer
	before func(wire.Set)
}

func (p applyHook) Apply(ctx context.Context, s wire.Set) (wire.SetResponse, error) {
	p.before(s)
	return p.Peer.Apply(ctx, s)
}

// backUpDuring runs an operation on "web", and backs up the database whenever n1 gets instructions.
func (c fixture) backUpDuring(path string, body any) (restores []func(), sent []wire.Resource) {
	for _, n := range nodes() {
		c.Node(n).Machine.MakeDir("/other")
		c.Node(n).Machine.MountFS("/other", simhost.FileSystem{Type: "xfs", CapacityBytes: 64 << 30, Reflink: true})
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "other",
			ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{model.KeyPoolBacking: "/other"}})
	}
	var isRecording atomic.Bool
	c.StopController()
	c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
		return applyHook{p, func(s wire.Set) {
			if n.Name == "n1" && len(s.Resources) > 0 && isRecording.Load() {
				restores, sent = append(restores, c.BackUpDatabase()), append(sent, s.Resources...)
			}
		}}
	}
	c.StartController()
	c.unlock()
	isRecording.Store(true)
	if status, response := c.Call("POST", webPath+path, body); status >= 400 {
		c.t.Fatalf("%s returned %d: %s", path, status, response)
	}
	time.Sleep(5 * time.Minute) // simulated time
	synctest.Wait()
	isRecording.Store(false)
	return restores, sent
}

func TestConfirmationDoesNotDisconnectAPrimary(t *testing.T) {
	for _, name := range []string{"attach", "rollback"} {
		run(t, func(c fixture) {
			c.addNode()
			restore := c.BackUpDatabase()
			user := everydayChanges()[name](c)
			settle()
			c.HoldOpen(user)
			restore()
			rcs := c.Must("POST", recoveryPath, v1.RecoveryRequest{SkipResources: []string{"web"}})
			if !strings.Contains(rcs[len(rcs)-1].Message, "still in safe mode") {
				t.Errorf("the response does not name the next step: %+v", rcs)
			}
			c.ExpectRejected("PUT", confirmPath, nil, "would be interrupted")
			c.Node(user).Disconnect()
			c.ExpectRejected("PUT", confirmPath+"?ignore_unreachable=true", nil, "would be interrupted")
			c.Node(user).AllowConnections()
			c.Must("POST", recoveryPath, nil)
			c.Must("PUT", confirmPath, nil)
			c.unlock()
			c.WriteData(user, "later")
			c.ExpectAlerts()
		})
	}
}

func TestNodeNewerThanTheBackup(t *testing.T) {
	run(t, func(c fixture) {
		restore := c.BackUpDatabase()
		c.addNode()
		c.HoldOpen(everydayChanges()["attach"](c))
		restore()
		c.ExpectRejected("PUT", confirmPath, nil, "node create n4")
		c.CreateNode("n4")
		c.Must("PUT", confirmPath, nil)
		c.unlock()
		c.WriteData("n4", "later")
		c.ExpectAlerts()
	})
}

func TestNodeReturnsAfterTheConfirmation(t *testing.T) {
	run(t, func(c fixture) {
		c.CreateSingleReplicaGroup("n2")
		c.Spawn("one", "solo")
		c.Must("POST", definitions+"solo/snapshots", v1.Snapshot{Name: "snap"})
		restore := c.BackUpDatabase()
		c.Must("POST", definitions+"solo/snapshot-rollback/snap", nil)
		c.changePassphrase("fresh")
		c.write("solo", "n2", "newer")
		want := c.state()
		c.Node("n2").Disconnect()
		restore()
		c.Must("PUT", confirmPath+"?ignore_unreachable=true", nil)
		c.Node("n2").AllowConnections()
		c.unlock()
		if c.World().Online("n2") {
			c.t.Fatal("the node has received outdated instructions")
		}
		c.Must("POST", recoveryPath, nil)
		c.expectState(want)
		c.Reboot("n2")
		c.awaitWeb()
		c.ExpectData("solo", "newer", "n2")
	})
}

func TestRestoreCompletesAMissedPassphraseChange(t *testing.T) {
	run(t, func(c fixture) {
		restore := c.BackUpDatabase()
		c.Node("n2").Disconnect()
		settle()
		c.changePassphrase("fresh")
		restore()
		c.Node("n2").AllowConnections()
		c.Must("PUT", confirmPath, nil)
		c.unlock()
		c.Reboot("n2")
		c.awaitWeb()
		master, _ := c.World().MasterKey()
		r, _ := c.World().Resources.Get("web", "n2")
		if got, err := master.Decrypt(r.Volumes[0].Key); got != "fresh" {
			c.t.Errorf("the disk on n2 has kept its old passphrase (%v)", err)
		}
	})
}

func TestRestoreKeepsTheMasterPassphrase(t *testing.T) {
	run(t, func(c fixture) {
		restore := c.BackUpDatabase()
		c.Must("PUT", "/v1/encryption/passphrase", v1.PassPhraseCreate{OldPassphrase: "hush", NewPassphrase: "fresh"})
		settle()
		restore()
		c.Must("PUT", confirmPath, nil)
		c.ExpectRejected("PATCH", "/v1/encryption/passphrase", "hush")
		c.Must("PATCH", "/v1/encryption/passphrase", "fresh")
		c.Reboot("n2")
		c.awaitWeb()
	})
}

func TestNodeAddedAfterTheConfirmationKeepsItsResources(t *testing.T) {
	run(t, func(c fixture) {
		restore := c.BackUpDatabase()
		c.addNode()
		c.DefineResource("lone", nil)
		c.Must("POST", definitions+"lone/resources/n4", clustertest.ReplicaRequest("n4", "pool"))
		c.write("lone", "n4", "only here")
		settle()
		restore()
		c.unlock()
		c.Must("PUT", confirmPath, nil)
		c.CreateNode("n4")
		settle()
		c.Must("POST", recoveryPath, v1.RecoveryRequest{})
		settle()
		c.ExpectData("lone", "only here", "n4")
	})
}

func TestRestoredRetentionNeedsAConfirmation(t *testing.T) {
	run(t, func(c fixture) {
		c.Must("POST", "/v1/schedules", map[string]any{"schedule_name": "short", "full_cron": "0 0 * * *",
			"keep_remote": 1})
		c.BackUpDatabase()()
		clustertest.ExpectWarning(c.t, c.Must("PUT", confirmPath, nil), "deletes no backups")
		_, before := c.AlertAbout("deletes no backups")
		c.Must("PUT", "/v1/schedules/short", map[string]any{"keep_remote": 30})
		if _, after := c.AlertAbout("deletes no backups"); !before || after {
			c.t.Errorf("alert before the confirmation: %t, after it: %t", before, after)
		}
	})
}

func TestTrashKeepsTheMasterPassphrase(t *testing.T) {
	run(t, func(c fixture) {
		c.Must("DELETE", webPath+"/snapshots/snap", nil)
		c.Must("DELETE", webPath, nil)
		settle()
		restore := c.BackUpDatabase()
		c.Must("PUT", "/v1/encryption/passphrase", v1.PassPhraseCreate{OldPassphrase: "hush", NewPassphrase: "fresh"})
		settle()
		restore()
		c.Must("PUT", confirmPath, nil)
		c.Must("PATCH", "/v1/encryption/passphrase", "fresh")
	})
}

// deleteVolumeWithoutN1 returns the restores of backups from before and after the deletion of a second volume.
func (c fixture) deleteVolumeWithoutN1() (before, after func()) {
	c.Must("POST", webPath+"/volume-definitions", newVolume())
	settle()
	c.PowerOff("n1")
	settle()
	before = c.BackUpDatabase()
	c.Must("DELETE", webPath+"/volume-definitions/1", nil)
	settle()
	return before, c.BackUpDatabase()
}

func newVolume() v1.VolumeDefinitionCreate {
	return v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}}
}

func TestRestoreDoesNotReviveAPartlyDeletedVolume(t *testing.T) {
	run(t, func(c fixture) {
		restore, _ := c.deleteVolumeWithoutN1()
		restore()
		c.Reboot("n1")
		c.unlock()
		c.Must("PUT", confirmPath, nil)
		settle()
		c.ExpectRejected("POST", webPath+"/volume-definitions", newVolume(), "'n1' has an orphan")
		c.Reboot("n2")
		c.awaitWeb()
		c.ExpectReads("precious", "n1", "n2")
	})
}

func TestDeletedVolumeIsNotReportedAsMissing(t *testing.T) {
	run(t, func(c fixture) {
		_, restore := c.deleteVolumeWithoutN1()
		restore()
		c.Reboot("n1")
		for _, rc := range c.Must("POST", recoveryPath, nil) {
			if strings.Contains(rc.Message, "is missing") {
				t.Errorf("false warning: %+v", rc)
			}
		}
	})
}
