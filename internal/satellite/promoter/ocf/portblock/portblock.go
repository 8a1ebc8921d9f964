// Package portblock blocks a service's port during a failover, so that clients do not see the service as
// down, and sends TCP tickle ACKs afterwards so that they reconnect. It replaces the portblock resource
// agent, with the same parameters. That agent searches for its rule in the human-readable output of iptables
// and does not find it with iptables 1.8.9 or later, so the port would stay blocked permanently.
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

// markerPrefix is the path prefix of the files that record which ports were blocked or unblocked since the
// host booted.
const markerPrefix = "/run/holdfast-port."

// Handles reports whether this package replaces the agent on this host.
func Handles(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != "portblock" {
		return false, nil
	}
	for _, unsupported := range []string{"direction", "reset_local_on_unblock_stop", "sync_script"} {
		if a.Param(unsupported) != "" {
			return false, nil
		}
	}
	found, err := h.Glob(ctx, "/usr/sbin/iptables")
	return len(found) > 0, err
}

// Start blocks the port, or unblocks it and sends tickle ACKs to the clients.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	if err := setRule(ctx, h, a, a.Param("action") == block); err != nil {
		return err
	}
	if err := h.WriteFile(ctx, hostio.File{Path: markerFile(a, resource)}); err != nil {
		return fmt.Errorf("cannot record the state of the port: %w", err)
	}
	if a.Param("action") == unblock {
		return sendTickleACKs(ctx, h, a)
	}
	return nil
}

// Stop undoes Start.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	// Connections cannot be recorded on a volume without quorum. Block the port anyway.
	running, err := IsRunning(ctx, h, a, resource)
	if err != nil && !running {
		return err
	}
	// Do not block a port that was never unblocked, because nothing would unblock it again.
	if running || a.Param("action") == block {
		if err := setRule(ctx, h, a, a.Param("action") == unblock); err != nil {
			return err
		}
	}
	return h.Remove(ctx, markerFile(a, resource))
}

// IsRunning reports whether a block agent has been started, or whether the port of an unblock agent is open.
// For an open port, it also records the connected clients for the node that takes over.
func IsRunning(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) (bool, error) {
	_, err := h.ReadFile(ctx, markerFile(a, resource))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil || a.Param("action") == block {
		return err == nil, err
	}
	blocked, err := hasRule(ctx, h, a)
	if blocked || err != nil {
		return false, err
	}
	return true, recordConnections(ctx, h, a)
}

func markerFile(a *reactor.Agent, resource string) string {
	return markerPrefix + a.Instance + "_" + resource
}

// ruleCommand returns the iptables command for the rule that drops incoming packets for the port.
func ruleCommand(a *reactor.Agent, verb string) hostio.Cmd {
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

func hasRule(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	r, err := h.Run(ctx, ruleCommand(a, "-C"))
	return err == nil && r.ExitCode == 0, err
}

// setRule inserts or deletes the rule, unless it is already in the desired state.
func setRule(ctx context.Context, h hostio.Host, a *reactor.Agent, want bool) error {
	have, err := hasRule(ctx, h, a)
	if err != nil || have == want {
		return err
	}
	verb := map[bool]string{true: "-I", false: "-D"}[want]
	if _, err = hostio.RunChecked(ctx, h, ruleCommand(a, verb)); err != nil || want {
		return err
	}
	// Check again, because a stop and a concurrent fence may each have inserted the rule.
	return setRule(ctx, h, a, false)
}

// connectionsFile returns the file on the service's own volume that lists its connections.
func connectionsFile(a *reactor.Agent) string {
	dir, ip := a.Param("tickle_dir"), a.Param("ip")
	if dir == "" || ip == "" || strings.Contains(ip, ":") {
		return "" // tickle_tcp supports only IPv4
	}
	return dir + "/" + ip
}

// recordConnections writes the current connections to the connections file.
func recordConnections(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	file := connectionsFile(a)
	if file == "" {
		return nil
	}
	r, err := hostio.RunChecked(ctx, h, hostio.Command("ss", "-Htn", "src", a.Param("ip")))
	if err != nil {
		return err
	}
	current := establishedConnections(string(r.Stdout), strings.Split(a.Param("portno"), ","))
	if old, err := h.ReadFile(ctx, file); err == nil && bytes.Equal(old, current) {
		return nil
	}
	if err := h.WriteFile(ctx, hostio.File{Path: file, Data: current}); err != nil {
		return fmt.Errorf("cannot record the connected clients: %w", err)
	}
	return nil
}

// establishedConnections returns the established connections to the given ports, in the input format of tickle_tcp.
func establishedConnections(list string, ports []string) []byte {
	var lines []string
	for line := range strings.Lines(list) {
		f := strings.Fields(line)
		if len(f) < 5 || f[0] != "ESTAB" || !slices.Contains(ports, f[3][strings.LastIndexByte(f[3], ':')+1:]) {
			continue
		}
		lines = append(lines, unmapIPv4(f[3])+"\t"+unmapIPv4(f[4])+"\n")
	}
	slices.Sort(lines) // the kernel's order is arbitrary
	return []byte(strings.Join(lines, ""))
}

// unmapIPv4 converts an IPv4-mapped IPv6 endpoint to IPv4 notation.
func unmapIPv4(endpoint string) string {
	if rest, mapped := strings.CutPrefix(endpoint, "[::ffff:"); mapped {
		return strings.Replace(rest, "]", "", 1)
	}
	return endpoint
}

// sendTickleACKs sends TCP tickle ACKs, so that clients that are waiting for the previous node reconnect immediately.
// Without them, clients reconnect a little later, so a missing connection list is not an error.
func sendTickleACKs(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	file := connectionsFile(a)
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

// Clients returns the address and port of each client that is connected to the port that an agent opens. It
// returns nothing for other agents or if the connections cannot be listed.
func Clients(ctx context.Context, h hostio.Host, a *reactor.Agent) (out []string) {
	if !OpensPort(a) {
		return nil
	}
	ip, err := netip.ParseAddr(a.Param("ip"))
	if err != nil {
		return nil
	}
	r, err := hostio.RunChecked(ctx, h, hostio.Command("ss", "-Htn", "src", "["+ip.String()+"]"))
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(establishedConnections(string(r.Stdout),
		strings.Split(a.Param("portno"), ",")))) {
		out = append(out, strings.Fields(line)[1])
	}
	return out
}
