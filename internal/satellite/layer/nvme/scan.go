package nvme

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// The configfs and sysfs locations of targets and controllers.
const (
	configDir     = "/sys/kernel/config/nvmet"
	controllerDir = "/sys/class/nvme"
	subsystemDir  = "/sys/class/nvme-subsystem"
	fabricsDev    = "/dev/nvme-fabrics"
)

// scanResult is the NVMe over Fabrics state of a node.
type scanResult struct {
	// targetLoaded and initiatorLoaded report that the respective kernel module is loaded.
	targetLoaded, initiatorLoaded bool
	// subsystems are the subsystems that this node exports, by name.
	subsystems map[string]*subsystem
	ports      map[int]*port
	// hosts are the host NQNs that subsystems can admit.
	hosts []string
	// connected are the subsystems that this node is connected to, by name.
	connected map[string]*connection
}

type subsystem struct {
	serial     string
	anyHost    bool
	hosts      []string
	namespaces map[int]*namespace
}

type namespace struct {
	path, uuid string
	enabled    bool
}

type port struct {
	transport, address, family, service string
	// linkedSubsystems are the names of the subsystems that are reachable through the port.
	linkedSubsystems []string
}

type connection struct {
	paths      []controller
	namespaces map[int]remoteNamespace
}

// controller is an NVMe controller, that is, one path to a subsystem.
type controller struct{ name, transport, address, service, state, hostNQN string }

// remoteNamespace is a namespace as an initiator sees it.
type remoteNamespace struct {
	device, uuid string
	sizeKiB      int64
}

// Scan reads configfs and sysfs with at most two commands.
func (*Layer) Scan(ctx context.Context, h hostio.Host) (any, error) {
	s := &scanResult{subsystems: map[string]*subsystem{}, ports: map[int]*port{}, connected: map[string]*connection{}}
	fabrics, err := h.Glob(ctx, fabricsDev)
	if err != nil {
		return nil, fmt.Errorf("cannot check for NVMe over Fabrics: %w", err)
	}
	s.initiatorLoaded = len(fabrics) > 0
	if err := s.readTargets(ctx, h); err != nil {
		return nil, fmt.Errorf("cannot read the state of NVMe targets: %w", err)
	}
	if err := s.readInitiators(ctx, h); err != nil {
		return nil, fmt.Errorf("cannot read the state of NVMe controllers: %w", err)
	}
	return s, nil
}

// readAttributes runs a grep command that prints FILE:VALUE lines and returns the values by file.
func readAttributes(ctx context.Context, h hostio.Host, c hostio.Cmd) (map[string]string, error) {
	r, err := h.Run(ctx, c)
	if err != nil {
		return nil, err
	}
	if r.ExitCode > 1 {
		// A file disappeared during the read, so the output is incomplete.
		return nil, &hostio.ExitError{Cmd: c, Result: r}
	}
	out := map[string]string{}
	for l := range strings.Lines(string(r.Stdout)) {
		file, value := splitLine(strings.TrimRight(l, "\n"))
		out[file] = strings.TrimSpace(value)
	}
	return out, nil
}

var attributePattern = regexp.MustCompile(
	`^(/.*?/(?:attr_serial|attr_allow_any_host|device_path|device_uuid|enable|addr_[a-z]+|` +
		`subsysnqn|hostnqn|address|transport|state|nsid|uuid|size)):(.*)$`)

// splitLine splits a FILE:VALUE line. It cannot split at the first colon, because subsystem names, which are
// directory names, contain colons.
func splitLine(line string) (file, value string) {
	m := attributePattern.FindStringSubmatch(line)
	if m == nil {
		return line, ""
	}
	return m[1], m[2]
}

