package mounts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// fixture is a host with one volume, whose device is a file. Its tools are simulated.
type fixture struct {
	hostio.Host
	t         *testing.T
	entry     Entry
	sv        Supervisor
	device    agent.Device
	signature string
	// mounted holds the sources by directory.
	mounted map[string]string
	// changes lists the commands other than blkid.
	changes  []string
	rescans  int
	problems map[string]string
	filled   map[string]map[int]int64
	// onlyOffline makes resize2fs fail while the volume is mounted.
	onlyOffline bool
	fsckExit    int
	now         time.Time
}

func newFixture(t *testing.T) *fixture {
	dir := resolve(t.TempDir())
	f := &fixture{t: t, mounted: map[string]string{}, signature: "ext4"}
	f.entry = Entry{Resource: "db", UUID: "u1", Dir: dir + "/mnt", Device: dir + "/device", AtBoot: true}
	f.device = agent.Device{Resource: "db", UUID: "u1", Current: true, Path: f.entry.Device, UsableKiB: 3 << 10}
	f.sv.Table = Table{Dir: dir + "/table", Host: f}
	f.must(os.WriteFile(f.entry.Device, make([]byte, 3<<20), 0o600))
	f.boot()
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) Devices() []agent.Device { return []agent.Device{f.device} }
func (f *fixture) Rescan(string)           { f.rescans++ }

func (f *fixture) SetMountProblems(p map[string]string) { f.problems = p }

func (f *fixture) SetFilledSizes(s map[string]map[int]int64) { f.filled = s }

func (f *fixture) ReadFile(context.Context, string) (out []byte, _ error) {
	for dir, source := range f.mounted {
		out = fmt.Appendf(out, "1 1 7:0 / %s rw - ext4 %s rw\n", dir, source)
	}
	return out, nil
}

func (f *fixture) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	last := len(c.Argv) - 1
	switch c.Argv[0] {
	case "blkid":
		switch f.signature {
		case "":
			return hostio.Result{ExitCode: 2}, nil
		case "unreadable":
			return hostio.Result{ExitCode: 2, Stderr: []byte("I/O error")}, nil
		}
		return hostio.Result{Stdout: []byte("TYPE=" + f.signature)}, nil
	case "mkfs.ext4":
		f.signature = "ext4"
	case "mount":
		f.mounted[c.Argv[last]] = c.Argv[last-2]
	case "umount":
		delete(f.mounted, c.Argv[last])
	}
	f.changes = append(f.changes, c.String())
	if c.Argv[0] == "e2fsck" {
		return hostio.Result{ExitCode: f.fsckExit}, nil
	}
	if c.Argv[0] == "resize2fs" && f.onlyOffline && len(f.mounted) > 0 {
		return hostio.Result{ExitCode: 1, Stderr: []byte("Permission denied")}, nil
	}
	return hostio.Result{}, nil
}

func (f *fixture) mount() error {
	_, err := f.sv.Table.Mount(f.t.Context(), f.entry, io.Discard)
	return err
}

func (f *fixture) boot() {
	clear(f.mounted)
	table := f.sv.Table
	table.Boot += "next"
	f.sv, f.changes = Supervisor{Table: table, Volumes: f, Log: slog.New(slog.DiscardHandler)}, nil
}

// wantPass runs the supervisor, and checks the tools that have changed the host since the last call.
func (f *fixture) wantPass(want ...string) {
	f.t.Helper()
	f.now = f.now.Add(retryInterval)
	f.sv.pass(f.t.Context(), f.now)
	if !slices.EqualFunc(f.changes, want, strings.HasPrefix) {
		f.t.Fatalf("ran %q, want %q", f.changes, want)
	}
	f.changes = nil
}

func TestMountRefusals(t *testing.T) {
	for want, change := range map[string]func(*fixture){
		"may hold data": func(f *fixture) {
			f.signature = ""
			f.must(os.WriteFile(f.entry.Device, append(make([]byte, 3<<20), 1), 0o600))
		},
		"I/O error":          func(f *fixture) { f.signature = "unreadable" },
		"holds data (gpt)":   func(f *fixture) { f.signature = "gpt" },
		"would hide":         func(f *fixture) { f.entry.Dir = filepath.Dir(f.entry.Dir) },
		"not a directory":    func(f *fixture) { f.entry.Dir = f.entry.Device },
		"/dev/sda is":        func(f *fixture) { f.mounted[f.entry.Dir] = "/dev/sda" },
		"mounted on /other;": func(f *fixture) { f.mounted["/other"] = f.entry.Device },
		"volume unmount web": func(f *fixture) { f.must(f.sv.Table.put(Entry{Resource: "web", Dir: f.entry.Dir})) },
	} {
		f := newFixture(t)
		change(f)
		if err := f.mount(); !strings.Contains(fmt.Sprint(err), want) || len(f.changes) > 0 {
			t.Errorf("got %v after %q, want %q and no change", err, f.changes, want)
		}
	}
}

