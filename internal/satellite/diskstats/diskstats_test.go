package diskstats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/speed"
)

func TestRates(t *testing.T) {
	const before = "100 0 800 4294967290 10 0 80 20 1 1000 2000"
	for name, tt := range map[string]struct {
		after string
		want  *v1.IORates
	}{
		"a time wraps": {"300 0 2400 394 20 0 160 70 0 2000 5000", &v1.IORates{ReadIOPS: 100, WriteIOPS: 5,
			ReadBytes: 409600, WriteBytes: 20480, ReadLatencyMS: 2, WriteLatencyMS: 5, QueueDepth: 1.5,
			Utilization: 0.5}},
		"reset":                  {"3 0 24 1 0 0 0 0 0 1 1", nil},
		"reset and already busy": {"900 0 9000 9 90 0 900 9 0 9 9", nil},
		"stalled":                {before, &v1.IORates{Stalled: true, QueueDepth: 1, Utilization: 1}},
	} {
		all := parse([]byte(" 147 0 drbd0 " + before + "\nnonsense\n 147 1 drbd1 " + tt.after))
		if got := ratesBetween(all[[2]uint32{147, 0}], all[[2]uint32{147, 1}], 2); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

// busyHost serves the counters of busy volumes from real files below root. It cannot start processes.
type busyHost struct {
	hostio.Host
	root     string
	reports  []link.ResourceReport
	counters map[VolumeID]PeerCounters
	reads    int
}

func (h *busyHost) ReadFile(ctx context.Context, path string) ([]byte, error) {
	return oshost.New().ReadFile(ctx, h.root+strings.TrimPrefix(path, h.root))
}

func (h *busyHost) readCounters(context.Context) (map[VolumeID]PeerCounters, error) {
	h.reads++
	return h.counters, nil
}

func (h *busyHost) DeviceNumber(path string) ([2]uint32, bool) {
	_, _ = os.Stat("/dev/null") // the cost of the real lookup
	minor, err := strconv.Atoi(path)
	return [2]uint32{1, uint32(minor)}, err == nil
}

// set makes all counters of all volumes equal to value.
func (h *busyHost) set(t testing.TB, volumes, value int) {
	write := func(path, text string) {
		path = h.root + path
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700),
			os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	var text strings.Builder
	h.reports, h.counters = nil, map[VolumeID]PeerCounters{}
	for i := range volumes {
		for n := range 2 {
			fmt.Fprintln(&text, 1, 2*i+n, "x", strings.Repeat(fmt.Sprint(value, " "), 17))
		}
		h.counters[VolumeID{Resource: fmt.Sprint("r", i)}] = PeerCounters{1: {int64(value)}, 2: {int64(value)}}
		h.reports = append(h.reports, link.ResourceReport{Name: fmt.Sprint("r", i), DRBD: &link.DRBDReport{},
			Volumes: []link.VolumeReport{{DevicePath: fmt.Sprint(2 * i),
				Layers: []link.LayerReport{{Layer: v1.LayerTypeStorage, DevicePath: fmt.Sprint(2*i + 1)}}}}})
	}
	write("/proc/diskstats", text.String())
}

func TestReplicationOfManyVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &busyHost{root: t.TempDir()}
		s := New(h, h.readCounters)
		var got link.StatsResponse
		for i := range 5 {
			h.set(t, volumesPerSample+10, 50*i)
			time.Sleep(5 * time.Second) // simulated time
			got, _ = s.Sample(t.Context(), h.reports)
		}
		if h.reads != 2 {
			t.Errorf("the counters were read %d times, want 2", h.reads)
		}
		for i := range h.reports {
			v := got.Volumes[i]
			if v.Replication == nil || v.Replication.SentBytes != 20<<10 || v.Disk.WriteIOPS != 10 {
				t.Fatalf("%s has %+v and %+v", v.Resource, v.Replication, v.Disk)
			}
		}
	})
}

func TestIdleVolumesNeedNoCounters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &busyHost{root: t.TempDir()}
		s := New(h, h.readCounters)
		h.set(t, 1, 0)
		for range 10 {
			time.Sleep(5 * time.Second) // simulated time
			_, _ = s.Sample(t.Context(), h.reports)
		}
		if h.reads != 2 {
			t.Errorf("the counters were read %d times, want 2", h.reads)
		}
	})
}

func TestHangingCounterReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, started := &busyHost{root: t.TempDir()}, make(chan bool, 5)
		s := New(h, func(context.Context) (map[VolumeID]PeerCounters, error) {
			started <- true
			<-t.Context().Done()
			return nil, t.Context().Err()
		})
		var got link.StatsResponse
		for i := range cap(started) {
			h.set(t, 1, 50*i)
			time.Sleep(5 * time.Second) // simulated time
			got, _ = s.Sample(t.Context(), h.reports)
		}
		if v := got.Volumes[0]; v.Disk == nil || v.Replication != nil || len(started) != 1 {
			t.Errorf("got %+v after %d reads, want only the disk's rates after one", v, len(started))
		}
	})
}

func TestReusedDeviceStartsWithGap(t *testing.T) {
	h := &busyHost{root: t.TempDir()}
	s := New(h, h.readCounters)
	for i, name := range []string{"old", "new"} {
		h.set(t, 1, 50*i)
		h.reports[0].Name = name
		if got, _ := s.Sample(t.Context(), h.reports); got.Volumes[0].IOUsage != (v1.IOUsage{}) {
			t.Errorf("%s has %+v", name, got.Volumes[0].Application)
		}
	}
}

// BenchmarkSample reports the share of a core that 1,000 busy volumes cost, with the encoding, without drbdsetup.
func BenchmarkSample(b *testing.B) {
	h := &busyHost{root: b.TempDir()}
	s := New(h, h.readCounters)
	for i := 0; b.Loop(); i++ {
		b.StopTimer()
		h.set(b, 1000, 1_000_000+777*i)
		b.StartTimer()
		got, err := s.Sample(b.Context(), h.reports)
		if err := errors.Join(err, json.NewEncoder(io.Discard).Encode(got)); err != nil {
			b.Fatal(err)
		}
	}
	percent := 100 * b.Elapsed().Seconds() / float64(b.N) / 5
	b.ReportMetric(percent, "%-of-a-core")
	speed.AtMost(b, "percent of a core", percent, 1)
}
