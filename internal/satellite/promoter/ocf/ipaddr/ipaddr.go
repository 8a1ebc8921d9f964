// Package ipaddr adds and removes the IP address of a service. It replaces the IPaddr2 resource agent for
// simple IPv4 configurations, because the agent's many checks delay clients.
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

// Handles reports whether this package replaces the agent on this host.
func Handles(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != "IPaddr2" {
		return false, nil
	}
	if a.Param("cidr_netmask") == "" || strings.Contains(a.Param("ip"), ":") {
		return false, nil
	}
	for _, p := range a.Params {
		if !slices.Contains([]string{"ip", "cidr_netmask"}, p.Name) {
			return false, nil
		}
	}
	found, err := h.Glob(ctx, sendARPPattern)
	return len(found) > 0, err
}

// Start adds the address to the interface in its subnet and announces it with gratuitous ARP.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	ip := a.Param("ip")
	dev, err := interfaceWithAddress(ctx, h, ip)
	if err != nil || dev != "" {
		return err
	}
	if dev, err = interfaceInSubnet(ctx, h, ip); err != nil {
		return err
	}
	if _, err := hostio.RunChecked(ctx, h, hostio.Command("ip", "address", "add", ip+"/"+a.Param("cidr_netmask"), "dev",
		dev)); err != nil {
		return err
	}
	return announce(ctx, h, dev, ip)
}

// Stop removes the address.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) error {
	dev, err := interfaceWithAddress(ctx, h, a.Param("ip"))
	if err != nil || dev == "" {
		return err
	}
	_, err = hostio.RunChecked(ctx, h, hostio.Command("ip", "address", "del", a.Param("ip")+"/"+a.Param("cidr_netmask"),
		"dev", dev))
	return err
}

// IsRunning reports whether the node has the address.
func IsRunning(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	dev, err := interfaceWithAddress(ctx, h, a.Param("ip"))
	return dev != "", err
}

// interfaceWithAddress returns the interface that has an address, or "".
func interfaceWithAddress(ctx context.Context, h hostio.Host, ip string) (string, error) {
	r, err := hostio.RunChecked(ctx, h, hostio.Command("ip", "-o", "address", "show", "to", ip+"/32"))
	if err != nil {
		return "", err
	}
	if f := strings.Fields(string(r.Stdout)); len(f) > 1 {
		return f[1], nil
	}
	return "", nil
}

// interfaceInSubnet returns the interface whose subnet contains an address.
func interfaceInSubnet(ctx context.Context, h hostio.Host, ip string) (string, error) {
	r, err := hostio.RunChecked(ctx, h, hostio.Command("ip", "-o", "route", "get", ip))
	if err != nil {
		return "", err
	}
	f := strings.Fields(string(r.Stdout))
	if i := slices.Index(f, "dev"); i >= 0 && i+1 < len(f) && !slices.Contains(f, "via") {
		return f[i+1], nil
	}
	return "", fmt.Errorf("no interface of this node is in the subnet of %s", ip)
}

// CheckOnLink returns an error if an address is outside all subnets of the node.
func CheckOnLink(ctx context.Context, h hostio.Host, ip netip.Addr) error {
	if _, err := interfaceInSubnet(ctx, h, ip.String()); err != nil && !hostio.IsNotInstalled(err) {
		return fmt.Errorf("cannot serve address %s (%w); choose an address from a subnet of the nodes", ip, err)
	}
	return nil
}

// IsInUse reports whether some host responds at an address. A host that drops pings still responds to ARP and
// neighbor discovery.
func IsInUse(ctx context.Context, h hostio.Host, ip netip.Addr) bool {
	// The neighbor table may still contain the address of a gateway target that was just deleted.
	if _, err := h.Run(ctx, hostio.Command("ip", "neighbour", "flush", "to", ip.String())); err != nil {
		return false
	}
	if _, err := hostio.RunChecked(ctx, h, hostio.Command("ping", "-c", "1", "-W", "1", ip.String())); err == nil {
		return true
	}
	r, err := hostio.RunChecked(ctx, h, hostio.Command("ip", "neighbour", "show", "to", ip.String()))
	return err == nil && strings.Contains(string(r.Stdout), "REACHABLE")
}
