package restoring

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Request says which replicas are made from a snapshot.
type Request struct {
	Snapshot *model.SnapshotDefinition
	// To is the resource definition; it has no replicas yet.
	To *model.Definition
	// Nodes narrows it down to some of those that hold a part; empty is all that can.
	Nodes []string
	// Pools has new names for the storage pools of the snapshot.
	Pools map[string]string
	// Passphrases are new ones for encrypted volumes, in the order of the volumes.
	Passphrases []string
}

// Replicas makes replicas with the data of a snapshot on the nodes that hold it. Volume
// definitions are made where there are none.
func Replicas(tx *model.Tx, in Request) ([]v1.ApiCallRc, error) {
	s := in.Snapshot
	if err := checkEmpty(tx.World, in.To); err != nil {
		return nil, err
	}
	if err := checkUnreplicated(in); err != nil {
		return nil, err
	}
	keys, err := newKeys(tx, s, in.Passphrases)
	if err != nil {
		return nil, err
	}
	var out []v1.ApiCallRc
	if len(in.To.Volumes) == 0 {
		made, err := volumes(tx, s, in.To, keys)
		if err != nil {
			return nil, err
		}
		out = made
	}
	d, _ := tx.Definitions.Get(in.To.Name)
	if err := CheckVolumes(s, d); err != nil {
		return nil, err
	}
	if err := CheckRenamed(s, in.Pools); err != nil {
		return nil, err
	}
	parts, notes, err := Holders(tx.World, s, in.Nodes)
	if err != nil {
		return nil, err
	}
	for _, n := range parts {
		rcs, err := Replica(tx, in, n, Nodes(parts), keys, nil)
		if err != nil {
			return nil, err
		}
		out = append(out, rcs...)
	}
	if source, ok := tx.Definitions.Get(s.Definition); ok && model.Key(source.Group) != model.Key(d.Group) {
		for r := range tx.Resources.Under(d.Name) {
			for _, v := range r.Volumes {
				WarnGroup(tx, d, v.Pool, r.Stack)
			}
		}
	}
	return append(out, notes...), nil
}

// checkUnreplicated refuses to guess which disk of an unreplicated snapshot is meant. DRBD cannot join
// several of them: it would overwrite all but one.
func checkUnreplicated(in Request) error {
	nodes := replica.UnreplicatedSnapshot(in.Snapshot)
	ambiguous := len(in.Nodes) == 0 || len(in.Nodes) > 1 && replica.Replicated(in.To)
	if nodes == nil || !ambiguous {
		return nil
	}
	return replica.NodeRequired(in.Snapshot.Definition, nodes, "'snapshot resource restore … NODE' (one node)")
}

// Nodes are the nodes of some parts of a snapshot.
func Nodes(parts []model.SnapshotNode) []string {
	var out []string
	for _, n := range parts {
		out = append(out, n.Node)
	}
	return out
}

// Replica makes the replica of one node, with properties of its own. with are all nodes that get a
// replica from the snapshot in the same step.
func Replica(tx *model.Tx, in Request, n model.SnapshotNode, with []string, keys map[int]string, props map[string]string) ([]v1.ApiCallRc, error) {
	d, _ := tx.Definitions.Get(in.To.Name)
	stack, err := StackFor(in.Snapshot, d, n)
	if err != nil {
		return nil, err
	}
	nr := replica.New{Definition: d.Name, Node: n.Node, Stack: stack, Props: props, From: map[int]model.Volume{}}
	nr.DRBD = drbdalloc.Request{PeerSlots: n.PeerSlots, With: with}
	for _, dev := range n.Devices {
		vd, _ := d.Volume(dev.Number)
		pool, err := poolFor(tx.World, n.Node, dev.Pool, in.Pools)
		if err != nil {
			return nil, err
		}
		v := model.Volume{Pool: pool.Name, Key: dev.Key, FormerKey: dev.FormerKey, From: &model.Origin{
			Definition: in.Snapshot.Definition, Snapshot: in.Snapshot.Name, UUID: dev.UUID, Source: dev.Source,
			Same: same(in.Snapshot, vd, n, pool), MetaApart: slices.ContainsFunc(dev.Parts, func(p model.VolumePart) bool { return p.Suffix == capability.DRBDMeta })}}
		if k := keys[dev.Number]; k != "" {
			v.Key, v.FormerKey = k, dev.Key
		}
		nr.From[dev.Number] = v
	}
	return replica.Add(tx, nr)
}

