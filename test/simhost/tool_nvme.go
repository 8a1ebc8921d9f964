package simhost

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Paths of the kernel's NVMe interfaces.
const (
	nvmetDir       = "/sys/kernel/config/nvmet"
	nvmeCtrlDir    = "/sys/class/nvme"
	nvmeSubsysDir  = "/sys/class/nvme-subsystem"
	nvmeFabricsDev = "/dev/nvme-fabrics"
)

// Fabric connects NVMe targets and initiators.
//
// The model covers nvmet's configfs directories, device holders, connections that track the state of their
// target, and one device per namespace that exposes the target's data. It does not cover multipath or discovery.
type Fabric struct {
	net   *Network
	nodes []*NVMe
}

// NewFabric returns a fabric on a network.
func NewFabric(n *Network) *Fabric { return &Fabric{net: n} }

// NVMe models the NVMe target and initiator of a machine.
type NVMe struct {
	m      *Machine
	fabric *Fabric
	// conns holds the connections by controller number.
	conns map[int]*nvmeConn
}

type nvmeConn struct {
	nqn, address, service, transport, hostNQN string
	// isLive is set while the connection is established. The target checks the host only when it connects.
	isLive bool
	// namespaces maps the IDs of the known namespaces to their device names.
	namespaces map[string]string
}

// NewNVMe joins a machine to a fabric, and installs nvme, modprobe and the tools that access the kernel's
// directories.
func NewNVMe(m *Machine, f *Fabric) *NVMe {
	n := &NVMe{m: m, fabric: f, conns: map[int]*nvmeConn{}}
	m.mu = &f.net.mu
	mkdirCore := m.tools["mkdir"]
	for name, t := range map[string]func(c hostio.Cmd) hostio.Result{
		"modprobe": n.modprobe, "nvme": n.nvme, "tee": n.tee, "ln": n.ln, "rm": n.rm, "rmdir": n.rmdir, "grep": n.grep,
		"mkdir": func(c hostio.Cmd) hostio.Result {
			if len(c.Argv) == 2 && strings.HasPrefix(c.Argv[1], nvmetDir) {
				return n.mkdir(c.Argv[1])
			}
			return mkdirCore(m, c)
		},
	} {
		m.Register(name, func(_ *Machine, c hostio.Cmd) hostio.Result {
			defer f.settle()
			return t(c)
		})
	}
	m.OnPowerLoss(func() {
		for id := range n.conns {
			n.disconnect(id)
		}
		n.m.files.rmdir(nvmetDir)
		n.m.files.unlink(nvmeFabricsDev)
		f.settle()
	})
	m.withLock(func() { f.nodes = append(f.nodes, n) })
	return n
}

// put creates a sysfs or configfs file.
func (n *NVMe) put(p, value string) {
	t := n.m.files
	t.mkdirAll(path.Dir(p))
	t.unlink(p)
	node := t.newNode(p, 'f')
	node.data, node.size = []byte(value+"\n"), int64(len(value)+1)
	_ = t.link(p, node)
}

func (n *NVMe) get(p string) string {
	if node := n.m.files.at(p); node != nil {
		return strings.TrimSpace(string(node.data))
	}
	return ""
}

func (n *NVMe) modprobe(c hostio.Cmd) hostio.Result {
	if slices.Contains(c.Argv, "--dry-run") {
		return ok("")
	}
	for _, module := range c.Argv[1:] {
		switch module {
		case "nvmet":
			for _, d := range []string{"subsystems", "ports", "hosts"} {
				n.m.files.mkdirAll(path.Join(nvmetDir, d))
			}
		case "nvme-tcp":
			n.put(nvmeFabricsDev, "")
		}
	}
	n.m.noteChange()
	return ok("")
}

