package luks_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/luks"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const (
	lvPath     = "/dev/vg/web_00000"
	mappedPath = "/dev/mapper/Linstor-Crypt-web_00000"
	uuid       = "11111111-2222-4333-8444-555555555555"
	otherUUID  = "99999999-2222-4333-8444-555555555555"
	keyOne     = "hush-one"
	keyTwo     = "hush-two"
	lowerKiB   = 128 << 10
	headerKiB  = 16 << 10
)

// fixture is a simulated node with one logical volume, and the desired state of that volume.
type fixture struct {
	t    *testing.T
	m    *simhost.Machine
	luks *simhost.LUKS
	// volume and resource are the desired state.
	volume    link.Volume
	resource  link.Resource
	lowerKiB  int64
	mayCreate bool
	down      bool
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	m := simhost.NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", 1<<30)
	if err := simhost.NewLVM(m).AddVG("vg", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	b := &fixture{t: t, m: m, luks: simhost.NewLUKS(m), lowerKiB: lowerKiB, mayCreate: true,
		volume:   link.Volume{UUID: uuid, SizeKiB: lowerKiB - headerKiB, LUKS: &link.LUKS{Passphrase: keyOne}},
		resource: link.Resource{Name: "web", Stack: []v1.LayerType{v1.LayerTypeLuks, v1.LayerTypeStorage}}}
	b.lvm("lvcreate", "--yes", "--name", "web_00000", "--size", fmt.Sprint(lowerKiB, "k"), "vg")
	return b
}

func (b *fixture) lvm(tool string, args ...string) {
	b.t.Helper()
	b.run("", append([]string{tool, "--config", `devices { filter=["r|^/dev/drbd.*|"] }`}, args...)...)
}

func (b *fixture) run(stdin string, argv ...string) {
	b.t.Helper()
	r, err := b.m.Observer().Run(context.Background(), hostio.Cmd{Argv: argv, Stdin: []byte(stdin)})
	if err != nil || r.ExitCode != 0 {
		b.t.Fatalf("%v: %v, exit %d: %s", argv, err, r.ExitCode, r.Stderr)
	}
}

// activate activates the logical volume, as the storage provider does after a reboot.
func (b *fixture) activate() { b.lvm("lvchange", "--activate", "y", "vg/web_00000") }

func (b *fixture) input() layer.Input {
	b.resource.Volumes = []link.Volume{b.volume}
	return layer.Input{
		Resource:       &b.resource,
		Volumes:        b.resource.Volumes,
		Down:           b.down,
		EntireResource: b.down,
		MayCreate:      map[int]bool{0: b.mayCreate},
		Lower: map[int]layer.Device{0: {
			Path:         lvPath,
			SizeKiB:      b.lowerKiB,
			Present:      true,
			AllocatedKiB: b.lowerKiB,
			Thin:         true,
			Parts:        map[string]layer.Device{".meta": {Path: "/dev/vg/web.meta_00000"}},
		}},
	}
}

// plan scans, probes and plans once.
func (b *fixture) plan() (layer.Output, error) {
	b.t.Helper()
	in := b.input()
	var err error
	l := luks.New()
	if in.Observed, err = l.Scan(context.Background(), b.m); err != nil {
		return layer.Output{}, err
	}
	if in.Probed, err = l.Probe(context.Background(), b.m, in); err != nil {
		return layer.Output{}, err
	}
	out, err := l.Plan(in)
	b.checkPlanHasNoSecret(out, err)
	if out.Created[0] {
		b.mayCreate = false
	}
	return out, err
}

// checkPlanHasNoSecret checks that no passphrase appears in a plan.
func (b *fixture) checkPlanHasNoSecret(out layer.Output, err error) {
	b.t.Helper()
	text := fmt.Sprint(out.Waiting, out.Volumes, err)
	for _, s := range out.Steps {
		text += s.String() + s.Why
	}
	b.checkNoSecret(text)
}

func (b *fixture) checkNoSecret(text string) {
	b.t.Helper()
	if strings.Contains(text, "hush") {
		b.t.Errorf("a passphrase appears in: %s", text)
	}
}

var errNoConvergence = errors.New("the plan does not converge")

// settle plans and executes steps until there is nothing left to do.
func (b *fixture) settle() (layer.Output, error) {
	b.t.Helper()
	for range 8 {
		out, err := b.plan()
		if err != nil || len(out.Steps) == 0 {
			return out, err
		}
		for _, s := range out.Steps {
			err := provider.Execute(context.Background(), b.m, s.Step)
			if exit, ok := errors.AsType[*hostio.ExitError](err); ok {
				if explained := luks.New().Explain(exit.Cmd, exit.Result); explained != nil {
					err = explained
				}
			}
			if err != nil {
				b.checkNoSecret(fmt.Sprintf("%v %+v", err, err))
				return out, err
			}
		}
	}
	return layer.Output{}, errNoConvergence
}

func (b *fixture) mustSettle() layer.Output {
	b.t.Helper()
	out, err := b.settle()
	if err != nil {
		b.t.Fatal(err)
	}
	return out
}

// checkCommandsHaveNoSecret checks that no passphrase appears in the recorded command lines.
func (b *fixture) checkCommandsHaveNoSecret() {
	b.t.Helper()
	var all bytes.Buffer
	for _, r := range b.m.Commands() {
		fmt.Fprintln(&all, r)
	}
	b.checkNoSecret(all.String())
}
