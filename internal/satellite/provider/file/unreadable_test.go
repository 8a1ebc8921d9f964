package file

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// garbledHost rewrites the output of the commands, and the content of the files, whose name contains source.
type garbledHost struct {
	hostio.Host
	source, pattern, with string
}

func (g garbledHost) rewrite(source string, data []byte) []byte {
	if !strings.Contains(source, g.source) {
		return data
	}
	return regexp.MustCompile(g.pattern).ReplaceAll(data, []byte(g.with))
}

func (g garbledHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	r, err := g.Host.Run(ctx, c)
	r.Stdout = g.rewrite(c.Argv[0], r.Stdout)
	return r, err
}

func (g garbledHost) ReadFile(ctx context.Context, path string) ([]byte, error) {
	data, err := g.Host.ReadFile(ctx, path)
	return g.rewrite(path, data), err
}

func badLoopValue(field string) garbledHost {
	return garbledHost{source: "losetup", pattern: `(bad_00000[^}]*"` + field + `":)[^,}]*`, with: `${1}"x"`}
}

func badFindValue(fromEnd string) garbledHost {
	return garbledHost{source: "find", pattern: `\w+((?:\t\w+){` + fromEnd + `}\tbad_00000.img\x00)`, with: "??${1}"}
}

func TestUnusableValueAffectsOnlyItsVolume(t *testing.T) {
	for name, g := range map[string]garbledHost{
		"loop offset": badLoopValue("offset"), "loop ro": badLoopValue("ro"),
		"loop inode": badLoopValue("back-ino"), "loop device": badLoopValue("back-maj:min"),
		"loop size":  {source: "loop0/size", pattern: `\d+`, with: "x"},
		"file inode": badFindValue("0"), "file device": badFindValue("1"),
		"file size": badFindValue("3"), "file type": badFindValue("4"),
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, simhost.FileSystem{Type: "ext4"})
			n.create("bad_00000")
			path := n.create("good_00000")
			g.Host = n.m
			obs, err := New().Scan(t.Context(), g, []provider.Pool{n.pool})
			if err != nil {
				t.Fatal(err)
			}
			state, good, bad := obs.Pools["p"], obs.Devices["p"]["good_00000"], obs.Devices["p"]["bad_00000"]
			if state.Err != nil || good.Err != nil || good.Path != path {
				t.Errorf("pool: %v; other volume: %+v", state.Err, good)
			}
			if bad.Err == nil || bad.Remnant || bad.UUID != testUUID {
				t.Fatalf("the state of the volume is not reported as unknown: %+v", bad)
			}
			wantRejected := func(steps []provider.Step, err error) {
				t.Helper()
				if len(steps) > 0 || !errors.Is(err, bad.Err) {
					t.Errorf("planned %v, %v", steps, err)
				}
			}
			want := provider.Volume{UUID: testUUID, Name: bad.Name, SizeKiB: 2048, MayCreate: true}
			snap := provider.Volume{UUID: "s", Name: bad.Name + "_s", SizeKiB: 1}
			wantRejected(New().Plan(n.pool, state, want, &bad))
			wantRejected(New().PlanDelete(n.pool, want, &bad))
			wantRejected(Provider{}.PlanSnapshot(n.pool, state, want, &bad, snap, nil))
		})
	}
}

// TestUnusableLoopOutsideThePool checks that an unparsable loop device is ignored only if its inode shows
// that it is foreign.
func TestUnusableLoopOutsideThePool(t *testing.T) {
	for field, fails := range map[string]bool{"offset": false, "back-ino": true} {
		n := newNode(t, simhost.FileSystem{Type: "ext4"})
		n.create("bad_00000")
		n.m.MountFS("/other", simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
		g := badLoopValue(field)
		g.Host = n.m
		other := provider.Pool{Name: "o", Kind: v1.ProviderKindFileThin, Backing: "/other"}
		if _, err := New().Scan(t.Context(), g, []provider.Pool{other}); (err != nil) != fails {
			t.Errorf("with an invalid %s, Scan returned %v", field, err)
		}
	}
}
