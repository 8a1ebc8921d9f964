package zfs_test

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
)

func TestScan(t *testing.T) {
	h := recordedHost(t)
	obs := scan(t, h, thickPool(), thinPool())
	got, err := json.MarshalIndent(obs, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	plantest.CheckGolden(t, "scan", strings.Join(h.Commands, "\n")+"\n"+string(got)+"\n")
}

func TestScanWithoutPoolsRunsNoCommands(t *testing.T) {
	h := &plantest.Host{T: t}
	scan(t, h)
	scan(t, h, provider.Pool{
		Name:    "p",
		Kind:    v1.ProviderKindZfs,
		Backing: "tank//x",
	}, provider.Pool{Name: "q", Kind: v1.ProviderKindZfs, Backing: "-o"})
	if len(h.Commands) != 0 {
		t.Errorf("ran %q, want no commands", h.Commands)
	}
}

// Possibly incomplete output must never look as if volumes had been deleted.
func TestScanUnknown(t *testing.T) {
	for name, change := range map[string]func(h *plantest.Host){
		"zpool not run":   func(h *plantest.Host) { h.Responses[0].Err = errors.New("timed out") },
		"zpool truncated": func(h *plantest.Host) { h.Responses[0].Stdout = h.Responses[0].Stdout[:20] },
		"zfs not run":     func(h *plantest.Host) { h.Responses[1].Err = errors.New("timed out") },
		"zfs failed":      func(h *plantest.Host) { h.Responses[1].Exit = 1 },
		"zfs failed midway": func(h *plantest.Host) {
			h.Responses[1].Exit, h.Responses[1].Stderr = 1, "cannot iterate filesystems: I/O error\n"
		},
		"zfs truncated": func(h *plantest.Host) { h.Responses[1].Stdout = h.Responses[1].Stdout[:140] },
	} {
		h := recordedHost(t)
		change(h)
		if obs, err := zfs.New().Scan(context.Background(), h, []provider.Pool{thickPool()}); err == nil ||
			obs.Devices != nil {
			t.Errorf("%s: error %v, devices %v", name, err, obs.Devices)
		}
	}
}

// FuzzBadValueAffectsItsOwnVolume sets one numeric column of an added volume to an arbitrary value and checks
// that other volumes are unaffected.
func FuzzBadValueAffectsItsOwnVolume(f *testing.F) {
	for column := range uint8(4) {
		f.Add(column, "128M")
	}
	f.Add(uint8(0), "a\tb")
	f.Fuzz(func(t *testing.T, column uint8, value string) {
		if strings.Contains(value, "\n") {
			return
		}
		want, h := scan(t, recordedHost(t), thickPool()), recordedHost(t)
		line := []string{"tank/bad", "volume", "1", "1", "4096", "512", "-", "-", uuidC, "-", "off", "-"}
		line[2+column%4] = value
		h.Responses[1].Stdout += strings.Join(line, "\t") + "\n"
		got := scan(t, h, thickPool(), thinPool())
		if err := got.Pools["slim"].Err; err != nil {
			t.Errorf("another pool is affected: %v", err)
		}
		for name, d := range want.Devices["fat"] {
			if !reflect.DeepEqual(d, got.Devices["fat"][name]) {
				t.Errorf("volume %s changed", name)
			}
		}
		bad, listed := got.Devices["fat"]["bad"]
		if !listed && got.Pools["fat"].Err == nil {
			t.Error("the volume is reported as absent")
		}
		if isStatistic := column%4 < 2; value == "128M" && isStatistic != (bad.Err == nil) {
			t.Errorf("column %d: %v", column%4, bad.Err)
		}
	})
}

func TestScanPoolErrors(t *testing.T) {
	var b strings.Builder
	for _, tc := range []struct {
		name         string
		change       func(h *plantest.Host)
		wantCommands int
	}{
		{"no such pool", func(h *plantest.Host) {
			h.Responses[0] = plantest.Response{
				Tool:   "zpool list",
				Exit:   1,
				Stderr: "cannot open 'tank': no such pool\n",
			}
		}, 1},
		{"suspended", func(h *plantest.Host) {
			h.Responses[0].Stdout = strings.Replace(h.Responses[0].Stdout, "ONLINE", "SUSPENDED", 1)
		}, 1},
		{"faulted", func(h *plantest.Host) {
			h.Responses[0].Stdout = strings.Replace(h.Responses[0].Stdout, "ONLINE", "FAULTED", 1)
		}, 1},
		{"read-only", func(h *plantest.Host) {
			h.Responses[0].Stdout = strings.Replace(h.Responses[0].Stdout, "off", "on", 1)
		}, 2},
		{"no such dataset", func(h *plantest.Host) {
			h.Responses[1] = plantest.Response{
				Tool:   "zfs list",
				Exit:   1,
				Stderr: "cannot open 'tank/home': dataset does not exist\n",
			}
		}, 2},
		{"dataset is a volume", func(h *plantest.Host) {
			h.Responses[1].Stdout = strings.Replace(h.Responses[1].Stdout, "tank/home\tfilesystem",
				"tank/home\tvolume", 1)
		}, 2},
		{"degraded pool is usable", func(h *plantest.Host) {
			h.Responses[0].Stdout = strings.Replace(h.Responses[0].Stdout, "ONLINE", "DEGRADED", 1)
		}, 2},
	} {
		h := recordedHost(t)
		tc.change(h)
		err := scan(t, h, thinPool()).Pools["slim"].Err
		b.WriteString("== " + tc.name + "\n")
		if err == nil {
			b.WriteString("no error\n")
		} else {
			plantest.WriteError(&b, err)
		}
		if len(h.Commands) != tc.wantCommands {
			t.Errorf("%s: ran %q", tc.name, h.Commands)
		}
	}
	plantest.CheckGolden(t, "scan-faults", b.String())
}

func TestDegradedPoolIsReported(t *testing.T) {
	h := recordedHost(t)
	if got := scan(t, h, thinPool()).Pools["slim"].Degraded; got != "" {
		t.Errorf("a healthy pool is reported as degraded: %s", got)
	}
	h = recordedHost(t)
	h.Responses[0].Stdout = strings.Replace(h.Responses[0].Stdout, "ONLINE", "DEGRADED", 1)
	if got := scan(t, h, thinPool()).Pools["slim"].Degraded; !strings.Contains(got, "zpool status tank") {
		t.Errorf("the advice for a degraded pool is %q", got)
	}
}
