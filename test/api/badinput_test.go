package api

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// badInput is a request that must be rejected with an actionable error and must not change any state.
type badInput struct {
	name, method, path, body string
	status                   int
	code                     v1.Code
	wantErr                  []string
}

func expectRejected(e *env, tests []badInput) {
	e.t.Helper()
	for _, test := range tests {
		before := e.World().Rev
		r := e.send(test.method, test.path, test.body)
		r.request = test.name + ": " + r.request[:min(len(r.request), 200)]
		r.wantError(test.status, test.code, test.wantErr...)
		if after := e.World().Rev; after != before {
			e.t.Errorf("%s changed the state although it was rejected", r.request)
		}
	}
	e.mustSend("GET", "/health", "")
}

func TestBadJSONIsRejected(t *testing.T) {
	const rd, parseError = "/v1/resource-definitions", v1.APICallParseError
	runWithResource(t, func(e *env) {
		expectRejected(e, []badInput{
			{"invalid JSON", "POST", rd, `{`, 400, parseError, []string{"not valid JSON"}},
			{"no body", "POST", rd, ``, 400, parseError, []string{"no body"}},
			{"two documents", "POST", rd, `{}{}`, 400, parseError, []string{"data after the first JSON document"}},
			{"unknown field", "POST", rd, `{"resource_definition":{"nome":"x"}}`, 400, parseError, []string{"nome"}},
			{"unknown top-level field", "POST", rd, `{"resource_dfn":{}}`, 400, parseError, []string{"resource_dfn"}},
			{"list for a string", "POST", rd, `{"resource_definition":{"name":["x"]}}`, 400, parseError,
				[]string{"resource_definition.name", "array"}},
			{"string for a boolean", "POST", "/v1/resource-definitions/data/resources/n2/make-available",
				`{"diskful":"perhaps"}`, 400, parseError, []string{"diskful"}},
			{"boolean for a size", "PUT", "/v1/resource-definitions/data/volume-definitions/0", `{"size_kib":true}`,
				400, parseError, []string{"size_kib"}},
			{"fractional size as a string", "PUT", "/v1/resource-definitions/data/volume-definitions/0",
				`{"size_kib":"1.5"}`, 400, parseError, []string{"size_kib"}},
			{"list for an object", "POST", rd, `[]`, 400, parseError, []string{"body", "array"}},
			{"object for a list", "POST", "/v1/resource-definitions/data/resources", `{}`, 400, parseError,
				[]string{"body", "object"}},
			{"non-numeric place count", "POST", "/v1/resource-groups",
				`{"name":"rg","select_filter":{"place_count":"two"}}`, 400, parseError, []string{"place_count"}},
			{"fractional place count", "POST", "/v1/resource-groups",
				`{"name":"rg","select_filter":{"place_count":1.5}}`, 400, parseError, []string{"place_count"}},
			{"non-numeric size", "POST", "/v1/resource-definitions/data/volume-definitions",
				`{"volume_definition":{"size_kib":"10G"}}`, 400, parseError, []string{"size_kib"}},
			{"fractional size", "POST", "/v1/resource-definitions/data/volume-definitions",
				`{"volume_definition":{"size_kib":1.5}}`, 400, parseError, []string{"size_kib"}},
			{"number too large", "POST", "/v1/resource-definitions/data/volume-definitions",
				`{"volume_definition":{"size_kib":99999999999999999999}}`, 400, parseError, []string{"size_kib"}},
			{"property not a string", "PUT", "/v1/nodes/n1", `{"override_props":{"Aux/x":{}}}`, 400, parseError,
				[]string{"override_props"}},
			{"no object", "POST", rd, `{}`, 500, v1.FailInvalidRequest, []string{"resource_definition"}},
			{"null object", "POST", rd, `null`, 500, v1.FailInvalidRequest, []string{"resource_definition"}},
			{"no volume definition", "POST", "/v1/resource-definitions/data/volume-definitions", `{}`, 500,
				v1.FailInvalidRequest, []string{"volume_definition"}},
			{"no resource", "POST", "/v1/resource-definitions/data/resources", `[]`, 500, v1.FailInvalidRequest,
				[]string{"empty"}},
			{"resource without a node", "POST", "/v1/resource-definitions/data/resources", `[{}]`, 500,
				v1.FailInvalidNodeName, []string{"node_name"}},
			{"invalid wait duration", "POST", rd + "?wait=soon", `{"resource_definition":{"name":"x1"}}`, 400,
				v1.FailInvalidRequest, []string{"wait", "soon"}},
			{"negative wait duration", "POST", rd + "?wait=-1s", `{"resource_definition":{"name":"x1"}}`, 400,
				v1.FailInvalidRequest, []string{"wait", "-1s"}},
			{"bad volume number", "GET", "/v1/resource-definitions/data/volume-definitions/first", ``, 500,
				v1.FailInvalidVolumeNumber, []string{"first"}},
			{"bad time", "GET", "/v1/error-reports?since=yesterday", ``, 400, v1.FailInvalidRequest,
				[]string{"since", "yesterday"}},
		})
	})
}

