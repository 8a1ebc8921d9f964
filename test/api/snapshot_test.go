package api

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// takeSnapshot takes a snapshot of a resource on the given nodes, as the doctor does.
func (e *env) takeSnapshot(definition, name string, nodes ...string) {
	e.t.Helper()
	_, err := e.Controller().Engine().Do(e.t.Context(), "test", func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get(definition)
		var rs []*model.Resource
		for _, n := range nodes {
			r, ok := tx.Resources.Get(definition, n)
			if !ok {
				e.t.Fatalf("no replica on %s", n)
			}
			rs = append(rs, r)
		}
		snapshotting.Request(tx, d, name, rs)
		return nil
	})
	if err != nil {
		e.t.Fatal(err)
	}
	synctest.Wait()
}

// TestSnapshotEndpoints checks how clients list, read and delete snapshots.
func TestSnapshotEndpoints(t *testing.T) {
	run(t, 3, func(e *env) {
		for _, rd := range []string{"data", "web"} {
			e.mustSend("POST", "/v1/resource-groups/grp/spawn", `{"resource_definition_name":"`+rd+
				`","volume_sizes":[65536,32768],"select_filter":{"node_name_list":["n1","n2"]}}`)
		}
		e.takeSnapshot("data", "first", "n1", "n2")
		e.takeSnapshot("data", "second", "n2")
		e.takeSnapshot("web", "first", "n1")
		expectList := func(path string, want ...string) {
			t.Helper()
			var got []string
			for _, s := range decode[[]v1.Snapshot](e.mustSend("GET", path, "")) {
				got = append(got, s.ResourceName+"/"+s.Name)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s has %v, want %v", path, got, want)
			}
		}
		expectList("/v1/view/snapshots", "data/first", "data/second", "web/first")
		expectList("/v1/view/snapshots?resources=DATA&offset=0&limit=0", "data/first", "data/second")
		expectList("/v1/view/snapshots?nodes=n1", "data/first", "web/first")
		expectList("/v1/view/snapshots?limit=1&offset=1", "data/second")
		expectList("/v1/resource-definitions/web/snapshots", "web/first")
		s := decode[v1.Snapshot](e.mustSend("GET", "/v1/resource-definitions/Data/snapshots/FIRST", ""))
		definitionOK := len(s.VolumeDefinitions) == 2 && s.VolumeDefinitions[1].SizeKiB == 32768 &&
			s.SnapshotDefinitionProps["SequenceNumber"] == "1"
		succeeded := slices.Equal(s.Nodes, []string{"n1", "n2"}) && slices.Contains(s.Flags, "SUCCESSFUL")
		perNodeOK := len(s.Snapshots) == 2 && s.Snapshots[0].CreateTimestamp != 0 &&
			len(s.Snapshots[0].SnapshotVolumes) == 2
		if !definitionOK || !succeeded || !perNodeOK {
			t.Errorf("snapshot = %+v", s)
		}
		for _, path := range []string{"/v1/resource-definitions/data/snapshots/none",
			"/v1/resource-definitions/none/snapshots/first", "/v1/resource-definitions/none/snapshots"} {
			e.send("GET", path, "").wantStatus(http.StatusNotFound)
		}
		r := e.send("DELETE", "/v1/resource-definitions/data", "")
		if code := r.firstEntry().RetCode; r.status != http.StatusInternalServerError ||
			code.Number() != v1.FailExistsSnapshotDefinition.Number() {
			t.Errorf("deleting the definition returned %d, %+v", r.status, r.firstEntry())
		}
		e.mustSend("DELETE", "/v1/resource-definitions/data/snapshots/first?nodes=n1", "")
		synctest.Wait()
		if s := decode[v1.Snapshot](e.mustSend("GET", "/v1/resource-definitions/data/snapshots/first",
			"")); !slices.Equal(s.Nodes, []string{"n2"}) {
			t.Errorf("snapshot after deleting it on n1 = %+v", s)
		}
		rcs := e.mustSend("DELETE", "/v1/resource-definitions/data/snapshots/first", "").entries()
		refsOK := rcs[0].ObjRefs["Snapshot"] == "first" && rcs[0].ObjRefs["RscDfn"] == "data"
		if !refsOK || (!strings.Contains(rcs[0].Message, "snapshot 'first' of resource 'data'") &&
			!strings.Contains(rcs[0].Message, "Snapshot 'first' of resource 'data'")) {
			t.Errorf("the deletion returned %+v", rcs)
		}
		for _, missing := range []string{
			"/v1/resource-definitions/data/snapshots/first", "/v1/resource-definitions/none/snapshots/first",
			"/v1/resource-definitions/data/snapshots/second?nodes=n1",
		} {
			if rcs := e.mustSend("DELETE", missing, "").entries(); rcs[0].RetCode.Number() != v1.WarnNotFound.Number() {
				t.Errorf("%s returned %+v", missing, rcs)
			}
		}
		synctest.Wait()
		expectList("/v1/view/snapshots", "data/second", "web/first")
	})
}

// TestAutomaticSnapshots checks that automatic snapshots are taken at the configured interval, that the
// oldest are deleted beyond the configured number, and that manual snapshots are kept.
func TestAutomaticSnapshots(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		e.takeSnapshot("data", "manual", "n1", "n2")
		e.mustSend("PUT", "/v1/resource-definitions/data",
			`{"override_props":{"AutoSnapshot/RunEvery":"15","AutoSnapshot/Keep":"3"}}`)
		names := func() (out []string) {
			for _, s := range decode[[]v1.Snapshot](e.mustSend("GET", "/v1/resource-definitions/data/snapshots", "")) {
				out = append(out, s.Name)
				if auto := slices.Contains(s.Flags, "AUTO_SNAPSHOT"); auto != strings.HasPrefix(s.Name, "autoSnap") ||
					!slices.Contains(s.Flags, "SUCCESSFUL") {
					t.Errorf("%s has the flags %v", s.Name, s.Flags)
				}
			}
			return out
		}
		time.Sleep(10 * time.Second) // simulated time
		if got := names(); !slices.Equal(got, []string{"autoSnap00000", "manual"}) {
			t.Errorf("initial snapshots = %v", got)
		}
		time.Sleep(61 * time.Minute)
		if got := names(); !slices.Equal(got, []string{"autoSnap00002", "autoSnap00003", "autoSnap00004", "manual"}) {
			t.Errorf("snapshots after an hour = %v", got)
		}
		e.stopSatellite("n1")
		e.stopSatellite("n2")
		time.Sleep(20 * time.Minute)
		status := decode[v1.ClusterStatus](e.mustSend("GET", "/v1/status", ""))
		if !slices.ContainsFunc(status.Alerts, func(n v1.Alert) bool {
			return n.Kind == v1.AlertBackup && n.Resource == "data" && n.Cause != ""
		}) {
			t.Errorf("no alert for the missed snapshots: %+v", status.Alerts)
		}
		e.startSatellite("n1")
		e.startSatellite("n2")
		time.Sleep(2 * time.Minute)
		if status := decode[v1.ClusterStatus](e.mustSend("GET", "/v1/status", "")); slices.ContainsFunc(status.Alerts,
			func(n v1.Alert) bool {
				return n.Kind != v1.AlertUnauthenticated && !strings.Contains(n.Message, "not replicated")
			}) {
			t.Errorf("alerts remain after the nodes returned: %+v", status.Alerts)
		}
		if got := names(); !slices.Contains(got, "autoSnap00005") {
			t.Errorf("snapshots after the nodes returned = %v", got)
		}
	})
}
