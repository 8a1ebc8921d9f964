package restoring

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Request describes the replicas to be created from a snapshot.
type Request struct {
	Snapshot *model.SnapshotDefinition
	// To is the target resource definition. It must not have replicas yet.
	To *model.Definition
	// Nodes lists the nodes of the replicas. Empty means all usable nodes of the snapshot.
	Nodes []string
	// Pools maps the snapshot's storage pools to new names.
	Pools map[string]string
	// Keys holds new encrypted passphrases by volume number; see NewKeys.
	Keys map[int]string
	// SizesKiB holds larger sizes by volume number. It applies if To has no volume definitions.
	SizesKiB map[int]int64
	// Pool, if not empty, is the storage pool of all volumes.
	Pool string
	// MayCopy allows other nodes, pools and layers than the snapshot's, for which the data is copied. The
	// caller must then run an operation that calls AdvanceCopy.
	MayCopy bool
	// copies is set if the data is copied.
	copies bool
}

// poolName returns the name of the storage pool into which a device is restored.
func (in Request) poolName(dev model.SnapshotDevice) string {
	for from, to := range in.Pools {
		if model.Key(from) == model.Key(dev.Pool) {
			return to
		}
	}
	return cmp.Or(in.Pool, dev.Pool)
}

// CreateReplicas creates replicas with the data of a snapshot. It also creates the volume definitions if
// there are none.
func CreateReplicas(tx *model.Tx, in Request) ([]v1.ApiCallRc, error) {
	s := in.Snapshot
	if err := checkEmpty(tx.World, in.To); err != nil {
		return nil, err
	}
	if err := checkUnreplicated(in); err != nil {
		return nil, err
	}
	var out []v1.ApiCallRc
	if len(in.To.Volumes) == 0 {
		created, err := createVolumeDefinitions(tx, in)
		if err != nil {
			return nil, err
		}
		out = created
	}
	d, _ := tx.Definitions.Get(in.To.Name)
	if err := CheckVolumes(s, d); err != nil {
		return nil, err
	}
	if err := CheckPoolRenames(s, in.Pools); err != nil {
		return nil, err
	}
	targets, notes, err := destinations(tx, in)
	if err != nil {
		return nil, err
	}
	var parts []model.SnapshotNode
	var nodes []string
	for _, to := range targets {
		parts, nodes = append(parts, to.from), append(nodes, to.node)
		if in.MayCopy && (to.node != to.from.Node || needsCopy(tx.World, in, to.from)) {
			in.copies = true
		}
	}
	if err := reserveCopiedSizes(tx, in, parts); err != nil {
		return nil, err
	}
	for _, to := range targets {
		rcs, err := createReplica(tx, in, to, nodes, nil)
		if err != nil {
			return nil, err
		}
		out = append(out, rcs...)
	}
	requestBalancing(tx, in)
	if source, ok := tx.Definitions.Get(s.Definition); ok && model.Key(source.Group) != model.Key(d.Group) {
		for r := range tx.Resources.Under(d.Name) {
			for _, v := range r.Volumes {
				WarnGroupMismatch(tx, d, v.Pool, r.Stack)
			}
		}
	}
	if in.copies {
		warnTooFewReplicas(tx, in, len(nodes))
		notes = append(notes, copyNotes(d, parts)...)
	}
	return append(out, notes...), nil
}

// checkUnreplicated refuses to guess which disk of an unreplicated snapshot is meant. DRBD cannot combine
// several such disks, because it would overwrite all but one.
func checkUnreplicated(in Request) error {
	nodes := replica.UnreplicatedSnapshotNodes(in.Snapshot)
	ambiguous := len(in.Nodes) == 0 || (len(in.Nodes) > 1 && replica.IsReplicated(in.To))
	if nodes == nil || !ambiguous {
		return nil
	}
	return replica.NodeRequiredError(in.Snapshot.Definition, nodes, "'snapshot resource restore … NODE' (one node)")
}

// NodeNames returns the node names of the given snapshot parts. A part is the snapshot on one node.
func NodeNames(parts []model.SnapshotNode) []string {
	var out []string
	for _, n := range parts {
		out = append(out, n.Node)
	}
	return out
}

// CreateReplica creates the replica on one node, with the given properties. addedNodes lists all nodes that
// get a replica from the snapshot in the same transaction.
func CreateReplica(
	tx *model.Tx, in Request, n model.SnapshotNode, addedNodes []string, props map[string]string,
) ([]v1.ApiCallRc, error) {
	return createReplica(tx, in, destination{node: n.Node, from: n}, addedNodes, props)
}

