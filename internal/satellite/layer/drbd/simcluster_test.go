package drbd_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const (
	testSecret        = "dGhlc2VjcmV0b2Z3ZWI="
	testResourceFile  = "/var/lib/linstor.d/web.res"
	testDevice        = "/dev/drbd1000"
	testBackingDevice = "/dev/vg/web_00000"
	testNetKiB        = 64 << 10
	testDay0          = "A0B0C0D0E0F01234"
	testRandomUUID    = "1122334455667788"
	storageCreatedKey = -1 // the key in simNode.created that records the creation of the thin volume
)

// simCluster is a simulated cluster whose nodes have thin pools and the DRBD layer.
type simCluster struct {
	t     *testing.T
	net   *simhost.Network
	nodes []*simNode
	spec  link.DRBD
}

// simNode is one node with a minimal satellite that manages two layers: LVM thin volumes, which the test
// creates directly, and DRBD.
type simNode struct {
	cluster *simCluster
	m       *simhost.Machine
	drbd    *simhost.DRBD
	layer   *drbdlayer.Layer
	// process is the satellite process. It is replaced after a crash.
	process *simhost.Process
	spec    link.Resource
	created map[int]bool
}

// newSimCluster creates the nodes n1, n2 and so on, of which the first diskfulCount are diskful. n1 is the
// initial sync source. If skipSync is set, the other nodes skip the initial sync.
func newSimCluster(t *testing.T, nodeCount, diskfulCount int, skipSync bool) *simCluster {
	l := &simCluster{
		t:   t,
		net: simhost.NewNetwork(),
		spec: link.DRBD{Secret: testSecret, Options: []link.DRBDOption{{Name: "quorum", Value: "off"}},
			Volumes: []link.DRBDVolume{{Number: 0, Minor: 1000, PeerSlots: 7, Day0: testDay0, Random: testRandomUUID}}},
	}
	for i := range nodeCount {
		name := fmt.Sprintf("n%d", i+1)
		l.spec.Nodes = append(l.spec.Nodes, link.DRBDNode{
			Name:     "node-" + name,
			Uname:    name,
			NodeID:   i,
			Diskless: i >= diskfulCount,
			Address:  fmt.Sprintf("10.0.0.%d", i+1),
			Port:     7000,
		})
		m := simhost.NewMachine(name)
		m.AddDisk("/dev/vdb", "b", 1<<30)
		lvm := simhost.NewLVM(m)
		if err := lvm.AddVG("vg", "/dev/vdb"); err != nil {
			t.Fatal(err)
		}
		if err := lvm.AddThinPool("vg", "pool"); err != nil {
			t.Fatal(err)
		}
		n := &simNode{
			cluster: l,
			m:       m,
			drbd:    simhost.NewDRBD(m, l.net),
			layer:   drbdlayer.New(),
			created: map[int]bool{},
		}
		n.spec = link.Resource{
			Name:     "web",
			Stack:    []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
			Diskless: i >= diskfulCount,
			Volumes:  []link.Volume{{Number: 0, UUID: "u", Pool: "p", SizeKiB: testNetKiB, Create: true}},
		}
		n.restart()
		l.nodes = append(l.nodes, n)
	}
	for i, n := range l.nodes {
		start := "full"
		switch {
		case i == 0:
			start = "winner"
		case skipSync:
			start = "skip"
		}
		n.spec.DRBD = l.specWithStart(start)
	}
	return l
}

// specWithStart returns a copy of the DRBD instruction with the given initial sync mode.
func (l *simCluster) specWithStart(start string) *link.DRBD {
	d := l.spec
	d.Nodes = append([]link.DRBDNode{}, d.Nodes...)
	d.Volumes = append([]link.DRBDVolume{}, d.Volumes...)
	d.Volumes[0].Start = start
	return &d
}

// updateInstructions applies change to the instruction of every node.
func (l *simCluster) updateInstructions(change func(d *link.DRBD)) {
	for _, n := range l.nodes {
		change(n.spec.DRBD)
	}
}

func (n *simNode) restart() {
	n.m.Restart()
	n.process = n.m.Process()
	n.layer = drbdlayer.New()
}

// mustRun runs a command as an administrator would, outside the satellite.
func (n *simNode) mustRun(argv ...string) {
	n.cluster.t.Helper()
	if strings.HasPrefix(argv[0], "lv") {
		argv = slices.Insert(argv, 1, "--config", `devices { filter=["r|^/dev/drbd.*|"] }`)
	}
	if _, err := hostio.RunChecked(context.Background(), n.m.Observer(), hostio.Command(argv...)); err != nil {
		n.cluster.t.Fatal(err)
	}
}

