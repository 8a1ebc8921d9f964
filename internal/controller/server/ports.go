package server

import (
	"fmt"
	"net"
	"os"
)

// Ports keeps listening sockets open from one Run to the next, so that clients wait in between and
// are not refused. A nil Ports keeps nothing.
type Ports struct{ open map[string]*os.File }

func (p *Ports) listen(addr string) (net.Listener, error) {
	if p != nil && p.open[addr] != nil {
		return net.FileListener(p.open[addr])
	}
	l, err := net.Listen("tcp", addr)
	if err != nil || p == nil {
		return l, err
	}
	kept, err := l.(*net.TCPListener).File()
	if err != nil {
		_ = l.Close() // nobody has used it
		return nil, fmt.Errorf("keep the socket: %w", err)
	}
	if p.open == nil {
		p.open = map[string]*os.File{}
	}
	p.open[addr] = kept
	return l, nil
}

// Close gives the ports back.
func (p *Ports) Close() {
	for _, f := range p.open {
		_ = f.Close() // nothing was written
	}
}
