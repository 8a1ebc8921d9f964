package desired

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// remoteOf is the service that a pool's volumes are at, with its keys; nil for storage of a node's
// own, and while the keys cannot be read.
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

// attached are the volumes of an EBS initiator: the volumes that its target has made, by their identities.
func attached(w *model.World, r *model.Resource, volumes []link.Volume) (out []link.Volume) {
	owner, ok := w.EBSTarget(r.Definition)
	if !ok {
		return nil
	}
	for _, v := range volumes {
		if made, ok := owner.Volume(v.Number); ok && (made.Created || v.Delete) {
			v.UUID, v.Create = made.UUID, false
			out = append(out, v)
		}
	}
	return out
}
