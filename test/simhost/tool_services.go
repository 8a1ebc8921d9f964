package simhost

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Whereabouts notes on which machines services run. The machines have to share a Network.
type Whereabouts struct {
	on map[string]*Services
	// twice are the services that were started while another machine still ran them.
	twice []string
}

// NewWhereabouts makes a note about machines whose services must run once.
func NewWhereabouts() *Whereabouts { return &Whereabouts{on: map[string]*Services{}} }

// Services models systemd's units and OCF resource agents of a machine: they run or not.
type Services struct {
	m     *Machine
	where *Whereabouts
	runs  map[string]map[string]string
	// refuses are the services that do not start.
	refuses map[string]bool
	// enabled are units that systemd starts itself.
	enabled map[string]bool
	// grown are the file systems that were told to grow, in order.
	grown []string
}

// agentFolder is where OCF resource agents are.
const agentFolder = "/usr/lib/ocf/resource.d/heartbeat/"

// NewServices gives a machine systemd and the usual resource agents.
func NewServices(m *Machine, where *Whereabouts) *Services {
	s := &Services{m: m, where: where, runs: map[string]map[string]string{}, refuses: map[string]bool{}, enabled: map[string]bool{}}
	m.Register("systemctl", s.systemctl)
	for _, tool := range []string{"resize2fs", "xfs_growfs"} {
		m.Register(tool, func(_ *Machine, c hostio.Cmd) hostio.Result {
			s.grown = append(s.grown, c.Argv[len(c.Argv)-1])
			return ok("")
		})
	}
	// The only user of the machine, with a group of that name, is root.
	m.Register("id", func(*Machine, hostio.Cmd) hostio.Result { return ok("0\n") })
	m.Register("getent", func(*Machine, hostio.Cmd) hostio.Result { return ok("root:x:0:\n") })
	for _, a := range []string{"Filesystem", "IPaddr2", "portblock", "iSCSITarget", "iSCSILogicalUnit", "nfsserver", "exportfs",
		"nvmet-subsystem", "nvmet-namespace", "nvmet-port", "ganesha-nfs"} {
		m.Register(agentFolder+a, s.agent)
		m.do(func() {
			m.files.mkdirAll(agentFolder)
			// The folder is there, and nothing else has the name.
			_ = m.files.enter(agentFolder+a, m.files.newNode(agentFolder+a, 'f'))
		})
	}
	m.do(func() {
		// The agents' programs are only looked for.
		const folder = "/usr/local/sbin/"
		m.files.mkdirAll(folder)
		for _, program := range []string{"iptables", "exportfs", "ganesha.nfsd"} {
			_ = m.files.enter(folder+program, m.files.newNode(folder+program, 'f'))
		}
	})
	m.OnPowerLoss(func() {
		for name := range s.runs {
			s.end(name)
		}
	})
	return s
}

// Running lists the services that run, sorted.
func (s *Services) Running() (out []string) {
	s.m.do(func() { out = slices.Sorted(maps.Keys(s.runs)) })
	return out
}

// Params are the parameters that a running agent was started with.
func (s *Services) Params(name string) (out map[string]string) {
	s.m.do(func() { out = maps.Clone(s.runs[name]) })
	return out
}

// Grown lists the devices and mount points of the file systems that were told to grow since the last call.
func (s *Services) Grown() (out []string) {
	s.m.do(func() { out, s.grown = s.grown, nil })
	return out
}

// Kill ends a service as if it had crashed.
func (s *Services) Kill(name string) { s.m.do(func() { s.end(name) }) }

// Refuse makes a service fail to start from now on, or no longer.
func (s *Services) Refuse(name string, refuse bool) { s.m.do(func() { s.refuses[name] = refuse }) }

// Enable tells that systemd runs a unit itself.
func (s *Services) Enable(unit string) {
	s.m.do(func() { s.enabled[unit] = true; s.runs[unit] = map[string]string{} })
}

// Twice lists the services that have run on two machines at a time.
func (s *Services) Twice() (out []string) {
	s.m.do(func() { out = slices.Clone(s.where.twice) })
	return out
}

func (s *Services) begin(name string, params map[string]string) hostio.Result {
	if s.refuses[name] {
		return fail(1, "Job for %s failed because the control process exited with error code.", name)
	}
	if s.runs[name] != nil {
		return ok("")
	}
	if other := s.where.on[name]; other != nil && other != s {
		s.where.twice = append(s.where.twice, fmt.Sprintf("%s on %s and %s", name, other.m.name, s.m.name))
	}
	s.runs[name], s.where.on[name] = params, s
	s.m.changed()
	return ok("")
}

func (s *Services) end(name string) {
	if s.runs[name] == nil {
		return
	}
	delete(s.runs, name)
	if s.where.on[name] == s {
		delete(s.where.on, name)
	}
	s.m.changed()
}

func (s *Services) systemctl(_ *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "quiet", "property:")
	if bad != nil {
		return *bad
	}
	if len(o.rest) == 1 && o.rest[0] == "is-system-running" {
		return ok("running\n")
	}
	if len(o.rest) != 2 {
		return usage(c, "anything but one unit")
	}
	name := o.rest[1]
	on := s.runs[name] != nil
	switch o.rest[0] {
	case "start":
		return s.begin(name, map[string]string{})
	case "stop":
		s.end(name)
		return ok("")
	case "is-active":
		if !on {
			return hostio.Result{ExitCode: 3}
		}
		return ok("")
	case "show":
		active, file := "inactive", ""
		if on {
			active = "active"
		}
		if s.enabled[name] {
			file = "enabled"
		}
		return ok("ActiveState=%s\nUnitFileState=%s\n", active, file)
	}
	return usage(c, "the command")
}

// agent models any resource agent. One with a device opens it, as a mount does.
func (s *Services) agent(m *Machine, c hostio.Cmd) hostio.Result {
	if len(c.Argv) != 2 {
		return usage(c, "anything but one action")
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
	dev := m.lookDevice(params["device"])
	switch c.Argv[1] {
	case "start":
		if path.Base(c.Argv[0]) != "Filesystem" || s.runs[name] != nil {
			return s.begin(name, params)
		}
		if dev == nil {
			return fail(5, "ERROR: Couldn't find device [%s]. Expected /dev/??? to exist", params["device"])
		}
		if err := dev.take(); err != nil {
			return fail(1, "ERROR: Couldn't mount device [%s]: %v", params["device"], err)
		}
		m.mounts[dev.Path] = params["directory"]
		return s.begin(name, params)
	case "stop":
		if dev != nil && s.runs[name] != nil {
			delete(dev.holders, userHolder)
			delete(m.mounts, dev.Path)
			if dev.gate != nil {
				dev.gate.leave()
			}
		}
		s.end(name)
		return ok("")
	case "monitor":
		// An address is looked for on the machine, whoever has put it there.
		if s.runs[name] == nil || s.runs[name]["ip"] != params["ip"] {
			return hostio.Result{ExitCode: 7}
		}
		return ok("")
	}
	return usage(c, "the action")
}
