package backup

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// receivePath is where other clusters' controllers ask for what they send to be fetched.
const receivePath = "/internal/backups/receive"

// receivedID is the id of a transfer here by the one that it has in the sending cluster, which
// may be this one.
func receivedID(theirs string) string { return "received-" + theirs }

// receive has a node fetch a snapshot from a node of another cluster.
func receive(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	return Receive(tx, r.Body.(*v1.BackupReceive))
}

// Receive has a node fetch a snapshot that a node offers; asking again changes nothing.
// FAIL_NOT_FOUND_SNAPSHOT asks for a full transfer in place of an incremental transfer.
func Receive(tx *model.Tx, in *v1.BackupReceive) ([]v1.ApiCallRc, error) {
	if in.ID == "" || len(in.Addresses) == 0 || in.Port <= 0 || in.Port > 65535 || in.Fingerprint == "" || in.Token == "" {
		return nil, apierror.New(v1.FailInvalidRequest, "The snapshot cannot be fetched.").
			Because("field 'id', 'addresses', 'port', 'fingerprint' or 'token' is missing or wrong").Fix("Use 'backup ship' on the sending cluster.")
	}
	if t := receiving(tx.World, in.ID); t != nil {
		return []v1.ApiCallRc{apicall.Info(v1.MaskInfo, "That transfer into resource '"+t.Definition+"' is known already.")}, nil
	}
	from := &model.Sender{Cluster: in.ClusterID, Keep: in.Keep, Meta: in.Meta, Addresses: in.Addresses, Port: in.Port, Fingerprint: in.Fingerprint, Token: in.Token}
	c, err := Offered(from)
	if err != nil {
		return nil, err
	}
	b, want := &c.Backups[0], in.Restore
	t := &model.Transfer{ID: receivedID(in.ID), Remote: remoteOf(tx.World, in.ClusterID), From: from, Schedule: in.Schedule}
	if in.Base != "" {
		if t.BaseSnapshot, err = beside(tx.World, in.Base, b, &want); err != nil {
			return nil, err
		}
		t.Increments = receiving(tx.World, in.Base).Increments + 1
	}
	if want.NodeName == "" && want.ForceRestore {
		want.NodeName = replicaNode(tx.World, want.TargetRscName)
	}
	if want.NodeName == "" {
		if want.NodeName, err = roomiest(tx.World, b, want.StorPoolMap); err != nil {
			return nil, err
		}
	}
	return fetch(tx, &want, b, t)
}

// maxClones bounds a chain of received ZFS snapshots: each is a clone that holds the space of all
// earlier snapshots of the chain, also after they were deleted.
const maxClones = 48

// beside has a snapshot restored next to the one that it differs from, whose name it answers.
func beside(w *model.World, theirs string, b *backupmanifest.Backup, want *v1.BackupRestore) (string, error) {
	gone := apierror.New(v1.FailNotFoundSnapshot, "The differences alone cannot be taken.").Fix("Send all of it: 'backup ship --full'.")
	last := receiving(w, theirs)
	if last == nil || last.Active() || last.Problem != "" || model.Key(last.Definition) != model.Key(want.TargetRscName) || !want.DownloadOnly {
		return "", gone.Because("the snapshot before was not received, or is forgotten")
	}
	s, ok := w.Snapshots.Get(last.Definition, last.Snapshot)
	if !ok || s.UUID != last.SnapshotUUID || s.Deleting != nil {
		return "", gone.Because("snapshot '%s', from which they are, was deleted", last.Snapshot)
	}
	n, here := s.On(last.Node)
	if !here || n.Created == nil || n.Deleting != nil || !w.Online(last.Node) {
		return "", gone.Because("node '%s', which has snapshot '%s', is not online", last.Node, s.Name)
	}
	if w.SnapshotLost(s, n) {
		return "", gone.Because("snapshot '%s' is lost on node '%s'", s.Name, last.Node)
	}
	want.NodeName, want.StorPoolMap = last.Node, map[string]string{}
	for _, nr := range b.Numbers() {
		i := slices.IndexFunc(n.Devices, func(d model.SnapshotDevice) bool { return d.Number == nr })
		storage, described := b.Manifest.Storage(nr)
		if i < 0 || !described || storage.Pool == nil {
			return "", gone.Because("snapshot '%s' has no volume %d", s.Name, nr)
		}
		p, known := w.Pools.Get(n.Node, n.Devices[i].Pool)
		if !known || capability.Of(p.Kind).Has(capability.HeldBySnapshots) && last.Increments >= maxClones {
			return "", gone.Because("storage pool '%s' has to begin a new chain of clones", n.Devices[i].Pool)
		}
		want.StorPoolMap[storage.Pool.Name] = p.Name
	}
	return s.Name, nil
}

