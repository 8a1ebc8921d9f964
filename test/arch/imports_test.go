package arch_test

import (
	"slices"
	"strings"
	"testing"
)

const (
	controller = "internal/controller/"
	satellite  = "internal/satellite/"
	shared     = "internal/shared/"
	platform   = "internal/platform/"
)

// purePackages returns the packages that only compute decisions. They use no I/O, clock, randomness or
// goroutines, so the same input always produces the same result.
func purePackages() []string {
	return []string{
		"api/...",
		platform + "apierror", platform + "redact", platform + "spelling",
		shared + "capability", shared + "drbd/...", shared + "hostcheck", shared + "hostio", shared + "masterkey",
		shared + "model/...", shared + "reactor/...",
		controller + "adopt", controller + "api/webui/page", controller + "core/...", controller + "feature/...",
		controller + "operation", controller + "route", controller + "rules", controller + "status/...",
		controller + "store",
		satellite + "layer", satellite + "provider", satellite + "reclaim",
	}
}

// effects matches the packages in which the features perform I/O. They are not pure.
const effects = controller + "feature/*/effects/..."

// ioPackages returns the packages of the standard library that perform I/O or produce randomness.
func ioPackages() []string {
	return []string{
		"os", "os/exec", "os/signal", "net", "net/http", "database/sql", "log", "log/slog", "syscall",
		"math/rand", "math/rand/v2", "crypto/rand", platform + "entropy",
	}
}

// importRule restricts the imports of a set of packages.
type importRule struct {
	reason string
	// packages are the packages that the rule applies to, without those in except.
	packages, except []string
	// banned lists imports that are forbidden, from the standard library or this module.
	banned []string
	// allowed, if not empty, lists the only packages of this module that may be imported.
	allowed []string
	fix     string
}

// partRules returns the dependency rule between the five parts of internal/.
func partRules() []importRule {
	common := []string{"api/...", shared + "...", platform + "..."}
	return []importRule{{
		reason:   "the controller does not depend on the satellite or the CLI",
		packages: []string{controller + "..."},
		except:   []string{controller + "store/storetest"},
		allowed:  slices.Concat(common, []string{controller + "...", "client", "packaging/systemd"}),
		fix:      "move the common code to internal/shared",
	}, {
		reason:   "the satellite does not depend on the controller or the CLI",
		packages: []string{satellite + "..."},
		except:   []string{satellite + "provider/providertest"},
		allowed:  slices.Concat(common, []string{satellite + "...", "client"}),
		fix:      "move the common code to internal/shared",
	}, {
		reason:   "shared code depends only on the platform",
		packages: []string{shared + "..."},
		allowed:  common,
		fix:      "pass the dependency as an argument",
	}, {
		reason:   "the platform has no knowledge of storage",
		packages: []string{platform + "..."},
		allowed:  []string{"api/v1", platform + "..."},
		fix:      "let the main package connect the components",
	}, {
		reason:   "the CLI uses the public API like any other client",
		packages: []string{"internal/cli/..."},
		allowed: []string{
			"api/v1", "client", "internal/cli/...", shared + "capability", shared + "model/prop", platform + "spelling",
			platform + "httplimit",
		},
		fix: "use package client",
	}, {
		reason:   "the client is a public library",
		packages: []string{"client"},
		allowed:  []string{"api/v1"},
		fix:      "use only api/v1",
	}, {
		reason:   "pure packages compute on values only",
		packages: purePackages(),
		except:   []string{effects},
		banned:   append(ioPackages(), effects, controller+"operation/runtime"),
		fix:      "pass the value as an argument",
	}}
}

