package backup

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// linstorRoutes are the calls of LINSTOR's controllers. Those show no credentials: whoever begins a
// transfer has to be the host of a remote, and whoever goes on with it has to know its name.
func linstorRoutes() []routes.Route {
	const base = "/internal/backups/"
	return []routes.Route{
		{Method: "POST", Path: base + "requestPrevSnap", Body: routes.New[v1.LinstorBaseRequest], From: sender, Failed: unready, Read: linstorBase},
		{Method: "POST", Path: base + "requestShip", Mask: mask | v1.MaskCreate, Body: routes.New[v1.LinstorShipRequest], From: sender, Failed: unready, Write: linstorSends, Answer: ready, NoWait: true},
		{Method: "POST", Path: base + "requestReceive", Mask: mask | v1.MaskModify, Body: routes.New[v1.LinstorReceiveRequest], Write: linstorWaits, NoWait: true},
		{Method: "POST", Path: base + "requestReceiveDone", Body: routes.New[v1.LinstorDone], Read: func(*model.World, *routes.Request) (any, error) { return []v1.ApiCallRc{}, nil }},
		{Method: "POST", Path: base + "requestPrepareAbort", Mask: mask | v1.MaskModify, Body: routes.New[v1.LinstorAbort], From: sender, Write: linstorAborts, NoWait: true},
	}
}

// sender is the address of the cluster that a call says it comes from.
func sender(w *model.World, r *routes.Request) (string, error) {
	var cluster string
	switch in := r.Body.(type) {
	case *v1.LinstorBaseRequest:
		cluster = in.SrcClusterID
	case *v1.LinstorShipRequest:
		cluster = in.SrcClusterID
	case *v1.LinstorAbort:
		cluster = in.ClusterID
	}
	rem, ok := w.Remotes.Get(remoteOf(w, cluster))
	if !ok {
		return "", apierror.New(v1.FailBackupUnknownCluster, "Cluster '%s' is not known here.", cluster).Because("no remote has that id").
			Fix("Create a remote for it on the receiving cluster: 'remote create linstor NAME URL --cluster-id %s'.", cluster)
	}
	if rem.Holdfast || remote.IsLocal(w, rem) {
		return "", apierror.New(v1.FailAccessDeniedCommand, "No call without credentials is taken in the name of cluster '%s'.", cluster).
			Because("Holdfast controls it, which has no need of that").Fix("If LINSTOR controls it now, have that noticed with 'remote modify linstor'.")
	}
	return rem.Endpoint, nil
}

// ready and unready are the answers to a cluster that wants to send.
func ready(*routes.Request, []v1.ApiCallRc) any {
	return v1.LinstorShip{CanReceive: true, Responses: []v1.LinstorMessage{}}
}

func unready(rc v1.ApiCallRc) any {
	return v1.LinstorShip{Responses: []v1.LinstorMessage{{ReturnCode: rc.RetCode, Message: rc.Message, Cause: rc.Cause, Correction: rc.Correction}}}
}

// linstorBase has LINSTOR send all of a snapshot: what differs from another one is known by the
// identity of its blocks, which only LINSTOR's own nodes keep.
func linstorBase(*model.World, *routes.Request) (any, error) {
	return v1.LinstorBase{CanReceive: true, ResetData: true, Responses: []v1.LinstorMessage{}}, nil
}

