package nvmet

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// fakeKernel is a fake configfs that stores directories, links and files by path and accepts every change.
type fakeKernel struct {
	hostio.Host
	paths map[string]string
}

func (k fakeKernel) Glob(_ context.Context, pattern string) (out []string, err error) {
	for p := range k.paths {
		if ok, _ := path.Match(pattern, p); ok {
			out = append(out, p)
		}
	}
	return out, nil
}

func (k fakeKernel) ReadFile(_ context.Context, name string) ([]byte, error) {
	if text, ok := k.paths[name]; ok {
		return []byte(text + "\n"), nil
	}
	return nil, fs.ErrNotExist
}

func (k fakeKernel) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	_, changes, _ := strings.Cut(string(c.Stdin), "\n")
	for line := range strings.Lines(changes) {
		argv := strings.Split(strings.Trim(line, "' \n"), "' '")
		switch last := argv[len(argv)-1]; argv[0] {
		case "put":
			k.paths[argv[1]] = last
		case "mkdir", "ln":
			k.paths[last] = ""
		default:
			maps.DeleteFunc(k.paths, func(p, _ string) bool { return strings.HasPrefix(p+"/", last+"/") })
		}
	}
	return hostio.Result{}, nil
}

func agent(kind string, params ...string) *reactor.Agent {
	a := &reactor.Agent{Vendor: "heartbeat", Type: "nvmet-" + kind}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		a.Params = append(a.Params, reactor.Param{Name: name, Value: value})
	}
	return a
}

func targetAgents() []*reactor.Agent {
	return []*reactor.Agent{agent("subsystem", "nqn=a:nvme:b", "serial=0a"),
		agent("namespace", "nqn=a:nvme:b", "backing_path=/dev/drbd7", "uuid=u", "nguid=g"),
		agent("port", "nqns=a:nvme:b", "addr=10.0.0.9")}
}

func startTarget(t *testing.T) fakeKernel {
	t.Helper()
	k := fakeKernel{paths: map[string]string{}}
	for _, a := range targetAgents() {
		if running, _ := IsRunning(t.Context(), k, a, ""); running {
			t.Fatalf("%s is running before Start", a.Type)
		}
		if err := Start(t.Context(), k, a, ""); err != nil {
			t.Fatal(err)
		}
		if running, err := IsRunning(t.Context(), k, a, ""); !running || err != nil {
			t.Fatalf("%s is not running after Start: %v", a.Type, err)
		}
	}
	return k
}

func TestTargetLifecycle(t *testing.T) {
	k := startTarget(t)
	for file, want := range map[string]string{
		"subsystems/a:nvme:b/attr_serial":               "0a",
		"subsystems/a:nvme:b/namespaces/1/device_uuid":  "u",
		"subsystems/a:nvme:b/namespaces/1/device_nguid": "g",
		"ports/0/addr_traddr":                           "10.0.0.9",
		"ports/0/addr_trsvcid":                          "4420",
	} {
		if got := k.paths[root+"/"+file]; got != want {
			t.Errorf("%s is %q, want %q", file, got, want)
		}
	}
	for _, i := range []int{2, 1, 0, 2, 1, 0} {
		if err := Stop(t.Context(), k, targetAgents()[i], ""); err != nil {
			t.Fatal(err)
		}
	}
	if len(k.paths) > 0 {
		t.Errorf("left behind: %v", k.paths)
	}
}

func TestAllowedHosts(t *testing.T) {
	k := fakeKernel{paths: map[string]string{}}
	const dir = root + "/subsystems/a"
	for _, tc := range []struct{ hosts, anyHost string }{{"", "1"}, {"h1 h2", "0"}, {"h2", "0"}, {"", "1"}} {
		a := agent("subsystem", "nqn=a", "allowed_initiators="+tc.hosts)
		if running, _ := IsRunning(t.Context(), k, a, ""); running {
			t.Errorf("other hosts than %q count as running", tc.hosts)
		}
		if err := Start(t.Context(), k, a, ""); err != nil {
			t.Fatal(err)
		}
		links, _ := k.Glob(t.Context(), dir+"/allowed_hosts/*")
		slices.Sort(links)
		got := strings.ReplaceAll(strings.Join(links, " "), dir+"/allowed_hosts/", "")
		running, _ := IsRunning(t.Context(), k, a, "")
		if got != tc.hosts || k.paths[dir+"/attr_allow_any_host"] != tc.anyHost || !running {
			t.Errorf("for the hosts %q, the kernel has %v (running: %v)", tc.hosts, k.paths, running)
		}
	}
}

func TestForeignObjectsAreKept(t *testing.T) {
	k := startTarget(t)
	before := maps.Clone(k.paths)
	for _, a := range []*reactor.Agent{agent("namespace", "nqn=a:nvme:b", "backing_path=/dev/drbd8"),
		agent("port", "nqns=a:nvme:c", "addr=10.0.0.8"),
		agent("namespace", "nqn=a:nvme:missing", "backing_path=/dev/drbd8")} {
		if err := Start(t.Context(), k, a, ""); err == nil {
			t.Errorf("%v was started", a)
		}
		if err := Stop(t.Context(), k, a, ""); err != nil || !maps.Equal(before, k.paths) {
			t.Errorf("%v changed the configuration: %v, %v", a, k.paths, err)
		}
	}
}

func TestUnsupportedConfigurations(t *testing.T) {
	k := fakeKernel{paths: map[string]string{"/sys/module/nvmet": ""}}
	for a, want := range map[*reactor.Agent]bool{
		targetAgents()[0]: true,
		nil:               false,
		agent("subsystem", "nqn=a", "allowed_initiators=b"):      true,
		agent("subsystem", "nqn=a", "allowed_initiators=b ../c"): false,
		agent("subsystem", "nqn=a", "unknown=b"):                 false,
		agent("subsystem", "nqn=../ports/1"):                     false,
		agent("subsystem", "nqn=*"):                              false,
		agent("subsystem"):                                       false,
		agent("port", "nqns=a b"):                                false,
	} {
		if handled, err := Handles(t.Context(), k, a); handled != want || err != nil {
			t.Errorf("%v: %v, %v", a, handled, err)
		}
	}
}
