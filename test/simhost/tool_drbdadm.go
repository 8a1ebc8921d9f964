package simhost

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// NewDRBD installs drbd-utils on a machine and joins the machine to a network. The machine's name is its host
// name in resource files. Call NewDRBD before the machine is used, because it replaces the machine's lock
// with the network's lock.
func NewDRBD(m *Machine, net *Network) *DRBD {
	d := &DRBD{m: m, net: net, res: map[string]*drbdRes{}, reported: map[string]string{}}
	m.mu = &net.mu
	for name, t := range map[string]func(c hostio.Cmd) hostio.Result{
		"drbdadm":   d.drbdadm,
		"drbdsetup": d.drbdsetup,
		"drbdmeta":  d.drbdmeta,
	} {
		m.Register(name, func(_ *Machine, c hostio.Cmd) hostio.Result {
			res := t(c)
			if !isReadOnly(c) {
				net.settle()
			}
			return res
		})
	}
	m.OnPowerLoss(d.powerLoss)
	if m.tools["dd"] == nil {
		m.Register("dd", dd)
	}
	m.Register("flock", flock)
	m.Register("dmesg", func(*Machine, hostio.Cmd) hostio.Result { return ok("%s", d.log) })
	m.withLock(func() {
		m.onZeroed = d.onZeroed
		m.files.mkdirAll("/etc/drbd.d")
		m.files.mkdirAll("/var/lib/drbd")
		net.nodes[m.name] = d
		m.streamTools["drbdsetup"] = d.streamEvents
	})
	return d
}

// isReadOnly reports whether a command changes nothing, so that the network does not have to settle
// afterwards.
func isReadOnly(c hostio.Cmd) bool {
	words := slices.DeleteFunc(slices.Clone(c.Argv[1:]), func(w string) bool { return strings.HasPrefix(w, "-") })
	// The subcommand is the first word, except in "drbdmeta MINOR v09 DEVICE INDEX COMMAND".
	if at := map[string]int{"drbdmeta": 4}[c.Argv[0]]; at < len(words) {
		return slices.Contains([]string{"status", "show", "events2", "get-gi", "show-gi", "dump", "dump-md", "sh-nop"},
			words[at])
	}
	return slices.Contains(c.Argv, "--version")
}

// powerLoss discards the kernel state. The metadata stays as it was last written.
func (d *DRBD) powerLoss() {
	for _, r := range d.sortedResources() {
		for _, v := range r.sortedVols() {
			d.m.removeDevice(v.dev.Path)
			r.loseResyncedData(v)
		}
	}
	clear(d.res)
	clear(d.reported)
	d.events, d.log = nil, nil
	d.net.settle()
}

// loseResyncedData models the worst case of a power loss of a sync target: all data is acknowledged, but has not
// reached the disk.
func (r *drbdRes) loseResyncedData(v *drbdVol) {
	for _, l := range r.links {
		source, peer := l.peerEnd(), l.vols[v.nr]
		if source != nil && peer != nil && (peer.repl == replSyncTarget || peer.repl == replPausedTarget) {
			clear(source.res.vols[v.nr].md.Dirty[r.nodeID])
		}
	}
}

// FailDisk makes the backing device of a volume fail, so that DRBD detaches it. The state Failed appears only
// in the events.
func (d *DRBD) FailDisk(resource string, volume int) {
	d.net.change(func() {
		if r := d.res[resource]; r != nil && r.vols[volume] != nil && r.vols[volume].md != nil {
			r.vols[volume].failDisk()
		}
	})
}

func (v *drbdVol) failDisk() {
	v.res.d.emit(fmt.Sprintf("change device name:%s volume:%d minor:%d backing_dev:%s disk:%s client:no quorum:%s",
		v.res.name, v.nr, v.minor, v.lower, diskFailed, yesNo(v.quorum)))
	v.detach()
}

// admStep is one command that drbdadm runs.
type admStep struct {
	argv string
	do   func() *hostio.Result
}

func (d *DRBD) drbdadm(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(hostio.Cmd{Argv: stripBackendSeparator(c.Argv)}, "c|config-file:", "d|dry-run",
		"v|verbose", "vvv",
		"version", "skip-disk", "force", "max-peers:", "assume-clean", "size:", "discard-my-data")
	switch {
	case bad != nil:
		return *bad
	case o.has("version"):
		kernel, utils := cmp.Or(d.Kernel, "9.3.5"), cmp.Or(d.Utils, "9.36.2")
		return ok("DRBDADM_BUILDTAG=simulated\nDRBDADM_API_VERSION=2\nDRBD_KERNEL_VERSION_CODE=%s\n"+
			"DRBD_KERNEL_VERSION=%s\nDRBDADM_VERSION_CODE=%s\nDRBDADM_VERSION=%s\n",
			versionCode(kernel), kernel, versionCode(utils), utils)
	case len(o.args) == 0:
		return notModeled(c, "no command")
	}
	confs, bad := d.loadConfig(o.values["config-file"], c.Stdin)
	if bad != nil {
		return *bad
	}
	if o.args[0] == "sh-nop" && len(o.args) == 1 {
		return ok("")
	}
	if len(o.args) != 2 {
		return notModeled(c, "anything but a command and a resource")
	}
	name, volume, singleVolume := strings.Cut(o.args[1], "/")
	conf := confs[name]
	if conf == nil || conf.hosts[d.m.name] == nil {
		return fail(1, "'%s' not defined in your config (for this host).", name)
	}
	steps, known := d.admSteps(o, conf, func(nr int) bool { return !singleVolume || volume == strconv.Itoa(nr) })
	if o.args[0] == "dump" {
		var b strings.Builder
		fmt.Fprintf(&b, "# resource %s on %s: not ignored, not stacked\n# defined at %s:1\n", name, d.m.name, conf.file)
		dumpStmts(&b, conf.tree, "")
		return ok("%s\n", b.String())
	}
	if !known {
		return notModeled(c, "the command")
	}
	return runSteps(steps, o.has("dry-run"))
}

