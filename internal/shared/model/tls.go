package model

import "github.com/holdfast-storage/holdfast/api/link/v1"

// NodeCertificate is the certificate with which a node encrypts DRBD's connections.
type NodeCertificate struct {
	// Host is the host name in the certificate.
	Host string
	DER  []byte
}

// TLSSwitch is the connection that is being closed, so that both of its nodes can turn TLS on or off.
type TLSSwitch struct {
	A, B  string
	While link.SwitchCondition `json:",omitempty"`
}

// TLSReport returns what an online node has reported about its handshake daemon, or nil.
func (w *World) TLSReport(node string) *link.NodeTLSReport {
	if st, ok := w.NodeStatus.Get(node); ok && st.State == ConnOnline {
		return st.TLS
	}
	return nil
}
