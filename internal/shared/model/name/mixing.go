package name

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Mixing describes whether replicas of one resource may be placed on two given provider kinds.
type Mixing int

const (
	// MixNever means that the two kinds cannot hold replicas of the same resource.
	MixNever Mixing = iota
	// MixIfEnabled means that mixing requires AllowMixingStoragePoolDriver and a DRBD version that supports
	// replicas with different granularity.
	MixIfEnabled
	// MixAlways means that the two kinds can always be mixed.
	MixAlways
)

// MixingOf returns whether replicas of one resource may be placed on provider kinds a and b.
func MixingOf(a, b v1.ProviderKind) Mixing {
	switch {
	case a == b, capability.FamiliesOf(a, false)&capability.FamiliesOf(b, false) != 0:
		return MixAlways
	case capability.FamiliesOf(a, true)&capability.FamiliesOf(b, true) != 0:
		return MixIfEnabled
	}
	return MixNever
}

// CheckMix validates the provider kinds of all replicas of a resource. allowed is the effective value of
// AllowMixingStoragePoolDriver. capable is whether the DRBD version on every node supports mixing (see
// drbd.Version.SupportsMixedStorage).
func CheckMix(kinds []v1.ProviderKind, allowed, capable bool) *apierror.Error {
	for i, a := range kinds {
		for _, b := range kinds[i+1:] {
			m := MixingOf(a, b)
			enabled := allowed && capable
			if m == MixAlways || (m == MixIfEnabled && enabled) {
				continue
			}
			apiErr := apierror.New(v1.FailStoragePoolMixingNotAllowed,
				"Replicas of one resource cannot be placed on both %s and %s.", a, b)
			switch {
			case m == MixNever:
				return apiErr.Because("the two providers lay out data differently").
					Fix("Use storage pools of one kind, such as %s.", a)
			case !allowed:
				return apiErr.Because("property 'AllowMixingStoragePoolDriver' is not true").
					Fix("Use storage pools of one kind, or set the property on the resource definition, " +
						"its group or the controller.")
			}
			return apiErr.Because("the DRBD version on a node does not support mixing them").
				Fix("Use DRBD 9.1.18 or a later 9.1 release, or 9.2.7 or later, on every node.")
		}
	}
	return nil
}
