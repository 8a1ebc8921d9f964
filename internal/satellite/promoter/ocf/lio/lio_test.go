package lio

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

const iqn = "iqn.2026-01.com.example:disk"

func agent(kind, instance string, params ...string) *reactor.Agent {
	a := &reactor.Agent{Vendor: "heartbeat", Type: kind, Instance: instance}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		a.Params = append(a.Params, reactor.Param{Name: name, Value: value})
	}
	return a
}

// agents returns a target with two logical units, in start order.
func agents(more ...string) []*reactor.Agent {
	return []*reactor.Agent{
		agent(targetAgent, "target", append([]string{"iqn=" + iqn, "portals=10.0.0.9:3260 [fd00::9]:3260"},
			more...)...),
		agent(unitAgent, "lu1", "target_iqn="+iqn, "lun=1", "path=/dev/drbd1001", "scsi_sn=0badcafe",
			"product_id=0badcafe"),
		agent(unitAgent, "lu2", "target_iqn="+iqn, "lun=2", "path=/dev/drbd1002", "scsi_sn=0badbeef",
			"product_id=0badbeef"),
	}
}

func start(t *testing.T, h hostio.Host, list []*reactor.Agent) {
	t.Helper()
	for _, a := range list {
		if handled, err := Handles(t.Context(), h, a); !handled || err != nil {
			t.Fatalf("%s is not handled by the built-in agent: %v", a.Type, err)
		}
		if err := Start(t.Context(), h, a, "disk"); err != nil {
			t.Fatalf("start %s: %v", a.Instance, err)
		}
		if running, err := IsRunning(t.Context(), h, a, "disk"); !running || err != nil {
			t.Fatalf("%s is not running after Start: %v", a.Instance, err)
		}
	}
}

// TestTargetLifecycle checks that a target is complete, that starting it is idempotent, and that stopping it
// leaves nothing behind. No initiator may see a logical unit disappear.
func TestTargetLifecycle(t *testing.T) {
	h := newFakeKernel()
	list := agents("allowed_initiators=iqn.1993-08.org.debian:01:a iqn.1993-08.org.debian:01:b", "incoming_username=u",
		"incoming_password=topsecret")
	start(t, h, list)
	dir := tpgDir(iqn)
	for file, want := range map[string]string{
		dir + "/attrib/authentication":                          "1",
		dir + "/attrib/generate_node_acls":                      "0",
		dir + "/enable":                                         "1",
		dir + "/acls/iqn.1993-08.org.debian:01:b/auth/password": "topsecret",
	} {
		if h.files[file] != want {
			t.Errorf("%s is %q, want %q", file, h.files[file], want)
		}
	}
	if seen := h.links[dir+"/acls/iqn.1993-08.org.debian:01:b/lun_2/lu2_disk"]; seen != dir+"/lun/lun_2" {
		t.Errorf("a listed initiator sees %q as unit 2", seen)
	}
	if text := strings.Join(h.commands, "\n"); strings.Contains(text, "topsecret") {
		t.Errorf("the password is in a command line:\n%s", text)
	}
	before := h.paths()
	start(t, h, list)
	if after := h.paths(); !slices.Equal(before, after) {
		t.Errorf("a second Start changed the configuration:\n%v\n%v", before, after)
	}

	slices.Reverse(list)
	for range 2 { // stopping is idempotent
		for _, a := range list {
			if err := Stop(t.Context(), h, a, "disk"); err != nil {
				t.Fatalf("stop %s: %v", a.Instance, err)
			}
		}
	}
	if left := h.paths(); !slices.Equal(left, []string{root}) {
		t.Errorf("left behind: %v", left)
	}
	if len(h.removedWhileEnabled) > 0 {
		t.Errorf("these units were removed while initiators were logged in: %v", h.removedWhileEnabled)
	}
}

// TestStartResumesAfterCrash checks that a start that was interrupted at any point is completed by the next
// start.
func TestStartResumesAfterCrash(t *testing.T) {
	complete := newFakeKernel()
	start(t, complete, agents())
	for steps := range complete.changes {
		h := newFakeKernel()
		h.failAfter = steps + 1
		for _, a := range agents() {
			if Start(t.Context(), h, a, "disk") != nil {
				break
			}
		}
		start(t, h, agents())
		if !slices.Equal(h.paths(), complete.paths()) {
			t.Fatalf("interrupted after %d steps and restarted, got\n%v\nwant\n%v", steps, h.paths(), complete.paths())
		}
	}
}

// TestOtherImplementations checks that the configured implementation is used, or else the one that the agents
// would choose.
func TestOtherImplementations(t *testing.T) {
	h := newFakeKernel()
	for _, other := range []*reactor.Agent{nil, agent("IPaddr2", "ip"),
		agent(targetAgent, "t", "portals=10.0.0.9:3260", "implementation=tgt")} {
		if handled, err := Handles(t.Context(), h, other); handled || err != nil {
			t.Errorf("%v is handled by the built-in agent: %v", other, err)
		}
	}
	h.tools = []string{"/usr/sbin/tgtadm"}
	if handled, _ := Handles(t.Context(), h, agent(targetAgent, "t", "portals=10.0.0.9:3260")); handled {
		t.Error("handled although the agent would have chosen tgt")
	}
	if handled, _ := Handles(t.Context(), h,
		agent(targetAgent, "t", "portals=10.0.0.9:3260", "implementation=lio-t")); !handled {
		t.Error("not handled although lio-t is configured")
	}
}

func TestUnknownParametersAreLeftToTheAgent(t *testing.T) {
	serial := reactor.Param{Name: "scsi_sn", Value: "0a"}
	for _, c := range []struct {
		params  []reactor.Param
		handled bool
	}{
		{[]reactor.Param{serial}, true}, {nil, false},
		{[]reactor.Param{serial, {Name: "allowed_initiators", Value: "iqn.a"}}, false},
	} {
		if does, err := Handles(t.Context(), newFakeKernel(), &reactor.Agent{
			Vendor: "heartbeat",
			Type:   unitAgent,
			Params: c.params,
		}); does != c.handled || err != nil {
			t.Errorf("%v: %v, %v", c.params, does, err)
		}
	}
}
