package drbd

import "fmt"

// A connection to a peer that a node must not meet has a path that leads to nobody: it
// stays configured, so that DRBD goes on to note what the peer misses.
const (
	PathNowhere = "none"
	NearNowhere = "127.0.0.1"
	PortNowhere = 1
)

// FarNowhere is the placeholder address of a peer. The kernel refuses an address that another
// resource uses, so it contains the resource's local port, which is unique on the node.
func FarNowhere(nodeID, localPort int) string {
	return fmt.Sprintf("127.%d.%d.%d", nodeID+1, localPort>>8, localPort&0xff)
}
