package replicationtls_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const (
	keyTLS   = "DrbdOptions/Net/tls"
	dataPath = "/v1/resource-definitions/data"
)

type fixture struct {
	*clustertest.Cluster
	t *testing.T
	// afterStep is called whenever a satellite has changed a connection.
	afterStep atomic.Pointer[func(ctx context.Context, node string)]
}

type observedHost struct {
	*simhost.Process
	node string
	f    *fixture
}

func (h observedHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	res, err := h.Process.Run(ctx, c)
	isChange := slices.Contains(c.Argv, "disconnect") || slices.Contains(c.Argv, "adjust")
	if hook := h.f.afterStep.Load(); hook != nil && isChange {
		(*hook)(ctx, h.node)
	}
	return res, err
}

// run starts a cluster with the resource "data" of a group.
func run(t *testing.T, nodes int, group string, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{Cluster: clustertest.New(t), t: t}
		defer f.Close()
		f.WrapHost = func(n *cluster.Node, h hostio.Host) hostio.Host {
			return observedHost{h.(*simhost.Process), n.Name, f}
		}
		f.StartWithDRBD(nodes)
		f.Spawn(group, "data")
		settle()
		test(t, f)
	})
}

func settle() { time.Sleep(time.Minute) } // simulated time

func (f *fixture) onStep(hook func(ctx context.Context, node string)) { f.afterStep.Store(&hook) }

func (f *fixture) setTLS(value string) {
	f.Must("POST", "/v1/controller/properties", v1.VolumeModify{OverrideProps: map[string]string{keyTLS: value}})
	settle()
}

// connections returns the established connections in the kernels, such as "n1=n2" with TLS and "n1-n2" without.
func (f *fixture) connections() (out []string) {
	for i := 1; f.Node(fmt.Sprint("n", i)) != nil; i++ {
		node := fmt.Sprint("n", i)
		for peer, isEncrypted := range f.Node(node).DRBD.Encryption("data") {
			if node < peer {
				out = append(out, node+map[bool]string{true: "=", false: "-"}[isEncrypted]+peer)
			}
		}
	}
	slices.Sort(out)
	return out
}

func (f *fixture) expect(want string) {
	f.t.Helper()
	if got := strings.Join(f.connections(), " "); got != want {
		f.t.Fatalf("connections = %q, want %q; alerts: %+v", got, want, f.AlertsOfKind(v1.AlertConfig))
	}
}

func (f *fixture) expectAlert(message, cause string) {
	f.t.Helper()
	if a, _ := f.AlertAbout(message); a.Severity != v1.AlertCritical || !strings.Contains(a.Cause, cause) {
		f.t.Fatalf("alerts = %+v, want %q because %q", f.AlertsOfKind(v1.AlertConfig), message, cause)
	}
}

// writeAtEachStep also checks that no more than one connection is down. It returns a check of the replicas' data.
func (f *fixture) writeAtEachStep(writer string) (verify func(nodes ...string)) {
	f.HoldOpen(writer)
	var mu sync.Mutex
	count, all := 0, len(f.connections())
	f.onStep(func(context.Context, string) {
		mu.Lock()
		defer mu.Unlock()
		count++
		err := f.Node(writer).Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, fmt.Sprint(count))
		if now := f.connections(); err != nil || len(now) < all-1 {
			f.t.Errorf("with the connections %q, a write returns %v", now, err)
		}
	})
	return func(nodes ...string) {
		mu.Lock()
		defer mu.Unlock()
		f.ExpectReads(fmt.Sprint(count), nodes...)
	}
}

func TestSwitchUnderAWriter(t *testing.T) {
	const all = "n1=n2 n1=n3 n2=n3"
	for _, c := range []struct {
		group, writer, want string
		nodes               int
	}{
		{"three", "n1", all, 3}, {"three", "n3", all, 3}, {"two", "n1", all, 3}, {"two", "n3", all, 3},
		{"three", "n4", "n1=n2 n1=n3 n1=n4 n2=n3 n2=n4 n3=n4", 4},
	} {
		t.Run(c.group+" "+c.writer, func(t *testing.T) {
			run(t, c.nodes, c.group, func(_ *testing.T, f *fixture) {
				f.Must("POST", dataPath+"/resources/"+c.writer+"/make-available", v1.ResourceMakeAvailable{})
				settle()
				verify := f.writeAtEachStep(c.writer)
				f.setTLS("yes")
				f.expect(c.want)
				verify("n1", "n2", "n3")
				f.ExpectAlerts()
				f.setTLS("no")
				f.expect(strings.ReplaceAll(c.want, "=", "-"))
				verify("n1", "n2", "n3")
				f.ExpectAlerts()
			})
		})
	}
}

func TestTwoDisksWaitWhileInUse(t *testing.T) {
	run(t, 2, "two", func(t *testing.T, f *fixture) {
		f.HoldOpen("n1")
		f.onStep(func(context.Context, string) {
			if len(f.connections()) == 0 {
				t.Error("the only connection was closed")
			}
		})
		f.setTLS("yes")
		f.expect("n1-n2")
		f.expectAlert("not encrypted", "no quorum")
		f.afterStep.Store(nil)
		f.Node("n1").Machine.Release(clustertest.DRBDDevice)
		settle()
		f.expect("n1=n2")
	})
}

// openingPeer starts to use the resource just before a request to switch arrives.
type openingPeer struct {
	link.Peer
	open func()
}

func (p openingPeer) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.DRBD.SwitchTLS != nil }) {
		p.open()
		time.Sleep(time.Second) // simulated time, in which the kernel's event arrives
	}
	return p.Peer.Apply(ctx, set)
}

