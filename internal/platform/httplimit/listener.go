package httplimit

import (
	"log/slog"
	"net"
	"net/netip"
	"sync"
)

// maxConnsPerHost is the maximum number of connections from one host. It is enough even for a proxy with many
// clients.
const maxConnsPerHost = 1000

// hostBits is the length of the IPv6 prefix that identifies a host. A host can choose the remaining bits
// freely.
const hostBits = 64

// Listener limits the number of connections per host, so that one host cannot starve the others.
type Listener struct {
	net.Listener
	log   *slog.Logger
	limit int

	mu    sync.Mutex
	conns map[netip.Prefix]int
}

// Limit wraps l with the per-host connection limit.
func Limit(l net.Listener, log *slog.Logger) *Listener {
	return &Listener{Listener: l, log: log, limit: maxConnsPerHost, conns: map[netip.Prefix]int{}}
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := hostOf(c)
		if l.acquire(from) {
			return &conn{Conn: c, release: sync.OnceFunc(func() { l.release(from) })}, nil
		}
		_ = c.Close() // nothing was sent
	}
}

func (l *Listener) acquire(host netip.Prefix) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns[host] >= l.limit {
		return false
	}
	l.conns[host]++
	if l.conns[host] == l.limit {
		l.log.Warn("host reached the connection limit; rejecting further connections", "from", host,
			"connections", l.limit)
	}
	return true
}

func (l *Listener) release(host netip.Prefix) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[host]--
	if l.conns[host] == 0 {
		delete(l.conns, host)
	}
}

// hostOf returns the prefix that identifies the remote host, or the zero prefix if the connection has no IP
// address.
func hostOf(c net.Conn) netip.Prefix {
	remote, err := netip.ParseAddrPort(c.RemoteAddr().String())
	if err != nil {
		return netip.Prefix{}
	}
	addr := remote.Addr().Unmap().WithZone("")
	p, _ := addr.Prefix(min(addr.BitLen(), hostBits)) // the length is always valid
	return p
}

type conn struct {
	net.Conn
	release func()
}

// Close implements net.Conn.
func (c *conn) Close() error {
	defer c.release()
	return c.Conn.Close()
}
