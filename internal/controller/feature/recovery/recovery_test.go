package recovery_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const recoveryPath = "/v1/controller/recovery"

type fixture struct {
	*clustertest.Cluster
	t *testing.T
}

func nodes() []string { return []string{"n1", "n2", "n3"} }

// run calls test with three nodes and the encrypted resource "web", which has disks on n1 and n2, a tiebreaker on
// n3, data and a snapshot.
func run(t *testing.T, test func(c fixture)) {
	synctest.Test(t, func(t *testing.T) {
		c := fixture{clustertest.New(t), t}
		c.StartWithDRBD(3)
		defer c.Close()
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "safe", SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(2)), LayerStack: []string{"drbd", "luks", "storage"}}})
		c.Spawn("safe", "web")
		c.awaitWeb()
		c.WriteData("n1", "precious")
		c.Must("POST", "/v1/resource-definitions/web/snapshots", v1.Snapshot{Name: "snap"})
		test(c)
	})
}

func (c fixture) awaitWeb() {
	c.t.Helper()
	c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
}

func settle() { time.Sleep(20 * time.Second) } // simulated time

// loseDatabase starts an empty controller with all nodes, of which only the given nodes accept it.
func (c fixture) loseDatabase(rejoining ...string) {
	settle()
	c.LoseDatabase()
	for _, n := range nodes() {
		c.Node(n).Machine.ForgetCommands()
		if slices.Contains(rejoining, n) {
			c.Node(n).Leave()
		}
		c.CreateNode(n)
	}
}

func (c fixture) unlock() {
	c.Must("PATCH", "/v1/encryption/passphrase", "hush")
	settle()
}

func (c fixture) expectUnchangedNodes() {
	c.t.Helper()
	for _, n := range nodes() {
		if changes := c.Node(n).Machine.Changes(); len(changes) > 0 {
			c.t.Errorf("%s was changed: %v", n, changes)
		}
	}
}

// state returns the objects that a recovery must restore exactly.
func (c fixture) state() string {
	w := c.World()
	props := w.Props()["Aux/site"]
	safe, _ := w.Groups.Get("safe")
	data, err := json.MarshalIndent([]any{props, safe, w.WrappedKey(), slices.Collect(w.Definitions.All),
		slices.Collect(w.Resources.All), slices.Collect(w.Snapshots.All), slices.Collect(w.Pools.All),
		slices.Collect(w.NodeConns.All), slices.Collect(w.Targets.All)}, "", " ")
	if err != nil {
		c.t.Fatal(err)
	}
	return string(data)
}

func (c fixture) expectState(want string) {
	c.t.Helper()
	got, wanted := strings.Split(c.state(), "\n"), strings.Split(want, "\n")
	for i := range min(len(got), len(wanted)) {
		if got[i] != wanted[i] {
			c.t.Fatalf("the state differs after\n%s\ngot %s, want %s", strings.Join(got[max(0, i-20):i], "\n"),
				got[i], wanted[i])
		}
	}
}

func (c fixture) setProperty(resource, key, value string) {
	c.Call("PUT", "/v1/resource-definitions/"+resource+"?wait=5s",
		v1.ResourceDefinitionModify{OverrideProps: map[string]string{key: value}})
}

func TestRecoverChangesNothingOnTheNodes(t *testing.T) {
	run(t, func(c fixture) {
		c.Spawn("three", "data")
		c.Must("POST", "/v1/controller/properties",
			map[string]any{"override_props": map[string]string{"Aux/site": "a", "DrbdOptions/Net/timeout": "50"}})
		c.Must("PUT", "/v1/node-connections/n1/n2",
			map[string]any{"override_props": map[string]string{"DrbdOptions/Net/ping-int": "7"}})
		c.setProperty("data", "Aux/owner", "me")
		c.HoldOpen("n1")
		settle()
		want := c.state()
		c.loseDatabase(nodes()...)
		// A configured passphrase gives the new controller a master key of its own.
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "other"})
		settle()
		if alert, _ := c.AlertAbout("Node n1"); !strings.Contains(alert.Correction, "holdfast recover") {
			c.t.Errorf("alert = %+v, want the advice to recover", alert)
		}
		_, body := c.Call("POST", recoveryPath+"?dry_run=true", nil)
		var plan v1.Plan
		if json.Unmarshal(body, &plan) != nil || len(plan.Nodes) != 3 || c.World().Definitions.Len() > 0 {
			c.t.Fatalf("the dry run is incomplete or has had an effect: %s", body)
		}
		c.Must("POST", recoveryPath, nil)
		c.unlock()
		c.expectState(want)
		c.expectUnchangedNodes()
		c.ExpectAlerts()
		if rcs := c.Must("POST", recoveryPath, nil); rcs[0].Message != "There is nothing to recover." {
			c.t.Errorf("the second recovery returned %+v", rcs)
		}
		// The keys must open the volumes, too.
		c.Reboot("n2")
		c.awaitWeb()
		if got := c.Node("n2").Machine.DeviceSize(clustertest.WebLUKSDevice); got <= 0 {
			c.t.Errorf("the LUKS device on n2 has size %d", got)
		}
	})
}

