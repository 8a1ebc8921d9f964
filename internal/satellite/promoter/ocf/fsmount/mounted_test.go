package fsmount

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// machine has a table of mounted file systems.
type machine struct {
	hostio.Host
	table string
	done  []string
}

func (m *machine) Glob(context.Context, string) ([]string, error) {
	return []string{"/proc/mounts"}, nil
}

func (m *machine) ReadFile(context.Context, string) ([]byte, error) { return []byte(m.table), nil }

func (m *machine) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	m.done = append(m.done, c.String())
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

// TestMountedOnce: a file system is mounted once, found, and unmounted; another one at its place is
// left alone.
func TestMountedOnce(t *testing.T) {
	m, a := &machine{table: "/dev/sda1 / ext4 rw 0 0\n"}, agent("device=/dev/drbd7", "directory=/srv/x", "fstype=ext4", "run_fsck=no")
	for _, step := range []struct {
		do func(context.Context, hostio.Host, *reactor.Agent, string) error
		on bool
	}{{Stop, false}, {Start, true}, {Start, true}, {Stop, false}, {Stop, false}} {
		if err := step.do(t.Context(), m, a, "x"); err != nil {
			t.Fatal(err)
		}
		if on, err := Runs(t.Context(), m, a, "x"); on != step.on || err != nil {
			t.Fatalf("mounted: %v, %v; want %v", on, err, step.on)
		}
	}
	if got := strings.Join(m.done, "; "); got != "mkdir -p /srv/x; mount -t ext4 /dev/drbd7 /srv/x; umount /srv/x" {
		t.Errorf("commands: %s", got)
	}
	m.table += "/dev/sdb1 /srv/x xfs rw 0 0\n"
	if err := Start(t.Context(), m, a, "x"); err == nil || !strings.Contains(err.Error(), "/dev/sdb1") {
		t.Errorf("over another file system: %v", err)
	}
	if err := Stop(t.Context(), m, a, "x"); err == nil {
		t.Error("another file system was unmounted")
	}
}

// TestSpecialWishes are left to the agent.
func TestSpecialWishes(t *testing.T) {
	for _, a := range []*reactor.Agent{nil, agent("device=/dev/drbd7", "directory=/x", "fstype=ext4"),
		agent("device=/dev/sdb", "directory=/x", "fstype=ext4", "run_fsck=no"),
		agent("device=/dev/drbd7", "directory=/x", "fstype=ext4", "run_fsck=no", "options=ro")} {
		if does, err := Does(t.Context(), &machine{}, a); does || err != nil {
			t.Errorf("%v would be done here: %v", a, err)
		}
	}
}
