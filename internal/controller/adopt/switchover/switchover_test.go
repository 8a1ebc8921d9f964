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
	"github.com/holdfast-storage/holdfast/test/tools"
)

// fakeHosts simulates three nodes, the first of which hosts the controller. A running controller acknowledges
// one change between any two operations, and a database is modeled as the number of changes in it.
type fakeHosts struct {
	t  *testing.T
	mu sync.Mutex
	// active is keyed by "ADDRESS UNIT".
	active       map[string]bool
	database     map[string]int
	export       int
	acknowledged int
	safeMode     bool
	// opsLeft is the number of operations until the command is killed. A negative value means no limit.
	opsLeft int
	offline string
	// failing names a method of Databases, or "ADDRESS UNIT", that fails without any effect.
	failing  string
	stdout   string
	findings []adopt.Finding
}

const controllerHost = "10.0.0.1"

var (
	addresses   = []string{controllerHost, "10.0.0.2", "10.0.0.3"}
	unitCommand = regexp.MustCompile(`systemctl (enable|disable) -q --now ([a-z-]+)`)
)

func newLinstorCluster(t *testing.T) (*fakeHosts, *Switchover) {
	h := &fakeHosts{
		t:        t,
		active:   map[string]bool{controllerHost + " linstor-controller": true},
		database: map[string]int{},
		opsLeft:  -1,
		stdout:   "{}",
	}
	for _, a := range addresses {
		h.active[a+" linstor-satellite"] = true
	}
	return h, &Switchover{
		Run:        h.run,
		SSH:        []string{"ssh"},
		IsLocal:    func(a string) bool { return a == controllerHost },
		Databases:  h,
		Out:        io.Discard,
		ReadBinary: func(string) ([]byte, error) { return nil, nil },
		Checkpoint: filepath.Join(t.TempDir(), "checkpoint"),
		Confirm:    func(context.Context, bool) error { return h.do(func() { h.safeMode = false }) },
	}
}

// do performs an operation. The last operation before the kill takes effect, but its result is lost.
func (h *fakeHosts) do(operation func()) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.opsLeft != 0 {
		h.opsLeft--
		operation()
	}
	for _, product := range []string{"linstor", "holdfast"} {
		if h.active[controllerHost+" "+product+"-controller"] {
			if h.database[product] != h.acknowledged {
				h.t.Errorf("%s is running with %d of %d acknowledged changes",
					product, h.database[product], h.acknowledged)
			}
			h.acknowledged++
			h.database[product]++
		}
	}
	for _, a := range addresses {
		if h.active[a+" linstor-satellite"] && h.active[a+" holdfast-satellite"] {
			h.t.Errorf("%s is running two satellites", a)
		}
	}
	if h.opsLeft == 0 {
		return errors.New("killed")
	}
	return nil
}

func (h *fakeHosts) run(_ context.Context, c hostio.Cmd) (r hostio.Result, err error) {
	host, script := strings.Replace(c.Argv[1], "-c", controllerHost, 1), c.Argv[2]
	if host == h.offline {
		return hostio.Result{ExitCode: 255, Stderr: []byte("No route to host")}, nil
	}
	for _, match := range unitCommand.FindAllStringSubmatch(script, -1) {
		if match[1] == "enable" && h.failing == host+" "+match[2] {
			return hostio.Result{ExitCode: 1}, nil
		}
		if err := h.do(func() { h.active[host+" "+match[2]] = match[1] == "enable" }); err != nil {
			return r, err
		}
	}
	err = h.do(func() {
		if units, ok := strings.CutPrefix(script, "systemctl is-active -q "); ok &&
			!h.active[host+" "+strings.Fields(units)[0]] {
			r.ExitCode = 3
		}
		r.Stdout = []byte(h.stdout)
	})
	return r, err
}

func (h *fakeHosts) cluster() Cluster {
	tx := model.NewWorld().Begin(model.Env{})
	for i, a := range addresses {
		tx.PutNode(&model.Node{
			Name:       fmt.Sprint("n", i+1),
			Type:       model.NodeSatellite,
			Interfaces: []model.NetInterface{{Address: a}},
		})
	}
	return Cluster{World: tx.Commit(1), Findings: h.findings}
}

func (h *fakeHosts) ExportLinstor(context.Context) (Cluster, error) {
	return h.cluster(), h.do(func() { h.export = h.database["linstor"] })
}

func (h *fakeHosts) ExportHoldfast(context.Context) (Cluster, error) {
	return h.cluster(), h.do(func() { h.export = h.database["holdfast"] })
}

func (h *fakeHosts) ImportHoldfast(context.Context) error {
	if h.failing == "ImportHoldfast" {
		return errors.New("failed")
	}
	return h.do(func() { h.database["holdfast"], h.safeMode = h.export, true })
}

func (h *fakeHosts) ImportLinstor(context.Context) error {
	if h.failing == "ImportLinstor" {
		return errors.New("failed")
	}
	return h.do(func() { h.database["linstor"] = h.export })
}

func (h *fakeHosts) TryImportLinstor(context.Context) error {
	if h.failing == "TryImportLinstor" {
		return errors.New("failed")
	}
	return h.do(func() {})
}

// assertManagedBy checks that all daemons of a product are running and that the checkpoint agrees.
func (h *fakeHosts) assertManagedBy(s *Switchover, product Stage) {
	h.t.Helper()
	running := 0
	for unit, active := range h.active {
		if active && strings.Contains(unit, string(product)) {
			running++
		}
	}
	stuckInSafeMode := product == Holdfast && h.safeMode
	if stage, err := s.Stage(); stage != product || running != 1+len(addresses) || stuckInSafeMode {
		h.t.Fatalf("want %s; stage %s (%v), safe mode %t, units %v", product, stage, err, h.safeMode, h.active)
	}
}

