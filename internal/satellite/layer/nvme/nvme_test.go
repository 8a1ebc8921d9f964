package nvme

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/layertest"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const (
	testNQN      = "nqn.2026-01.org.example:LS-NVMe_r"
	testIdentity = "11111111-2222-4333-8444-555555555555"
)

// pair is a simulated target and initiator.
type pair struct {
	t                 *testing.T
	net               *simhost.Network
	target, initiator *simhost.Machine
	identity          string
	volumeCount       int
	sizeKiB           int64
}

func newPair(t *testing.T) *pair {
	t.Helper()
	p := &pair{
		t:           t,
		net:         simhost.NewNetwork(),
		target:      simhost.NewMachine("a"),
		initiator:   simhost.NewMachine("b"),
		identity:    testIdentity,
		volumeCount: 2,
		sizeKiB:     1 << 20,
	}
	f := simhost.NewFabric(p.net)
	simhost.NewNVMe(p.target, f)
	simhost.NewNVMe(p.initiator, f)
	p.target.AddDisk("/dev/vdb", "b", 1<<30)
	p.target.AddDisk("/dev/vdc", "c", 1<<30)
	return p
}

func (p *pair) input(initiator, down bool) layer.Input {
	r := &link.Resource{
		Name: "r",
		UUID: "u",
		NVMe: &link.NVMe{
			Subsystem: testNQN,
			Initiator: initiator,
			Transport: "tcp",
			Address:   "10.0.0.1",
			Port:      4420,
			Identity:  p.identity,
		},
	}
	in := layer.Input{Resource: r, Down: down, EntireResource: down, Lower: map[int]layer.Device{}}
	for i := range p.volumeCount {
		in.Volumes = append(in.Volumes, link.Volume{Number: i, UUID: "v", SizeKiB: p.sizeKiB})
		if !initiator {
			in.Lower[i] = layer.Device{Path: []string{"/dev/vdb", "/dev/vdc"}[i], SizeKiB: p.sizeKiB, Present: true}
		}
	}
	return in
}

func planOnce(h hostio.Host, in layer.Input) (layer.Output, error) {
	return layertest.PlanOnce(New(), h, in)
}

func (p *pair) settle(h hostio.Host, in layer.Input) (layer.Output, error) {
	return layertest.Settle(p.t, New(), h, in)
}

func (p *pair) mustSettle(h hostio.Host, in layer.Input) layer.Output {
	p.t.Helper()
	return layertest.MustSettle(p.t, New(), h, in)
}

func (p *pair) checkData(m *simhost.Machine, dev, want string) {
	p.t.Helper()
	if got := m.ReadContent(dev, simhost.KeyUserData); got != want {
		p.t.Errorf("%s of %s has %q, want %q", dev, m.Name(), got, want)
	}
}

