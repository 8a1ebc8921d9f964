package backup

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// linstorRoutes returns the endpoints that LINSTOR controllers use. LINSTOR sends no credentials, so a
// request that starts a transfer must come from the host of a remote, and a request that continues a transfer
// must contain the transfer's callback ID.
func linstorRoutes() []route.Route {
	return []route.Route{
		route.Query("POST /v1/internal/backups/requestPrevSnap", handleLinstorBase, route.Spec{
			Access: authz.Anyone, AllowedSource: senderAddress, WrapError: rejectResponse, Failure: "LinstorShip",
			Summary: "Negotiate the base of an incremental transfer from a LINSTOR cluster.",
		}),
		route.Write("POST /v1/internal/backups/requestShip", handleLinstorShip, route.Spec{
			Access: authz.Anyone, Mask: mask | v1.MaskCreate, MaxBodyBytes: maxOfferBytes,
			AllowedSource: senderAddress, WrapError: rejectResponse, WrapSuccess: acceptResponse, NoWait: true,
			Failure: "LinstorShip", Response: "LinstorShip",
			Summary: "Accept a transfer from a LINSTOR cluster.",
		}),
		route.Write("POST /v1/internal/backups/requestReceive", handleLinstorReceive, route.Spec{
			Name: "Backup.LinstorReceive", Access: authz.Anyone, Mask: mask | v1.MaskModify, NoWait: true,
			Summary: "Learn that a LINSTOR cluster is ready to receive.",
		}),
		route.Query("POST /v1/internal/backups/requestReceiveDone", handleLinstorDone, route.Spec{
			Access:  authz.Anyone,
			Summary: "Learn that a LINSTOR cluster has finished receiving.",
		}),
		route.Write("POST /v1/internal/backups/requestPrepareAbort", handleLinstorAbort, route.Spec{
			Access: authz.Anyone, Mask: mask | v1.MaskModify, AllowedSource: senderAddress, NoWait: true,
			Summary: "Learn that a LINSTOR cluster is aborting a transfer.",
		}),
	}
}

// senderAddress returns the address of the cluster that a request claims to come from.
func senderAddress(w *model.World, r *route.Request) (string, error) {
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
		return "", apierror.New(v1.FailBackupUnknownCluster, "Cluster '%s' is unknown.", cluster).
			Because("no remote has that cluster ID").
			Fix("Create a remote for it on the receiving cluster: 'remote create linstor NAME URL --cluster-id %s'.",
				cluster)
	}
	if rem.RunsHoldfast || remote.IsLocal(w, rem) {
		return "", apierror.New(v1.FailAccessDeniedCommand,
			"Requests without credentials are not accepted for cluster '%s'.", cluster).
			Because("that cluster runs Holdfast, which does not use this endpoint").
			Fix("If it now runs LINSTOR, update the remote with 'remote modify linstor'.")
	}
	return rem.Endpoint, nil
}

// acceptResponse and rejectResponse build the responses to a cluster that wants to send a snapshot.
func acceptResponse(*route.Request, []v1.ApiCallRc) any {
	return v1.LinstorShip{CanReceive: true, Responses: []v1.LinstorMessage{}}
}

func rejectResponse(rc v1.ApiCallRc) any {
	return v1.LinstorShip{Responses: []v1.LinstorMessage{{
		ReturnCode: rc.RetCode,
		Message:    rc.Message,
		Cause:      rc.Cause,
		Correction: rc.Correction,
	}}}
}

// handleLinstorBase responds to LINSTOR's query for a base snapshot. It always asks for a full snapshot,
// because an incremental transfer depends on block identities that only LINSTOR's own nodes keep.
func handleLinstorBase(*model.World, *route.Request, *v1.LinstorBaseRequest) (v1.LinstorBase, error) {
	return v1.LinstorBase{CanReceive: true, ResetData: true, Responses: []v1.LinstorMessage{}}, nil
}

// linstorSenders returns the networks from which nodes accept the data of a transfer. The request does not say which
// node will send it.
func linstorSenders(w *model.World) []string {
	return strings.FieldsFunc(w.Props()[prop.KeyLinstorSenders], func(r rune) bool { return r == ',' })
}

