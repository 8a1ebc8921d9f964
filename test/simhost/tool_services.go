package simhost

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// ServiceTracker records on which machine each service runs. The machines must share a Network.
type ServiceTracker struct {
	runningOn map[string]*Services
	// duplicates lists the services that were started while they were still running on another machine.
	duplicates []string
}

// NewServiceTracker returns a tracker for services that must run on only one machine at a time.
func NewServiceTracker() *ServiceTracker { return &ServiceTracker{runningOn: map[string]*Services{}} }

// Services models the systemd units and OCF resource agents of a machine. A service is either running or
// stopped.
type Services struct {
	m       *Machine
	tracker *ServiceTracker
	running map[string]map[string]string
	// failing holds the services that fail to start.
	failing map[string]bool
	// enabled holds the units that systemd starts itself.
	enabled map[string]bool
	// grown lists the file systems that were resized, in order.
	grown []string
}

// agentDir is the directory of the OCF resource agents.
const agentDir = "/usr/lib/ocf/resource.d/heartbeat/"

// NewServices installs systemd and the common resource agents on a machine.
func NewServices(m *Machine, tracker *ServiceTracker) *Services {
	s := &Services{
		m:       m,
		tracker: tracker,
		running: map[string]map[string]string{},
		failing: map[string]bool{},
		enabled: map[string]bool{},
	}
	m.Register("systemctl", s.systemctl)
	rules := &firewall{}
	m.Register("iptables", rules.run)
	for _, tool := range []string{"resize2fs", "xfs_growfs"} {
		m.Register(tool, func(_ *Machine, c hostio.Cmd) hostio.Result {
			s.grown = append(s.grown, c.Argv[len(c.Argv)-1])
			return ok("")
		})
	}
	// The only user and group of the machine is root.
	m.Register("id", func(*Machine, hostio.Cmd) hostio.Result { return ok("0\n") })
	m.Register("getent", func(*Machine, hostio.Cmd) hostio.Result { return ok("root:x:0:\n") })
	for _, a := range []string{"Filesystem", "IPaddr2", "portblock", "iSCSITarget", "iSCSILogicalUnit",
		"nfsserver", "exportfs",
		"nvmet-subsystem", "nvmet-namespace", "nvmet-port", "ganesha-nfs"} {
		m.Register(agentDir+a, s.agent)
		m.withLock(func() {
			m.files.mkdirAll(agentDir)
			// This cannot fail: the directory exists and the name is unused.
			_ = m.files.link(agentDir+a, m.files.newNode(agentDir+a, 'f'))
		})
	}
	m.withLock(func() {
		// The agents' binaries only have to exist; they are never run.
		const dir = "/usr/local/sbin/"
		m.files.mkdirAll(dir)
		for _, binary := range []string{"iptables", "exportfs", "ganesha.nfsd"} {
			_ = m.files.link(dir+binary, m.files.newNode(dir+binary, 'f'))
		}
	})
	m.OnPowerLoss(func() {
		rules.lines = nil
		for name := range s.running {
			s.stop(name)
		}
	})
	return s
}

// Running returns the sorted names of the running services.
func (s *Services) Running() (out []string) {
	s.m.withLock(func() { out = slices.Sorted(maps.Keys(s.running)) })
	return out
}

// Params returns the parameters with which a running agent was started.
func (s *Services) Params(name string) (out map[string]string) {
	s.m.withLock(func() { out = maps.Clone(s.running[name]) })
	return out
}

// ResizedFileSystems returns the devices and mount points of the file systems that were resized since the
// last call.
func (s *Services) ResizedFileSystems() (out []string) {
	s.m.withLock(func() { out, s.grown = s.grown, nil })
	return out
}

// Kill stops a service as if it had crashed.
func (s *Services) Kill(name string) { s.m.withLock(func() { s.stop(name) }) }

// FailStart sets whether a service fails to start from now on.
func (s *Services) FailStart(name string, failing bool) {
	s.m.withLock(func() { s.failing[name] = failing })
}

