package switchover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// hosts are three nodes, of which the first has the controller. Whichever controller runs acknowledges
// a change between any two operations; a database is the number of changes in it.
type hosts struct {
	t  *testing.T
	mu sync.Mutex
	// active has "ADDRESS UNIT".
	active       map[string]bool
	database     map[string]int
	export       int
	acknowledged int
	heldBack     bool
	// patience is how many operations succeed before the program counts as killed; negative is all.
	patience int
	away     string
	answer   string
	findings []adopt.Finding
}

const controllerHost = "10.0.0.1"

var (
	addresses = []string{controllerHost, "10.0.0.2", "10.0.0.3"}
	unitCall  = regexp.MustCompile(`systemctl (enable|disable) -q --now ([a-z-]+)`)
)

func underLinstor(t *testing.T) (*hosts, *Switchover) {
	h := &hosts{t: t, active: map[string]bool{controllerHost + " linstor-controller": true}, database: map[string]int{}, patience: -1, answer: "{}"}
	for _, a := range addresses {
		h.active[a+" linstor-satellite"] = true
	}
	return h, &Switchover{Run: h.run, SSH: []string{"ssh"}, Local: func(a string) bool { return a == controllerHost }, Databases: h, Out: io.Discard,
		Program: func(string) ([]byte, error) { return nil, nil }, Checkpoint: filepath.Join(t.TempDir(), "checkpoint"),
		Agree: func(context.Context, bool) error { return h.do(func() { h.heldBack = false }) }}
}

// do carries an operation out. The last operation before the kill takes effect, and its answer is lost.
func (h *hosts) do(operation func()) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.patience != 0 {
		h.patience--
		operation()
	}
	for _, product := range []string{"linstor", "holdfast"} {
		if h.active[controllerHost+" "+product+"-controller"] {
			if h.database[product] != h.acknowledged {
				h.t.Errorf("%s runs with %d of %d acknowledged changes", product, h.database[product], h.acknowledged)
			}
			h.acknowledged++
			h.database[product]++
		}
	}
	for _, a := range addresses {
		if h.active[a+" linstor-satellite"] && h.active[a+" holdfast-satellite"] {
			h.t.Errorf("%s has two satellites", a)
		}
	}
	if h.patience == 0 {
		return errors.New("killed")
	}
	return nil
}

func (h *hosts) run(_ context.Context, c hostio.Cmd) (r hostio.Result, err error) {
	host, script := strings.Replace(c.Argv[1], "-c", controllerHost, 1), c.Argv[2]
	if host == h.away {
		return hostio.Result{ExitCode: 255, Stderr: []byte("No route to host")}, nil
	}
	for _, call := range unitCall.FindAllStringSubmatch(script, -1) {
		if err := h.do(func() { h.active[host+" "+call[2]] = call[1] == "enable" }); err != nil {
			return r, err
		}
	}
	err = h.do(func() {
		if units, ok := strings.CutPrefix(script, "systemctl is-active -q "); ok && !h.active[host+" "+strings.Fields(units)[0]] {
			r.ExitCode = 3
		}
		r.Stdout = []byte(h.answer)
	})
	return r, err
}

func (h *hosts) cluster() Cluster {
	tx := model.NewWorld().Begin(model.Env{})
	for i, a := range addresses {
		tx.PutNode(&model.Node{Name: fmt.Sprint("n", i+1), Type: model.NodeSatellite, Interfaces: []model.NetInterface{{Address: a}}})
	}
	return Cluster{World: tx.Commit(1), Findings: h.findings}
}

func (h *hosts) ExportLinstor(context.Context) (Cluster, error) {
	return h.cluster(), h.do(func() { h.export = h.database["linstor"] })
}

func (h *hosts) ExportHoldfast(context.Context) (Cluster, error) {
	return h.cluster(), h.do(func() { h.export = h.database["holdfast"] })
}

func (h *hosts) ImportHoldfast(context.Context) error {
	return h.do(func() { h.database["holdfast"], h.heldBack = h.export, true })
}

