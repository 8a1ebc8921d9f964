// Package nvmet configures the Linux kernel's NVMe target. It replaces the nvmet-subsystem, nvmet-namespace
// and nvmet-port resource agents, with the same parameters. Those agents take seconds while initiators wait,
// and they report success for a namespace or port that the kernel has rejected.
//
// Invariant: a namespace or port with the same number that serves something else is neither changed nor
// removed.
package nvmet

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/configfs"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

const root = "/sys/kernel/config/nvmet"

// nvmetObject is a subsystem, a namespace or a port.
type nvmetObject interface {
	start(*configfs.Tree)
	stop(*configfs.Tree)
	isRunning(*configfs.Tree) bool
}

// validName matches names that are safe as directory names and are not glob patterns.
var validName = regexp.MustCompile(`^\w[\w.:-]*$`)

// objectOf returns the object that an agent configures. It returns nil if the agent has an unknown parameter,
// because an ignored parameter could expose a subsystem to all initiators.
func objectOf(a *reactor.Agent) nvmetObject {
	if a == nil || a.Vendor != "heartbeat" {
		return nil
	}
	supported := func(names []string, known ...string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return !validName.MatchString(name) }) &&
			!slices.ContainsFunc(a.Params, func(p reactor.Param) bool {
				return p.Value != "" && !slices.Contains(known, p.Name)
			})
	}
	nqn, namespaceID, portID := a.Param("nqn"), cmp.Or(a.Param("namespace_id"), "1"), cmp.Or(a.Param("port_id"), "0")
	switch {
	case a.Type == "nvmet-subsystem" && supported(append(allowedHosts(a), nqn), "nqn", "serial", "allowed_initiators"):
		return subsystem{root + "/subsystems/" + nqn, a}
	case a.Type == "nvmet-namespace" && supported([]string{nqn, namespaceID}, "nqn", "namespace_id", "backing_path",
		"uuid", "nguid"):
		return namespace{root + "/subsystems/" + nqn, "/namespaces/" + namespaceID, a}
	case a.Type == "nvmet-port" && supported([]string{a.Param("nqns"), portID}, "nqns", "port_id", "addr", "type",
		"addr_fam", "svcid"):
		return port{root + "/ports/" + portID, a}
	}
	return nil
}

// Handles reports whether this package replaces the agent on this host.
func Handles(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if objectOf(a) == nil {
		return false, nil
	}
	return configfs.EnsureLoaded(ctx, h, "/sys/module/nvmet", "nvmet")
}

// Start creates or completes the agent's object. Handles must have returned true for the agent.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	t := open(ctx, h)
	objectOf(a).start(t)
	return t.Flush()
}

// Stop removes the object that Start created.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	t := open(ctx, h)
	objectOf(a).stop(t)
	return t.Flush()
}

// IsRunning reports whether the agent's object is completely configured.
func IsRunning(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	t := open(ctx, h)
	running := objectOf(a).isRunning(t)
	return running, t.Flush()
}

func open(ctx context.Context, h hostio.Host) *configfs.Tree {
	return configfs.Open(ctx, h, "NVMe target")
}

type subsystem struct {
	dir string
	*reactor.Agent
}

func (s subsystem) isRunning(t *configfs.Tree) bool {
	want := allowedHosts(s.Agent)
	return (t.Get(s.dir+"/attr_allow_any_host") == "1") == (len(want) == 0) && slices.Equal(s.hosts(t), want)
}

// allowedHosts returns the sorted host NQNs that may connect. If there is none, every host may.
func allowedHosts(a *reactor.Agent) []string {
	return slices.Compact(slices.Sorted(strings.FieldsSeq(a.Param("allowed_initiators"))))
}

func (s subsystem) hosts(t *configfs.Tree) (names []string) {
	for _, link := range t.List(s.dir + "/allowed_hosts/*") {
		names = append(names, path.Base(link))
	}
	slices.Sort(names)
	return names
}

// removeHosts leaves their directories, which other subsystems may share and which grant nothing.
func (s subsystem) removeHosts(t *configfs.Tree) {
	for _, name := range s.hosts(t) {
		t.Unlink(s.dir + "/allowed_hosts/" + name)
	}
}

func (s subsystem) start(t *configfs.Tree) {
	if s.isRunning(t) {
		return
	}
	s.removeHosts(t)
	t.Mkdir(s.dir)
	if serial := s.Param("serial"); serial != "" {
		t.Set(s.dir+"/attr_serial", serial)
	}
	hosts := allowedHosts(s.Agent)
	if len(hosts) == 0 {
		t.Set(s.dir+"/attr_allow_any_host", "1")
		return
	}
	t.Set(s.dir+"/attr_allow_any_host", "0")
	for _, name := range hosts {
		t.Mkdir(root + "/hosts/" + name)
		t.Link(root+"/hosts/"+name, s.dir+"/allowed_hosts", name)
	}
}

func (s subsystem) stop(t *configfs.Tree) {
	if t.Has(s.dir) {
		s.removeHosts(t)
		t.Rmdir(s.dir)
	}
}

type namespace struct {
	subsystem, subdir string
	*reactor.Agent
}

func (n namespace) dir() string { return n.subsystem + n.subdir }

// exportedDevice returns the device that initiators see, or "" if the namespace is not enabled.
func (n namespace) exportedDevice(t *configfs.Tree) string {
	if t.Get(n.dir()+"/enable") != "1" {
		return ""
	}
	return t.Get(n.dir() + "/device_path")
}

func (n namespace) isForeign(device string) bool {
	return device != "" && device != n.Param("backing_path")
}

func (n namespace) isRunning(t *configfs.Tree) bool {
	device := n.exportedDevice(t)
	return device != "" && !n.isForeign(device)
}

func (n namespace) start(t *configfs.Tree) {
	switch device := n.exportedDevice(t); {
	case n.isForeign(device):
		t.Fail(fmt.Errorf("%s exports %s instead of %s; remove the directory if it is unused",
			n.dir(), device, n.Param("backing_path")))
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
	if t.Has(n.dir()) && !n.isForeign(n.exportedDevice(t)) {
		t.Rmdir(n.dir())
	}
}

type port struct {
	dir string
	*reactor.Agent
}

func (p port) link() string { return p.dir + "/subsystems/" + p.Param("nqns") }

func (p port) isRunning(t *configfs.Tree) bool { return t.Has(p.link()) }

// start links the subsystem last, because that makes the port listen and fixes its address.
func (p port) start(t *configfs.Tree) {
	if p.isRunning(t) {
		return
	}
	if served := t.List(p.dir + "/subsystems/*"); len(served) > 0 {
		t.Fail(fmt.Errorf("the port is in use by %s; set a different port_id for the agent", served[0]))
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
	if p.isRunning(t) {
		t.Unlink(p.link())
	}
	if t.Has(p.dir) && !t.Has(p.dir+"/subsystems/*") {
		t.Rmdir(p.dir)
	}
}
