package simhost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var bg = context.Background()

func runCmd(t *testing.T, h hostio.Host, argv ...string) hostio.Result {
	t.Helper()
	res, err := h.Run(bg, hostio.Command(argv...))
	if err != nil {
		t.Fatalf("%v: %v", argv, err)
	}
	return res
}

func mustRun(t *testing.T, h hostio.Host, argv ...string) string {
	t.Helper()
	res := runCmd(t, h, argv...)
	if res.ExitCode != 0 {
		t.Fatalf("%v: exit %d: %s", argv, res.ExitCode, res.Stderr)
	}
	return string(res.Stdout)
}

func mustWrite(t *testing.T, h hostio.Host, path, data string) {
	t.Helper()
	if err := h.WriteFile(bg, hostio.File{Path: path, Data: []byte(data)}); err != nil {
		t.Fatal(err)
	}
}

func TestCrashedProcessStaysDead(t *testing.T) {
	m := NewMachine("n1")
	old := m.Process()
	mustWrite(t, old, "/tmp/a", "kept")
	m.Crash()
	if _, err := old.ReadFile(bg, "/tmp/a"); !errors.Is(err, ErrCrashed) {
		t.Errorf("old process: %v", err)
	}
	restarted := m.Process()
	if data, err := restarted.ReadFile(bg, "/tmp/a"); err != nil || string(data) != "kept" {
		t.Errorf("new process: %q, %v", data, err)
	}
	if err := old.WriteFile(bg, hostio.File{Path: "/tmp/a"}); !errors.Is(err, ErrCrashed) {
		t.Errorf("old process after the restart: %v", err)
	}
	if err := m.Remove(bg, "/tmp/a"); !errors.Is(err, ErrCrashed) {
		t.Errorf("the machine's default process: %v", err)
	}
	m.Restart()
	if err := m.Remove(bg, "/tmp/a"); err != nil {
		t.Errorf("the machine's default process after Restart: %v", err)
	}
}

func TestFaultKinds(t *testing.T) {
	for name, c := range map[string]struct {
		fault   Fault
		before  bool
		err     error
		changed bool
	}{
		"hang before":                    {Fault{Kind: Hang}, true, context.DeadlineExceeded, false},
		"hang after":                     {Fault{Kind: Hang}, false, context.DeadlineExceeded, true},
		"unknown outcome":                {Fault{Kind: UnknownOutcome}, false, ErrUnknown, true},
		"crash before":                   {Fault{Kind: Crash}, true, ErrCrashed, false},
		"crash after":                    {Fault{Kind: Crash}, false, ErrCrashed, true},
		"power before":                   {Fault{Kind: PowerLoss}, true, ErrPowerLoss, false},
		"power after":                    {Fault{Kind: PowerLoss}, false, ErrPowerLoss, true},
		"power loss discards the change": {Fault{Kind: PowerLoss, LostChanges: -1}, false, ErrPowerLoss, false},
	} {
		t.Run(name, func(t *testing.T) {
			m := NewMachine("n1")
			mustWrite(t, m, "/tmp/a", "")
			m.SetFaults(FaultFunc(func(p Point) Fault {
				if p.After == c.before {
					return Fault{}
				}
				return c.fault
			}))
			_, err := m.Run(bg, hostio.Command("truncate", "--size=4096", "/tmp/a"))
			if !errors.Is(err, c.err) {
				t.Errorf("error = %v, want %v", err, c.err)
			}
			if f, _ := m.File("/tmp/a"); (f.SizeBytes == 4096) != c.changed {
				t.Errorf("size = %d, changed should be %v", f.SizeBytes, c.changed)
			}
		})
	}
}

func TestFailAndDiskFullFaults(t *testing.T) {
	m := NewMachine("n1")
	mustWrite(t, m, "/tmp/a", "")
	m.SetFaults(FaultFunc(func(p Point) Fault { return Fault{Kind: Fail, Exit: 5, Stderr: "no"} }))
	if res := runCmd(t, m, "truncate", "--size=4096", "/tmp/a"); res.ExitCode != 5 || string(res.Stderr) != "no\n" {
		t.Errorf("result = %+v", res)
	}
	if err := m.WriteFile(bg, hostio.File{Path: "/tmp/b"}); err == nil {
		t.Error("WriteFile succeeded despite the fault")
	}
	m.SetFaults(FaultFunc(func(p Point) Fault { return Fault{Kind: DiskFull} }))
	if err := m.WriteFile(bg, hostio.File{Path: "/tmp/b", Data: []byte("x")}); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("write to a full file system: %v", err)
	}
	if res := runCmd(t, m, "fallocate", "--length=4096", "/tmp/a"); res.ExitCode == 0 {
		t.Error("fallocate succeeded on a full file system")
	}
	m.SetFaults(nil)
	mustRun(t, m, "fallocate", "--length=4096", "/tmp/a")
}

func TestAfterChangeCountsChanges(t *testing.T) {
	for n := range 4 {
		m := NewMachine("n1")
		m.SetFaults(AfterChange(n, Fault{Kind: Crash}))
		done := 0
		for i := range 3 {
			if _, err := m.ReadFile(bg, "/proc/self/mountinfo"); err != nil {
				break
			}
			if err := m.WriteFile(bg, hostio.File{Path: fmt.Sprintf("/tmp/%d", i)}); err != nil {
				break
			}
			done++
		}
		m.SetFaults(nil)
		m.Restart()
		files, err := m.Glob(bg, "/tmp/*")
		if err != nil || (len(files) != min(n, 3) && n < 3) {
			t.Errorf("crash after %d changes leaves %v (%d writes were acknowledged), %v", n, files, done, err)
		}
	}
}

