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
	// ackTimeout is how long the controller's host may leave packets unacknowledged.
	ackTimeout   = 5 * time.Second
	dialAttempts = 6
)

// dial connects with timeouts that detect the failure of the controller's node within seconds. A Service
// keeps routing to the dead pod until Kubernetes notices the failure too. An attempt made before then hangs,
// so several short attempts connect sooner than one long attempt.
func dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	d := net.Dialer{
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: ackTimeout / 2, Interval: time.Second, Count: 3},
		Control:         setUserTimeout,
	}
	for attempt := range dialAttempts {
		d.Timeout = time.Second << (attempt / 2) // later attempts allow for slow DNS
		conn, err = d.DialContext(ctx, network, address)
		if (!os.IsTimeout(err) && !errors.Is(err, syscall.EHOSTUNREACH)) || ctx.Err() != nil {
			break
		}
	}
	return conn, err
}

func setUserTimeout(_, _ string, c syscall.RawConn) error {
	var sockoptErr error
	err := c.Control(func(fd uintptr) {
		sockoptErr = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT,
			int(ackTimeout.Milliseconds()))
	})
	return errors.Join(err, sockoptErr)
}
