package api

import (
	"fmt"
	"math"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestQueriedSizeCanBeSpawned checks that the size queries return exactly the largest size that a spawn
// accepts.
func TestQueriedSizeCanBeSpawned(t *testing.T) { testQueriedSize(t, "FILE_THIN") }

// TestQueriedSizeOfThickPool checks that the queried size excludes the space that the file provider reserves.
func TestQueriedSizeOfThickPool(t *testing.T) {
	testQueriedSize(t, "FILE")
}

func testQueriedSize(t *testing.T, kind string) {
	t.Helper()
	run(t, 2, func(e *env) {
		for i := range 2 {
			m := e.Node(nodeName(i)).Machine
			m.MakeDir("/sized")
			m.MountFS("/sized", simhost.FileSystem{Type: "xfs", CapacityBytes: int64(i+1) * gib * 1024, Reflink: true})
			e.mustSend("POST", "/v1/nodes/"+nodeName(i)+"/storage-pools",
				fmt.Sprintf(`{"storage_pool_name":"sized","provider_kind":%q,`+
					`"props":{"StorDriver/StorPoolName":"/sized"}}`, kind))
		}
		e.mustSend("POST", "/v1/resource-groups",
			`{"name":"sized","select_filter":{"place_count":2,"layer_stack":["storage"],`+
				`"storage_pool_list":["sized"]}}`)
		info := decode[v1.QuerySizeInfoResponse](e.mustSend("POST", "/v1/resource-groups/sized/query-size-info", `{}`))
		maxKiB := info.SpaceInfo.MaxVlmSizeInKiB
		if maxKiB <= 0 || len(info.SpaceInfo.NextSpawnResult) != 2 || info.SpaceInfo.CapacityInKiB != gib {
			t.Fatalf("%s: %+v", kind, info.SpaceInfo)
		}
		all := decode[v1.QueryAllSizeInfoResponse](e.mustSend("POST", "/v1/queries/resource-groups/query-all-size-info",
			``))
		if got := all.Result["sized"].SpaceInfo; got == nil || got.MaxVlmSizeInKiB != maxKiB {
			t.Errorf("%s: all groups: %+v", kind, got)
		}
		availableKiB := maxKiB // without oversubscription
		if kind == "FILE_THIN" {
			availableKiB = *decode[v1.StoragePool](e.mustSend("GET", "/v1/nodes/n1/storage-pools/sized", "")).
				FreeCapacity
		}
		if got := info.SpaceInfo.AvailableSizeInKiB; got != availableKiB || got > gib {
			t.Errorf("%s: %d KiB are available, want %d", kind, got, availableKiB)
		}
		// The query must not assume DRBD, which these nodes do not have.
		sizes := decode[v1.MaxVolumeSizes](e.mustSend("OPTIONS", "/v1/query-max-volume-size",
			`{"place_count":"2","storage_pool_list":["sized"]}`))
		if len(sizes.Candidates) != 1 || sizes.Candidates[0].MaxVolumeSizeKiB != availableKiB ||
			len(sizes.Candidates[0].NodeNames) != 2 {
			t.Errorf("%s: %+v, want %d", kind, sizes.Candidates, availableKiB)
		}
		spawn := func(name string, size int64) response {
			return e.send("POST", "/v1/resource-groups/sized/spawn",
				fmt.Sprintf(`{"resource_definition_name":%q,"volume_sizes":[%d]}`, name, size))
		}
		spawn("beyond", maxKiB+1).wantError(500, v1.FailNotEnoughNodes, "sized")
		spawn("most", maxKiB).wantStatus(http.StatusCreated)
	})
}

// TestPoolsAsClientsReadThem checks the capacities and traits of pools, and the node fields that clients
// read.
func TestPoolsAsClientsReadThem(t *testing.T) {
	run(t, 1, func(e *env) {
		for _, p := range decode[[]v1.StoragePool](e.mustSend("GET", "/v1/view/storage-pools", "")) {
			switch p.StoragePoolName {
			case "pool":
				isThin := p.ProviderKind == v1.ProviderKindFileThin && p.StaticTraits["Provisioning"] == "Thin"
				locationOK := p.NodeName == "n1" && p.Props["StorDriver/StorPoolName"] == "/pool"
				hasFree := p.FreeCapacity != nil && *p.FreeCapacity > 0
				capacityOK := hasFree && *p.TotalCapacity == 64*gib && *p.FreeCapacity <= *p.TotalCapacity
				if !isThin || !locationOK || !capacityOK {
					t.Errorf("pool = %+v", p)
				}
			case "DfltDisklessStorPool":
				if p.ProviderKind != v1.ProviderKindDiskless || *p.FreeCapacity != math.MaxInt64 {
					t.Errorf("diskless pool = %+v", p)
				}
			default:
				t.Errorf("unexpected pool %s", p.StoragePoolName)
			}
		}
		n := decode[v1.Node](e.mustSend("GET", "/v1/nodes/n1", ""))
		onlineSatellite := n.ConnectionStatus == "ONLINE" && n.Type == "SATELLITE"
		portOK := len(n.NetInterfaces) == 1 && *n.NetInterfaces[0].SatellitePort == 3366
		activePlain := portOK && n.NetInterfaces[0].SatelliteEncryptionType == "PLAIN" && *n.NetInterfaces[0].IsActive
		if !onlineSatellite || !activePlain {
			t.Errorf("node = %+v", n)
		}
	})
}

// TestHigherPlaceCountIsAppliedAtOnce checks that raising the place count adds replicas immediately and that
// lowering it removes none.
func TestHigherPlaceCountIsAppliedAtOnce(t *testing.T) {
	run(t, 3, func(e *env) {
		e.spawn("data", 64*mib)
		e.mustSend("PUT", "/v1/resource-groups/grp", `{"select_filter":{"place_count":"3"}}`)
		if got := e.replicas("data"); len(got) != 3 || got["n3"].Volumes[0].DevicePath == "" {
			t.Errorf("with a place count of 3: %+v", got)
		}
		e.mustSend("PUT", "/v1/resource-groups/grp", `{"select_filter":{"place_count":1}}`)
		if got := e.replicas("data"); len(got) != 3 {
			t.Errorf("lowering the place count left %d replicas, want 3", len(got))
		}
	})
}

// TestConcurrentCreates checks that exactly one of several identical requests succeeds and that the others
// get an "already exists" error. Plugins race like this and treat that error as success.
func TestConcurrentCreates(t *testing.T) {
	run(t, 2, func(e *env) {
		const clients = 8
		status := make([]int, clients)
		var wg sync.WaitGroup
		for i := range clients {
			wg.Go(func() {
				r := e.send("POST", "/v1/resource-groups/grp/spawn",
					`{"resource_definition_name":"data","volume_sizes":[65536]}`)
				if status[i] = r.status; r.status != http.StatusCreated {
					r.wantError(500, v1.FailExistsResourceDefinition, "data")
				}
			})
		}
		wg.Wait()
		created := 0
		for _, s := range status {
			if s == http.StatusCreated {
				created++
			}
		}
		if created != 1 {
			t.Errorf("%d of %d requests created the resource, want 1: %v", created, clients, status)
		}
	})
}

// TestUnreachableNodeIsRegistered checks that a node is registered even if its satellite does not respond,
// and that the response says why it is offline.
func TestUnreachableNodeIsRegistered(t *testing.T) {
	run(t, 1, func(e *env) {
		r := e.mustSend("POST", "/v1/nodes", nodeBody("n9")).wantFirst(201, v1.MaskNode|v1.MaskCreate|v1.Created)
		rc, ok := r.findEntry(v1.WarnNotConnected)
		if !ok || !isActionable(rc) || rc.ObjRefs["Node"] != "n9" {
			t.Errorf("response = %s", r.body)
		}
		n := decode[v1.Node](e.mustSend("GET", "/v1/nodes/n9", ""))
		if n.ConnectionStatus != "OFFLINE" || n.ConnectionReason == "" {
			t.Errorf("node = %+v", n)
		}
		e.AddNode("n9", gib)
		if _, err := await(e, "/v1/nodes/n9", func(n v1.Node) bool {
			return n.ConnectionStatus == "ONLINE"
		}); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		e.mustSend("DELETE", "/v1/nodes/n9", "").wantFirst(200, v1.MaskNode|v1.MaskDelete|v1.Deleted)
	})
}

// TestUnalignedSizes checks that a volume with an unaligned size is at least as large as requested.
func TestUnalignedSizes(t *testing.T) {
	run(t, 2, func(e *env) {
		for i, size := range []int64{1, 3, 4097, 65537} {
			name := fmt.Sprintf("odd%d", i)
			e.spawn(name, size)
			for node, r := range e.replicas(name) {
				if v := r.Volumes[0]; v.UsableSizeKiB == nil || *v.UsableSizeKiB < size || len(v.Flags) > 0 {
					t.Errorf("%d KiB on %s: %+v", size, node, v)
				}
			}
			e.mustSend("PUT", "/v1/resource-definitions/"+name+"/volume-definitions/0", fmt.Sprintf(`{"size_kib":%d}`,
				size+5)).wantStatus(http.StatusOK)
			e.mustSend("DELETE", "/v1/resource-definitions/"+name, "")
		}
	})
}