// handleLinstorShip makes a node listen for a snapshot that a LINSTOR cluster sends.
func handleLinstorShip(tx *model.Tx, _ *route.Request, in *v1.LinstorShipRequest) ([]v1.ApiCallRc, error) {
	if len(linstorSenders(tx.World)) == 0 {
		return nil, apierror.New(v1.FailAccessDeniedCommand, "Cannot receive the snapshot.").
			Because("LINSTOR's nodes do not authenticate, and no network is allowed to send").
			Fix("On the receiving cluster, run 'controller set-property %s NETWORK', with the network of the "+
				"sending nodes, such as 10.0.0.0/24.", prop.KeyLinstorSenders)
	}
	if !in.UseZstd {
		return nil, apierror.New(v1.FailInvalidRequest, "Cannot receive the snapshot.").
			Because("the sending node does not compress it").
			Fix("Install zstd on the sending nodes, and restart their satellites.")
	}
	m, err := backupmanifest.Parse(in.MetaData)
	if err != nil {
		return nil, apierror.New(v1.FailInvalidRequest, "Cannot receive the snapshot.").
			Because("field 'metaData': %v", err).Fix("Ship it again.").Wrap(err)
	}
	name := backupmanifest.Name{
		Resource: m.Resource,
		Time:     backupmanifest.SnapshotName(tx.Now),
		Snapshot: in.SrcBackupName,
	}
	m.BasedOn, m.Volumes = "", map[string][]backupmanifest.DataObject{}
	for nr := range m.Definition.Volumes {
		if number, err := strconv.Atoi(nr); err == nil {
			m.Volumes[nr] = []backupmanifest.DataObject{{Name: name.VolumeKey("", number)}}
		}
	}
	from := &model.Sender{
		Cluster: in.SrcClusterID,
		Linstor: &model.LinstorSender{Remote: in.SrcL2LRemoteName, CallbackID: in.SrcStltRemoteName},
	}
	if from.Meta, err = json.Marshal(m); err != nil {
		return nil, err
	}
	c, err := OfferedCatalog(from)
	if err != nil {
		return nil, err
	}
	want := v1.BackupRestore{
		TargetRscName: in.DstRscName,
		NodeName:      in.DstNodeName,
		StorPoolMap:   poolMap(in.StorPoolRenameMap, in.DstStorPool),
		DownloadOnly:  in.DownloadOnly,
		DstRscGrp:     in.DstRscGrp,
	}
	if want.NodeName == "" {
		if want.NodeName, err = nodeWithMostSpace(tx.World, &c.Backups[0], want.StorPoolMap); err != nil {
			return nil, err
		}
	}
	rem, _ := tx.Remotes.Get(remoteOf(tx.World, in.SrcClusterID))
	if want.Passphrase, err = remote.Passphrase(tx.World, rem); err != nil {
		return nil, err
	}
	return startDownload(tx, &want, &c.Backups[0], &model.Transfer{ID: tx.NewUUID(), Remote: rem.Name, From: from},
		sourceKeys{})
}

// LinstorReceiveRequest returns the request that tells a LINSTOR cluster where to send a snapshot. It returns
// false if the node is not listening yet.
func LinstorReceiveRequest(w *model.World, t *model.Transfer, rep link.ShipReport) (v1.LinstorReceiveRequest, bool) {
	out := v1.LinstorReceiveRequest{
		CanReceive:        true,
		Responses:         json.RawMessage("[]"),
		LinstorRemoteName: t.From.Linstor.Remote,
		SrcStltRemoteName: t.From.Linstor.CallbackID,
		StltRemoteName:    t.ID,
		UseZstd:           true,
		DstStltPort:       map[string]int{},
	}
	if rem, ok := w.Remotes.Get(t.Remote); ok {
		out.RemoteURL = rem.Endpoint
	}
	if n, ok := w.Nodes.Get(t.Node); ok {
		if addrs := n.Addresses(); len(addrs) > 0 {
			out.DstStltIP = addrs[0]
		}
	}
	for key, port := range rep.Ports {
		if _, suffix, number, ok := backupmanifest.ParseVolumeKey(key); ok {
			out.DstStltPort[strconv.Itoa(number)+suffix] = port
		}
	}
	return out, len(out.DstStltPort) > 0 && out.DstStltIP != ""
}

// MarkSenderNotified records that a LINSTOR cluster has been told where to send its snapshot.
func MarkSenderNotified(tx *model.Tx, t *model.Transfer) {
	next, from, l := *t, *t.From, *t.From.Linstor
	l.Notified = true
	from.Linstor, next.From = &l, &from
	tx.PutTransfer(&next)
}

// MarkLinstorReceiver records that the destination cluster of a snapshot runs LINSTOR.
func MarkLinstorReceiver(tx *model.Tx, t *model.Transfer) {
	next, to := *t, *t.To
	to.Linstor = &model.LinstorReceiver{CallbackID: tx.NewUUID()}
	next.To = &to
	tx.PutTransfer(&next)
}

