package api

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const dataVolumePath = "/v1/resource-definitions/data/volume-definitions/0"

// spawnOnAllNodes spawns the 64 MiB resource "data" on all three nodes.
func spawnOnAllNodes(e *env) response {
	e.t.Helper()
	return e.send("POST", "/v1/resource-groups/grp/spawn",
		`{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"place_count":3}}`)
}

// stopSatellite stops a node's satellite and waits until the controller reports it as offline.
func (e *env) stopSatellite(node string) {
	e.t.Helper()
	e.Node(node).Stop()
	if _, err := await(e, "/v1/nodes/"+node, func(n v1.Node) bool {
		return n.ConnectionStatus == "OFFLINE" && n.ConnectionReason != ""
	}); err != nil {
		e.t.Fatal(err)
	}
}

func (e *env) startSatellite(node string) {
	e.t.Helper()
	e.Node(node).Start(slog.New(slog.DiscardHandler))
	if _, err := await(e, "/v1/nodes/"+node, func(n v1.Node) bool {
		return n.ConnectionStatus == "ONLINE"
	}); err != nil {
		e.t.Fatal(err)
	}
}

// entryFor returns the entry of a response that reports on a node's replica.
func entryFor(r response, node string) v1.ApiCallRc {
	r.t.Helper()
	for _, rc := range r.entries() {
		if rc.ObjRefs["Node"] == node && !strings.HasPrefix(rc.Message, "New ") {
			return rc
		}
	}
	r.t.Fatalf("%s returned no entry for %s: %s", r.request, node, r.body)
	return v1.ApiCallRc{}
}

// wantOfflineWarning checks that a response warns that a node is offline, with a cause and a correction.
func wantOfflineWarning(r response, node string) {
	r.t.Helper()
	rc := entryFor(r, node)
	isOfflineWarning := rc.RetCode.IsWarning() && rc.RetCode.Number() == v1.WarnNotConnected.Number()
	if !isOfflineWarning || !strings.Contains(rc.Message, node) || !isActionable(rc) {
		r.t.Errorf("%s: warning for %s = %+v", r.request, node, rc)
	}
	if v1.HasError(r.entries()) {
		r.t.Errorf("%s: an offline satellite must not cause an error: %s", r.request, r.body)
	}
}

// TestOfflineSatellite checks that changes are accepted with a warning while a satellite is offline, and that
// the node catches up when it returns.
func TestOfflineSatellite(t *testing.T) {
	run(t, 3, func(e *env) {
		spawnOnAllNodes(e).wantStatus(http.StatusCreated)
		e.stopSatellite("n2")
		wantOfflineWarning(e.mustSend("PUT", dataVolumePath, `{"size_kib":131072}`), "n2")
		for node, r := range e.replicas("data") {
			if node != "n2" && *r.Volumes[0].UsableSizeKiB != 131072 {
				t.Errorf("%s waits for the offline node: %+v", node, r.Volumes[0])
			}
			if node == "n2" && (r.State != nil || r.Volumes[0].State != nil) {
				t.Errorf("a state is reported for the offline node: %+v", r)
			}
		}
		e.startSatellite("n2")
		if _, err := await(e, "/v1/resource-definitions/data/resources/n2/volumes/0", func(v v1.Volume) bool {
			return *v.UsableSizeKiB == 131072
		}); err != nil {
			t.Error(err)
		}
		e.stopSatellite("n2")
		wantOfflineWarning(e.mustSend("DELETE", "/v1/resource-definitions/data", ""), "n2")
		rd := decode[v1.ResourceDefinition](e.mustSend("GET", "/v1/resource-definitions/data", ""))
		if remaining := e.replicas("data"); len(remaining) != 1 || len(rd.Flags) != 1 || rd.Flags[0] != "DELETE" {
			t.Errorf("while n2 is offline: replicas %+v, definition %+v", remaining, rd)
		}
		e.send("POST", "/v1/resource-definitions", `{"resource_definition":{"name":"data"}}`).
			wantError(500, v1.FailExistsResourceDefinition, "data", "deleted")
		e.startSatellite("n2")
		if _, err := await(e, "/v1/resource-definitions", func(all []v1.ResourceDefinition) bool {
			return len(all) == 0
		}); err != nil {
			t.Error(err)
		}
	})
}