func controllerRules() []importRule {
	backends := []string{controller + "store/*"}
	return []importRule{{
		reason:   "store backends know neither each other nor the meaning of records",
		packages: backends,
		except:   []string{controller + "store/all", controller + "store/dbadmin", controller + "store/dbconfig"},
		allowed:  []string{"api/v1", platform + "apierror", platform + "atomicfile", controller + "store"},
		fix:      "use the interfaces of internal/controller/store",
	}, {
		reason:   "the engine depends on interfaces only",
		packages: []string{controller + "engine"},
		allowed:  []string{"api/...", platform + "...", shared + "model/...", controller + "store"},
		fix:      "add an interface or a function to engine.Config",
	}, {
		reason:   "the server and the REST adapter also run in the simulation, which has no files",
		packages: []string{controller + "server", controller + "api/rest"},
		banned: []string{
			controller + "store/all", controller + "store/crd", controller + "store/dbadmin",
			controller + "store/dbconfig", controller + "store/etcd/...", controller + "store/mem",
			controller + "store/sqldb", controller + "store/sqlite",
		},
		fix: "add a function to server.Config",
	}, {
		reason:   "a feature does not know who lists or serves it",
		packages: []string{controller + "feature/..."},
		banned: []string{controller + "api/...", controller + "feature/all", controller + "request",
			controller + "rules", controller + "satlink", controller + "server", controller + "status/..."},
		fix: "add a field to the Service of its effects",
	}, {
		reason:   "the HTTP layer and the runtime contain no logic of a feature",
		packages: []string{controller + "api/rest", controller + "operation/..."},
		banned:   []string{controller + "feature/..."},
		fix:      "declare a route or a timer in the feature",
	}, {
		reason:   "the server only connects the features",
		packages: []string{controller + "server"},
		banned: []string{controller + "feature/trash", controller + "feature/redundancy", controller +
			"feature/scrub"},
		fix: "declare a timer in the feature",
	}, {
		reason:   "the web UI makes changes only through the API",
		packages: []string{controller + "api/webui/..."},
		banned: []string{
			controller + "engine", controller + "api/rest", controller + "satlink", controller + "store/...",
			controller + "rules", shared + "link/...",
		},
		fix: "call the API route through webui.Config.API",
	}}
}

func satelliteRules() []importRule {
	drivers := []string{satellite + "provider/*", satellite + "layer/*"}
	hostAccess := []string{"os", "os/exec", "syscall", "net", "net/http"}
	return []importRule{{
		reason:   "providers and layers must run on a simulated host",
		packages: drivers,
		except:   []string{satellite + "provider/plantest"},
		banned:   slices.Concat(hostAccess, []string{"log/slog"}),
		fix:      "use the hostio.Host that is passed in",
	}, {
		reason:   "the promoter must run on a simulated host",
		packages: []string{satellite + "promoter/..."},
		banned:   hostAccess,
		fix:      "use the hostio.Host that is passed in",
	}, {
		reason:   "providers and layers do not know each other",
		packages: drivers,
		except: []string{
			satellite + "provider/all", satellite + "layer/all",
			satellite + "provider/providertest", satellite + "provider/plantest",
		},
		allowed: []string{
			"api/...", platform + "apierror", shared + "capability", shared + "drbd", shared + "hostio",
			shared + "model/...", satellite + "provider", satellite + "layer", satellite + "layer/devmapper",
		},
		fix: "move the common code to package provider or layer",
	}, {
		reason:   "layers are used through the interface of package layer",
		packages: []string{satellite + "..."},
		except: []string{satellite + "layer/...", satellite + "drbdmetrics", satellite + "promoter",
			satellite + "drbdcompat", satellite + "server"},
		banned: []string{satellite + "layer/*"},
		fix:    "extend the interface, or move the code to internal/shared/drbd",
	}, {
		reason:   "the agent depends on interfaces only",
		packages: []string{satellite + "agent"},
		banned: slices.Concat(drivers,
			[]string{satellite + "oshost", satellite + "ctrllink", shared + "model", shared + "link/..."}),
		fix: "add an interface to agent.Config",
	}}
}

func importRules() []importRule {
	return slices.Concat(partRules(), controllerRules(), satelliteRules())
}

func TestImports(t *testing.T) {
	for _, r := range importRules() {
		for _, p := range packages(t) {
			if !matches(p.name(), r.packages...) || matches(p.name(), r.except...) {
				continue
			}
			for _, i := range p.Imports {
				in := goPackage{ImportPath: i}.name()
				notAllowed := len(r.allowed) > 0 && inModule(i) && !matches(in, r.allowed...)
				if notAllowed || matches(in, r.banned...) {
					t.Errorf("%s imports %s: %s; %s", p.name(), in, r.reason, r.fix)
				}
			}
		}
	}
}

// TestKubernetesPart restricts the Kubernetes components, a separate module in k8s/, to the public packages
// and the constructor of HTTP servers. The module loader also needs the table of DRBD's releases, so that it cannot
// build one with an advisory. Their tests are exempt, because they run a complete cluster.
func TestKubernetesPart(t *testing.T) {
	allowed := []string{"k8s/...", "client", "api/v1", platform + "httplimit", "internal/shared/drbd"}
	seen := false
	for _, s := range sources(t) {
		if s.test || !matches(s.dir, "k8s/...") {
			continue
		}
		seen = true
		for _, i := range s.file.Imports {
			path := strings.Trim(i.Path.Value, `"`)
			if inModule(path) && !matches(strings.TrimPrefix(path, module+"/"), allowed...) {
				t.Errorf("%s:%d: imports %s; the Kubernetes components must use package client",
					s.path, s.line(i), path)
			}
		}
	}
	if !seen {
		t.Error("no file of k8s/ was found")
	}
}

