package handshake

import (
	"crypto/tls"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestOnlyRejectionsMakeDRBDGiveUp uses a socket as the kernel lends it.
func TestOnlyRejectionsMakeDRBDGiveUp(t *testing.T) {
	own := newCluster(t).n1
	for name, c := range map[string]struct {
		peer    func(net.Conn)
		timeout time.Duration
		want    unix.Errno
	}{
		"silent":  {func(net.Conn) {}, time.Millisecond, unix.ETIMEDOUT},
		"closed":  {func(c net.Conn) { c.Close() }, time.Hour, unix.ECONNRESET},
		"not TLS": {func(c net.Conn) { _, _ = c.Write([]byte("GET / HTTP/1.0\r\n")) }, time.Hour, unix.ECONNRESET},
		"anonymous": {func(c net.Conn) { _ = tls.Client(c, &tls.Config{InsecureSkipVerify: true}).Handshake() },
			time.Hour, unix.EACCES},
	} {
		fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK, 0)
		check(t, err)
		var ends [2]kernelSocket
		for i, fd := range fds {
			ends[i] = kernelSocket{File: os.NewFile(uintptr(fd), name), fd: fd}
			defer ends[i].Close()
		}
		check(t, ends[0].SetDeadline(time.Now().Add(c.timeout)))
		go c.peer(ends[1])
		if _, err := shake(ends[0], request{isServer: true, peerName: "n2"}, own); statusOf(err) != c.want {
			t.Errorf("%s: status %d for the error %v, want %d", name, statusOf(err), err, c.want)
		}
	}
}
