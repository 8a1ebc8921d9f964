package server

import (
	"slices"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
)

// withoutSecrets is a set as it may be kept on disk. An instruction that has lost
// something answers to no fingerprint: reports about it say nothing of the whole one.
func withoutSecrets(set wire.Set) wire.Set {
	set.Pools = slices.Clone(set.Pools)
	for i := range set.Pools {
		set.Pools[i].Remote = nil
	}
	set.Resources = slices.Clone(set.Resources)
	for i := range set.Resources {
		r := &set.Resources[i]
		r.Volumes = slices.Clone(r.Volumes)
		for j := range r.Volumes {
			if l := r.Volumes[j].LUKS; l != nil && (l.Passphrase != "" || l.Previous != "") {
				r.Volumes[j].LUKS = &wire.LUKS{ChangeToken: l.ChangeToken, Corrupt: l.Corrupt}
				r.Fingerprint = ""
			}
		}
	}
	return set
}