// TestInterruptedAtEveryStep kills a switch or revert at every step and checks that both commands then lead
// to a healthy cluster with every acknowledged change.
func TestInterruptedAtEveryStep(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for product, finish := range map[Stage]func(*Switchover, context.Context) error{
		Holdfast: (*Switchover).Switch,
		Linstor:  (*Switchover).Revert,
	} {
		for step, completed := 1, false; !completed; step++ {
			h, s := newLinstorCluster(t)
			h.opsLeft = step
			err := runSteps(t.Context(), s.Switch, s.Revert)
			if completed = h.opsLeft != 0; completed && err != nil {
				t.Fatal(err)
			}
			h.opsLeft = -1
			if err := finish(s, t.Context()); err != nil || t.Failed() {
				t.Fatalf("killed at step %d, then migrated to %s: %v", step, product, err)
			}
			h.assertManagedBy(s, product)
		}
	}
}

// TestRejectedSwitch checks that LINSTOR keeps running after a rejected switch, and that --accept overrides
// only the objections that are the operator's decision.
func TestRejectedSwitch(t *testing.T) {
	for wantErr, c := range map[string]struct {
		setup           func(*fakeHosts, *Switchover)
		stageWithAccept Stage
	}{
		"need a decision: 3": {func(h *fakeHosts, _ *Switchover) {
			h.stdout = `{"steps":[{"command":"drbdsetup detach 7"}]}`
		}, Holdfast},
		"need a decision: 1": {func(h *fakeHosts, _ *Switchover) {
			h.findings = []adopt.Finding{{Remedy: "Let LINSTOR finish."}}
		}, Holdfast},
		"a cache": {func(h *fakeHosts, _ *Switchover) {
			h.findings = []adopt.Finding{{Reason: "a cache", Blocking: true}}
		}, Linstor},
		"node n3: ssh":  {func(h *fakeHosts, _ *Switchover) { h.offline = addresses[2] }, Linstor},
		`the node "n9"`: {func(_ *fakeHosts, s *Switchover) { s.Without = []string{"n9"} }, Linstor},
	} {
		h, s := newLinstorCluster(t)
		c.setup(h, s)
		err := s.Switch(t.Context())
		if err == nil || !strings.Contains(err.Error(), wantErr) {
			t.Fatalf("want %q, got %v", wantErr, err)
		}
		h.assertManagedBy(s, Linstor)
		for _, id := range regexp.MustCompile(`\b[0-9a-f]{8}\b`).FindAllString(err.Error(), -1) {
			h.assertManagedBy(s, Linstor)
			s.Accept = append(s.Accept, id)
			_ = s.Switch(t.Context()) // the resulting state is checked
		}
		h.assertManagedBy(s, c.stageWithAccept)
	}
}

// TestSkippedNodeMigratesLater checks that a node that was offline is migrated when the command is run again.
func TestSkippedNodeMigratesLater(t *testing.T) {
	h, s := newLinstorCluster(t)
	for i, move := range []func(context.Context) error{s.Switch, s.Revert} {
		h.offline, s.Without = addresses[2], []string{"N3"}
		err := move(t.Context())
		h.offline, s.Without, h.stdout = "", nil, `{"steps":[{"command":"drbdsetup detach 7"}]}`
		if i == 0 && s.Switch(t.Context()) == nil {
			t.Error("the node was migrated despite a difference")
		}
		h.stdout = "{}"
		if err := errors.Join(err, move(t.Context())); err != nil {
			t.Fatal(err)
		}
		h.assertManagedBy(s, []Stage{Holdfast, Linstor}[i])
	}
}

func TestShellRejectsUnsafeAddress(t *testing.T) {
	_, s := newLinstorCluster(t)
	for _, address := range []string{"-oProxyCommand=reboot", "", "fe80::1%`reboot`"} {
		if _, err := s.shell(t.Context(), node{Name: "n1", Address: address}, "true", nil); err == nil {
			t.Errorf("address %q was passed to the remote shell", address)
		}
	}
}

func TestFailureLeavesOneController(t *testing.T) {
	for failing, want := range map[string]Stage{
		"ImportHoldfast":                        Linstor,
		controllerHost + " holdfast-controller": Linstor,
		"TryImportLinstor":                      Holdfast,
		"ImportLinstor":                         Holdfast,
		controllerHost + " linstor-controller":  Holdfast,
	} {
		t.Run(failing, func(t *testing.T) {
			h, s := newLinstorCluster(t)
			h.failing = failing
			if runSteps(t.Context(), s.Switch, s.Revert) == nil {
				t.Error("the failure was not reported")
			}
			h.assertManagedBy(s, want)
		})
	}
}

func TestFailedSatelliteLeavesOtherNodesManaged(t *testing.T) {
	h, s := newLinstorCluster(t)
	h.failing = addresses[2] + " holdfast-satellite"
	if err := s.Switch(t.Context()); err == nil || h.safeMode || !h.active[controllerHost+" "+controller] {
		t.Fatalf("error %v, safe mode %t, units %v", err, h.safeMode, h.active)
	}
	h.failing = ""
	if err := s.Switch(t.Context()); err != nil {
		t.Fatal(err)
	}
	h.assertManagedBy(s, Holdfast)
}
