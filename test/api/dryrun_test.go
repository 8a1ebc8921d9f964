package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// dryRun sends a request as a dry run, checks that it changes nothing, and returns the plan.
func (e *env) dryRun(method, path, body string) v1.Plan {
	e.t.Helper()
	synctest.Wait() // background work must not be attributed to the dry run
	rev, mutations := e.World().Rev, e.countMutations()
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}
	r := e.send(method, path+separator+"dry_run=true", body).wantStatus(http.StatusOK)
	var out v1.Plan
	dec := json.NewDecoder(bytes.NewReader(r.body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&out); err != nil {
		e.t.Errorf("%s did not return a plan: %v: %s", r.request, err, r.body)
	}
	synctest.Wait()
	if got := e.World().Rev; got != rev {
		e.t.Errorf("%s: the dry run changed the state from revision %d to %d", r.request, rev, got)
	}
	if got := e.countMutations(); got != mutations {
		e.t.Errorf("%s: the dry run ran %d mutating commands", r.request, got-mutations)
	}
	return out
}

// countMutations returns the number of mutating commands that have been run on all hosts.
func (e *env) countMutations() int {
	n := 0
	for i := range 3 {
		if node := e.Node(nodeName(i)); node != nil {
			n += len(node.Machine.Changes())
		}
	}
	return n
}

