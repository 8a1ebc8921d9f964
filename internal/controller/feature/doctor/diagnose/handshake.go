package diagnose

import (
	"cmp"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

const tlshdLogAdvice = "the log of tlshd on both nodes ('journalctl -t tlshd')"

func (p *pair) usesTLS() bool { return p.a.Links[p.b.Node].UsesTLS || p.b.Links[p.a.Node].UsesTLS }

// checkHandshake reports a pair whose TLS handshake fails. It proposes no reconnect, because the satellites repeat the
// handshake. isOnlyProblem is false if the data would keep the nodes apart too.
func (d *doctor) checkHandshake(p *pair) (isOnlyProblem bool) {
	problem := cmp.Or(p.a.Links[p.b.Node].HandshakeProblem, p.b.Links[p.a.Node].HandshakeProblem)
	if problem == "" {
		return false
	}
	summary := DescribeHandshake(p.a.Node, p.b.Node, problem) + " See " + tlshdLogAdvice +
		". The nodes keep trying, and never fall back to clear text."
	d.addFinding(v1.DoctorFinding{Kind: v1.DoctorDisconnected, Nodes: p.names(), Since: p.standAloneSince(),
		OutOfSyncKiB: p.outOfSyncKiB(), Message: strings.Join(append([]string{summary}, p.details...), " ")})
	return p.relation <= relationBehind || p.relation == relationUnknown
}

// DescribeHandshake says that a problem with TLS keeps two nodes apart.
func DescribeHandshake(a, b, problem string) string {
	return fmt.Sprintf("%s and %s are not connected, because their TLS handshake fails: %s.", a, b, problem)
}
