package dbserver

import (
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// Proxy is a TCP proxy between a controller and a server that can simulate network faults.
type Proxy struct {
	// Addr is the address of the proxy.
	Addr   string
	server string
	// Hang stops forwarding data while it is set.
	Hang atomic.Bool
	// DropResponse forwards the next commit, then drops its response and closes the connection.
	DropResponse atomic.Bool
	isCommit     func([]byte) bool
}

// NewProxy starts a proxy for a server. isCommit selects the requests whose responses can be dropped.
func NewProxy(t testing.TB, server string, isCommit func(request []byte) bool) *Proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	p := &Proxy{server: server, Addr: l.Addr().String(), isCommit: isCommit}
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go p.serve(client)
		}
	}()
	return p
}

func (p *Proxy) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	defer server.Close()
	var lost atomic.Bool
	responded := make(chan struct{})
	go func() {
		defer close(responded)
		defer client.Close()
		p.forward(server, func(data []byte) bool {
			if lost.Load() {
				return false
			}
			_, err := client.Write(data)
			return err == nil
		})
	}()
	p.forward(client, func(data []byte) bool {
		if p.isCommit(data) && p.DropResponse.CompareAndSwap(true, false) {
			lost.Store(true)
			_, _ = server.Write(data)
			<-responded
			return false
		}
		_, err := server.Write(data)
		return err == nil
	})
}

// forward passes the data read from src to send, until src ends or send returns false.
func (p *Proxy) forward(src net.Conn, send func([]byte) bool) {
	buf := make([]byte, 1<<16)
	for {
		n, err := src.Read(buf)
		for p.Hang.Load() {
			time.Sleep(10 * time.Millisecond)
		}
		if err != nil || !send(buf[:n]) {
			return
		}
	}
}
