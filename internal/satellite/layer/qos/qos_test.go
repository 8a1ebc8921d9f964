package qos

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// fakeHost is a node that consists of cgroup files. Its device /dev/vg/r has the number 253:4.
type fakeHost map[string]string

func (k fakeHost) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	if c.String() != "stat --dereference --format=%t:%T /dev/vg/r" {
		return hostio.Result{ExitCode: 1, Stderr: []byte("unexpected: " + c.String())}, nil
	}
	return hostio.Result{Stdout: []byte("fd:4\n")}, nil
}

func (k fakeHost) ReadFile(_ context.Context, p string) ([]byte, error) {
	if text, ok := k[p]; ok {
		return []byte(text), nil
	}
	return nil, fs.ErrNotExist
}

func (fakeHost) WriteFile(context.Context, hostio.File) error { return fs.ErrPermission }
func (fakeHost) Remove(context.Context, string) error         { return fs.ErrPermission }

func (k fakeHost) Glob(_ context.Context, pattern string) (out []string, err error) {
	for _, p := range slices.Sorted(maps.Keys(k)) {
		if hit, _ := path.Match(pattern, p); hit {
			out = append(out, p)
		}
	}
	return out, nil
}

func v1Files(write string) fakeHost {
	return fakeHost{
		blkioPrefix + "read_bps_device":   "",
		blkioPrefix + "write_bps_device":  write,
		blkioPrefix + "read_iops_device":  "",
		blkioPrefix + "write_iops_device": "8:0 5\n",
	}
}

func TestPlan(t *testing.T) {
	const system = cgroupRoot + "/system.slice/io.max"
	limited := map[string]string{"sys/fs/blkio_throttle_write": "1048576"}
	for name, c := range map[string]struct {
		node    fakeHost
		props   map[string]string
		want    []string
		wantErr string
	}{
		"v1 set": {
			node:  v1Files(""),
			props: limited,
			want:  []string{blkioPrefix + "write_bps_device < 253:4 1048576"},
		},
		"v1 already set": {node: v1Files("253:4 1048576\n"), props: limited},
		"v1 change": {
			node:  v1Files("253:4 99\n"),
			props: limited,
			want:  []string{blkioPrefix + "write_bps_device < 253:4 1048576"},
		},
		"v1 remove": {
			node: v1Files("253:4 99\n8:0 1\n"),
			want: []string{blkioPrefix + "write_bps_device < 253:4 0"},
		},
		"v1 other device": {node: v1Files("8:0 1\n")},
		"v2 set": {
			node:  fakeHost{system: ""},
			props: limited,
			want:  []string{system + " < 253:4 rbps=max wbps=1048576 riops=max wiops=max"},
		},
		"v2 already set": {
			node:  fakeHost{system: "253:4 rbps=max wbps=1048576 riops=max wiops=max\n"},
			props: limited,
		},
		"v2 remove": {
			node: fakeHost{system: "253:4 rbps=7 wbps=max riops=max wiops=max\n"},
			want: []string{system + " < 253:4 rbps=max wbps=max riops=max wiops=max"},
		},
		"nothing":   {node: fakeHost{}},
		"no groups": {node: fakeHost{}, props: limited, wantErr: "control groups"},
		"not a number": {
			node:    v1Files(""),
			props:   map[string]string{"sys/fs/blkio_throttle_read": "1M"},
			wantErr: "sys/fs/blkio_throttle_read",
		},
	} {
		t.Run(name, func(t *testing.T) {
			targets := []Target{{Path: "/dev/vg/r", Props: c.props}}
			state, err := Probe(context.Background(), c.node, targets)
			if err != nil {
				t.Fatal(err)
			}
			steps, err := Plan(targets, state)
			missingError := c.wantErr != "" && (err == nil || !strings.Contains(err.Error(), c.wantErr))
			unexpectedError := c.wantErr == "" && err != nil
			if missingError || unexpectedError {
				t.Errorf("error %v, want %q", err, c.wantErr)
			}
			var got []string
			for _, s := range steps {
				got = append(got, s.Cmd.Argv[1]+" < "+strings.TrimSpace(string(s.Cmd.Stdin)))
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}
