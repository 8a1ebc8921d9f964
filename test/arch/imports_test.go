package arch_test

import (
	"slices"
	"strings"
	"testing"
)

// pure are the packages that decide: no I/O, no clock, no randomness, no
// goroutines, so that the same input always gives the same answer.
func pure() []string {
	return []string{"api/...", "internal/fault", "internal/crypt", "internal/drbd/...", "internal/kind", "internal/model/...", "internal/adopt", "internal/place", "internal/membership", "internal/desired", "internal/rules",
		"internal/object/...", "internal/resource/...", "internal/flow/...", "internal/status/...", "internal/access", "internal/mask", "internal/gateway", "internal/promote", "internal/promote/snippet", "internal/web/page", "internal/layer", "internal/provider", "internal/store", "internal/run"}
}

// outside are packages of the standard library that reach out of the process.
func outside() []string {
	return []string{"os", "os/exec", "os/signal", "net", "net/http", "database/sql", "log", "log/slog", "syscall",
		"math/rand", "math/rand/v2", "crypto/rand"}
}

// importRule is one line of the dependency rule.
type importRule struct {
	why  string
	who  []string
	but  []string
	must string
	// banned imports, of the standard library or within the module.
	banned []string
	// allowed, if not empty, are the only packages of the module that may be imported.
	allowed []string
}

func importRules() []importRule {
	concrete := []string{"internal/layer/*", "internal/provider/*", "internal/store/*", "internal/run/oshost", "internal/sim"}
	return []importRule{
		{why: "pure packages decide on values alone", who: pure(), banned: outside(),
			must: "take what is needed as an argument"},
		{why: "a provider or layer reaches the machine through run.Host, so that it can be simulated", who: []string{"internal/provider/*", "internal/layer/*"},
			but: []string{"internal/provider/plantest"}, banned: []string{"os", "os/exec", "syscall", "net", "net/http", "log/slog"},
			must: "use the run.Host that is passed in"},
		{why: "providers and layers do not know each other", who: []string{"internal/provider/*", "internal/layer/*"},
			but:     []string{"internal/provider/all", "internal/layer/all", "internal/provider/providertest", "internal/provider/plantest"},
			allowed: []string{"api/v1", "internal/fault", "internal/model/...", "internal/run", "internal/provider", "internal/layer", "api/link/v1", "internal/devmapper", "internal/drbd", "internal/kind"},
			must:    "move what is shared into the contract package"},
		{why: "a layer drives the kernel of its own node", who: []string{"internal/..."}, banned: []string{"internal/layer/*"},
			but:  []string{"internal/layer/...", "internal/devmapper", "internal/promote/tend", "internal/serve/satellite"},
			must: "put what the controller needs to know into a pure package, such as internal/drbd"},
		{why: "services are tended through run.Host, so that they can be simulated", who: []string{"internal/promote/..."}, banned: []string{"os", "os/exec", "syscall", "net", "net/http"},
			must: "use the run.Host that is passed in"},
		{why: "stores do not know each other, nor what records mean", who: []string{"internal/store/*"}, but: []string{"internal/store/all", "internal/store/dbtool"},
			allowed: []string{"api/v1", "internal/fault", "internal/store"}, must: "keep to the port in internal/store"},
		{why: "the engine knows ports only", who: []string{"internal/engine"},
			banned: append(concrete, "internal/agent", "internal/rest", "internal/link/...", "internal/provider", "internal/object/...", "internal/resource/...", "internal/flow/...", "internal/status/..."),
			must:   "take it as an interface or a function in engine.Config"},
		{why: "routes are called by clients; what several of them share is not an object", who: []string{"internal/resource/...", "internal/flow/...", "internal/status/..."},
			banned: []string{"internal/object/*"}, must: "move the shared part to internal/resource, internal/flow or internal/status"},
		{why: "a controller runs in the simulation too, where there are no files", who: []string{"internal/serve/controller"},
			banned: []string{"internal/store/*"}, must: "take it as a function in controller.Config"},
		{why: "the agent knows ports only", who: []string{"internal/agent"},
			banned: append(concrete, "internal/engine", "internal/model", "internal/rest", "internal/link/..."),
			must:   "take it as an interface in agent.Config"},
		{why: "the API's adapter stands on the engine", who: []string{"internal/rest"},
			banned: append(concrete, "internal/agent", "internal/provider"), must: "go through engine, object or link"},
		{why: "pages change nothing but through the API", who: []string{"internal/web/..."},
			banned: []string{"internal/engine", "internal/rest", "internal/agent", "internal/link/...", "internal/provider/...", "internal/store/...", "internal/rules"},
			must:   "call the API's own route through web.Config.API"},
		{why: "the client is a public library", who: []string{"client"}, allowed: []string{"api/v1"}, must: "use api/v1 alone"},
		{why: "the command line speaks to the API like everybody else", who: []string{"internal/cli/..."},
			allowed: []string{"api/v1", "client", "internal/cli/...", "internal/kind"}, must: "go through client"},
		{why: "settings and logging are below everything", who: []string{"internal/conf", "internal/obs", "internal/certs", "internal/version"},
			allowed: []string{"api/v1", "internal/fault", "internal/obs"}, must: "let cmd put the parts together"},
		{why: "nobody but the programs puts everything together", who: []string{"internal/..."},
			but: []string{"internal/serve/..."}, banned: []string{"internal/serve/...", "cmd/...", "test/..."}, must: "move the shared part down"},
	}
}

