package backup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// restore defines a resource with the snapshot of a backup, and has a node fetch it.
func restore(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.BackupRestore)
	rem, err := bucket(tx.World, r)
	if err != nil {
		return nil, err
	}
	b, err := chosenToRestore(r, in.LastBackup, in.SrcRscName, in.SrcSnapName)
	if err != nil {
		return nil, err
	}
	if why := r.Catalogue.RestoreProblem(b); why != "" {
		return nil, broken(rem.Name, b, why)
	}
	if err := checkRenamed(b, in.StorPoolMap); err != nil {
		return nil, err
	}
	out, err := fetch(tx, in, b, &model.Transfer{ID: tx.NewUUID(), Remote: rem.Name})
	if err != nil {
		return nil, err
	}
	if in.LastBackup == "" && slices.ContainsFunc(r.Catalogue.ForResource(b.Resource, ""), func(o *backupmanifest.Backup) bool { return o.Manifest.Cluster != b.Manifest.Cluster }) {
		out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "The newest backup is of cluster '" + b.Manifest.Cluster + "'.",
			Cause: "Several clusters back up a resource '" + b.Resource + "' to this bucket.", Correction: "To restore a backup of a different cluster, choose it with --id."})
	}
	return out, nil
}

// fetch defines a resource with the snapshot of a backup, and has a node fetch it. t says where
// from.
func fetch(tx *model.Tx, in *v1.BackupRestore, b *backupmanifest.Backup, t *model.Transfer) ([]v1.ApiCallRc, error) {
	node, err := onlineNode(tx.World, in.NodeName)
	if err != nil {
		return nil, err
	}
	d, made, err := destination(tx, in, b)
	if err != nil {
		return nil, err
	}
	s := &model.SnapshotDefinition{Definition: d.Name, Name: localName(b), UUID: tx.NewUUID()}
	if at := b.Manifest.DataTime(); at > 0 && at < tx.Now.UnixMilli() {
		s.Taken = new(time.UnixMilli(at).UTC())
	}
	if source, ok := tx.Snapshots.Get(d.Name, s.Name); ok && t.From != nil && source.UUID == b.Manifest.SnapshotUUID {
		s.Name = snapshotting.FreeName(tx.World, d.Name, s.Name+"-shipped") // to a node of the same resource
	}
	if t.Replace = in.ForceRestore && !in.DownloadOnly && len(d.Volumes) > 0; t.Replace {
		s.Name = snapshotting.FreeName(tx.World, d.Name, s.Name) // the snapshot that the backup was made of may still be there
	}
	if _, taken := tx.Snapshots.Get(d.Name, s.Name); taken {
		return nil, apicall.Exists(v1.FailExistsSnapshotDefinition, describe.SnapshotName(d.Name, s.Name)).
			Fix("Restore into another resource, or delete that snapshot.").Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
	}
	if err := contents(tx, s, b, node, in); err != nil {
		return nil, err
	}
	if t.Replace {
		if err := replaceable(tx, d, s); err != nil {
			return nil, err
		}
	}
	warnGroup(tx, d, s.Nodes[0], in.DstRscGrp)
	snapshotting.AddIncoming(tx, s)
	t.Kind, t.Definition, t.Snapshot, t.SnapshotUUID, t.OwnsSnapshot = model.TransferRestore, d.Name, s.Name, s.UUID, true
	t.Backup, t.Node, t.DownloadOnly, t.Phase, t.Requested, t.Started = b.ID(), node.Name, in.DownloadOnly, model.TransferRunning, tx.Now, &tx.Now
	if made {
		t.CreatedDefinition = d.UUID
	}
	tx.PutTransfer(t)
	out := []v1.ApiCallRc{{RetCode: v1.Created, Message: fmt.Sprintf("Restoring backup '%s' into resource '%s' on node '%s' began.", b.ID(), d.Name, node.Name),
		Details: "See 'resource list -r " + d.Name + "'; 'backup list " + t.Remote + "' shows how far it is, and why if it fails.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Snapshot": s.Name, "Remote": t.Remote, "Node": node.Name}}}
	if t.Replace {
		out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "The data of resource '" + d.Name + "' is replaced once the backup has arrived, unless the resource is in use then.",
			Correction: "Until then 'backup abort " + t.Remote + " " + d.Name + "' leaves it as it is."})
	}
	if in.DownloadOnly {
		out = append(out, v1.ApiCallRc{RetCode: v1.WarnBackupDownloadOnlyOnly, Message: "Only the snapshot is fetched; no resource is made of it.",
			Correction: "Use 'snapshot resource restore' when it is there."})
	}
	return out, nil
}