// mutatingRequests lists one request for every mutating endpoint.
const mutatingRequests = `
POST /v1/nodes {"name":"n9","type":"Auxiliary"}
PUT /v1/nodes/n1 {"override_props":{"Aux/x":"1"}}
POST /v1/operations/failed/acknowledge
POST /v1/operations/running/cancel
DELETE /v1/nodes/n3
DELETE /v1/nodes/aux1/lost
PUT /v1/nodes/aux1/restore
PUT /v1/nodes/n1/evacuate
PUT /v1/nodes/n1/reconnect
POST /v1/nodes/n3/maintenance/enter
POST /v1/nodes/n3/maintenance/exit
PUT /v1/nodes/aux1/adopt
PUT /v1/nodes/aux1/leave
PUT /v1/nodes/n1/revoke
POST /v1/controller/rotate-ca
POST /v1/nodes/n1/join-token
POST /v1/nodes/n1/net-interfaces {"name":"eth1","address":"10.0.0.1"}
PUT /v1/nodes/n1/net-interfaces/default {"address":"10.0.0.2"}
DELETE /v1/nodes/n1/net-interfaces/default
POST /v1/nodes/n1/storage-pools {"storage_pool_name":"other","provider_kind":"FILE","props":{"StorDriver/StorPoolName":"/other"}}
PUT /v1/nodes/n1/storage-pools/pool {"override_props":{"Aux/x":"1"}}
DELETE /v1/nodes/n3/storage-pools/pool
POST /v1/nodes/n1/storage-pools/pool/orphans/stray/import
POST /v1/nodes/n3/storage-pools/pool/drain
POST /v1/nodes/n1/storage-pools/pool/rebuild
POST /v1/actions/rebalance
POST /v1/trash/old/restore
DELETE /v1/trash/old
POST /v1/resource-definitions/data/move
POST /v1/resource-definitions/data/resources/n1/move {"to_pool":"pool"}
POST /v1/controller/recovery
POST /v1/storage-pool-definitions {"storage_pool_name":"other"}
PUT /v1/storage-pool-definitions/pool {"override_props":{"Aux/x":"1"}}
DELETE /v1/storage-pool-definitions/unused
POST /v1/resource-groups {"name":"new"}
PUT /v1/resource-groups/grp {"select_filter":{"place_count":3}}
DELETE /v1/resource-groups/empty
POST /v1/resource-groups/grp/spawn {"resource_definition_name":"new","volume_sizes":[65536]}
POST /v1/resource-groups/grp/adjust
POST /v1/resource-groups/adjustall
POST /v1/resource-groups/empty/volume-groups {}
PUT /v1/resource-groups/grp/volume-groups/0 {"override_props":{"Aux/x":"1"}}
DELETE /v1/resource-groups/grp/volume-groups/0
POST /v1/resource-definitions {"resource_definition":{"name":"new"}}
PUT /v1/resource-definitions/data {"override_props":{"Aux/x":"1"}}
DELETE /v1/resource-definitions/data
POST /v1/resource-definitions/data/volume-definitions {"volume_definition":{"size_kib":65536}}
PUT /v1/resource-definitions/data/volume-definitions/0 {"size_kib":131072}
DELETE /v1/resource-definitions/data/volume-definitions/0
POST /v1/resource-definitions/data/resources [{"resource":{"node_name":"n3","props":{"StorPoolName":"pool"}}}]
POST /v1/resource-definitions/data/resources/n3 {"resource":{"props":{"StorPoolName":"pool"}}}
PUT /v1/resource-definitions/data/resources/n1 {"override_props":{"Aux/x":"1"}}
DELETE /v1/resource-definitions/data/resources/n1
POST /v1/resource-definitions/data/resources/n3/make-available {"diskful":true}
POST /v1/resource-definitions/data/resources/n3/unmake-available
DELETE /v1/resource-definitions/data/resources
POST /v1/resource-definitions/data/resources/n1/activate
POST /v1/resource-definitions/data/resources/n1/deactivate
POST /v1/resource-definitions/data/autoplace {"select_filter":{"place_count":3}}
PUT /v1/resource-definitions/data/resources/n1/volumes/0 {"override_props":{"Aux/x":"1"}}
DELETE /v1/resource-definitions/kept/snapshots/s1
PUT /v1/node-connections/n1/n2 {"override_props":{"Aux/x":"1"}}
PUT /v1/resource-definitions/data/resource-connections/n1/n2 {"override_props":{"Aux/x":"1"}}
POST /v1/resource-definitions/kept/snapshots {"name":"s2"}
POST /v1/actions/snapshot/multi {"snapshots":[{"name":"s3","resource_name":"kept"}]}
POST /v1/resource-definitions/kept/snapshot-restore-volume-definition/s1 {"to_resource":"copy"}
POST /v1/resource-definitions/kept/snapshot-restore-resource/s1 {"to_resource":"copy","nodes":["n1"]}
POST /v1/resource-definitions/kept/clone {"name":"twin","node":"n1"}
POST /v1/resource-definitions/kept/snapshot-rollback/s1 {}
POST /v1/resource-definitions/kept/prepare-deletion {"uuid":"$kept","snapshot_uuids":["$s1"]}
PUT /v1/resource-definitions/kept/snapshots/s1 {"override_props":{"Aux/x":"1"}}
POST /v1/controller/properties {"override_props":{"Aux/x":"1"}}
DELETE /v1/controller/properties/Aux/here
PUT /v1/key-value-store/store {"override_props":{"k":"2"}}
DELETE /v1/key-value-store/store
PUT /v1/files/%2Fetc%2Fx {"content":"b25l"}
DELETE /v1/files/%2Fetc%2Fx
POST /v1/resource-definitions/data/files/%2Fetc%2Fx
DELETE /v1/resource-definitions/data/files/%2Fetc%2Fx
POST /v1/controller/auth/initialize-token-auth {}
POST /v1/controller/auth/token {"description":"laptop"}
PUT /v1/controller/auth/token/1 {"is_active":false}
DELETE /v1/controller/auth/token/1
PUT /v1/controller/config {"log":{"level":"DEBUG"}}
POST /v1/notifications/receivers {"name":"ops","kind":"slack","secret_url":"https://example.com/x"}
DELETE /v1/notifications/receivers/ops
POST /v1/notifications/silences {"duration":"1h"}
DELETE /v1/notifications/silences/x
PATCH /v1/error-reports {}
DELETE /v1/error-reports/whatever
POST /v1/encryption/passphrase {"new_passphrase":"correct horse"}
POST /v1/physical-storage/n1 {"provider_kind":"LVM","device_paths":["/dev/vdb"]}
`

// skippedEndpoints lists the endpoints that are missing from mutatingRequests. Most of them need DRBD,
// encryption or an offline node, which the test cluster does not have. TestDryRunOfBackups covers remotes,
// schedules and backups, and TestDryRun in package scrub covers scrubs.
const skippedEndpoints = "/nodes/ebs /drbd-proxy /toggle-disk /migrate-disk /evict /encryption-passphrase /remotes " +
	"/schedules /internal/backups /scrub"