// TestCreatingOnAnOfflineSatellite checks that objects requested on an offline satellite are created when it
// returns.
func TestCreatingOnAnOfflineSatellite(t *testing.T) {
	run(t, 2, func(e *env) {
		e.mustSend("POST", "/v1/resource-definitions",
			`{"resource_definition":{"name":"data","resource_group_name":"grp"}}`)
		e.mustSend("POST", "/v1/resource-definitions/data/volume-definitions",
			`{"volume_definition":{"size_kib":65536}}`)
		e.stopSatellite("n2")
		e.send("POST", "/v1/resource-definitions/data/autoplace", `{}`).
			wantError(500, v1.FailNotEnoughNodes, "n2", "OFFLINE")
		e.Node("n2").Machine.MakeDir("/late")
		wantOfflineWarning(e.mustSend("POST", "/v1/nodes/n2/storage-pools",
			`{"storage_pool_name":"late","provider_kind":"FILE_THIN","props":{"StorDriver/StorPoolName":"/late"}}`),
			"n2")
		wantOfflineWarning(e.mustSend("POST", "/v1/resource-definitions/data/resources/n2",
			`{"resource":{"props":{"StorPoolName":"late"}}}`), "n2")
		e.send("GET", "/v1/physical-storage/n2", "").wantError(500, v1.FailNotConnected, "n2")
		e.send("GET", "/v1/nodes/n2/config", "").wantError(500, v1.FailNotConnected, "n2")
		e.startSatellite("n2")
		if _, err := await(e, "/v1/resource-definitions/data/resources/n2/volumes/0", func(v v1.Volume) bool {
			return v.DevicePath != ""
		}); err != nil {
			t.Error(err)
		}
	})
}

// failFindOption returns faults that make a command fail if its first argument is --find, as in "losetup
// --find".
func failFindOption(command string) simhost.Faults {
	return simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
		runsCommand := p.Op == simhost.OpRun && p.Cmd.Argv[0] == command
		if runsCommand && len(p.Cmd.Argv) > 1 && p.Cmd.Argv[1] == "--find" {
			return simhost.Fault{Kind: simhost.Fail, Exit: 5, Stderr: "simulated loop device failure"}
		}
		return simhost.Fault{}
	})
}

// TestOneNodeFails checks that the response names a failing node with a cause and a correction, that the
// other nodes finish, and that the failing node is retried until it succeeds.
func TestOneNodeFails(t *testing.T) {
	run(t, 3, func(e *env) {
		e.Node("n2").Machine.SetFaults(failFindOption("losetup"))
		r := spawnOnAllNodes(e).wantStatus(http.StatusInternalServerError)
		rc := entryFor(r, "n2")
		failedOnN2 := rc.RetCode.IsError() && strings.Contains(rc.Message, "n2")
		if !failedOnN2 || !strings.Contains(rc.Cause+rc.Details, "simulated loop device failure") ||
			rc.Correction == "" {
			t.Errorf("entry for the failing node = %+v", rc)
		}
		for _, node := range []string{"n1", "n3"} {
			if rc := entryFor(r, node); rc.RetCode.IsError() {
				t.Errorf("%s: %+v", node, rc)
			}
			if v := e.replicas("data")[node].Volumes[0]; v.DevicePath == "" {
				t.Errorf("the volume on %s was not created: %+v", node, v)
			}
		}
		broken := e.replicas("data")["n2"].Volumes[0]
		if len(broken.Reports) == 0 || broken.Reports[0].Correction == "" {
			t.Errorf("the volume does not report its error: %+v", broken)
		}
		if s := decode[v1.ResourceDefinitionSyncStatus](e.mustSend("GET", "/v1/resource-definitions/data/sync-status",
			"")); s.SyncedOnAll {
			t.Error("a failed replica counts as synced")
		}
		e.Node("n2").Machine.SetFaults(nil)
		v, err := await(e, "/v1/resource-definitions/data/resources/n2/volumes/0", func(v v1.Volume) bool {
			return v.DevicePath != ""
		})
		if err != nil || len(v.Reports) != 0 {
			t.Errorf("the node did not recover: %+v %v", v, err)
		}
		e.mustSend("DELETE", "/v1/resource-definitions/data", "")
	})
}