func TestNodeRejoinsLater(t *testing.T) {
	run(t, func(c fixture) {
		c.CreateSingleReplicaGroup("n2")
		c.Spawn("one", "solo")
		settle()
		want := c.state()
		c.loseDatabase("n1", "n3")
		clustertest.ExpectWarning(c.t, c.Must("POST", recoveryPath, nil), "node 'n2' cannot be read")
		c.unlock()
		for _, path := range []string{"/v1/view/resources", "/v1/view/snapshots", "/v1/status", "/metrics",
			"/v1/explain/resources/web", "/v1/doctor"} {
			if status, body := c.Call("GET", path, nil); status != 200 {
				c.t.Errorf("GET %s returned %d: %s", path, status, body)
			}
		}
		c.Node("n2").Leave()
		settle()
		c.Must("POST", recoveryPath, nil)
		settle()
		c.expectState(want)
		c.expectUnchangedNodes()
		c.ExpectAlerts()
	})
}

func TestNodeWithoutRecords(t *testing.T) {
	run(t, func(c fixture) {
		c.Spawn("three", "data")
		settle()
		c.StopController()
		c.Node("n1").Stop()
		c.Node("n1").Start(c.Logger())
		c.loseDatabase(nodes()...)
		c.Must("POST", "/v1/nodes/n1/storage-pools", v1.StoragePool{StoragePoolName: "pool",
			ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{model.KeyPoolBacking: "/pool"}})
		c.Must("POST", recoveryPath, nil)
		c.unlock()
		c.expectUnchangedNodes()
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}

func TestResourceNewerThanTheBackup(t *testing.T) {
	run(t, func(c fixture) {
		settle()
		want, eng := c.state(), c.Controller().Engine()
		_, err := eng.Do(c.t.Context(), "test", func(tx *model.Tx) error {
			tx.EnterSafeMode(store.KindSafeMode, store.KeySafeMode, "a backup was restored")
			for _, n := range nodes() {
				tx.DeleteResource("web", n)
			}
			tx.DeleteSnapshot("web", "snap")
			tx.DeleteDefinition("web")
			return nil
		})
		if err != nil {
			c.t.Fatal(err)
		}
		settle()
		c.Must("POST", recoveryPath, nil)
		c.Must("PUT", "/v1/controller/comparison", nil)
		settle()
		c.expectState(want)
	})
}

func TestResizeAndSnapshotNewerThanTheBackup(t *testing.T) {
	run(t, func(c fixture) {
		settle()
		old, _ := c.World().Definitions.Get("web")
		c.Must("PUT", "/v1/resource-definitions/web/volume-definitions/0",
			map[string]any{"size_kib": 2 * old.Volumes[0].SizeKiB})
		settle()
		want := c.state()
		_, err := c.Controller().Engine().Do(c.t.Context(), "test", func(tx *model.Tx) error {
			tx.EnterSafeMode(store.KindSafeMode, store.KeySafeMode, "a backup was restored")
			tx.DeleteSnapshot("web", "snap")
			tx.PutDefinition(old)
			return nil
		})
		if err != nil {
			c.t.Fatal(err)
		}
		settle()
		for _, wantMissing := range []int{1, 0} {
			if got := cluster.Get[v1.Comparison](c, "/v1/controller/comparison").Missing; len(got) != wantMissing {
				c.t.Errorf("the comparison lists %q as missing, want %d entries", got, wantMissing)
			}
			c.Must("POST", recoveryPath, nil)
		}
		c.Must("PUT", "/v1/controller/comparison", nil)
		settle()
		c.expectState(want)
	})
}

func TestNodeTokensAreNotEnabledAgain(t *testing.T) {
	run(t, func(c fixture) {
		c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{
			OverrideProps: map[string]string{"Holdfast/NodeToken": "true"}})
		settle()
		c.loseDatabase(nodes()...)
		clustertest.ExpectWarning(c.t, c.Must("POST", recoveryPath, nil), "Node tokens are not enabled again")
		if got := c.World().Props()["Holdfast/NodeToken"]; got != "" {
			c.t.Errorf("the property was recovered as %q", got)
		}
	})
}

func TestGatewayTargetKeepsRunning(t *testing.T) {
	run(t, func(c fixture) {
		p := clustertest.NewPromoterCluster(c.Cluster)
		for _, n := range nodes() {
			p.StartPromoter(n)
			defer p.StopPromoter(n)
		}
		const target = `{"iqn":"iqn.2026-01.com.example:disk1","resource_group":"three","service_ips":["10.0.0.50/24"],
			"username":"user","password":"secret12chars","volumes":[{"number":1,"size_kib":1048576}]}`
		if status, body := c.Call("POST", "/api/v2/iscsi", json.RawMessage(target)); status != 201 {
			c.t.Fatalf("creating the target returned %d: %s", status, body)
		}
		settle()
		want := c.state()
		c.loseDatabase(nodes()...)
		c.Must("POST", recoveryPath, nil)
		settle()
		c.unlock()
		c.expectState(want)
		c.expectUnchangedNodes()
		c.ExpectAlerts()
	})
}

func TestUnknownAndMovedNodes(t *testing.T) {
	run(t, func(c fixture) {
		settle()
		c.LoseDatabase()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Leave()
			c.CreateNode(n)
		}
		c.ExpectRejected("POST", recoveryPath, nil, "node create n3")
		c.Node("n3").Address = "10.0.0.99"
		c.CreateNode("n3")
		c.ExpectRejected("POST", recoveryPath, nil, "interrupt the replication with node 'n3'")
	})
}

