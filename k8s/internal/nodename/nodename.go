// Package nodename fits the names of nodes, which have up to 253 characters, into labels and the names of objects.
package nodename

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

const maxLabelLength = 63

// Short returns a label value that identifies a node. That is the name itself, unless it is too long. The result must
// never change, because it is part of the affinity of persistent volumes.
func Short(node string) string {
	if len(node) <= maxLabelLength {
		return node
	}
	sum := sha256.Sum256([]byte(strings.ToLower(node)))
	suffix := "-" + hex.EncodeToString(sum[:8])
	return strings.TrimRight(node[:maxLabelLength-len(suffix)], ".-") + suffix
}
