// Package ipaddr gives a service its address and takes it away again. It does the work of the
// resource agent IPaddr2 for IPv4 where nothing special is asked for, without its many look-ups:
// clients wait meanwhile.
package ipaddr

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// announcer is the program of the package resource-agents that tells the network where an address is.
const announcer = "/usr/lib*/heartbeat/send_arp"

// Does tells whether the package does the work of an agent on this host.
func Does(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != "IPaddr2" || a.Param("cidr_netmask") == "" || strings.Contains(a.Param("ip"), ":") {
		return false, nil
	}
	for _, p := range a.Params {
		if !slices.Contains([]string{"ip", "cidr_netmask"}, p.Name) {
			return false, nil
		}
	}
	found, err := h.Glob(ctx, announcer)
	return len(found) > 0, err
}

// Start adds the address to the interface that is in its network, and tells the others there.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	ip := a.Param("ip")
	dev, err := holder(ctx, h, ip)
	if err != nil || dev != "" {
		return err
	}
	if dev, err = reaches(ctx, h, ip); err != nil {
		return err
	}
	if _, err := hostio.Must(ctx, h, hostio.Command("ip", "address", "add", ip+"/"+a.Param("cidr_netmask"), "dev", dev)); err != nil {
		return err
	}
	tool, err := h.Glob(ctx, announcer)
	if err != nil || len(tool) == 0 {
		return err
	}
	// Whoever misses it asks again when nothing answers.
	_, err = h.Run(ctx, hostio.Command(tool[0], "-i", "50", "-r", "3", dev, ip, "auto", "not_used", "not_used"))
	return err
}

// Stop takes the address away.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	dev, err := holder(ctx, h, a.Param("ip"))
	if err != nil || dev == "" {
		return err
	}
	_, err = hostio.Must(ctx, h, hostio.Command("ip", "address", "del", a.Param("ip")+"/"+a.Param("cidr_netmask"), "dev", dev))
	return err
}

// Runs tells whether the node has the address.
func Runs(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	dev, err := holder(ctx, h, a.Param("ip"))
	return dev != "", err
}

// holder is the interface that has an address; empty for none.
func holder(ctx context.Context, h hostio.Host, ip string) (string, error) {
	r, err := hostio.Must(ctx, h, hostio.Command("ip", "-o", "address", "show", "to", ip+"/32"))
	if err != nil {
		return "", err
	}
	if f := strings.Fields(string(r.Stdout)); len(f) > 1 {
		return f[1], nil
	}
	return "", nil
}

// reaches is the interface whose network has an address.
func reaches(ctx context.Context, h hostio.Host, ip string) (string, error) {
	r, err := hostio.Must(ctx, h, hostio.Command("ip", "-o", "route", "get", ip))
	if err != nil {
		return "", err
	}
	f := strings.Fields(string(r.Stdout))
	if at := slices.Index(f, "dev"); at >= 0 && at+1 < len(f) && !slices.Contains(f, "via") {
		return f[at+1], nil
	}
	return "", fmt.Errorf("no interface of this node is in the network of %s", ip)
}

// OnLink returns an error where an address is outside all networks of the node.
func OnLink(ctx context.Context, h hostio.Host, ip netip.Addr) error {
	if _, err := reaches(ctx, h, ip.String()); err != nil && !hostio.NotInstalled(err) {
		return fmt.Errorf("address %s cannot be served (%w); choose an address from a network of the nodes", ip, err)
	}
	return nil
}

// Answers tells whether a host is seen to have an address. A host that drops pings still answers ARP
// and neighbour discovery.
func Answers(ctx context.Context, h hostio.Host, ip netip.Addr) bool {
	// The table may remember a target that was just deleted.
	if _, err := h.Run(ctx, hostio.Command("ip", "neighbour", "flush", "to", ip.String())); err != nil {
		return false
	}
	if _, err := hostio.Must(ctx, h, hostio.Command("ping", "-c", "1", "-W", "1", ip.String())); err == nil {
		return true
	}
	r, err := hostio.Must(ctx, h, hostio.Command("ip", "neighbour", "show", "to", ip.String()))
	return err == nil && strings.Contains(string(r.Stdout), "REACHABLE")
}