func TestOlderRecords(t *testing.T) {
	for _, stale := range [][]string{{"n3"}, {"n2", "n3"}} {
		run(t, func(c fixture) {
			settle()
			for _, n := range stale {
				c.Node(n).Disconnect()
			}
			c.setProperty("web", "Aux/new", "yes")
			settle()
			c.StopController()
			for _, n := range stale {
				c.Node(n).AllowConnections()
			}
			c.loseDatabase(nodes()...)
			var req v1.RecoveryRequest
			if len(stale) > 1 {
				c.ExpectRejected("POST", recoveryPath, req, "No majority", "--trust")
				req.Trust = []string{"n1"}
			}
			clustertest.ExpectWarning(c.t, c.Must("POST", recoveryPath, req), "different records of resource 'web'")
			if d, _ := c.World().Definitions.Get("web"); d.Props["Aux/new"] != "yes" {
				c.t.Errorf("the older record was recovered: %v", d.Props)
			}
		})
	}
}

func TestDeletionsAreNotResumed(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for name, request := range map[string][2]string{
		"definition": {"DELETE", "/v1/resource-definitions/data"},
		"replica":    {"DELETE", "/v1/resource-definitions/data/resources/n2"},
		"volume":     {"DELETE", "/v1/resource-definitions/data/volume-definitions/0"},
		"disk":       {"PUT", "/v1/resource-definitions/data/resources/n2/toggle-disk/diskless"},
		"snapshot":   {"DELETE", "/v1/resource-definitions/web/snapshots/snap"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c fixture) {
				c.Spawn("three", "data")
				settle()
				// The nodes receive the records of the deletion, but not its instructions.
				c.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return recordsOnly{p} }
				c.StopController()
				c.StartController()
				settle()
				c.Call(request[0], request[1]+"?wait=5s", nil)
				settle()
				c.StopController()
				c.WrapLink = nil
				c.loseDatabase(nodes()...)
				clustertest.ExpectWarning(c.t, c.Must("POST", recoveryPath, nil), "are not resumed")
				c.unlock()
				c.expectUnchangedNodes()
				c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
			})
		})
	}
}

type recordsOnly struct{ link.Peer }

func (p recordsOnly) Apply(ctx context.Context, s wire.Set) (wire.SetResponse, error) {
	if !s.Full {
		s.Resources = nil
	}
	return p.Peer.Apply(ctx, s)
}

func TestResourceDeletedWhileNodeWasOffline(t *testing.T) {
	run(t, func(c fixture) {
		c.Spawn("three", "data")
		settle()
		c.Node("n3").Disconnect()
		c.Call("DELETE", "/v1/resource-definitions/data?wait=5s", nil)
		settle()
		c.StopController()
		c.Node("n3").AllowConnections()
		c.loseDatabase(nodes()...)
		c.ExpectRejected("POST", recoveryPath, nil, "resource 'data'", "--skip-resources")
		c.Must("POST", recoveryPath, v1.RecoveryRequest{SkipResources: []string{"data"}})
		settle()
		c.expectUnchangedNodes()
		if got := cluster.Get[[]v1.Orphan](c, "/v1/view/orphans"); len(got) != 1 || got[0].ResourceName != "data" {
			c.t.Errorf("orphans = %+v, want data", got)
		}
		c.ExpectRejected("POST", "/v1/nodes/n3/storage-pools/pool/orphans/data/import", nil, "drbdsetup down data")
	})
}