// linstorSends has a node wait for a snapshot that a LINSTOR cluster sends.
func linstorSends(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.LinstorShipRequest)
	if !in.UseZstd {
		return nil, apierror.New(v1.FailInvalidRequest, "The snapshot cannot be received.").Because("the sending node does not compress it").Fix("Install zstd on the sending nodes, and restart their satellites.")
	}
	m, err := backupmanifest.Parse(in.MetaData)
	if err != nil {
		return nil, apierror.New(v1.FailInvalidRequest, "The snapshot cannot be received.").Because("field 'metaData': %v", err).Fix("Ship it again.").Wrap(err)
	}
	name := backupmanifest.Name{Resource: m.Resource, Time: backupmanifest.SnapshotName(tx.Now), Snapshot: in.SrcBackupName}
	m.BasedOn, m.Volumes = "", map[string][]backupmanifest.Data{}
	for nr := range m.Definition.Volumes {
		if number, err := strconv.Atoi(nr); err == nil {
			m.Volumes[nr] = []backupmanifest.Data{{Name: name.Volume("", number)}}
		}
	}
	from := &model.Sender{Cluster: in.SrcClusterID, Linstor: &model.LinstorSender{Remote: in.SrcL2LRemoteName, CallbackID: in.SrcStltRemoteName}}
	if from.Meta, err = json.Marshal(m); err != nil {
		return nil, err
	}
	c, err := Offered(from)
	if err != nil {
		return nil, err
	}
	want := v1.BackupRestore{TargetRscName: in.DstRscName, NodeName: in.DstNodeName, StorPoolMap: poolMap(in.StorPoolRenameMap, in.DstStorPool), DownloadOnly: in.DownloadOnly, DstRscGrp: in.DstRscGrp}
	if want.NodeName == "" {
		if want.NodeName, err = roomiest(tx.World, &c.Backups[0], want.StorPoolMap); err != nil {
			return nil, err
		}
	}
	rem, _ := tx.Remotes.Get(remoteOf(tx.World, in.SrcClusterID))
	if want.Passphrase, err = remote.Passphrase(tx.World, rem); err != nil {
		return nil, err
	}
	return fetch(tx, &want, &c.Backups[0], &model.Transfer{ID: tx.NewUUID(), Remote: rem.Name, From: from})
}

// Invitation tells a LINSTOR cluster where a node waits for the snapshot that it is to send; false
// where the node does not wait yet.
func Invitation(w *model.World, t *model.Transfer, rep link.ShipReport) (v1.LinstorReceiveRequest, bool) {
	out := v1.LinstorReceiveRequest{CanReceive: true, Responses: json.RawMessage("[]"), LinstorRemoteName: t.From.Linstor.Remote, SrcStltRemoteName: t.From.Linstor.CallbackID,
		StltRemoteName: t.ID, UseZstd: true, DstStltPort: map[string]int{}}
	if rem, ok := w.Remotes.Get(t.Remote); ok {
		out.RemoteURL = rem.Endpoint
	}
	if n, ok := w.Nodes.Get(t.Node); ok {
		if at := addressesOf(n); len(at) > 0 {
			out.DstStltIP = at[0]
		}
	}
	for key, port := range rep.Ports {
		if _, suffix, number, ok := backupmanifest.ParseVolume(key); ok {
			out.DstStltPort[strconv.Itoa(number)+suffix] = port
		}
	}
	return out, len(out.DstStltPort) > 0 && out.DstStltIP != ""
}

// Invited notes that a LINSTOR cluster knows where to send to.
func Invited(tx *model.Tx, t *model.Transfer) {
	next, from, l := *t, *t.From, *t.From.Linstor
	l.Notified = true
	from.Linstor, next.From = &l, &from
	tx.PutTransfer(&next)
}

// ByLinstor notes that LINSTOR controls the cluster that a snapshot goes to.
func ByLinstor(tx *model.Tx, t *model.Transfer) {
	next, to := *t, *t.To
	to.Linstor = &model.LinstorReceiver{CallbackID: tx.NewUUID()}
	next.To = &to
	tx.PutTransfer(&next)
}

