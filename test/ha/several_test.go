// Package ha runs several real controllers that have the database themselves, and kills
// those that lead.
package ha

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// kills is how many leaders are killed in a row; HOLDFAST_KILLS asks for more.
func kills() int { return number("HOLDFAST_KILLS", 3) }

// callers is how many spawns are under way meanwhile; HOLDFAST_CALLERS asks for more.
func callers() int { return number("HOLDFAST_CALLERS", 20) }

func number(variable string, usual int) int {
	if n, err := strconv.Atoi(os.Getenv(variable)); err == nil {
		return n
	}
	return usual
}

// takeover is how long a client may wait after a leader's death. The promise is for a
// machine that has nothing else to do.
const takeover, promised = 15 * time.Second, 5 * time.Second

const controllers = 3

type cluster struct {
	t    testing.TB
	bin  string
	dir  string
	port string
	// network begins the addresses of the controllers, and spaces are the network namespaces that
	// they run in; without names they run in this one.
	network string
	spaces  [controllers]string
	run     [controllers]*exec.Cmd
	calls   http.Client
}

// newCluster makes a folder for controllers that are still to be started.
func newCluster(t testing.TB, network string) *cluster {
	t.Helper()
	// Short: the path of a socket has little room.
	dir, err := os.MkdirTemp("", "several-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return &cluster{t: t, bin: build(t), dir: dir, port: port(dbserver.FreeAddr(t)), network: network}
}

func build(t testing.TB) string {
	t.Helper()
	bin := filepath.Join(t.TempDir(), "holdfast-controller")
	args := []string{"build", "-o", bin}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		args = append(args, "-race")
	}
	cmd := exec.Command("go", append(args, "./cmd/holdfast-controller")...)
	cmd.Dir = "../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the controller: %v\n%s", err, out)
	}
	return bin
}

func (c *cluster) host(i int) string { return fmt.Sprintf("%s.%d", c.network, i+1) }

func (c *cluster) url(i int) string { return "http://" + c.host(i) + ":" + c.port }

// program is the controller's program on a host.
func (c *cluster) program(i int, args ...string) *exec.Cmd {
	argv := append([]string{c.bin, "-c", filepath.Join(c.dir, c.host(i))}, args...)
	if c.spaces[i] != "" {
		argv = append([]string{"ip", "netns", "exec", c.spaces[i]}, argv...)
	}
	return exec.Command(argv[0], argv[1:]...)
}

// start starts a controller, without waiting for it.
func (c *cluster) start(i int) {
	c.t.Helper()
	log, err := os.OpenFile(filepath.Join(c.dir, c.host(i)+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		c.t.Fatal(err)
	}
	defer log.Close()
	cmd := c.program(i, "--rest-bind", c.host(i)+":"+c.port, "--logs", filepath.Join(c.dir, c.host(i), "log"))
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.run[i] = cmd
}

// command runs a subcommand on a host, and gives what it prints.
func (c *cluster) command(i int, input string, args ...string) string {
	c.t.Helper()
	cmd := c.program(i, args...)
	var errs bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &errs
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, errs.String())
	}
	return string(out)
}

