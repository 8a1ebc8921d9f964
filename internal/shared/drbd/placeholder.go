package drbd

import "fmt"

// The connection to a peer from which a node is isolated uses a placeholder path that reaches no host. The
// connection stays configured, so that DRBD keeps tracking the writes that the peer misses.
const (
	PlaceholderPath         = "none"
	PlaceholderLocalAddress = "127.0.0.1"
	PlaceholderPort         = 1
)

// PlaceholderPeerAddress returns the placeholder address of a peer. The kernel rejects an address that
// another resource uses, so the address encodes the resource's local port, which is unique on the node.
func PlaceholderPeerAddress(nodeID, localPort int) string {
	return fmt.Sprintf("127.%d.%d.%d", nodeID+1, localPort>>8, localPort&0xff)
}