// newKeys encrypts new passphrases for the volumes of a snapshot, by volume number.
func newKeys(tx *model.Tx, s *model.SnapshotDefinition, passphrases []string) (map[int]string, error) {
	if len(passphrases) == 0 {
		return nil, nil
	}
	bad := apierror.New(v1.FailInvalidCryptPassphrase, "The copy of resource '%s' cannot get new passphrases.", s.Definition).Ref("RscDfn", s.Definition)
	if len(passphrases) > len(s.Volumes) {
		return nil, bad.Because("field 'volume_passphrases' has %d, and there are %d volumes", len(passphrases), len(s.Volumes)).Fix("Give one for each volume, or none.")
	}
	for _, n := range s.Nodes {
		if !model.HasLayer(n.Stack, v1.LayerTypeLuks) {
			return nil, bad.Because("field 'volume_passphrases': the volumes on node '%s' are not encrypted", n.Node).Fix("Leave it out.")
		}
		if slices.ContainsFunc(n.Devices, func(d model.SnapshotDevice) bool { return d.FormerKey != "" }) {
			return nil, bad.Because("a change of passphrase was under way on node '%s'", n.Node).Fix("Repeat the command in a moment.")
		}
	}
	out := map[int]string{}
	for i, p := range passphrases {
		sealed, err := volumekey.Seal(tx, "volume_passphrases", p)
		if err != nil {
			return nil, err
		}
		out[s.Volumes[i].Number] = sealed
	}
	return out, nil
}

// same names the data of a copy where that on other nodes is known to be the same: DRBD had
// made it so, and all of it lies where it was.
func same(s *model.SnapshotDefinition, vd model.VolumeDefinition, n model.SnapshotNode, p *model.Pool) string {
	i := slices.IndexFunc(s.Volumes, func(v model.SnapshotVolume) bool { return v.Number == vd.Number })
	if i < 0 || !s.Same || s.Volumes[i].Resizing || s.Volumes[i].SizeKiB != vd.SizeKiB || !model.HasLayer(n.Stack, v1.LayerTypeDrbd) {
		return ""
	}
	return fmt.Sprintf("%s/%s/%d/%s", s.UUID, joined(n.Stack), n.PeerSlots, p.Kind)
}

// Holders are the nodes that get a replica. Of those that were not asked for by name some
// may be left out, which is told.
func Holders(w *model.World, s *model.SnapshotDefinition, nodes []string) ([]model.SnapshotNode, []v1.ApiCallRc, error) {
	var out []model.SnapshotNode
	for _, name := range nodes {
		n, ok := s.On(name)
		if !ok {
			return nil, nil, apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' is not on node '%s'.", s.Name, s.Definition, name).
				Because("a copy is made where the data is, and that is on %s", strings.Join(names(s), ", ")).
				Fix("Restore it there; then add node '%s' with 'resource create'.", name).Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name).Ref("Node", name)
		}
		if f := unusable(w, s, n); f != nil {
			return nil, nil, f
		}
		if !slices.ContainsFunc(out, func(o model.SnapshotNode) bool { return o.Node == n.Node }) {
			out = append(out, n)
		}
	}
	if len(nodes) > 0 {
		return out, nil, nil
	}
	var notes []v1.ApiCallRc
	var first *apierror.Fault
	for _, n := range s.Nodes {
		f := unusable(w, s, n)
		if f == nil {
			out = append(out, n)
			continue
		}
		first = cmp.Or(first, f)
		rc := f.RC()
		rc.RetCode = rc.RetCode&^v1.MaskBitsType | v1.MaskWarn
		rc.Message = "The snapshot is restored without node '" + n.Node + "'. " + rc.Message
		notes = append(notes, rc)
	}
	if len(out) == 0 && first != nil {
		return nil, nil, first
	}
	return out, notes, nil
}

func names(s *model.SnapshotDefinition) []string {
	var out []string
	for _, n := range s.Nodes {
		out = append(out, "'"+n.Node+"'")
	}
	return out
}