// configure writes the settings of a host; db has further keys of the section [db].
func (c *cluster) configure(i int, db string) {
	c.t.Helper()
	dir := filepath.Join(c.dir, c.host(i))
	settings := fmt.Sprintf("[db]\npath = %q\n%s\n[access]\nmode = \"open\"\ntoken_file = %q\n", filepath.Join(dir, "holdfast.db"), db, filepath.Join(dir, "auth.json"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "linstor.toml"), []byte(settings), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// members makes the hosts' settings, begins with one controller and lets the others join.
func (c *cluster) members() {
	c.t.Helper()
	peers := port(dbserver.FreeAddr(c.t))
	for i := range controllers {
		c.configure(i, "")
	}
	c.command(0, "", "member", "init", c.host(0)+":"+peers)
	for i := range controllers {
		if i > 0 {
			c.command(i, c.command(0, "", "member", "add", fmt.Sprintf("host-%d", i), c.host(i)+":"+peers), "member", "join")
		}
		c.start(i)
		c.t.Cleanup(func() { c.kill(i) })
		c.leader()
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		list := c.command(0, "", "member", "list")
		if strings.Count(list, "https://") == controllers && !strings.Contains(list, "copies") && !strings.Contains(list, "invited") {
			return
		}
		if time.Now().After(end) {
			c.logs()
			c.t.Fatalf("the members do not come together:\n%s", list)
		}
	}
}

func (c *cluster) kill(i int) {
	_ = c.run[i].Process.Kill()
	_ = c.run[i].Wait()
}

// leader finds the controller that does not stand by.
func (c *cluster) leader() int {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for i := range controllers {
			resp, err := c.calls.Get(c.url(i) + "/health?verbose")
			if err != nil {
				continue
			}
			text, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK && !strings.Contains(string(text), "stands by") {
				return i
			}
		}
	}
	c.logs()
	c.t.Fatal("nobody leads")
	return 0
}

func (c *cluster) logs() {
	for i := range controllers {
		text, _ := os.ReadFile(filepath.Join(c.dir, c.host(i)+".log"))
		c.t.Logf("%s:\n%s", c.host(i), text)
	}
}

// call makes a change at one controller; it is true when that was acknowledged.
func (c *cluster) call(i int, path string, body any) bool {
	text, err := json.Marshal(body)
	if err != nil {
		c.t.Error(err)
		return false
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url(i)+path, bytes.NewReader(text))
	if err != nil {
		c.t.Error(err)
		return false
	}
	resp, err := c.calls.Do(r)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	// A leader that is cut off in the middle of a write cannot know more than this.
	inDoubt := bytes.Contains(answer, []byte("It is not known whether the change was stored."))
	if resp.StatusCode == http.StatusInternalServerError && !inDoubt || resp.StatusCode/100 == 4 {
		c.t.Errorf("%s at %s: %s %s", path, c.host(i), resp.Status, answer)
	}
	return err == nil && resp.StatusCode < 300 && !bytes.Contains(answer, []byte(`"ret_code":-`))
}

func (c *cluster) must(path string, body any) {
	c.t.Helper()
	if !c.call(c.leader(), path, body) {
		c.t.Fatalf("%s was refused", path)
	}
}

// satellites runs simulated nodes with a pool each, and registers them.
func (c *cluster) satellites(n int) {
	c.t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	var ended sync.WaitGroup
	c.t.Cleanup(func() { stop(); ended.Wait() })
	for i := range n {
		name := fmt.Sprintf("node-%d", i)
		m := simhost.NewMachine(name)
		m.MakeDir("/pool")
		m.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 40, Reflink: true})
		addr := dbserver.FreeAddr(c.t)
		ready := make(chan struct{})
		ended.Go(func() {
			_ = satserver.Run(ctx, satserver.Config{Listen: addr, Node: name, Host: m.Process(), StateDir: filepath.Join(c.dir, name),
				ClaimTime: time.Minute, Workers: 2, Log: slog.New(slog.DiscardHandler), Version: "test", Ready: func(string) { close(ready) }})
		})
		<-ready
		host, port, _ := strings.Cut(addr, ":")
		p, _ := strconv.Atoi(port)
		c.must("/v1/nodes", v1.Node{Name: name, Type: "SATELLITE", NetInterfaces: []v1.NetInterface{{Name: "default", Address: host, SatellitePort: new(v1.FlexInt(p)), SatelliteEncryptionType: "PLAIN"}}})
		c.must("/v1/nodes/"+name+"/storage-pools", v1.StoragePool{StoragePoolName: "pool", ProviderKind: "FILE", Props: map[string]string{"StorDriver/StorPoolName": "/pool"}})
	}
	c.must("/v1/resource-groups", v1.ResourceGroup{Name: "grp", SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(1)), LayerStack: []string{"STORAGE"}}})
	c.must("/v1/resource-groups/grp/volume-groups", v1.VolumeGroup{})
}

