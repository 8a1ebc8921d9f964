package arch_test

import (
	"slices"
	"strings"
	"testing"
)

// pure are the packages that decide: no I/O, no clock, no randomness, no
// goroutines, so that the same input always gives the same answer.
func pure() []string {
	return []string{"api/...", "internal/platform/apierror", "internal/shared/masterkey", "internal/shared/drbd/...", "internal/shared/capability", "internal/shared/model/...", "internal/controller/adopt", "internal/controller/domain/placer", "internal/controller/domain/membership", "internal/controller/domain/desired", "internal/controller/rules",
		"internal/controller/api/routes/...", "internal/controller/domain/...", "internal/controller/workflow/...", "internal/controller/status/...", "internal/controller/api/authz", "internal/platform/redact", "internal/shared/reactor/gatewayconf", "internal/shared/reactor", "internal/shared/reactor/snippet", "internal/controller/api/webui/page", "internal/satellite/layer", "internal/satellite/provider", "internal/controller/store", "internal/shared/hostio"}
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
	concrete := []string{"internal/satellite/layer/*", "internal/satellite/provider/*", "internal/controller/store/*", "internal/satellite/oshost", "test/simhost"}
	return []importRule{
		{why: "pure packages decide on values alone", who: pure(), banned: outside(),
			must: "take what is needed as an argument"},
		{why: "a provider or layer reaches the machine through run.Host, so that it can be simulated", who: []string{"internal/satellite/provider/*", "internal/satellite/layer/*"},
			but: []string{"internal/satellite/provider/plantest"}, banned: []string{"os", "os/exec", "syscall", "net", "net/http", "log/slog"},
			must: "use the run.Host that is passed in"},
		{why: "providers and layers do not know each other", who: []string{"internal/satellite/provider/*", "internal/satellite/layer/*"},
			but:     []string{"internal/satellite/provider/all", "internal/satellite/layer/all", "internal/satellite/provider/providertest", "internal/satellite/provider/plantest"},
			allowed: []string{"api/v1", "internal/platform/apierror", "internal/shared/model/...", "internal/shared/hostio", "internal/satellite/provider", "internal/satellite/layer", "api/link/v1", "internal/satellite/layer/devmapper", "internal/shared/drbd", "internal/shared/capability"},
			must:    "move what is shared into the contract package"},
		{why: "a layer drives the kernel of its own node", who: []string{"internal/..."}, banned: []string{"internal/satellite/layer/*"},
			but:  []string{"internal/satellite/layer/...", "internal/satellite/layer/devmapper", "internal/satellite/promoter", "internal/satellite/server"},
			must: "put what the controller needs to know into a pure package, such as internal/shared/drbd"},
		{why: "services are tended through run.Host, so that they can be simulated", who: []string{"internal/shared/reactor/..."}, banned: []string{"os", "os/exec", "syscall", "net", "net/http"},
			must: "use the run.Host that is passed in"},
		{why: "stores do not know each other, nor what records mean", who: []string{"internal/controller/store/*"}, but: []string{"internal/controller/store/all", "internal/controller/store/dbadmin"},
			allowed: []string{"api/v1", "internal/platform/apierror", "internal/controller/store"}, must: "keep to the port in internal/controller/store"},
		{why: "the engine knows ports only", who: []string{"internal/controller/engine"},
			banned: append(concrete, "internal/satellite/agent", "internal/controller/api/rest", "internal/shared/link/...", "internal/satellite/provider", "internal/controller/api/routes/...", "internal/controller/domain/...", "internal/controller/workflow/...", "internal/controller/status/..."),
			must:   "take it as an interface or a function in engine.Config"},
		{why: "routes are called by clients; what several of them share is not an object", who: []string{"internal/controller/domain/...", "internal/controller/workflow/...", "internal/controller/status/..."},
			banned: []string{"internal/controller/api/routes/*"}, must: "move the shared part to internal/controller/domain, internal/controller/workflow or internal/controller/status"},
		{why: "a controller runs in the simulation too, where there are no files", who: []string{"internal/controller/server"},
			banned: []string{"internal/controller/store/*"}, must: "take it as a function in controller.Config"},
		{why: "the agent knows ports only", who: []string{"internal/satellite/agent"},
			banned: append(concrete, "internal/controller/engine", "internal/shared/model", "internal/controller/api/rest", "internal/shared/link/..."),
			must:   "take it as an interface in agent.Config"},
		{why: "the API's adapter stands on the engine", who: []string{"internal/controller/api/rest"},
			banned: append(concrete, "internal/satellite/agent", "internal/satellite/provider"), must: "go through engine, object or link"},
		{why: "pages change nothing but through the API", who: []string{"internal/controller/api/webui/..."},
			banned: []string{"internal/controller/engine", "internal/controller/api/rest", "internal/satellite/agent", "internal/shared/link/...", "internal/satellite/provider/...", "internal/controller/store/...", "internal/controller/rules"},
			must:   "call the API's own route through web.Config.API"},
		{why: "the client is a public library", who: []string{"client"}, allowed: []string{"api/v1"}, must: "use api/v1 alone"},
		{why: "the command line speaks to the API like everybody else", who: []string{"internal/cli/..."},
			allowed: []string{"api/v1", "client", "internal/cli/...", "internal/shared/capability", "internal/shared/model/prop"}, must: "go through client"},
		{why: "settings and logging are below everything", who: []string{"internal/platform/config", "internal/platform/logging", "internal/platform/certs", "internal/platform/version"},
			allowed: []string{"api/v1", "internal/platform/apierror", "internal/platform/logging"}, must: "let cmd put the parts together"},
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
		"os/exec":                              {"internal/satellite/oshost", "cmd/holdfast-controller", "internal/cli/all", "packaging", "test/..."},
		"database/sql":                         {"internal/controller/store/sqlite", "internal/controller/store/sqldb"},
		"modernc.org/sqlite":                   {"internal/controller/store/sqlite"},
		"github.com/jackc/pgx/...":             {"internal/controller/store/sqldb"},
		"github.com/go-sql-driver/mysql":       {"internal/controller/store/sqldb"},
		"go.etcd.io/...":                       {"internal/controller/store/etcd/..."},
		"github.com/pelletier/go-toml/v2":      {"internal/platform/config", "internal/shared/reactor/snippet"},
		"github.com/coreos/go-systemd/v22/...": {"internal/platform/daemon"},
		"github.com/prometheus/...":            {"internal/controller/metrics"},
		"github.com/tidwall/btree":             {"internal/shared/model"},
		"html/template":                        {"internal/controller/api/webui/view"},
		"golang.org/x/term":                    {"internal/cli/...", "test/lab/..."},
		"github.com/go-ldap/ldap/v3":           {"internal/controller/api/authn/ldap"},
		"beryju.io/ldap":                       {"internal/controller/api/authn/ldap"},
		"unsafe":                               {"test/lab/agent", "internal/satellite/oshost"},
		// A new volume of a replica is completed in one place: replica.CompleteVolume.
		module + "/internal/controller/domain/layersetup": {"internal/controller/domain/replica"},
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

// TestObjectsHaveRoutes keeps internal/controller/api/routes to what clients can call.
func TestObjectsHaveRoutes(t *testing.T) {
	has := map[string]bool{}
	for _, s := range sources(t) {
		if s.test || !matches(s.dir, "internal/controller/api/routes/*") {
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
		"cmd/holdfast": {module + "/internal/controller/engine", module + "/internal/satellite/agent", module + "/internal/shared/model", module + "/internal/controller/store/...",
			"modernc.org/...", "database/sql", "github.com/prometheus/..."},
		"cmd/holdfast-satellite": {module + "/internal/controller/engine", module + "/internal/controller/api/rest", module + "/internal/controller/store/...", module + "/test/simhost",
			module + "/internal/controller/api/routes/...", module + "/internal/controller/domain/...", module + "/internal/controller/workflow/...", module + "/internal/controller/status/...", "modernc.org/...", "database/sql", "github.com/prometheus/...", "testing"},
		"cmd/holdfast-controller": {module + "/internal/satellite/agent", module + "/internal/satellite/oshost", module + "/internal/satellite/provider/*", module + "/internal/satellite/layer/*",
			module + "/test/simhost", "testing"},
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
	later := []string{"internal/satellite/layer", "internal/satellite/layer/*"}
	for _, r := range importRules() {
		for _, who := range r.who {
			hit := slices.ContainsFunc(all, func(l listed) bool { return matches(l.name(), who) })
			if !hit && !slices.Contains(later, who) {
				t.Errorf("no package matches %s, of the rule %q", who, r.why)
			}
		}
	}
}
