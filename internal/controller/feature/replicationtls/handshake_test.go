package replicationtls_test

import (
	"bytes"
	"context"
	"strings"
	"testing"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// interrupt makes n1 and n2 shake hands again.
func (f *fixture) interrupt() {
	f.Network.Cut("n1", "n2")
	f.Network.Heal("n1", "n2")
	settle()
}

func TestDeadDaemon(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.setTLS("yes")
		f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonDead)
		settle()
		f.expect("n1=n2 n1=n3 n2=n3")
		f.expectAlert("n2 cannot establish", "tlshd is not running")
		f.StopController()
		f.interrupt()
		f.expect("n1=n3 n2=n3")
		f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonSupervised)
		settle()
		f.expect("n1=n2 n1=n3 n2=n3")
	})
}

func TestForeignCertificate(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.setTLS("yes")
		f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonExternal)
		f.interrupt()
		f.expect("n1=n3 n2=n3")
		f.expectAlert("TLS handshake of n1 with n2 fails", "certificate")
		if alerts := f.AlertsOfKind(v1.AlertStandAlone); len(alerts) > 0 {
			f.t.Errorf("a split brain is suspected: %+v", alerts)
		}
	})
}

func TestAdministratorsDisconnectIsKept(t *testing.T) {
	run(t, 3, "three", func(t *testing.T, f *fixture) {
		f.setTLS("yes")
		f.StopController()
		disconnect := hostio.Command("drbdsetup", "disconnect", "data", "2")
		if _, err := hostio.RunChecked(t.Context(), f.Node("n1").Machine, disconnect); err != nil {
			t.Fatal(err)
		}
		settle()
		f.expect("n1=n3 n2=n3")
	})
}

func TestRotationKeepsAnOfflineNodeTrusted(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.setTLS("yes")
		f.Node("n2").Stop()
		f.Must("POST", "/v1/controller/rotate-ca", nil)
		settle()
		f.interrupt()
		f.expect("n1=n2 n1=n3 n2=n3")
	})
}

func TestLostNodeIsNoLongerTrusted(t *testing.T) {
	run(t, 4, "three", func(t *testing.T, f *fixture) {
		f.setTLS("yes")
		certificate, _ := f.Node("n4").Machine.ReadFile(t.Context(), "/var/lib/tlshd-certificate.pem")
		isTrusted := func() bool {
			trusted, _ := f.Node("n1").Machine.ReadFile(t.Context(), "/var/lib/tlshd-trust.pem")
			return bytes.Contains(trusted, certificate)
		}
		before := isTrusted()
		f.Node("n4").Stop()
		settle()
		f.Must("DELETE", "/v1/nodes/n4/lost", nil)
		settle()
		if after := isTrusted(); !before || after {
			t.Errorf("n4 is trusted: %v before, %v after", before, after)
		}
	})
}

type renamedHost struct {
	link.Peer
	uname     string
	hidesDRBD bool
}

func (p renamedHost) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	w, err := p.Peer.Hello(ctx, h)
	w.Uname = p.uname
	if p.hidesDRBD {
		w.Layers = nil
	}
	return w, err
}

func TestNoCertificateForAnotherHost(t *testing.T) {
	for _, claim := range []renamedHost{{uname: "n1"}, {uname: "N1"}, {uname: "n1."}, {uname: "*"},
		{uname: "n1", hidesDRBD: true}, {uname: "N1", hidesDRBD: true}} {
		run(t, 4, "three", func(t *testing.T, f *fixture) {
			f.setTLS("yes")
			f.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
				if n.Name == "n4" {
					return renamedHost{p, claim.uname, claim.hidesDRBD}
				}
				return p
			}
			for range 2 {
				f.StopController()
				f.StartController()
				settle()
				// The name of another node gets it quarantined, which leaves its own certificate unchanged.
				n, _ := f.World().Nodes.Get("n4")
				st, _ := f.World().NodeStatus.Get("n4")
				isQuarantined := st.State == model.ConnQuarantined
				if isQuarantined != (strings.EqualFold(claim.uname, "n1") && !claim.hidesDRBD) {
					t.Errorf("as %+v, n4 is %s", claim, st.State)
				}
				if n.Certificate != nil && (!isQuarantined || n.Certificate.Host != "n4") {
					t.Errorf("n4 has a certificate for %q", n.Certificate.Host)
				}
			}
			f.interrupt()
			f.expect("n1=n2 n1=n3 n2=n3")
		})
	}
}

func TestNoReplicaForANodeThatHidDRBDToClaimAHostName(t *testing.T) {
	run(t, 4, "three", func(_ *testing.T, f *fixture) {
		f.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
			if n.Name == "n4" {
				return renamedHost{p, "n1", true}
			}
			return p
		}
		f.StopController()
		f.StartController()
		settle()
		f.Node("n4").Stop()
		f.StopController()
		f.StartController() // which does not know the layers of n4
		settle()
		f.ExpectRejected("POST", dataPath+"/resources/n4", v1.ResourceCreate{Resource: &v1.Resource{
			NodeName: "n4", Flags: []string{"DRBD_DISKLESS"}}}, "host name 'n1' of node 'n1'")
	})
}

func TestOwnDaemons(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.Node("n1").DRBD.SetTLSDaemon(simhost.TLSDaemonExternal)
		f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonExternal)
		f.setTLS("yes")
		f.expect("n1-n3 n1=n2 n2-n3")
		f.expectAlert("not encrypted", "your own certificates")
		f.Node("n3").DRBD.SetTLSDaemon(simhost.TLSDaemonExternal)
		settle()
		f.expect("n1=n2 n1=n3 n2=n3")
		f.ExpectAlerts()
	})
}

func TestForeignDaemonRaisesAnAlert(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.Node("n1").DRBD.SetTLSDaemon(simhost.TLSDaemonExternal)
		f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonForeign)
		f.Node("n3").DRBD.SetTLSDaemon(simhost.TLSDaemonExternal)
		f.setTLS("yes")
		f.expectAlert("n2 may accept replication peers", "anonymous clients")
		f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonExternal)
		settle()
		f.ExpectAlerts()
	})
}
