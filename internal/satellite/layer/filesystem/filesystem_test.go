package filesystem

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/fixedseed"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestMain(m *testing.M) { fixedseed.Main(m) }

func newMachine() *simhost.Machine {
	m := simhost.NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", 1<<30)
	m.Register("id", func(_ *simhost.Machine, c hostio.Cmd) hostio.Result {
		if c.Argv[3] != "alice" && c.Argv[3] != "nobody" {
			return hostio.Result{ExitCode: 1, Stderr: []byte("no such user")}
		}
		return hostio.Result{Stdout: []byte(map[string]string{"-u": "1000\n", "-g": "1001\n"}[c.Argv[1]])}
	})
	m.Register("getent", func(_ *simhost.Machine, _ hostio.Cmd) hostio.Result {
		return hostio.Result{Stdout: []byte("staff:x:50:\n")}
	})
	return m
}

func probeAndCreate(m hostio.Host, v link.Volume) (steps []string, found string, err error) {
	top := layer.Device{Path: "/dev/vdb", SizeKiB: 1 << 20, Present: true}
	st, err := Probe(context.Background(), m, &v, top)
	if err != nil {
		return nil, "", err
	}
	plan, found, err := Plan("r", &v, top, st)
	for _, s := range plan {
		steps = append(steps, s.String())
		if err := provider.Execute(context.Background(), m, s.Step); err != nil {
			return steps, found, err
		}
	}
	return steps, found, err
}

func TestCommands(t *testing.T) {
	for name, c := range map[string]struct {
		props map[string]string
		want  []string
	}{
		"ext4": {map[string]string{KeyType: "ext4"}, []string{"mkfs.ext4 -q -E nodiscard /dev/vdb"}},
		"ext4 with a user": {map[string]string{
			KeyType: "ext4",
			KeyUser: "alice",
		}, []string{"mkfs.ext4 -q -E nodiscard,root_owner=1000:1001 /dev/vdb"}},
		"ext4 with a group": {map[string]string{
			KeyType:   "ext4",
			KeyGroup:  "staff",
			KeyParams: "-L 'my data'",
		}, []string{"mkfs.ext4 -q -E nodiscard,root_owner=1000:50 -L 'my data' /dev/vdb"}},
		"xfs": {map[string]string{
			KeyType:   "xfs",
			KeyParams: "-L data",
		}, []string{"mkfs.xfs -q -K -L data /dev/vdb"}},
		"xfs with numeric IDs": {map[string]string{KeyType: "xfs", KeyUser: "7", KeyGroup: "8"},
			[]string{"write /run/holdfast-r-0.proto (19 bytes)", "mkfs.xfs -q -K -p /run/holdfast-r-0.proto /dev/vdb"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine()
			v := link.Volume{Format: true, Props: c.props}
			got, _, err := probeAndCreate(m, v)
			if diff := cmp.Diff(c.want, got); diff != "" || err != nil {
				t.Errorf("%v\n%s", err, diff)
			}
			// The next probe finds the file system, which ends the grant.
			if steps, found, err := probeAndCreate(m, v); len(steps) > 0 || found != c.props[KeyType] || err != nil {
				t.Errorf("second run: steps %v, found %q, %v", steps, found, err)
			}
		})
	}
}

// TestNothingIsOverwritten checks that no file system is created without the grant, on a device with a
// signature, or if the content of the device is unknown.
func TestNothingIsOverwritten(t *testing.T) {
	ext4 := map[string]string{KeyType: "ext4"}
	t.Run("no grant", func(t *testing.T) {
		if steps, _, err := probeAndCreate(newMachine(), link.Volume{Props: ext4}); len(steps) > 0 || err != nil {
			t.Errorf("steps %v, %v", steps, err)
		}
	})
	t.Run("signature", func(t *testing.T) {
		m := newMachine()
		if err := m.WriteContent("/dev/vdb", simhost.KeyFSType, "btrfs"); err != nil {
			t.Fatal(err)
		}
		if steps, found, err := probeAndCreate(m, link.Volume{Format: true, Props: ext4}); len(steps) > 0 ||
			found != "btrfs" || err != nil {
			t.Errorf("steps %v, found %q, %v", steps, found, err)
		}
	})
	for name, r := range map[string]hostio.Result{
		"cannot be opened":   {ExitCode: 2, Stderr: []byte("blkid: error: /dev/vdb: Wrong medium type")},
		"cannot be read":     {ExitCode: 4, Stderr: []byte("usage")},
		"several signatures": {ExitCode: 8},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine()
			m.Register("blkid", func(*simhost.Machine, hostio.Cmd) hostio.Result { return r })
			if steps, found, err := probeAndCreate(m, link.Volume{Format: true, Props: ext4}); len(steps) > 0 ||
				(err == nil && found == "") {
				t.Errorf("steps %v, found %q, %v", steps, found, err)
			}
		})
	}
	t.Run("unknown owner", func(t *testing.T) {
		_, _, err := probeAndCreate(newMachine(), link.Volume{
			Format: true,
			Props:  map[string]string{KeyType: "ext4", KeyUser: "bob"},
		})
		if err == nil || !strings.Contains(err.Error(), KeyUser) {
			t.Errorf("error %v does not name the property", err)
		}
	})
}