// TestFullFileSystem checks that an error about a full file system reaches the user.
func TestFullFileSystem(t *testing.T) {
	run(t, 3, func(e *env) {
		e.Node("n2").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.Op == simhost.OpWrite && strings.HasPrefix(p.Path, "/pool") {
				return simhost.Fault{Kind: simhost.DiskFull}
			}
			return simhost.Fault{}
		}))
		r := spawnOnAllNodes(e).wantStatus(http.StatusInternalServerError)
		rc := entryFor(r, "n2")
		failedOnN2 := rc.RetCode.IsError() && strings.Contains(rc.Message, "n2")
		if !failedOnN2 || !strings.Contains(rc.Message+rc.Cause+rc.Details, "space") || rc.Correction == "" {
			t.Errorf("entry for the full node = %+v", rc)
		}
		e.Node("n2").Machine.SetFaults(nil)
		if _, err := await(e, "/v1/resource-definitions/data/resources/n2/volumes/0", func(v v1.Volume) bool {
			return v.DevicePath != ""
		}); err != nil {
			t.Error(err)
		}
	})
}

// TestFullPool checks that a thick pool accepts volumes up to its capacity and then rejects requests with an
// error that states the sizes.
func TestFullPool(t *testing.T) {
	run(t, 2, func(e *env) {
		for _, n := range []string{"n1", "n2"} {
			e.Node(n).Machine.MakeDir("/thick")
			e.Node(n).Machine.MountFS("/thick", simhost.FileSystem{Type: "xfs", CapacityBytes: gib * 1024})
			e.mustSend("POST", "/v1/nodes/"+n+"/storage-pools",
				`{"storage_pool_name":"thick","provider_kind":"FILE","props":{"StorDriver/StorPoolName":"/thick"}}`)
		}
		e.mustSend("POST", "/v1/resource-groups",
			`{"name":"fat","select_filter":{"place_count":2,"layer_stack":["STORAGE"],"storage_pool_list":["thick"]}}`)
		e.mustSend("POST", "/v1/resource-groups/fat/spawn",
			`{"resource_definition_name":"first","volume_sizes":[786432]}`)
		synctest.Wait()
		expectRejected(e, []badInput{
			{
				"spawn", "POST", "/v1/resource-groups/fat/spawn",
				`{"resource_definition_name":"second","volume_sizes":[524288]}`, 500, v1.FailNotEnoughNodes,
				[]string{"second", "thick", "n1", "n2"},
			},
			{"grow", "PUT", "/v1/resource-definitions/first/volume-definitions/0", `{"size_kib":1572864}`, 500,
				v1.FailNotEnoughFreeSpace, []string{"thick", "n1", "KiB"}},
			{"another volume", "POST", "/v1/resource-definitions/first/volume-definitions",
				`{"volume_definition":{"size_kib":524288}}`, 500, v1.FailNotEnoughFreeSpace, []string{"thick", "n1"}},
		})
		if all := decode[[]v1.ResourceDefinition](e.mustSend("GET", "/v1/resource-definitions", "")); len(all) != 1 {
			t.Errorf("a rejected spawn left %+v", all)
		}
		e.mustSend("POST", "/v1/resource-groups/fat/spawn",
			`{"resource_definition_name":"second","volume_sizes":[65536]}`)
	})
}

// TestPoolWithoutItsDirectory checks that a pool whose directory is missing is registered, reports the
// problem, and is not used.
func TestPoolWithoutItsDirectory(t *testing.T) {
	run(t, 2, func(e *env) {
		r := e.mustSend("POST", "/v1/nodes/n1/storage-pools",
			`{"storage_pool_name":"nodir","provider_kind":"FILE_THIN","props":{"StorDriver/StorPoolName":"/nodir"}}`)
		rc := r.entries()[1]
		if !rc.RetCode.IsWarning() || !strings.Contains(rc.Message, "/nodir") || !isActionable(rc) {
			t.Errorf("creating the pool returned %+v", rc)
		}
		p := decode[v1.StoragePool](e.mustSend("GET", "/v1/nodes/n1/storage-pools/nodir", ""))
		if len(p.Reports) != 1 || !strings.Contains(p.Reports[0].Message, "/nodir") || p.FreeCapacity != nil {
			t.Errorf("pool = %+v", p)
		}
		e.mustSend("POST", "/v1/resource-definitions",
			`{"resource_definition":{"name":"data","resource_group_name":"grp"}}`)
		e.mustSend("POST", "/v1/resource-definitions/data/volume-definitions",
			`{"volume_definition":{"size_kib":65536}}`)
		synctest.Wait()
		expectRejected(e, []badInput{
			{
				"explicit placement", "POST", "/v1/resource-definitions/data/resources/n1",
				`{"resource":{"props":{"StorPoolName":"nodir"}}}`, 500, v1.FailStoragePoolConfigurationError,
				[]string{"nodir", "n1", "missing"},
			},
			{
				"placed", "POST", "/v1/resource-groups/grp/spawn",
				`{"resource_definition_name":"other","volume_sizes":[65536],"select_filter":{"place_count":1,` +
					`"storage_pool_list":["nodir"]}}`, 500, v1.FailNotEnoughNodes, []string{"nodir", "n1"},
			},
		})
		e.mustSend("DELETE", "/v1/nodes/n1/storage-pools/nodir", "")
	})
}

