package faults_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// attack changes what a satellite sends. Nil functions change nothing.
type attack struct {
	welcome func(*wire.Welcome) error
	report  func(*wire.Report)
}

type hostilePeer struct {
	link.Peer
	attack
}

// viaJSON returns the copy of a message that the controller would decode.
func viaJSON[T any](in T) (out T) {
	data, err := json.Marshal(in)
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	if err != nil {
		panic(err)
	}
	return out
}

func (p hostilePeer) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	w, err := p.Peer.Hello(ctx, h)
	if err == nil && p.welcome != nil {
		w = viaJSON(w)
		err = p.welcome(&w)
	}
	return w, err
}

func (p hostilePeer) Watch(ctx context.Context, f wire.Fence, send func(wire.Report)) error {
	return p.Peer.Watch(ctx, f, func(rep wire.Report) {
		if p.report != nil && !rep.Heartbeat {
			rep = viaJSON(rep)
			p.report(&rep)
		}
		send(rep)
	})
}

// attackedCluster returns a cluster in which n4 is hostile. The resource "data" is on n1, n2 and n3, and the
// resource "shared" is on those nodes and on n4.
func attackedCluster(t *testing.T, a attack) *clustertest.Cluster {
	tools.SkipIfShort(t, "each attack needs a cluster of its own")
	c := clustertest.WithDRBD(t, 3)
	c.Spawn("three", "data")
	c.Spawn("three", "shared")
	c.AddNode("n4", 64<<20)
	c.Register("n4")
	c.Must("POST", "/v1/resource-definitions/shared/resources",
		[]v1.ResourceCreate{clustertest.ReplicaRequest("n4", "pool")})
	time.Sleep(time.Minute) // simulated time
	c.Must("POST", "/v1/resource-definitions/shared/snapshots", v1.Snapshot{Name: "snap"})
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "honest", SelectFilter: &v1.AutoSelectFilter{
		PlaceCount: new(v1.FlexInt(3)), NodeNameList: []string{"n1", "n2", "n3"}}})
	setAttack(c, a)
	return c
}

func setAttack(c *clustertest.Cluster, a attack) {
	synctest.Wait()
	c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
		if n.Name == "n4" {
			return hostilePeer{p, a}
		}
		return p
	}
	c.Must("PUT", "/v1/nodes/n4/reconnect", nil)
	time.Sleep(3 * time.Minute) // simulated time
}

// expectOthersWork checks that the other nodes' resources, the API and the metrics work.
func expectOthersWork(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	w := c.World()
	if reason := w.ControllerStatus().SafeModeReason; reason != "" {
		t.Fatalf("the controller is in safe mode: %s", reason)
	}
	for _, path := range []string{"/metrics", "/health", "/v1/status", "/v1/nodes", "/v1/view/resources",
		"/v1/view/storage-pools", "/v1/view/snapshots", "/v1/error-reports", "/v1/doctor", "/v1/space-report"} {
		if status, body := c.Call("GET", path, nil); status != 200 || len(body) > 1<<20 {
			t.Errorf("GET %s: status %d, %d bytes: %.300s", path, status, len(body), body)
		}
	}
	c.Spawn("honest", "later")
	c.Must("PUT", "/v1/resource-definitions/data/volume-definitions/0", map[string]int{"size_kib": 4 << 20})
	healthy := map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"}
	c.AwaitDisks("later", healthy)
	c.AwaitDisks("data", healthy)
	for _, a := range cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts {
		if slices.Contains(a.Resources, "data") {
			t.Errorf("a resource of other nodes has an alert: %+v", a)
		}
	}
}

func refusal(r wire.ErrorResponse) attack {
	r.Problem.Message = "No."
	return attack{welcome: func(*wire.Welcome) error { return &link.RefusedError{ErrorResponse: r} }}
}

func onWelcome(change func(*wire.Welcome)) attack {
	return attack{welcome: func(w *wire.Welcome) error { change(w); return nil }}
}