// liar changes the records that a node returns.
type liar struct {
	link.Peer
	forge func(map[string]wire.Record)
}

func (p liar) Inventory(ctx context.Context, req wire.InventoryRequest) (wire.Inventory, error) {
	in, err := p.Peer.Inventory(ctx, req)
	p.forge(in.Records.Items)
	return in, err
}

func TestLyingNode(t *testing.T) {
	forged := func(r wire.Record, pairs ...string) wire.Record {
		return wire.Record{Revision: 1 << 60, Data: []byte(strings.NewReplacer(pairs...).Replace(string(r.Data)))}
	}
	run(t, func(c fixture) {
		settle()
		want := c.state()
		var lie func(map[string]wire.Record)
		c.StopController()
		c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
			if n.Name != "n3" {
				return p
			}
			return liar{p, func(r map[string]wire.Record) { lie(r) }}
		}
		c.loseDatabase(nodes()...)
		for _, tc := range []struct {
			from, to string
			replace  []string
			want     string
		}{
			{"WEB", "WEB", []string{`"SizeKiB":1048576`, `"SizeKiB":4096`}, "newest record of resource 'web'"},
			{"WEB", "EVIL", []string{`"web"`, `"evil"`}, "node 'n1' has not supplied a record"},
			{"WEB", "WEB", []string{`"place_count":2`, `"place_count":1`}, "resource group 'safe'"},
			{"WEB", "WEB", []string{`"Definition":"web"`, `"Definition":"db"`}, "belongs to another resource"},
			{"WEB", "WEB", []string{`"DRBD":{"NodeID"`, `"X":{"NodeID"`}, "do not match the layers"},
			{wire.NodeRecord, wire.NodeRecord, []string{"io-error", "disabled"}, "the controller's properties"},
			{wire.NodeRecord, wire.NodeRecord, []string{`"Node":"n3"`, `"Node":"n1"`}, "storage pool is invalid"},
			{wire.NodeRecord, wire.NodeRecord, []string{`"n3"`, `"n1"`}, "they belong to node"},
			{"WEB", "WEB", []string{"{", "["}, "cannot be used"},
		} {
			lie = func(r map[string]wire.Record) { r[tc.to] = forged(r[tc.from], tc.replace...) }
			c.ExpectRejected("POST", recoveryPath, nil, tc.want)
		}
		lie = func(r map[string]wire.Record) { r["WEB"] = forged(r["WEB"], `"SizeKiB":1048576`, `"SizeKiB":4096`) }
		c.Must("POST", recoveryPath, v1.RecoveryRequest{Trust: []string{"n1", "n2"}})
		c.unlock()
		c.expectState(want)
	})
}

// TestSettingsOfOneNodeNeedTrust uses genuine records, which a node could just as well have invented.
func TestSettingsOfOneNodeNeedTrust(t *testing.T) {
	run(t, func(c fixture) {
		c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{
			OverrideProps: map[string]string{"Holdfast/NodeToken": "false"}})
		c.Must("PUT", "/v1/nodes/n3", map[string]any{"override_props": map[string]string{"Holdfast/NodeToken": "true"}})
		c.Must("POST", "/v1/resource-groups/DfltRscGrp/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: "own",
			VolumeSizes: []int64{4096}, SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(1)),
				NodeNameList: []string{"n3"}, LayerStack: []string{"storage"}}})
		c.loseDatabase(nodes()...)
		c.Must("POST", recoveryPath, nil)
		if n := cluster.Get[v1.Node](c, "/v1/nodes/n3"); n.Props["Holdfast/NodeToken"] != "" {
			c.t.Errorf("the node has granted itself a token: %v", n.Props)
		}
		c.unlock()
		c.Must("PUT", "/v1/resource-groups/DfltRscGrp", v1.ResourceGroupModify{
			OverrideProps: map[string]string{"FileSystem/Type": "xfs"}})
		c.setProperty("own", "StorDriver/LvcreateOptions", "--stripes 2")
		c.loseDatabase(nodes()...)
		c.ExpectRejected("POST", recoveryPath, nil, "FileSystem/Type=xfs")
		c.ExpectRejected("POST", recoveryPath, nil, "--stripes 2")
		c.Must("POST", recoveryPath, v1.RecoveryRequest{Trust: []string{"n3"}})
	})
}

