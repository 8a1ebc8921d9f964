package netoptions

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const keyTLS = namespace + drbd.OptionTLS

func effectiveNet(s *link.DRBD, c link.DRBDConnection) drbd.NetOptions {
	out := drbd.NetOptions{}
	for _, o := range slices.Concat(s.Net, c.Net) {
		out[o.Name] = o.Value
	}
	return out
}

// checkTLSChange rejects switching TLS on or off for a connection with a satellite that is too old for that.
// before and after are the results of desired.Settings for r.
func checkTLSChange(tx *model.Tx, r *model.Resource, before, after *link.DRBD) error {
	for i, c := range after.Connections {
		name := after.Nodes[i+1].Name
		at := slices.IndexFunc(before.Nodes[1:], func(n link.DRBDNode) bool { return n.Name == name })
		peer, _ := tx.Resources.Get(r.Definition, name)
		if at < 0 || r.Inactive || peer.Inactive || canSwitchTLS(tx.World, r.Node) {
			continue
		}
		had, wants := effectiveNet(before, before.Connections[at]).WantsTLS(), effectiveNet(after, c).WantsTLS()
		if had == wants || (had && !mayBeEncrypted(tx.World, r, peer)) {
			continue
		}
		return apierror.New(v1.FailInvalidProp, "Property '%s' of resource '%s' cannot be changed now.",
			keyTLS, r.Definition).
			Because("the satellite on '%s' is too old to switch its connection to '%s'", r.Node, name).
			Fix("Upgrade the satellite. "+
				"To change only other resources, first set this one's current value with "+
				"'resource-definition set-property %s %s %s'.", r.Definition, keyTLS,
				map[bool]string{true: "yes", false: "no"}[had]).
			Ref("RscDfn", r.Definition)
	}
	return nil
}

// canSwitchTLS is true for a node that has not reported yet, because the switch waits for it.
func canSwitchTLS(w *model.World, node string) bool {
	st, ok := w.NodeStatus.Get(node)
	return !ok || st.Host == nil || st.Host.CanSwitchTLS
}

// mayBeEncrypted is false for a connection that asks for TLS but runs without it, or not at all. Giving up TLS must be
// possible then, because it is the way out.
func mayBeEncrypted(w *model.World, a, b *model.Resource) bool {
	if whyNoTLS(w, a.Node) != "" && whyNoTLS(w, b.Node) != "" {
		return false
	}
	for _, ends := range [][2]*model.Resource{{a, b}, {b, a}} {
		st, ok := w.ResourceStatus.Get(a.Definition, ends[0].Node)
		if !ok || st.DRBD == nil || !w.Online(ends[0].Node) {
			continue
		}
		isConnected := slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
			return l.Peer == ends[1].Node && l.State == drbd.Connected
		})
		if !isConnected || slices.Contains(st.DRBD.ClearText, ends[1].Node) {
			return false
		}
	}
	return true
}

// whyNoTLS returns "" unless the node is known to lack TLS.
func whyNoTLS(w *model.World, node string) string {
	if t, isKnown := toolsOf(w, node); isKnown && t.CheckTLS() != "" {
		return t.CheckTLS()
	}
	if report := w.TLSReport(node); report != nil {
		return report.Problem
	}
	return ""
}

// checkHandshakeDaemon rejects a new replica that could not connect because its node's tlshd does not work.
func checkHandshakeDaemon(w *model.World, d *model.Definition, node string) error {
	report := w.TLSReport(node)
	if report == nil || report.Problem == "" {
		return nil
	}
	isRequired := requiresTLS(w, d, "", "")
	for peer := range w.Resources.Under(d.Name) {
		isRequired = isRequired || (peer.Node != node && requiresTLS(w, d, node, peer.Node))
	}
	if !isRequired {
		return nil
	}
	return gap{node: node, key: keyTLS, reason: report.Problem, fix: report.Correction}.refusal(d)
}

// TLSConflict says which other option of the connection between two nodes rules out the TLS that it asks for, or
// returns "".
func TLSConflict(w *model.World, d *model.Definition, a, b string) string {
	return tlsConflict(propLevels(w, d.Group, d.Name, a, b))
}

func tlsConflict(levels []prop.Level) string {
	if value, _ := prop.Get(keyTLS, levels...); !prop.IsTrue(value) {
		return ""
	}
	// A certificate identifies a node. Only the secret tells its resources apart.
	secret, isSet := prop.Resolve(namespace+"shared-secret", levels...)
	if isSet && secret.Class != prop.ResourceDefinition && secret.Class != prop.ResourceConnection {
		return "the shared-secret of " + secret.Name + " would let an attacker connect different resources"
	}
	net := drbd.NetOptions{}
	for _, name := range []string{"transport", "load-balance-paths"} {
		net[name], _ = prop.Get(namespace+name, levels...)
	}
	return net.TLSConflict()
}