func onReplica(change func(*wire.ResourceReport)) attack {
	return attack{report: func(rep *wire.Report) {
		for i, r := range rep.Resources {
			if r.Name == "shared" {
				change(&rep.Resources[i])
			}
		}
	}}
}

func numbers(from, to int) (out []int) {
	for n := to; n >= from; n-- {
		out = append(out, n)
	}
	return out
}

func TestHostileNodeHarmsOnlyItself(t *testing.T) {
	forged := strings.Repeat("0", 64) + ` 9999999999 999999 999999 "x"`
	for name, tc := range map[string]struct {
		attack
		want model.ConnState
	}{
		"newer epoch without proof": {refusal(wire.ErrorResponse{Superseded: true}), model.ConnQuarantined},
		"newer epoch with a forged proof": {refusal(wire.ErrorResponse{Superseded: true, Stamp: forged}),
			model.ConnQuarantined},
		"newer epoch with an old proof": {attack{welcome: func(w *wire.Welcome) error {
			return refusal(wire.ErrorResponse{Superseded: true, Stamp: w.Stamp}).welcome(w)
		}}, model.ConnQuarantined},
		"forged revision":     {onWelcome(func(w *wire.Welcome) { w.Stamp = forged }), model.ConnOnline},
		"refusal as online":   {refusal(wire.ErrorResponse{State: "ONLINE"}), model.ConnQuarantined},
		"host name of a peer": {onWelcome(func(w *wire.Welcome) { w.Uname = "n1" }), model.ConnQuarantined},
		"malformed host name": {onWelcome(func(w *wire.Welcome) { w.Uname = "a\"\n}" }), model.ConnQuarantined},
		"many warnings": {onWelcome(func(w *wire.Welcome) { w.Warnings = make([]string, 1e5) }),
			model.ConnQuarantined},
		"all minors and ports": {onWelcome(func(w *wire.Welcome) {
			w.Running = []wire.DRBDRunning{{Name: "x", Minors: numbers(1000, 2000), Ports: numbers(7000, 7999)}}
		}), model.ConnOnline},
		"only heartbeats": {attack{report: func(r *wire.Report) { *r = wire.Report{Heartbeat: true} }},
			model.ConnOffline},
		"foreign resources": {attack{report: func(r *wire.Report) {
			r.Resources = append(r.Resources, wire.ResourceReport{Name: "data", Progress: "gone"})
			r.Services = &wire.ServicesResponse{Services: []string{"data"}}
		}}, model.ConnOnline},
		"long text": {onReplica(func(r *wire.ResourceReport) {
			r.Problem = &v1.ApiCallRc{Message: strings.Repeat("é", 1<<20)}
		}), model.ConnOnline},
		"many links": {onReplica(func(r *wire.ResourceReport) { r.DRBD.Links = make([]wire.DRBDLink, 1e4) }),
			model.ConnQuarantined},
		"repeated link": {onReplica(func(r *wire.ResourceReport) { r.DRBD.Links = slices.Repeat(r.DRBD.Links, 2) }),
			model.ConnOnline},
		"repeated state": {onReplica(func(r *wire.ResourceReport) { r.DRBD.Suspended = []string{"user", "user"} }),
			model.ConnQuarantined},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := attackedCluster(t, tc.attack)
				defer c.Close()
				c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{
					OverrideProps: map[string]string{"MinorNrAutoRange": "1000-2000"}})
				if st, _ := c.World().NodeStatus.Get("n4"); st.State != tc.want {
					t.Errorf("the node is %s (%s), want %s", st.State, st.Reason, tc.want)
				}
				expectOthersWork(t, c)
			})
		})
	}
}

