package drbd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// useNetworks connects all nodes over the networks 10.N.0.0.
func (l *simCluster) useNetworks(networks ...int) {
	var all []link.DRBDConnection
	for a := range l.nodes {
		for b := range a {
			c := link.DRBDConnection{A: l.spec.Nodes[a].Name, B: l.spec.Nodes[b].Name}
			for _, n := range networks {
				c.Paths = append(c.Paths, link.DRBDPath{Name: fmt.Sprint("net", n), PortA: 7000, PortB: 7000,
					AddressA: fmt.Sprintf("10.%d.0.%d", n, a+1), AddressB: fmt.Sprintf("10.%d.0.%d", n, b+1)})
			}
			all = append(all, c)
		}
	}
	l.updateInstructions(func(d *link.DRBD) {
		d.Connections, d.Options = all, []link.DRBDOption{{Name: "quorum", Value: "majority"}}
	})
}

func (n *simNode) usesNetwork(network int) bool {
	res, err := n.process.Run(n.cluster.t.Context(), hostio.Command("drbdsetup", "events2", "--now", "web"))
	if err != nil {
		n.cluster.t.Fatal(err)
	}
	return strings.Contains(string(res.Stdout), fmt.Sprintf("local:ipv4:10.%d.", network))
}

func TestEstablishedPathIsDeletedUnderAPrimary(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	l.useNetworks(0, 1)
	l.settle()
	l.nodes[0].mustRun("drbdsetup", "primary", "web")
	l.useNetworks(1)
	if got := diskStates(l.settle()); got != "UpToDate UpToDate UpToDate" {
		t.Errorf("the disks are %s", got)
	}
	for _, n := range l.nodes {
		if n.usesNetwork(0) || !n.usesNetwork(1) {
			t.Errorf("%s has not switched to the remaining path", n.m.Name())
		}
	}
}

func TestDeletedPathIsKeptWhileThePrimaryNeedsIt(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	l.useNetworks(0, 1)
	l.settle()
	primary := l.nodes[0]
	primary.mustRun("drbdsetup", "primary", "web")
	l.net.Isolate("n3")
	l.useNetworks(1)
	unapplied := l.settle()[0].DRBD.Unapplied
	if !slices.ContainsFunc(unapplied, func(w string) bool { return strings.Contains(w, "uses a deleted path") }) {
		t.Errorf("the unapplied settings are %q", unapplied)
	}
	for _, n := range l.nodes {
		if got := strings.Join(n.commands(), "\n"); strings.Contains(got, "disconnect") {
			t.Errorf("%s has closed a connection:\n%s", n.m.Name(), got)
		}
	}
	l.net.HealAll()
	if l.settle(); primary.usesNetwork(0) {
		t.Error("the deleted path is still there after the third node has returned")
	}
}
