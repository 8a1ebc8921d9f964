package link

// NodeTLS holds the certificates (DER) with which a node encrypts DRBD's connections.
type NodeTLS struct {
	// Certificate is issued for Welcome.ReplicationKey. It is empty if the node cannot get one.
	Certificate []byte `json:"certificate,omitempty"`
	// Trusted lists the certificates of all nodes. No other certificate is accepted, regardless of its issuer.
	Trusted [][]byte `json:"trusted,omitempty"`
}

// NodeTLSReport says whether a node can complete a TLS handshake for DRBD.
type NodeTLSReport struct {
	// External is set if the administrator runs tlshd, with certificates of their own.
	External bool `json:"external,omitempty"`
	// Foreign is set if the daemon is not Holdfast's, so that it may accept clients without a certificate.
	Foreign bool `json:"foreign,omitempty"`
	// Problem is empty if the node is ready.
	Problem    string `json:"problem,omitempty"`
	Correction string `json:"correction,omitempty"`
}

// TLSSwitch asks a node to close its connection to a peer and to keep it closed. Once the request ends, the node
// connects with or without TLS, as the options say.
type TLSSwitch struct {
	NodeID int `json:"node_id"`
	// While is the state in which the controller has found the interruption harmless. The node keeps an established
	// connection if it sees another state.
	While SwitchCondition `json:"while,omitempty"`
}

// SwitchCondition restricts a TLSSwitch.
type SwitchCondition string

// The conditions of a TLSSwitch.
const (
	SwitchAlways            SwitchCondition = ""
	SwitchWhileUnused       SwitchCondition = "unused"
	SwitchWhileDisconnected SwitchCondition = "disconnected"
)