func createReplica(
	tx *model.Tx, in Request, to destination, addedNodes []string, props map[string]string,
) ([]v1.ApiCallRc, error) {
	n := to.from
	in.Pool = cmp.Or(to.pool, in.Pool)
	d, _ := tx.Definitions.Get(in.To.Name)
	for _, v := range in.Snapshot.Volumes {
		d = drbdalloc.SetBitmapBlock(tx, d, v.Number, v.BitmapBlockKiB)
	}
	stack, err := StackFor(in.Snapshot, in.To, n) // d may have the layers of the first new replica
	if err != nil && !in.copies {
		return nil, err
	}
	if err != nil {
		stack = in.To.Stack
	}
	spec := replica.Spec{Definition: d.Name, Node: to.node, Stack: stack, Props: props,
		Restored: map[int]model.Volume{}}
	spec.DRBD = drbdalloc.Request{PeerSlots: n.PeerSlots, AddedNodes: addedNodes}
	for _, dev := range n.Devices {
		vd, _ := d.Volume(dev.Number)
		pool, err := poolFor(tx.World, in, to.node, dev)
		if err != nil {
			return nil, err
		}
		v := model.Volume{
			Pool:      pool.Name,
			Key:       dev.Key,
			FormerKey: dev.FormerKey,
			From: &model.Origin{
				Definition:       in.Snapshot.Definition,
				Snapshot:         in.Snapshot.Name,
				UUID:             dev.UUID,
				Source:           dev.Source,
				DataID:           dataID(in.Snapshot, vd, n, pool),
				ExternalMetadata: drbdalloc.HadExternalMetadata(dev),
				OldMetadata:      oldMetadata(in.Snapshot, vd, n, dev),
			},
		}
		current, err := CurrentKey(in.Snapshot, d, dev)
		if err != nil {
			return nil, err
		}
		if k := cmp.Or(in.Keys[dev.Number], current); k != "" {
			v.Key, v.FormerKey = k, dev.Key
		}
		if in.copies {
			if err := copyFor(tx.World, in, to, dev, stack, &v); err != nil {
				return nil, err
			}
		}
		spec.Restored[dev.Number] = v
	}
	if in.copies {
		if err := checkSpace(tx.World, d, spec); err != nil {
			return nil, err
		}
	}
	rcs, err := replica.Add(tx, spec)
	if err != nil {
		return nil, err
	}
	snapshotting.RecordCopy(tx, d.Name, in.Snapshot, n)
	if n.Suspicion != "" {
		rcs = append(rcs, snapshotting.SuspectWarning(in.Snapshot, n.Node))
		snapshotting.MarkDataSuspect(tx, d.Name, "it was restored or cloned from a suspect snapshot or backup")
	}
	return rcs, reserveSharedSizes(tx, in, to)
}

// CurrentKey returns the encrypted passphrase of the volume of d into which a snapshot device is restored, or "" if
// the device can keep its passphrase. The snapshot contains the LUKS header, and so a passphrase that may have been
// replaced since. It fails if the passphrase of that header is unknown.
func CurrentKey(s *model.SnapshotDefinition, d *model.Definition, dev model.SnapshotDevice) (string, error) {
	vd, _ := d.Volume(dev.Number)
	key := vd.Props[volumekey.PropPassphrase]
	isUnchanged := slices.ContainsFunc(s.Volumes, func(v model.SnapshotVolume) bool {
		return v.Number == dev.Number && v.Props[volumekey.PropPassphrase] == key
	})
	if key == "" || dev.Key == "" || isUnchanged {
		return "", nil
	}
	if dev.FormerKey != "" {
		return "", apierror.New(v1.FailInvalidCryptPassphrase,
			"Volume %d of resource '%s' cannot keep its passphrase.", dev.Number, d.Name).
			Because("snapshot '%s' was taken during an earlier change of the passphrase", s.Name).
			Fix("Restore the snapshot into a new resource, and change the passphrase there.")
	}
	return key, nil
}

// NewKeys encrypts new passphrases for the volumes of a snapshot and returns them by volume number.
// stack is the layer stack of the new resource, or empty if it is that of the snapshot.
func NewKeys(
	tx *model.Tx, s *model.SnapshotDefinition, stack []v1.LayerType, passphrases []string,
) (map[int]string, error) {
	if len(passphrases) == 0 {
		return nil, nil
	}
	invalid := apierror.New(v1.FailInvalidCryptPassphrase, "Cannot set new passphrases for the copy of resource '%s'.",
		s.Definition).Ref("RscDfn", s.Definition)
	if len(passphrases) > len(s.Volumes) {
		return nil, invalid.Because("field 'volume_passphrases' has %d entries, but there are %d volumes",
			len(passphrases), len(s.Volumes)).Fix("Specify one passphrase for each volume, or none.")
	}
	for _, n := range s.Nodes {
		if len(stack) == 0 {
			stack = n.Stack
		}
		if !model.HasLayer(stack, v1.LayerTypeLuks) {
			return nil, invalid.Because("field 'volume_passphrases': the volumes on node '%s' are not encrypted",
				n.Node).Fix("Omit the field, or use a layer list with luks.")
		}
		if slices.ContainsFunc(n.Devices, func(d model.SnapshotDevice) bool { return d.FormerKey != "" }) {
			return nil, invalid.Because("a passphrase change was in progress on node '%s'", n.Node).
				Fix("Repeat the command in a moment.")
		}
	}
	out := map[int]string{}
	for i, p := range passphrases {
		encrypted, err := volumekey.EncryptPassphrase(tx, "volume_passphrases", p)
		if err != nil {
			return nil, err
		}
		out[s.Volumes[i].Number] = encrypted
	}
	return out, nil
}