func (s *scanResult) readTargets(ctx context.Context, h hostio.Host) error {
	top, err := h.Glob(ctx, configDir+"/*")
	if err != nil || len(top) == 0 {
		return err
	}
	s.targetLoaded = true
	v, err := readAttributes(ctx, h,
		hostio.Command("grep", "-r", "--include=attr_serial", "--include=attr_allow_any_host", "--include=device_path",
			"--include=device_uuid", "--include=enable", "--include=addr_*", "", configDir))
	if err != nil {
		return err
	}
	subs, err := h.Glob(ctx, configDir+"/subsystems/*")
	if err != nil {
		return err
	}
	for _, dir := range subs {
		s.subsystems[path.Base(dir)] = &subsystem{
			serial:     v[dir+"/attr_serial"],
			anyHost:    v[dir+"/attr_allow_any_host"] == "1",
			namespaces: map[int]*namespace{},
		}
	}
	namespaceDirs, err := h.Glob(ctx, configDir+"/subsystems/*/namespaces/*")
	if err != nil {
		return err
	}
	for _, dir := range namespaceDirs {
		sub := s.subsystems[path.Base(path.Dir(path.Dir(dir)))]
		n, err := strconv.Atoi(path.Base(dir))
		if err != nil || sub == nil {
			return fmt.Errorf("%s changed during the scan", dir)
		}
		sub.namespaces[n] = &namespace{
			path:    v[dir+"/device_path"],
			uuid:    strings.ToLower(v[dir+"/device_uuid"]),
			enabled: v[dir+"/enable"] == "1",
		}
	}
	if err := s.readHosts(ctx, h); err != nil {
		return err
	}
	return s.readPorts(ctx, h, v)
}

func (s *scanResult) readHosts(ctx context.Context, h hostio.Host) error {
	dirs, err := h.Glob(ctx, configDir+"/hosts/*")
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		s.hosts = append(s.hosts, path.Base(dir))
	}
	links, err := h.Glob(ctx, configDir+"/subsystems/*/allowed_hosts/*")
	for _, l := range links {
		sub := s.subsystems[path.Base(path.Dir(path.Dir(l)))]
		if sub == nil {
			return fmt.Errorf("%s changed during the scan", l)
		}
		sub.hosts = append(sub.hosts, path.Base(l))
	}
	return err
}

func (s *scanResult) readPorts(ctx context.Context, h hostio.Host, v map[string]string) error {
	ports, err := h.Glob(ctx, configDir+"/ports/*")
	if err != nil {
		return err
	}
	for _, dir := range ports {
		n, err := strconv.Atoi(path.Base(dir))
		if err != nil {
			return fmt.Errorf("invalid port number in %s: %w", dir, err)
		}
		s.ports[n] = &port{
			transport: v[dir+"/addr_trtype"],
			address:   v[dir+"/addr_traddr"],
			family:    v[dir+"/addr_adrfam"],
			service:   v[dir+"/addr_trsvcid"],
		}
	}
	links, err := h.Glob(ctx, configDir+"/ports/*/subsystems/*")
	if err != nil {
		return err
	}
	for _, l := range links {
		n, err := strconv.Atoi(path.Base(path.Dir(path.Dir(l))))
		if err != nil || s.ports[n] == nil {
			return fmt.Errorf("%s changed during the scan", l)
		}
		s.ports[n].linkedSubsystems = append(s.ports[n].linkedSubsystems, path.Base(l))
	}
	return nil
}

// blockDevicePattern matches the device name of a namespace. It does not match the hidden per-path devices,
// whose names contain a "c".
var blockDevicePattern = regexp.MustCompile(`^nvme\d+n\d+$`)

func (s *scanResult) readInitiators(ctx context.Context, h hostio.Host) error {
	var files []string
	for _, pattern := range []string{controllerDir + "/nvme*/subsysnqn", controllerDir + "/nvme*/address",
		controllerDir + "/nvme*/transport", controllerDir + "/nvme*/hostnqn",
		controllerDir + "/nvme*/state", controllerDir + "/nvme*/nvme*n*/nsid", controllerDir + "/nvme*/nvme*n*/uuid",
		controllerDir + "/nvme*/nvme*n*/size",
		subsystemDir + "/nvme-subsys*/subsysnqn", subsystemDir + "/nvme-subsys*/nvme*n*/nsid",
		subsystemDir + "/nvme-subsys*/nvme*n*/uuid", subsystemDir + "/nvme-subsys*/nvme*n*/size"} {
		found, err := h.Glob(ctx, pattern)
		if err != nil {
			return err
		}
		files = append(files, found...)
	}
	if len(files) == 0 {
		return nil
	}
	v, err := readAttributes(ctx, h, hostio.Command(append([]string{"grep", "-H", ""}, files...)...))
	if err != nil {
		return err
	}
	for _, f := range files {
		dir := path.Dir(f)
		switch {
		case path.Base(f) == "subsysnqn":
			c := s.connection(v[f])
			if strings.HasPrefix(dir, controllerDir+"/") {
				a := parseAddress(v[dir+"/address"])
				c.paths = append(c.paths, controller{path.Base(dir), v[dir+"/transport"], a["traddr"], a["trsvcid"],
					v[dir+"/state"], v[dir+"/hostnqn"]})
			}
		case path.Base(f) == "nsid" && blockDevicePattern.MatchString(path.Base(dir)):
			s.addNamespace(dir, v)
		}
	}
	return nil
}

