package backup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// restore selects a backup on an S3 remote and starts restoring it.
func restore(tx *model.Tx, r *route.Request, in *v1.BackupRestore) ([]v1.ApiCallRc, error) {
	rem, err := findS3Remote(tx.World, r.Param("remote"))
	if err != nil {
		return nil, err
	}
	b, err := selectForRestore(r, in.LastBackup, in.SrcRscName, in.SrcSnapName)
	if err != nil {
		return nil, err
	}
	if reason := r.Catalog.RestoreProblem(b); reason != "" {
		return nil, notRestorableError(rem.Name, b, reason)
	}
	if err := checkRenamed(b, in.StorPoolMap); err != nil {
		return nil, err
	}
	if in.NodeName == "" && !in.ForceRestore {
		if in.NodeName, err = nodeWithMostSpace(tx.World, b, in.StorPoolMap); err != nil {
			return nil, err
		}
	}
	warnAboutDamage(tx, rem.Name, b, damageOf(tx.World, rem.Name, r.Catalog, b))
	r.Operation = tx.NewUUID()
	t := &model.Transfer{ID: r.Operation, Remote: rem.Name}
	rcs, err := startRestore(tx, *in, b, t, sourceKeys{})
	if chain, _ := r.Catalog.Chain(b); err == nil && suspectedDamage(tx.World, rem, chain) != nil {
		markDownloadSuspect(tx, t)
	}
	return rcs, err
}

// startDownload creates a resource definition with an incoming snapshot for a backup and makes a node
// download it. The transfer t specifies the source.
func startDownload(
	tx *model.Tx, in *v1.BackupRestore, b *backupmanifest.Backup, t *model.Transfer, unlocked sourceKeys,
) ([]v1.ApiCallRc, error) {
	node, err := findOnlineNode(tx.World, in.NodeName)
	if err != nil {
		return nil, err
	}
	d, created, err := targetDefinition(tx, in, b)
	if err != nil {
		return nil, err
	}
	s := &model.SnapshotDefinition{Definition: d.Name, Name: localSnapshotName(b), UUID: tx.NewUUID()}
	if at := b.Manifest.DataTime(); at > 0 && at < tx.Now.UnixMilli() {
		s.Taken = new(time.UnixMilli(at).UTC())
	}
	if source, ok := tx.Snapshots.Get(d.Name, s.Name); ok && t.From != nil && source.UUID == b.Manifest.SnapshotUUID {
		// The source snapshot has the same name, because it is shipped to another node of the same resource.
		s.Name = snapshotting.FreeName(tx.World, d.Name, s.Name+"-shipped")
	}
	t.Replace = in.ForceRestore && !in.DownloadOnly && len(d.Volumes) > 0
	if t.Replace {
		s.Name = snapshotting.FreeName(tx.World, d.Name, s.Name) // the backup's source snapshot may still exist
	}
	if _, exists := tx.Snapshots.Get(d.Name, s.Name); exists {
		return nil, apicall.AlreadyExists(v1.FailExistsSnapshotDefinition, describe.SnapshotName(d.Name, s.Name)).
			Fix("Restore into another resource, or delete that snapshot.").Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
	}
	if err := populateSnapshot(tx, s, b, node, in, unlocked); err != nil {
		return nil, err
	}
	if id := b.Manifest.Extended().ContentID; t.From != nil && len(id) <= maxIDBytes {
		s.Nodes[0].CopyOf = id
	}
	if t.Replace {
		if err := checkReplaceable(tx, d, s); err != nil {
			return nil, err
		}
	}
	warnAboutGroup(tx, d, s.Nodes[0], in.DstRscGrp)
	snapshotting.AddIncoming(tx, s)
	t.Kind, t.Phase = model.TransferRestore, cmp.Or(t.Phase, model.TransferRunning)
	t.Definition, t.Backup, t.Node = d.Name, b.ID(), node.Name
	t.Snapshot, t.SnapshotUUID, t.OwnsSnapshot = s.Name, s.UUID, true
	t.DownloadOnly = in.DownloadOnly
	t.Requested, t.Started = tx.Now, &tx.Now
	if created {
		t.CreatedDefinition = d.UUID
	}
	if g, ok := tx.Groups.Get(d.Group); ok && t.From != nil {
		t.Replicas = g.PlaceCount()
	}
	backingup.Start(tx, t)
	return downloadStarted(t), nil
}

