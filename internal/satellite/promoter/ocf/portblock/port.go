// Package portblock keeps clients off the port of a service while that moves, so that nobody hears
// that it is gone, and wakes those that wait for an answer afterwards. It does the work of the
// resource agent portblock, from the same parameters. That one looks for its own rule in a list
// for humans, and does not find it where iptables 1.8.9 or newer prints it: the port would
// stay closed for good.
package portblock

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// Actions of the agent.
const (
	block   = "block"
	unblock = "unblock"
)

// markPrefix begins the names of the files that tell which ports were closed or opened since the
// machine has started.
const markPrefix = "/run/holdfast-port."

// Does tells whether the package does the work of an agent on this host.
func Does(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != "portblock" {
		return false, nil
	}
	for _, special := range []string{"direction", "reset_local_on_unblock_stop", "sync_script"} {
		if a.Param(special) != "" {
			return false, nil
		}
	}
	found, err := h.Glob(ctx, "/usr/sbin/iptables")
	return len(found) > 0, err
}

// Start closes the port, or opens it and wakes clients.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	if err := rule(ctx, h, a, a.Param("action") == block); err != nil {
		return err
	}
	if err := h.WriteFile(ctx, hostio.File{Path: mark(a, resource)}); err != nil {
		return fmt.Errorf("note the state of the port: %w", err)
	}
	if a.Param("action") == unblock {
		return wake(ctx, h, a)
	}
	return nil
}

// Stop undoes what Start has done.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	// The connections cannot be noted on a volume without quorum; the port is closed all the same.
	running, err := Runs(ctx, h, a, resource)
	if err != nil && !running {
		return err
	}
	// What was never opened is not to be closed: nobody would open it again.
	if running || a.Param("action") == block {
		if err := rule(ctx, h, a, a.Param("action") == unblock); err != nil {
			return err
		}
	}
	return h.Remove(ctx, mark(a, resource))
}

// Runs tells whether the port was closed, or is open. Of an open one it notes who is connected,
// for the node that takes over.
func Runs(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) (bool, error) {
	_, err := h.ReadFile(ctx, mark(a, resource))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil || a.Param("action") == block {
		return err == nil, err
	}
	closed, err := has(ctx, h, a)
	if closed || err != nil {
		return false, err
	}
	return true, note(ctx, h, a)
}

func mark(a *reactor.Agent, resource string) string { return markPrefix + a.Instance + "_" + resource }

// filter is the command line for the rule that drops what comes in for the port.
func filter(a *reactor.Agent, verb string) hostio.Cmd {
	tool, ip := "iptables", a.Param("ip")
	if strings.Contains(ip, ":") {
		tool = "ip6tables"
	}
	argv := []string{tool, "-w", verb, "INPUT", "-p", a.Param("protocol")}
	if ip != "" {
		argv = append(argv, "-d", ip)
	}
	return hostio.Command(append(argv, "-m", "multiport", "--dports", a.Param("portno"), "-j", "DROP")...)
}

func has(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	r, err := h.Run(ctx, filter(a, "-C"))
	return err == nil && r.ExitCode == 0, err
}

// rule makes the rule, or removes it, unless it is so already.
func rule(ctx context.Context, h hostio.Host, a *reactor.Agent, want bool) error {
	have, err := has(ctx, h, a)
	if err != nil || have == want {
		return err
	}
	verb := map[bool]string{true: "-I", false: "-D"}[want]
	if _, err = hostio.Must(ctx, h, filter(a, verb)); err != nil || want {
		return err
	}
	// A stop and a concurrent fence may each have inserted the rule.
	return rule(ctx, h, a, false)
}

// connections is the file with the connections of a service, on its own storage.
func connections(a *reactor.Agent) string {
	dir, ip := a.Param("tickle_dir"), a.Param("ip")
	if dir == "" || ip == "" || strings.Contains(ip, ":") {
		return "" // the tool knows IPv4 alone
	}
	return dir + "/" + ip
}

// note writes down who is connected.
func note(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	file := connections(a)
	if file == "" {
		return nil
	}
	r, err := hostio.Must(ctx, h, hostio.Command("ss", "-Htn", "src", a.Param("ip")))
	if err != nil {
		return err
	}
	now := established(string(r.Stdout), strings.Split(a.Param("portno"), ","))
	if old, err := h.ReadFile(ctx, file); err == nil && bytes.Equal(old, now) {
		return nil
	}
	if err := h.WriteFile(ctx, hostio.File{Path: file, Data: now}); err != nil {
		return fmt.Errorf("note who is connected: %w", err)
	}
	return nil
}

// established are the connections to some ports, as the agent's tool reads them.
func established(list string, ports []string) []byte {
	var lines []string
	for line := range strings.Lines(list) {
		f := strings.Fields(line)
		if len(f) < 5 || f[0] != "ESTAB" || !slices.Contains(ports, f[3][strings.LastIndexByte(f[3], ':')+1:]) {
			continue
		}
		lines = append(lines, unmapped(f[3])+"\t"+unmapped(f[4])+"\n")
	}
	slices.Sort(lines) // the kernel's order says nothing
	return []byte(strings.Join(lines, ""))
}

// unmapped writes the IPv4 endpoint of an IPv6 socket as IPv4.
func unmapped(endpoint string) string {
	if rest, mapped := strings.CutPrefix(endpoint, "[::ffff:"); mapped {
		return strings.Replace(rest, "]", "", 1)
	}
	return endpoint
}

// wake has clients that wait for an answer of the former node look again. Without it they do so
// some time later, so that nothing of this is a reason to fail.
func wake(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	file := connections(a)
	if file == "" {
		return nil
	}
	list, err := h.ReadFile(ctx, file)
	if err != nil || len(list) == 0 {
		return nil //nolint:nilerr // see above
	}
	tools, err := h.Glob(ctx, "/usr/lib*/heartbeat/tickle_tcp")
	if err != nil || len(tools) == 0 {
		return err
	}
	_, err = h.Run(ctx, hostio.Cmd{Argv: []string{tools[0], "-n", "3"}, Stdin: list})
	return err
}

// Clients lists address and port of the clients that are connected to the port that an agent opens;
// nothing for other agents, and where the host cannot tell.
func Clients(ctx context.Context, h hostio.Host, a *reactor.Agent) (out []string) {
	if !Opens(a) {
		return nil
	}
	ip, err := netip.ParseAddr(a.Param("ip"))
	if err != nil {
		return nil
	}
	r, err := hostio.Must(ctx, h, hostio.Command("ss", "-Htn", "src", "["+ip.String()+"]"))
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(established(string(r.Stdout), strings.Split(a.Param("portno"), ",")))) {
		out = append(out, strings.Fields(line)[1])
	}
	return out
}
