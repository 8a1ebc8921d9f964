package netoptions

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// CheckReconnection rejects stopping the replicas of a resource if an established connection could not return. A stop
// is canceled if a device is opened meanwhile, and the application would then be left without quorum.
func CheckReconnection(w *model.World, d *model.Definition) error {
	for r := range w.Resources.Under(d.Name) {
		st, ok := w.ResourceStatus.Get(d.Name, r.Node)
		if !ok || st.DRBD == nil || !w.Online(r.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			if l.State != drbd.Connected || !requiresTLS(w, d, r.Node, l.Peer) {
				continue
			}
			if cause, fix := whyNoHandshake(w, r.Node, l.Peer); cause != "" {
				return apierror.New(v1.FailInvalidProp, "Resource '%s' cannot be taken down safely.", d.Name).
					Because("if it were opened meanwhile, its replicas could not connect again: %s", cause).
					Fix("%s Or run 'resource-definition set-property %s %s no'. Then repeat the command.",
						fix, d.Name, keyTLS).Ref("RscDfn", d.Name).Ref("Node", r.Node)
			}
		}
	}
	return nil
}

// whyNoHandshake returns empty strings unless a node's next handshake with a peer is known to fail.
func whyNoHandshake(w *model.World, node, peer string) (cause, fix string) {
	own, other := w.TLSReport(node), w.TLSReport(peer)
	if problem := whyNoTLS(w, node); problem != "" {
		if own != nil && own.Problem == problem {
			fix = own.Correction
		}
		return "on '" + node + "', " + problem, cmp.Or(fix, "Remove that cause.")
	}
	if own != nil && other != nil && other.Problem == "" && own.External != other.External {
		return "only one of '" + node + "' and '" + peer + "' runs a tlshd with your own certificates",
			"Configure tlshd on all nodes, or on none."
	}
	return "", ""
}
