package portblock

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// OpensPort reports whether an agent opens a port for clients.
func OpensPort(a *reactor.Agent) bool {
	return a != nil && a.Type == "portblock" && a.Param("action") == unblock
}

// WithoutTickle returns the agent without the parameters that make it record connections on the
// service's volume, so that it can be stopped while I/O is suspended.
func WithoutTickle(a *reactor.Agent) *reactor.Agent {
	out := *a
	out.Params = slices.DeleteFunc(slices.Clone(a.Params), func(p reactor.Param) bool {
		return p.Name == "tickle_dir" || p.Name == "sync_script"
	})
	return &out
}

// Abort resets the connections to the ports that an agent opens. It does nothing for other agents. Blocking a
// port only drops incoming packets, so the server could still send an error response, either immediately or
// as a retransmission when the address returns to this node.
func Abort(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	if !OpensPort(a) || a.Param("ip") == "" {
		return nil
	}
	ip, err := netip.ParseAddr(a.Param("ip"))
	if err != nil {
		return fmt.Errorf("parameter ip of %s: %w", a.Instance, err)
	}
	for number := range strings.SplitSeq(a.Param("portno"), ",") {
		kill := hostio.Command("ss", "--kill", "-Htn", "src", "["+ip.String()+"]:"+number)
		if _, err := hostio.RunChecked(ctx, h, kill); err != nil {
			return err
		}
	}
	if remaining := Clients(ctx, h, a); len(remaining) > 0 {
		return fmt.Errorf("the clients %s are still connected; aborting connections requires a kernel with "+
			"CONFIG_INET_DIAG_DESTROY",
			strings.Join(remaining, ", "))
	}
	return nil
}
