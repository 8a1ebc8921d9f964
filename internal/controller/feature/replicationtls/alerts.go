package replicationtls

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func checkResource(f *health.Collector, d *model.Definition, _ health.Health) {
	for r := range f.World.Resources.Under(d.Name) {
		if report := reportOf(f.World, d, r.Node); report != nil && isActive(r) && f.World.Online(r.Node) {
			checkHandshakes(f, d, r.Node, report)
			checkAuthentication(f, d, r.Node, report)
		}
	}
	all := differing(f.World, d)
	if len(all) == 0 {
		return
	}
	// A connection that needs the user is more important than one that waits for its turn.
	shown, why := all[0], &blocker{cause: "the connections are being switched, one at a time"}
	for _, c := range all {
		if b := findBlocker(f.World, d, c); b != nil && why.correction == "" && d.DRBD.TLSSwitch == nil {
			shown, why = c, b
		}
	}
	f.Add("switch TLS "+why.cause+message(shown), d.Name, func() v1.Alert {
		a := v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning, Message: message(shown), Cause: why.cause,
			Correction: "The switch continues automatically.",
			Command:    "holdfast resource list -r " + d.Name}
		if why.correction != "" {
			a.Correction = why.correction + " The switch then continues automatically."
		}
		if why.correction != "" && shown.wantsTLS {
			a.Severity = v1.AlertCritical
		}
		return a
	})
}

func message(c connection) string {
	if c.wantsTLS {
		return "Replication is not encrypted, although DrbdOptions/Net/tls is set."
	}
	return "Replication still uses TLS, although DrbdOptions/Net/tls is not set."
}

// checkHandshakes reports a node whose handshakes fail, or would fail. Established connections do not need tlshd.
func checkHandshakes(f *health.Collector, d *model.Definition, node string, report *link.DRBDReport) {
	usesTLS := slices.ContainsFunc(report.Links, func(l link.DRBDLink) bool { return l.TLS })
	switch daemon := f.World.TLSReport(node); {
	case usesTLS && daemon != nil && daemon.Problem != "":
		f.Add("tlshd "+node, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertCritical, Node: node,
				Message: node + " cannot establish encrypted connections.", Cause: daemon.Problem,
				Correction: daemon.Correction, Command: "holdfast explain node " + node}
		})
	case len(report.FailedHandshakes) > 0:
		peer := report.FailedHandshakes[0]
		f.Add("handshake "+node+" "+peer, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertCritical, Node: node,
				Message:    "The TLS handshake of " + node + " with " + peer + " fails.",
				Cause:      netoptions.HandshakeProblem(f.World, node, report, link.DRBDLink{Peer: peer, TLS: true}),
				Correction: netoptions.HandshakeCorrection(f.World, peer),
				Command:    "holdfast explain resource " + d.Name}
		})
	}
}

// checkAuthentication reports a node whose handshakes are served by a daemon that is not known to demand certificates.
// The kernel hands them to any daemon, and the only way to prevent that would be to stop replicating.
func checkAuthentication(f *health.Collector, d *model.Definition, node string, report *link.DRBDReport) {
	daemon := f.World.TLSReport(node)
	usesTLS := slices.ContainsFunc(report.Links, func(l link.DRBDLink) bool { return l.TLS })
	if daemon == nil || !daemon.Foreign || !usesTLS {
		return
	}
	f.Add("foreign tlshd "+node, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertCritical, Node: node,
			Message: node + " may accept replication peers that have no certificate.",
			Cause: "its handshakes are not served by Holdfast's tlshd; that of ktls-utils accepts anonymous clients, " +
				"so a man in the middle can read and change the data",
			Correction: "Stop that daemon, and run 'holdfast-satellite tlshd DIRECTORY' with your certificates " +
				"instead; see docs/howto/replication-tls.md.",
			Command: "holdfast explain node " + node}
	})
}
