package monitor

import (
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/speed"
)

// busyCluster returns resources with three replicas on 100 nodes, and a sample with I/O on all of them.
func busyCluster(resources int) (*model.World, map[string]link.StatsResponse) {
	tx, responses := model.NewWorld().Begin(model.Env{}), map[string]link.StatsResponse{}
	for i := range 3 * resources {
		name, node := fmt.Sprint("r", i/3), fmt.Sprint("n", i%100)
		if i < 100 {
			tx.PutNode(&model.Node{Name: node, UUID: node, Type: model.NodeSatellite})
			tx.PutPool(&model.Pool{Node: node, Name: "pool", UUID: node + "p", Kind: v1.ProviderKindLvmThin})
		}
		tx.PutDefinition(&model.Definition{Name: name, UUID: name})
		tx.PutResource(&model.Resource{Definition: name, Node: node, Volumes: []model.Volume{{Pool: "pool"}}})
		usage := v1.IOUsage{Application: &v1.IORates{WriteIOPS: 10}, Disk: &v1.IORates{WriteIOPS: 10}}
		responses[node] = link.StatsResponse{Seconds: 5,
			Volumes: append(responses[node].Volumes, link.VolumeStats{Resource: name, IOUsage: usage})}
	}
	return tx.Commit(1), responses
}

func TestHistorySurvivesRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
		w, responses := busyCluster(2)
		responses["n3"].Volumes[0].Application.WriteIOPS = -1
		m := New(cfg)
		m.load()
		m.record(w, iostats.Combine(w, responses, time.Now()), time.Second)
		m.events = []v1.ClusterEvent{{Message: "before"}}
		m.Save()
		m = New(cfg)
		m.load()
		if r := m.History("r0", time.Second).Points[0].Rates; r == nil || math.Round(r.WriteIOPS) != 30 {
			t.Errorf("r0 has %+v", r)
		}
		if r := m.History("n3", time.Second).Points[0].Rates; r != nil || len(m.Events()) != 1 {
			t.Errorf("the faulty node has %+v, and the events are %v", r, m.Events())
		}
	})
}

func TestHistoryHasIdleTimeAndMarksMissingNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, responses := busyCluster(1)
		m := New(Config{})
		sample := func(iops float64) {
			for _, r := range responses {
				r.Volumes[0].Application.WriteIOPS = iops
			}
			time.Sleep(10 * time.Second) // simulated time
			m.record(w, iostats.Combine(w, responses, time.Now()), 10*time.Second)
		}
		sample(0)
		sample(10)
		if r := m.History("r0", time.Hour).Points[59].Rates; math.Round(r.WriteIOPS) != 15 {
			t.Errorf("the mean of 0 and 30 IOPS is %+v", r)
		}
		delete(responses, "n2")
		sample(10)
		if p := m.History(iostats.ClusterKey, 20*time.Second).Points; p[0].Partial || !p[1].Partial {
			t.Errorf("only the last point is missing a node: %+v", p)
		}
	})
}

func TestBurstLosesNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _ := busyCluster(100)
		m := New(Config{})
		for i := range maxQueuedChanges + 10 {
			tx := w.Begin(model.Env{})
			tx.PutNode(&model.Node{Name: fmt.Sprint("n", i%100), Evicted: i >= maxQueuedChanges})
			w = tx.Commit(uint64(i + 2))
			m.OnChange(tx.Base(), w, tx.Touched())
		}
		go m.recordEvents(t.Context())
		synctest.Wait()
		if got := m.Events(); len(got) != 11 {
			t.Errorf("got %v, want the leader's start and ten evictions", got)
		}
	})
}

func TestEventsOfOperations(t *testing.T) {
	w, _ := busyCluster(1)
	for _, tt := range []struct {
		op   model.Operation
		want v1.ClusterEvent
	}{
		{model.Operation{Kind: "maintenance-start", Subject: "n1", Resources: []string{""}},
			v1.ClusterEvent{Node: "n1", Message: "The maintenance start of n1 succeeded."}},
		{model.Operation{Kind: "backup", Subject: "r0 to s3", Resources: []string{"r0"},
			Problem: &v1.ApiCallRc{Cause: "the bucket is full"}},
			v1.ClusterEvent{Resource: "r0", Warning: true,
				Message: "The backup of r0 to s3 failed: the bucket is full."}},
		{model.Operation{Kind: "scrub", Subject: "r0", Resources: []string{"r0"},
			Warnings: []v1.ApiCallRc{{Message: "n1 differed."}}},
			v1.ClusterEvent{Resource: "r0", Warning: true,
				Message: "The scrub of r0 ended with a warning: n1 differed."}},
	} {
		var d detector
		tt.op.Ended = new(time.Now())
		d.recordOperation(w, &tt.op)
		if tt.want.Timestamp = d.found[0].Timestamp; d.found[0] != tt.want {
			t.Errorf("got %+v, want %+v", d.found[0], tt.want)
		}
	}
}

func TestStallBecomesAlert(t *testing.T) {
	w, responses := busyCluster(1)
	tx, volume := w.Begin(model.Env{}), responses["n0"].Volumes[0]
	tx.SetNodeStatus(&model.NodeStatus{Node: "n0", State: model.ConnOnline})
	var tracker stallTracker
	for _, step := range []struct {
		second     int64
		isStalled  bool
		responses  map[string]link.StatsResponse
		wantsAlert bool
	}{{1, true, responses, false}, {31, true, responses, true}, {36, false, nil, true}, {41, false, responses, false}} {
		volume.Application.Stalled, volume.Disk.Stalled = step.isStalled, step.isStalled
		stats := iostats.Combine(w, step.responses, time.Unix(step.second, 0))
		tx.SetStalls(tracker.update(stats, tx.ControllerStatus().Stalls))
		got := fmt.Sprint(status.Cluster(tx.World).Alerts)
		if strings.Contains(got, "wait for the disk on n0") != step.wantsAlert {
			t.Errorf("at second %d: got %s", step.second, got)
		}
	}
}

// BenchmarkHistory reports the time for a sample of 30,000 busy replicas, and the memory of their history.
func BenchmarkHistory(b *testing.B) {
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / 1e6
	}
	w, responses := busyCluster(10_000)
	before, m := heap(), New(Config{})
	for b.Loop() {
		m.record(w, iostats.Combine(w, responses, time.Now()), 10*time.Second)
	}
	usedMB := heap() - before
	b.ReportMetric(usedMB, "MB")
	speed.AtMost(b, "MB of history", usedMB, 150)
	runtime.KeepAlive([]any{m, w, responses})
}
