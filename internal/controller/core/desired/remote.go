package desired

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// remoteOf returns the storage service that holds a pool's volumes, with its credentials. It returns nil for
// local storage and while the credentials cannot be decrypted.
func remoteOf(w *model.World, p *model.Pool) *link.Remote {
	if p.Kind != v1.ProviderKindEbsInit && p.Kind != v1.ProviderKindEbsTarget {
		return nil
	}
	r, known := w.Remotes.Get(p.Props[model.KeyPoolBacking])
	key, unlocked := w.MasterKey()
	if !known || !unlocked || r.Kind != model.RemoteEBS {
		return nil
	}
	access, errAccess := key.Decrypt(r.AccessKey)
	secret, errSecret := key.Decrypt(r.SecretKey)
	if errAccess != nil || errSecret != nil {
		return nil
	}
	return &link.Remote{Endpoint: r.Endpoint, Region: r.Region, Zone: r.Zone, AccessKey: access, SecretKey: secret}
}

// ebsInitiatorVolumes returns the volumes of an EBS initiator: the volumes that its target has created,
// identified by the target's UUIDs.
func ebsInitiatorVolumes(w *model.World, r *model.Resource, volumes []link.Volume) (out []link.Volume) {
	owner, ok := w.EBSTarget(r.Definition)
	if !ok {
		return nil
	}
	for _, v := range volumes {
		if targetVolume, ok := owner.Volume(v.Number); ok && (targetVolume.Created || v.Delete) {
			v.UUID, v.Create = targetVolume.UUID, false
			out = append(out, v)
		}
	}
	return out
}