// dataID returns an identifier that is equal for restored volumes whose data is known to be identical: DRBD
// had the snapshot's replicas in sync, and the layout of the data is unchanged. Otherwise it returns "".
func dataID(s *model.SnapshotDefinition, vd model.VolumeDefinition, n model.SnapshotNode, p *model.Pool) string {
	i := slices.IndexFunc(s.Volumes, func(v model.SnapshotVolume) bool { return v.Number == vd.Number })
	if i < 0 || !s.ReplicasIdentical || !model.HasLayer(n.Stack, v1.LayerTypeDrbd) {
		return ""
	}
	if n.Suspicion != "" || s.Volumes[i].Resizing || s.Volumes[i].SizeKiB != vd.SizeKiB {
		return ""
	}
	return fmt.Sprintf("%s/%s/%d/%s", s.UUID, formatStack(n.Stack), n.PeerSlots, p.Kind)
}

// UsableParts returns the snapshot parts from which replicas are created. If no nodes are specified, it skips
// unusable parts and returns a warning for each.
func UsableParts(
	w *model.World, s *model.SnapshotDefinition, nodes []string,
) ([]model.SnapshotNode, []v1.ApiCallRc, error) {
	var out []model.SnapshotNode
	for _, name := range nodes {
		n, ok := s.OnNode(name)
		if !ok {
			return nil, nil, apierror.New(v1.FailNotFoundSnapshot,
				"Snapshot '%s' of resource '%s' is not on node '%s'.", s.Name, s.Definition, name).
				Because("this snapshot can be restored only where its data is, which is on %s",
					strings.Join(quotedNodes(s), ", ")).
				Fix("Restore it there, then clone the result with --target-nodes %s.",
					name).Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name).Ref("Node", name)
		}
		if f := checkUsable(w, s, n, false); f != nil {
			return nil, nil, f
		}
		if !slices.ContainsFunc(out, func(o model.SnapshotNode) bool { return o.Node == n.Node }) {
			out = append(out, n)
		}
	}
	if len(nodes) > 0 {
		return out, nil, nil
	}
	return allUsableParts(w, s, false)
}

