package api

import (
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// runWithLayers runs a test on three hosts with DRBD, LUKS, caches and cgroups.
func runWithLayers(t *testing.T, test func(e *env)) {
	t.Helper()
	run(t, 3, func(e *env) {
		for i := range 3 {
			n := e.Node(nodeName(i))
			n.Stop()
			simhost.NewCaches(n.Machine)
			simhost.NewBcache(n.Machine)
			simhost.NewThrottles(n.Machine)
			n.Machine.Register("id", func(*simhost.Machine, hostio.Cmd) hostio.Result {
				return hostio.Result{Stdout: []byte("7\n")}
			})
			n.Start(slog.New(slog.DiscardHandler))
		}
		time.Sleep(time.Minute) // simulated time
		e.mustSend("POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`)
		test(e)
	}, func(e *env) { e.Network = simhost.NewNetwork() })
}

// plannedCall is a request whose dry-run plan is compared with the commands that it really runs.
type plannedCall struct {
	name, method, path, body string
	// optional lists planned commands that may turn out to be unnecessary. It maps the prefix of each such
	// command to the reason.
	optional map[string]string
}

// TestLayeredPlansMatchExecution checks, over the life cycle of each layer stack, that every mutating command
// was in the plan and that every planned command is run.
func TestLayeredPlansMatchExecution(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	stacks := map[string][2]string{
		"replicated": {
			`["DRBD","STORAGE"]`, `{"FileSystem/Type":"ext4","FileSystem/MkfsParams":"-L data","FileSystem/User":"7"}`,
		},
		"xfs":   {`["DRBD","STORAGE"]`, `{"FileSystem/Type":"xfs","FileSystem/User":"7"}`},
		"plain": {`["STORAGE"]`, `{"FileSystem/Type":"ext4","sys/fs/blkio_throttle_write":"1048576"}`},
		"limited": {
			`["DRBD","STORAGE"]`, `{"sys/fs/blkio_throttle_write":"1048576","sys/fs/blkio_throttle_read_iops":"100"}`,
		},
		"encrypted":         {`["DRBD","LUKS","STORAGE"]`, `{"FileSystem/Type":"ext4"}`},
		"external metadata": {`["DRBD","STORAGE"]`, `{"StorPoolNameDrbdMeta":"pool"}`},
		"writecache": {`["DRBD","WRITECACHE","STORAGE"]`,
			`{"Writecache/PoolName":"pool","Writecache/Size":"20%"}`},
		"cache":  {`["DRBD","CACHE","STORAGE"]`, `{"Cache/CachePool":"pool","Cache/MetaPool":"pool"}`},
		"bcache": {`["DRBD","BCACHE","STORAGE"]`, `{"BCache/PoolName":"pool"}`},
		"all": {
			`["DRBD","WRITECACHE","LUKS","STORAGE"]`,
			`{"Writecache/PoolName":"pool","Writecache/Size":"20%","StorPoolNameDrbdMeta":"pool",` +
				`"FileSystem/Type":"ext4"}`,
		},
	}
	for name, c := range stacks {
		t.Run(name, func(t *testing.T) {
			runWithLayers(t, func(e *env) {
				e.mustSend("POST", "/v1/resource-groups",
					fmt.Sprintf(`{"name":"lay","props":%s,"select_filter":{"place_count":2,"layer_stack":%s}}`,
						c[1], c[0]))
				for _, call := range layeredCalls(strings.Contains(c[0], "DRBD")) {
					// bcache cannot be resized while DRBD holds it open.
					if name == "bcache" && call.name == "grow" {
						continue
					}
					want := expectedFileSystems(call.name, strings.Contains(c[0], "DRBD"))
					if !strings.Contains(c[1], "FileSystem/Type") {
						want = 0
					}
					if name == "plain" {
						// Without DRBD, each replica has its own file system.
						want = map[string]int{"spawn": 2, "another replica": 1}[call.name]
					}
					if got := strings.Count(fmt.Sprint(e.checkPlan(call)), "mkfs."); got != want {
						t.Errorf("%s: %d file systems were planned, want %d", call.name, got, want)
					}
				}
			})
		})
	}
}

// expectedFileSystems returns how many file systems a request creates: one per replicated volume, or one per
// new replica without DRBD.
func expectedFileSystems(call string, replicated bool) int {
	switch {
	case call == "spawn" && !replicated:
		return 2
	case call == "spawn", call == "add a volume", call == "another replica" && !replicated:
		return 1
	}
	return 0
}

func layeredCalls(replicated bool) []plannedCall {
	calls := []plannedCall{
		{
			name:   "spawn",
			method: "POST",
			path:   "/v1/resource-groups/lay/spawn",
			body: `{"resource_definition_name":"data","volume_sizes":[65536],` +
				`"select_filter":{"node_name_list":["n1","n2","n3"]}}`,
		},
		{name: "grow", method: "PUT", path: dataVolumePath, body: `{"size_kib":131072}`},
		{
			name:   "another replica",
			method: "POST",
			path:   "/v1/resource-definitions/data/autoplace",
			body:   `{"select_filter":{"place_count":3}}`,
		},
	}
	if replicated {
		calls = append(calls, plannedCall{
			name:   "toggle to diskless",
			method: "PUT",
			path:   "/v1/resource-definitions/data/resources/n3/toggle-disk/diskless",
		},
			plannedCall{
				name:   "add a volume",
				method: "POST",
				path:   "/v1/resource-definitions/data/volume-definitions",
				body:   `{"volume_definition":{"size_kib":65536}}`,
			},
			plannedCall{
				name:   "delete the volume",
				method: "DELETE",
				path:   "/v1/resource-definitions/data/volume-definitions/1",
			},
			plannedCall{
				name:     "toggle to diskful",
				method:   "PUT",
				path:     "/v1/resource-definitions/data/resources/n3/toggle-disk/diskful/pool",
				optional: map[string]string{"tee /sys/fs/cgroup/": "a reattached loop device still has its limits"},
			})
	}
	return append(calls, plannedCall{
		name:   "delete a replica",
		method: "DELETE",
		path:   "/v1/resource-definitions/data/resources/n3",
	},
		plannedCall{name: "delete", method: "DELETE", path: "/v1/resource-definitions/data"})
}

// checkPlan sends a request first as a dry run and then for real, and compares the planned commands with the
// executed commands. It returns the planned commands by node.
func (e *env) checkPlan(call plannedCall) map[string][]string {
	e.t.Helper()
	body := call.body
	if body == "" {
		body = "{}"
	}
	p := e.dryRun(call.method, call.path, body)
	for _, n := range p.Nodes {
		for _, st := range n.Steps {
			if st.Effect == "blocked" {
				e.t.Errorf("%s: the plan is blocked on %s: %s", call.name, n.Node, st.Reason)
			}
		}
	}
	want := plannedCommands(p)
	for i := range 3 {
		e.Node(nodeName(i)).Machine.ForgetCommands()
	}
	e.mustSend(call.method, call.path, call.body)
	time.Sleep(2 * time.Minute) // simulated time
	synctest.Wait()
	for i := range 3 {
		node := nodeName(i)
		for _, r := range e.Node(node).Machine.Changes() {
			if !slices.ContainsFunc(want[node], func(p string) bool { return sameCommand(p, r.String()) }) {
				e.t.Errorf("%s: on %s, %q was run but not planned; planned: %q", call.name, node, r, want[node])
			}
		}
		ran := e.Node(node).Machine.Commands()
		for _, p := range want[node] {
			if !slices.ContainsFunc(ran, func(r simhost.Record) bool {
				return sameCommand(p, r.String())
			}) && call.optionalReason(p) == "" {
				e.t.Errorf("%s: on %s, %q was planned but not run", call.name, node, p)
			}
		}
	}
	return want
}

func (c plannedCall) optionalReason(command string) string {
	for prefix, reason := range c.optional {
		if strings.HasPrefix(command, prefix) {
			return reason
		}
	}
	return ""
}

// randomIDs matches the identifiers that are generated for each request and therefore differ between the plan
// and the real run.
var randomIDs = regexp.MustCompile(`\b([0-9A-F]{16}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})\b`)

// sameCommand compares a planned command with an executed command, argument by argument. It ignores random
// identifiers, and a placeholder for a device that does not exist yet matches any path.
func sameCommand(plan, ran string) bool {
	a, b := strings.Fields(randomIDs.ReplaceAllString(plan, "*")), strings.Fields(randomIDs.ReplaceAllString(ran, "*"))
	for i := range a {
		if len(a) != len(b) || (a[i] != b[i] && !strings.HasPrefix(a[i], "/dev/storage-of/")) {
			return false
		}
	}
	return true
}
