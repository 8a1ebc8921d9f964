// Package allowlist admits only listed networks to the port of a service. NVMe/TCP needs that, because a host can claim
// any NQN. No external resource agent has this name, so any other promoter fails to start the service.
package allowlist

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// Handles reports whether this package implements the agent.
func Handles(_ context.Context, _ hostio.Host, a *reactor.Agent) (bool, error) {
	return a != nil && a.Vendor == "heartbeat" && a.Type == gatewayconf.AllowlistAgent, nil
}

// filter is an iptables chain for the packets to one address and port.
type filter struct {
	host        hostio.Host
	tool, chain string
	// jump is the rule of the chain INPUT. rules are those of the chain, as iptables -S prints them.
	jump  []string
	rules [][]string
}

func filterOf(h hostio.Host, a *reactor.Agent) (filter, error) {
	ip, err := netip.ParseAddr(a.Param("ip"))
	if err != nil {
		return filter{}, fmt.Errorf("invalid parameter ip: %w", err)
	}
	id := sha256.Sum256([]byte(ip.String() + " " + a.Param("portno")))
	f := filter{host: h, tool: "iptables", chain: fmt.Sprintf("HOLDFAST-%X", id[:8])}
	if ip.Is6() {
		f.tool = "ip6tables"
	}
	f.jump = []string{"INPUT", "-p", "tcp", "-d", ip.String(), "--dport", a.Param("portno"), "-j", f.chain}
	for text := range strings.FieldsSeq(a.Param("networks")) {
		network, err := netip.ParsePrefix(text)
		switch {
		case err != nil:
			return filter{}, fmt.Errorf("invalid parameter networks: %w", err)
		case network.Addr().Is6() != ip.Is6():
		case network.Bits() == 0:
			f.rules = append(f.rules, []string{"-A", f.chain, "-j", "RETURN"})
		default:
			// RETURN leaves the decision to the host's own rules.
			f.rules = append(f.rules, []string{"-A", f.chain, "-s", network.Masked().String(), "-j", "RETURN"})
		}
	}
	f.rules = append(f.rules, []string{"-A", f.chain, "-j", "DROP"})
	return f, nil
}

// command uses the table mangle, because firewalls flush the table filter and put their own rules first in it.
func (f filter) command(args ...string) hostio.Cmd {
	return hostio.Command(append([]string{f.tool, "-w", "-t", "mangle"}, args...)...)
}

// state returns the rules of the chain, which are nil if it does not exist, and whether packets are sent to it.
func (f filter) state(ctx context.Context) (rules [][]string, isAttached bool, err error) {
	// A list of one chain would fail in the same way if it is missing as if iptables does not work.
	r, err := hostio.RunChecked(ctx, f.host, f.command("-S"))
	for line := range strings.Lines(string(r.Stdout)) {
		switch words := strings.Fields(line); {
		case len(words) > 1 && words[1] == f.chain:
			rules = append(rules, words)
		case len(words) > 1 && words[1] == "INPUT" && words[len(words)-1] == f.chain:
			isAttached = true
		}
	}
	return rules, isAttached, err
}

func (f filter) run(ctx context.Context, commands ...[]string) error {
	for _, args := range commands {
		if _, err := hostio.RunChecked(ctx, f.host, f.command(args...)); err != nil {
			return err
		}
	}
	return nil
}

func (f filter) definition() [][]string { return append([][]string{{"-N", f.chain}}, f.rules...) }

// Start installs the filter. The port must be blocked or closed until it returns.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	f, err := filterOf(h, a)
	if err != nil {
		return err
	}
	if err := Stop(ctx, h, a, resource); err != nil {
		return err
	}
	return f.run(ctx, append(f.definition(), append([]string{"-I"}, f.jump...))...)
}

// Stop removes the filter, whichever networks it admits.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	f, err := filterOf(h, a)
	if err != nil {
		return err
	}
	rules, isAttached, err := f.state(ctx)
	if err == nil && isAttached {
		err = f.run(ctx, append([]string{"-D"}, f.jump...))
	}
	if err != nil || rules == nil {
		return err
	}
	return f.run(ctx, []string{"-F", f.chain}, []string{"-X", f.chain})
}

// IsRunning reports whether the filter is in effect with exactly the agent's networks.
func IsRunning(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	f, err := filterOf(h, a)
	if err != nil {
		return false, err
	}
	rules, isAttached, err := f.state(ctx)
	return isAttached && slices.EqualFunc(rules, f.definition(), slices.Equal), err
}
