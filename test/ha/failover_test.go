// Package ha tests controller high availability. It runs several real controllers with embedded etcd, and
// kills or isolates their leaders.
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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd/embedded"
	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// killCount returns how many leaders are killed in a row. HOLDFAST_KILLS overrides it.
func killCount() int { return envInt("HOLDFAST_KILLS", 3) }

// callerCount returns how many spawn requests run concurrently. HOLDFAST_CALLERS overrides it.
func callerCount() int { return envInt("HOLDFAST_CALLERS", 20) }

func envInt(variable string, fallback int) int {
	if n, err := strconv.Atoi(os.Getenv(variable)); err == nil {
		return n
	}
	return fallback
}

// failoverTimeout is how long a client may wait after the leader has died. failoverTarget is the promised
// failover time, which applies to an otherwise idle host.
const failoverTimeout, failoverTarget = 15 * time.Second, 4 * time.Second

const controllerCount = 3

type cluster struct {
	t    testing.TB
	bin  string
	dir  string
	port string
	// subnet is the /24 prefix of the controllers' addresses. namespaces holds their network namespaces; an
	// empty name means the namespace of the test.
	subnet     string
	namespaces [controllerCount]string
	procs      [controllerCount]*exec.Cmd
	client     http.Client
	// prepare, if not nil, is called with the first member's directory before any controller starts.
	prepare func(embedded.Dir)
}

// newCluster creates the directory for a cluster. It does not start any controller.
func newCluster(t testing.TB, subnet string) *cluster {
	t.Helper()
	// Keep the path short, because the length of a socket path is limited.
	dir, err := os.MkdirTemp("", "ha-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return &cluster{t: t, bin: buildController(t), dir: dir, port: portOf(dbserver.FreeAddr(t)), subnet: subnet}
}

// binDir is shared by all tests, so that the controller is linked only once.
var binDir string

func TestMain(m *testing.M) {
	var err error
	if binDir, err = os.MkdirTemp("", "ha-bin-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(binDir)
	m.Run()
}

func buildController(t testing.TB) string {
	t.Helper()
	bin := filepath.Join(binDir, "holdfast-controller")
	args := []string{"build", "-ldflags=-s -w", "-o", bin}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{
		Key:   "-race",
		Value: "true",
	}) {
		args = append(args, "-race")
	}
	cmd := exec.Command("go", append(args, "./cmd/holdfast-controller")...)
	cmd.Dir = "../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("cannot build the controller: %v\n%s", err, out)
	}
	return bin
}

func (c *cluster) host(i int) string { return fmt.Sprintf("%s.%d", c.subnet, i+1) }

func (c *cluster) url(i int) string { return "http://" + c.host(i) + ":" + c.port }

// controllerCmd returns a command that runs the controller binary on host i.
func (c *cluster) controllerCmd(i int, args ...string) *exec.Cmd {
	argv := append([]string{c.bin, "-c", filepath.Join(c.dir, c.host(i))}, args...)
	if c.namespaces[i] != "" {
		argv = append([]string{"ip", "netns", "exec", c.namespaces[i]}, argv...)
	}
	return exec.Command(argv[0], argv[1:]...)
}

// start starts a controller without waiting for it to be ready.
func (c *cluster) start(i int) {
	c.t.Helper()
	log, err := os.OpenFile(filepath.Join(c.dir, c.host(i)+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		c.t.Fatal(err)
	}
	defer log.Close()
	cmd := c.controllerCmd(i, "--rest-bind", c.host(i)+":"+c.port, "--logs", filepath.Join(c.dir, c.host(i), "log"))
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.procs[i] = cmd
}

// runSubcommand runs a subcommand of the controller binary on a host and returns its output.
func (c *cluster) runSubcommand(i int, input string, args ...string) string {
	c.t.Helper()
	cmd := c.controllerCmd(i, args...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, stderr.String())
	}
	return string(out)
}