func downloadStarted(t *model.Transfer) []v1.ApiCallRc {
	out := []v1.ApiCallRc{{
		RetCode: v1.Created,
		Message: fmt.Sprintf("Restore of backup '%s' into resource '%s' on node '%s' started.",
			t.Backup, t.Definition, t.Node),
		Details: "See 'resource list -r " + t.Definition + "'; 'backup list " + t.Remote +
			"' shows the progress and any error.",
		ObjRefs: map[string]string{"RscDfn": t.Definition, "Snapshot": t.Snapshot, "Remote": t.Remote, "Node": t.Node},
	}}
	if t.Replace {
		out = append(out, v1.ApiCallRc{
			RetCode: v1.MaskWarn,
			Message: "The data of resource '" + t.Definition +
				"' will be replaced once the backup has been downloaded, " +
				"unless the resource is in use at that time.",
			Correction: "Until then, 'backup abort " + t.Remote + " " + t.Definition + "' leaves it unchanged.",
		})
	}
	if t.DownloadOnly {
		out = append(out, v1.ApiCallRc{
			RetCode:    v1.WarnBackupDownloadOnly,
			Message:    "Only the snapshot is downloaded; no resource is created from it.",
			Correction: "Use 'snapshot resource restore' after the download has finished.",
		})
	}
	return out
}

// warnAboutGroup warns if a restore cannot use the resource group that the request specifies.
func warnAboutGroup(tx *model.Tx, d *model.Definition, n model.SnapshotNode, group string) {
	if group == "" {
		return
	}
	if model.Key(group) != model.Key(d.Group) {
		tx.Note(route.NoEffectWarning("dst_rsc_grp",
			"resource '"+d.Name+"' already exists and remains in resource group '"+
				d.Group+"'",
			"Move it with 'resource-definition modify "+d.Name+" --resource-group "+group+"'."))
		return
	}
	for _, dev := range n.Devices {
		restoring.WarnGroupMismatch(tx, d, dev.Pool, n.Stack)
	}
}

func findOnlineNode(w *model.World, n string) (*model.Node, error) {
	node, ok := w.Nodes.Get(n)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n)
	}
	if !w.Online(node.Name) {
		return nil, apierror.New(v1.FailNotConnected, "Cannot restore on node '%s'.", node.Name).
			Because("it is not online: %s", describe.OfflineReason(w, node.Name)).
			Fix("Bring its satellite online, or choose another node.").Ref("Node", node.Name)
	}
	return node, nil
}

// targetDefinition returns the resource definition into which a backup is restored: a new or empty
// definition, a definition that only receives the snapshot, or a definition whose data will be replaced.
func targetDefinition(
	tx *model.Tx, in *v1.BackupRestore, b *backupmanifest.Backup,
) (d *model.Definition, created bool, err error) {
	if old, ok := tx.Definitions.Get(in.TargetRscName); ok && old.Deleting == nil {
		empty := len(old.Volumes) == 0 && !hasReplicas(tx.World, old.Name)
		if in.DownloadOnly || in.ForceRestore || empty {
			return old, false, nil
		}
		return nil, false, apierror.New(v1.FailExistsResourceDefinition, "Resource definition '%s' already exists.",
			old.Name).
			Because("a backup is restored into a new resource so that nothing is overwritten").
			Fix("Use another name, or replace its data with --force-restore.").Ref("RscDfn", old.Name)
	}
	props := b.Manifest.Definition.Props
	if len(props) == 0 {
		props = b.Manifest.Definition.LegacyProps
	}
	spec := definition.Spec{
		Name:  in.TargetRscName,
		Group: in.DstRscGrp,
		Props: restorableProps(prop.ResourceDefinition, props),
		Stack: b.Manifest.Stack(),
	}
	d, _, err = definition.Create(tx, spec)
	return d, true, err
}

// populateSnapshot adds the volumes of a backup to a snapshot and assigns them to storage pools on a node.
func populateSnapshot(
	tx *model.Tx, s *model.SnapshotDefinition, b *backupmanifest.Backup, node *model.Node, in *v1.BackupRestore,
	unlocked sourceKeys,
) error {
	if err := validateManifest(b); err != nil {
		return err
	}
	n := model.SnapshotNode{Node: node.Name, UUID: tx.NewUUID(), Stack: b.Manifest.Stack(), Incoming: true}
	if b.Manifest.Extended().Suspect {
		n.Suspicion = model.SuspicionUnverified
	}
	if l := b.Manifest.FindLayer(v1.LayerTypeDrbd); l != nil {
		n.PeerSlots = l.PeerSlots
	}
	keys, err := unlocked.newReencrypter(tx, &b.Manifest, in.Passphrase)
	if err != nil {
		return err
	}
	neededKiB := map[string]int64{}
	for _, nr := range b.VolumeNumbers() {
		vd := b.Manifest.Definition.Volumes[volumeKey(nr)]
		storage, _ := b.Manifest.StorageVolume(nr)
		pool, err := targetPool(tx.World, node.Name, storage.Pool.Name, in.StorPoolMap)
		if err != nil {
			return err
		}
		neededKiB[pool.Name] += storage.SnapshotAllocated
		props := vd.Props
		if len(props) == 0 {
			props = vd.LegacyProps
		}
		blockKiB, _ := bitmapBlockKiB(&b.Manifest, nr) // validateManifest has checked it
		s.Volumes = append(s.Volumes, model.SnapshotVolume{
			Number:         nr,
			UUID:           tx.NewUUID(),
			SizeKiB:        vd.SizeKiB,
			Gross:          vd.Flags&backupmanifest.FlagGross != 0,
			Encrypted:      vd.Flags&backupmanifest.FlagEncrypted != 0,
			Props:          restorableProps(prop.VolumeDefinition, props),
			BitmapBlockKiB: blockKiB,
		})
		dev := deviceOf(tx.World, b, nr)
		dev.UUID, dev.Pool = tx.NewUUID(), pool.Name
		if dev.Key, err = keys.reencrypt(tx, b.Manifest.Password(nr)); err != nil {
			return err
		}
		n.Devices = append(n.Devices, dev)
	}
	s.Nodes, s.Consistency = []model.SnapshotNode{n}, b.Manifest.Extended().Consistency
	s.Sources = b.Manifest.Lineage()
	return checkSpace(tx.World, node.Name, neededKiB)
}