// strangers tries what only controllers tell each other: those that stand by pass on what
// anybody sends them, and must not lend it their name.
func (c *cluster) strangers() {
	c.t.Helper()
	for i := range controllers {
		for _, path := range []string{"/holdfast/root-token", "//holdfast/root-token", "/holdfast/%72oot-token", "/holdfast/leader"} {
			resp, err := http.Post(c.url(i)+path+"?root="+url.QueryEscape(`{"host":"stranger","hash":"0123"}`), "application/json", nil)
			if err != nil {
				c.t.Fatal(err)
			}
			_ = resp.Body.Close()
			if resp.StatusCode < http.StatusBadRequest {
				c.t.Errorf("controller %d answers a stranger's %s with %s", i, path, resp.Status)
			}
		}
	}
}

// TestLeadersDie: while clients make changes at all controllers, those that lead are killed
// or hang one after the other. What was acknowledged stays, and the satellites obey the next one.
func TestLeadersDie(t *testing.T) {
	c := newCluster(t, "127.0.0")
	c.members()
	c.satellites(3)
	c.strangers()

	stop := make(chan struct{})
	var clients sync.WaitGroup
	var spawns, properties acknowledgements
	for n := range callers() {
		clients.Go(func() {
			repeat(stop, func(i int) bool {
				name := fmt.Sprintf("r-%d-%d", n, i)
				ok := c.call(n%controllers, "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: name, VolumeSizes: []int64{4096}})
				if ok {
					spawns.note(name)
				}
				return ok
			})
		})
	}
	// A change that no satellite has to carry out shows the controllers' own part of the delay.
	for n := range controllers {
		clients.Go(func() {
			repeat(stop, func(i int) bool {
				key := fmt.Sprintf("Aux/caller-%d", n)
				if c.call(n, "/v1/controller/properties", v1.ControllerPropsModify{OverrideProps: map[string]string{key: strconv.Itoa(i)}}) {
					properties.note(key)
				}
				return false
			})
		})
	}
	var toProperty, toSpawn []time.Duration
	for round := range kills() {
		i := c.leader()
		time.Sleep(300 * time.Millisecond) // so that there is something to lose
		died := time.Now()
		hangs := round%3 == 1
		if hangs {
			// It goes on later, and believes that it leads.
			_ = c.run[i].Process.Signal(syscall.SIGSTOP)
		} else {
			c.kill(i)
		}
		toProperty, toSpawn = append(toProperty, c.sinceDeath(&properties, died)), append(toSpawn, c.sinceDeath(&spawns, died))
		if hangs {
			_ = c.run[i].Process.Signal(syscall.SIGCONT)
		} else {
			c.start(i)
		}
	}
	close(stop)
	clients.Wait()
	t.Logf("from a leader's death to the next property: %s", spread(toProperty))
	t.Logf("from a leader's death to the next spawn: %s", spread(toSpawn))

	var all []string
	for i := range controllers {
		all = append(all, c.url(i))
	}
	cl, err := client.New(client.Config{Controllers: all})
	if err != nil {
		t.Fatal(err)
	}
	list, err := cl.Resources.View(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	have := map[string]bool{}
	for _, r := range list {
		have[r.Name] = true
	}
	t.Logf("%d spawns were acknowledged; the satellites have %d volumes", len(spawns.all), len(list))
	spawns.check(t, have)
}

func port(addr string) string {
	_, p, _ := strings.Cut(addr, ":")
	return p
}

// get reads from one controller.
func (c *cluster) get(i int, path string) string {
	c.t.Helper()
	resp, err := c.calls.Get(c.url(i) + path)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(text)
}

// awaitOnline waits until a satellite has reported on its pool.
func (c *cluster) awaitOnline(i int) {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); !strings.Contains(c.get(i, "/v1/view/storage-pools?storage_pools=pool"), `"total_capacity":1`); {
		if now := <-time.After(20 * time.Millisecond); now.After(end) {
			c.logs()
			c.t.Fatal("no satellite obeys")
		}
	}
}
