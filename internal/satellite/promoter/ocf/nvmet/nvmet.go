// Package nvmet makes NVMe targets of the Linux kernel. It does the work of the resource agents
// nvmet-subsystem, nvmet-namespace and nvmet-port from the same parameters. The agents take seconds
// while initiators wait, and report success for a namespace or port that the kernel has refused.
//
// Invariant: a namespace or port of the same number that serves something else is neither changed nor removed.
package nvmet

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/configfs"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

const root = "/sys/kernel/config/nvmet"

// part is a subsystem, a namespace or a port.
type part interface {
	start(*configfs.Tree)
	stop(*configfs.Tree)
	runs(*configfs.Tree) bool
}

// folderName is what may become the name of a folder, and is no pattern.
var folderName = regexp.MustCompile(`^\w[\w.:-]*$`)

// partOf is what an agent makes; nil where it has a parameter that this package does not know: an
// ignored parameter could open a subsystem to all initiators.
func partOf(a *reactor.Agent) part {
	if a == nil || a.Vendor != "heartbeat" {
		return nil
	}
	understood := func(folders []string, known ...string) bool {
		return !slices.ContainsFunc(folders, func(name string) bool { return !folderName.MatchString(name) }) &&
			!slices.ContainsFunc(a.Params, func(p reactor.Param) bool { return p.Value != "" && !slices.Contains(known, p.Name) })
	}
	nqn, namespaceID, portID := a.Param("nqn"), cmp.Or(a.Param("namespace_id"), "1"), cmp.Or(a.Param("port_id"), "0")
	switch {
	case a.Type == "nvmet-subsystem" && understood([]string{nqn}, "nqn", "serial"):
		return subsystem{root + "/subsystems/" + nqn, a}
	case a.Type == "nvmet-namespace" && understood([]string{nqn, namespaceID}, "nqn", "namespace_id", "backing_path", "uuid", "nguid"):
		return namespace{root + "/subsystems/" + nqn, "/namespaces/" + namespaceID, a}
	case a.Type == "nvmet-port" && understood([]string{a.Param("nqns"), portID}, "nqns", "port_id", "addr", "type", "addr_fam", "svcid"):
		return port{root + "/ports/" + portID, a}
	}
	return nil
}

// Does tells whether the package does the work of an agent on this host.
func Does(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if partOf(a) == nil {
		return false, nil
	}
	return configfs.Load(ctx, h, "/sys/module/nvmet", "nvmet")
}

// Start makes what an agent that the package Does stands for, or completes it.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	t := open(ctx, h)
	partOf(a).start(t)
	return t.Flush()
}

// Stop removes what Start has made.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	t := open(ctx, h)
	partOf(a).stop(t)
	return t.Flush()
}

// Runs tells whether Start has come to its end.
func Runs(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	t := open(ctx, h)
	on := partOf(a).runs(t)
	return on, t.Flush()
}

func open(ctx context.Context, h hostio.Host) *configfs.Tree {
	return configfs.Open(ctx, h, "NVMe target")
}

type subsystem struct {
	dir string
	*reactor.Agent
}

func (s subsystem) runs(t *configfs.Tree) bool { return t.Get(s.dir+"/attr_allow_any_host") == "1" }

func (s subsystem) start(t *configfs.Tree) {
	if s.runs(t) {
		return
	}
	t.Mkdir(s.dir)
	if serial := s.Param("serial"); serial != "" {
		t.Set(s.dir+"/attr_serial", serial)
	}
	t.Set(s.dir+"/attr_allow_any_host", "1")
}

func (s subsystem) stop(t *configfs.Tree) {
	if t.Has(s.dir) {
		t.Rmdir(s.dir)
	}
}

type namespace struct {
	subsystem, below string
	*reactor.Agent
}

func (n namespace) dir() string { return n.subsystem + n.below }

// offers is the device that initiators get; empty while the namespace is not enabled.
func (n namespace) offers(t *configfs.Tree) string {
	if t.Get(n.dir()+"/enable") != "1" {
		return ""
	}
	return t.Get(n.dir() + "/device_path")
}

func (n namespace) foreign(device string) bool {
	return device != "" && device != n.Param("backing_path")
}

func (n namespace) runs(t *configfs.Tree) bool {
	device := n.offers(t)
	return device != "" && !n.foreign(device)
}

func (n namespace) start(t *configfs.Tree) {
	switch device := n.offers(t); {
	case n.foreign(device):
		t.Fail(fmt.Errorf("%s offers %s, and %s is wanted; remove the folder if nothing needs it", n.dir(), device, n.Param("backing_path")))
	case !t.Has(n.subsystem):
		t.Fail(fmt.Errorf("%s is missing; list the agent nvmet-subsystem before its namespaces", n.subsystem))
	case device == "":
		t.Mkdir(n.dir())
		t.Set(n.dir()+"/device_path", n.Param("backing_path"))
		t.Set(n.dir()+"/device_uuid", n.Param("uuid"))
		if nguid := n.Param("nguid"); nguid != "" {
			t.Set(n.dir()+"/device_nguid", nguid)
		}
		t.Set(n.dir()+"/enable", "1")
	}
}

func (n namespace) stop(t *configfs.Tree) {
	if t.Has(n.dir()) && !n.foreign(n.offers(t)) {
		t.Rmdir(n.dir())
	}
}

type port struct {
	dir string
	*reactor.Agent
}

func (p port) link() string { return p.dir + "/subsystems/" + p.Param("nqns") }

func (p port) runs(t *configfs.Tree) bool { return t.Has(p.link()) }

// start links the subsystem last: with that the port listens, and its address is fixed.
func (p port) start(t *configfs.Tree) {
	if p.runs(t) {
		return
	}
	if served := t.List(p.dir + "/subsystems/*"); len(served) > 0 {
		t.Fail(fmt.Errorf("the port is taken by %s; give the agent another port_id", served[0]))
		return
	}
	t.Mkdir(p.dir)
	t.Set(p.dir+"/addr_traddr", p.Param("addr"))
	t.Set(p.dir+"/addr_trtype", cmp.Or(p.Param("type"), "tcp"))
	t.Set(p.dir+"/addr_trsvcid", cmp.Or(p.Param("svcid"), "4420"))
	t.Set(p.dir+"/addr_adrfam", cmp.Or(p.Param("addr_fam"), "ipv4"))
	t.Link(root+"/subsystems/"+p.Param("nqns"), p.dir+"/subsystems", p.Param("nqns"))
}

func (p port) stop(t *configfs.Tree) {
	if p.runs(t) {
		t.Unlink(p.link())
	}
	if t.Has(p.dir) && !t.Has(p.dir+"/subsystems/*") {
		t.Rmdir(p.dir)
	}
}