func TestRandomFaultsAreDeterministic(t *testing.T) {
	results := func(seed uint64) (out []string) {
		m := NewMachine("n1")
		m.SetFaults(RandomFaults(seed, FaultRates{
			Fail:           .1,
			Hang:           .1,
			UnknownOutcome: .1,
			Crash:          .1,
			PowerLoss:      .1,
			DiskFull:       .1,
		}))
		for i := range 60 {
			err := m.WriteFile(bg, hostio.File{Path: fmt.Sprintf("/tmp/%d", i), Data: []byte("x")})
			out = append(out, fmt.Sprint(err))
			m.Restart()
		}
		return out
	}
	if d := cmp.Diff(results(1), results(1)); d != "" {
		t.Errorf("the same seed produced different faults: %s", d)
	}
	if cmp.Equal(results(1), results(2)) {
		t.Error("different seeds produced the same faults")
	}
	kinds := map[string]bool{}
	for _, e := range results(3) {
		kinds[e] = true
	}
	if len(kinds) < 5 {
		t.Errorf("too few kinds of results: %v", kinds)
	}
}

func TestCommandsAreRecorded(t *testing.T) {
	m := NewMachine("n1")
	mustRun(t, m, "truncate", "--size=8192", "/tmp/a")
	mustRun(t, m, "truncate", "--size=8192", "/tmp/a")
	runCmd(t, m, "stat", "--format=%s", "/tmp/b")
	want := []Record{
		{Argv: []string{"truncate", "--size=8192", "/tmp/a"}, Modified: true},
		{Argv: []string{"truncate", "--size=8192", "/tmp/a"}},
		{Argv: []string{"stat", "--format=%s", "/tmp/b"}, ExitCode: 1},
	}
	if d := cmp.Diff(want, m.Commands()); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(want[:1], m.Changes()); d != "" {
		t.Error(d)
	}
	m.ForgetCommands()
	if len(m.Commands()) != 0 {
		t.Error("ForgetCommands did not clear the records")
	}
}

func TestUnknownCommandLinesFail(t *testing.T) {
	m := NewMachine("n1")
	if _, err := m.Run(bg, hostio.Command("nosuchtool")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("unknown tool: %v", err)
	}
	for _, argv := range [][]string{
		{"truncate", "--reference=/tmp/a", "/tmp/b"}, {"losetup", "--all"}, {"df", "/tmp"}, {"cp", "/tmp/a", "/tmp/b"},
		{"lsblk"}, {"blkid", "/dev/sda"}, {"find", "/tmp", "-delete"},
		{"losetup", "--list", "--json", "--output", "NOSUCH"},
	} {
		if argv[0] == "losetup" && len(argv) > 2 {
			mustWrite(t, m, "/tmp/img", "x")
			mustRun(t, m, "losetup", "--find", "--show", "/tmp/img")
		}
		if res := runCmd(t, m, argv...); res.ExitCode != 64 {
			t.Errorf("%v: exit %d, want 64", argv, res.ExitCode)
		}
	}
	m.Uninstall("df")
	if _, err := m.Run(bg, hostio.Command("df")); err == nil {
		t.Error("an uninstalled tool still runs")
	}
}

func TestRunWithCanceledContext(t *testing.T) {
	ctx, cancel := context.WithCancel(bg)
	cancel()
	if _, err := NewMachine("n1").Run(ctx, hostio.Command("sync")); !errors.Is(err, context.Canceled) {
		t.Errorf("error = %v", err)
	}
}

func TestConcurrentUse(t *testing.T) {
	m := NewMachine("n1")
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			p := m.Process()
			img := fmt.Sprintf("/tmp/%d.img", i)
			for range 20 {
				for _, argv := range [][]string{
					{"truncate", "--size=1M", img}, {"losetup", "--find", "--show", "--nooverlap", img},
					{"losetup", "--list", "--json", "--output", "NAME,BACK-FILE"},
					{"df", "--block-size=1K", "--output=size", "/tmp"},
				} {
					if _, err := p.Run(bg, hostio.Command(argv...)); err != nil {
						t.Error(err)
					}
				}
				for _, l := range m.LoopsOf(img) {
					if _, err := p.Run(bg, hostio.Command("losetup", "--detach", l)); err != nil {
						t.Error(err)
					}
				}
			}
		})
	}
	wg.Wait()
	if got := mustRun(t, m, "losetup", "--list", "--json", "--output",
		"NAME"); got != "{\n   \"loopdevices\": [\n   ]\n}\n" {
		t.Errorf("loop devices left: %s", got)
	}
}

func BenchmarkCommand(b *testing.B) {
	m := NewMachine("n1")
	for i := range 30 {
		img := fmt.Sprintf("/tmp/%d.img", i)
		for _, argv := range [][]string{{"truncate", "--size=1M", img}, {"losetup", "--find", "--show", img}} {
			if _, err := m.Run(bg, hostio.Command(argv...)); err != nil {
				b.Fatal(err)
			}
		}
	}
	for _, argv := range [][]string{
		{"truncate", "--size=>1M", "/tmp/0.img"},
		{"losetup", "--find", "--show", "--nooverlap", "/tmp/29.img"},
		{"df", "--block-size=1K", "--output=fstype,size,avail,file", "/tmp"},
		{"losetup", "--list", "--json", "--output", "NAME,BACK-FILE,OFFSET"},
	} {
		b.Run(argv[0], func(b *testing.B) {
			for b.Loop() {
				if _, err := m.Run(bg, hostio.Command(argv...)); err != nil {
					b.Fatal(err)
				}
				m.ForgetCommands()
			}
		})
	}
}
