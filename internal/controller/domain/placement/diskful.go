package placement

import (
	"cmp"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// addDiskful puts a diskful replica where the placer wants it: a new one, or a disk
// for the diskless one that is there. with are all nodes of the placement.
func addDiskful(tx *model.Tx, d *model.Definition, c placer.Verdict, stack []v1.LayerType, from string, with ...string) ([]v1.ApiCallRc, error) {
	old, ok := tx.Resources.Get(d.Name, c.Node)
	if ok && old.Deleting == nil && old.Diskless != model.Diskful && model.HasLayer(old.Stack, v1.LayerTypeDrbd) {
		return GiveDisk(tx, d, old, replica.Disk{Pool: c.Name, By: replica.ByAutoPlacer, MigrateFrom: from})
	}
	props := map[string]string{replica.KeyPool: c.Name, replica.KeyDiskfulBy: replica.ByAutoPlacer}
	if from != "" {
		props[replica.KeyMigrateFrom] = from
	}
	return replica.Add(tx, replica.New{Definition: d.Name, Node: c.Node, Pool: c.Name, Stack: stack, Props: props,
		DRBD: drbdalloc.Request{With: with}})
}

// ByHand adds a replica on the node that a user has named, if there is room for it.
func ByHand(tx *model.Tx, d *model.Definition, nr replica.New) ([]v1.ApiCallRc, error) {
	if nr.Diskless == model.Diskful && nr.Pool == "" {
		nr.Otherwise = UnnamedPool(tx.World, d, nr.Node, nr.Stack)
	}
	if err := CheckSpace(tx.World, d, nr); err != nil {
		return nil, err
	}
	return replica.Add(tx, nr)
}

// GiveDisk orders a disk for a diskless replica, if there is room for it, and says so.
func GiveDisk(tx *model.Tx, d *model.Definition, r *model.Resource, disk replica.Disk) ([]v1.ApiCallRc, error) {
	if p, ok := tx.Pools.Get(r.Node, r.Props[model.KeyPool]); ok && p.Diskless() {
		// Clients name the pool of a diskless replica, too. It is none for a disk.
		named := *r
		named.Props = replica.WithProp(r.Props, model.KeyPool, "")
		r = &named
	}
	if disk.Pool == "" {
		// What may be left of its former disk stays where it is.
		disk.Otherwise = cmp.Or(formerPool(tx.World, r), UnnamedPool(tx.World, d, r.Node, r.Stack))
	}
	if r.Toggle == model.ToggleNone || r.Toggle == model.ToggleAddRequested {
		if err := CheckDisk(tx.World, d, r, disk); err != nil {
			return nil, err
		}
	}
	next, err := replica.BeginAdd(tx, d, r, disk)
	if err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "The " + describe.ResourceName(d.Name, r.Node) + " gets a disk.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Node": r.Node, "UUID": next.UUID}}}, nil
}

// formerPool is the pool with storage that a diskless replica still has a part in; empty
// for none.
func formerPool(w *model.World, r *model.Resource) string {
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok && !p.Diskless() {
			return p.Name
		}
	}
	return ""
}

// takeOut undoes what was placed when the rest could not be.
func takeOut(tx *model.Tx, definition string, placed []placer.Verdict) {
	for _, c := range placed {
		if was, ok := tx.Base().Resources.Get(definition, c.Node); ok {
			tx.PutResource(was)
			continue
		}
		tx.DeleteResource(definition, c.Node)
	}
}

// Instead finds the place for a replica that takes over from the one on a node, as if
// that one were gone already. Targets, if any, are the only nodes to use; others are
// never used.
func Instead(w *model.World, d *model.Definition, from string, targets, others []string) (placer.Verdict, error) {
	filter := v1.AutoSelectFilter{}
	if g, ok := w.Groups.Get(d.Group); ok {
		filter = g.Filter
	}
	stack := replica.Stack(w, d, nil)
	q, err := Query(w, &filter, stack)
	if err != nil {
		return placer.Verdict{}, err
	}
	q.Resource, q.Additional, q.PlaceCount, q.AllowMixing = d.Name, 1, 0, mixing.Allowed(w, d)
	q.MinIOSizeBytes = mixing.KeptBlock(w, d)
	if len(targets) > 0 {
		q.NodeNames = slices.DeleteFunc(slices.Clone(targets), func(n string) bool {
			return len(filter.NodeNameList) > 0 && !slices.ContainsFunc(filter.NodeNameList, func(l string) bool { return model.Key(l) == model.Key(n) })
		})
		if len(q.NodeNames) == 0 {
			q.NodeNames = targets
		}
	}
	if q.VolumeSizesKiB, err = volumeSizes(w, d, stack); err != nil {
		return placer.Verdict{}, err
	}
	q.Veto = occupied(w, d.Name)
	for _, n := range others {
		if got, ok := w.Nodes.Get(n); ok {
			n = got.Name
		}
		q.Veto[n] = "it was excluded with --do-not-target"
	}
	maps.Copy(q.Veto, adding(w, d.Name))
	deployed := Replicas(w, d.Name)
	for i := range deployed {
		if model.Key(deployed[i].Node) == model.Key(from) {
			deployed[i].Deleting, deployed[i].Leaving = true, !deployed[i].Diskless
		}
	}
	res, err := placer.Place(Nodes(w), Pools(w), deployed, q)
	if err != nil {
		return placer.Verdict{}, err
	}
	return res.Chosen[0], nil
}

// adding lists the nodes whose replica cannot be given a disk now: it gets one already,
// or nothing runs there.
func adding(w *model.World, definition string) map[string]string {
	out := map[string]string{}
	for _, r := range replica.Replicas(w, definition) {
		switch {
		case r.Toggle != model.ToggleNone:
			out[r.Node] = "its replica is changing between diskful and diskless"
		case r.Inactive:
			out[r.Node] = "its replica is inactive"
		}
	}
	return out
}

// AddInstead puts a diskful replica where Instead found a place; the replica on the
// node it takes over from goes once the new one is complete.
func AddInstead(tx *model.Tx, d *model.Definition, c placer.Verdict, from string) ([]v1.ApiCallRc, error) {
	return addDiskful(tx, d, c, replica.Stack(tx.World, d, nil), from)
}
