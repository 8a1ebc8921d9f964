package dbserver

import (
	"io"
	"net"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
)

// StartFaultProxy starts a proxy that passes each write from a client through the fault injector f, and
// returns the proxy's address.
func StartFaultProxy(t testing.TB, server string, f *storetest.Faults) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go forwardWithFaults(client, server, f)
		}
	}()
	return l.Addr().String()
}

func forwardWithFaults(client net.Conn, addr string, f *storetest.Faults) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	serverClosed := make(chan struct{})
	go func() {
		defer close(serverClosed)
		_, _ = io.Copy(client, server)
		_, _ = io.Copy(io.Discard, server)
		_ = client.Close()
	}()
	buf := make([]byte, 1<<16)
	for {
		n, err := client.Read(buf)
		if err != nil {
			_ = server.Close()
			return
		}
		// finish ends the connection, and first forwards this request if apply is set. It waits until the
		// server has closed its side, so a forwarded request has taken effect when finish returns.
		finish := func(apply bool) {
			_ = client.Close()
			if apply {
				_, _ = server.Write(buf[:n])
			}
			_ = server.(*net.TCPConn).CloseWrite()
			<-serverClosed
			_ = server.Close()
		}
		if !f.ShouldPass(finish) {
			return
		}
		_, _ = server.Write(buf[:n])
	}
}
