package backup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// send ships a snapshot of a resource to another cluster. A node of that cluster fetches it from a local
// node.
func send(tx *model.Tx, r *route.Request, in *v1.BackupShip) ([]v1.ApiCallRc, error) {
	rem, err := remote.Find(tx.World, r.Param("remote"), model.RemoteLinstor)
	if err != nil {
		return nil, err
	}
	if _, err := remote.ClusterSettings(tx.World, rem); err != nil {
		return nil, err
	}
	if in.ForceRestore && !rem.RunsHoldfast && !remote.IsLocal(tx.World, rem) {
		tx.Note(route.NoEffectWarning("force_restore", "it is not passed on to a LINSTOR cluster",
			"Ship to a resource name that does not exist in the other cluster."))
	}
	incremental := in.AllowIncremental == nil || *in.AllowIncremental
	to := &model.Destination{
		Definition:   cmp.Or(in.DstRscName, in.SrcRscName),
		Node:         in.DstNodeName,
		Pool:         in.DstStorPool,
		Group:        in.DstRscGrp,
		Pools:        in.StorPoolRename,
		DownloadOnly: in.DownloadOnly,
		Force:        in.ForceRestore,
	}
	id, rcs, err := Start(tx, Spec{Resource: in.SrcRscName, Remote: rem, Snapshot: in.SrcSnapName, Node: in.SrcNodeName,
		Incremental: incremental, To: to})
	r.Operation = id
	return rcs, err
}

// ReceiveRequest returns the request that asks another cluster to fetch the snapshot that the node of a
// transfer offers.
func ReceiveRequest(
	w *model.World, t *model.Transfer, rep link.ShipReport, now time.Time, random masterkey.Random,
) (v1.BackupReceive, error) {
	out := v1.BackupReceive{
		ID:          t.ID,
		Base:        t.Base,
		Schedule:    t.Schedule,
		ClusterID:   w.Props()["Cluster/LocalID"],
		Addresses:   rep.Offer.Addresses,
		Port:        rep.Offer.Port,
		Fingerprint: rep.Offer.Fingerprint,
		Token:       rep.Offer.Token,
		Restore: v1.BackupRestore{
			TargetRscName: t.To.Definition,
			NodeName:      t.To.Node,
			StorPoolMap:   poolMap(t.To.Pools, t.To.Pool),
			DownloadOnly:  t.To.DownloadOnly,
			ForceRestore:  t.To.Force,
			DstRscGrp:     t.To.Group,
		},
	}
	if n, ok := w.Nodes.Get(t.Node); ok && len(out.Addresses) == 0 {
		out.Addresses = n.Addresses()
	}
	if s, ok := w.Schedules.Get(t.Schedule); ok && s.KeepRemote != nil {
		out.Keep = max(*s.KeepRemote, 1)
	}
	if t.Schedule == periodicSchedule {
		out.Keep = periodicKeepCount(w, t.Definition)
	}
	_, m := BuildManifest(w, t, rep, now)
	m.BasedOn = "" // the receiver merges the increment immediately
	var err error
	if out.Restore.Passphrase, err = reencryptForTransfer(w, &m, random); err != nil {
		return out, err
	}
	out.Meta, err = json.Marshal(m)
	return out, err
}

// reencryptForTransfer re-encrypts the volume passphrases with a key that is generated for a single transfer,
// so that the other cluster never learns this cluster's master key. It returns the passphrase that unlocks
// the new key, or "" if no volume is encrypted.
func reencryptForTransfer(w *model.World, m *backupmanifest.Manifest, random masterkey.Random) (string, error) {
	layer := m.FindLayer(v1.LayerTypeLuks)
	if layer == nil {
		return "", nil
	}
	clusterKey, unlocked := w.MasterKey()
	if !unlocked {
		return "", apierror.New(v1.FailNotFoundCryptKey,
			"The volumes are encrypted, and the master passphrase has not been entered.").
			Fix("Enter it with 'encryption enter-passphrase'.")
	}
	passphrase := fmt.Sprintf("%x", random(32))
	transferKey, record, err := masterkey.New(passphrase, random)
	if err != nil {
		return "", fmt.Errorf("cannot generate a key for a transfer: %w", err)
	}
	for i := range layer.Volumes {
		v := &layer.Volumes[i]
		plain, err := clusterKey.Decrypt(v.Password)
		if err == nil {
			v.Password, err = transferKey.Encrypt(plain, random)
		}
		if err != nil {
			return "", fmt.Errorf("cannot encrypt the passphrase of volume %d for a transfer: %w", v.Number, err)
		}
	}
	m.LUKS = &backupmanifest.LUKS{Key: record.Key, Hash: record.Hash, Salt: record.Salt, Derivation: record.Derivation}
	return passphrase, nil
}

// RestartWithoutBase restarts an incremental transfer because the other cluster cannot use its base. The new
// transfer has an older base, or is full.
func RestartWithoutBase(tx *model.Tx, t *model.Transfer) {
	next, old, to := *t, *t, *t.To
	next.ID, next.Phase, next.Requested, next.Started = tx.NewUUID(), model.TransferQueued, tx.Now, nil
	to.RefusedBases = append(slices.Clone(to.RefusedBases), t.Base)
	next.Base, next.BaseBackup, next.BaseSnapshot, next.To = "", "", "", &to
	next.Incremental = len(to.RefusedBases) < maxRefusedBases
	tx.PutTransfer(&next)
	// The new transfer takes over the snapshot and the operation.
	old.OwnsSnapshot, old.Operation = false, ""
	operation.Update(tx, t.Operation, func(op *model.Operation) { op.Transfer = next.ID })
	backingup.Fail(tx, &old, "the other cluster cannot use the base snapshot; repeating without it", false)
}

// MarkAccepted records that the other cluster has started to fetch a snapshot.
func MarkAccepted(tx *model.Tx, t *model.Transfer) {
	next, to := *t, *t.To
	to.Accepted = true
	next.To = &to
	tx.PutTransfer(&next)
}