// TestHostNameClaimedBeforeBecomingAPeer lets a node without replicas claim a name, and then tries to give it one.
func TestHostNameClaimedBeforeBecomingAPeer(t *testing.T) {
	claim := onWelcome(func(w *wire.Welcome) { w.Uname = "n1" })
	for name, attacks := range map[string][]attack{
		"at once":       {claim},
		"in upper case": {onWelcome(func(w *wire.Welcome) { w.Uname = "N1" })},
		"first without DRBD": {onWelcome(func(w *wire.Welcome) {
			w.Uname, w.Layers = "n1", []v1.LayerType{v1.LayerTypeStorage}
		}), claim},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 3)
				defer c.Close()
				c.Spawn("three", "data")
				c.AddNode("n4", 64<<20)
				c.Register("n4")
				for _, a := range attacks {
					setAttack(c, a)
				}
				c.Must("PUT", "/v1/nodes/n1/reconnect", nil)
				c.Call("POST", "/v1/resource-definitions/data/resources/n4/make-available", struct{}{})
				time.Sleep(time.Minute) // simulated time
				if st, _ := c.World().NodeStatus.Get("n4"); st.State != model.ConnQuarantined {
					t.Errorf("the node is %s", st.State)
				}
				for _, node := range []string{"n1", "n2", "n3"} {
					st, _ := c.World().ResourceStatus.Get("data", node)
					if st.Problem != nil || !c.World().Online(node) {
						t.Errorf("%s is offline, or has the problem %+v", node, st.Problem)
					}
				}
			})
		})
	}
}

func TestQuarantineLastsUntilReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		attempts := 0
		c := attackedCluster(t, onWelcome(func(w *wire.Welcome) { attempts++; w.Version = 99 }))
		defer c.Close()
		time.Sleep(2 * time.Hour) // simulated time, beyond the eviction of an offline node
		n := cluster.Get[v1.Node](c, "/v1/nodes/n4")
		isShown := n.Quarantined && n.ConnectionStatus == "OFFLINE" && strings.Contains(n.ConnectionReason, "99")
		if !isShown || len(n.Flags) > 0 || attempts != 1 {
			t.Errorf("after %d attempts, the node is %+v", attempts, n)
		}
		if got := c.AlertsOfKind(v1.AlertQuarantined); len(got) != 1 || got[0].Node != "n4" {
			t.Errorf("alerts: %+v", got)
		}
		setAttack(c, attack{})
		if !c.World().Online("n4") {
			t.Error("the repaired node is not online after a reconnect")
		}
	})
}

// mutate replaces random values in v with hostile values. It reaches every field of a message.
func mutate(r *rand.Rand, v reflect.Value, depth int) {
	hit := depth > 0 && r.IntN(12) == 0
	switch k := v.Kind(); {
	case !v.CanSet():
	case k == reflect.Struct:
		for _, field := range v.Fields() {
			mutate(r, field, depth+1)
		}
	case k == reflect.Pointer && hit && v.IsNil():
		v.Set(reflect.New(v.Type().Elem()))
		mutate(r, v.Elem(), depth+1)
	case k == reflect.Pointer && !hit && !v.IsNil():
		mutate(r, v.Elem(), depth+1)
	case k == reflect.Slice:
		if hit {
			extra := []reflect.Value{v, reflect.MakeSlice(v.Type(), 1, 1)}[r.IntN(2)]
			v.Set(reflect.AppendSlice(v.Slice(0, r.IntN(v.Len()+1)), extra))
		}
		for i := range v.Len() {
			mutate(r, v.Index(i), depth+1)
		}
	case hit:
		replace(r, v)
	}
}

