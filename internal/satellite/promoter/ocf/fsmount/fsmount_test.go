package fsmount

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// fakeHost is a host with a mount table.
type fakeHost struct {
	hostio.Host
	table    string
	commands []string
}

func (m *fakeHost) Glob(context.Context, string) ([]string, error) {
	return []string{"/proc/mounts"}, nil
}

func (m *fakeHost) ReadFile(context.Context, string) ([]byte, error) { return []byte(m.table), nil }

func (m *fakeHost) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	m.commands = append(m.commands, c.String())
	switch c.Argv[0] {
	case "mount":
		m.table += c.Argv[3] + " " + c.Argv[4] + " " + c.Argv[2] + " rw 0 0\n"
	case "umount":
		m.table = strings.ReplaceAll(m.table, "/dev/drbd7 "+c.Argv[1]+" ext4 rw 0 0\n", "")
	}
	return hostio.Result{}, nil
}

func agent(params ...string) *reactor.Agent {
	a := &reactor.Agent{Vendor: "heartbeat", Type: "Filesystem"}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		a.Params = append(a.Params, reactor.Param{Name: name, Value: value})
	}
	return a
}

// TestMountAndUnmount checks that Start and Stop are idempotent, and that another file system on the same
// directory is left alone.
func TestMountAndUnmount(t *testing.T) {
	m := &fakeHost{table: "/dev/sda1 / ext4 rw 0 0\n"}
	a := agent("device=/dev/drbd7", "directory=/srv/x", "fstype=ext4", "run_fsck=no")
	for _, step := range []struct {
		do      func(context.Context, hostio.Host, *reactor.Agent, string) error
		mounted bool
	}{{Stop, false}, {Start, true}, {Start, true}, {Stop, false}, {Stop, false}} {
		if err := step.do(t.Context(), m, a, "x"); err != nil {
			t.Fatal(err)
		}
		if on, err := IsRunning(t.Context(), m, a, "x"); on != step.mounted || err != nil {
			t.Fatalf("mounted: %v, %v; want %v", on, err, step.mounted)
		}
	}
	if got := strings.Join(m.commands, "; "); got != "mkdir -p /srv/x; mount -t ext4 /dev/drbd7 /srv/x; umount /srv/x" {
		t.Errorf("commands: %s", got)
	}
	m.table += "/dev/sdb1 /srv/x xfs rw 0 0\n"
	if err := Start(t.Context(), m, a, "x"); err == nil || !strings.Contains(err.Error(), "/dev/sdb1") {
		t.Errorf("Start over another file system returned %v", err)
	}
	if err := Stop(t.Context(), m, a, "x"); err == nil {
		t.Error("another file system was unmounted")
	}
}

// TestUnsupportedConfigurations checks that other configurations are left to the external agent.
func TestUnsupportedConfigurations(t *testing.T) {
	for _, a := range []*reactor.Agent{nil, agent("device=/dev/drbd7", "directory=/x", "fstype=ext4"),
		agent("device=/dev/sdb", "directory=/x", "fstype=ext4", "run_fsck=no"),
		agent("device=/dev/drbd7", "directory=/x", "fstype=ext4", "run_fsck=no", "options=ro")} {
		if handled, err := Handles(t.Context(), &fakeHost{}, a); handled || err != nil {
			t.Errorf("%v is handled by the built-in agent: %v", a, err)
		}
	}
}