func TestNodesStoreOnlyTheirOwnKeys(t *testing.T) {
	run(t, func(c fixture) {
		settle()
		w := c.World()
		for _, n := range nodes() {
			records, _ := c.Node(n).Agent().Records()
			data := records.Items["WEB"].Data
			for r := range w.Resources.Under("web") {
				if key := r.Volumes[0].Key; key != "" && bytes.Contains(data, []byte(key)) != (r.Node == n) {
					c.t.Errorf("the record on %s is wrong about the key of %s", n, r.Node)
				}
			}
			if bytes.Contains(data, []byte(w.WrappedKey().Key)) != (n != "n3") {
				c.t.Errorf("the record on %s is wrong about the master key", n)
			}
		}
	})
}

func TestMasterKeyInUseIsKept(t *testing.T) {
	run(t, func(c fixture) {
		c.loseDatabase(nodes()...)
		c.CreateS3Remote()
		c.ExpectRejected("POST", recoveryPath, nil, "master key cannot be recovered")
	})
}

// The CSI driver creates its remotes as soon as the empty controller runs.
func TestManagedRemoteDoesNotBlockTheMasterKey(t *testing.T) {
	run(t, func(c fixture) {
		c.loseDatabase(nodes()...)
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("POST", "/v1/remotes/s3", v1.S3Remote{RemoteName: "far", Endpoint: "http://s3", Bucket: "b",
			Region: "r", AccessKey: "a", SecretKey: "s", Managed: true})
		c.Must("POST", recoveryPath, nil)
		if w := c.World(); w.Remotes.Len() > 0 || w.Controller().KeyRecoveredFrom == "" {
			t.Error("the master key was not recovered, or a remote with undecryptable keys remains")
		}
	})
}

func TestImportOrphan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fixture{clustertest.WithoutDRBD(t), t}
		defer c.Close()
		c.Spawn("grp", "db")
		if err := c.Node("n1").Machine.WriteContent(c.DevicePath("db", "n1"), simhost.KeyUserData, "rows"); err != nil {
			t.Fatal(err)
		}
		if err := c.Node("n1").Machine.AddForeignFile("/pool/raw_00003.img", 'f', 8<<20); err != nil {
			t.Fatal(err)
		}
		c.loseDatabase(nodes()...)
		c.Must("POST", recoveryPath, v1.RecoveryRequest{SkipResources: []string{"db"}})
		settle()
		const path = "/v1/nodes/%s/storage-pools/pool/orphans/%s/import"
		c.ExpectRejected("POST", fmt.Sprintf(path, "n1", "none"), nil, "no orphan with that name")
		if _, page := c.Call("GET", "/storage", nil); !bytes.Contains(page, []byte("orphan=raw")) {
			t.Errorf("the web UI does not list the orphan:\n%s", page)
		}
		c.Must("POST", fmt.Sprintf(path, "n1", "db"), nil)
		c.Must("POST", fmt.Sprintf(path, "n1", "raw"), nil)
		c.ExpectData("db", "rows", "n1")
		c.ExpectRejected("POST", fmt.Sprintf(path, "n2", "db"), nil, "has a resource with that name")
		got := cluster.Get[[]v1.Orphan](c, "/v1/view/orphans")
		want := []v1.Orphan{{NodeName: "n2", StoragePoolName: "pool", ResourceName: "db", SizeKiB: 1 << 20,
			Tagged: true}}
		if !slices.Equal(got, want) {
			t.Errorf("orphans = %+v, want %+v", got, want)
		}
		if st, _ := c.World().ResourceStatus.Get("raw", "n1"); st.Progress != model.ProgressReady {
			t.Errorf("the untagged orphan is not ready: %+v", st)
		}
	})
}

// A node can hang if the activity log of a running volume is resized.
func TestRecoverDropsTheDefaultsOfTheNewCluster(t *testing.T) {
	run(t, func(c fixture) {
		const key = "DrbdOptions/Disk/al-extents"
		c.Must("POST", "/v1/controller/properties", map[string]any{"delete_props": []string{key}})
		c.HoldOpen("n1")
		c.loseDatabase(nodes()...)
		settle()
		if c.World().Props()[key] == "" {
			c.t.Fatal("the new cluster has no default")
		}
		c.Must("POST", recoveryPath, nil)
		c.unlock()
		c.expectUnchangedNodes()
	})
}
