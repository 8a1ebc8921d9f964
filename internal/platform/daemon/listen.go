package daemon

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
)

// AdaptWildcard replaces the wildcard address "::" with 0.0.0.0 if the kernel does not support IPv6. Other
// addresses are returned unchanged.
func AdaptWildcard(addr string) string { return adaptWildcard(addr, hasIPv6) }

func adaptWildcard(addr string, hasIPv6 func() bool) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host != "::" || hasIPv6() {
		return addr
	}
	return net.JoinHostPort("0.0.0.0", port)
}

func hasIPv6() bool {
	l, err := net.Listen("tcp6", "[::]:0")
	if err != nil {
		return !errors.Is(err, syscall.EAFNOSUPPORT) && !errors.Is(err, syscall.EADDRNOTAVAIL)
	}
	l.Close()
	return true
}

func isListenError(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "listen"
}

// explainListen returns a one-line explanation of a listen error and how to fix it.
func explainListen(err error) string {
	var op *net.OpError
	if !errors.As(err, &op) || op.Addr == nil {
		return err.Error()
	}
	const hint = "change the address or port in the configuration file or on the command line (see --help)"
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		process := "another process"
		if port, perr := netip.ParseAddrPort(op.Addr.String()); perr == nil {
			if o, ok := (procFS{os.DirFS("/proc")}).portOwner(port.Port()); ok {
				process = o
			}
		}
		return fmt.Sprintf("cannot listen on %s: the address is in use by %s; stop that process, or %s",
			op.Addr, process, hint)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Sprintf("cannot listen on %s: this host does not have the address; %s", op.Addr, hint)
	case errors.Is(err, syscall.EACCES):
		return fmt.Sprintf("cannot listen on %s: ports below 1024 require the capability CAP_NET_BIND_SERVICE; %s",
			op.Addr, hint)
	}
	return fmt.Sprintf("cannot listen on %s: %v; %s", op.Addr, op.Err, hint)
}