// stripBackendSeparator removes the "--" that introduces options for the backend tool, so that they are
// parsed like all other options.
func stripBackendSeparator(argv []string) []string {
	return slices.DeleteFunc(slices.Clone(argv), func(w string) bool { return w == "--" })
}

// runSteps runs the steps, or prints them in a dry run. A failed step does not stop the remaining steps.
func runSteps(steps []admStep, dryRun bool) hostio.Result {
	var res hostio.Result
	for _, s := range steps {
		if dryRun {
			res.Stdout = append(res.Stdout, s.argv+"\n"...)
			continue
		}
		r := s.do()
		if r == nil {
			continue
		}
		res.Stdout = append(res.Stdout, r.Stdout...)
		res.Stderr = append(res.Stderr, r.Stderr...)
		if r.ExitCode == 0 {
			continue
		}
		res.Stderr = fmt.Appendf(res.Stderr, "Command '%s' terminated with exit code %d\n", s.argv, r.ExitCode)
		res.ExitCode = 1
		if r.ExitCode == 11 || r.ExitCode == 17 {
			res.ExitCode = r.ExitCode
		}
	}
	return res
}

func dumpStmts(b *strings.Builder, list []stmt, indent string) {
	for _, s := range list {
		if !s.hasBlock {
			fmt.Fprintf(b, "%s%s;\n", indent, strings.Join(s.words, " "))
			continue
		}
		fmt.Fprintf(b, "%s%s {\n", indent, strings.Join(s.words, " "))
		dumpStmts(b, s.block, indent+"    ")
		fmt.Fprintf(b, "%s}\n", indent)
	}
}

// admSteps returns the steps for a drbdadm command.
func (d *DRBD) admSteps(o options, conf *drbdConf, isSelected func(nr int) bool) (steps []admStep, known bool) {
	name, host := conf.name, conf.hosts[d.m.name]
	addDrbdsetup := func(words ...string) {
		steps = append(steps, admStep{"drbdsetup " + strings.Join(words, " "), func() *hostio.Result {
			r := d.drbdsetup(hostio.Command(append([]string{"drbdsetup"}, words...)...))
			return &r
		}})
	}
	withFlags := func(words []string, names ...string) []string {
		for _, n := range names {
			if v, given := o.values[n]; given && v != "" {
				words = append(words, "--"+n+"="+v)
			} else if given {
				words = append(words, "--"+n)
			}
		}
		return words
	}
	switch o.args[0] {
	case "adjust", "up":
		return d.adjustSteps(conf, o.has("skip-disk")), true
	case "attach":
		return d.attachSteps(conf, isSelected), true
	case "down", "secondary":
		addDrbdsetup(o.args[0], name)
	case "primary":
		addDrbdsetup(withFlags([]string{"primary", name}, "force")...)
	case "connect", "disconnect":
		for _, id := range conf.peers(d.m.name) {
			addDrbdsetup(withFlags([]string{o.args[0], name, strconv.Itoa(id)}, "discard-my-data")...)
		}
	case "detach", "resize", "create-md":
		for _, nr := range slices.Sorted(maps.Keys(host.vols)) {
			v := host.vols[nr]
			minor := strconv.Itoa(v.minor)
			switch {
			case !isSelected(nr) || (o.args[0] == "create-md" && v.disk == ""):
			case o.args[0] == "detach":
				addDrbdsetup(withFlags([]string{"detach", minor}, "force")...)
			case o.args[0] == "resize":
				addDrbdsetup(withFlags([]string{"resize", minor}, "size", "assume-clean")...)
			default:
				steps = append(steps, d.createMDStep(o, conf, v))
			}
		}
	default:
		return nil, false
	}
	return steps, true
}

func (d *DRBD) createMDStep(o options, conf *drbdConf, v *drbdConfVol) admStep {
	peers := len(conf.hosts) - 1
	if n, err := strconv.Atoi(o.values["max-peers"]); err == nil {
		peers = n
	}
	dev, index := v.disk, "internal"
	if v.meta != "internal" {
		dev, index = v.meta, "flex-external"
	}
	argv := []string{"drbdmeta", strconv.Itoa(v.minor), "v09", dev, index, "create-md", strconv.Itoa(max(peers, 1))}
	if o.has("force") {
		argv = append(argv, "--force")
	}
	return admStep{strings.Join(argv, " "), func() *hostio.Result {
		r := d.drbdmeta(hostio.Command(argv...))
		return &r
	}}
}

// peers returns the node IDs of the peers to which a host has connections.
func (c *drbdConf) peers(host string) (out []int) {
	for _, conn := range c.conns {
		for name := range conn.paths[0] {
			if _, involvesHost := conn.paths[0][host]; involvesHost && name != host && c.hosts[name] != nil {
				out = append(out, c.hosts[name].nodeID)
			}
		}
	}
	slices.Sort(out)
	return out
}

// optionWords formats options as drbdsetup arguments.
func optionWords(opts map[string]string) string {
	var b strings.Builder
	for _, k := range slices.Sorted(maps.Keys(opts)) {
		fmt.Fprintf(&b, " --%s=%s", k, opts[k])
	}
	return b.String()
}

func versionCode(version string) string {
	var major, minor, patch int
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch)
	return fmt.Sprintf("0x%02x%02x%02x", major, minor, patch)
}