// warnGroup warns if a restore cannot follow the resource group that the request names.
func warnGroup(tx *model.Tx, d *model.Definition, n model.SnapshotNode, group string) {
	if group == "" {
		return
	}
	if model.Key(group) != model.Key(d.Group) {
		tx.Note(routes.NoEffect("dst_rsc_grp", "resource '"+d.Name+"' exists and stays in resource group '"+d.Group+"'",
			"Move it with 'resource-definition modify "+d.Name+" --resource-group "+group+"'."))
		return
	}
	for _, dev := range n.Devices {
		restoring.WarnGroupMismatch(tx, d, dev.Pool, n.Stack)
	}
}

func onlineNode(w *model.World, n string) (*model.Node, error) {
	node, ok := w.Nodes.Get(n)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n)
	}
	if !w.Online(node.Name) {
		return nil, apierror.New(v1.FailNotConnected, "Nothing can be restored on node '%s'.", node.Name).Because("it is not online: %s", describe.OfflineReason(w, node.Name)).
			Fix("Bring its satellite back, or choose another node.").Ref("Node", node.Name)
	}
	return node, nil
}

// destination is the resource definition that a backup goes into: a new or empty definition, a
// definition that takes its snapshot only, or a definition whose data is to be replaced.
func destination(tx *model.Tx, in *v1.BackupRestore, b *backupmanifest.Backup) (d *model.Definition, made bool, err error) {
	if old, ok := tx.Definitions.Get(in.TargetRscName); ok && old.Deleting == nil {
		if in.DownloadOnly || in.ForceRestore || len(old.Volumes) == 0 && len(slices.Collect(tx.Resources.Under(old.Name))) == 0 {
			return old, false, nil
		}
		return nil, false, apierror.New(v1.FailExistsResourceDefinition, "Resource definition '%s' already exists.", old.Name).
			Because("a backup is restored into a resource of its own, so that nothing is overwritten").
			Fix("Use another name; or replace its data with --force-restore.").Ref("RscDfn", old.Name)
	}
	props := b.Manifest.Definition.Props
	if len(props) == 0 {
		props = b.Manifest.Definition.LegacyProps
	}
	nd := definition.Spec{Name: in.TargetRscName, Group: in.DstRscGrp, Props: fitting(prop.ResourceDefinition, props), Stack: b.Manifest.Stack()}
	d, _, err = definition.Create(tx, nd)
	return d, true, err
}