// configure writes the configuration of a host. db holds additional keys for the [db] section.
func (c *cluster) configure(i int, db string) {
	c.t.Helper()
	dir := filepath.Join(c.dir, c.host(i))
	settings := fmt.Sprintf("[db]\npath = %q\n%s\n[access]\nmode = \"open\"\ntoken_file = %q\n",
		filepath.Join(dir, "holdfast.db"), db, filepath.Join(dir, "auth.json"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "linstor.toml"), []byte(settings), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// startMembers configures the hosts, starts the first controller, and joins the others to it.
func (c *cluster) startMembers() {
	c.t.Helper()
	peerPort := portOf(dbserver.FreeAddr(c.t))
	for i := range controllerCount {
		c.configure(i, "")
	}
	c.runSubcommand(0, "", "member", "init", c.host(0)+":"+peerPort)
	if c.prepare != nil {
		c.prepare(embedded.Dir(filepath.Join(c.dir, c.host(0), "members")))
	}
	for i := range controllerCount {
		if i > 0 {
			c.runSubcommand(i,
				c.runSubcommand(0, "", "member", "add", fmt.Sprintf("host-%d", i), c.host(i)+":"+peerPort),
				"member", "join")
		}
		c.start(i)
		c.t.Cleanup(func() { c.kill(i) })
		c.awaitLeader()
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		list := c.runSubcommand(0, "", "member", "list")
		if strings.Count(list, "https://") == controllerCount && !strings.Contains(list, "syncing") &&
			!strings.Contains(list, "invited") {
			return
		}
		if time.Now().After(deadline) {
			c.dumpLogs()
			c.t.Fatalf("the members did not form a cluster:\n%s", list)
		}
	}
}

func (c *cluster) kill(i int) {
	_ = c.procs[i].Process.Kill()
	_ = c.procs[i].Wait()
}

// awaitLeader waits for a leader and returns its index.
func (c *cluster) awaitLeader() int {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		for i := range controllerCount {
			resp, err := c.client.Get(c.url(i) + "/health?verbose")
			if err != nil {
				continue
			}
			text, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK && !strings.Contains(string(text), "is a standby") {
				return i
			}
		}
	}
	c.dumpLogs()
	c.t.Fatal("no controller became the leader")
	return 0
}

func (c *cluster) dumpLogs() {
	for i := range controllerCount {
		text, _ := os.ReadFile(filepath.Join(c.dir, c.host(i)+".log"))
		c.t.Logf("%s:\n%s", c.host(i), text)
	}
}

// post sends a change to one controller and reports whether it was acknowledged.
func (c *cluster) post(i int, path string, body any) bool {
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
	resp, err := c.client.Do(r)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	respBody, err := io.ReadAll(resp.Body)
	if resp.StatusCode == http.StatusBadGateway {
		c.t.Logf("%s at %s: %s", path, c.host(i), respBody)
	}
	// A leader that is isolated during a write cannot know the outcome.
	inDoubt := bytes.Contains(respBody, []byte("It is not known whether the change was stored."))
	if (resp.StatusCode == http.StatusInternalServerError && !inDoubt) || resp.StatusCode/100 == 4 {
		c.t.Errorf("%s at %s: %s %s", path, c.host(i), resp.Status, respBody)
	}
	return err == nil && resp.StatusCode < 300 && !bytes.Contains(respBody, []byte(`"ret_code":-`))
}

func (c *cluster) mustPost(path string, body any) {
	c.t.Helper()
	if !c.post(c.awaitLeader(), path, body) {
		c.t.Fatalf("%s was rejected", path)
	}
}

// startSatellites starts and registers n simulated nodes with one storage pool each.
func (c *cluster) startSatellites(n int) {
	c.t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	c.t.Cleanup(func() { stop(); wg.Wait() })
	for i := range n {
		name := fmt.Sprintf("node-%d", i)
		m := simhost.NewMachine(name)
		m.MakeDir("/pool")
		m.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 40, Reflink: true})
		addr := dbserver.FreeAddr(c.t)
		ready := make(chan struct{})
		wg.Go(func() {
			_ = satserver.Run(ctx, satserver.Config{
				Listen:    addr,
				Node:      name,
				Host:      m.Process(),
				StateDir:  filepath.Join(c.dir, name),
				ClaimTime: time.Minute,
				Workers:   2,
				Log:       slog.New(slog.DiscardHandler),
				Version:   "test",
				OnReady:   func(string) { close(ready) },
			})
		})
		<-ready
		host, port, _ := strings.Cut(addr, ":")
		p, _ := strconv.Atoi(port)
		c.mustPost("/v1/nodes", v1.Node{
			Name: name,
			Type: "SATELLITE",
			NetInterfaces: []v1.NetInterface{{
				Name:                    "default",
				Address:                 host,
				SatellitePort:           new(v1.FlexInt(p)),
				SatelliteEncryptionType: "PLAIN",
			}},
		})
		c.mustPost("/v1/nodes/"+name+"/storage-pools", v1.StoragePool{
			StoragePoolName: "pool",
			ProviderKind:    "FILE",
			Props:           map[string]string{"StorDriver/StorPoolName": "/pool"},
		})
	}
	c.mustPost("/v1/resource-groups", v1.ResourceGroup{
		Name:         "grp",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(1)), LayerStack: []string{"STORAGE"}},
	})
	c.mustPost("/v1/resource-groups/grp/volume-groups", v1.VolumeGroup{})
}