// TestRestrictedImports confines heavy or risky dependencies to a few packages, so that they are easy to
// audit and replace.
func TestRestrictedImports(t *testing.T) {
	importers := map[string][]string{
		"os/exec": {
			satellite + "oshost", controller + "admin", controller + "adopt/linstordb", controller + "satlink/special",
			"internal/cli/all", "packaging", "test/...",
		},
		"database/sql":                         {controller + "store/sqlite", controller + "store/sqldb"},
		"modernc.org/sqlite":                   {controller + "store/sqlite"},
		"github.com/jackc/pgx/...":             {controller + "store/sqldb"},
		"github.com/go-sql-driver/mysql":       {controller + "store/sqldb"},
		"go.etcd.io/...":                       {controller + "store/etcd/..."},
		"github.com/pelletier/go-toml/v2":      {platform + "config", shared + "reactor/snippet"},
		"github.com/coreos/go-systemd/v22/...": {platform + "daemon"},
		"github.com/prometheus/...":            {controller + "metrics"},
		"github.com/tidwall/btree":             {shared + "model"},
		"html/template":                        {controller + "api/webui/view"},
		"golang.org/x/term":                    {"internal/cli/...", "test/lab/..."},
		"github.com/go-ldap/ldap/v3":           {controller + "api/authn/ldap"},
		"beryju.io/ldap":                       {controller + "api/authn/ldap"},
		"unsafe":                               {"test/lab/agent", satellite + "oshost"},
		// New volumes of a replica must be set up through replica.CompleteVolume.
		module + "/internal/controller/core/layersetup": {controller + "core/replica"},
	}
	for _, p := range packages(t) {
		for _, i := range p.Imports {
			for dependency, allowed := range importers {
				if matches(i, dependency) && !matches(p.name(), allowed...) {
					t.Errorf("%s imports %s, which is restricted to %v; use one of those packages",
						p.name(), i, allowed)
				}
			}
		}
	}
}

// TestBinaryDependencies keeps large or dangerous packages out of binaries that do not need them.
func TestBinaryDependencies(t *testing.T) {
	tests := map[string][]string{
		"cmd/holdfast": {module + "/internal/controller/engine", module + "/internal/satellite/agent",
			module + "/internal/shared/model", module + "/internal/controller/store/...",
			"modernc.org/...", "database/sql", "github.com/prometheus/..."},
		"cmd/holdfast-satellite": {module + "/internal/controller/engine", module + "/internal/controller/api/rest",
			module + "/internal/controller/store/...", module + "/test/simhost",
			module + "/internal/controller/route", module + "/internal/controller/core/...",
			module + "/internal/controller/operation/...", module + "/internal/controller/status/...",
			"modernc.org/...",
			module + "/internal/controller/feature/...", "database/sql", "github.com/prometheus/...", "testing"},
		"cmd/holdfast-controller": {module + "/internal/satellite/agent", module + "/internal/satellite/oshost",
			module + "/internal/satellite/provider/*", module + "/internal/satellite/layer/*",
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
		t.Errorf("binary %s does not exist; update the table", name)
	}
}

// TestRulesMatchPackages detects patterns that no longer match any package, for example after a rename, and
// would therefore check nothing.
func TestRulesMatchPackages(t *testing.T) {
	all := packages(t)
	for _, r := range importRules() {
		for _, pattern := range slices.Concat(r.packages, r.except) {
			hit := slices.ContainsFunc(all, func(l goPackage) bool { return matches(l.name(), pattern) })
			if !hit {
				t.Errorf("no package matches %s, of the rule %q", pattern, r.reason)
			}
		}
	}
}

// TestFeaturesHaveNoCycles treats a feature and its subpackages as one unit, which the compiler does not.
func TestFeaturesHaveNoCycles(t *testing.T) {
	featureOf := func(path string) string {
		_, below, _ := strings.Cut(path, "/internal/controller/feature/")
		feature, _, _ := strings.Cut(below, "/")
		return feature
	}
	imports := map[string][]string{}
	for _, p := range packages(t) {
		from := featureOf(p.ImportPath)
		for _, i := range p.Imports {
			if to := featureOf(i); to != "" && to != from && !slices.Contains(imports[from], to) {
				imports[from] = append(imports[from], to)
			}
		}
	}
	var visit func(path []string)
	visit = func(path []string) {
		for _, next := range imports[path[len(path)-1]] {
			if slices.Contains(path, next) {
				t.Fatalf("the features %v import %s again; move what they share to core", path, next)
			}
			visit(append(slices.Clone(path), next))
		}
	}
	visit([]string{"all"})
}