// LinstorOrder asks a LINSTOR cluster to receive a snapshot that a node has ready.
func LinstorOrder(w *model.World, t *model.Transfer, rep link.ShipReport, now time.Time) (v1.LinstorShipRequest, error) {
	_, m := Describe(w, t, rep, now)
	if m.Find(v1.LayerTypeLuks) != nil {
		return v1.LinstorShipRequest{}, apierror.New(v1.FailInvalidLayerStack, "Encrypted volumes cannot be shipped to LINSTOR.").
			Because("it does not know how their passphrases are protected").Fix("Ship them to a cluster of Holdfast.")
	}
	props := maps.Clone(m.Definition.SnapshotProps)
	props["Backup/Target/SourceSnapDfnUUID"] = m.SnapshotUUID
	m.Definition.SnapshotProps, m.BasedOn, m.Volumes, m.Holdfast = props, "", map[string][]backupmanifest.Data{}, nil
	data, err := json.Marshal(m)
	return v1.LinstorShipRequest{MetaData: data, SrcBackupName: t.Snapshot, SrcClusterID: m.Cluster, SrcL2LRemoteName: t.Remote, SrcStltRemoteName: t.To.Linstor.CallbackID,
		SrcRscName: t.Definition, DstRscName: t.To.Definition, DstNodeName: t.To.Node, DstStorPool: t.To.Pool, StorPoolRenameMap: t.To.Pools, DstRscGrp: t.To.Group,
		UseZstd: true, DownloadOnly: t.To.DownloadOnly, ResetData: true}, err
}

// linstorWaits takes over where a node of a LINSTOR cluster waits for a snapshot of ours.
func linstorWaits(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.LinstorReceiveRequest)
	for _, t := range all(tx.World) {
		if t.To == nil || t.To.Linstor == nil || t.To.Linstor.CallbackID != in.SrcStltRemoteName || t.Phase != model.TransferRunning {
			continue
		}
		ports, why := portsOf(in)
		if why != "" {
			Fail(tx, t, why, false)
			return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "The snapshot is not sent: " + why + "."}}, nil
		}
		next, to, l := *t, *t.To, *t.To.Linstor
		l.Host, l.Ports = in.DstStltIP, ports
		to.Linstor, next.To = &l, &to
		tx.PutTransfer(&next)
		return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "The snapshot of resource '" + t.Definition + "' is being sent."}}, nil
	}
	return nil, apierror.New(v1.FailNotFoundBackup, "Nothing is to be sent under that name.").Because("it was never offered, or has been given up").Fix("Ship the snapshot again.")
}

// portsOf are the ports by volume number; why tells what keeps the snapshot from being sent.
func portsOf(in *v1.LinstorReceiveRequest) (ports map[int]int, why string) {
	if !in.CanReceive {
		return nil, fmt.Sprintf("the other cluster does not take it: %s", in.Responses)
	}
	if !in.UseZstd {
		return nil, "the other cluster's node has no zstd"
	}
	if _, err := netip.ParseAddr(in.DstStltIP); err != nil {
		return nil, fmt.Sprintf("the other cluster gave '%s' as the address of its node", in.DstStltIP)
	}
	ports = map[int]int{}
	for volume, port := range in.DstStltPort {
		number, err := strconv.Atoi(volume)
		if err != nil || port < 1 || port > 65535 {
			return nil, fmt.Sprintf("the other cluster waits for volume '%s' on port %d", volume, port)
		}
		ports[number] = port
	}
	return ports, ""
}

// linstorAborts gives up what a LINSTOR cluster does not send any more.
func linstorAborts(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.LinstorAbort)
	for _, t := range all(tx.World) {
		_, named := in.RscAndSnapNamesToAbort[t.Definition]
		if named && t.Phase == model.TransferRunning && t.From != nil && t.From.Linstor != nil && t.From.Cluster == in.ClusterID {
			Fail(tx, t, "the sending cluster has ended it", true)
		}
	}
	return []v1.ApiCallRc{}, nil
}

// delivery is where the node of a transfer sends its snapshot to; nil as long as that is not known.
func delivery(t *model.Transfer, volumes []link.ShipVolume) *link.Delivery {
	if t.To == nil || t.To.Linstor == nil || t.To.Linstor.Host == "" {
		return nil
	}
	out := &link.Delivery{Host: t.To.Linstor.Host, Ports: map[string]int{}}
	for _, v := range volumes {
		if port, ok := t.To.Linstor.Ports[v.Number]; ok {
			out.Ports[v.Objects[0].Key] = port
		}
	}
	return out
}