// unusable says why no replica can be made from a node's part of a snapshot; nil where it can.
func unusable(w *model.World, s *model.SnapshotDefinition, n model.SnapshotNode) *apierror.Fault {
	bad := func(code v1.Code, why, fix string) *apierror.Fault {
		return apierror.New(code, "Snapshot '%s' of resource '%s' cannot be restored on node '%s'.", s.Name, s.Definition, n.Node).
			Because("%s", why).Fix("%s", fix).Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name).Ref("Node", n.Node)
	}
	node, known := w.Nodes.Get(n.Node)
	switch {
	case n.Deleting != nil:
		return bad(v1.FailNotFoundSnapshot, "it is being deleted there", "Choose another node, or another snapshot.")
	case n.Created == nil || s.Group != "":
		return bad(v1.FailNotFoundSnapshot, "it has not been taken there yet", "Wait until 'snapshot list' shows it as Successful.")
	case w.SnapshotLost(s, n):
		return bad(v1.FailNotFoundSnapshot, "its storage has vanished there", "Bring the storage back, or choose another node, or another snapshot.")
	case len(n.Stack) == 0:
		return bad(v1.FailInvalidLayerStack, "it was taken by an earlier version, which did not note the layers of its volumes", "Take a new snapshot.")
	case !known || node.Evacuating || node.Evicted || node.Deleting != nil:
		return bad(v1.FailEvacuating, "the node is to be empty, or has been given up", "Choose another node, or take this one back with 'node restore'.")
	case !w.Online(n.Node):
		return bad(v1.FailNotConnected, "the node is not online: "+describe.WhyOffline(w, n.Node), "Bring its satellite back, or choose another node.")
	}
	return nil
}

// StackFor is the layer stack of a copy. DRBD may come or go, as it leaves the data where it
// is; whether the data is encrypted lies in the data.
func StackFor(s *model.SnapshotDefinition, d *model.Definition, n model.SnapshotNode) ([]v1.LayerType, error) {
	if len(d.Stack) == 0 {
		return n.Stack, nil
	}
	plain := func(stack []v1.LayerType) []v1.LayerType {
		return slices.DeleteFunc(slices.Clone(stack), func(l v1.LayerType) bool { return l == v1.LayerTypeDrbd })
	}
	if !slices.Equal(plain(d.Stack), plain(n.Stack)) {
		return nil, apierror.New(v1.FailInvalidLayerStack, "Snapshot '%s' cannot be restored into resource '%s'.", s.Name, d.Name).
			Because("the resource definition has the layers %s, and the data of the snapshot was written with %s", joined(d.Stack), joined(n.Stack)).
			Fix("Create the resource definition without a layer list, or with --layer-list %s.", joined(n.Stack)).Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
	}
	return d.Stack, nil
}

// CheckRenamed refuses new names for storage pools that the snapshot is not in.
func CheckRenamed(s *model.SnapshotDefinition, pools map[string]string) error {
	for _, old := range slices.Sorted(maps.Keys(pools)) {
		if !slices.ContainsFunc(s.Nodes, func(n model.SnapshotNode) bool {
			return slices.ContainsFunc(n.Devices, func(d model.SnapshotDevice) bool { return model.Key(d.Pool) == model.Key(old) })
		}) {
			return apierror.New(v1.FailInvalidStoragePoolName, "Storage pool '%s' cannot be renamed.", old).
				Because("field 'stor_pool_rename': snapshot '%s' of resource '%s' is in no storage pool of that name", s.Name, s.Definition).
				Fix("Leave it out, or name a storage pool of the snapshot as the old one.").Ref("StorPoolDfn", old)
		}
	}
	return nil
}

// poolFor is the storage pool of a copy, which shares its blocks with the snapshot.
func poolFor(w *model.World, node, old string, renamed map[string]string) (*model.Pool, error) {
	name := old
	for from, to := range renamed {
		if model.Key(from) == model.Key(old) {
			name = to
		}
	}
	p, ok := w.Pools.Get(node, name)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundStoragePool, describe.PoolName(node, name), "Node", node, "StorPoolDfn", name)
	}
	source, ok := w.Pools.Get(node, old)
	if !ok || family(p) != family(source) {
		return nil, apierror.New(v1.FailInvalidStoragePoolName, "The snapshot cannot be restored into storage pool '%s' on node '%s'.", p.Name, node).
			Because("a copy shares its blocks with the snapshot, which is in storage pool '%s' on other storage", old).
			Fix("Restore it without a new name for the pool. Then add a replica in '%s' on another node, or move it there with 'resource toggle-disk'.", p.Name).
			Ref("Node", node).Ref("StorPoolDfn", p.Name)
	}
	return p, nil
}

// family names the storage that a pool lies on, whether its volumes are thin or not.
func family(p *model.Pool) string {
	return strings.TrimSuffix(string(p.Kind), "_THIN") + " " + p.Props[model.KeyPoolBacking]
}
