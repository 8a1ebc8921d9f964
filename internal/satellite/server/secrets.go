package server

import (
	"slices"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
)

// withoutSecrets returns a copy of a set that is safe to store on disk. An instruction that had a secret
// removed also loses its fingerprint, so that its reports are not mistaken for reports about the complete
// instruction.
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
			if c := r.Volumes[j].Copy; c != nil && c.Offer != nil {
				withoutToken := *c
				withoutToken.Offer, r.Volumes[j].Copy, r.Fingerprint = nil, &withoutToken, ""
			}
			if l := r.Volumes[j].LUKS; l != nil && (l.Passphrase != "" || l.Previous != "" || l.VolumeKey != nil) {
				r.Volumes[j].LUKS = l.WithoutSecrets()
				r.Fingerprint = ""
			}
		}
	}
	return set
}