// TestScalarsAreAcceptedInEitherForm checks that the field's type, not the JSON quoting, determines whether a
// value is a number, a boolean or a string. Perl and Python clients send either form.
func TestScalarsAreAcceptedInEitherForm(t *testing.T) {
	runWithResource(t, func(e *env) {
		e.mustSend("POST", "/v1/resource-groups",
			`{"name":"rg","select_filter":{"place_count":"1","layer_stack":["storage"],`+
				`"diskless_on_remaining":"False","x_replicas_on_different_map":{"Aux/site":"2"}}}`)
		e.mustSend("POST", "/v1/resource-groups/rg/spawn",
			`{"resource_definition_name":"vm","volume_sizes":["8192"],"definitions_only":0,`+
				`"resource_definition_props":{"Aux/pm/vmid":101,"Aux/shared":true}}`)
		e.mustSend("PUT", "/v1/resource-definitions/vm/volume-definitions/0", `{"size_kib":"102400.0"}`)
		rd, _ := e.World().Definitions.Get("vm")
		if got := rd.Props["Aux/pm/vmid"] + " " + rd.Props["Aux/shared"]; got != "101 true" {
			t.Errorf("properties = %q", got)
		}
		if got := rd.Volumes[0].SizeKiB; got != 102400 {
			t.Errorf("the volume has %d KiB", got)
		}
		e.mustSend("PUT", "/v1/resource-definitions/vm/volume-definitions/0", `{"size_kib":204800.0}`)
		e.mustSend("POST", "/v1/resource-definitions/vm/resources/n2/make-available", `{"diskful":"true"}`)
	})
}

// TestKeyValueStoreKeysAreNormalized checks that keys are normalized, because the Python library writes them
// with a leading slash and reads them without it.
func TestKeyValueStoreKeysAreNormalized(t *testing.T) {
	runWithResource(t, func(e *env) {
		const store = "/v1/key-value-store/store"
		e.mustSend("PUT", store, `{"override_props":{"/ns1/one":"1","ns1//two/":"2","/ns2/one":"3"}}`)
		want := map[string]string{"ns1/one": "1", "ns1/two": "2", "ns2/one": "3"}
		if k, _ := e.World().KeyValueStores.Get("store"); !maps.Equal(k.Props, want) {
			t.Errorf("the store has %v", k.Props)
		}
		e.mustSend("PUT", store,
			`{"delete_props":["/ns2/one"],"delete_namespaces":["/ns1/"],"override_props":{"/x":"4"}}`)
		if k, _ := e.World().KeyValueStores.Get("store"); !maps.Equal(k.Props, map[string]string{"x": "4"}) {
			t.Errorf("after deletions the store has %v", k.Props)
		}
	})
}

// runWithResource runs a test on two nodes with an unreplicated 64 MiB resource "data".
func runWithResource(t *testing.T, test func(e *env)) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		synctest.Wait()
		test(e)
	})
}