// checkInternalEndpoints sends unauthenticated requests to the endpoints that only controllers may use. A
// standby forwards requests from any client, and must not attach its own identity to them.
func (c *cluster) checkInternalEndpoints() {
	c.t.Helper()
	for i := range controllerCount {
		for _, path := range []string{"/holdfast/root-token", "//holdfast/root-token", "/holdfast/%72oot-token",
			"/holdfast/leader", "/holdfast/history"} {
			resp, err := http.Post(c.url(i)+path+"?root="+url.QueryEscape(`{"host":"stranger","hash":"0123"}`),
				"application/json", nil)
			if err != nil {
				c.t.Fatal(err)
			}
			_ = resp.Body.Close()
			if resp.StatusCode < http.StatusBadRequest {
				c.t.Errorf("controller %d responded to an unauthenticated %s with %s", i, path, resp.Status)
			}
		}
	}
}

// TestLeaderFailover kills or freezes one leader after another while clients send changes to all controllers.
// No acknowledged change may be lost, and the satellites must follow each new leader.
func TestLeaderFailover(t *testing.T) {
	c := newCluster(t, "127.0.0")
	c.startMembers()
	c.startSatellites(3)
	c.checkInternalEndpoints()

	stop := make(chan struct{})
	var clients sync.WaitGroup
	var spawns, properties ackLog
	for n := range callerCount() {
		clients.Go(func() {
			repeat(stop, func(i int) bool {
				name := fmt.Sprintf("r-%d-%d", n, i)
				ok := c.post(n%controllerCount, "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{
					ResourceDefinitionName: name,
					VolumeSizes:            []int64{4096},
				})
				if ok {
					spawns.add(name)
				}
				return ok
			})
		})
	}
	// A property change involves no satellite, so it measures only the delay that the controllers cause.
	for n := range controllerCount {
		clients.Go(func() {
			repeat(stop, func(i int) bool {
				key := fmt.Sprintf("Aux/caller-%d", n)
				if c.post(n, "/v1/controller/properties",
					v1.ControllerPropsModify{OverrideProps: map[string]string{key: strconv.Itoa(i)}}) {
					properties.add(key)
				}
				return false // always pause between requests
			})
		})
	}
	var propertyDelays, spawnDelays []time.Duration
	for round := range killCount() {
		i := c.awaitLeader()
		time.Sleep(300 * time.Millisecond) // let some changes accumulate
		died := time.Now()
		freeze := round%3 == 1
		if freeze {
			// The process resumes later and still believes that it is the leader.
			_ = c.procs[i].Process.Signal(syscall.SIGSTOP)
		} else {
			c.kill(i)
		}
		propertyDelays = append(propertyDelays, c.failoverTime(&properties, died))
		spawnDelays = append(spawnDelays, c.failoverTime(&spawns, died))
		if freeze {
			_ = c.procs[i].Process.Signal(syscall.SIGCONT)
		} else {
			c.start(i)
		}
	}
	close(stop)
	clients.Wait()
	t.Logf("time from leader failure to the next property change: %s", summarize(propertyDelays))
	t.Logf("time from leader failure to the next spawn: %s", summarize(spawnDelays))

	var all []string
	for i := range controllerCount {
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
	exists := map[string]bool{}
	for _, r := range list {
		exists[r.Name] = true
	}
	t.Logf("%d spawns were acknowledged; the satellites have %d volumes", len(spawns.all), len(list))
	spawns.check(t, exists)
}

func portOf(addr string) string {
	_, p, _ := strings.Cut(addr, ":")
	return p
}

// get returns the body of a GET request to one controller.
func (c *cluster) get(i int, path string) string {
	c.t.Helper()
	resp, err := c.client.Get(c.url(i) + path)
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

// awaitOnline waits until a satellite has reported the capacity of its pool.
func (c *cluster) awaitOnline(i int) {
	c.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for !strings.Contains(c.get(i, "/v1/view/storage-pools?storage_pools=pool"), `"total_capacity":1`) {
		if now := <-time.After(20 * time.Millisecond); now.After(deadline) {
			c.dumpLogs()
			c.t.Fatal("no satellite came online")
		}
	}
}
