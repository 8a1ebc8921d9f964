package file

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ = flag.Bool("update", false, "rewrite golden files")

const testUUID = "0195a7b0-0000-7000-8000-000000000001"

var (
	thickPool = provider.Pool{Name: "fast", Kind: v1.ProviderKindFile, Backing: "/srv/pool"}
	thinPool  = provider.Pool{Name: "thin", Kind: v1.ProviderKindFileThin, Backing: "/srv/pool/"}
)

func healthyPoolState(freeKiB int64) provider.PoolState {
	return provider.PoolState{
		Space: provider.Space{TotalKiB: 1 << 30, FreeKiB: freeKiB, GranularityKiB: granularityKiB},
		Notes: map[string]string{noteFileSystem: "ext4"},
	}
}

func observedImage(uuid string, im image) *provider.ObservedDevice {
	return &provider.ObservedDevice{Name: "rsc_00000", UUID: uuid, Private: &im}
}

func attachedTo(devices ...string) (out []attachment) {
	for _, d := range devices {
		out = append(out, attachment{Device: d, SizeKiB: 1024})
	}
	return out
}

// readyImage returns a complete image of 1 MiB.
func readyImage(loops ...attachment) image {
	return image{FileType: "f", Bytes: 1 << 20, Phase: phaseReady, SizeKiB: 1024, Loops: loops}
}