func TestBadNamesAreRejected(t *testing.T) {
	objects := []struct {
		kind, method, path, body string
		code                     v1.Code
		maxLen                   int
	}{
		{"node", "POST", "/v1/nodes", `{"name":%q,"type":"Auxiliary"}`, v1.FailInvalidNodeName, 255},
		{"interface", "POST", "/v1/nodes/n1/net-interfaces", `{"name":%q,"address":"10.0.0.1"}`,
			v1.FailInvalidNetName, 32},
		{"pool", "POST", "/v1/nodes/n1/storage-pools", `{"storage_pool_name":%q,"provider_kind":"DISKLESS"}`,
			v1.FailInvalidStoragePoolName, 48},
		{"pool definition", "POST", "/v1/storage-pool-definitions", `{"storage_pool_name":%q}`,
			v1.FailInvalidStoragePoolName, 48},
		{"resource group", "POST", "/v1/resource-groups", `{"name":%q}`, v1.FailInvalidResourceGroupName, 48},
		{"resource definition", "POST", "/v1/resource-definitions", `{"resource_definition":{"name":%q}}`,
			v1.FailInvalidResourceName, 48},
		{"spawned resource", "POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":%q,"volume_sizes":[65536]}`, v1.FailInvalidResourceName, 48},
	}
	runWithResource(t, func(e *env) {
		for _, o := range objects {
			var tests []badInput
			for i, n := range []string{"", "a", "-a", "a b", "a/b", "ä-ö", "$(reboot)", "a;rm", "..", "a\nb",
				strings.Repeat("a", o.maxLen+1), strings.Repeat("a", 1<<16)} {
				if o.kind == "interface" && n == "" {
					continue // the first interface has a default name
				}
				tests = append(tests, badInput{fmt.Sprintf("%s %d", o.kind, i), o.method, o.path,
					fmt.Sprintf(o.body, n), 500, o.code, nil})
			}
			expectRejected(e, tests)
		}
		expectRejected(e, []badInput{
			{"reserved name all", "POST", "/v1/resource-definitions", `{"resource_definition":{"name":"All"}}`, 500,
				v1.FailInvalidResourceName, []string{"all"}},
			{"key-value store", "PUT", "/v1/key-value-store/a%20b", `{"override_props":{"k":"v"}}`, 500,
				v1.FailInvalidKVSName, []string{"a b"}},
			{
				"shared space", "POST", "/v1/nodes/n1/storage-pools",
				`{"storage_pool_name":"other","provider_kind":"FILE","props":{"StorDriver/StorPoolName":"/pool2"},` +
					`"shared_space":"a b"}`, 500, v1.FailInvalidFreeSpaceMgrName, []string{"a b"},
			},
			{"invalid UTF-8", "POST", "/v1/resource-definitions", "{\"resource_definition\":{\"name\":\"a\xff\"}}", 500,
				v1.FailInvalidResourceName, nil},
		})
		// A name of the maximum length is accepted and works down to the storage.
		long := strings.Repeat("r", 48)
		e.spawn(long, 4*mib)
		e.mustSend("DELETE", "/v1/resource-definitions/"+long, "")
	})
}

func TestBadNodesAreRejected(t *testing.T) {
	const nodes = "/v1/nodes"
	nodeWithInterface := func(fields string) string {
		return `{"name":"n9","type":"satellite","net_interfaces":[{"name":"default"` + fields + `}]}`
	}
	runWithResource(t, func(e *env) {
		e.mustSend("POST", nodes, `{"name":"ctl","type":"Controller"}`)
		expectRejected(e, []badInput{
			{"unknown type", "POST", nodes, `{"name":"n9","type":"Satelite"}`, 500, v1.FailInvalidNodeType,
				[]string{"type", "Satelite"}},
			{"unsupported type", "POST", nodes, `{"name":"n9","type":"Ebs_Target"}`, 500, v1.FailInvalidNodeType,
				[]string{"type", "Ebs_Target"}},
			{"duplicate", "POST", nodes, nodeBody("N1"), 500, v1.FailExistsNode, []string{"n1"}},
			{"no interface", "POST", nodes, `{"name":"n9","type":"satellite"}`, 500,
				v1.FailNoSatelliteConnectionDefined, []string{"n9", "net_interfaces"}},
			{"no port", "POST", nodes, nodeWithInterface(`,"address":"10.0.0.1"`), 500,
				v1.FailNoSatelliteConnectionDefined, []string{"n9", "satellite_port"}},
			{"no address", "POST", nodes, nodeWithInterface(`,"satellite_port":3366`), 500, v1.FailInvalidNetAddr,
				[]string{"address"}},
			{"bad address", "POST", nodes, nodeWithInterface(`,"address":"10.0.0","satellite_port":3366`), 500,
				v1.FailInvalidNetAddr, []string{"10.0.0"}},
			{"address of another node", "POST", nodes, nodeBodyWithAddress("n9", nodeAddress("n1")), 500,
				v1.FailExistsNode,
				[]string{"n1", "10."}},
			{"bad port", "POST", nodes, nodeWithInterface(`,"address":"10.0.0.1","satellite_port":70000`), 500,
				v1.FailInvalidNetPort, []string{"satellite_port", "70000"}},
			{"negative port", "POST", nodes, nodeWithInterface(`,"address":"10.0.0.1","satellite_port":-1`), 500,
				v1.FailInvalidNetPort, []string{"satellite_port", "-1"}},
			{
				"bad encryption", "POST", nodes,
				nodeWithInterface(`,"address":"10.0.0.1","satellite_port":3366,"satellite_encryption_type":"rot13"`),
				500, v1.FailInvalidEncryptType, []string{"satellite_encryption_type", "rot13"},
			},
			{"duplicate interface", "POST", nodes + "/n1/net-interfaces", `{"name":"DEFAULT","address":"10.0.0.1"}`,
				500, v1.FailExistsNetInterface, []string{"default"}},
			{"interface of a missing node", "POST", nodes + "/n9/net-interfaces",
				`{"name":"eth0","address":"10.0.0.1"}`, 404, v1.FailNotFoundNode, []string{"n9"}},
			{
				"active without a port", "POST", nodes + "/n1/net-interfaces",
				`{"name":"eth9","address":"10.0.0.1","is_active":true}`, 500, v1.FailInvalidNetPort,
				[]string{"eth9", "is_active"},
			},
			{"missing node", "PUT", nodes + "/n9", `{}`, 404, v1.FailNotFoundNode, []string{"n9"}},
			{"unknown property", "PUT", nodes + "/n1", `{"override_props":{"Nosuch/key":"x"}}`, 500, v1.FailInvalidProp,
				[]string{"Nosuch/key"}},
			{"bad property value", "PUT", nodes + "/n1", `{"override_props":{"AutoplaceTarget":"perhaps"}}`, 500,
				v1.FailInvalidProp, []string{"AutoplaceTarget"}},
			{"one bad property of two", "PUT", nodes + "/n1", `{"override_props":{"Aux/good":"1","Nosuch/key":"x"}}`,
				500, v1.FailInvalidProp, []string{"Nosuch/key"}},
			{"property key too long", "PUT", nodes + "/n1",
				`{"override_props":{"Aux/` + strings.Repeat("k", 300) + `":"x"}}`, 500, v1.FailInvalidProp, nil},
			{"missing interface in PrefNic", "PUT", nodes + "/n1", `{"override_props":{"PrefNic":"eth7"}}`, 500,
				v1.FailInvalidProp, []string{"eth7"}},
			{"delete with resources", "DELETE", nodes + "/n1", ``, 500, v1.FailExistsVolume, []string{"n1", "data"}},
			{"declare an online node lost", "DELETE", nodes + "/n1/lost", ``, 500, v1.FailExistsNodeConnection,
				[]string{"n1"}},
			{"restore a healthy node", "PUT", nodes + "/n1/restore", ``, 500, v1.FailInvalidRequest, []string{"n1"}},
			{"evacuate to a missing node", "PUT", nodes + "/n1/evacuate", `{"target":["n9"]}`, 404, v1.FailNotFoundNode,
				[]string{"n9"}},
			{"reconnect a missing node", "PUT", nodes + "/n9/reconnect", ``, 404, v1.FailNotFoundNode, []string{"n9"}},
			{
				"pool without a satellite", "POST", nodes + "/ctl/storage-pools",
				`{"storage_pool_name":"other","provider_kind":"FILE","props":{"StorDriver/StorPoolName":"/x"}}`, 500,
				v1.FailInvalidNodeType, []string{"ctl", "CONTROLLER"},
			},
			{"resource without a satellite", "POST", "/v1/resource-definitions/data/resources/ctl", `{}`, 500,
				v1.FailInvalidNodeType, []string{"ctl", "CONTROLLER"}},
		})
	})
}

func TestBadPoolsAreRejected(t *testing.T) {
	const path = "/v1/nodes/n1/storage-pools"
	poolBody := func(kind, backing string) string {
		return fmt.Sprintf(`{"storage_pool_name":"other","provider_kind":%q,"props":{"StorDriver/StorPoolName":%q}}`,
			kind, backing)
	}
	runWithResource(t, func(e *env) {
		expectRejected(e, []badInput{
			{"missing node", "POST", "/v1/nodes/n9/storage-pools", poolBody("FILE", "/x"), 404, v1.FailNotFoundNode,
				[]string{"n9"}},
			{"unknown kind", "POST", path, poolBody("LVMM", "/x"), 500, v1.FailInvalidStorageDriver,
				[]string{"provider_kind", "LVMM"}},
			{"no kind", "POST", path, `{"storage_pool_name":"other"}`, 500, v1.FailInvalidStorageDriver,
				[]string{"provider_kind"}},
			{"no backing", "POST", path, `{"storage_pool_name":"other","provider_kind":"LVM"}`, 500, v1.FailInvalidProp,
				[]string{"StorDriver/StorPoolName"}},
			{"relative path", "POST", path, poolBody("FILE", "pool"), 500, v1.FailInvalidProp, []string{"'pool'"}},
			{"no thin pool", "POST", path, poolBody("LVM_THIN", "vg"), 500, v1.FailInvalidProp, []string{"'vg'"}},
			{"option as a name", "POST", path, poolBody("LVM", "--force"), 500, v1.FailInvalidProp,
				[]string{"--force"}},
			{"duplicate", "POST", path, `{"storage_pool_name":"POOL","provider_kind":"DISKLESS"}`, 500,
				v1.FailExistsStoragePool, []string{"pool", "n1"}},
			{"same storage twice", "POST", path, poolBody("FILE_THIN", "/pool"), 500, v1.FailExistsStoragePool,
				[]string{"/pool", "n1"}},
			{
				"unknown property", "POST", path,
				`{"storage_pool_name":"other","provider_kind":"FILE","props":{"StorDriver/StorPoolName":"/x",` +
					`"Nosuch":"y"}}`, 500, v1.FailInvalidProp, []string{"Nosuch"},
			},
			{"delete a pool in use", "DELETE", path + "/pool", ``, 500, v1.FailInUse, []string{"pool", "n1", "1 "}},
			{"delete the default diskless pool", "DELETE", path + "/DfltDisklessStorPool", ``, 500, v1.FailInUse,
				[]string{"DfltDisklessStorPool"}},
			{
				"change the backing of a pool in use", "PUT", path + "/pool",
				`{"override_props":{"StorDriver/StorPoolName":"/elsewhere"}}`, 500, v1.FailInUse,
				[]string{"pool", "/elsewhere"},
			},
			{"modify a missing pool", "PUT", path + "/nosuch", `{}`, 404, v1.FailNotFoundStoragePool,
				[]string{"nosuch", "n1"}},
			{"delete a definition in use", "DELETE", "/v1/storage-pool-definitions/pool", ``, 500, v1.FailInUse,
				[]string{"pool"}},
			{"delete a default definition", "DELETE", "/v1/storage-pool-definitions/DfltStorPool", ``, 500,
				v1.FailInUse, []string{"DfltStorPool"}},
			{"duplicate definition", "POST", "/v1/storage-pool-definitions", `{"storage_pool_name":"Pool"}`, 500,
				v1.FailExistsStoragePoolDefinition, []string{"pool"}},
			{
				"devices of an unknown kind", "POST", "/v1/physical-storage/n1",
				`{"provider_kind":"FILE","device_paths":["/dev/sdb"]}`, 500, v1.FailInvalidProvider,
				[]string{"provider_kind", "FILE"},
			},
			{"no devices", "POST", "/v1/physical-storage/n1", `{"provider_kind":"LVM","device_paths":[]}`, 500,
				v1.FailInvalidRequest, []string{"device_paths"}},
			{"relative device", "POST", "/v1/physical-storage/n1", `{"provider_kind":"LVM","device_paths":["sdb"]}`,
				500, v1.FailInvalidRequest, []string{"device_paths", "sdb"}},
			{
				"self-encrypting drive", "POST", "/v1/physical-storage/n1",
				`{"provider_kind":"LVM","device_paths":["/dev/sdb"],"sed":true}`, 500, v1.FailInvalidRequest,
				[]string{"sed"},
			},
		})
	})
}

func TestBadDefinitionsAreRejected(t *testing.T) {
	const rd, vd = "/v1/resource-definitions", "/v1/resource-definitions/data/volume-definitions"
	sizeBody := func(kib int64) string { return fmt.Sprintf(`{"volume_definition":{"size_kib":%d}}`, kib) }
	runWithResource(t, func(e *env) {
		expectRejected(e, []badInput{
			{"duplicate", "POST", rd, `{"resource_definition":{"name":"Data"}}`, 500, v1.FailExistsResourceDefinition,
				[]string{"data"}},
			{"missing group", "POST", rd, `{"resource_definition":{"name":"new","resource_group_name":"nosuch"}}`, 404,
				v1.FailNotFoundResourceGroup, []string{"nosuch"}},
			{
				"layers in the wrong order", "POST", rd,
				`{"resource_definition":{"name":"new","layer_data":[{"type":"STORAGE"},{"type":"DRBD"}]}}`, 500,
				v1.FailInvalidLayerStack, []string{"STORAGE"},
			},
			{
				"layer twice", "POST", rd,
				`{"resource_definition":{"name":"new","layer_data":[{"type":"DRBD"},{"type":"DRBD"},` +
					`{"type":"STORAGE"}]}}`, 500, v1.FailInvalidLayerStack, []string{"DRBD"},
			},
			{"unknown layer", "POST", rd, `{"resource_definition":{"name":"new","layer_data":[{"type":"RAID"}]}}`, 500,
				v1.FailInvalidLayerKind, []string{"RAID"}},
			{"peer slots", "POST", rd, `{"drbd_peer_slots":32,"resource_definition":{"name":"new"}}`, 500,
				v1.FailInvalidRequest, []string{"32"}},
			{"port", "POST", rd, `{"drbd_port":70000,"resource_definition":{"name":"new"}}`, 500, v1.FailInvalidTCPPort,
				[]string{"70000"}},
			{"unknown property", "POST", rd, `{"resource_definition":{"name":"new","props":{"Nosuch":"x"}}}`, 500,
				v1.FailInvalidProp, []string{"Nosuch"}},
			{"modify a missing definition", "PUT", rd + "/nosuch", `{}`, 404, v1.FailNotFoundResourceDefinition,
				[]string{"nosuch"}},
			{"move to a missing group", "PUT", rd + "/data", `{"resource_group":"nosuch"}`, 404,
				v1.FailNotFoundResourceGroup, []string{"nosuch"}},
			{"change the layers of a placed definition", "PUT", rd + "/data", `{"layer_stack":["LUKS","STORAGE"]}`, 500,
				v1.FailInvalidLayerStack, []string{"data"}},
			{"size 0", "POST", vd, sizeBody(0), 500, v1.FailInvalidVolumeSize, []string{"size_kib", "0"}},
			{"negative size", "POST", vd, sizeBody(-4), 500, v1.FailInvalidVolumeSize, []string{"size_kib", "-4"}},
			{"huge size", "POST", vd, sizeBody(1<<40 + 1), 500, v1.FailInvalidVolumeSize,
				[]string{"size_kib", "1 PiB"}},
			{"largest number", "POST", vd, sizeBody(1<<63 - 1), 500, v1.FailInvalidVolumeSize, []string{"size_kib"}},
			{"larger than the pool", "POST", vd, sizeBody(1 << 40), 500, v1.FailNotEnoughFreeSpace,
				[]string{"pool", "n1", "KiB"}},
			{"volume number", "POST", vd, `{"volume_definition":{"volume_number":65535,"size_kib":4096}}`, 500,
				v1.FailInvalidVolumeNumber, []string{"65535"}},
			{"negative volume number", "POST", vd, `{"volume_definition":{"volume_number":-1,"size_kib":4096}}`, 500,
				v1.FailInvalidVolumeNumber, []string{"-1"}},
			{"duplicate volume", "POST", vd, `{"volume_definition":{"volume_number":0,"size_kib":4096}}`, 500,
				v1.FailExistsVolumeDefinition, []string{"0", "data"}},
			{"minor number", "POST", vd, `{"drbd_minor_number":-5,"volume_definition":{"size_kib":4096}}`, 500,
				v1.FailInvalidMinorNumber, []string{"-5"}},
			{"add a volume to a missing definition", "POST", rd + "/nosuch/volume-definitions", sizeBody(4096), 404,
				v1.FailNotFoundResourceDefinition, []string{"nosuch"}},
			{"modify a missing volume", "PUT", vd + "/5", `{"size_kib":4096}`, 404, v1.FailNotFoundVolumeDefinition,
				[]string{"5", "data"}},
			{"shrink", "PUT", vd + "/0", `{"size_kib":4096}`, 500, v1.FailInvalidVolumeSize, []string{"65536", "4096"}},
			{"grow to 0", "PUT", vd + "/0", `{"size_kib":0}`, 500, v1.FailInvalidVolumeSize, []string{"size_kib"}},
			{"grow beyond the pool", "PUT", vd + "/0", `{"size_kib":1099511627776}`, 500, v1.FailNotEnoughFreeSpace,
				[]string{"pool", "n1"}},
			{"unknown flag", "PUT", vd + "/0", `{"flags":["ENCRYPTED"]}`, 500, v1.FailInvalidRequest,
				[]string{"flags", "ENCRYPTED"}},
			{"bad property", "PUT", vd + "/0", `{"override_props":{"DrbdCurrentGi":"xyz"}}`, 500, v1.FailInvalidProp,
				[]string{"DrbdCurrentGi"}},
			{"size and bad property", "PUT", vd + "/0", `{"size_kib":131072,"override_props":{"Nosuch":"xyz"}}`, 500,
				v1.FailInvalidProp, []string{"Nosuch"}},
		})
	})
}

func TestBadGroupsAreRejected(t *testing.T) {
	const rg = "/v1/resource-groups"
	groupWithFilter := func(f string) string { return `{"name":"new","select_filter":{` + f + `}}` }
	runWithResource(t, func(e *env) {
		expectRejected(e, []badInput{
			{"duplicate", "POST", rg, `{"name":"GRP"}`, 500, v1.FailExistsResourceGroup, []string{"grp"}},
			{"negative place count", "POST", rg, groupWithFilter(`"place_count":-2`), 500, v1.FailInvalidPlaceCount,
				[]string{"place_count", "-2"}},
			{"unknown layer", "POST", rg, groupWithFilter(`"layer_stack":["raid","storage"]`), 500,
				v1.FailInvalidLayerKind,
				[]string{"raid"}},
			{"layers in the wrong order", "POST", rg, groupWithFilter(`"layer_stack":["storage","luks"]`), 500,
				v1.FailInvalidLayerStack, []string{"STORAGE"}},
			{"unknown provider", "POST", rg, groupWithFilter(`"provider_list":["tape"]`), 500, v1.FailInvalidProvider,
				[]string{"provider_list", "tape"}},
			{"bad expression", "POST", rg, groupWithFilter(`"not_place_with_rsc_regex":"("`), 500,
				v1.FailInvalidRequest,
				[]string{"not_place_with_rsc_regex"}},
			{"bad constraint", "POST", rg, groupWithFilter(`"replicas_on_same":["=x"]`), 500, v1.FailInvalidRequest,
				[]string{"replicas_on_same"}},
			{"bad number of replicas", "POST", rg, groupWithFilter(`"x_replicas_on_different_map":{"Aux/rack":0}`), 500,
				v1.FailInvalidRequest, []string{"x_replicas_on_different_map", "Aux/rack"}},
			{"peer slots", "POST", rg, `{"name":"new","peer_slots":99}`, 500, v1.FailInvalidRequest, []string{"99"}},
			{"modify a missing group", "PUT", rg + "/nosuch", `{}`, 404, v1.FailNotFoundResourceGroup,
				[]string{"nosuch"}},
			{"place count for all nodes", "POST", rg, groupWithFilter(`"place_count":-1`), 500,
				v1.FailInvalidPlaceCount,
				[]string{"place_count", "-1"}},
			{"place count 0", "POST", rg, groupWithFilter(`"place_count":"0"`), 500, v1.FailInvalidPlaceCount,
				[]string{"place_count", "0"}},
			{"unknown node in the filter", "POST", rg, groupWithFilter(`"node_name_list":["n1","n9"]`), 404,
				v1.FailNotFoundNode,
				[]string{"node_name_list", "n9"}},
			{
				"spawn on an unknown node", "POST", rg + "/grp/spawn",
				`{"resource_definition_name":"new","volume_sizes":[4096],"select_filter":{"node_name_list":["n9"]}}`,
				404, v1.FailNotFoundNode, []string{"n9"},
			},
			{"query for an unknown node", "POST", rg + "/grp/query-size-info",
				`{"select_filter":{"node_name_list":["n9"]}}`, 404, v1.FailNotFoundNode, []string{"n9"}},
			{"modify to a negative place count", "PUT", rg + "/grp", `{"select_filter":{"place_count":-7}}`, 500,
				v1.FailInvalidPlaceCount, []string{"-7"}},
			{"delete a group in use", "DELETE", rg + "/grp", ``, 500, v1.FailExistsResourceDefinition,
				[]string{"grp", "1 "}},
			{"volume group number too large", "POST", rg + "/grp/volume-groups", `{"volume_number":99999}`, 500,
				v1.FailInvalidVolumeNumber, []string{"99999"}},
			{"unknown volume group flag", "POST", rg + "/grp/volume-groups", `{"flags":["NICE"]}`, 500,
				v1.FailInvalidRequest, []string{"flags", "NICE"}},
			{
				"spawn from a missing group", "POST", rg + "/nosuch/spawn",
				`{"resource_definition_name":"new","volume_sizes":[4096]}`, 404, v1.FailNotFoundResourceGroup,
				[]string{"nosuch"},
			},
			{
				"spawn with a duplicate name", "POST", rg + "/grp/spawn",
				`{"resource_definition_name":"DATA","volume_sizes":[4096]}`, 500, v1.FailExistsResourceDefinition,
				[]string{"data"},
			},
			{"spawn with size 0", "POST", rg + "/grp/spawn", `{"resource_definition_name":"new","volume_sizes":[0]}`,
				500, v1.FailInvalidVolumeSize, []string{"0"}},
			{
				"spawn with a huge size", "POST", rg + "/grp/spawn",
				`{"resource_definition_name":"new","volume_sizes":[1099511627776]}`, 500, v1.FailNotEnoughNodes,
				[]string{"new", "pool", "n1", "n2"},
			},
			{
				"spawn with too many replicas", "POST", rg + "/grp/spawn",
				`{"resource_definition_name":"new","volume_sizes":[4096],"select_filter":{"place_count":9}}`, 500,
				v1.FailNotEnoughNodes, []string{"9", "2"},
			},
			{
				"spawn in a missing pool", "POST", rg + "/grp/spawn",
				`{"resource_definition_name":"new","volume_sizes":[4096],` +
					`"select_filter":{"storage_pool_list":["nosuch"]}}`, 500, v1.FailNotEnoughNodes, []string{"nosuch"},
			},
			{
				"spawn with an unsupported layer", "POST", rg + "/grp/spawn",
				`{"resource_definition_name":"new","volume_sizes":[4096],"select_filter":{"layer_stack":["drbd",` +
					`"storage"]}}`, 500, v1.FailSatelliteDoesNotSupportLayer, []string{"DRBD", "n1"},
			},
			{
				"spawn with too many passphrases", "POST", rg + "/grp/spawn",
				`{"resource_definition_name":"new","volume_sizes":[4096],"volume_passphrases":["a","b"]}`, 500,
				v1.FailInvalidRequest, []string{"volume_passphrases"},
			},
			{"query without a place count", "OPTIONS", "/v1/query-max-volume-size", `{}`, 500, v1.FailInvalidPlaceCount,
				[]string{"place_count"}},
			{"query sizes of a missing group", "POST", rg + "/nosuch/query-size-info", `{}`, 404,
				v1.FailNotFoundResourceGroup, []string{"nosuch"}},
		})
		e.mustSend("POST", rg+"/grp/volume-groups", `{}`)
		expectRejected(e, []badInput{
			{"duplicate volume group", "POST", rg + "/grp/volume-groups", `{"volume_number":0}`, 500,
				v1.FailExistsVolumeGroup, []string{"0", "grp"}},
			{
				"spawn with too many sizes", "POST", rg + "/grp/spawn",
				`{"resource_definition_name":"new","volume_sizes":[4096,4096]}`, 500, v1.FailInvalidVolumeSizes,
				[]string{"volume_sizes", "1", "2"},
			},
			{"spawn without sizes", "POST", rg + "/grp/spawn", `{"resource_definition_name":"new"}`, 500,
				v1.FailInvalidVolumeSizes, []string{"volume_sizes"}},
		})
	})
}

func TestBadResourcesAreRejected(t *testing.T) {
	const rsc = "/v1/resource-definitions/data/resources"
	run(t, 3, func(e *env) {
		e.spawn("data", 64*mib)
		var emptyNode string
		replicas := e.replicas("data")
		for i := range 3 {
			if _, taken := replicas[nodeName(i)]; !taken {
				emptyNode = nodeName(i)
			}
		}
		e.mustSend("PUT", "/v1/nodes/"+emptyNode, `{"override_props":{"Aux/x":"y"}}`)
		resourceBody := func(fields string) string { return `{"resource":{` + fields + `}}` }
		expectRejected(e, []badInput{
			{"missing node", "POST", rsc + "/n9", `{}`, 404, v1.FailNotFoundNode, []string{"n9"}},
			{"missing definition", "POST", "/v1/resource-definitions/nosuch/resources/n1", `{}`, 404,
				v1.FailNotFoundResourceDefinition, []string{"nosuch"}},
			{"missing pool", "POST", rsc + "/" + emptyNode, resourceBody(`"props":{"StorPoolName":"nosuch"}`), 404,
				v1.FailNotFoundStoragePool, []string{"nosuch", emptyNode}},
			{"diskless pool", "POST", rsc + "/" + emptyNode,
				resourceBody(`"props":{"StorPoolName":"DfltDisklessStorPool"}`),
				500, v1.FailInvalidStoragePoolName, []string{"DfltDisklessStorPool"}},
			{"diskless without replication", "POST", rsc + "/" + emptyNode, resourceBody(`"flags":["DISKLESS"]`), 500,
				v1.FailInvalidLayerStack, []string{"layer stack"}},
			{"unknown flag", "POST", rsc + "/" + emptyNode, resourceBody(`"flags":["FAST"]`), 500,
				v1.FailInvalidRequest,
				[]string{"flags", "FAST"}},
			{
				"unsupported layer", "POST", rsc + "/" + emptyNode,
				`{"layer_list":["DRBD","STORAGE"],"resource":{"props":{"StorPoolName":"pool"}}}`, 500,
				v1.FailSatelliteDoesNotSupportLayer, []string{"DRBD", emptyNode},
			},
			{"layers in the wrong order", "POST", rsc + "/" + emptyNode, `{"layer_list":["STORAGE","LUKS"]}`, 500,
				v1.FailInvalidLayerStack, []string{"STORAGE"}},
			{
				"second of two resources invalid", "POST", rsc,
				`[{"resource":{"node_name":"` + emptyNode +
					`","props":{"StorPoolName":"pool"}}},{"resource":{"node_name":"n9"}}]`, 404, v1.FailNotFoundNode,
				[]string{"n9"},
			},
			{"unknown property", "PUT", rsc + "/n1", `{"override_props":{"Nosuch":"x"}}`, 500, v1.FailInvalidProp,
				[]string{"Nosuch"}},
			{"modify a missing resource", "PUT", rsc + "/n9", `{}`, 404, v1.FailNotFoundResource, []string{"n9"}},
			{"toggle the disk", "PUT", rsc + "/n1/toggle-disk/diskless", ``, 500, v1.FailInvalidLayerStack,
				[]string{"data", "n1"}},
			{"activate a missing resource", "POST", rsc + "/n9/activate", ``, 404, v1.FailNotFoundResource,
				[]string{"n9"}},
			{"too many replicas", "POST", "/v1/resource-definitions/data/autoplace",
				`{"select_filter":{"place_count":7}}`, 500, v1.FailNotEnoughNodes, []string{"7", "data"}},
			{"negative place count", "POST", "/v1/resource-definitions/data/autoplace",
				`{"select_filter":{"place_count":-3}}`, 500, v1.FailInvalidPlaceCount, []string{"-3"}},
			{"make available with different layers", "POST", rsc + "/n1/make-available",
				`{"layer_list":["LUKS","STORAGE"]}`, 500, v1.FailInvalidLayerStack, []string{"data", "n1"}},
			{"make available on a missing node", "POST", rsc + "/n9/make-available", ``, 404, v1.FailNotFoundNode,
				[]string{"n9"}},
			{"connection from a node to itself", "PUT", "/v1/node-connections/n1/n1", `{}`, 500, v1.FailInvalidRequest,
				[]string{"n1"}},
			{"connection to a missing node", "PUT", "/v1/node-connections/n1/n9", `{}`, 404, v1.FailNotFoundNode,
				[]string{"n9"}},
			{"controller property", "POST", "/v1/controller/properties", `{"override_props":{"Nosuch":"x"}}`, 500,
				v1.FailInvalidProp, []string{"Nosuch"}},
			{"delete the cluster ID", "DELETE", "/v1/controller/properties/Cluster/LocalID", ``, 500,
				v1.FailInvalidProp,
				[]string{"Cluster/LocalID"}},
			{"empty key", "PUT", "/v1/key-value-store/store", `{"override_props":{"":"x"}}`, 500, v1.FailInvalidProp,
				[]string{"override_props"}},
			{"log level", "PUT", "/v1/controller/config", `{"log":{"level":"LOUD"}}`, 500, v1.FailInvalidRequest,
				[]string{"log.level"}},
		})
		pools := "/v1/nodes/" + emptyNode + "/storage-pools"
		e.mustSend("DELETE", pools+"/pool", "")
		expectRejected(e, []badInput{
			{"node without storage", "POST", rsc + "/" + emptyNode, `{}`, 404, v1.FailNotFoundDefaultStoragePool,
				[]string{"storage pool", emptyNode}},
		})
		e.mustSend("POST", pools,
			`{"storage_pool_name":"pool","provider_kind":"FILE_THIN","props":{"StorDriver/StorPoolName":"/pool"}}`)
		e.mustSend("PUT", "/v1/nodes/"+emptyNode+"/evacuate", "")
		expectRejected(e, []badInput{
			{"evacuated node", "POST", rsc + "/" + emptyNode, resourceBody(`"props":{"StorPoolName":"pool"}`), 500,
				v1.FailEvacuating, []string{emptyNode}},
			{"autoplace with an evacuated node", "POST", "/v1/resource-definitions/data/autoplace",
				`{"select_filter":{"place_count":3}}`, 500, v1.FailNotEnoughNodes, []string{emptyNode, "evacuat"}},
			{"make available on an evacuated node", "POST", rsc + "/" + emptyNode + "/make-available",
				`{"diskful":true}`,
				500, v1.FailNotFoundStoragePool, []string{emptyNode, "evacuat"}},
			{"make available without DRBD", "POST", rsc + "/" + emptyNode + "/make-available", ``, 500,
				v1.FailInvalidLayerStack, []string{emptyNode, "without DRBD"}},
		})
	})
}
