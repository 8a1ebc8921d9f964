package name

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Mixing tells whether replicas of one resource may lie on two provider kinds.
type Mixing int

const (
	// MixNever pairs cannot hold replicas of one resource.
	MixNever Mixing = iota
	// MixAllowed pairs need AllowMixingStoragePoolDriver and a DRBD that copes with
	// replicas of unlike granularity.
	MixAllowed
	// MixFree pairs are always fine.
	MixFree
)

// Mix tells whether replicas may lie on a and b.
func Mix(a, b v1.ProviderKind) Mixing {
	switch {
	case a == b, capability.FamiliesOf(a, false)&capability.FamiliesOf(b, false) != 0:
		return MixFree
	case capability.FamiliesOf(a, true)&capability.FamiliesOf(b, true) != 0:
		return MixAllowed
	}
	return MixNever
}

// CheckMix checks the provider kinds of all replicas of a resource. allowed is the
// effective AllowMixingStoragePoolDriver; capable tells whether the DRBD of every
// node copes (see drbd.Version.MixesStorage).
func CheckMix(kinds []v1.ProviderKind, allowed, capable bool) *apierror.Fault {
	for i, a := range kinds {
		for _, b := range kinds[i+1:] {
			m := Mix(a, b)
			if m == MixFree || m == MixAllowed && allowed && capable {
				continue
			}
			f := apierror.New(v1.FailStoragePoolMixingNotAllowed, "Replicas of one resource cannot lie on %s and %s.", a, b)
			switch {
			case m == MixNever:
				return f.Because("the two lay out data differently").Fix("Use storage pools of one kind, such as %s.", a)
			case !allowed:
				return f.Because("property 'AllowMixingStoragePoolDriver' is not true").
					Fix("Use storage pools of one kind, or set the property on the resource definition, its group or the controller.")
			}
			return f.Because("a node has a DRBD that cannot mix them").Fix("Use DRBD 9.1.18 or later of 9.1, or 9.2.7 or later, on every node.")
		}
	}
	return nil
}
