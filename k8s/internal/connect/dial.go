package connect

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// silence is how long a controller's machine may leave packets unacknowledged.
	silence  = 5 * time.Second
	attempts = 6
)

// dial connects so that the death of a controller's node is noticed within seconds. A Service goes on
// choosing the dead pod until Kubernetes notices too, so several short attempts beat a long one.
func dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	d := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: silence / 2, Interval: time.Second, Count: 3}, Control: limitSilence}
	for attempt := range attempts {
		d.Timeout = time.Second << (attempt / 2) // later attempts leave time for a slow DNS
		conn, err = d.DialContext(ctx, network, address)
		if !os.IsTimeout(err) && !errors.Is(err, syscall.EHOSTUNREACH) || ctx.Err() != nil {
			break
		}
	}
	return conn, err
}

func limitSilence(_, _ string, c syscall.RawConn) error {
	var set error
	err := c.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(silence.Milliseconds()))
	})
	return errors.Join(err, set)
}
