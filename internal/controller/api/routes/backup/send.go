package backup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// send takes a snapshot of a resource for another cluster, whose node fetches it from one of
// ours.
func send(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.BackupShip)
	rem, err := remote.Find(tx.World, r.Param("remote"), model.RemoteLinstor)
	if err != nil {
		return nil, err
	}
	if _, err := remote.Cluster(tx.World, rem); err != nil {
		return nil, err
	}
	if in.ForceRestore && !rem.Holdfast && !remote.IsLocal(tx.World, rem) {
		tx.Note(routes.NoEffect("force_restore", "it is not passed on to a LINSTOR cluster",
			"Ship to a resource name that the other cluster does not have."))
	}
	// What another cluster makes a resource of, it keeps no snapshot of that more could rest on.
	incremental := in.DownloadOnly && (in.AllowIncremental == nil || *in.AllowIncremental)
	to := &model.Destination{Definition: cmp.Or(in.DstRscName, in.SrcRscName), Node: in.DstNodeName, Pool: in.DstStorPool, Group: in.DstRscGrp,
		Pools: in.StorPoolRename, DownloadOnly: in.DownloadOnly, Force: in.ForceRestore}
	return order(tx, r, rem, &v1.BackupCreate{RscName: in.SrcRscName, NodeName: in.SrcNodeName, SnapName: in.SrcSnapName, Incremental: &incremental}, &model.Transfer{To: to})
}

// Order is what another cluster is asked for, once the node of a transfer offers its snapshot.
func Order(w *model.World, t *model.Transfer, rep link.ShipReport, now time.Time, random masterkey.Random) (v1.BackupReceive, error) {
	out := v1.BackupReceive{ID: t.ID, Base: t.Base, Schedule: t.Schedule, ClusterID: w.Props()["Cluster/LocalID"], Addresses: rep.Offer.Addresses, Port: rep.Offer.Port, Fingerprint: rep.Offer.Fingerprint, Token: rep.Offer.Token,
		Restore: v1.BackupRestore{TargetRscName: t.To.Definition, NodeName: t.To.Node, StorPoolMap: poolMap(t.To.Pools, t.To.Pool), DownloadOnly: t.To.DownloadOnly, ForceRestore: t.To.Force, DstRscGrp: t.To.Group}}
	if n, ok := w.Nodes.Get(t.Node); ok && len(out.Addresses) == 0 {
		out.Addresses = addressesOf(n)
	}
	if s, ok := w.Schedules.Get(t.Schedule); ok && s.KeepRemote != nil {
		out.Keep = max(*s.KeepRemote, 1)
	}
	if t.Schedule == periodic {
		out.Keep = periodicKeep(w, t.Definition)
	}
	_, m := Describe(w, t, rep, now)
	m.BasedOn = "" // the other cluster puts it together at once
	var err error
	if out.Restore.Passphrase, err = reseal(w, &m, random); err != nil {
		return out, err
	}
	out.Meta, err = json.Marshal(m)
	return out, err
}

// addressesOf are the addresses of a node, the one of its satellite first.
func addressesOf(n *model.Node) []string {
	var out []string
	own, ok := n.SatelliteAddress()
	if ok {
		out = append(out, own.Address)
	}
	for _, i := range n.Interfaces {
		if i.Address != own.Address {
			out = append(out, i.Address)
		}
	}
	return out
}

// reseal encrypts the passphrases of volumes anew, by a key that is made for one transfer: the
// other cluster never learns this one's master key. The passphrase that opens the new key is
// answered; it is empty where nothing is encrypted.
func reseal(w *model.World, m *backupmanifest.Manifest, random masterkey.Random) (string, error) {
	layer := m.Find(v1.LayerTypeLuks)
	if layer == nil {
		return "", nil
	}
	ours, unlocked := w.MasterKey()
	if !unlocked {
		return "", apierror.New(v1.FailNotFoundCryptKey, "The volumes are encrypted, and the master passphrase has not been entered.").Fix("Enter it with 'encryption enter-passphrase'.")
	}
	passphrase := fmt.Sprintf("%x", random(32))
	once, record, err := masterkey.New(passphrase, random)
	if err != nil {
		return "", fmt.Errorf("make a key for a transfer: %w", err)
	}
	for i := range layer.Volumes {
		v := &layer.Volumes[i]
		plain, err := ours.Decrypt(v.Password)
		if err == nil {
			v.Password, err = once.Encrypt(plain, random)
		}
		if err != nil {
			return "", fmt.Errorf("encrypt the passphrase of volume %d for a transfer: %w", v.Number, err)
		}
	}
	m.LUKS = &backupmanifest.LUKS{Key: record.Key, Hash: record.Hash, Salt: record.Salt, Derivation: record.Derivation}
	return passphrase, nil
}

// SendAll begins a transfer anew, without the snapshot that it rests on: the other cluster does
// not have that any more.
func SendAll(tx *model.Tx, t *model.Transfer) {
	next, old, to := *t, *t, *t.To
	next.ID, next.Phase, next.Requested, next.Started = tx.NewUUID(), model.TransferQueued, tx.Now, nil
	next.Incremental, next.Base, next.BaseBackup, next.BaseSnapshot, next.To = false, "", "", "", &to
	tx.PutTransfer(&next)
	old.OwnsSnapshot = false // the snapshot is the new transfer's
	Fail(tx, &old, "the other cluster does not have the snapshot any more that this one differs from; all of it is sent", false)
}

// Accepted notes that the other cluster has begun to fetch a snapshot.
func Accepted(tx *model.Tx, t *model.Transfer) {
	next, to := *t, *t.To
	to.Accepted = true
	next.To = &to
	tx.PutTransfer(&next)
}