// deviceOf returns what a manifest says about the snapshot device of a volume.
func deviceOf(w *model.World, b *backupmanifest.Backup, number int) model.SnapshotDevice {
	m := &b.Manifest
	layout := m.Layout(number)
	storage, _ := m.StorageVolume(number)
	exactSize := cmp.Or(m.Definition.Props[desired.KeyExactSize], m.Definition.LegacyProps[desired.KeyExactSize])
	dev := model.SnapshotDevice{Number: number, UsableKiB: layout.UsableKiB, HeaderKiB: layout.HeaderKiB}
	dev.Backup = &model.BackupDevice{
		StorageKiB: storage.Usable, ExternalMetadata: layout.ExternalMetadata, ExactSize: prop.IsTrue(exactSize)}
	if source, ok := w.Definitions.Get(m.Resource); ok && isOfCurrentResource(w, b) {
		// The manifest does not have the properties of the resource group.
		dev.Backup.ExactSize = dev.Backup.ExactSize || desired.HasExactSize(w, source)
	}
	if m.Holdfast != nil {
		dev.Source = m.Holdfast.Sources[volumeKey(number)]
	}
	return dev
}

// checkSpace returns an error if a storage pool has less free space than is needed.
func checkSpace(w *model.World, node string, neededKiB map[string]int64) error {
	for _, pool := range slices.Sorted(maps.Keys(neededKiB)) {
		if st, ok := w.PoolStatus.Get(node, pool); ok && st.FreeKiB < neededKiB[pool] {
			return apierror.New(v1.FailNotEnoughFreeSpace,
				"Storage pool '%s' on node '%s' is too small for the backup.", pool, node).
				Because("%d KiB are free, but %d KiB are needed", st.FreeKiB, neededKiB[pool]).
				Fix("Choose another pool with --storpool-rename, or another node.").Ref("Node", node).
				Ref("StorPoolDfn", pool)
		}
	}
	return nil
}

// checkRenamed rejects renames of storage pools that the backup does not use.
func checkRenamed(b *backupmanifest.Backup, renamed map[string]string) error {
	pools := map[string]string{}
	for _, nr := range b.VolumeNumbers() {
		if v, ok := b.Manifest.StorageVolume(nr); ok && v.Pool != nil {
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

// poolMap combines the storage pool renames with defaultPool, which applies to all other pools and may be
// empty.
func poolMap(renamed map[string]string, defaultPool string) map[string]string {
	if defaultPool == "" {
		return renamed
	}
	out := map[string]string{"*": defaultPool}
	maps.Copy(out, renamed)
	return out
}

func renamedPool(origin string, renamed map[string]string) string {
	for from, to := range renamed {
		if model.Key(from) == model.Key(origin) {
			return to
		}
	}
	return cmp.Or(renamed["*"], origin)
}

// targetPool returns the storage pool on a node for volumes that were backed up from the pool named origin.
func targetPool(w *model.World, node, origin string, renamed map[string]string) (*model.Pool, error) {
	name := renamedPool(origin, renamed)
	p, ok := w.Pools.Get(node, name)
	if ok && capability.Of(p.Kind).Has(capability.Shippable) {
		return p, nil
	}
	reason := "it does not exist on that node"
	if ok {
		reason = "its kind is " + string(p.Kind)
	}
	return nil, apierror.New(v1.FailNotFoundStoragePool,
		"The backup cannot be restored into storage pool '%s' on node '%s'.", name, node).Because("%s", reason).
		Fix("Choose a pool of kind %s with --storpool-rename %s=POOL; see 'storage-pool list -n %s'.",
			capability.Names(capability.Shippable|capability.Thin), origin, node).Ref("Node", node).
		Ref("StorPoolDfn", name)
}
