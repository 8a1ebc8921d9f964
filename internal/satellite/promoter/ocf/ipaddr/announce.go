package ipaddr

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// sendARPPattern matches the tool from the package resource-agents that sends gratuitous ARP packets.
const sendARPPattern = "/usr/lib*/heartbeat/send_arp"

// The tool needs a fraction of a second. Between two packets, it sets a timer and then waits for a signal, so it waits
// forever if a busy node lets the timer expire first. Repeating it is harmless.
const (
	announceStallTimeout = 2 * time.Second
	announceAttempts     = 5
)

// announce sends gratuitous ARP packets for an address. The exit code does not matter, because an interface may not
// use ARP, and a host that misses the announcement sends a new request when it gets no response.
func announce(ctx context.Context, h hostio.Host, dev, ip string) error {
	tool, err := h.Glob(ctx, sendARPPattern)
	if err != nil || len(tool) == 0 {
		return err
	}
	pidFile := "/run/holdfast-send_arp-" + ip + ".pid"
	cmd := hostio.Command(tool[0], "-i", "50", "-r", "3", "-p", pidFile, dev, ip, "auto", "not_used", "not_used")
	cmd.Timeout = announceStallTimeout
	for range announceAttempts {
		// An aborted run leaves its file behind, and the next one would kill whatever process has that PID by then.
		if err := h.Remove(ctx, pidFile); err != nil {
			return err
		}
		if _, err = h.Run(ctx, cmd); !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			break
		}
	}
	return err
}
