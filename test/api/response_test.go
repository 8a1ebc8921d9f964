package api

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// TestReturnCodes checks the complete return code of the first entry, because the test suites of the clients
// compare all of its bits.
func TestReturnCodes(t *testing.T) {
	const (
		node, netif   = v1.MaskNode, v1.MaskNetInterface
		pool, pooldef = v1.MaskStoragePool, v1.MaskStoragePoolDefinition
		rg, vg        = v1.MaskResourceGroup, v1.MaskVolumeGroup
		rd, vd, rsc   = v1.MaskResourceDefinition, v1.MaskVolumeDefinition, v1.MaskResource
		crt, mod, del = v1.MaskCreate, v1.MaskModify, v1.MaskDelete
		port          = `,"satellite_port":3366,"satellite_encryption_type":"Plain"`
	)
	tests := []struct {
		method, path, body string
		status             int
		code               v1.Code
	}{
		{"POST", "/v1/nodes", `{"name":"aux1","type":"Auxiliary"}`, 201, node | crt | v1.Created},
		{"PUT", "/v1/nodes/aux1", `{"override_props":{"Aux/x":"1"}}`, 200, node | mod | v1.Modified},
		{"POST", "/v1/nodes/aux1/net-interfaces", `{"name":"eth1","address":"10.0.0.1"}`, 201,
			netif | crt | v1.Created},
		{"PUT", "/v1/nodes/aux1/net-interfaces/eth1", `{"address":"10.0.0.2"` + port + `}`, 200,
			netif | mod | v1.Modified},
		{"DELETE", "/v1/nodes/aux1/net-interfaces/eth1", ``, 200, netif | del | v1.Deleted},
		{"DELETE", "/v1/nodes/aux1/net-interfaces/eth1", ``, 200, netif | del | v1.WarnNotFound},
		{"DELETE", "/v1/nodes/aux1", ``, 200, node | del | v1.Deleted},
		{"DELETE", "/v1/nodes/aux1", ``, 200, node | del | v1.WarnNotFound},
		{"DELETE", "/v1/nodes/aux1/lost", ``, 200, node | del | v1.WarnNotFound},
		{"POST", "/v1/storage-pool-definitions", `{"storage_pool_name":"fast"}`, 201, pooldef | crt | v1.Created},
		{"PUT", "/v1/storage-pool-definitions/fast", `{"override_props":{"Aux/x":"1"}}`, 200,
			pooldef | mod | v1.Modified},
		{"DELETE", "/v1/storage-pool-definitions/fast", ``, 200, pooldef | del | v1.Deleted},
		{"DELETE", "/v1/storage-pool-definitions/fast", ``, 200, pooldef | del | v1.WarnNotFound},
		{"PUT", "/v1/nodes/n1/storage-pools/pool", `{"override_props":{"Aux/x":"1"}}`, 200, pool | mod | v1.Modified},
		{"POST", "/v1/resource-groups", `{"name":"rg1"}`, 201, rg | crt | v1.Created},
		{"PUT", "/v1/resource-groups/rg1", `{"description":"x"}`, 200, rg | mod | v1.Modified},
		{"POST", "/v1/resource-groups/rg1/volume-groups", `{}`, 201, vg | crt | v1.Created},
		{"PUT", "/v1/resource-groups/rg1/volume-groups/0", `{"override_props":{"Aux/x":"1"}}`, 200,
			vg | mod | v1.Modified},
		{"DELETE", "/v1/resource-groups/rg1/volume-groups/0", ``, 200, vg | del | v1.Deleted},
		{"DELETE", "/v1/resource-groups/rg1/volume-groups/0", ``, 200, vg | del | v1.WarnNotFound},
		{"DELETE", "/v1/resource-groups/rg1", ``, 200, rg | del | v1.Deleted},
		{"DELETE", "/v1/resource-groups/rg1", ``, 200, rg | del | v1.WarnNotFound},
		{"POST", "/v1/resource-definitions", `{"resource_definition":{"name":"data","resource_group_name":"grp"}}`, 201,
			rd | crt | v1.Created},
		{"POST", "/v1/resource-definitions/data/volume-definitions", `{"volume_definition":{"size_kib":65536}}`, 200,
			vd | crt | v1.Created},
		{"POST", "/v1/resource-definitions/data/resources",
			`[{"resource":{"node_name":"n1","props":{"StorPoolName":"pool"}}}]`, 201, rsc | crt | v1.Created},
		{
			"POST", "/v1/resource-definitions/data/resources",
			`[{"resource":{"node_name":"n1","props":{"StorPoolName":"pool"}}}]`, 201,
			rsc | crt | v1.InfoResourceAlreadyExists,
		},
		{"PUT", "/v1/resource-definitions/data/volume-definitions/0", `{"size_kib":65536}`, 200,
			vd | mod | v1.WarnVolumeDefinitionResizeSameSize},
		{"POST", "/v1/resource-definitions/data/autoplace", `{"select_filter":{"place_count":1}}`, 201,
			rsc | crt | v1.WarnResourceAlreadyDeployed},
		{"POST", "/v1/resource-definitions/data/autoplace", `{}`, 201, rsc | crt | v1.Created},
		{"POST", "/v1/resource-definitions/data/resources/n1/make-available", `{"diskful":false}`, 200, rsc | mod},
		{"DELETE", "/v1/resource-definitions/data/resources/n1", ``, 200, rsc | del | v1.Deleted},
		{"DELETE", "/v1/resource-definitions/data/resources/n1", ``, 200, rsc | del | v1.WarnNotFound},
		{"DELETE", "/v1/resource-definitions/data/volume-definitions/7", ``, 200, vd | del | v1.WarnNotFound},
		{"DELETE", "/v1/resource-definitions/data/volume-definitions/0", ``, 200, vd | del | v1.Deleted},
		{"DELETE", "/v1/resource-definitions/data", ``, 200, rd | del | v1.Deleted},
		{"DELETE", "/v1/resource-definitions/data", ``, 200, rd | del | v1.WarnNotFound},
		{"DELETE", "/v1/resource-definitions/data/resources/n1", ``, 200, rsc | del | v1.WarnNotFound},
		{"POST", "/v1/resource-groups/grp/spawn", `{"resource_definition_name":"sp1","volume_sizes":[65536]}`, 201,
			rd | crt | v1.Created},
		{"POST", "/v1/resource-groups/grp/spawn", `{"resource_definition_name":"sp1","volume_sizes":[65536]}`, 500,
			rg | crt | v1.FailExistsResourceDefinition},
		{"POST", "/v1/controller/properties", `{"override_props":{"Aux/x":"1"}}`, 201,
			v1.MaskControllerConfig | mod | v1.Modified},
		{"DELETE", "/v1/controller/properties/Aux/x", ``, 200, v1.MaskControllerConfig | del | v1.Modified},
		{"PUT", "/v1/key-value-store/store", `{"override_props":{"k":"1"}}`, 200,
			v1.MaskControllerConfig | mod | v1.Modified},
		{"DELETE", "/v1/key-value-store/store", ``, 200, v1.MaskControllerConfig | del | v1.Deleted},
		{"DELETE", "/v1/key-value-store/store", ``, 200, v1.MaskControllerConfig | del | v1.WarnNotFound},
		{"DELETE", "/v1/nodes/n2/storage-pools/nosuch", ``, 200, pool | del | v1.WarnNotFound},
	}
	run(t, 2, func(e *env) {
		for _, test := range tests {
			e.send(test.method, test.path, test.body).wantFirst(test.status, test.code)
		}
	})
}

