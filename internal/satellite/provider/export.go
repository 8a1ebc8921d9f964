package provider

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// Export is a volume as a namespace of an NVMe subsystem.
type Export struct {
	*link.NVMe
	// Volume is the number of the volume.
	Volume int
}

// Serial is the serial number by which the subsystem is known to be the resource's.
func (e Export) Serial() string {
	sum := sha256.Sum256([]byte(e.Identity))
	return "HF" + hex.EncodeToString(sum[:9])
}

// UUID is the identity of the namespace on the target and its initiators.
func (e Export) UUID() string {
	return uuid.NewSHA1(uuid.NameSpaceOID, fmt.Appendf(nil, "%s/%d", e.Identity, e.Volume)).String()
}

// NSID is the number of the namespace; they begin with 1.
func (e Export) NSID() int { return e.Volume + 1 }
