package provider

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// Export describes a volume that is exported as a namespace of an NVMe subsystem.
type Export struct {
	*link.NVMe
	// Volume is the volume number.
	Volume int
}

// Serial returns the serial number that identifies the subsystem as belonging to the resource.
func (e Export) Serial() string {
	sum := sha256.Sum256([]byte(e.Identity))
	return "HF" + hex.EncodeToString(sum[:9])
}

// UUID returns the UUID that identifies the namespace on the target and on its initiators.
func (e Export) UUID() string {
	return uuid.NewSHA1(uuid.NameSpaceOID, fmt.Appendf(nil, "%s/%d", e.Identity, e.Volume)).String()
}

// Host returns the host NQN and the host ID with which the initiators of the resource connect. They all share them, so
// that a new initiator does not have to wait for its target.
func (e Export) Host() (nqn, id string) {
	id = uuid.NewSHA1(uuid.NameSpaceOID, []byte(e.Identity+"/host")).String()
	return "nqn.2014-08.org.nvmexpress:uuid:" + id, id
}

// NSID returns the namespace ID. Namespace IDs start at 1.
func (e Export) NSID() int { return e.Volume + 1 }

// AdmittedHosts returns the sorted host NQNs that a target admits if Restrict is set.
func (e Export) AdmittedHosts() []string {
	own, _ := e.Host()
	return slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(e.Hosts), own))))
}