// TestSecondEntryOfPropertyChanges checks what linstor-client's tests expect: the second entry describes the
// modification itself, and the response for a volume definition has exactly two entries.
func TestSecondEntryOfPropertyChanges(t *testing.T) {
	run(t, 1, func(e *env) {
		e.mustSend("POST", "/v1/resource-definitions", `{"resource_definition":{"name":"data"}}`)
		e.mustSend("POST", "/v1/resource-definitions/data/volume-definitions",
			`{"volume_definition":{"size_kib":65536}}`)
		for _, body := range []string{`{"override_props":{"Aux/x":"1"}}`, `{"override_props":{"Aux/x":"2"}}`,
			`{"delete_props":["Aux/x"]}`,
			`{"override_props":{"DrbdOptions/Net/max-buffers":"8000"}}`} {
			all := e.mustSend("PUT", "/v1/resource-definitions/data", body).entries()
			if want := v1.MaskResourceDefinition | v1.MaskModify | v1.Modified; len(all) < 2 || all[1].RetCode != want {
				t.Errorf("resource definition, %s: %+v", body, all)
			}
		}
		for _, body := range []string{`{"override_props":{"Aux/x":"1"}}`, `{"delete_props":["Aux/x"]}`,
			`{"override_props":{"DrbdOptions/Disk/on-io-error":"detach"}}`} {
			all := e.mustSend("PUT", "/v1/resource-definitions/data/volume-definitions/0", body).entries()
			if want := v1.MaskVolumeDefinition | v1.MaskModify | v1.Modified; len(all) != 2 || all[0].RetCode != want ||
				all[1].RetCode != want {
				t.Errorf("volume definition, %s: %+v", body, all)
			}
		}
	})
}

