package recovery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// ValidOrphans returns the well-formed orphans of a pool report.
func ValidOrphans(reported []link.Orphan) (out []link.Orphan) {
	const maxTextBytes = 128
	for _, o := range reported[:min(len(reported), link.MaxOrphans)] {
		resource, _, _ := strings.Cut(o.Resource, ".") // the suffix of a part
		isNamed := name.CheckResource(resource) == nil && name.CheckVolumeNumber(o.Volume) == nil
		if isNamed && len(o.Resource)+len(o.UUID) <= maxTextBytes && definition.CheckSize(o.SizeKiB) == nil {
			out = append(out, o)
		}
	}
	return out
}

// Orphans returns the volumes of a pool that belong to no replica.
func Orphans(w *model.World, node, pool string) (out []v1.Orphan) {
	p, ok := w.Pools.Get(node, pool)
	if !ok {
		return nil
	}
	for _, o := range orphansIn(w, p) {
		out = append(out, v1.Orphan{NodeName: p.Node, StoragePoolName: p.Name, ResourceName: o.Resource,
			VolumeNumber: int32(o.Volume), SizeKiB: o.SizeKiB, Tagged: o.UUID != "", InUse: o.Open})
	}
	return out
}

// orphansIn omits the reported orphans that a replica has received since the scan, or that belong to another node
// with access to the same storage, or to the trash.
func orphansIn(w *model.World, p *model.Pool) []link.Orphan {
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	if !ok {
		return nil
	}
	if len(st.Orphans) == 0 {
		return nil
	}
	inTrash := map[string]bool{}
	for _, k := range w.TrashIn(p.Location()) {
		inTrash[link.TrashName(k.UUID)] = true
	}
	return slices.DeleteFunc(slices.Clone(st.Orphans), func(o link.Orphan) bool {
		resource, suffix, _ := strings.Cut(o.Resource, ".")
		if inTrash[resource] {
			return true
		}
		for r := range w.Resources.Under(resource) {
			v, has := r.Volume(o.Volume)
			isOwner := model.Key(r.Node) == model.Key(p.Node) || p.SharedSpace != ""
			isSame := o.UUID == "" || strings.TrimSuffix(o.UUID, "."+suffix) == v.UUID
			if has && isOwner && isSame {
				return true
			}
		}
		return false
	})
}

// Import creates a resource whose only replica consists of the orphans with its name in a pool. The replica has no
// layer above the storage, because the layers and keys of the volumes are unknown.
func Import(tx *model.Tx, p *model.Pool, resource, group string) ([]v1.ApiCallRc, error) {
	found := slices.DeleteFunc(orphansIn(tx.World, p), func(o link.Orphan) bool { return o.Resource != resource })
	if err := checkImport(tx.World, p, resource, found); err != nil {
		return nil, err
	}
	stack := []v1.LayerType{v1.LayerTypeStorage}
	d, _, err := definition.Create(tx, definition.Spec{Name: resource, Group: group, Stack: stack, IsOrphan: true})
	if err != nil {
		return nil, err
	}
	for _, o := range found {
		if _, err := definition.CreateVolume(tx, d.Name,
			definition.VolumeSpec{Number: &o.Volume, SizeKiB: o.SizeKiB}); err != nil {
			return nil, err
		}
	}
	if _, err := replica.Add(tx, replica.Spec{Definition: d.Name, Node: p.Node, Pool: p.Name, Stack: stack,
		Props: map[string]string{model.KeyPool: p.Name}}); err != nil {
		return nil, err
	}
	added, _ := tx.Resources.Get(d.Name, p.Node)
	r := *added
	r.Volumes = slices.Clone(r.Volumes)
	for i := range r.Volumes {
		v := &r.Volumes[i]
		o := found[slices.IndexFunc(found, func(o link.Orphan) bool { return o.Volume == v.Number })]
		v.UUID, v.Created, v.TakeOver, v.Format = cmp.Or(o.UUID, v.UUID), true, o.UUID == "", false
	}
	tx.PutResource(&r)
	return []v1.ApiCallRc{
		apicall.Created(describe.ResourceName(d.Name, p.Node), r.UUID, "RscDfn", d.Name, "Node", p.Node),
	}, nil
}

func checkImport(w *model.World, p *model.Pool, resource string, found []link.Orphan) error {
	refusal := func(code v1.Code) *apierror.Error {
		return apierror.New(code, "Cannot import '%s' from %s.", resource, describe.PoolName(p.Node, p.Name))
	}
	_, isDefined := w.Definitions.Get(resource)
	switch {
	case !w.Online(p.Node):
		return refusal(v1.FailNotConnected).Because("the node is offline").Fix("See 'explain node %s'.", p.Node)
	case len(found) == 0:
		return refusal(v1.FailNotFoundVolume).Because("the pool has no orphan with that name").
			Fix("See 'orphan list'. Pools are scanned once a minute.")
	case isDefined:
		return refusal(v1.FailExistsResourceDefinition).
			Because("the cluster has a resource with that name, of which the orphan may be an outdated replica").
			Fix("Rename the device on the node, for example with lvrename, and import it under the new name.")
	case slices.ContainsFunc(found, func(o link.Orphan) bool { return o.Open }):
		return refusal(v1.FailInUse).Because("it is in use, possibly by DRBD or by an encryption layer").
			Fix("Stop its users, for example with 'drbdsetup down %s'. Pools are scanned once a minute.", resource)
	}
	return nil
}