// TestDryRunOfEveryMutatingCall checks that a dry run of every mutating endpoint returns a plan and changes
// nothing.
func TestDryRunOfEveryMutatingCall(t *testing.T) {
	run(t, 3, func(e *env) {
		if err := e.Node("n1").Machine.AddForeignFile("/pool/stray_00000.img", 'f', 8<<20); err != nil {
			t.Fatal(err)
		}
		e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"node_name_list":["n1","n2"]}}`)
		for _, prepare := range []string{"/v1/resource-groups/grp/volume-groups {}",
			`/v1/resource-groups {"name":"empty"}`,
			`/v1/storage-pool-definitions {"storage_pool_name":"unused"}`,
			`/v1/nodes {"name":"aux1","type":"Auxiliary"}`,
			`/v1/resource-definitions {"resource_definition":{"name":"copy"}}`,
			`/v1/controller/properties {"override_props":{"Aux/here":"1"}}`} {
			path, body, _ := strings.Cut(prepare, " ")
			e.mustSend("POST", path, body)
		}
		e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"kept","volume_sizes":[65536],"select_filter":{"node_name_list":["n1","n2"]}}`)
		e.takeSnapshot("kept", "s1", "n1", "n2")
		e.mustSend("POST", "/v1/resource-groups/grp/spawn", `{"resource_definition_name":"old","volume_sizes":[65536],
			"resource_definition_props":{"Holdfast/TrashRetentionHours":"1"}}`)
		e.mustSend("DELETE", "/v1/resource-definitions/old", "")
		e.mustSend("PUT", "/v1/nodes/aux1/evacuate", "")
		e.mustSend("PUT", "/v1/key-value-store/store", `{"override_props":{"k":"1"}}`)
		e.mustSend("PUT", "/v1/files/%2Fetc%2Fx", `{"content":"b25l"}`)
		e.mustSend("POST", "/v1/controller/auth/token", `{"description":"first"}`)
		e.addOperations()
		e.pinIdentity("n1")
		synctest.Wait()
		var covered [][2]string
		for line := range strings.SplitSeq(strings.TrimSpace(e.withUUIDs(mutatingRequests)), "\n") {
			parts := append(strings.SplitN(line, " ", 3), "")
			covered = append(covered, [2]string{parts[0], parts[1]})
			if strings.HasPrefix(parts[1], "/v1/physical-storage") {
				// The hosts have no LVM, so an error about that is acceptable in place of a plan.
				e.send(parts[0], parts[1]+"?dry_run=true", parts[2])
				continue
			}
			p := e.dryRun(parts[0], parts[1], parts[2])
			if len(p.Messages) == 0 || v1.HasError(p.Messages) {
				t.Errorf("%s: plan messages = %+v", line, p.Messages)
			}
		}
		for _, rt := range server.Endpoints() {
			if rt.Write == nil || slices.ContainsFunc(strings.Fields(skippedEndpoints), func(p string) bool {
				return strings.Contains(rt.Path(), p)
			}) {
				continue
			}
			if rt.Method() != http.MethodPost && rt.Path() == "/v1/encryption/passphrase" {
				continue // there is no passphrase to enter or change
			}
			if !slices.ContainsFunc(covered, func(a [2]string) bool {
				return a[0] == rt.Method() && pathMatches(rt.Path(), a[1])
			}) {
				t.Errorf("%s %s is not covered by a dry run", rt.Method(), rt.Path())
			}
		}
	})
}

// withUUIDs replaces the placeholders for the resource "kept" and its snapshot.
func (e *env) withUUIDs(requests string) string {
	w := e.Controller().Engine().World()
	d, _ := w.Definitions.Get("kept")
	s, _ := w.Snapshots.Get("kept", "s1")
	return strings.NewReplacer("$kept", d.UUID, "$s1", s.UUID).Replace(requests)
}

// addOperations stores the operations "failed" and "running". The latter is a queued backup.
func (e *env) addOperations() {
	if _, err := e.Controller().Engine().Do(e.t.Context(), "test", func(tx *model.Tx) error {
		operation.Start(tx, model.Operation{ID: "failed", Kind: "snapshot", Resources: []string{"kept"}})
		operation.End(tx, "failed", errors.New("no space"))
		backingup.Start(tx, &model.Transfer{ID: "running", Kind: model.TransferBackup, Definition: "kept",
			Phase: model.TransferQueued})
		return nil
	}); err != nil {
		e.t.Fatal(err)
	}
}

// pinIdentity gives a node the key that an in-process satellite does not have.
func (e *env) pinIdentity(node string) {
	if _, err := e.Controller().Engine().Do(e.t.Context(), "test", func(tx *model.Tx) error {
		n, _ := tx.Nodes.Get(node)
		next := *n
		next.Identity = "key"
		tx.PutNode(&next)
		return nil
	}); err != nil {
		e.t.Fatal(err)
	}
}

func pathMatches(template, path string) bool {
	if prefix, ok := strings.CutSuffix(template, "{key...}"); ok {
		return strings.HasPrefix(path, prefix)
	}
	_, ok := matchPath(template, path)
	return ok
}