func (n *NVMe) mkdir(p string) hostio.Result {
	parent, kind := path.Dir(p), path.Base(path.Dir(p))
	attrs := map[string][]string{
		"subsystems": {"attr_serial", "attr_allow_any_host"},
		"namespaces": {"device_path", "device_uuid", "enable"},
		"ports":      {"addr_trtype", "addr_adrfam", "addr_traddr", "addr_trsvcid"},
	}[kind]
	switch {
	case n.m.files.at(p) != nil:
		return fail(1, "mkdir: cannot create directory '%s': File exists", p)
	case attrs == nil || n.m.files.at(parent) == nil:
		return fail(1, "mkdir: cannot create directory '%s': No such file or directory", p)
	}
	n.m.files.mkdirAll(p)
	for _, a := range attrs {
		n.put(path.Join(p, a), map[string]string{
			"attr_serial":         "e95f353d2c847a1d9043",
			"attr_allow_any_host": "0",
			"enable":              "0",
			"device_path":         "(null)",
			"device_uuid":         "00000000-0000-0000-0000-000000000000",
		}[a])
	}
	switch kind {
	case "subsystems":
		n.m.files.mkdirAll(path.Join(p, "namespaces"))
		n.m.files.mkdirAll(path.Join(p, "allowed_hosts"))
	case "ports":
		n.m.files.mkdirAll(path.Join(p, "subsystems"))
	}
	n.m.noteChange()
	return ok("")
}

func (n *NVMe) tee(c hostio.Cmd) hostio.Result {
	p, value := c.Argv[1], strings.TrimSpace(string(c.Stdin))
	if n.m.files.at(p) == nil {
		return fail(1, "tee: %s: No such file or directory", p)
	}
	dir := path.Dir(p)
	dev := n.m.findDevice(n.get(dir + "/device_path"))
	switch base := path.Base(p); {
	case base == "attr_allow_any_host" && value == "1" && len(n.m.files.names(dir+"/allowed_hosts")) > 0:
		return fail(1, "tee: %s: Invalid argument", p)
	case base == "enable" && value == "1" && dev == nil:
		return fail(1, "tee: %s: No such file or directory", p)
	case base == "enable" && dev != nil && value == "1":
		dev.holders["nvmet"] = true
	case base == "enable" && dev != nil:
		delete(dev.holders, "nvmet")
	case strings.HasPrefix(base, "device_") && n.get(dir+"/enable") == "1":
		return fail(1, "tee: %s: Device or resource busy", p)
	}
	n.put(p, value)
	n.m.noteChange()
	return ok("%s\n", value)
}

func (n *NVMe) ln(c hostio.Cmd) hostio.Result {
	target, p := c.Argv[2], c.Argv[3]
	if n.m.files.at(target) == nil {
		return fail(1, "ln: failed to create symbolic link '%s': No such file or directory", p)
	}
	if n.get(path.Dir(path.Dir(p))+"/attr_allow_any_host") == "1" {
		return fail(1, "ln: failed to create symbolic link '%s': Invalid argument", p)
	}
	if err := n.m.files.link(p, n.m.files.newNode(p, 'l')); err != nil {
		return fail(1, "ln: failed to create symbolic link '%s': %v", p, err)
	}
	n.m.noteChange()
	return ok("")
}

func (n *NVMe) rm(c hostio.Cmd) hostio.Result {
	if n.m.files.at(c.Argv[1]) == nil {
		return fail(1, "rm: cannot remove '%s': No such file or directory", c.Argv[1])
	}
	n.m.files.unlink(c.Argv[1])
	n.m.noteChange()
	return ok("")
}

func (n *NVMe) rmdir(c hostio.Cmd) hostio.Result {
	p := c.Argv[1]
	if n.m.files.at(p) == nil {
		return fail(1, "rmdir: failed to remove '%s': No such file or directory", p)
	}
	busy := n.get(p+"/enable") == "1"
	for _, below := range []string{"subsystems", "namespaces", "allowed_hosts"} {
		busy = busy || len(n.m.files.names(path.Join(p, below))) > 0
	}
	linked, _ := n.m.glob(nvmetDir + "/ports/*/subsystems/" + path.Base(p))
	if busy || (path.Base(path.Dir(p)) == "subsystems" && len(linked) > 0) {
		return fail(1, "rmdir: failed to remove '%s': Device or resource busy", p)
	}
	n.m.files.rmdir(p)
	n.m.noteChange()
	return ok("")
}

