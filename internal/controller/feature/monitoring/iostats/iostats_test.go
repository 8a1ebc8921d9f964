package iostats

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestLatencySource(t *testing.T) {
	writes := func(ms float64) *v1.IORates { return &v1.IORates{WriteIOPS: 10, WriteLatencyMS: ms} }
	reads := func(ms float64) *v1.IORates { return &v1.IORates{ReadIOPS: 10, ReadLatencyMS: ms} }
	stalled := &v1.IORates{Stalled: true}
	for name, tt := range map[string]struct {
		application, local, peer *v1.IORates
		want                     string
	}{
		"fast":                {writes(1), writes(1), writes(90), ""},
		"slow peer":           {writes(50), writes(1), writes(48), "disk on b"},
		"slow local disk":     {writes(50), writes(20), writes(1), "disk on a"},
		"fast disks":          {writes(50), writes(1), writes(2), "network"},
		"peer offline":        {writes(50), writes(1), nil, "unknown"},
		"reads are local":     {reads(50), reads(1), reads(90), "layers"},
		"hanging disk":        {stalled, writes(1), stalled, "disk on b"},
		"suspended by quorum": {stalled, writes(1), writes(1), "unknown"},
	} {
		volume := func(node string, usage v1.IOUsage) v1.VolumeIO {
			return v1.VolumeIO{NodeIO: v1.NodeIO{Node: node, StoragePool: "pool", IOUsage: usage}}
		}
		got := latencySource([]v1.VolumeIO{volume("a", v1.IOUsage{Application: tt.application, Disk: tt.local}),
			volume("b", v1.IOUsage{Disk: tt.peer})}, true)
		if got.String() != tt.want {
			t.Errorf("%s: got %#v, want %q", name, got, tt.want)
		}
	}
}

func TestSeries(t *testing.T) {
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	var s Series
	add := func(seconds time.Duration, iops, ms float64) {
		s.Add(start.Add(seconds*time.Second), 0, v1.IORates{ReadIOPS: iops, ReadLatencyMS: ms}, nil)
	}
	expect := func(seconds, span time.Duration, want string) {
		t.Helper()
		points, got := s.Read(start.Add(seconds*time.Second), span).Points, ""
		for _, p := range points[len(points)-4:] {
			if p.Rates == nil {
				got += "gap "
			} else {
				got += fmt.Sprintf("%.0f/%.0f ", p.Rates.ReadIOPS, p.Rates.ReadLatencyMS)
			}
		}
		if got != want {
			t.Errorf("%s at second %d: got %q, want %q", span, seconds, got, want)
		}
	}
	add(0, 90, 1)
	add(5, 10, 11)
	add(20, 0, 0)
	expect(30, time.Minute, "50/2 gap 0/0 gap ")
	expect(30, MaxSpan, "gap gap gap 33/2 ")
	add(930, 7, 1) // the ring has wrapped
	expect(930, time.Minute, "gap gap gap 7/1 ")
	add(910, 3, 1) // the clock was set back
	expect(930, time.Minute, "gap 3/1 gap gap ")
}

func TestOfflinePrimaryIsUnknownUntilFailover(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	tx.PutDefinition(&model.Definition{Name: "db"})
	for _, node := range []string{"a", "b"} {
		tx.PutNode(&model.Node{Name: node, Type: model.NodeSatellite})
		tx.PutResource(&model.Resource{Definition: "db", Node: node, DRBD: &model.ReplicaDRBD{},
			Volumes: []model.Volume{{}}})
		tx.SetResourceStatus(&model.ResourceStatus{Definition: "db", Node: node, InUse: new(node == "a")})
	}
	for iops, wantKnown := range map[float64]bool{0: false, 10: true} {
		volume := link.VolumeStats{Resource: "db", IOUsage: v1.IOUsage{Application: &v1.IORates{WriteIOPS: iops}}}
		responses := map[string]link.StatsResponse{"b": {Seconds: 5, Volumes: []link.VolumeStats{volume}}}
		got := Combine(tx.World, responses, time.Time{})
		if r := got.Resources[0].Application; (r != nil) != wantKnown || fmt.Sprint(got.MissingNodes) != "[a]" {
			t.Errorf("with %v IOPS on b: got %+v, without the nodes %v", iops, r, got.MissingNodes)
		}
	}
}

func TestSuspendedResourceIsNotIdle(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	tx.PutDefinition(&model.Definition{Name: "db"})
	tx.PutNode(&model.Node{Name: "a", Type: model.NodeSatellite})
	tx.SetNodeStatus(&model.NodeStatus{Node: "a", State: model.ConnOnline})
	tx.PutResource(&model.Resource{Definition: "db", Node: "a", DRBD: &model.ReplicaDRBD{},
		Volumes: []model.Volume{{}}})
	tx.SetResourceStatus(&model.ResourceStatus{Definition: "db", Node: "a", InUse: new(true),
		DRBD: &link.DRBDReport{Suspended: []string{"quorum"}}})
	volume := link.VolumeStats{Resource: "db", IOUsage: v1.IOUsage{Application: &v1.IORates{}}}
	responses := map[string]link.StatsResponse{"a": {Seconds: 5, Volumes: []link.VolumeStats{volume}}}
	stats := Combine(tx.World, responses, time.Time{})
	got := stats.Resources[0]
	isMarked := stats.Cluster.Application.Stalled && got.Application.Stalled
	if !isMarked || got.LatencySource.String() != v1.LatencySuspended {
		t.Errorf("got %+v, which waits for %q", got.Application, got.LatencySource)
	}
}

func TestClaimIgnoresControlCharacters(t *testing.T) {
	for name, want := range map[string]string{"data-0": "shop/data-0", "a\nb": "", "a\u202eb": ""} {
		if got := Claim(&model.Definition{Props: map[string]string{"Aux/csi.storage.k8s.io/pvc/name": name,
			"Aux/csi.storage.k8s.io/pvc/namespace": "shop"}}); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}