func TestImports(t *testing.T) {
	for _, r := range importRules() {
		for _, p := range packages(t) {
			if !matches(p.name(), r.who...) || matches(p.name(), r.but...) {
				continue
			}
			for _, i := range p.Imports {
				in := listed{ImportPath: i}.name()
				if matches(in, r.banned...) || len(r.allowed) > 0 && ours(i) && !matches(in, r.allowed...) {
					t.Errorf("%s imports %s: %s; %s", p.name(), in, r.why, r.must)
				}
			}
		}
	}
}

// TestKubernetesPart keeps the programs for Kubernetes, a module of its own in k8s/, to
// what everybody can use; its tests may run a whole cluster.
func TestKubernetesPart(t *testing.T) {
	seen := false
	for _, s := range sources(t) {
		if s.test || !matches(s.dir, "k8s/...") {
			continue
		}
		seen = true
		for _, i := range s.file.Imports {
			path := strings.Trim(i.Path.Value, `"`)
			if ours(path) && !matches(strings.TrimPrefix(path, module+"/"), "k8s/...", "client", "api/v1") {
				t.Errorf("%s:%d: imports %s; programs for Kubernetes go through client", s.path, s.line(i), path)
			}
		}
	}
	if !seen {
		t.Error("no file of k8s/ was found")
	}
}

// TestOneHome keeps what is costly or risky in one place, so that it can be
// exchanged there.
func TestOneHome(t *testing.T) {
	homes := map[string][]string{
		"os/exec":                              {"internal/run/oshost", "cmd/holdfast-controller", "internal/cli/all", "packaging", "test/..."},
		"database/sql":                         {"internal/store/sqlite", "internal/store/sqldb"},
		"modernc.org/sqlite":                   {"internal/store/sqlite"},
		"github.com/jackc/pgx/...":             {"internal/store/sqldb"},
		"github.com/go-sql-driver/mysql":       {"internal/store/sqldb"},
		"go.etcd.io/...":                       {"internal/store/etcd/..."},
		"github.com/pelletier/go-toml/v2":      {"internal/conf", "internal/promote/snippet"},
		"github.com/coreos/go-systemd/v22/...": {"internal/daemon"},
		"github.com/prometheus/...":            {"internal/metrics"},
		"github.com/tidwall/btree":             {"internal/model"},
		"html/template":                        {"internal/web/view"},
		"golang.org/x/term":                    {"internal/cli/...", "test/lab/..."},
		"github.com/go-ldap/ldap/v3":           {"internal/access/ldap"},
		"beryju.io/ldap":                       {"internal/access/ldap"},
		"unsafe":                               {"test/lab/agent", "internal/run/oshost"},
		// A new volume of a replica is completed in one place: replica.CompleteVolume.
		module + "/internal/resource/layerneeds": {"internal/resource/replica"},
	}
	for _, p := range packages(t) {
		for _, i := range p.Imports {
			for what, allowed := range homes {
				if matches(i, what) && !matches(p.name(), allowed...) {
					t.Errorf("%s imports %s, which only %v may; go through there", p.name(), i, allowed)
				}
			}
		}
	}
}

// TestObjectsHaveRoutes keeps internal/object to what clients can call.
func TestObjectsHaveRoutes(t *testing.T) {
	has := map[string]bool{}
	for _, s := range sources(t) {
		if s.test || !matches(s.dir, "internal/object/*") {
			continue
		}
		has[s.dir] = has[s.dir] || s.file.Scope.Lookup("Routes") != nil
	}
	for dir, ok := range has {
		if !ok {
			t.Errorf("%s has no func Routes, so it is no API object; see the folders in ARCHITECTURE.md", dir)
		}
	}
	if len(has) == 0 {
		t.Error("no API object was found")
	}
}

// TestPrograms keeps big or dangerous parts out of programs that do not need them.
func TestPrograms(t *testing.T) {
	tests := map[string][]string{
		"cmd/holdfast": {module + "/internal/engine", module + "/internal/agent", module + "/internal/model", module + "/internal/store/...",
			"modernc.org/...", "database/sql", "github.com/prometheus/..."},
		"cmd/holdfast-satellite": {module + "/internal/engine", module + "/internal/rest", module + "/internal/store/...", module + "/internal/sim",
			module + "/internal/object/...", module + "/internal/resource/...", module + "/internal/flow/...", module + "/internal/status/...", "modernc.org/...", "database/sql", "github.com/prometheus/...", "testing"},
		"cmd/holdfast-controller": {module + "/internal/agent", module + "/internal/run/oshost", module + "/internal/provider/*", module + "/internal/layer/*",
			module + "/internal/sim", "testing"},
	}
	for _, p := range packages(t) {
		banned, ok := tests[p.name()]
		if !ok {
			continue
		}
		delete(tests, p.name())
		for _, d := range p.Deps {
			if matches(d, banned...) {
				t.Errorf("%s links %s; find out why with: go mod why, or go list -deps", p.name(), d)
			}
		}
	}
	for name := range tests {
		t.Errorf("program %s is gone; mend the table", name)
	}
}

// TestRulesHit guards the tables: a pattern for packages that were renamed would
// check nothing.
func TestRulesHit(t *testing.T) {
	all := packages(t)
	later := []string{"internal/layer", "internal/layer/*"}
	for _, r := range importRules() {
		for _, who := range r.who {
			hit := slices.ContainsFunc(all, func(l listed) bool { return matches(l.name(), who) })
			if !hit && !slices.Contains(later, who) {
				t.Errorf("no package matches %s, of the rule %q", who, r.why)
			}
		}
	}
}
