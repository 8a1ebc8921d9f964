package httplimit

import (
	"log/slog"
	"net"
	"net/netip"
	"sync"
)

// perHost is how many connections one host may have. A proxy that many clients are behind
// needs fewer.
const perHost = 1000

// hostBits are the bits of an IPv6 address that one host cannot choose.
const hostBits = 64

// Listener refuses more connections of a host than it needs, so that it does not take those of
// others.
type Listener struct {
	net.Listener
	log  *slog.Logger
	most int

	mu   sync.Mutex
	have map[netip.Prefix]int
}

// Limit puts the limit on a listener.
func Limit(l net.Listener, log *slog.Logger) *Listener {
	return &Listener{Listener: l, log: log, most: perHost, have: map[netip.Prefix]int{}}
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := hostOf(c)
		if l.enter(from) {
			return &conn{Conn: c, leave: sync.OnceFunc(func() { l.leave(from) })}, nil
		}
		_ = c.Close() // nothing was sent
	}
}

func (l *Listener) enter(host netip.Prefix) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.have[host] >= l.most {
		return false
	}
	l.have[host]++
	if l.have[host] == l.most {
		l.log.Warn("a host has as many connections as it may have; more are refused", "from", host, "connections", l.most)
	}
	return true
}

func (l *Listener) leave(host netip.Prefix) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.have[host]--; l.have[host] == 0 {
		delete(l.have, host)
	}
}

// hostOf is the host of a connection; the zero value stands for those without an address.
func hostOf(c net.Conn) netip.Prefix {
	at, err := netip.ParseAddrPort(c.RemoteAddr().String())
	if err != nil {
		return netip.Prefix{}
	}
	addr := at.Addr().Unmap().WithZone("")
	p, _ := addr.Prefix(min(addr.BitLen(), hostBits)) // the bits are never too many
	return p
}

type conn struct {
	net.Conn
	leave func()
}

// Close implements net.Conn.
func (c *conn) Close() error {
	defer c.leave()
	return c.Conn.Close()
}
