package server

import (
	"fmt"
	"net"
	"os"
	"sync"
)

// Ports keeps listening sockets open between two calls of Run, so that clients wait during a restart instead
// of being refused. A nil Ports keeps nothing open.
type Ports struct {
	mu   sync.Mutex
	open map[string]*os.File
}

func (p *Ports) listen(addr string) (net.Listener, error) {
	if p == nil {
		return net.Listen("tcp", addr)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[addr] != nil {
		return net.FileListener(p.open[addr])
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	kept, err := l.(*net.TCPListener).File()
	if err != nil {
		_ = l.Close() // it has not been used yet
		return nil, fmt.Errorf("cannot duplicate the socket: %w", err)
	}
	if p.open == nil {
		p.open = map[string]*os.File{}
	}
	p.open[addr] = kept
	return l, nil
}

// Close stops keeping the sockets open. A running controller keeps serving them.
func (p *Ports) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer clear(p.open)
	for _, f := range p.open {
		_ = f.Close() // nothing was written
	}
}