// contents describes the volumes of the snapshot, and where the node keeps them.
func contents(tx *model.Tx, s *model.SnapshotDefinition, b *backupmanifest.Backup, node *model.Node, in *v1.BackupRestore) error {
	if err := plausible(b); err != nil {
		return err
	}
	n := model.SnapshotNode{Node: node.Name, UUID: tx.NewUUID(), Stack: b.Manifest.Stack(), Incoming: true}
	if l := b.Manifest.Find(v1.LayerTypeDrbd); l != nil {
		n.PeerSlots = l.PeerSlots
	}
	keys, err := newKeyring(tx, &b.Manifest, in.Passphrase)
	if err != nil {
		return err
	}
	need := map[string]int64{}
	for _, nr := range b.Numbers() {
		vd := b.Manifest.Definition.Volumes[volumeOf(nr)]
		storage, _ := b.Manifest.Storage(nr)
		pool, err := target(tx.World, node.Name, storage.Pool.Name, in.StorPoolMap)
		if err != nil {
			return err
		}
		need[pool.Name] += storage.SnapshotAllocated
		props := vd.Props
		if len(props) == 0 {
			props = vd.LegacyProps
		}
		s.Volumes = append(s.Volumes, model.SnapshotVolume{Number: nr, UUID: tx.NewUUID(), SizeKiB: vd.SizeKiB, Gross: vd.Flags&backupmanifest.FlagGross != 0,
			Encrypted: vd.Flags&backupmanifest.FlagEncrypted != 0, Props: fitting(prop.VolumeDefinition, props)})
		dev := model.SnapshotDevice{Number: nr, UUID: tx.NewUUID(), Pool: pool.Name}
		if b.Manifest.Holdfast != nil {
			dev.Source = b.Manifest.Holdfast.Sources[volumeOf(nr)]
		}
		if dev.Key, err = keys.own(tx, b.Manifest.Password(nr)); err != nil {
			return err
		}
		n.Devices = append(n.Devices, dev)
	}
	s.Nodes = []model.SnapshotNode{n}
	return enough(tx.World, node.Name, need)
}

// enough refuses what does not fit into the pools.
func enough(w *model.World, node string, need map[string]int64) error {
	for _, pool := range slices.Sorted(maps.Keys(need)) {
		if st, ok := w.PoolStatus.Get(node, pool); ok && st.FreeKiB < need[pool] {
			return apierror.New(v1.FailNotEnoughFreeSpace, "Storage pool '%s' on node '%s' is too small for the backup.", pool, node).
				Because("%d KiB are free, and %d KiB are needed", st.FreeKiB, need[pool]).Fix("Choose another pool with --storpool-rename, or another node.").Ref("Node", node).Ref("StorPoolDfn", pool)
		}
	}
	return nil
}

// checkRenamed refuses new names for storage pools that the backup was not made from.
func checkRenamed(b *backupmanifest.Backup, renamed map[string]string) error {
	pools := map[string]string{}
	for _, nr := range b.Numbers() {
		if v, ok := b.Manifest.Storage(nr); ok && v.Pool != nil {
			pools[model.Key(v.Pool.Name)] = v.Pool.Name
		}
	}
	for _, old := range slices.Sorted(maps.Keys(renamed)) {
		if _, used := pools[model.Key(old)]; used || old == "*" {
			continue
		}
		return apierror.New(v1.FailInvalidStoragePoolName, "Storage pool '%s' cannot be renamed.", old).
			Because("field 'stor_pool_map': backup '%s' has no volume from a storage pool of that name", b.ID()).
			Fix("Omit it, or use one of these as the old name: %s.",
				strings.Join(slices.Sorted(maps.Values(pools)), ", ")).Ref("StorPoolDfn", old)
	}
	return nil
}

// poolMap combines renamed storage pools with the target pool for all other pools, which may be empty.
func poolMap(renamed map[string]string, others string) map[string]string {
	if others == "" {
		return renamed
	}
	out := map[string]string{"*": others}
	maps.Copy(out, renamed)
	return out
}

// target is the pool of a node for volumes that were in a pool of some name.
func target(w *model.World, node, origin string, renamed map[string]string) (*model.Pool, error) {
	name := origin
	if all := renamed["*"]; all != "" {
		name = all
	}
	for from, to := range renamed {
		if model.Key(from) == model.Key(origin) {
			name = to
		}
	}
	p, ok := w.Pools.Get(node, name)
	if ok && capability.Of(p.Kind).Has(capability.Shippable) {
		return p, nil
	}
	why := "it does not exist there"
	if ok {
		why = "its kind is " + string(p.Kind)
	}
	return nil, apierror.New(v1.FailNotFoundStoragePool, "The backup cannot be restored into storage pool '%s' on node '%s'.", name, node).Because("%s", why).
		Fix("Choose a pool of kind %s with --storpool-rename %s=POOL; see 'storage-pool list -n %s'.", capability.Names(capability.Shippable|capability.Thin), origin, node).Ref("Node", node).Ref("StorPoolDfn", name)
}