// grep models grep -r --include=GLOB "" DIR and grep -H "" FILE....
func (n *NVMe) grep(c hostio.Cmd) hostio.Result {
	var includes, rest []string
	for _, a := range c.Argv[1:] {
		if glob, isInclude := strings.CutPrefix(a, "--include="); isInclude {
			includes = append(includes, glob)
		} else if a != "-r" && a != "-H" {
			rest = append(rest, a)
		}
	}
	files := rest[1:]
	if slices.Contains(c.Argv, "-r") {
		files = nil
		for dir := range n.m.files.dirs {
			for name, node := range n.m.files.dirs[dir] {
				included := slices.ContainsFunc(includes, func(g string) bool {
					hit, _ := path.Match(g, name)
					return hit
				})
				if strings.HasPrefix(dir+"/", rest[1]+"/") && node.kind == 'f' && included {
					files = append(files, path.Join(dir, name))
				}
			}
		}
		slices.Sort(files)
	}
	var res hostio.Result
	for _, f := range files {
		if n.m.files.at(f) == nil {
			return fail(2, "grep: %s: No such file or directory", f)
		}
		res.Stdout = fmt.Appendf(res.Stdout, "%s:%s\n", f, n.get(f))
	}
	if len(files) == 0 {
		res.ExitCode = 1
	}
	return res
}

func (n *NVMe) nvme(c hostio.Cmd) hostio.Result {
	o := map[string]string{}
	for _, a := range c.Argv[2:] {
		k, v, _ := strings.Cut(a, "=")
		o[k] = v
	}
	switch c.Argv[1] {
	case "version":
		return ok("nvme version 2.3 (git 2.3)\n")
	case "ns-rescan":
		id, _ := strconv.Atoi(strings.TrimPrefix(c.Argv[2], "/dev/nvme"))
		if n.conns[id] == nil {
			return fail(1, "%s: No such file or directory", c.Argv[2])
		}
		n.resize(id)
		return ok("")
	case "disconnect":
		for id, conn := range n.conns {
			if conn.nqn == o["--nqn"] {
				n.disconnect(id)
				n.m.noteChange()
			}
		}
		return ok("NQN:%s disconnected 1 controller(s)\n", o["--nqn"])
	case "connect":
		conn := &nvmeConn{
			nqn:        o["--nqn"],
			address:    o["--traddr"],
			service:    o["--trsvcid"],
			transport:  o["--transport"],
			hostNQN:    cmp.Or(o["--hostnqn"], "nqn.2026-01.org.example:"+n.m.name),
			namespaces: map[string]string{},
		}
		if n.m.files.at(nvmeFabricsDev) == nil {
			return fail(1, "Failed to open /dev/nvme-fabrics: No such file or directory")
		}
		if n.fabric.target(n, conn) == nil {
			return fail(1, "Failed to write to /dev/nvme-fabrics: Connection refused")
		}
		id := 0
		for n.conns[id] != nil {
			id++
		}
		n.conns[id] = conn
		n.m.noteChange()
		return ok("")
	}
	return notModeled(c, "the command")
}

// target returns the reachable machine that exports the connection's subsystem, or nil.
func (f *Fabric) target(from *NVMe, c *nvmeConn) *NVMe {
	for _, n := range f.nodes {
		if n.m.poweredOff || f.net.cut[pairKey(from.m.name, n.m.name)] {
			continue
		}
		links, _ := n.m.glob(nvmetDir + "/ports/*/subsystems/" + c.nqn)
		for _, l := range links {
			p := path.Dir(path.Dir(l))
			if n.get(p+"/addr_traddr") == c.address && n.get(p+"/addr_trsvcid") == c.service &&
				n.get(p+"/addr_trtype") == c.transport && (c.isLive || n.admits(c)) {
				return n
			}
		}
	}
	return nil
}

func (n *NVMe) admits(c *nvmeConn) bool {
	dir := nvmetDir + "/subsystems/" + c.nqn
	return n.get(dir+"/attr_allow_any_host") == "1" || n.m.files.at(dir+"/allowed_hosts/"+c.hostNQN) != nil
}

