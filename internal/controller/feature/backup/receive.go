package backup

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// maxIDBytes limits the ID of a transfer, which becomes part of a key in the database.
const maxIDBytes = 128

// receivedID derives the local ID of a transfer from its ID in the sending cluster. The IDs must differ
// because the sender may be this cluster.
func receivedID(senderID string) string { return "received-" + senderID }

// receive makes a node fetch a snapshot from a node of another cluster.
func receive(tx *model.Tx, r *route.Request, body *v1.BackupReceive) ([]v1.ApiCallRc, error) {
	in := *body
	if r.Caller.IsLimited() {
		if err := limitReceive(tx.World, r.Caller, &in); err != nil {
			return nil, err
		}
	}
	return Receive(tx, &in)
}

// limitReceive confines a request to the caller's resource groups, before an error could describe another
// resource. It removes the properties that the caller may not set, because the source may have any property.
func limitReceive(w *model.World, who authz.Principal, in *v1.BackupReceive) error {
	d, exists := w.Definitions.Get(in.Restore.TargetRscName)
	if !exists {
		in.Restore.DstRscGrp = cmp.Or(in.Restore.DstRscGrp, who.Groups[0])
		d = &model.Definition{Group: in.Restore.DstRscGrp}
	}
	if err := cmp.Or(who.CheckGroup(d.Group), checkReceiver(w, who, in.ID)); err != nil {
		return err
	}
	m, err := parseOffer(in.Meta)
	if err != nil {
		return err
	}
	all := []map[string]string{m.Definition.Props, m.Definition.LegacyProps}
	for _, v := range m.Definition.Volumes {
		all = append(all, v.Props, v.LegacyProps)
	}
	for _, props := range all {
		maps.DeleteFunc(props, func(key, _ string) bool { return prop.CheckTenantKey(key) != nil })
	}
	in.Meta, err = json.Marshal(m)
	return err
}

// checkReceiver rejects a request for a transfer into a resource outside of the caller's resource groups.
func checkReceiver(w *model.World, who authz.Principal, senderID string) error {
	if t := findReceived(w, senderID); t != nil {
		if d, ok := w.Definitions.Get(t.Definition); ok {
			return who.CheckGroup(d.Group)
		}
	}
	return nil
}

// Receive makes a node fetch an offered snapshot. It is idempotent. The error FAIL_NOT_FOUND_SNAPSHOT asks
// the sender for another base, or for a full transfer.
func Receive(tx *model.Tx, in *v1.BackupReceive) ([]v1.ApiCallRc, error) {
	hasEndpoint := len(in.Addresses) > 0 && in.Port > 0 && in.Port <= 65535
	hasCredentials := in.Fingerprint != "" && in.Token != ""
	hasID := in.ID != "" && len(in.ID) <= maxIDBytes
	if !hasID || !hasEndpoint || !hasCredentials {
		return nil, apierror.New(v1.FailInvalidRequest, "Cannot fetch the snapshot.").
			Because("field 'id', 'addresses', 'port', 'fingerprint' or 'token' is missing or invalid").
			Fix("Use 'backup ship' on the sending cluster.")
	}
	if t := findReceived(tx.World, in.ID); t != nil {
		return []v1.ApiCallRc{
			apicall.Info(v1.MaskInfo, "The transfer into resource '"+t.Definition+"' already exists."),
		}, nil
	}
	from := &model.Sender{
		Cluster:     in.ClusterID,
		Keep:        in.Keep,
		Meta:        in.Meta,
		Addresses:   in.Addresses,
		Port:        in.Port,
		Fingerprint: in.Fingerprint,
		Token:       in.Token,
	}
	c, err := OfferedCatalog(from)
	if err != nil {
		return nil, err
	}
	b, want := &c.Backups[0], in.Restore
	t := &model.Transfer{
		ID:       receivedID(in.ID),
		Remote:   remoteOf(tx.World, in.ClusterID),
		From:     from,
		Schedule: in.Schedule,
	}
	if in.Base != "" {
		if err := acceptBase(tx.World, t, in.Base, b, &want); err != nil {
			return nil, err
		}
	}
	if want.NodeName == "" && want.ForceRestore {
		want.NodeName = replicaNode(tx.World, want.TargetRscName)
	}
	if want.NodeName == "" {
		if want.NodeName, err = nodeWithMostSpace(tx.World, b, want.StorPoolMap); err != nil {
			return nil, err
		}
	}
	return startDownload(tx, &want, b, t, sourceKeys{})
}

func parseOffer(meta []byte) (backupmanifest.Manifest, error) {
	m, err := backupmanifest.Parse(meta)
	if err != nil {
		return m, apierror.New(v1.FailInvalidRequest, "Cannot fetch the snapshot.").Because("field 'meta': %v", err).
			Fix("Use 'backup ship' on the sending cluster.").Wrap(err)
	}
	return m, nil
}