// allUsableParts returns the usable parts of a snapshot, and a warning for each of the others.
func allUsableParts(
	w *model.World, s *model.SnapshotDefinition, isSource bool,
) (out []model.SnapshotNode, notes []v1.ApiCallRc, _ error) {
	var first *apierror.Error
	for _, n := range s.Nodes {
		f := checkUsable(w, s, n, isSource)
		if f == nil && snapshotting.IsAvoided(w, s, n) {
			f = apierror.New(v1.FailSnapshotNotUpToDate, "Snapshot '%s' may contain damaged blocks there.", s.Name).
				Because("it was taken of a replica that may have had wrong data").
				Fix("Check the number of replicas with 'resource list'; a new one gets the intact data.")
		}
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

func quotedNodes(s *model.SnapshotDefinition) []string {
	var out []string
	for _, n := range s.Nodes {
		out = append(out, "'"+n.Node+"'")
	}
	return out
}

// checkUsable returns the reason why no replica can be created from a node's part of a snapshot, or nil.
// isSource is set if the replica is on another node.
func checkUsable(w *model.World, s *model.SnapshotDefinition, n model.SnapshotNode, isSource bool) *apierror.Error {
	reject := func(code v1.Code, cause, fix string) *apierror.Error {
		return apierror.New(code, "Snapshot '%s' of resource '%s' cannot be restored on node '%s'.",
			s.Name, s.Definition, n.Node).
			Because("%s", cause).Fix("%s", fix).Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name).Ref("Node", n.Node)
	}
	isOnlyRead := isSource && isEvacuating(w, n.Node)
	switch {
	case n.Deleting != nil:
		return reject(v1.FailNotFoundSnapshot, "it is being deleted there", "Choose another snapshot.")
	case n.Created == nil || s.Group != "":
		return reject(v1.FailNotFoundSnapshot, "it has not been taken there yet",
			"Wait until 'snapshot list' shows it as Successful.")
	case w.SnapshotLost(s, n):
		return reject(v1.FailNotFoundSnapshot, "its storage is missing there",
			"Restore the storage, or choose another snapshot.")
	case len(n.Stack) == 0:
		return reject(v1.FailInvalidLayerStack,
			"it was taken by an earlier version, which did not record the layers of its volumes",
			"Take a new snapshot.")
	case replica.IsNodeVacating(w, n.Node) && !isOnlyRead:
		return reject(v1.FailEvacuating, "the node is being evacuated or deleted, or has been evicted",
			"Restore it on another node, or return this node to service with 'node restore'.")
	case !w.Online(n.Node):
		return reject(v1.FailNotConnected, "the node is not online: "+describe.OfflineReason(w, n.Node),
			"Bring its satellite back online.")
	}
	return nil
}

// isEvacuating reports whether a node is being emptied, but may still be read.
func isEvacuating(w *model.World, node string) bool {
	n, ok := w.Nodes.Get(node)
	return ok && n.Evacuating && !n.Evicted && n.Deleting == nil
}

// StackFor returns the layer stack of a replica that shares the blocks of a snapshot. All layers except DRBD
// must match, because they determine the format of the data, for example its encryption.
func StackFor(s *model.SnapshotDefinition, d *model.Definition, n model.SnapshotNode) ([]v1.LayerType, error) {
	// A replica can have other layers than its definition, and keeps them when it returns to its own snapshot.
	hasLayersOfDefinition := func(o model.SnapshotNode) bool {
		return slices.Equal(o.Stack, d.Stack) || slices.Equal(o.CachedStack, d.Stack)
	}
	isOwn := model.Key(s.Definition) == model.Key(d.Name) && slices.ContainsFunc(s.Nodes, hasLayersOfDefinition)
	if isOwn && n.CachedStack != nil {
		return n.CachedStack, nil // with new, empty caches
	}
	if len(d.Stack) == 0 || isOwn {
		return n.Stack, nil
	}
	if !slices.Equal(withoutDRBD(d.Stack), withoutDRBD(n.Stack)) {
		return nil, apierror.New(v1.FailInvalidLayerStack, "Snapshot '%s' cannot be restored into resource '%s'.",
			s.Name, d.Name).
			Because("the resource definition has the layers %s, but the snapshot's data was written with %s",
				formatStack(d.Stack), formatStack(n.Stack)).
			Fix("Create the resource definition without a layer list, or with --layer-list %s.",
				formatStack(n.Stack)).Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
	}
	return d.Stack, nil
}

// CheckPoolRenames rejects renames of storage pools that the snapshot does not use.
func CheckPoolRenames(s *model.SnapshotDefinition, pools map[string]string) error {
	for _, old := range slices.Sorted(maps.Keys(pools)) {
		if !slices.ContainsFunc(s.Nodes, func(n model.SnapshotNode) bool {
			return slices.ContainsFunc(n.Devices, func(d model.SnapshotDevice) bool {
				return model.Key(d.Pool) == model.Key(old)
			})
		}) {
			return apierror.New(v1.FailInvalidStoragePoolName, "Storage pool '%s' cannot be renamed.", old).
				Because("field 'stor_pool_rename': snapshot '%s' of resource '%s' does not use a storage pool with "+
					"that name", s.Name, s.Definition).
				Fix("Omit the field, or specify one of the snapshot's storage pools as the old name.").
				Ref("StorPoolDfn", old)
		}
	}
	return nil
}

// poolFor returns the storage pool of a restored volume.
func poolFor(w *model.World, in Request, node string, dev model.SnapshotDevice) (*model.Pool, error) {
	old, name := dev.Pool, in.poolName(dev)
	p, ok := w.Pools.Get(node, name)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundStoragePool, describe.PoolName(node, name), "Node", node,
			"StorPoolDfn", name)
	}
	source, ok := w.Pools.Get(node, old)
	if !in.copies && (!ok || backingStorage(p) != backingStorage(source)) {
		return nil, apierror.New(v1.FailInvalidStoragePoolName,
			"The snapshot cannot be restored into storage pool '%s' on node '%s'.", p.Name, node).
			Because("a restored volume shares its blocks with the snapshot, "+
				"which is in storage pool '%s' on different storage", old).
			Fix("Use 'snapshot resource restore', which copies the data.").
			Ref("Node", node).Ref("StorPoolDfn", p.Name)
	}
	return p, nil
}

// backingStorage identifies the storage that backs a pool, regardless of thin or thick provisioning.
func backingStorage(p *model.Pool) string {
	return strings.TrimSuffix(string(p.Kind), "_THIN") + " " + p.Props[model.KeyPoolBacking]
}