func TestLifeOfAMount(t *testing.T) {
	f := newFixture(t)
	f.signature = ""
	f.must(errors.Join(f.mount(), f.mount()))
	f.wantPass("mkfs.ext4", "mount", "resize2fs", "resize2fs", "resize2fs") // each command, and the supervisor
	f.wantPass()
	f.device.UsableKiB *= 2
	f.wantPass("resize2fs")
	if f.rescans != 1 {
		t.Errorf("the mount has caused %d scans, want 1", f.rescans)
	}

	f.device.UUID = "new disk"
	f.wantPass()

	f.boot()
	f.signature, f.device.Path = "xfs", "" // locked
	f.wantPass()
	f.device.Path = "/dev/other"
	f.wantPass("mount --rw --types xfs --options _netdev,nouuid --source /dev/other", "xfs_growfs")
	clear(f.mounted) // by hand
	f.wantPass()

	f.boot()
	f.wantPass("mount", "xfs_growfs")
	_, err := f.sv.Table.Unmount(t.Context(), Entry{Resource: "DB"})
	f.must(err)
	f.wantPass("umount")
	f.boot()
	f.wantPass()
}

func TestNotMountedAtBoot(t *testing.T) {
	replicated := func(state link.DRBDReport, net ...link.DRBDOption) func(*fixture) {
		return func(f *fixture) { f.device.DRBD, f.device.DRBDState = &link.DRBD{Net: net}, &state }
	}
	for name, change := range map[string]func(*fixture){
		"name reused":     func(f *fixture) { f.device.UUID = "u2" },
		"outdated report": func(f *fixture) { f.device.Current = false },
		"blank":           func(f *fixture) { f.signature = "" },
		"directory taken": func(f *fixture) { f.mounted[f.entry.Dir] = f.entry.Device + "2" },
		"symbolic link": func(f *fixture) {
			f.must(errors.Join(os.Remove(f.entry.Dir), os.Symlink("/", f.entry.Dir)))
		},
		"shared storage": func(f *fixture) { f.entry.AtBoot = false; f.must(f.sv.Table.put(f.entry)) },
		"outer volume waits": func(f *fixture) {
			outer := Entry{Resource: "outer", UUID: "u3", Dir: filepath.Dir(f.entry.Dir), AtBoot: true}
			f.must(f.sv.Table.put(outer))
		},
		"no quorum": replicated(link.DRBDReport{MayPromote: new(false)}),
		"two primaries": replicated(link.DRBDReport{Links: []link.DRBDLink{{State: "Connecting"}}},
			link.DRBDOption{Name: "allow-two-primaries", Value: "yes"}),
		"failed over": func(f *fixture) {
			replicated(link.DRBDReport{Links: []link.DRBDLink{{Role: "Primary"}}})(f)
			f.wantPass()
			f.device.DRBDState.Links[0].Role = "Secondary"
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.mount())
			f.boot()
			change(f)
			f.wantPass()
		})
	}
}

func TestMissingMountIsReportedUntilItIsMade(t *testing.T) {
	f := newFixture(t)
	f.must(f.mount())
	f.boot()
	f.device.Path = ""
	f.wantPass()
	if !strings.HasPrefix(f.problems["db"], f.entry.Dir) {
		t.Errorf("problems = %q, want one about the directory", f.problems)
	}
	f.device.Path = f.entry.Device
	f.wantPass("mount", "resize2fs")
	if len(f.problems) > 0 {
		t.Errorf("problems = %q after the mount", f.problems)
	}
}

func TestHiddenFilesAreReported(t *testing.T) {
	f := newFixture(t)
	f.must(f.mount())
	f.boot()
	f.must(os.WriteFile(filepath.Join(f.entry.Dir, "early"), nil, 0o600))
	f.wantPass("mount", "resize2fs")
	f.wantPass()
	if !strings.Contains(f.problems["db"], "hides files") {
		t.Errorf("problems = %q", f.problems)
	}
}

func TestUnmountLeavesAnotherVolume(t *testing.T) {
	f := newFixture(t)
	f.must(f.mount())
	f.boot()
	f.mounted[f.entry.Dir] = f.entry.Device // the path now belongs to another volume
	_, err := f.sv.Table.Unmount(t.Context(), f.entry)
	f.must(err)
	f.wantPass()
	if _, err := f.sv.Table.Unmount(t.Context(), f.entry); err == nil {
		t.Error("the entry still exists")
	}
}

func TestUnmountOfDirectoryNamesTheVolume(t *testing.T) {
	f := newFixture(t)
	f.must(f.mount())
	_, err := f.sv.Table.Unmount(t.Context(), Entry{Resource: f.entry.Dir + "/"})
	if err == nil || !strings.Contains(err.Error(), "'holdfast volume unmount db'") {
		t.Errorf("got %v", err)
	}
}

func TestLinks(t *testing.T) {
	dir := t.TempDir()
	for _, want := range []map[int]string{{0: "/dev/a", 1: "/dev/b"}, {0: "/dev/a", 1: "/dev/c"}, {1: "/dev/c"}, {}} {
		_, err := Links(dir).Set("db", want)
		got := map[int]string{}
		for number := range 2 {
			if target, err := os.Readlink(fmt.Sprint(dir, "/db/", number)); err == nil {
				got[number] = target
			}
		}
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("links = %v, %v; want %v", got, err, want)
		}
	}
	_, err := Links(dir).Set("../db", nil)
	if files, _ := os.ReadDir(dir); len(files) > 0 || err == nil {
		t.Errorf("%v remain, or a path was accepted as a name", files)
	}
}