func (s *scanResult) connection(name string) *connection {
	if s.connected[name] == nil {
		s.connected[name] = &connection{namespaces: map[int]remoteNamespace{}}
	}
	return s.connected[name]
}

// addNamespace records the device of a namespace. It skips a namespace that cannot be parsed, whose volume
// then waits.
func (s *scanResult) addNamespace(dir string, v map[string]string) {
	n, badID := strconv.Atoi(v[dir+"/nsid"])
	sectors, badSize := strconv.ParseInt(v[dir+"/size"], 10, 64)
	if badID != nil || badSize != nil {
		return
	}
	s.connection(v[path.Dir(dir)+"/subsysnqn"]).namespaces[n] = remoteNamespace{
		device:  path.Base(dir),
		uuid:    strings.ToLower(v[dir+"/uuid"]),
		sizeKiB: sectors / 2,
	}
}

// parseAddress parses a controller address such as traddr=10.0.0.1,trsvcid=4420.
func parseAddress(text string) map[string]string {
	out := map[string]string{}
	for f := range strings.SplitSeq(text, ",") {
		k, v, _ := strings.Cut(f, "=")
		out[k] = v
	}
	return out
}

// probeResult describes, for each device of a resource on an initiator, what is using it.
type probeResult struct{ busyReasons map[string]string }

// Probe applies only to initiators. When taking down, it finds the users of the devices. When bringing up, it
// makes the kernel rescan for volumes that are missing or have grown on the target.
func (*Layer) Probe(ctx context.Context, h hostio.Host, in layer.Input) (any, error) {
	s, _ := in.Observed.(*scanResult)
	out := &probeResult{busyReasons: map[string]string{}}
	if s == nil || in.Resource.NVMe == nil || !in.Resource.NVMe.Initiator {
		return out, nil
	}
	c := s.connected[in.Resource.NVMe.Subsystem]
	if c == nil {
		return out, nil
	}
	if !in.Down {
		return out, rescan(ctx, h, in, c)
	}
	mounts, err := h.ReadFile(ctx, "/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("cannot list mounted devices: %w", err)
	}
	for _, r := range c.namespaces {
		holders, err := h.Glob(ctx, "/sys/class/block/"+r.device+"/holders/*")
		if err != nil {
			return nil, fmt.Errorf("cannot list the holders of %s: %w", r.device, err)
		}
		if len(holders) > 0 {
			out.busyReasons[r.device] = path.Base(holders[0]) + " holds it"
		}
		if slices.Contains(strings.Fields(string(mounts)), "/dev/"+r.device) {
			out.busyReasons[r.device] = "it is mounted"
		}
	}
	return out, nil
}

func rescan(ctx context.Context, h hostio.Host, in layer.Input, c *connection) error {
	needsRescan := slices.ContainsFunc(in.Volumes, func(v link.Volume) bool {
		return c.namespaces[nsid(v.Number)].sizeKiB < v.SizeKiB
	})
	for _, p := range c.paths {
		if !needsRescan || p.state != "live" {
			continue
		}
		// Ignore the exit code: the rescan fails if the controller is just disappearing, which the next scan
		// shows.
		if _, err := h.Run(ctx, hostio.Command("nvme", "ns-rescan", "/dev/"+p.name)); err != nil {
			return fmt.Errorf("cannot rescan the namespaces of %s: %w", p.name, err)
		}
	}
	return nil
}
