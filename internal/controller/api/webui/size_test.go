package webui_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/speed"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// largeCluster returns a cluster of 100 nodes and 10,000 volumes with three replicas each.
func largeCluster() *model.World {
	created, placeCount := time.Unix(0, 0), v1.FlexInt(3)
	tx := model.NewWorld().Begin(model.Env{Now: created})
	tx.PutGroup(&model.Group{
		Name:   "safe",
		Filter: v1.AutoSelectFilter{PlaceCount: &placeCount, StoragePoolList: []string{"pool"}},
	})
	for n := range 100 {
		name := fmt.Sprintf("node-%d", n)
		tx.PutNode(&model.Node{Name: name, Type: model.NodeSatellite})
		tx.SetNodeStatus(&model.NodeStatus{Node: name, State: model.ConnOnline})
		tx.PutPool(&model.Pool{Node: name, Name: "pool", Kind: v1.ProviderKindLvmThin})
		tx.SetPoolStatus(&model.PoolStatus{Node: name, Pool: "pool", Known: true, TotalKiB: 1 << 40, FreeKiB: 1 << 39})
	}
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	for i := range 10_000 {
		name := fmt.Sprintf("pvc-%08x-8d4c-4f3e-9b6e-5c1d2e3f4a5b", i*7919)
		tx.PutDefinition(&model.Definition{
			Name:    name,
			Group:   "safe",
			Stack:   stack,
			Volumes: []model.VolumeDefinition{{SizeKiB: 1 << 20}},
		})
		for k := range 3 {
			node := fmt.Sprintf("node-%d", (i+k*33)%100)
			tx.PutResource(&model.Resource{
				Definition: name,
				Node:       node,
				Created:    &created,
				Stack:      stack,
				DRBD:       &model.ReplicaDRBD{},
				Volumes:    []model.Volume{{Pool: "pool"}},
			})
			tx.SetResourceStatus(&model.ResourceStatus{
				Definition: name,
				Node:       node,
				Progress:   model.ProgressReady,
				DRBD:       &link.DRBDReport{},
				Volumes:    []model.VolumeStatus{{DiskState: "UpToDate"}},
			})
		}
	}
	return tx.Commit(1)
}

// busyMonitor has I/O on every volume, and a full history.
type busyMonitor struct {
	stats  *v1.IOStats
	series iostats.Series
}

func newBusyMonitor(w *model.World) *busyMonitor {
	responses, iops := map[string]link.StatsResponse{}, 0.0
	for r := range w.Resources.All {
		iops++
		rates := &v1.IORates{WriteIOPS: iops}
		v := link.VolumeStats{Resource: r.Definition, IOUsage: v1.IOUsage{Application: rates, Disk: rates}}
		responses[r.Node] = link.StatsResponse{Seconds: 10, Volumes: append(responses[r.Node].Volumes, v)}
	}
	m := &busyMonitor{stats: iostats.Combine(w, responses, time.Time{})}
	for i := range int64(100) {
		v := float64(i)
		m.series.Add(time.Unix(10*i, 0), 0, v1.IORates{ReadIOPS: v, WriteIOPS: 3 * v, ReadBytes: 5 * v}, nil)
	}
	return m
}

func (m *busyMonitor) Current() *v1.IOStats { return m.stats }

func (m *busyMonitor) Events() []v1.ClusterEvent {
	return slices.Repeat([]v1.ClusterEvent{{Node: "node-1", Message: "Node node-1 went offline."}}, 5000)
}

func (m *busyMonitor) History(_ string, span time.Duration) v1.IOHistory {
	return m.series.Read(time.Unix(990, 0), span)
}

func getGzipped(h http.Handler, path string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.Header.Set("Accept-Encoding", "gzip")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// TestFirstLoadSize checks that the first page load of a large cluster, including static files, is smaller
// than 60 kB.
func TestFirstLoadSize(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	h := newSite(t, largeCluster(), "")
	for _, path := range []string{"/", "/volumes"} {
		sum := 0
		for _, file := range []string{path, "/web/style.css", "/web/live.js", "/web/keys.js", "/web/icon.svg",
			"/web/charts.js", "/web/uplot.min.js", "/web/uplot.min.css"} {
			got := getGzipped(h, file)
			if got.Code != http.StatusOK {
				t.Fatalf("GET %s: status = %d", file, got.Code)
			}
			sum += got.Body.Len()
		}
		t.Logf("%s: %d bytes", path, sum)
		if sum > 60_000 {
			t.Errorf("the first load of %s is %d bytes", path, sum)
		}
	}
}

// BenchmarkPages renders each page of a cluster with 30,000 replicas, without a cached evaluation.
func BenchmarkPages(b *testing.B) {
	w := largeCluster()
	for name, path := range map[string]string{"overview": "/", "volumes": "/volumes",
		"misplaced": "/volumes?state=misplaced", "nodes": "/nodes", "node": "/nodes/node-1",
		"storage": "/storage", "groups": "/groups", "protection": "/protection", "activity": "/activity",
		"pool": "/storage/node-1/pool", "volume": "/volumes/pvc-00000000-8d4c-4f3e-9b6e-5c1d2e3f4a5b",
		"search": "/search?q=pvc-0"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				h := newSite(b, w, "")
				b.StartTimer()
				if got := getGzipped(h, path); got.Code != http.StatusOK {
					b.Fatalf("status = %d: %s", got.Code, got.Body)
				}
			}
			speed.AtMost(b, "milliseconds for "+path, 1000*b.Elapsed().Seconds()/float64(b.N), 100)
		})
	}
}
