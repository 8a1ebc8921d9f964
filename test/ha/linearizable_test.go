package ha

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

// access is a read or a write of a register, which is a key-value store with one key. Every write has a unique
// value.
type access struct {
	register   string
	write      bool
	value      string
	controller int
}

func registerModel() porcupine.Model {
	return porcupine.Model{
		Partition: func(all []porcupine.Operation) [][]porcupine.Operation {
			byRegister := map[string][]porcupine.Operation{}
			for _, op := range all {
				name := op.Input.(access).register
				byRegister[name] = append(byRegister[name], op)
			}
			return slices.Collect(maps.Values(byRegister))
		},
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			a := input.(access)
			return a.write || a.value == state, a.value
		},
	}
}

// history records the accesses of concurrent clients.
type history struct {
	c     *cluster
	began time.Time
	// writes holds the acknowledged writes, and completed the successful accesses through each controller.
	writes    ackLog
	completed [controllerCount]ackLog

	mu  sync.Mutex
	ops []porcupine.Operation
}

// never is the return time of a write with an unknown outcome, which may take effect at any later time.
const never = math.MaxInt64

// run performs an access and records it. A write that is reported as not executed is left out, so the check
// fails if its value is ever read.
func (h *history) run(a access) (ok bool) {
	// The timeout is short, so that new reads reach a paused leader after its successor has made changes.
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	op := porcupine.Operation{Call: int64(time.Since(h.began))}
	resp, body, err := h.send(ctx, a)
	op.Return = int64(time.Since(h.began))
	ok = err == nil && resp.StatusCode == http.StatusOK
	switch {
	case ok && a.write:
		h.writes.add(a.value)
	case ok:
		var stores []struct{ Props map[string]string }
		if err := json.Unmarshal(body, &stores); err != nil {
			h.c.t.Errorf("cannot decode %s: %v", body, err)
		}
		for _, s := range stores {
			a.value = s.Props["value"]
		}
	case !a.write, wasNotExecuted(resp, err):
		return false
	default:
		op.Return = never
	}
	if ok {
		h.completed[a.controller].add(a.value)
	}
	op.Input = a
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, op)
	return ok
}

func (h *history) send(ctx context.Context, a access) (*http.Response, []byte, error) {
	method, body := http.MethodGet, ""
	if a.write {
		method, body = http.MethodPut, fmt.Sprintf(`{"override_props":{"value":%q}}`, a.value)
	}
	r, err := http.NewRequestWithContext(ctx, method, h.c.url(a.controller)+"/v1/key-value-store/"+a.register,
		strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	resp, err := h.c.client.Do(r)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp, text, err
}

func wasNotExecuted(resp *http.Response, err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "dial"
	}
	return err == nil && (resp.StatusCode == http.StatusServiceUnavailable || resp.Header.Get(v1.HeaderStandby) != "")
}

// startClients starts a reader and a writer for each controller. They run until stop is called.
func (h *history) startClients() (stop func()) {
	stopped := make(chan struct{})
	var clients sync.WaitGroup
	for n := range 2 * controllerCount {
		clients.Go(func() {
			repeat(stopped, func(i int) bool {
				a := access{register: fmt.Sprint("register", rand.IntN(2)), write: n%2 == 0, controller: n / 2}
				if a.write {
					a.value = fmt.Sprint(n, "-", i)
				}
				time.Sleep(rand.N(30 * time.Millisecond))
				return h.run(a)
			})
		})
	}
	return sync.OnceFunc(func() { close(stopped); clients.Wait() })
}

// check fails the test unless the history is linearizable.
func (h *history) check() {
	read := map[string]bool{}
	for _, op := range h.ops {
		if a := op.Input.(access); !a.write {
			read[a.value] = true
		}
	}
	// A write with an unknown outcome that no client has read can be ordered last. It only slows the search.
	ops := slices.DeleteFunc(h.ops, func(op porcupine.Operation) bool {
		return op.Return == never && !read[op.Input.(access).value]
	})
	h.c.t.Logf("checking %d accesses; %d different values were read", len(ops), len(read))
	if result := porcupine.CheckOperationsTimeout(registerModel(), ops, 5*time.Minute); result != porcupine.Ok {
		h.c.dumpLogs()
		h.c.t.Errorf("the history is not linearizable: %s", result)
	}
}

// checkLinearizable injects faults into the leader while clients use all controllers. The function isolate cuts
// a controller off from the database, or reconnects it. HOLDFAST_ROUNDS repeats the faults.
func (c *cluster) checkLinearizable(isolate func(i int, isolated bool)) {
	signal := func(s syscall.Signal) func(int) { return func(i int) { _ = c.procs[i].Process.Signal(s) } }
	faults := []struct {
		name         string
		inject, heal func(leader int)
	}{
		{"partition", func(i int) { isolate(i, true) }, func(i int) { isolate(i, false) }},
		{"pause", signal(syscall.SIGSTOP), signal(syscall.SIGCONT)},
		{"kill", c.kill, c.start},
		{"handover", c.terminate, c.start},
	}
	h := &history{c: c, began: time.Now()}
	stop := h.startClients()
	defer stop()
	for _, fault := range slices.Repeat(faults, envInt("HOLDFAST_ROUNDS", 1)) {
		leader := c.awaitLeader()
		fault.inject(leader)
		// The faulty leader must not serve its state to the reads that follow these writes.
		changed := c.awaitAck(&h.writes, time.Now().Add(time.Second), fault.name)
		c.awaitAck(&h.writes, changed.Add(1200*time.Millisecond), fault.name)
		fault.heal(leader)
		c.eventually("all controllers serve requests after the "+fault.name, func() bool {
			return !slices.ContainsFunc([]int{0, 1, 2}, func(i int) bool {
				_, ok := h.completed[i].firstAfter(changed.Add(1200 * time.Millisecond))
				return !ok
			})
		})
	}
	stop()
	h.check()
}

// terminate shuts a controller down as systemd does.
func (c *cluster) terminate(i int) {
	_ = c.procs[i].Process.Signal(syscall.SIGTERM)
	if err := c.procs[i].Wait(); err != nil {
		c.dumpLogs()
		c.t.Errorf("controller %d did not shut down cleanly: %v", i, err)
	}
}

func TestLinearizableOnEmbeddedEtcd(t *testing.T) {
	c := newCluster(t, namespaceSubnet)
	useNamespaces(t, c)
	c.startMembers()
	c.checkLinearizable(func(i int, isolated bool) {
		change := c.unblockTraffic
		if isolated {
			change = c.blockTraffic
		}
		change(i, (i+1)%controllerCount)
		change(i, (i+2)%controllerCount)
	})
}

func TestLinearizableOnPostgreSQL(t *testing.T) {
	server := dbserver.Postgres(t)
	c := newCluster(t, "127.0.0")
	var proxies [controllerCount]*dbserver.Proxy
	for i := range proxies {
		proxies[i] = dbserver.NewProxy(t, server.Addr, func([]byte) bool { return false })
		c.configure(i, fmt.Sprintf("connection_url = \"jdbc:postgresql://%s/postgres\"\nuser = \"holdfast\"\n"+
			"password = \"secret\"", proxies[i].Addr))
		c.start(i)
		t.Cleanup(func() { c.kill(i) })
		c.awaitLeader()
	}
	c.awaitStandbys()
	c.checkLinearizable(func(i int, isolated bool) { proxies[i].Hang.Store(isolated) })
}