// TestDevicesInUse checks that an open device cannot be deleted or deactivated.
func TestDevicesInUse(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		m, device := e.Node("n1").Machine, e.replicas("data")["n1"].Volumes[0].DevicePath
		if err := m.Mount(device, "/mnt"); err != nil {
			t.Fatal(err)
		}
		// The satellite notices the mount when it applies the next change.
		e.mustSend("PUT", dataVolumePath, `{"size_kib":131072}`)
		if state := e.replicas("data")["n1"].State; state == nil || !*state.InUse {
			t.Fatalf("the device is not reported as in use: %+v", state)
		}
		synctest.Wait()
		expectRejected(e, []badInput{
			{"replica", "DELETE", "/v1/resource-definitions/data/resources/n1", ``, 500, v1.FailInUse,
				[]string{"data", "n1", "open"}},
			{"definition", "DELETE", "/v1/resource-definitions/data", ``, 500, v1.FailInUse,
				[]string{"data", "n1", "open"}},
			{"volume", "DELETE", dataVolumePath, ``, 500, v1.FailInUse, []string{"data", "n1", "open"}},
			{"deactivation", "POST", "/v1/resource-definitions/data/resources/n1/deactivate", ``, 500, v1.FailInUse,
				[]string{"data", "n1", "open"}},
		})
		if err := m.Release(device); err != nil {
			t.Fatal(err)
		}
		// The satellite does not report on its own that the device was closed. The delete request triggers a
		// rescan and then succeeds.
		e.mustSend("DELETE", "/v1/resource-definitions/data", "")
	})
}

// TestDeviceOpenedUnnoticed covers an open device that the controller does not know about. The satellite must
// reject the deletion and report why. The deletion must not resume, because it would destroy the writes.
func TestDeviceOpenedUnnoticed(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		m, device := e.Node("n1").Machine, e.replicas("data")["n1"].Volumes[0].DevicePath
		if err := m.HoldOpen(device); err != nil {
			t.Fatal(err)
		}
		r := e.send("DELETE", "/v1/resource-definitions/data", "")
		r.wantError(500, v1.FailInUse, "data", "n1", "open")
		if m.DeviceSize(device) < 0 {
			t.Error("the device was removed although it was open")
		}
		if err := m.Release(device); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Minute) // simulated time
		if n := len(e.replicas("data")); n != 2 || m.DeviceSize(device) < 0 {
			t.Errorf("%d replicas remain after the device was closed", n)
		}
		e.mustSend("DELETE", "/v1/resource-definitions/data", "")
	})
}

// hangingHost is a host whose commands block while hangs is set, until release is closed.
type hangingHost struct {
	hostio.Host
	hangs   *atomic.Bool
	release chan struct{}
}

func (h *hangingHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if h.hangs.Load() {
		select {
		case <-h.release:
		case <-ctx.Done():
			return hostio.Result{}, ctx.Err()
		}
	}
	return h.Host.Run(ctx, c)
}

