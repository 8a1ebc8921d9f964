package drbd_test

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const includeFile = "/etc/drbd.d/linstor-resources.res"

func drbdMachine() (*simhost.Machine, *simhost.DRBD) {
	m := simhost.NewMachine("n1")
	return m, simhost.NewDRBD(m, simhost.NewNetwork())
}

// fakeVersions makes drbdadm report the given utils version and the kernel version that kernel returns.
func fakeVersions(m *simhost.Machine, utils string, kernel func() string) {
	m.Register("drbdadm", func(*simhost.Machine, hostio.Cmd) hostio.Result {
		return hostio.Result{Stdout: []byte("DRBD_KERNEL_VERSION=" + kernel() + "\nDRBDADM_VERSION=" + utils + "\n")}
	})
}

func fixedVersion(s string) func() string { return func() string { return s } }

func TestSupport(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(m *simhost.Machine)
		reason  string
		warning string
	}{
		"supported": {prepare: func(m *simhost.Machine) {
			fakeVersions(m, "9.22.0", fixedVersion("9.2.21"))
		}},
		"defective module": {prepare: func(m *simhost.Machine) {
			fakeVersions(m, "9.22.0", fixedVersion("9.2.18"))
		}, warning: "silently diverge"},
		"drbd.service": {prepare: func(m *simhost.Machine) {
			fakeVersions(m, "9.22.0", fixedVersion("9.2.21"))
			const dir = "/etc/systemd/system/multi-user.target.wants"
			m.MakeDir(dir)
			_ = m.AddForeignFileWithData(dir+"/drbd.service", nil) // without it, the warning is missing
		}, warning: "systemctl disable drbd.service"},
		"no tools": {
			prepare: func(m *simhost.Machine) { m.Uninstall("drbdmeta") },
			reason:  "drbdmeta is not installed (package drbd-utils)",
		},
		"no drbdadm": {
			prepare: func(m *simhost.Machine) { m.Uninstall("drbdadm") },
			reason:  "drbdadm is not installed",
		},
		"old module": {
			prepare: func(m *simhost.Machine) { fakeVersions(m, "9.22.0", fixedVersion("8.4.11")) },
			reason:  "the in-tree module is DRBD 8",
		},
		"no module": {prepare: func(m *simhost.Machine) {
			fakeVersions(m, "9.22.0", fixedVersion(""))
			m.Register("modprobe", func(*simhost.Machine, hostio.Cmd) hostio.Result {
				return hostio.Result{
					ExitCode: 1,
					Stderr:   []byte("modprobe: FATAL: Module drbd not found in directory /lib/modules/6.1\n"),
				}
			})
		}, reason: "(modprobe drbd: modprobe: FATAL: Module drbd not found"},
		"no modprobe": {
			prepare: func(m *simhost.Machine) { fakeVersions(m, "9.22.0", fixedVersion("")) },
			reason:  "modprobe is not installed",
		},
		"module not yet loaded": {prepare: func(m *simhost.Machine) {
			loaded := ""
			fakeVersions(m, "9.22.0", func() string {
				return map[bool]string{true: "9.2.21"}[loaded == "drbd drbd_transport_tcp "]
			})
			m.Register("modprobe", func(_ *simhost.Machine, c hostio.Cmd) hostio.Result {
				loaded += c.Argv[1] + " "
				return hostio.Result{}
			})
		}},
		"foreign include file": {prepare: func(m *simhost.Machine) {
			fakeVersions(m, "9.22.0", fixedVersion("9.2.21"))
			if err := m.WriteFile(context.Background(), hostio.File{
				Path: includeFile,
				Data: []byte("# nothing\n"),
			}); err != nil {
				t.Fatal(err)
			}
		}, warning: "was left unchanged"},
	} {
		t.Run(name, func(t *testing.T) {
			m, _ := drbdMachine()
			c.prepare(m)
			got := drbdlayer.New().Support(context.Background(), m)
			for field, pair := range map[string][2]string{
				"reasons":  {strings.Join(got.Reasons, "\n"), c.reason},
				"warnings": {strings.Join(got.Warnings, "\n"), c.warning},
			} {
				if !strings.Contains(pair[0], pair[1]) || (pair[0] == "") != (pair[1] == "") {
					t.Errorf("%s: %q, want %q", field, pair[0], pair[1])
				}
			}
		})
	}
}

// The directories and the include file are created once, and an existing include file is preserved.
func TestSupportCreatesDirectories(t *testing.T) {
	m, _ := drbdMachine()
	l := drbdlayer.New()
	if _, err := l.Scan(context.Background(), m); err != nil {
		t.Fatal(err)
	}
	text, err := m.ReadFile(context.Background(), includeFile)
	if err != nil || string(text) != "include \"/var/lib/linstor.d/*.res\";\n" {
		t.Errorf("include: %q %v", text, err)
	}
	if info, ok := m.File("/var/lib/linstor.d/.backup"); !ok {
		t.Errorf("the directory was not created: %+v", info)
	}
	m.ForgetCommands()
	for range 3 {
		if _, err := l.Scan(context.Background(), m); err != nil {
			t.Fatal(err)
		}
	}
	if got := m.Commands(); len(got) != 3 {
		t.Errorf("three scans ran %v, want three commands", got)
	}
	custom := []byte("  include \"/var/lib/linstor.d/*.res\" ; # by hand\n")
	if err := m.WriteFile(context.Background(), hostio.File{Path: includeFile, Data: custom}); err != nil {
		t.Fatal(err)
	}
	if s := drbdlayer.New().Support(context.Background(), m); len(s.Reasons) > 0 || len(s.Warnings) > 1 {
		t.Errorf("%+v", s)
	}
	if text, _ := m.ReadFile(context.Background(), includeFile); string(text) != string(custom) {
		t.Errorf("the include file was overwritten: %s", text)
	}
}