// planCases lists all states in which a plan may find a volume.
var planCases = []struct {
	name    string
	have    *provider.ObservedDevice
	sizeKiB int64
	freeKiB int64
	fs      string
	delete  bool
}{
	{name: "new", sizeKiB: 1022, freeKiB: 1 << 20},
	{name: "new on tmpfs, without direct I/O", sizeKiB: 1024, freeKiB: 1 << 20, fs: "tmpfs"},
	{name: "new in a pool that is too small", sizeKiB: 2048, freeKiB: 3070},
	{
		name:    "interrupted after the name was reserved",
		have:    observedImage(testUUID, image{Phase: phaseReserved}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "interrupted after the image was created",
		have:    observedImage(testUUID, image{FileType: "f", Phase: phaseReserved}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "interrupted before the image reached its size",
		have:    observedImage(testUUID, image{FileType: "f", Phase: phaseAllocating}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "interrupted before the size was recorded",
		have:    observedImage(testUUID, image{FileType: "f", Bytes: 1 << 20, Phase: phaseAllocating}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "unfinished image has vanished",
		have:    observedImage(testUUID, image{Phase: phaseAllocating}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "unfinished, pool full now",
		have:    observedImage(testUUID, image{FileType: "f", Bytes: 4096, Phase: phaseAllocating}),
		sizeKiB: 1024,
		freeKiB: 100,
	},
	{
		name:    "reserved, pool full now",
		have:    observedImage(testUUID, image{Phase: phaseReserved}),
		sizeKiB: 1024,
		freeKiB: 0,
	},
	{
		name: "unfinished and attached externally",
		have: observedImage(testUUID, image{
			FileType: "f",
			Bytes:    4096,
			Phase:    phaseAllocating,
			Loops:    attachedTo("/dev/loop3"),
		}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "complete and attached",
		have:    observedImage(testUUID, readyImage(attachedTo("/dev/loop3")...)),
		sizeKiB: 1024,
		freeKiB: 0,
	},
	{
		name:    "complete, larger than requested",
		have:    observedImage(testUUID, readyImage(attachedTo("/dev/loop3")...)),
		sizeKiB: 512,
		freeKiB: 0,
	},
	{name: "not attached after a reboot", have: observedImage(testUUID, readyImage()), sizeKiB: 1024, freeKiB: 0},
	{
		name:    "detached while in use",
		have:    observedImage(testUUID, readyImage(attachment{Device: "/dev/loop3", SizeKiB: 1024, AutoClear: true})),
		sizeKiB: 1024,
	},
	{
		name:    "grow",
		have:    observedImage(testUUID, readyImage(attachedTo("/dev/loop3")...)),
		sizeKiB: 3000,
		freeKiB: 1 << 20,
	},
	{name: "grow, not attached", have: observedImage(testUUID, readyImage()), sizeKiB: 2048, freeKiB: 1 << 20},
	{
		name: "grow, image already grown",
		have: observedImage(testUUID, image{
			FileType: "f",
			Bytes:    2 << 20,
			Phase:    phaseReady,
			SizeKiB:  1024,
			Loops:    attachedTo("/dev/loop3"),
		}),
		sizeKiB: 2048,
		freeKiB: 1 << 20,
	},
	{
		name: "grow, only the loop device is too small",
		have: observedImage(testUUID, image{
			FileType: "f",
			Bytes:    2 << 20,
			Phase:    phaseReady,
			SizeKiB:  2048,
			Loops:    attachedTo("/dev/loop3"),
		}),
		sizeKiB: 2048,
	},
	{
		name:    "grow in a pool that is too small",
		have:    observedImage(testUUID, readyImage(attachedTo("/dev/loop3")...)),
		sizeKiB: 8192,
		freeKiB: 4096,
	},
	{
		name: "odd size",
		have: observedImage(testUUID, image{
			FileType: "f",
			Bytes:    1<<20 + 100,
			Phase:    phaseReady,
			SizeKiB:  1024,
			Loops:    attachedTo("/dev/loop3"),
		}),
		sizeKiB: 1024,
	},
	{
		name:    "no sidecar",
		have:    observedImage("", image{FileType: "f", Bytes: 1 << 20}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "sidecar of another volume",
		have:    observedImage("0195a7b0-0000-7000-8000-00000000000f", readyImage()),
		sizeKiB: 1024,
	},
	{
		name: "unreadable sidecar",
		have: observedImage("", image{
			FileType:       "f",
			SidecarProblem: "invalid ownership file: unexpected end of JSON input",
		}),
		sizeKiB: 1024,
	},
	{
		name:    "directory in place of the image",
		have:    observedImage(testUUID, image{FileType: "d", Bytes: 4096, Phase: phaseReady, SizeKiB: 1024}),
		sizeKiB: 1024,
	},
	{
		name:    "foreign image under a reserved name",
		have:    observedImage(testUUID, image{FileType: "f", Bytes: 1, Phase: phaseReserved}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "image removed externally",
		have:    observedImage(testUUID, image{Phase: phaseReady, SizeKiB: 1024}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name: "image removed externally while attached",
		have: observedImage(testUUID, image{
			Phase:   phaseReady,
			SizeKiB: 1024,
			Loops:   []attachment{{Device: "/dev/loop3", Deleted: true}},
		}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "image replaced externally while attached",
		have:    observedImage(testUUID, readyImage(attachment{Device: "/dev/loop3", Deleted: true})),
		sizeKiB: 1024,
	},
	{
		name:    "image truncated externally",
		have:    observedImage(testUUID, image{FileType: "f", Bytes: 4096, Phase: phaseReady, SizeKiB: 1024}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{
		name:    "two loop devices",
		have:    observedImage(testUUID, readyImage(attachedTo("/dev/loop3", "/dev/loop7")...)),
		sizeKiB: 1024,
	},
	{
		name:    "read-only loop device",
		have:    observedImage(testUUID, readyImage(attachment{Device: "/dev/loop3", Restricted: true})),
		sizeKiB: 1024,
	},
	{
		name:    "loop device on a deleted file",
		have:    observedImage("", image{Loops: []attachment{{Device: "/dev/loop3", Deleted: true}}}),
		sizeKiB: 1024,
		freeKiB: 1 << 20,
	},
	{name: "delete", have: observedImage(testUUID, readyImage()), delete: true},
	{name: "delete, attached", have: observedImage(testUUID, readyImage(attachedTo("/dev/loop3")...)), delete: true},
	{
		name:   "delete, attached twice",
		have:   observedImage(testUUID, readyImage(attachedTo("/dev/loop3", "/dev/loop7")...)),
		delete: true,
	},
	{
		name:   "delete, in use",
		have:   observedImage(testUUID, readyImage(attachment{Device: "/dev/loop3", Open: true})),
		delete: true,
	},
	{
		name:   "delete, detached while in use",
		have:   observedImage(testUUID, readyImage(attachment{Device: "/dev/loop3", AutoClear: true})),
		delete: true,
	},
	{
		name:   "delete, image already removed",
		have:   observedImage(testUUID, image{Phase: phaseReady, SizeKiB: 1024}),
		delete: true,
	},
	{
		name: "delete, image removed but still attached",
		have: observedImage(testUUID, image{
			Phase:   phaseReady,
			SizeKiB: 1024,
			Loops:   []attachment{{Device: "/dev/loop3", Deleted: true}},
		}),
		delete: true,
	},
	{
		name:   "delete, image was replaced while attached",
		have:   observedImage(testUUID, readyImage(attachment{Device: "/dev/loop3", Deleted: true})),
		delete: true,
	},
	{name: "delete, never finished", have: observedImage(testUUID, image{Phase: phaseReserved}), delete: true},
	{name: "delete, already deleted", delete: true},
	{name: "delete, no sidecar", have: observedImage("", image{FileType: "f", Bytes: 1 << 20}), delete: true},
	{
		name:   "delete, sidecar of another volume",
		have:   observedImage("0195a7b0-0000-7000-8000-00000000000f", readyImage()),
		delete: true,
	},
	{
		name:   "delete, foreign image under a reserved name",
		have:   observedImage(testUUID, image{FileType: "f", Bytes: 1, Phase: phaseReserved}),
		delete: true,
	},
}

func TestPlans(t *testing.T) {
	for _, pool := range []provider.Pool{thickPool, thinPool} {
		t.Run(string(pool.Kind), func(t *testing.T) {
			var b strings.Builder
			for _, c := range planCases {
				state := healthyPoolState(c.freeKiB)
				if c.fs != "" {
					state.Notes[noteFileSystem] = c.fs
				}
				want := provider.Volume{UUID: testUUID, Name: "rsc_00000", SizeKiB: c.sizeKiB}
				plan := func() ([]provider.Step, error) { return New().Plan(pool, state, want, c.have) }
				if c.delete {
					plan = func() ([]provider.Step, error) { return New().PlanDelete(pool, want, c.have) }
				}
				steps, err := plan()
				fmt.Fprintf(&b, "# %s\n%s\n", c.name, formatSteps(steps, err))
			}
			plantest.CheckGolden(t, strings.ToLower(string(pool.Kind)), b.String())
		})
	}
}

// formatSteps is like plantest.FormatPlan, but also lists the files that are written and removed.
func formatSteps(steps []provider.Step, err error) string {
	if err != nil || len(steps) == 0 {
		return plantest.FormatPlan(steps, err)
	}
	var b strings.Builder
	for _, s := range steps {
		b.WriteString(plantest.FormatPlan([]provider.Step{s}, nil))
		switch {
		case s.Write != nil && s.Write.Exclusive:
			fmt.Fprintf(&b, "  create %s: %q\n", s.Write.Path, s.Write.Data)
		case s.Write != nil:
			fmt.Fprintf(&b, "  write %s: %q\n", s.Write.Path, s.Write.Data)
		case s.Remove != "":
			fmt.Fprintf(&b, "  remove %s\n", s.Remove)
		}
	}
	return b.String()
}

func TestPlanRejectsInvalidVolumes(t *testing.T) {
	good := provider.Volume{UUID: testUUID, Name: "rsc_00000", SizeKiB: 4}
	for name, c := range map[string]struct {
		pool provider.Pool
		want provider.Volume
	}{
		"no UUID":           {thickPool, provider.Volume{Name: "rsc_00000", SizeKiB: 4}},
		"path in the name":  {thickPool, provider.Volume{UUID: testUUID, Name: "../etc", SizeKiB: 4}},
		"hidden name":       {thickPool, provider.Volume{UUID: testUUID, Name: ".rsc", SizeKiB: 4}},
		"option as name":    {thickPool, provider.Volume{UUID: testUUID, Name: "-rsc", SizeKiB: 4}},
		"name too long":     {thickPool, provider.Volume{UUID: testUUID, Name: strings.Repeat("r", 201), SizeKiB: 4}},
		"negative size":     {thickPool, provider.Volume{UUID: testUUID, Name: "rsc_00000", SizeKiB: -1}},
		"no directory":      {provider.Pool{Name: "p", Kind: v1.ProviderKindFile}, good},
		"relative path":     {provider.Pool{Name: "p", Kind: v1.ProviderKindFile, Backing: "pool"}, good},
		"control character": {provider.Pool{Name: "p", Kind: v1.ProviderKindFile, Backing: "/a\nb"}, good},
	} {
		t.Run(name, func(t *testing.T) {
			steps, err := New().Plan(c.pool, healthyPoolState(1<<20), c.want, nil)
			if f, ok := apierror.As(err); !ok || f.Correction == "" || len(steps) != 0 {
				t.Errorf("Plan = %v, %v, want an API error", steps, err)
			}
		})
	}
}

// TestPlanIsSafe checks, for arbitrary states of the node, that no plan is harmful.
func TestPlanIsSafe(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		im := image{
			FileType: rapid.SampledFrom([]string{"", "f", "d", "l"}).Draw(t, "kind"),
			Bytes:    rapid.Int64Range(0, 1<<22).Draw(t, "bytes"),
			Phase:    rapid.SampledFrom([]phase{"", phaseReserved, phaseAllocating, phaseReady}).Draw(t, "phase"),
		}
		if im.Phase == phaseReady {
			im.SizeKiB = rapid.Int64Range(1, 4096).Draw(t, "noted")
		}
		for range rapid.IntRange(0, 2).Draw(t, "loops") {
			im.Loops = append(im.Loops, attachment{
				Device:     "/dev/loop3",
				SizeKiB:    rapid.Int64Range(0, 4096).Draw(t, "loop size"),
				Open:       rapid.Bool().Draw(t, "open"),
				Restricted: rapid.Bool().Draw(t, "part"),
				Deleted:    rapid.Bool().Draw(t, "deleted"),
			})
		}
		uuid := rapid.SampledFrom([]string{"", testUUID, "other"}).Draw(t, "uuid")
		pool := rapid.SampledFrom([]provider.Pool{thickPool, thinPool}).Draw(t, "pool")
		want := provider.Volume{UUID: testUUID, Name: "rsc_00000", SizeKiB: rapid.Int64Range(0, 8192).Draw(t, "size")}
		steps, err := New().Plan(pool, healthyPoolState(rapid.Int64Range(0, 1<<14).Draw(t, "free")), want,
			observedImage(uuid, im))
		deleteSteps, derr := New().PlanDelete(pool, want, observedImage(uuid, im))
		rejected := len(steps)+len(deleteSteps) == 0 && err != nil && derr != nil
		if uuid != testUUID && !rejected {
			t.Fatalf("got a plan for the foreign image %+v: %v %v, %v %v", im, steps, err, deleteSteps, derr)
		}
		for _, s := range steps {
			if im.Phase == phaseReady && (s.Remove != "" || s.Destructive) {
				t.Fatalf("the plan removes part of the complete volume %+v: %+v", im, s)
			}
		}
		for _, s := range deleteSteps {
			if im.openLoop() != nil || (s.Remove != "" && len(im.Loops) > 0) {
				t.Fatalf("the plan removes something that is in use: %+v: %+v", im, s)
			}
		}
	})
}

func TestExplain(t *testing.T) {
	for _, c := range []struct {
		tool, stderr string
		code         v1.Code
	}{
		{"fallocate", "fallocate: fallocate failed: No space left on device\n", v1.FailNotEnoughFreeSpace},
		{"fallocate", "fallocate: fallocate failed: Operation not supported\n", v1.FailStoragePoolConfigurationError},
		{"cp", "cp: failed to clone 'b' from 'a': Operation not supported\n", v1.FailSnapshotsNotSupported},
		{"losetup", "losetup: /srv/pool/a.img: overlapping loop device exists\n", v1.FailInUse},
	} {
		err := New().Explain(hostio.Command(c.tool), hostio.Result{Stderr: []byte(c.stderr), ExitCode: 1})
		if f, ok := apierror.As(err); !ok || f.Code != c.code || f.Correction == "" {
			t.Errorf("%s: %v", c.stderr, err)
		}
	}
	if err := New().Explain(hostio.Command("sync"), hostio.Result{
		Stderr:   []byte("sync: what is this\n"),
		ExitCode: 1,
	}); err != nil {
		t.Errorf("unknown output was explained as %v", err)
	}
}

// TestPreviewDeleteDoesNotModifyObservation checks that, although a preview assumes that a device will be
// released, the next real plan still sees that the device is in use.
func TestPreviewDeleteDoesNotModifyObservation(t *testing.T) {
	have := observedImage(testUUID, readyImage(attachment{Device: "/dev/loop3", SizeKiB: 1024, Open: true}))
	want := provider.Volume{Name: "rsc_00000", UUID: testUUID, SizeKiB: 1024}
	if _, err := New().PreviewDelete(thickPool, want, have); err != nil {
		t.Fatal(err)
	}
	if im := have.Private.(*image); !im.Loops[0].Open {
		t.Error("the preview modified the observation: the device now counts as unused")
	}
}