// TestHangingSatellite checks that a request returns within its wait time and reports the unfinished work,
// and that other nodes and requests are not blocked.
func TestHangingSatellite(t *testing.T) {
	var hangs atomic.Bool
	var release chan struct{}
	run(t, 3, func(e *env) {
		hangs.Store(true)
		start := time.Now()
		r := e.send("POST", "/v1/resource-groups/grp/spawn?wait=3s",
			`{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"place_count":3}}`).
			wantStatus(http.StatusCreated)
		if elapsed := time.Since(start); elapsed < 3*time.Second || elapsed > 4*time.Second {
			t.Errorf("the request took %s", elapsed)
		}
		rc := entryFor(r, "n2")
		pendingOnN2 := strings.Contains(rc.Message, "still in progress") && strings.Contains(rc.Message, "n2")
		if !rc.RetCode.IsWarning() || !pendingOnN2 || !isActionable(rc) {
			t.Errorf("entry for the hanging node = %+v", rc)
		}
		for _, node := range []string{"n1", "n3"} {
			if v := e.replicas("data")[node].Volumes[0]; v.DevicePath == "" {
				t.Errorf("%s waits for n2: %+v", node, v)
			}
		}
		start = time.Now()
		e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"other","volume_sizes":[65536],`+
				`"select_filter":{"node_name_list":["n1","n3"]}}`)
		if elapsed := time.Since(start); elapsed > time.Second {
			t.Errorf("a resource on other nodes took %s", elapsed)
		}
		start = time.Now()
		for attempt := range 2 {
			r = e.mustSend("PUT", "/v1/resource-definitions/data/volume-definitions/0?wait=false",
				`{"size_kib":131072}`)
			if rc, ok := r.findEntry(v1.WarnVolumeDefinitionResizeSameSize); attempt > 0 && !ok {
				t.Errorf("the repeated resize returned %+v: %s", rc, r.body)
			}
		}
		if elapsed := time.Since(start); elapsed > time.Second {
			t.Errorf("requests with wait=false took %s", elapsed)
		}
		hangs.Store(false)
		close(release)
		if _, err := await(e, "/v1/resource-definitions/data/resources/n2/volumes/0", func(v v1.Volume) bool {
			return v.DevicePath != "" && *v.UsableSizeKiB == 131072
		}); err != nil {
			t.Error(err)
		}
	}, func(e *env) {
		release = make(chan struct{})
		e.WrapHost = func(n *cluster.Node, h hostio.Host) hostio.Host {
			if n.Name != "n2" {
				return h
			}
			return &hangingHost{Host: h, hangs: &hangs, release: release}
		}
	})
}

// TestLostNode checks that a lost node and its replicas are removed from the database and that the host
// itself is not touched.
func TestLostNode(t *testing.T) {
	run(t, 3, func(e *env) {
		spawnOnAllNodes(e).wantStatus(http.StatusCreated)
		device := e.replicas("data")["n2"].Volumes[0].DevicePath
		e.stopSatellite("n2")
		r := e.mustSend("DELETE", "/v1/nodes/n2/lost", "").wantFirst(200, v1.MaskNode|v1.MaskDelete|v1.Deleted)
		if r.firstEntry().Correction == "" {
			t.Errorf("the response does not mention what remains on the host: %s", r.body)
		}
		if remaining := e.replicas("data"); len(remaining) != 2 {
			t.Errorf("%d replicas remain, want 2", len(remaining))
		}
		if e.Node("n2").Machine.DeviceSize(device) < 0 {
			t.Error("the lost node's device was removed")
		}
		e.send("GET", "/v1/nodes/n2", "").wantStatus(http.StatusNotFound)
	})
}

// TestClientDisconnects checks that a stored change is carried out even if the client stops waiting for it.
func TestClientDisconnects(t *testing.T) {
	var hangs atomic.Bool
	var release chan struct{}
	run(t, 2, func(e *env) {
		hangs.Store(true)
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() {
			defer close(done)
			body := strings.NewReader(`{"resource_definition_name":"data","volume_sizes":[65536]}`)
			r := httptest.NewRequestWithContext(ctx, "POST", "/v1/resource-groups/grp/spawn", body)
			e.Controller().API().ServeHTTP(httptest.NewRecorder(), r)
		}()
		synctest.Wait()
		cancel()
		<-done
		hangs.Store(false)
		close(release)
		for _, node := range []string{"n1", "n2"} {
			if _, err := await(e, "/v1/resource-definitions/data/resources/"+node+"/volumes/0", func(v v1.Volume) bool {
				return v.DevicePath != ""
			}); err != nil {
				t.Error(err)
			}
		}
		if reports := decode[[]v1.ErrorReport](e.mustSend("GET", "/v1/error-reports", "")); len(reports) != 0 {
			t.Errorf("an error report was written: %+v", reports)
		}
	}, func(e *env) {
		release = make(chan struct{})
		e.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
			return &hangingHost{Host: h, hangs: &hangs, release: release}
		}
	})
}