// settle updates all connections to the current state of their targets.
func (f *Fabric) settle() {
	for _, n := range f.nodes {
		for _, id := range slices.Sorted(maps.Keys(n.conns)) {
			n.syncConnection(id, f.target(n, n.conns[id]))
		}
	}
}

func (n *NVMe) syncConnection(id int, target *NVMe) {
	c := n.conns[id]
	dir := fmt.Sprintf("%s/nvme%d", nvmeCtrlDir, id)
	n.put(dir+"/subsysnqn", c.nqn)
	n.put(dir+"/address", fmt.Sprintf("traddr=%s,trsvcid=%s,src_addr=10.0.0.9", c.address, c.service))
	n.put(dir+"/transport", c.transport)
	n.put(fmt.Sprintf("%s/nvme-subsys%d/subsysnqn", nvmeSubsysDir, id), c.nqn)
	n.put(dir+"/hostnqn", c.hostNQN)
	c.isLive = target != nil
	if target == nil {
		n.put(dir+"/state", "connecting")
		return
	}
	n.put(dir+"/state", "live")
	base := nvmetDir + "/subsystems/" + c.nqn + "/namespaces"
	for nsid := range c.namespaces {
		if target.get(path.Join(base, nsid, "enable")) != "1" {
			n.removeNamespace(id, nsid)
		}
	}
	for _, nsid := range target.m.files.names(base) {
		p := target.get(path.Join(base, nsid, "device_path"))
		dev := target.m.findDevice(p)
		if dev == nil || target.get(path.Join(base, nsid, "enable")) != "1" || c.namespaces[nsid] != "" {
			continue
		}
		name := fmt.Sprintf("nvme%dn%s", id, nsid)
		c.namespaces[nsid] = name
		n.m.addDevice(&Device{Path: "/dev/" + name, SizeBytes: dev.SizeBytes, Type: "disk", Content: dev.content()})
		at := fmt.Sprintf("%s/nvme-subsys%d/%s", nvmeSubsysDir, id, name)
		n.put(at+"/nsid", nsid)
		n.put(at+"/uuid", target.get(path.Join(base, nsid, "device_uuid")))
		n.put(at+"/size", strconv.FormatInt(dev.SizeBytes/512, 10))
	}
}

// resize updates the namespace devices to the current sizes of the target's devices.
func (n *NVMe) resize(id int) {
	c := n.conns[id]
	target := n.fabric.target(n, c)
	for nsid, name := range c.namespaces {
		if target == nil {
			return
		}
		dev := target.m.findDevice(target.get(nvmetDir + "/subsystems/" + c.nqn + "/namespaces/" + nsid +
			"/device_path"))
		if local := n.m.findDevice("/dev/" + name); dev != nil && local != nil && local.SizeBytes != dev.SizeBytes {
			local.SizeBytes = dev.SizeBytes
			n.put(fmt.Sprintf("%s/nvme-subsys%d/%s/size", nvmeSubsysDir, id, name),
				strconv.FormatInt(dev.SizeBytes/512, 10))
		}
	}
}

func (n *NVMe) removeNamespace(id int, nsid string) {
	name := n.conns[id].namespaces[nsid]
	n.m.removeDevice("/dev/" + name)
	n.m.files.rmdir(fmt.Sprintf("%s/nvme-subsys%d/%s", nvmeSubsysDir, id, name))
	delete(n.conns[id].namespaces, nsid)
}

func (n *NVMe) disconnect(id int) {
	for nsid := range maps.Clone(n.conns[id].namespaces) {
		n.removeNamespace(id, nsid)
	}
	n.m.files.rmdir(fmt.Sprintf("%s/nvme%d", nvmeCtrlDir, id))
	n.m.files.rmdir(fmt.Sprintf("%s/nvme-subsys%d", nvmeSubsysDir, id))
	delete(n.conns, id)
}

// Grow enlarges a device of the machine, as a volume manager would.
func (m *Machine) Grow(device string, sizeBytes int64) error {
	return m.withDevice(device, func(d *Device) error { d.SizeBytes = sizeBytes; return nil })
}