// checkTLSConflict rejects a new conflict, also at a level that has no connections yet.
func checkTLSConflict(before, after []prop.Level) error {
	conflict := tlsConflict(after)
	if conflict == "" || tlsConflict(before) != "" {
		return nil
	}
	tls, _ := prop.Resolve(keyTLS, after...)
	// If TLS was on before, the user has set the other property.
	if old, _ := prop.Get(keyTLS, before...); prop.IsTrue(old) {
		for _, key := range []string{"shared-secret", "transport", "load-balance-paths"} {
			was, _ := prop.Resolve(namespace+key, before...)
			now, isSet := prop.Resolve(namespace+key, after...)
			if isSet && (now.Value != was.Value || now.Name != was.Name) {
				return apierror.New(v1.FailInvalidProp, "Property '%s', set on %s, cannot be used with TLS.",
					namespace+key, now.Name).Because("'%s' is set on %s, and %s", keyTLS, tls.Name, conflict).
					Fix("Use either TLS or this setting.")
			}
		}
	}
	return apierror.New(v1.FailInvalidProp, "Property '%s', set on %s, could not take effect.", keyTLS, tls.Name).
		Because("%s", conflict).Fix("Use either TLS or the other setting.")
}

// RecordUseOfTLS is the rule that sets model.Controller.UsesReplicationTLS.
func RecordUseOfTLS(tx *model.Tx) {
	if c := tx.Controller(); c != nil && !c.UsesReplicationTLS && asksForTLS(tx) {
		next := *c
		next.UsesReplicationTLS = true
		tx.SetController(&next)
	}
}

func asksForTLS(tx *model.Tx) (found bool) {
	check := func(props map[string]string) { found = found || prop.IsTrue(props[keyTLS]) }
	// Reports count too, because a database of an earlier version may already have the property.
	for name := range tx.Touched().Definitions {
		if d, ok := tx.Definitions.Get(name); ok {
			check(d.Props)
		}
		for c := range tx.ResourceConns.Under(name) {
			check(c.Props)
		}
	}
	if !tx.Touched().Durable && len(tx.Touched().DirectNodes) == 0 {
		return found
	}
	check(tx.Props())
	for g := range tx.Groups.All {
		check(g.Props)
	}
	for c := range tx.NodeConns.All {
		check(c.Props)
	}
	return found
}

// requiresTLS reports whether a resource asks for TLS between two nodes, or by default if their names are empty.
func requiresTLS(w *model.World, d *model.Definition, a, b string) bool {
	value, _ := prop.Get(keyTLS, propLevels(w, d.Group, d.Name, a, b)...)
	return prop.IsTrue(value)
}

// whyPeersLackTLS says why a new replica on a node could connect to none of the other disks, or returns "".
func whyPeersLackTLS(w *model.World, d *model.Definition, node string) (problem string) {
	for r := range w.Resources.Under(d.Name) {
		if r.Node == node || !usesDRBD(r) || !replica.HasActiveDisk(r) {
			continue
		}
		reason := whyNoTLS(w, r.Node)
		if reason == "" || !requiresTLS(w, d, node, r.Node) {
			return ""
		}
		problem = "the resource requires TLS, which no node with its data supports; on '" + r.Node + "', " + reason
	}
	return problem
}

// NodesWithoutTLS returns the nodes on which a new replica could not connect because the resource requires TLS, with
// the reasons.
func NodesWithoutTLS(w *model.World, d *model.Definition, stack []v1.LayerType) map[string]string {
	byDefault := requiresTLS(w, d, "", "")
	if !model.HasLayer(stack, v1.LayerTypeDrbd) || (!byDefault && w.NodeConns.Len() == 0) {
		return nil
	}
	out := map[string]string{}
	for n := range w.Nodes.All {
		if _, hasReplica := w.Resources.Get(d.Name, n.Name); hasReplica {
			continue // its connections exist
		}
		isRequired := byDefault
		for r := range w.Resources.Under(d.Name) {
			if c, ok := w.NodeConns.Get(n.Name, r.Node); ok && c.Props[keyTLS] != "" {
				isRequired = isRequired || requiresTLS(w, d, n.Name, r.Node)
			}
		}
		if !isRequired {
			continue
		}
		if problem := whyNoTLS(w, n.Name); problem != "" {
			out[n.Name] = "the resource requires TLS (" + keyTLS + "): " + problem
		} else if problem := whyPeersLackTLS(w, d, n.Name); problem != "" {
			out[n.Name] = problem
		}
	}
	return out
}

// HandshakeProblem says why a node's TLS handshakes with a peer fail, or would fail, or returns "".
func HandshakeProblem(w *model.World, node string, report *link.DRBDReport, l link.DRBDLink) string {
	switch daemon := w.TLSReport(node); {
	case l.TLS && w.IsNodeRevoked(l.Peer):
		return describe.RevokedCause(l.Peer)
	case l.TLS && daemon != nil && daemon.Problem != "":
		return "on " + node + ", " + daemon.Problem
	case slices.Contains(report.FailedHandshakes, l.Peer):
		return "one of the nodes does not accept the other's certificate, or its tlshd does not work"
	}
	return ""
}

// HandshakeFailure is like HandshakeProblem, but only for a connection that is down because of that problem. A peer
// that is offline may just be powered off.
func HandshakeFailure(w *model.World, node string, report *link.DRBDReport, l link.DRBDLink) string {
	isRejected := slices.Contains(report.FailedHandshakes, l.Peer) || w.IsNodeRevoked(l.Peer)
	if l.State == drbd.Connected || (!isRejected && !w.Online(l.Peer)) {
		return ""
	}
	return HandshakeProblem(w, node, report, l)
}

// HandshakeCorrection says what to do about failed handshakes with a peer.
func HandshakeCorrection(w *model.World, peer string) string {
	if w.IsNodeRevoked(peer) {
		return describe.RevokedCorrection(peer)
	}
	return "See the log of tlshd on both nodes, for example with 'journalctl -t tlshd'. " +
		"The nodes keep trying, and never fall back to clear text."
}