// OfferedCatalog returns a catalog that contains the single backup that another cluster offers.
func OfferedCatalog(from *model.Sender) (*backupmanifest.Catalog, error) {
	m, err := parseOffer(from.Meta)
	if err != nil {
		return nil, err
	}
	objects := map[string]int64{}
	name := ""
	for _, volumes := range m.Volumes {
		for _, d := range volumes {
			objects[d.Name] = 0
			if n, _, _, ok := backupmanifest.ParseVolumeKey(d.Name); ok {
				name = n.ManifestKey()
			}
		}
	}
	c := backupmanifest.New(objects, map[string]backupmanifest.Manifest{name: m})
	if len(c.Backups) != 1 {
		return nil, apierror.New(v1.FailInvalidRequest, "Cannot fetch the snapshot.").
			Because("field 'meta' describes no volume").Fix("Use 'backup ship' on the sending cluster.")
	}
	return &c, nil
}

// remoteOf returns the name of the remote for a cluster ID, under which its transfers are listed, or "" if
// there is none.
func remoteOf(w *model.World, cluster string) string {
	for r := range w.Remotes.All {
		if r.Kind == model.RemoteLinstor && cluster != "" && r.Cluster == cluster {
			return r.Name
		}
	}
	return ""
}

// nodeWithMostSpace returns the online node whose storage pools have the most free space for a snapshot.
func nodeWithMostSpace(w *model.World, b *backupmanifest.Backup, renamed map[string]string) (string, error) {
	mostFreeKiB, node, online := int64(-1), "", 0
	var firstErr error
	for n := range w.Nodes.All {
		if !w.Online(n.Name) {
			continue
		}
		online++
		free, err := freeSpaceOn(w, n.Name, b, renamed)
		firstErr = cmp.Or(firstErr, err)
		if err == nil && free > mostFreeKiB {
			mostFreeKiB, node = free, n.Name
		}
	}
	switch {
	case node != "":
		return node, nil
	case online == 0:
		return "", apierror.New(v1.FailNotConnected, "Cannot fetch the snapshot.").Because("no node is online").
			Fix("See 'node list'.")
	}
	return "", firstErr
}

// freeSpaceOn returns the free space, in KiB, of the fullest storage pool that a snapshot would use on a
// node.
func freeSpaceOn(w *model.World, node string, b *backupmanifest.Backup, renamed map[string]string) (int64, error) {
	free := int64(1) << 62
	for _, nr := range b.VolumeNumbers() {
		storage, _ := b.Manifest.StorageVolume(nr)
		if storage.Pool == nil {
			continue // startDownload reports the missing pool
		}
		p, err := targetPool(w, node, storage.Pool.Name, renamed)
		if err != nil {
			return 0, err
		}
		if st, ok := w.PoolStatus.Get(node, p.Name); ok {
			free = min(free, st.FreeKiB)
		}
	}
	return free, nil
}

// findReceived returns the incoming transfer that has the given ID in the sending cluster, or nil.
func findReceived(w *model.World, senderID string) *model.Transfer {
	i := slices.IndexFunc(allTransfers(w), func(t *model.Transfer) bool { return t.ID == receivedID(senderID) })
	if i < 0 {
		return nil
	}
	return allTransfers(w)[i]
}

// receiveStatus reports the progress of a transfer to the sending cluster.
func receiveStatus(w *model.World, r *route.Request) (v1.BackupReceived, error) {
	if err := checkReceiver(w, r.Caller, r.Param("id")); err != nil {
		return v1.BackupReceived{}, err
	}
	return ReceiveStatus(w, r.Param("id"))
}

// ReceiveStatus returns the progress of the incoming transfer that has the given ID in the sending cluster.
func ReceiveStatus(w *model.World, id string) (v1.BackupReceived, error) {
	t := findReceived(w, id)
	if t == nil {
		return v1.BackupReceived{}, apierror.New(v1.FailNotFoundBackup, "No transfer with that ID exists.").
			Because("it was never requested, or its record has been removed").
			Fix("Repeat 'backup ship' on the sending cluster.")
	}
	return v1.BackupReceived{
		ResourceName: t.Definition,
		NodeName:     t.Node,
		Done:         t.Phase == model.TransferDone,
		Problem:      t.Problem,
	}, nil
}

// abortReceive aborts a transfer that the other cluster has stopped sending.
func abortReceive(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	if err := checkReceiver(tx.World, r.Caller, r.Param("id")); err != nil {
		return nil, err
	}
	return AbortReceive(tx, r.Param("id")), nil
}

// AbortReceive aborts the incoming transfer that has the given ID in the sending cluster.
func AbortReceive(tx *model.Tx, id string) []v1.ApiCallRc {
	t := findReceived(tx.World, id)
	active := t != nil && t.Active()
	if !active || t.Phase == model.TransferCleaning || t.Phase == model.TransferRestoring {
		return []v1.ApiCallRc{{RetCode: v1.WarnNotFound, Message: "No transfer with that ID is in progress."}}
	}
	backingup.Fail(tx, t, "the sending cluster aborted it", true)
	return []v1.ApiCallRc{{
		RetCode: v1.Deleted,
		Message: "The snapshot of resource '" + t.Definition + "' is no longer being fetched.",
	}}
}
