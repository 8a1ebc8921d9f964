package api

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// runReplicated runs a test on three hosts with DRBD and LUKS. Resource db has two diskful replicas and a
// tiebreaker, and resource sec has two encrypted replicas.
func runReplicated(t *testing.T, test func(e *env)) {
	t.Helper()
	run(t, 3, func(e *env) {
		e.mustSend("POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`)
		for name, layers := range map[string]string{"db": `["DRBD","STORAGE"]`, "sec": `["DRBD","LUKS","STORAGE"]`} {
			e.mustSend("POST", "/v1/resource-groups/grp/spawn",
				`{"resource_definition_name":"`+name+
					`","volume_sizes":[65536],"select_filter":{"place_count":2,"layer_stack":`+layers+`}}`)
		}
		time.Sleep(30 * time.Second) // simulated time
		synctest.Wait()
		test(e)
	}, func(e *env) { e.Network = simhost.NewNetwork() })
}

// TestReplicatedBodies checks that responses about a replicated volume match the specification, have the
// fields that clients read, and reflect the DRBD state.
func TestReplicatedBodies(t *testing.T) {
	runReplicated(t, func(e *env) {
		for _, path := range []string{"/v1/view/resources", "/v1/resource-definitions",
			"/v1/resource-definitions?with_volume_definitions=true",
			"/v1/resource-definitions/sec", "/v1/resource-definitions/db/volume-definitions",
			"/v1/resource-definitions/db/volume-definitions/0",
			"/v1/resource-definitions/sec/resources", "/v1/resource-definitions/db/resources/n1/volumes/0",
			"/v1/resource-definitions/db/resource-connections", "/v1/nodes", "/v1/view/storage-pools",
			"/v1/node-connections",
			"/v1/resource-definitions/db/drbd-proxy/properties/info", "/v1/encryption/passphrase"} {
			e.mustSend("GET", path, "")
		}
		replicas := decode[[]v1.ResourceWithVolumes](e.mustSend("GET", "/v1/view/resources?resources=DB", ""))
		if len(replicas) != 3 {
			t.Fatalf("got %d replicas, want 3", len(replicas))
		}
		ids := map[int32]bool{}
		tiebreakers := 0
		for _, r := range replicas {
			d := r.LayerObject.DRBD
			ids[d.NodeID] = true
			if slices.Contains(r.Flags, "TIE_BREAKER") {
				tiebreakers++
				if r.Volumes[0].State.DiskState != "Diskless" || !slices.Contains(r.Flags, "DRBD_DISKLESS") {
					t.Errorf("tiebreaker: %+v %+v", r.Flags, r.Volumes[0].State)
				}
			} else if r.Volumes[0].State.DiskState != "UpToDate" || d.PromotionScore == 0 ||
				d.DRBDVolumes[0].BackingDevice == "" {
				t.Errorf("replica on %s: %+v %+v", r.NodeName, r.Volumes[0].State, d)
			}
			mayPromote := d.MayPromote != nil && *d.MayPromote
			unused := r.State != nil && r.State.InUse != nil && !*r.State.InUse
			configured := len(d.TCPPorts) == 1 && len(d.Connections) == 2
			if !configured || !mayPromote || !unused {
				t.Errorf("DRBD on %s: %+v", r.NodeName, d)
			}
			for peer, c := range d.Connections {
				if !c.Connected || c.Message != "Connected" {
					t.Errorf("connection of %s to %s: %+v", r.NodeName, peer, c)
				}
			}
		}
		if len(ids) != 3 || tiebreakers != 1 {
			t.Errorf("node ids %v, %d tiebreakers", ids, tiebreakers)
		}
		if got := decode[v1.ResourceDefinitionSyncStatus](e.mustSend("GET", "/v1/resource-definitions/db/sync-status",
			"")); !got.SyncedOnAll {
			t.Error("db is not in sync")
		}
		vols := decode[[]v1.Volume](e.mustSend("GET", "/v1/resource-definitions/sec/resources/n1/volumes", ""))
		var layers []v1.LayerType
		for _, l := range vols[0].LayerDataList {
			layers = append(layers, l.Type)
		}
		if vols[0].ProviderKind != v1.ProviderKindDiskless &&
			!slices.Equal(layers, []v1.LayerType{"DRBD", "LUKS", "STORAGE"}) {
			t.Errorf("layers of the encrypted volume: %v", layers)
		}
	})
}

// TestResourceConnection checks that a resource connection is returned as a single object, including its
// paths and proxy settings.
func TestResourceConnection(t *testing.T) {
	runReplicated(t, func(e *env) {
		const path = "/v1/resource-definitions/db/resource-connections/n1/n2"
		const proxy = "/v1/resource-definitions/db/drbd-proxy"
		e.mustSend("PUT", path,
			`{"override_props":{"DrbdOptions/Net/ping-int":"5","Paths/p/n1":"default","Paths/p/n2":"default"}}`)
		for _, node := range []string{"n1", "n2"} {
			e.Node(node).DRBD.InstallProxy()
			e.mustSend("PUT", "/v1/nodes/"+node+"/reconnect", "")
		}
		time.Sleep(30 * time.Second) // simulated time
		e.mustSend("POST", proxy+"/enable/n1/n2", "")
		c := decode[v1.ResourceConnection](e.mustSend("GET", path, ""))
		nodesOK := c.NodeA == "n1" && c.NodeB == "n2"
		if !nodesOK || c.Props["Paths/p/n2"] != "default" || !slices.Equal(c.Flags, []string{"LOCAL_DRBD_PROXY"}) {
			t.Errorf("%+v", c)
		}
		for body, code := range map[string]v1.Code{
			`{"override_props":{"Paths/p/n1":"nowhere"}}`:            v1.FailNotFoundNetInterface,
			`{"override_props":{"Paths/p/n3":"default"}}`:            v1.FailInvalidProp,
			`{"override_props":{"DrbdOptions/Net/ping-int":"1000"}}`: v1.FailInvalidProp,
		} {
			if r := e.send("PUT", path, body); r.firstEntry().RetCode.Number() != code.Number() {
				t.Errorf("%s returned %s", r.request, r.body)
			}
		}
		if r := e.send("PUT", proxy, `{"compression_type":"zip"}`); r.firstEntry().
			RetCode.Number() != v1.FailInvalidDRBDProxyCompressionType.Number() {
			t.Errorf("%s returned %s", r.request, r.body)
		}
		e.mustSend("PUT", proxy,
			`{"compression_type":"zstd","compression_props":{"DrbdOptions/ProxyCompression/level":"5"}}`)
		e.mustSend("PUT", proxy, `{"compression_type":"lz4"}`)
		props := decode[v1.ResourceDefinition](e.mustSend("GET", "/v1/resource-definitions/db", "")).Props
		if props["DrbdProxy/CompressionType"] != "lz4" || props["DrbdOptions/ProxyCompression/level"] != "" {
			t.Errorf("properties after changing the compression = %v", props)
		}
		e.mustSend("POST", proxy+"/disable/n1/n2", "")
		e.mustSend("PUT", path, `{"delete_props":["DrbdOptions/Net/ping-int"],"delete_namespaces":["Paths/p"]}`)
		if c := decode[v1.ResourceConnection](e.mustSend("GET", path, "")); len(c.Props)+len(c.Flags) != 0 {
			t.Errorf("properties or flags remain: %+v", c)
		}
	})
}