// TestDryRunParameterIsFailSafe checks that a request with a dry_run parameter is executed only if the value
// is clearly false.
func TestDryRunParameterIsFailSafe(t *testing.T) {
	run(t, 1, func(e *env) {
		for _, q := range []string{"?dry_run=true", "?dry_run=True", "?dry_run=1", "?dry_run=yes", "?dry_run",
			"?dry_run=", "?dry_run=ture"} {
			rev := e.World().Rev
			if decode[v1.Plan](e.mustSend("POST", "/v1/resource-definitions"+q,
				`{"resource_definition":{"name":"data"}}`)); e.World().Rev != rev {
				t.Fatalf("%s was executed", q)
			}
		}
		e.send("POST", "/v1/resource-definitions?dry_run=true", `{"resource_definition":{"name":"-"}}`).
			wantError(500, v1.FailInvalidResourceName)
		e.send("POST", "/v1/resource-definitions?dry_run=false", `{"resource_definition":{"name":"data"}}`).
			wantStatus(http.StatusCreated)
	})
}

// plannedCommands returns the commands of a plan by node.
func plannedCommands(p v1.Plan) map[string][]string {
	out := map[string][]string{}
	for _, n := range p.Nodes {
		for _, s := range n.Steps {
			if !strings.HasPrefix(s.Command, "write ") && !strings.HasPrefix(s.Command, "remove ") {
				out[n.Node] = append(out[n.Node], s.Command)
			}
		}
	}
	return out
}