func (h *hosts) ImportLinstor(context.Context) error {
	return h.do(func() { h.database["linstor"] = h.export })
}

// managedBy wants all daemons of a product to run, and the checkpoint to say so.
func (h *hosts) managedBy(s *Switchover, product Stage) {
	h.t.Helper()
	running := 0
	for unit, active := range h.active {
		if active && strings.Contains(unit, string(product)) {
			running++
		}
	}
	if stage, err := s.Stage(); stage != product || running != 1+len(addresses) || product == Holdfast && h.heldBack {
		h.t.Fatalf("want %s; stage %s (%v), held back %t, units %v", product, stage, err, h.heldBack, h.active)
	}
}

// TestInterruptedAtEveryStep: wherever the switch or the way back is killed, both commands lead to a
// whole cluster that has every acknowledged change.
func TestInterruptedAtEveryStep(t *testing.T) {
	for product, finish := range map[Stage]func(*Switchover, context.Context) error{Holdfast: (*Switchover).Switch, Linstor: (*Switchover).Back} {
		for step, through := 1, false; !through; step++ {
			h, s := underLinstor(t)
			h.patience = step
			err := steps(t.Context(), s.Switch, s.Back)
			if through = h.patience != 0; through && err != nil {
				t.Fatal(err)
			}
			h.patience = -1
			if err := finish(s, t.Context()); err != nil || t.Failed() {
				t.Fatalf("killed at step %d, then on to %s: %v", step, product, err)
			}
			h.managedBy(s, product)
		}
	}
}

// TestRefusedSwitch: LINSTOR goes on after a refusal, and --accept lifts only what is a matter of judgement.
func TestRefusedSwitch(t *testing.T) {
	for says, c := range map[string]struct {
		trouble  func(*hosts, *Switchover)
		accepted Stage
	}{
		"need a decision: 3": {func(h *hosts, _ *Switchover) { h.answer = `{"steps":[{"command":"drbdsetup detach 7"}]}` }, Holdfast},
		"need a decision: 1": {func(h *hosts, _ *Switchover) { h.findings = []adopt.Finding{{Do: "Let LINSTOR finish."}} }, Holdfast},
		"a cache":            {func(h *hosts, _ *Switchover) { h.findings = []adopt.Finding{{Why: "a cache", Blocks: true}} }, Linstor},
		"node n3: ssh":       {func(h *hosts, _ *Switchover) { h.away = addresses[2] }, Linstor},
		`the node "n9"`:      {func(_ *hosts, s *Switchover) { s.Without = []string{"n9"} }, Linstor},
	} {
		h, s := underLinstor(t)
		c.trouble(h, s)
		if err := s.Switch(t.Context()); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q, got %v", says, err)
		}
		h.managedBy(s, Linstor)
		s.Accept = true
		_ = s.Switch(t.Context()) // the state tells
		h.managedBy(s, c.accepted)
	}
}

// TestNodeFollowsLater: a node that was away gets its satellite when the command is repeated.
func TestNodeFollowsLater(t *testing.T) {
	h, s := underLinstor(t)
	for i, move := range []func(context.Context) error{s.Switch, s.Back} {
		h.away, s.Without = addresses[2], []string{"N3"}
		err := move(t.Context())
		h.away, s.Without, h.answer = "", nil, `{"steps":[{"command":"drbdsetup detach 7"}]}`
		if i == 0 && s.Switch(t.Context()) == nil {
			t.Error("the node follows in spite of a difference")
		}
		h.answer = "{}"
		if err := errors.Join(err, move(t.Context())); err != nil {
			t.Fatal(err)
		}
		h.managedBy(s, []Stage{Holdfast, Linstor}[i])
	}
}

func TestAddressIsNoOption(t *testing.T) {
	_, s := underLinstor(t)
	for _, address := range []string{"-oProxyCommand=reboot", "", "fe80::1%`reboot`"} {
		if _, err := s.shell(t.Context(), node{Name: "n1", Address: address}, "true", nil); err == nil {
			t.Errorf("%q reaches the remote shell", address)
		}
	}
}