// LinstorShipRequest returns the request that asks a LINSTOR cluster to receive a snapshot that a node has
// prepared.
func LinstorShipRequest(
	w *model.World, t *model.Transfer, rep link.ShipReport, now time.Time,
) (v1.LinstorShipRequest, error) {
	_, m := BuildManifest(w, t, rep, now)
	if m.FindLayer(v1.LayerTypeLuks) != nil {
		return v1.LinstorShipRequest{}, apierror.New(v1.FailInvalidLayerStack,
			"Encrypted volumes cannot be shipped to a cluster that runs LINSTOR.").
			Because("LINSTOR cannot decrypt the volume passphrases in the format that Holdfast sends").
			Fix("Ship them to a cluster that runs Holdfast.")
	}
	props := maps.Clone(m.Definition.SnapshotProps)
	props["Backup/Target/SourceSnapDfnUUID"] = m.SnapshotUUID
	m.Definition.SnapshotProps, m.BasedOn, m.Volumes, m.Holdfast = props, "",
		map[string][]backupmanifest.DataObject{}, nil
	data, err := json.Marshal(m)
	return v1.LinstorShipRequest{
		MetaData:          data,
		SrcBackupName:     t.Snapshot,
		SrcClusterID:      m.Cluster,
		SrcL2LRemoteName:  t.Remote,
		SrcStltRemoteName: t.To.Linstor.CallbackID,
		SrcRscName:        t.Definition,
		DstRscName:        t.To.Definition,
		DstNodeName:       t.To.Node,
		DstStorPool:       t.To.Pool,
		StorPoolRenameMap: t.To.Pools,
		DstRscGrp:         t.To.Group,
		UseZstd:           true,
		DownloadOnly:      t.To.DownloadOnly,
		ResetData:         true,
	}, err
}

// handleLinstorReceive records the address at which a node of a LINSTOR cluster listens for a snapshot from
// this cluster.
func handleLinstorReceive(tx *model.Tx, _ *route.Request, in *v1.LinstorReceiveRequest) ([]v1.ApiCallRc, error) {
	for _, t := range allTransfers(tx.World) {
		toLinstor := t.To != nil && t.To.Linstor != nil
		if !toLinstor || t.To.Linstor.CallbackID != in.SrcStltRemoteName || t.Phase != model.TransferRunning {
			continue
		}
		ports, reason := portsOf(in)
		if reason != "" {
			backingup.Fail(tx, t, reason, false)
			return []v1.ApiCallRc{{
				RetCode: v1.Modified,
				Message: "The snapshot will not be sent: " + reason + ".",
			}}, nil
		}
		next, to, l := *t, *t.To, *t.To.Linstor
		l.Host, l.Ports = in.DstStltIP, ports
		to.Linstor, next.To = &l, &to
		tx.PutTransfer(&next)
		return []v1.ApiCallRc{{
			RetCode: v1.Modified,
			Message: "The snapshot of resource '" + t.Definition + "' is being sent.",
		}}, nil
	}
	return nil, apierror.New(v1.FailNotFoundBackup, "No transfer with that name exists.").
		Because("it was never offered or has been aborted").Fix("Ship the snapshot again.")
}

// portsOf returns the ports by volume number, or the reason why the snapshot cannot be sent.
func portsOf(in *v1.LinstorReceiveRequest) (ports map[int]int, reason string) {
	if !in.CanReceive {
		return nil, fmt.Sprintf("the other cluster rejected it: %s", in.Responses)
	}
	if !in.UseZstd {
		return nil, "zstd is not installed on the other cluster's node"
	}
	if _, err := netip.ParseAddr(in.DstStltIP); err != nil {
		return nil, fmt.Sprintf("the other cluster sent the invalid node address '%s'", in.DstStltIP)
	}
	ports = map[int]int{}
	for volume, port := range in.DstStltPort {
		number, err := strconv.Atoi(volume)
		if err != nil || port < 1 || port > 65535 {
			return nil, fmt.Sprintf("the other cluster sent the invalid volume '%s' or port %d", volume, port)
		}
		ports[number] = port
	}
	return ports, ""
}

// handleLinstorAbort aborts the transfers that a LINSTOR cluster has stopped sending.
func handleLinstorAbort(tx *model.Tx, _ *route.Request, in *v1.LinstorAbort) ([]v1.ApiCallRc, error) {
	for _, t := range allTransfers(tx.World) {
		_, named := in.RscAndSnapNamesToAbort[t.Definition]
		fromCaller := t.From != nil && t.From.Linstor != nil && t.From.Cluster == in.ClusterID
		if named && t.Phase == model.TransferRunning && fromCaller {
			backingup.Fail(tx, t, "the sending cluster aborted it", true)
		}
	}
	return []v1.ApiCallRc{}, nil
}

// deliveryAddress returns the address to which the node of a transfer sends its snapshot, or nil if that is
// not known yet.
func deliveryAddress(t *model.Transfer, volumes []link.ShipVolume) *link.Delivery {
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

func handleLinstorDone(*model.World, *route.Request, *v1.LinstorDone) ([]v1.ApiCallRc, error) {
	return []v1.ApiCallRc{}, nil
}