// TestPropertiesOfFreshObjects checks the properties of new objects, because linstor-client's tests count
// them.
func TestPropertiesOfFreshObjects(t *testing.T) {
	run(t, 1, func(e *env) {
		e.mustSend("POST", "/v1/resource-definitions", `{"resource_definition":{"name":"data"}}`)
		e.mustSend("POST", "/v1/resource-definitions/data/volume-definitions",
			`{"volume_definition":{"size_kib":65536}}`)
		if p := decode[v1.Node](e.mustSend("GET", "/v1/nodes/n1", "")).Props; len(p) != 2 || p["NodeUname"] != "n1" ||
			p["CurStltConnName"] != "default" {
			t.Errorf("a fresh node has %v", p)
		}
		if p := decode[v1.ResourceDefinition](e.mustSend("GET", "/v1/resource-definitions/data", "")).
			Props; len(p) != 0 {
			t.Errorf("a fresh resource definition has %v", p)
		}
		p := decode[v1.VolumeDefinition](e.mustSend("GET", "/v1/resource-definitions/data/volume-definitions/0", "")).
			Props
		if gi := p["DrbdCurrentGi"]; len(p) != 1 || !regexp.MustCompile(`^[0-9A-F]{15}[02468ACE]$`).MatchString(gi) {
			t.Errorf("a fresh volume definition has %v", p)
		}
	})
}

// TestGeneratedName checks that the first entry contains the name that was generated from an external name.
func TestGeneratedName(t *testing.T) {
	run(t, 1, func(e *env) {
		e.mustSend("POST", "/v1/resource-definitions", `{"resource_definition":{"name":"data"}}`)
		tests := []struct{ body, external string }{
			{`{"resource_definition":{"name":"","external_name":"volume with spaces/äöü"}}`, "volume with spaces/äöü"},
			{`{"resource_definition":{"external_name":"volume with spaces?äöü"}}`, "volume with spaces?äöü"},
			{`{"resource_definition":{"external_name":"data"}}`, "data"},
		}
		seen := map[string]bool{"data": true}
		for _, test := range tests {
			ref := e.mustSend("POST", "/v1/resource-definitions", test.body).wantStatus(http.StatusCreated).
				firstEntry().
				ObjRefs["RscDfn"]
			if ref == "" || seen[ref] {
				t.Errorf("%s got the name %q", test.body, ref)
			}
			seen[ref] = true
			if got := decode[v1.ResourceDefinition](e.mustSend("GET", "/v1/resource-definitions/"+ref,
				"")); got.ExternalName != test.external {
				t.Errorf("%s has the external name %q", ref, got.ExternalName)
			}
		}
		e.send("POST", "/v1/resource-definitions", tests[0].body).
			wantError(500, v1.FailExistsExternalName, tests[0].external)
		spawned := e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_external_name":"vm 100","volume_sizes":[4096],"definitions_only":true}`)
		if ref := spawned.firstEntry().ObjRefs["RscDfn"]; ref == "" {
			t.Errorf("spawning with an external name returned no name: %s", spawned.body)
		}
		if _, ok := spawned.findEntry(v1.InfoNoResourceSpawned); !ok {
			t.Errorf("the response does not say that only definitions were spawned: %s", spawned.body)
		}
	})
}