func replace(r *rand.Rand, v reflect.Value) {
	texts := []string{"", "data", "shared", "data/snapshots", "n1", "N2", "gone", "failed", "Primary", "StandAlone",
		"Connected", "UpToDate", "Failed", "../..", "\x00\n\"", strings.Repeat("x", 1<<15)}
	switch v.Kind() {
	case reflect.String:
		v.SetString(texts[r.IntN(len(texts))])
	case reflect.Int, reflect.Int64:
		v.SetInt([]int64{0, 1, -1, 31, 1000, math.MaxInt64, math.MinInt64}[r.IntN(7)])
	case reflect.Float64:
		v.SetFloat([]float64{0, 100, math.MaxFloat64, -math.MaxFloat64}[r.IntN(4)])
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		replace(r, key)
		replace(r, value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	default:
		v.SetZero()
	}
}

// FuzzHostileNode mutates the messages of a node. The overlay is JSON that is decoded on top of each report.
func FuzzHostileNode(f *testing.F) {
	for seed := range uint64(4) {
		f.Add(seed, `{}`)
	}
	f.Add(uint64(1), `{"pools":[{"free_kib":9223372036854775807,"total_kib":-9,"granularity_kib":9007199254740993}]}`)
	f.Add(uint64(3), `{"errors":[{"id":"6ABCDEF0-12345-000001","time_ms":9223372036854775807}]}`)
	f.Fuzz(func(t *testing.T, seed uint64, overlay string) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			a := attack{report: func(rep *wire.Report) {
				mutate(r, reflect.ValueOf(rep).Elem(), 0)
				_ = json.Unmarshal([]byte(overlay), rep) // a part of it may apply
			}}
			if seed%2 == 0 {
				a.welcome = func(w *wire.Welcome) error { mutate(r, reflect.ValueOf(w).Elem(), 0); return nil }
			}
			c := attackedCluster(t, a)
			defer c.Close()
			expectOthersWork(t, c)
		})
	})
}

// copyOfDatabase returns a copy of the database in the given epoch, like that of a member that stops following.
func copyOfDatabase(t *testing.T, c *clustertest.Cluster, epoch uint64) *mem.Disk {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	snap, err := c.Disk().Open().Load(t.Context())
	must(err)
	var changes []store.Change
	for _, r := range snap.Records {
		changes = append(changes, store.Change{Kind: r.Kind, Key: r.Key, Data: r.Data})
	}
	db := mem.New()
	for e := range epoch {
		lease, err := db.Lead(t.Context(), "copy", time.Now(), time.Minute)
		must(err)
		for rev := uint64(0); e == 0 && rev < snap.Rev; changes = nil {
			rev, err = db.Apply(t.Context(), lease, rev, changes)
			must(err)
		}
		must(db.Resign(t.Context(), lease))
	}
	return db.Disk()
}

// TestControllerBehindItsNodes starts a controller on an earlier state of the database. The nodes have seen epoch 3.
func TestControllerBehindItsNodes(t *testing.T) {
	for _, epoch := range []uint64{2, 3, 100} {
		t.Run(fmt.Sprint("epoch ", epoch), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testControllerBehindItsNodes(t, epoch) })
		})
	}
}

func testControllerBehindItsNodes(t *testing.T, epoch uint64) {
	c := clustertest.WithDRBD(t, 3)
	defer c.Close()
	inSafeMode := func() bool {
		time.Sleep(time.Minute) // simulated time
		return c.World().ControllerStatus().SafeModeReason != ""
	}
	restart := func() { c.StopController(); c.StartController() }
	lagging := copyOfDatabase(t, c, epoch-1)
	restart()
	restart()
	if inSafeMode() {
		t.Fatal("a current database caused safe mode")
	}
	c.Spawn("three", "late")
	time.Sleep(time.Minute) // simulated time; a record that only one node has received would need --trust
	for _, node := range []string{"n1", "n2", "n3"} {
		c.Node(node).Disconnect()
	}
	seen := c.World().Rev
	c.UseStore(func() store.Store { return lagging.Open() })
	restart()
	for i := 0; c.World().Rev <= seen; i++ { // later changes must not hide the gap
		c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{
			OverrideProps: map[string]string{"Aux/n": fmt.Sprint(i)}})
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		c.Node(node).AllowConnections()
	}
	if !inSafeMode() {
		t.Fatal("a stale database caused no safe mode")
	}
	if len(c.Node("n1").Agent().CurrentSet().Resources) != 1 {
		t.Error("the node has received outdated instructions")
	}
	c.Must("PUT", "/v1/controller/comparison", nil)
	if inSafeMode() {
		t.Fatal("the same stamps caused safe mode again after the confirmation")
	}
	if online := c.World().Online("n1"); online != (epoch >= 3) {
		t.Errorf("after the confirmation, the node's online state is %v", online)
	}
	if restart(); inSafeMode() {
		t.Error("a restart after the confirmation caused safe mode")
	}
}