// Offered is the catalogue of what another cluster offers: one backup.
func Offered(from *model.Sender) (*backupmanifest.Catalog, error) {
	m, err := backupmanifest.Parse(from.Meta)
	if err != nil {
		return nil, apierror.New(v1.FailInvalidRequest, "The snapshot cannot be fetched.").Because("field 'meta': %v", err).Fix("Use 'backup ship' on the sending cluster.").Wrap(err)
	}
	objects := map[string]int64{}
	name := ""
	for _, volumes := range m.Volumes {
		for _, d := range volumes {
			objects[d.Name] = 0
			if n, _, _, ok := backupmanifest.ParseVolume(d.Name); ok {
				name = n.ManifestKey()
			}
		}
	}
	c := backupmanifest.New(objects, map[string]backupmanifest.Manifest{name: m})
	if len(c.Backups) != 1 {
		return nil, apierror.New(v1.FailInvalidRequest, "The snapshot cannot be fetched.").Because("field 'meta' describes no volume").Fix("Use 'backup ship' on the sending cluster.")
	}
	return &c, nil
}

// remoteOf is the remote for a cluster, by which its transfers are listed; empty where there is
// none.
func remoteOf(w *model.World, cluster string) string {
	for r := range w.Remotes.All {
		if r.Kind == model.RemoteLinstor && cluster != "" && r.Cluster == cluster {
			return r.Name
		}
	}
	return ""
}

// roomiest is the online node whose pools have the most room for a snapshot.
func roomiest(w *model.World, b *backupmanifest.Backup, renamed map[string]string) (string, error) {
	best, node, names := int64(-1), "", 0
	var first error
	for n := range w.Nodes.All {
		if !w.Online(n.Name) {
			continue
		}
		names++
		room, err := roomOn(w, n.Name, b, renamed)
		first = cmp.Or(first, err)
		if err == nil && room > best {
			best, node = room, n.Name
		}
	}
	switch {
	case node != "":
		return node, nil
	case names == 0:
		return "", apierror.New(v1.FailNotConnected, "The snapshot cannot be fetched.").Because("no node is online").Fix("See 'node list'.")
	}
	return "", first
}

// roomOn is the free space of the fullest pool that a snapshot would take on a node, in KiB.
func roomOn(w *model.World, node string, b *backupmanifest.Backup, renamed map[string]string) (int64, error) {
	room := int64(1) << 62
	for _, nr := range b.Numbers() {
		storage, _ := b.Manifest.Storage(nr)
		if storage.Pool == nil {
			continue // fetch says what is missing
		}
		p, err := target(w, node, storage.Pool.Name, renamed)
		if err != nil {
			return 0, err
		}
		if st, ok := w.PoolStatus.Get(node, p.Name); ok {
			room = min(room, st.FreeKiB)
		}
	}
	return room, nil
}

// receiving is the transfer that another cluster has asked for; nil for none.
func receiving(w *model.World, theirs string) *model.Transfer {
	i := slices.IndexFunc(all(w), func(t *model.Transfer) bool { return t.ID == receivedID(theirs) })
	if i < 0 {
		return nil
	}
	return all(w)[i]
}

// received tells another cluster how far the fetching of its snapshot is.
func received(w *model.World, r *routes.Request) (any, error) {
	return Received(w, r.Param("id"))
}

// Received tells how far the fetching of a snapshot is, by the sender's id of the transfer.
func Received(w *model.World, id string) (v1.BackupReceived, error) {
	t := receiving(w, id)
	if t == nil {
		return v1.BackupReceived{}, apierror.New(v1.FailNotFoundBackup, "Nothing is being fetched under that id.").Because("it was never asked for, or has been forgotten").Fix("Repeat 'backup ship' on the sending cluster.")
	}
	return v1.BackupReceived{ResourceName: t.Definition, NodeName: t.Node, Done: t.Phase == model.TransferDone, Problem: t.Problem}, nil
}

// endReceive gives up what another cluster does not send any more.
func endReceive(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	return EndReceive(tx, r.Param("id")), nil
}

// EndReceive gives up fetching a snapshot, by the sender's id of the transfer.
func EndReceive(tx *model.Tx, id string) []v1.ApiCallRc {
	t := receiving(tx.World, id)
	if t == nil || !t.Active() || t.Phase == model.TransferCleaning || t.Phase == model.TransferRestoring {
		return []v1.ApiCallRc{{RetCode: v1.WarnNotFound, Message: "Nothing is being fetched under that id."}}
	}
	Fail(tx, t, "the sending cluster has ended it", true)
	return []v1.ApiCallRc{{RetCode: v1.Deleted, Message: "The snapshot of resource '" + t.Definition + "' is not fetched any more."}}
}