// TestSpawnedResourceAsClientsReadIt checks the fields of a spawned resource that the plugins read.
func TestSpawnedResourceAsClientsReadIt(t *testing.T) {
	run(t, 2, func(e *env) {
		before := time.Now()
		r := e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536]}`)
		for _, rc := range r.entries() {
			unexpected := rc.RetCode.IsWarning() && !strings.Contains(rc.Message, "is not replicated")
			if rc.RetCode.IsError() || unexpected || rc.CreatedAt == nil {
				t.Errorf("spawning returned %+v", rc)
			}
		}
		beforeRestart := e.replicas("data")
		for node, r := range beforeRestart {
			v := r.Volumes[0]
			if r.State == nil || r.State.InUse == nil || *r.State.InUse {
				t.Errorf("%s: state is %+v", node, r.State)
			}
			if at := time.UnixMilli(r.CreateTimestamp); at.Before(before.Add(-time.Second)) ||
				at.After(time.Now().Add(time.Second)) {
				t.Errorf("%s was created at %s", node, at)
			}
			if r.LayerObject == nil || r.LayerObject.Type != v1.LayerTypeStorage ||
				len(r.LayerObject.Storage.StorageVolumes) != 1 {
				t.Errorf("%s: layers are %+v", node, r.LayerObject)
			}
			inPool := v.ProviderKind == v1.ProviderKindFileThin && v.StoragePoolName == "pool"
			created := v.DevicePath != "" && v.State != nil && v.State.DiskState == "Created"
			hasSizes := v.UsableSizeKiB != nil && *v.UsableSizeKiB >= 65536 && v.AllocatedSizeKiB != nil
			if !inPool || !created || !hasSizes {
				t.Errorf("%s: volume is %+v", node, v)
			}
			if len(v.LayerDataList) != 1 || v.LayerDataList[0].Type != v1.LayerTypeStorage {
				t.Errorf("%s: layer data is %+v", node, v.LayerDataList)
			}
			uuid := regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
			if !uuid.MatchString(r.UUID) || !uuid.MatchString(v.UUID) {
				t.Errorf("%s: uuids are %q and %q", node, r.UUID, v.UUID)
			}
		}
		e.StopController()
		e.StartController()
		if _, err := await(e, "/v1/nodes/n1", func(n v1.Node) bool {
			return n.ConnectionStatus == "ONLINE"
		}); err != nil {
			t.Fatal(err)
		}
		for node, r := range e.replicas("data") {
			if r.UUID != beforeRestart[node].UUID || r.Volumes[0].UUID != beforeRestart[node].Volumes[0].UUID ||
				r.CreateTimestamp != beforeRestart[node].CreateTimestamp {
				t.Errorf("%s: the identity has changed from %+v to %+v", node, beforeRestart[node], r)
			}
		}
	})
}

// TestMakeAvailable checks that the device can be opened when the request returns, and that repeating the
// request changes nothing.
func TestMakeAvailable(t *testing.T) {
	run(t, 2, func(e *env) {
		e.mustSend("POST", "/v1/resource-definitions",
			`{"resource_definition":{"name":"data","resource_group_name":"grp"}}`)
		e.mustSend("POST", "/v1/resource-definitions/data/volume-definitions",
			`{"volume_definition":{"size_kib":65536}}`)
		const path = "/v1/resource-definitions/data/resources/n2"
		e.send("GET", path, "").wantStatus(http.StatusNotFound)
		e.mustSend("POST", path+"/make-available", `{"diskful":false}`).wantStatus(http.StatusOK)
		v := decode[v1.Volume](e.mustSend("GET", path+"/volumes/0", ""))
		if v.DevicePath == "" || e.Node("n2").Machine.DeviceSize(v.DevicePath) < 65536*1024 {
			t.Errorf("the volume is not available: %+v", v)
		}
		rev := e.World().Rev
		again := e.mustSend("POST", path+"/make-available", `{"diskful":true}`)
		if e.World().Rev != rev || again.firstEntry().Message != "Resource already deployed as requested" {
			t.Errorf("the repeated request returned %s", again.body)
		}
	})
}

// TestDeleteIsSynchronous checks that when a delete request returns, nothing remains in the lists or on the
// nodes.
func TestDeleteIsSynchronous(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		devices := map[string]string{}
		for node, r := range e.replicas("data") {
			devices[node] = r.Volumes[0].DevicePath
		}
		e.mustSend("DELETE", "/v1/resource-definitions/data", "")
		e.send("GET", "/v1/resource-definitions/data", "").wantStatus(http.StatusNotFound)
		if left := e.replicas("data"); len(left) != 0 {
			t.Errorf("leftover replicas: %+v", left)
		}
		for node, device := range devices {
			if size := e.Node(node).Machine.DeviceSize(device); size >= 0 {
				t.Errorf("%s still has %s", node, device)
			}
		}
		e.mustSend("POST", "/v1/resource-definitions", `{"resource_definition":{"name":"data"}}`).
			wantStatus(http.StatusCreated)
	})
}

// TestKeyValueStore checks that a single store is returned as a one-element list and exists only while it has
// keys.
func TestKeyValueStore(t *testing.T) {
	const path = "/v1/key-value-store/csi-backup-mapping"
	run(t, 1, func(e *env) {
		e.send("GET", path, "").wantStatus(http.StatusNotFound)
		e.mustSend("PUT", path, `{"override_props":{"a/b":"{\"x\":1}","c":"2"}}`)
		stores := decode[[]v1.KeyValueStore](e.mustSend("GET", path, ""))
		if len(stores) != 1 || stores[0].Name != "csi-backup-mapping" || stores[0].Props["a/b"] != `{"x":1}` {
			t.Errorf("store = %+v", stores)
		}
		e.mustSend("PUT", path, `{"delete_props":["c","nosuch"]}`)
		e.mustSend("PUT", path, `{"delete_namespaces":["a"]}`)
		e.send("GET", path, "").wantStatus(http.StatusNotFound)
		if all := decode[[]v1.KeyValueStore](e.mustSend("GET", "/v1/key-value-store", "")); len(all) != 0 {
			t.Errorf("an empty store remains: %+v", all)
		}
	})
}

// TestGroupFilterRoundTrip checks that a group's filter is returned exactly as it was sent. linstor-csi
// compares it field by field and would otherwise modify the group every time.
func TestGroupFilterRoundTrip(t *testing.T) {
	const body = `{"name":"csi","select_filter":{"place_count":3,"storage_pool_list":["z-pool","a-pool"],"replicas_on_same":["Aux/b","Aux/a"],
		"replicas_on_different":["Aux/zone","Aux/host"],"x_replicas_on_different_map":{"Aux/rack":2},"layer_stack":["DRBD","STORAGE"],
		"not_place_with_rsc_regex":"^vm","diskless_on_remaining":false,"node_name_list":[],"provider_list":[]}}`
	run(t, 1, func(e *env) {
		e.mustSend("POST", "/v1/resource-groups", body)
		f := decode[v1.ResourceGroup](e.mustSend("GET", "/v1/resource-groups/csi", "")).SelectFilter
		for _, l := range []struct{ got, want []string }{
			{f.StoragePoolList, []string{"z-pool", "a-pool"}}, {f.ReplicasOnSame, []string{"Aux/b", "Aux/a"}},
			{f.ReplicasOnDifferent, []string{"Aux/zone", "Aux/host"}}, {f.LayerStack, []string{"DRBD", "STORAGE"}},
			{f.NodeNameList, nil}, {f.ProviderList, nil},
		} {
			if !slices.Equal(l.got, l.want) {
				t.Errorf("sent %v, got %v", l.want, l.got)
			}
		}
		rulesKept := f.XReplicasOnDifferentMap["Aux/rack"] == 2 && *f.NotPlaceWithRscRegex == "^vm"
		explicitFalse := f.DisklessOnRemaining != nil && !*f.DisklessOnRemaining
		if *f.PlaceCount != 3 || !rulesKept || !explicitFalse {
			t.Errorf("filter = %+v", f)
		}
		e.mustSend("PUT", "/v1/resource-groups/csi",
			`{"select_filter":{"storage_pool_list":[],"replicas_on_same":[],"x_replicas_on_different_map":{},`+
				`"not_place_with_rsc_regex":""}}`)
		f = decode[v1.ResourceGroup](e.mustSend("GET", "/v1/resource-groups/csi", "")).SelectFilter
		if len(f.StoragePoolList)+len(f.ReplicasOnSame)+len(f.XReplicasOnDifferentMap) != 0 ||
			f.NotPlaceWithRscRegex != nil || len(f.ReplicasOnDifferent) != 2 {
			t.Errorf("after clearing: %+v", f)
		}
		e.mustSend("PUT", "/v1/resource-groups/csi",
			`{"select_filter":{"layer_stack":["luks","storage"],"provider_list":["lvm_thin"]}}`)
		f = decode[v1.ResourceGroup](e.mustSend("GET", "/v1/resource-groups/csi", "")).SelectFilter
		if !slices.Equal(f.LayerStack, []string{"LUKS", "STORAGE"}) ||
			!slices.Equal(f.ProviderList, []string{"LVM_THIN"}) {
			t.Errorf("lower-case names were returned as %v and %v", f.LayerStack, f.ProviderList)
		}
	})
}

// TestVolumeNumberIsAlwaysSet checks that volume_number is never omitted, because golinstor dereferences it
// without a nil check.
func TestVolumeNumberIsAlwaysSet(t *testing.T) {
	run(t, 2, func(e *env) {
		e.mustSend("POST", "/v1/resource-groups/grp/volume-groups", `{}`)
		e.spawn("data", 64*mib)
		for _, path := range []string{"/v1/resource-groups/grp/volume-groups",
			"/v1/resource-definitions/data/volume-definitions",
			"/v1/resource-definitions/data/resources/n1/volumes"} {
			for _, v := range decode[[]map[string]any](e.mustSend("GET", path, "")) {
				if n, ok := v["volume_number"]; !ok || n != 0.0 {
					t.Errorf("%s: volume_number is %v", path, n)
				}
			}
		}
	})
}