// Enable marks a unit as enabled and running, as if systemd had started it itself.
func (s *Services) Enable(unit string) {
	s.m.withLock(func() { s.enabled[unit] = true; s.running[unit] = map[string]string{} })
}

// DuplicateStarts returns the services that have run on two machines at the same time.
func (s *Services) DuplicateStarts() (out []string) {
	s.m.withLock(func() { out = slices.Clone(s.tracker.duplicates) })
	return out
}

func (s *Services) start(name string, params map[string]string) hostio.Result {
	if s.failing[name] {
		return fail(1, "Job for %s failed because the control process exited with error code.", name)
	}
	if s.running[name] != nil {
		return ok("")
	}
	if other := s.tracker.runningOn[name]; other != nil && other != s {
		s.tracker.duplicates = append(s.tracker.duplicates, fmt.Sprintf("%s on %s and %s",
			name, other.m.name, s.m.name))
	}
	s.running[name], s.tracker.runningOn[name] = params, s
	s.m.noteChange()
	return ok("")
}

func (s *Services) stop(name string) {
	if s.running[name] == nil {
		return
	}
	delete(s.running, name)
	if s.tracker.runningOn[name] == s {
		delete(s.tracker.runningOn, name)
	}
	s.m.noteChange()
}

func (s *Services) systemctl(_ *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "quiet", "property:")
	if bad != nil {
		return *bad
	}
	if len(o.args) == 1 && o.args[0] == "is-system-running" {
		return ok("running\n")
	}
	if len(o.args) != 2 {
		return notModeled(c, "anything but one unit")
	}
	name := o.args[1]
	running := s.running[name] != nil
	switch o.args[0] {
	case "start":
		return s.start(name, map[string]string{})
	case "stop":
		s.stop(name)
		return ok("")
	case "is-active":
		if !running {
			return hostio.Result{ExitCode: 3}
		}
		return ok("")
	case "show":
		active, file := "inactive", ""
		if running {
			active = "active"
		}
		if s.enabled[name] {
			file = "enabled"
		}
		return ok("ActiveState=%s\nUnitFileState=%s\n", active, file)
	}
	return notModeled(c, "the command")
}

// agent models any resource agent. The Filesystem agent also opens its device, as a mount does.
func (s *Services) agent(m *Machine, c hostio.Cmd) hostio.Result {
	if len(c.Argv) != 2 {
		return notModeled(c, "anything but one action")
	}
	name, params := "", map[string]string{}
	for _, kv := range c.Env {
		k, v, _ := strings.Cut(kv, "=")
		if p, found := strings.CutPrefix(k, "OCF_RESKEY_"); found {
			params[p] = v
		}
		if k == "OCF_RESOURCE_INSTANCE" {
			name = v
		}
	}
	if name == "" {
		return fail(2, "ERROR: OCF_RESOURCE_INSTANCE is not set")
	}
	dev := m.findDevice(params["device"])
	switch c.Argv[1] {
	case "start":
		if path.Base(c.Argv[0]) != "Filesystem" || s.running[name] != nil {
			return s.start(name, params)
		}
		if dev == nil {
			return fail(5, "ERROR: Couldn't find device [%s]. Expected /dev/??? to exist", params["device"])
		}
		if err := dev.holdOpen(); err != nil {
			return fail(1, "ERROR: Couldn't mount device [%s]: %v", params["device"], err)
		}
		m.mounts[dev.Path] = params["directory"]
		return s.start(name, params)
	case "stop":
		if dev != nil && s.running[name] != nil {
			delete(dev.holders, userHolder)
			delete(m.mounts, dev.Path)
			if dev.opener != nil {
				dev.opener.onClose()
			}
		}
		s.stop(name)
		return ok("")
	case "monitor":
		// The real agent checks whether the address exists on the host, regardless of who added it.
		if s.running[name] == nil || s.running[name]["ip"] != params["ip"] {
			return hostio.Result{ExitCode: 7}
		}
		return ok("")
	}
	return notModeled(c, "the action")
}
