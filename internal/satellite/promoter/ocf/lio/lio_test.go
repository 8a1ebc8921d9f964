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

// agents are a target with two units, as they are started.
func agents(more ...string) []*reactor.Agent {
	return []*reactor.Agent{
		agent(targetAgent, "target", append([]string{"iqn=" + iqn, "portals=10.0.0.9:3260 [fd00::9]:3260"}, more...)...),
		agent(unitAgent, "lu1", "target_iqn="+iqn, "lun=1", "path=/dev/drbd1001", "scsi_sn=0badcafe", "product_id=0badcafe"),
		agent(unitAgent, "lu2", "target_iqn="+iqn, "lun=2", "path=/dev/drbd1002", "scsi_sn=0badbeef", "product_id=0badbeef"),
	}
}

func start(t *testing.T, h hostio.Host, list []*reactor.Agent) {
	t.Helper()
	for _, a := range list {
		if own, err := Does(t.Context(), h, a); !own || err != nil {
			t.Fatalf("%s is not done here: %v", a.Type, err)
		}
		if err := Start(t.Context(), h, a, "disk"); err != nil {
			t.Fatalf("start %s: %v", a.Instance, err)
		}
		if on, err := Runs(t.Context(), h, a, "disk"); !on || err != nil {
			t.Fatalf("%s does not run after its start: %v", a.Instance, err)
		}
	}
}

// TestTargetComesAndGoes: a target is whole, can be started again, and leaves nothing; no
// initiator ever sees a unit vanish.
func TestTargetComesAndGoes(t *testing.T) {
	h := newSimulated()
	list := agents("allowed_initiators=iqn.1993-08.org.debian:01:a iqn.1993-08.org.debian:01:b", "incoming_username=u", "incoming_password=topsecret")
	start(t, h, list)
	dir := group(iqn)
	for file, want := range map[string]string{dir + "/attrib/authentication": "1", dir + "/attrib/generate_node_acls": "0", dir + "/enable": "1",
		dir + "/acls/iqn.1993-08.org.debian:01:b/auth/password": "topsecret"} {
		if h.files[file] != want {
			t.Errorf("%s is %q, want %q", file, h.files[file], want)
		}
	}
	if seen := h.links[dir+"/acls/iqn.1993-08.org.debian:01:b/lun_2/lu2_disk"]; seen != dir+"/lun/lun_2" {
		t.Errorf("a listed initiator sees %q as unit 2", seen)
	}
	if text := strings.Join(h.done, "\n"); strings.Contains(text, "topsecret") {
		t.Errorf("the password is in a command line:\n%s", text)
	}
	before := h.paths()
	start(t, h, list)
	if after := h.paths(); !slices.Equal(before, after) {
		t.Errorf("a second start has changed something:\n%v\n%v", before, after)
	}

	slices.Reverse(list)
	for range 2 { // what is gone stops again without a complaint
		for _, a := range list {
			if err := Stop(t.Context(), h, a, "disk"); err != nil {
				t.Fatalf("stop %s: %v", a.Instance, err)
			}
		}
	}
	if left := h.paths(); !slices.Equal(left, []string{root}) {
		t.Errorf("left behind: %v", left)
	}
	if len(h.lost) > 0 {
		t.Errorf("initiators were logged in while these units went: %v", h.lost)
	}
}

// TestStartGoesOnAfterACrash: wherever a start was broken off, the next one completes it.
func TestStartGoesOnAfterACrash(t *testing.T) {
	whole := newSimulated()
	start(t, whole, agents())
	for steps := range whole.changes {
		h := newSimulated()
		h.left = steps + 1
		for _, a := range agents() {
			if Start(t.Context(), h, a, "disk") != nil {
				break
			}
		}
		start(t, h, agents())
		if !slices.Equal(h.paths(), whole.paths()) {
			t.Fatalf("broken off after %d steps and started again it is\n%v\nwant\n%v", steps, h.paths(), whole.paths())
		}
	}
}

// TestOtherSoftware: what is chosen, or what the agents would choose, serves the target.
func TestOtherSoftware(t *testing.T) {
	h := newSimulated()
	for _, other := range []*reactor.Agent{nil, agent("IPaddr2", "ip"), agent(targetAgent, "t", "portals=10.0.0.9:3260", "implementation=tgt")} {
		if own, err := Does(t.Context(), h, other); own || err != nil {
			t.Errorf("the work of %v would be done here: %v", other, err)
		}
	}
	h.tools = []string{"/usr/sbin/tgtadm"}
	if own, _ := Does(t.Context(), h, agent(targetAgent, "t", "portals=10.0.0.9:3260")); own {
		t.Error("the agent would have taken tgt")
	}
	if own, _ := Does(t.Context(), h, agent(targetAgent, "t", "portals=10.0.0.9:3260", "implementation=lio-t")); !own {
		t.Error("lio-t was chosen, and is not done here")
	}
}

func TestUnknownParametersAreLeftToTheAgent(t *testing.T) {
	serial := reactor.Param{Name: "scsi_sn", Value: "0a"}
	for _, c := range []struct {
		params []reactor.Param
		does   bool
	}{{[]reactor.Param{serial}, true}, {nil, false}, {[]reactor.Param{serial, {Name: "allowed_initiators", Value: "iqn.a"}}, false}} {
		if does, err := Does(t.Context(), newSimulated(), &reactor.Agent{Vendor: "heartbeat", Type: unitAgent, Params: c.params}); does != c.does || err != nil {
			t.Errorf("%v: %v, %v", c.params, does, err)
		}
	}
}
