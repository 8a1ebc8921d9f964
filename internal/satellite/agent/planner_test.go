package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/file"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// fakeLayer is a layer that represents its device by a file on the simulated host.
type fakeLayer struct {
	kind v1.LayerType
	// headerKiB is the space that the layer uses on the device below it.
	headerKiB int64
	// waitingFor returns what the volumes are waiting for, or "".
	waitingFor func() string

	mu       sync.Mutex
	onChange func(string)
}

func (p *fakeLayer) Kind() v1.LayerType                                     { return p.kind }
func (p *fakeLayer) Support(context.Context, hostio.Host) (s layer.Support) { return s }
func (p *fakeLayer) path(r *link.Resource) string {
	return "/state/" + strings.ToLower(string(p.kind)) + "-" + r.Name
}

func (p *fakeLayer) Scan(ctx context.Context, h hostio.Host) (any, error) {
	return h.Glob(ctx, "/state/*")
}

func (p *fakeLayer) Probe(context.Context, hostio.Host, layer.Input) (any, error) { return nil, nil }

func (p *fakeLayer) Plan(in layer.Input) (layer.Output, error) {
	exists := slices.Contains(in.Observed.([]string), p.path(in.Resource))
	out := layer.Output{
		Devices:  map[int]layer.Device{},
		Volumes:  map[int]link.LayerReport{},
		Released: map[int]bool{},
		Created:  map[int]bool{},
	}
	step := func(s provider.Step) { out.Steps = append(out.Steps, layer.Step{Step: s}) }
	for _, v := range in.Volumes {
		switch low := in.Lower[v.Number]; {
		case in.Down && exists:
			step(provider.Step{
				Remove: p.path(in.Resource),
				Why:    "take down " + string(p.kind),
				Effect: provider.EffectDetach,
			})
		case in.Down:
			out.Released[v.Number] = true
		case p.waitingFor != nil && p.waitingFor() != "":
			out.Waiting = append(out.Waiting, p.waitingFor())
		case !low.Present && !low.Planned:
			out.Waiting = append(out.Waiting, "no device below "+string(p.kind))
		case !exists && !in.MayCreate[v.Number]:
			return out, errors.New("no grant to create " + string(p.kind))
		case !exists:
			step(provider.Step{
				Write:  &hostio.File{Path: p.path(in.Resource), Data: []byte("x")},
				Why:    "create " + string(p.kind),
				Effect: provider.EffectCreate,
			})
		default:
			d := layer.Device{Path: "/dev/" + string(p.kind), SizeKiB: low.SizeKiB - p.headerKiB, Present: true}
			out.Devices[v.Number], out.Created[v.Number] = d, true
			out.Volumes[v.Number] = link.LayerReport{DevicePath: d.Path, UsableKiB: d.SizeKiB, DiskState: "Up"}
		}
	}
	return out, nil
}

func (p *fakeLayer) LowerKiB(_ *link.Resource, _ *link.Volume, n int64) (int64, error) {
	return n + p.headerKiB, nil
}
func (p *fakeLayer) UpperKiB(_ *link.Resource, _ *link.Volume, n int64) (int64, error) {
	return n - p.headerKiB, nil
}
func (p *fakeLayer) Parts(*link.Resource, *link.Volume, int64) ([]link.Part, error) { return nil, nil }

func (p *fakeLayer) Watch(ctx context.Context, _ hostio.Host, changed func(string)) error {
	p.mu.Lock()
	p.onChange = changed
	p.mu.Unlock()
	<-ctx.Done()
	return ctx.Err()
}

func (p *fakeLayer) emitEvent(resource string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.onChange(resource)
}

// startStackedAgent starts an agent with two layers above the storage.
func startStackedAgent(t *testing.T, top, low *fakeLayer) (*Agent, *simhost.Machine) {
	t.Helper()
	m := simhost.NewMachine("n1")
	m.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 30})
	m.MakeDir("/state")
	a := New(Config{
		Host:      m.Process(),
		Providers: []provider.Provider{file.New()},
		Layers:    []layer.Layer{top, low},
		Log:       slog.New(slog.DiscardHandler),
		Workers:   2,
	})
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { a.Run(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	return a, m
}

func stackedReplica(fingerprint string, remove bool) link.Resource {
	r := replica("u", fingerprint, remove)
	r.Stack = []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}
	return r
}