func TestScanFailsOnIncompleteOutput(t *testing.T) {
	for name, r := range map[string]hostio.Result{
		"truncated": {Stdout: []byte("exists resource name:web role:Secondary\n")},
		"failed":    {ExitCode: 20, Stderr: []byte("could not connect to 'drbd' generic netlink family\n")},
	} {
		m, _ := drbdMachine()
		m.Register("drbdsetup", func(*simhost.Machine, hostio.Cmd) hostio.Result { return r })
		if got, err := drbdlayer.New().Scan(context.Background(), m); err == nil {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// A change is reported with the name of its resource. The initial state dump is reported as a change to all
// resources.
func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSimCluster(t, 2, 2, true)
		l.settle()
		ctx, cancel := context.WithCancel(t.Context())
		var changes []string
		ended := make(chan error, 1)
		go func() {
			ended <- l.nodes[0].layer.Watch(ctx, l.nodes[0].process, func(name string) {
				changes = append(changes, name)
			})
		}()
		synctest.Wait()
		if !slices.Equal(changes, []string{""}) {
			t.Errorf("after the initial dump: %q", changes)
		}
		changes = nil
		l.net.Cut("n1", "n2")
		synctest.Wait()
		if changes = slices.Compact(changes); !slices.Equal(changes, []string{"web"}) {
			t.Errorf("after a change: %q", changes)
		}
		changes = nil
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("error: %v", err)
		}
		l.net.HealAll()
		if len(changes) > 0 {
			t.Errorf("after cancellation: %q", changes)
		}
	})
}

// Watch returns an error if the event source is lost, instead of blocking.
func TestWatchReturnsWhenStreamIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := drbdMachine()
		process := m.Process()
		ended := make(chan error, 1)
		go func() { ended <- drbdlayer.New().Watch(t.Context(), process, func(string) {}) }()
		synctest.Wait()
		m.Crash()
		if err := <-ended; !errors.Is(err, simhost.ErrCrashed) {
			t.Errorf("error: %v", err)
		}
	})
	m, _ := drbdMachine()
	if err := drbdlayer.New().Watch(context.Background(), struct{ hostio.Host }{m}, nil); !errors.Is(err,
		drbdlayer.ErrNoStream) {
		t.Errorf("error: %v", err)
	}
	if err := drbdlayer.New().Watch(context.Background(), simhost.NewMachine("n2"), nil); !errors.Is(err,
		fs.ErrNotExist) {
		t.Errorf("error: %v", err)
	}
}

func TestLayerSizes(t *testing.T) {
	l := drbdlayer.New()
	r := &link.Resource{
		Name:  "web",
		Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		DRBD: &link.DRBD{Volumes: []link.DRBDVolume{{
			Number:    0,
			PeerSlots: 7,
		}, {Number: 1, PeerSlots: 7, ExternalMeta: true}}},
	}
	type sizes struct{ Lower, Upper int64 }
	var got []sizes
	for n := range 2 {
		v := &link.Volume{Number: n}
		lower, err := l.LowerKiB(r, v, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		upper, err := l.UpperKiB(r, v, lower)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, sizes{lower, upper})
	}
	internal, err := drbd.GrossKiB(1<<20, drbd.MetaLayout{Peers: 7})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]sizes{{internal, 1 << 20}, {1 << 20, 1 << 20}}, got); diff != "" {
		t.Error(diff)
	}
	v := &link.Volume{Number: 1, Parts: []link.Part{{Suffix: ".meta", Pool: "fast", UUID: "u"}}}
	parts, err := l.Parts(r, v, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	want, err := drbd.ExternalMetaKiB(1<<30, drbd.MetaLayout{Peers: 7})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]link.Part{{Suffix: ".meta", Pool: "fast", UUID: "u", SizeKiB: want}}, parts); diff != "" {
		t.Error(diff)
	}
	v.Parts[0].SizeKiB = 4096
	if parts, err = l.Parts(r, v, 1<<30); err != nil || parts[0].SizeKiB != 4096 {
		t.Errorf("parts %+v, %v", parts, err)
	}
	if parts, err = l.Parts(r, &link.Volume{}, 1<<30); err != nil || len(parts) > 0 {
		t.Errorf("internal metadata: %+v, %v", parts, err)
	}
	if _, err := l.LowerKiB(r, &link.Volume{Number: 5}, 1<<20); err == nil {
		t.Error("LowerKiB succeeded for an unknown volume")
	}
}