func TestUseAfterTheDecisionKeepsTheConnection(t *testing.T) {
	run(t, 2, "two", func(t *testing.T, f *fixture) {
		open := sync.OnceFunc(func() {
			if err := f.Node("n1").Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
				t.Error(err)
			}
		})
		f.StopController()
		f.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return openingPeer{p, open} }
		f.StartController()
		settle()
		f.setTLS("yes")
		f.expect("n1-n2")
		f.expectAlert("not encrypted", "no quorum")
	})
}

func TestTwoPrimariesWait(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.Must("PUT", dataPath,
			v1.VolumeModify{OverrideProps: map[string]string{"DrbdOptions/Net/allow-two-primaries": "yes"}})
		f.HoldOpen("n1")
		f.HoldOpen("n2")
		f.setTLS("yes")
		f.expect("n1-n2 n1-n3 n2-n3")
		f.expectAlert("not encrypted", "at the same time")
	})
}

func TestLastPathOfADisklessPrimaryIsKept(t *testing.T) {
	run(t, 3, "two", func(_ *testing.T, f *fixture) {
		f.HoldOpen("n3")
		f.PowerOff("n2")
		f.setTLS("yes")
		f.expect("n1-n3")
		if a, _ := f.AlertAbout("not encrypted"); a.Severity != v1.AlertCritical {
			f.t.Errorf("alert = %+v", a)
		}
		f.WriteData("n3", "kept")
		f.PowerOn("n2")
		settle()
		f.expect("n1=n2 n1=n3 n2=n3")
		f.ExpectReads("kept", "n1", "n2")
	})
}

func TestNewConnectionsStartWithTLS(t *testing.T) {
	run(t, 3, "three", func(t *testing.T, f *fixture) {
		f.HoldOpen("n1")
		f.Node("n3").DRBD.SetTLSDaemon(simhost.TLSDaemonDead)
		f.setTLS("yes")
		f.expect("n1-n3 n1=n2 n2-n3")
		f.expectAlert("not encrypted", "on 'n3', tlshd is not running")
		shown := cluster.Get[[]v1.Resource](f, dataPath+"/resources")[0].LayerObject.DRBD.Connections
		if !shown["n2"].TLS || shown["n3"].TLS {
			t.Errorf("the API shows the connections of n1 as %+v", shown)
		}
		f.ExpectRejected("POST", "/v1/resource-groups/three/spawn",
			v1.ResourceGroupSpawn{ResourceDefinitionName: "more", VolumeSizes: []int64{4096}}, "tlshd is not running")
		f.Node("n3").DRBD.SetTLSDaemon(simhost.TLSDaemonSupervised)
		settle()
		f.onStep(func(context.Context, string) {
			if now := strings.Join(f.connections(), " "); strings.Contains(now, "-") {
				t.Errorf("connections = %q", now)
			}
		})
		f.AddNode("n4", 64<<20)
		f.Register("n4")
		f.Must("POST", dataPath+"/resources/n4/make-available", v1.ResourceMakeAvailable{})
		settle()
		f.expect("n1=n2 n1=n3 n1=n4 n2=n3 n2=n4 n3=n4")
	})
}

func TestFaultAtEveryStep(t *testing.T) {
	tools.SkipIfShort(t, "it starts 28 clusters")
	faults := map[string]func(f *fixture, node string, restore func()){
		"controller": func(f *fixture, _ string, _ func()) { f.StopController(); f.StartController() },
		"satellite": func(f *fixture, node string, _ func()) {
			f.Node(node).Stop()
			settle()
			f.Node(node).Start(f.Logger())
		},
		"reboot": func(f *fixture, node string, _ func()) {
			if node != "n1" {
				f.Reboot(node)
			}
		},
		"restore": func(f *fixture, _ string, restore func()) {
			restore()
			settle()
			f.Must("PUT", clustertest.ComparisonPath, nil)
		},
	}
	for name, fault := range faults {
		for step := int32(1); step <= 7; step++ { // the eighth step establishes the first connection again
			t.Run(fmt.Sprint(name, step), func(t *testing.T) {
				run(t, 3, "three", func(_ *testing.T, f *fixture) { switchWithFault(f, step, fault) })
			})
		}
	}
}

func switchWithFault(f *fixture, step int32, fault func(f *fixture, node string, restore func())) {
	f.HoldOpen("n1")
	restore := f.BackUpDatabase()
	var steps atomic.Int32
	reached, resume := make(chan string, 1), make(chan struct{})
	f.onStep(func(ctx context.Context, node string) {
		// The first steps only add the option to the files.
		if len(f.connections()) < 3 && steps.Add(1) == step {
			reached <- node
			select {
			case <-resume:
			case <-ctx.Done():
			}
		}
	})
	go f.Call("PUT", dataPath, v1.VolumeModify{OverrideProps: map[string]string{keyTLS: "yes"}})
	node := <-reached
	synctest.Wait()
	f.WriteData("n1", "during")
	fault(f, node, restore)
	f.WriteData("n1", "after")
	close(resume)
	time.Sleep(5 * time.Minute) // simulated time
	f.expect("n1=n2 n1=n3 n2=n3")
	f.ExpectReads("after", "n1", "n2", "n3")
}

// oldSatellite hides what a satellite of the previous version does not send.
type oldSatellite struct{ link.Peer }

func (p oldSatellite) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	w, err := p.Peer.Hello(ctx, h)
	w.CanSwitchTLS, w.ReplicationKey = false, nil
	return w, err
}

func TestOldSatelliteIsRefused(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.StopController()
		f.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return oldSatellite{p} }
		f.StartController()
		settle()
		f.ExpectRejected("PUT", dataPath, v1.VolumeModify{OverrideProps: map[string]string{keyTLS: "yes"}}, "too old")
	})
}