// TestStackUpAndDown checks that a stack is built from the storage upward, with room for each layer's header,
// and removed from the top.
func TestStackUpAndDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := startStackedAgent(t, &fakeLayer{
			kind:      v1.LayerTypeDrbd,
			headerKiB: 64,
		}, &fakeLayer{kind: v1.LayerTypeLuks, headerKiB: 1024})
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{stackedReplica("up", false)}})
		time.Sleep(time.Minute)
		r := lastReport(a)
		if r.Progress != progressReady || r.Volumes[0].DevicePath != "/dev/DRBD" || r.Volumes[0].UsableKiB != 4096 {
			t.Fatalf("after creation: %+v, %v", r, r.Problem)
		}
		if l := r.Volumes[0].Layers; len(l) != 3 || l[2].UsableKiB != 4096+64+1024 {
			t.Fatalf("layers: %+v", l)
		}
		apply(t, a, link.Set{Resources: []link.Resource{stackedReplica("down", true)}})
		time.Sleep(time.Minute)
		if r := lastReport(a); r.Progress != progressDeleted || !r.Volumes[0].Deleted {
			t.Fatalf("after deletion: %+v, %v", r, r.Problem)
		}
	})
}

// TestStackNeedsGrant checks that a layer that has vanished is not recreated automatically.
func TestStackNeedsGrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		low := &fakeLayer{kind: v1.LayerTypeLuks}
		a, m := startStackedAgent(t, &fakeLayer{kind: v1.LayerTypeDrbd}, low)
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{stackedReplica("up", false)}})
		time.Sleep(time.Minute)
		if err := m.Process().Remove(t.Context(), "/state/luks-r"); err != nil {
			t.Fatal(err)
		}
		low.emitEvent("r")
		time.Sleep(time.Second)
		if r := lastReport(a); r.Progress != progressFailed || !strings.Contains(r.Problem.Message, "no grant") {
			t.Fatalf("a vanished layer: %+v, %v", r, r.Problem)
		}
	})
}

// TestStackWaits checks that a resource reports what it is waiting for, has no device path meanwhile, and
// continues after an event.
func TestStackWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reason := "the peers are not ready"
		top := &fakeLayer{kind: v1.LayerTypeDrbd, waitingFor: func() string { return reason }}
		a, _ := startStackedAgent(t, top, &fakeLayer{kind: v1.LayerTypeLuks})
		apply(t, a, link.Set{Full: true, Pools: testPools(), Resources: []link.Resource{stackedReplica("up", false)}})
		time.Sleep(time.Second)
		if r := lastReport(a); r.Progress != progressWorking || r.Activity != reason || r.Volumes[0].DevicePath != "" {
			t.Fatalf("while waiting: %+v, %v", r, r.Problem)
		}
		reason = ""
		top.emitEvent("r")
		time.Sleep(time.Second)
		if r := lastReport(a); r.Progress != progressReady {
			t.Fatalf("after the wait: %+v, %v", r, r.Problem)
		}
	})
}

// TestPlanForAnotherController checks that a satellite can plan for pools that it has never been sent.
func TestPlanForAnotherController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := startAgent(t)
		set := link.Set{Full: true, Pools: testPools()}
		for i := range 20 {
			r := replica(fmt.Sprintf("00000000-0000-4000-8000-%012d", i), "1", false)
			r.Name = fmt.Sprintf("r%d", i)
			set.Resources = append(set.Resources, r)
		}
		steps := a.Plan(t.Context(), set)
		planned := map[string]bool{}
		for _, s := range steps {
			if s.Problem != nil {
				t.Errorf("%s: %s", s.Resource, s.Problem.Message)
			}
			planned[s.Resource] = true
		}
		if len(planned) != len(set.Resources) {
			t.Errorf("%d resources have steps", len(planned))
		}
	})
}

// TestStackPreview checks that a plan includes the steps of upper layers before anything is created.
func TestStackPreview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := startStackedAgent(t, &fakeLayer{kind: v1.LayerTypeDrbd}, &fakeLayer{kind: v1.LayerTypeLuks})
		apply(t, a, link.Set{Full: true, Pools: testPools()})
		time.Sleep(time.Second)
		steps := a.Plan(t.Context(), link.Set{Resources: []link.Resource{stackedReplica("up", false)}})
		var layers []v1.LayerType
		for _, s := range steps {
			if len(layers) == 0 || layers[len(layers)-1] != s.Layer {
				layers = append(layers, s.Layer)
			}
		}
		if !slices.Equal(layers, []v1.LayerType{v1.LayerTypeStorage, v1.LayerTypeLuks}) {
			t.Errorf("the plan covers the layers %v", layers)
		}
	})
}