// ensureStorage creates the thin volumes if necessary and returns their devices.
func (n *simNode) ensureStorage() map[int]layer.Device {
	out := map[int]layer.Device{}
	for _, v := range n.spec.Volumes {
		deleted := v.Delete || n.spec.Delete
		if (n.spec.Diskless && !v.Drop) || deleted {
			continue
		}
		kib, err := n.layer.LowerKiB(&n.spec, &v, v.SizeKiB)
		if err != nil {
			n.cluster.t.Fatal(err)
		}
		name := fmt.Sprintf("web_%05d", v.Number)
		path := "/dev/vg/" + name
		if n.m.DeviceSize(path) <= 0 && !n.created[storageCreatedKey] {
			n.mustRun("lvcreate", "--yes", "--name", name, "--virtualsize", fmt.Sprintf("%dk", kib), "--thinpool",
				"pool", "vg")
			n.created[storageCreatedKey] = true
		}
		out[v.Number] = layer.Device{
			Path:       path,
			SizeKiB:    n.m.DeviceSize(path) >> 10,
			Present:    n.m.DeviceSize(path) > 0,
			Thin:       true,
			ZeroFilled: true,
		}
	}
	return out
}

func (n *simNode) input(down bool) layer.Input {
	in := layer.Input{
		Resource:       &n.spec,
		Lower:          n.ensureStorage(),
		MayCreate:      map[int]bool{},
		Down:           down,
		EntireResource: n.spec.Delete,
	}
	for _, v := range n.spec.Volumes {
		if down == (v.Delete || n.spec.Delete) {
			in.Volumes = append(in.Volumes, v)
			in.MayCreate[v.Number] = v.Create && !n.created[v.Number]
		}
	}
	return in
}

// plan scans and probes the node and returns the plan.
func (n *simNode) plan(in layer.Input) (layer.Input, layer.Output, error) {
	scanned, err := n.layer.Scan(context.Background(), n.process)
	if err != nil {
		return in, layer.Output{}, err
	}
	in.Observed = scanned
	if in.Probed, err = n.layer.Probe(context.Background(), n.process, in); err != nil {
		return in, layer.Output{}, err
	}
	out, err := n.layer.Plan(in)
	n.checkNoSecret(out, err)
	for v := range out.Created {
		n.created[v] = true
	}
	return in, out, err
}

// checkNoSecret checks that the shared secret does not appear in any user-visible output.
func (n *simNode) checkNoSecret(out layer.Output, err error) {
	n.cluster.t.Helper()
	var shown strings.Builder
	for _, s := range out.Steps {
		shown.WriteString(s.String() + s.Why)
	}
	fmt.Fprint(&shown, out.Waiting, out.DRBD, err)
	if f, ok := apierror.As(err); ok {
		fmt.Fprintf(&shown, "%+v", f.RC())
	}
	if strings.Contains(shown.String(), testSecret) {
		n.cluster.t.Fatalf("the secret is visible: %s", shown.String())
	}
}

// runRound plans once and executes the steps. done reports that there were no steps.
func (n *simNode) runRound() (done bool, out layer.Output, err error) {
	in, out, err := n.plan(n.input(n.spec.Delete))
	if err == nil && len(out.Goals) > 0 {
		// Like the satellite, plan again for disks that must be kept.
		in.Goals = out.Goals
		in, out, err = n.plan(in)
	}
	if err != nil {
		return false, out, err
	}
	for _, s := range out.Steps {
		if err := provider.Execute(context.Background(), n.process, s.Step); err != nil {
			n.checkNoSecret(layer.Output{Steps: n.layer.Recover(in)}, err)
			return false, out, err
		}
	}
	return len(out.Steps) == 0, out, nil
}

// settle runs rounds until there are no more steps.
func (n *simNode) settle() layer.Output {
	n.cluster.t.Helper()
	for range 8 {
		done, out, err := n.runRound()
		if err != nil {
			n.cluster.t.Fatalf("%s: %v", n.m.Name(), err)
		}
		if done {
			return out
		}
	}
	n.cluster.t.Fatalf("%s: the plan does not converge", n.m.Name())
	return layer.Output{}
}

// settle runs all nodes until they have reached the desired state.
func (l *simCluster) settle() []layer.Output {
	l.t.Helper()
	for _, n := range l.nodes {
		n.settle()
	}
	var out []layer.Output
	for _, n := range l.nodes {
		out = append(out, n.settle())
	}
	return out
}

// diskStates returns the disk state of the first volume on each node.
func diskStates(outs []layer.Output) string {
	var all []string
	for _, o := range outs {
		all = append(all, o.Volumes[0].DiskState)
	}
	return strings.Join(all, " ")
}

// commands returns the commands that the satellite has run, except for the LVM commands.
func (n *simNode) commands() []string {
	var out []string
	for _, r := range n.m.Commands() {
		if r.Argv[0] != "lvcreate" && r.Argv[0] != "lvextend" && r.Argv[0] != "lvchange" {
			out = append(out, r.String())
		}
	}
	return out
}

// execute plans once with the given input and executes the steps.
func (n *simNode) execute(in layer.Input) layer.Output {
	n.cluster.t.Helper()
	_, out, err := n.plan(in)
	if err != nil {
		n.cluster.t.Fatal(err)
	}
	for _, s := range out.Steps {
		if err := provider.Execute(context.Background(), n.process, s.Step); err != nil {
			n.cluster.t.Fatal(err)
		}
	}
	return out
}
