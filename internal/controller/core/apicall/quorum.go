package apicall

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Properties that tell the quorum rules whether a user has set the quorum explicitly.
const (
	keyQuorum      = "DrbdOptions/Resource/quorum"
	keyQuorumSetBy = "Internal/Drbd/QuorumSetBy"
	byUser         = "user"
)

// recordQuorumSetBy records that a user has set the DRBD quorum option, so that the rules do not change it,
// or clears that record if the option was removed. A client that writes back an unchanged value along with
// other properties does not count as setting it.
func recordQuorumSetBy(class prop.Class, current, override, next map[string]string, remove []string) map[string]string {
	switch class {
	case prop.Controller, prop.ResourceGroup, prop.ResourceDefinition: // only these have the option
	default:
		return next
	}
	value, set := override[keyQuorum]
	deliberate := current[keyQuorum] != value || len(override) == 1
	switch {
	case set && next[keyQuorum] == value && deliberate:
		next = maps.Clone(next)
		next[keyQuorumSetBy] = byUser
	case next[keyQuorum] == "" && (slices.Contains(remove, keyQuorum) || current[keyQuorum] != ""):
		next = maps.Clone(next)
		delete(next, keyQuorumSetBy)
	}
	return next
}