// TestReadAndWriteOverTheNetwork checks that an initiator accesses the target's data, and that taking both
// down leaves nothing behind.
func TestReadAndWriteOverTheNetwork(t *testing.T) {
	p := newPair(t)
	p.mustSettle(p.target, p.input(false, false))
	out := p.mustSettle(p.initiator, p.input(true, false))
	if d := out.Devices[1]; d.Path != "/dev/nvme0n2" || !d.Present || d.SizeKiB != 1<<20 {
		t.Errorf("device of the initiator: %+v", d)
	}
	if err := p.initiator.WriteContent("/dev/nvme0n2", simhost.KeyUserData, "over the wire"); err != nil {
		t.Fatal(err)
	}
	p.checkData(p.target, "/dev/vdc", "over the wire")
	for _, initiator := range []bool{true, false} {
		m := map[bool]*simhost.Machine{true: p.initiator, false: p.target}[initiator]
		if out := p.mustSettle(m, p.input(initiator, true)); !out.Released[0] || !out.Released[1] {
			t.Errorf("initiator %v: released %v", initiator, out.Released)
		}
	}
	for _, pattern := range []string{configDir + "/subsystems/*", configDir + "/ports/*"} {
		if left, _ := p.target.Glob(context.Background(), pattern); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
	if p.initiator.DeviceSize("/dev/nvme0n1") >= 0 {
		t.Error("the initiator still has its device")
	}
	p.checkData(p.target, "/dev/vdc", "over the wire")
}

// TestCrashAtEveryStep checks that the next round completes or removes whatever a crash has left.
func TestCrashAtEveryStep(t *testing.T) {
	for _, kind := range []simhost.FaultKind{simhost.Crash, simhost.PowerLoss, simhost.UnknownOutcome} {
		for n := range 20 {
			p := newPair(t)
			settleWithFault := func(m *simhost.Machine, in layer.Input) {
				m.SetFaults(simhost.AfterChange(n, simhost.Fault{Kind: kind, LostChanges: -1}))
				_, _ = p.settle(m.Process(), in)
				m.SetFaults(nil)
				p.mustSettle(m.Process(), in)
			}
			settleWithFault(p.target, p.input(false, false))
			settleWithFault(p.initiator, p.input(true, false))
			if err := p.initiator.WriteContent("/dev/nvme0n1", simhost.KeyUserData, "data"); err != nil {
				t.Fatal(err)
			}
			settleWithFault(p.initiator, p.input(true, true))
			settleWithFault(p.target, p.input(false, true))
			p.checkData(p.target, "/dev/vdb", "data")
		}
	}
}

// TestForeign checks that neither the target nor the initiator touches the subsystem of an earlier resource
// with the same name.
func TestForeign(t *testing.T) {
	p := newPair(t)
	p.mustSettle(p.target, p.input(false, false))
	p.mustSettle(p.initiator, p.input(true, false))
	p.identity = "99999999-2222-4333-8444-555555555555"
	_, err := planOnce(p.target, p.input(false, false))
	layertest.WantError(t, err, "serial")
	_, err = planOnce(p.initiator, p.input(true, false))
	layertest.WantError(t, err, "UUID")
	for _, initiator := range []bool{true, false} {
		m := map[bool]*simhost.Machine{true: p.initiator, false: p.target}[initiator]
		if out, err := planOnce(m, p.input(initiator, true)); err != nil || len(out.Steps) > 0 || !out.Released[0] {
			t.Errorf("taking down with a foreign subsystem: steps %v, released %v, %v", out.Steps, out.Released, err)
		}
	}
}

// TestInUse checks that a mounted device is not disconnected.
func TestInUse(t *testing.T) {
	p := newPair(t)
	p.mustSettle(p.target, p.input(false, false))
	p.mustSettle(p.initiator, p.input(true, false))
	if err := p.initiator.Mount("/dev/nvme0n1", "/mnt"); err != nil {
		t.Fatal(err)
	}
	_, err := planOnce(p.initiator, p.input(true, true))
	layertest.WantError(t, err, "mounted")
}

// TestTargetLost checks that an initiator reports that it is waiting for its target, and continues
// automatically when the target is back.
func TestTargetLost(t *testing.T) {
	p := newPair(t)
	p.mustSettle(p.target, p.input(false, false))
	p.mustSettle(p.initiator, p.input(true, false))
	p.target.PowerLoss(0)
	out, err := planOnce(p.initiator, p.input(true, false))
	waitsForTarget := len(out.Waiting) == 1 && strings.Contains(out.Waiting[0], "connecting")
	if err != nil || len(out.Steps) > 0 || !waitsForTarget {
		t.Errorf("steps %v, waiting %q, %v", out.Steps, out.Waiting, err)
	}
	p.mustSettle(p.target.Process(), p.input(false, false))
	p.mustSettle(p.initiator, p.input(true, false))
}

// TestConnectionRefusedIsExplained checks the explanation for a target that does not exist yet.
func TestConnectionRefusedIsExplained(t *testing.T) {
	p := newPair(t)
	_, err := p.settle(p.initiator, p.input(true, false))
	if err == nil {
		t.Fatal("want an error")
	}
	layertest.WantError(t, New().Explain(hostio.Command("nvme", "connect"), hostio.Result{
		ExitCode: 1,
		Stderr:   []byte(err.Error()),
	}), "does not respond")
}

// TestGrow checks that the initiator sees the new size once the target has grown.
func TestGrow(t *testing.T) {
	p := newPair(t)
	p.mustSettle(p.target, p.input(false, false))
	p.mustSettle(p.initiator, p.input(true, false))
	p.sizeKiB *= 2
	out, err := planOnce(p.initiator, p.input(true, false))
	if err != nil || len(out.Waiting) == 0 {
		t.Errorf("before the target has grown: waiting %q, %v", out.Waiting, err)
	}
	for _, d := range []string{"/dev/vdb", "/dev/vdc"} {
		if err := p.target.Grow(d, p.sizeKiB<<10); err != nil {
			t.Fatal(err)
		}
	}
	if out := p.mustSettle(p.initiator, p.input(true, false)); out.Devices[0].SizeKiB != p.sizeKiB {
		t.Errorf("size %d KiB", out.Devices[0].SizeKiB)
	}
}

// TestDeleteOneVolume checks that the other volumes stay connected when one volume is deleted.
func TestDeleteOneVolume(t *testing.T) {
	p := newPair(t)
	p.mustSettle(p.target, p.input(false, false))
	p.mustSettle(p.initiator, p.input(true, false))
	in := p.input(false, true)
	in.Volumes, in.EntireResource = in.Volumes[1:], false
	p.mustSettle(p.target, in)
	p.volumeCount = 1
	p.mustSettle(p.target, p.input(false, false))
	if out := p.mustSettle(p.initiator, p.input(true, false)); !out.Devices[0].Present ||
		p.initiator.DeviceSize("/dev/nvme0n2") >= 0 {
		t.Errorf("devices %v", out.Devices)
	}
}

// TestCommands checks the exact command lines.
func TestCommands(t *testing.T) {
	p := newPair(t)
	p.volumeCount = 1
	var got []string
	record := func(m *simhost.Machine, in layer.Input) {
		for range 3 {
			out, err := planOnce(m, in)
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range out.Steps {
				got = append(got, strings.TrimSpace(s.String()+" < "+string(s.Cmd.Stdin)))
				if err := provider.Execute(context.Background(), m, s.Step); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	record(p.target, p.input(false, false))
	record(p.initiator, p.input(true, false))
	record(p.initiator, p.input(true, true))
	record(p.target, p.input(false, true))
	hostNQN, hostID := provider.Export{NVMe: &link.NVMe{Identity: testIdentity}}.Host()
	const sub, port = configDir + "/subsystems/" + testNQN, configDir + "/ports/18500"
	want := []string{
		"modprobe nvmet <",
		"mkdir " + sub + " <",
		"tee " + sub + "/attr_serial < HFcf4c4732fd3b8f8a55",
		"tee " + sub + "/attr_allow_any_host < 1",
		"mkdir " + sub + "/namespaces/1 <",
		"tee " + sub + "/namespaces/1/device_path < /dev/vdb",
		"tee " + sub + "/namespaces/1/device_uuid < 371b02e1-3fba-5d19-b9d5-d3b7961f632f",
		"tee " + sub + "/namespaces/1/enable < 1",
		"mkdir " + port + " <",
		"tee " + port + "/addr_trtype < tcp",
		"tee " + port + "/addr_adrfam < ipv4",
		"tee " + port + "/addr_traddr < 10.0.0.1",
		"tee " + port + "/addr_trsvcid < 4420",
		"ln -s " + sub + " " + port + "/subsystems/" + testNQN + " <",
		"modprobe nvme-tcp <",
		"nvme connect --transport=tcp --traddr=10.0.0.1 --trsvcid=4420 --nqn=" + testNQN +
			" --hostnqn=" + hostNQN + " --hostid=" + hostID + " <",
		"nvme disconnect --nqn=" + testNQN + " <",
		"rm " + port + "/subsystems/" + testNQN + " <",
		"rmdir " + port + " <",
		"tee " + sub + "/namespaces/1/enable < 0",
		"rmdir " + sub + "/namespaces/1 <",
		"rmdir " + sub + " <",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