// TestPlansMatchExecution compares the planned commands with the commands that the real request runs.
func TestPlansMatchExecution(t *testing.T) {
	calls := []struct{ name, method, path, body string }{
		{"spawn", "POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536]}`},
		{"spawn with two volumes", "POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"pair","volume_sizes":[65536,4096]}`},
		{"grow", "PUT", dataVolumePath, `{"size_kib":131072}`},
		{"another volume", "POST", "/v1/resource-definitions/data/volume-definitions",
			`{"volume_definition":{"size_kib":8192}}`},
		{"another replica", "POST", "/v1/resource-definitions/data/autoplace", `{"select_filter":{"place_count":3}}`},
		{"delete a replica", "DELETE", "/v1/resource-definitions/data/resources/n2", ``},
		{"delete a volume", "DELETE", "/v1/resource-definitions/data/volume-definitions/1", ``},
		{"delete", "DELETE", "/v1/resource-definitions/data", ``},
	}
	run(t, 3, func(e *env) {
		for _, call := range calls {
			p := e.dryRun(call.method, call.path, call.body)
			want := plannedCommands(p)
			if len(want) == 0 || len(p.Changes) == 0 {
				t.Errorf("%s: the plan has no steps or no changes: %+v", call.name, p)
			}
			for i := range 3 {
				e.Node(nodeName(i)).Machine.ForgetCommands()
			}
			e.mustSend(call.method, call.path, call.body)
			synctest.Wait()
			for i := range 3 {
				compareCommands(e, call.name, nodeName(i), want[nodeName(i)])
			}
		}
	})
}

// compareCommands checks that every planned command was run on a node and that no other mutating command was
// run.
func compareCommands(e *env, call, node string, want []string) {
	e.t.Helper()
	var ran, changed []string
	for _, r := range e.Node(node).Machine.Commands() {
		ran = append(ran, r.String())
		if r.Modified {
			changed = append(changed, r.String())
		}
	}
	for _, c := range want {
		if !slices.Contains(ran, c) {
			e.t.Errorf("%s: on %s, %q was planned but not run; ran: %q", call, node, c, changed)
		}
	}
	for _, c := range changed {
		if !slices.Contains(want, c) {
			e.t.Errorf("%s: on %s, %q was run but not planned; planned: %q", call, node, c, want)
		}
	}
}

// TestPlanReportsConsequences checks that a plan reports changes in redundancy, destructive steps and
// unreachable nodes.
func TestPlanReportsConsequences(t *testing.T) {
	run(t, 3, func(e *env) {
		p := e.dryRun("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536]}`)
		startsEmpty := len(p.Redundancy) == 1 && p.Redundancy[0].Before == "0 diskful"
		if !startsEmpty ||
			p.Redundancy[0].After != "2 diskful (not replicated)" || p.Redundancy[0].Warning == "" {
			t.Errorf("spawning: %+v", p.Redundancy)
		}
		e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"node_name_list":["n1","n2"]}}`)
		p = e.dryRun("DELETE", "/v1/resource-definitions/data", "")
		if len(p.Redundancy) != 1 || !strings.Contains(p.Redundancy[0].Warning, "would go to the trash") {
			t.Errorf("deleting with the default retention: %+v", p.Redundancy)
		}
		e.mustSend("PUT", "/v1/resource-definitions/data", `{"override_props":{"Holdfast/TrashRetentionHours":"0"}}`)
		p = e.dryRun("DELETE", "/v1/resource-definitions/data/resources/n1", "")
		if len(p.Redundancy) != 1 || p.Redundancy[0].After != "1 diskful" ||
			!strings.Contains(p.Redundancy[0].Warning, "would be destroyed") {
			t.Errorf("deleting a replica: %+v", p.Redundancy)
		}
		destructive := 0
		for _, s := range p.Nodes[0].Steps {
			if s.Destructive {
				destructive++
			}
		}
		onlyN1 := len(p.Nodes) == 1 && p.Nodes[0].Node == "n1"
		if !onlyN1 || !p.Nodes[0].Reachable || destructive == 0 {
			t.Errorf("deleting a replica: %+v", p.Nodes)
		}
		p = e.dryRun("DELETE", "/v1/resource-definitions/data", "")
		if len(p.Redundancy) != 1 || !strings.Contains(p.Redundancy[0].Warning, "last replica") {
			t.Errorf("deleting the definition: %+v", p.Redundancy)
		}
		if !slices.ContainsFunc(p.Changes, func(c v1.PlanChange) bool {
			return c.Object == "resource-definition" && c.Name == "data" && c.Action == v1.PlanActionDestroy
		}) {
			t.Errorf("deleting the definition: changes = %+v", p.Changes)
		}
		if p = e.dryRun("PUT", dataVolumePath, `{"size_kib":131072}`); len(p.Redundancy) != 0 ||
			!strings.Contains(p.Changes[0].Details, "131072") {
			t.Errorf("growing: %+v", p)
		}
		e.stopSatellite("n2")
		p = e.dryRun("PUT", dataVolumePath, `{"size_kib":131072}`)
		onlyN2Offline := len(p.Nodes) == 2 && p.Nodes[0].Reachable && !p.Nodes[1].Reachable
		if !onlyN2Offline || !strings.Contains(p.Nodes[1].Reason, "OFFLINE") {
			t.Errorf("with n2 offline: %+v", p.Nodes)
		}
	})
}

// TestPlacementIsExplained checks that a plan has a decision and a reason for each pool, even if placement
// fails, and that the real error has the same reasons in its details.
func TestPlacementIsExplained(t *testing.T) {
	run(t, 3, func(e *env) {
		e.mustSend("PUT", "/v1/nodes/n2", `{"override_props":{"AutoplaceTarget":"false"}}`)
		p := e.dryRun("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536]}`)
		chosen := 0
		seen := map[string]bool{}
		for _, v := range p.Placement {
			seen[v.Node+"/"+v.StoragePool] = true
			if v.Reason == "" || v.Code == "" {
				t.Errorf("decision without a reason: %+v", v)
			}
			if v.Decision == "chosen" {
				chosen++
			}
			excluded := v.Decision == "rejected" && v.Code == "autoplace_target"
			if v.Node == "n2" && v.StoragePool == "pool" && !excluded {
				t.Errorf("decision for n2 = %+v", v)
			}
		}
		if pools := decode[[]v1.StoragePool](e.mustSend("GET", "/v1/view/storage-pools",
			"")); len(seen) != len(pools) || chosen != 2 {
			t.Errorf("%d of %d pools were evaluated, %d chosen: %+v", len(seen), len(pools), chosen, p.Placement)
		}
		const threeReplicas = `{"resource_definition_name":"data","volume_sizes":[65536],` +
			`"select_filter":{"place_count":3}}`
		p = e.dryRun("POST", "/v1/resource-groups/grp/spawn", threeReplicas)
		if len(p.Placement) == 0 || !v1.HasError(p.Messages) || len(p.Changes)+len(p.Nodes) != 0 {
			t.Errorf("plan of a failing placement = %+v", p)
		}
		rc := e.send("POST", "/v1/resource-groups/grp/spawn", threeReplicas).firstEntry()
		for _, v := range p.Placement {
			if v.Node == "n2" && v.StoragePool == "pool" && !strings.Contains(rc.Details, v.Reason) {
				t.Errorf("the details do not contain %q: %s", v.Reason, rc.Details)
			}
		}
	})
}
