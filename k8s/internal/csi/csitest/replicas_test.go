package csitest

import (
	"encoding/json"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
)

// slowReplica changes the replica on n3 in a response, given how often the driver has viewed the replicas.
type slowReplica func(r *v1.ResourceWithVolumes, views int32)

func gainsDiskAfter(last int32) slowReplica {
	return func(r *v1.ResourceWithVolumes, views int32) {
		if views <= last {
			r.Flags = []string{"DISKLESS", "DRBD_DISKLESS", "DISK_ADD_REQUESTED", "DISK_ADDING"}
		}
	}
}

// retryCreation repeats a request whose first attempt has placed three replicas and then outlasted the sidecar's
// timeout. It returns the number of nodes on which the volume can be used.
func retryCreation(c fixture, timeout time.Duration, change slowReplica) (int, error) {
	request := threeReplicas("pvc-1")
	c.create(request)
	return retryRequest(c, request, timeout, change)
}

func threeReplicas(name string) *csi.CreateVolumeRequest {
	return newRequest(name, "n1", map[string]string{"placementCount": "3", "allowRemoteVolumeAccess": "false"})
}

func retryRequest(c fixture, request *csi.CreateVolumeRequest, timeout time.Duration, change slowReplica) (int, error) {
	must(c.storage.ResourceDefinitions.Modify(c.t.Context(), "pvc-1",
		v1.ResourceDefinitionModify{DeleteProps: []string{record.PropCompleted}}))
	var views atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		api := c.sim.Controller().API()
		if r.Method != http.MethodGet || !strings.HasSuffix(r.URL.Path, "/resources") {
			api.ServeHTTP(w, r)
			return
		}
		if r.URL.Path == "/v1/view/resources" {
			views.Add(1)
		}
		response := httptest.NewRecorder()
		r.Header.Del("Accept-Encoding")
		api.ServeHTTP(response, r)
		var all []v1.ResourceWithVolumes
		if err := json.Unmarshal(response.Body.Bytes(), &all); err != nil {
			c.t.Error(err)
		}
		if i := slices.IndexFunc(all, func(r v1.ResourceWithVolumes) bool { return r.NodeName == "n3" }); i >= 0 {
			change(&all[i], views.Load())
		}
		_ = json.NewEncoder(w).Encode(all)
	}))
	defer proxy.Close()
	server := controller.New(controller.Config{
		Client:         must(client.New(client.Config{Controllers: []string{proxy.URL}})),
		Class:          class.Config{TopologyPrefix: "Aux/topology"},
		ReplicaTimeout: timeout,
		Log:            slog.New(slog.DiscardHandler),
	})
	out, err := server.CreateVolume(c.t.Context(), request)
	return len(out.GetVolume().GetAccessibleTopology()), err
}

// TestRetryWaitsForADisk checks the topology of a new volume. If a node were missing, the persistent volume would be
// replaced moments later, and Kubernetes would report the new claim as lost.
func TestRetryWaitsForADisk(t *testing.T) {
	if nodes, err := retryCreation(newFixture(t), time.Hour, gainsDiskAfter(2)); nodes != 3 || err != nil {
		t.Errorf("the volume can be used on %d nodes, want 3: %v", nodes, err)
	}
}

func TestRetryOutlastsADiskThatNeverComes(t *testing.T) {
	nodes, err := retryCreation(newFixture(t), time.Millisecond, gainsDiskAfter(math.MaxInt32))
	if nodes != 2 || err != nil {
		t.Errorf("the volume can be used on %d nodes, want 2: %v", nodes, err)
	}
}

func TestRetryNoticesALateFailure(t *testing.T) {
	c := newFixture(t)
	_, err := retryCreation(c, time.Hour, func(r *v1.ResourceWithVolumes, views int32) {
		r.CreateTimestamp = 0
		if views > 2 {
			r.Volumes[0].Reports = []v1.ApiCallRc{{RetCode: v1.FailUnknownError, Message: "lvcreate failed"}}
		}
	})
	c.expectError(err, codes.ResourceExhausted, "lvcreate failed")
}

// TestRetryKeepsACopyThatIsSyncing restores into a larger claim. The first attempt has ended before the volume grew.
func TestRetryKeepsACopyThatIsSyncing(t *testing.T) {
	c := newFixture(t)
	c.create(threeReplicas("pvc-0"))
	must(c.CreateSnapshot(t.Context(), &csi.CreateSnapshotRequest{Name: "snapshot-1", SourceVolumeId: "pvc-0"}))
	request := threeReplicas("pvc-1")
	request.VolumeContentSource = snapshotSource("snapshot-1")
	c.create(request)
	before := must(c.storage.ResourceDefinitions.Get(t.Context(), "pvc-1")).UUID
	request.CapacityRange.RequiredBytes *= 2
	_, err := retryRequest(c, request, time.Hour, func(r *v1.ResourceWithVolumes, _ int32) {
		if r.Name == "pvc-1" && len(r.Volumes) > 0 {
			r.Volumes[0].State.DiskState = "Inconsistent"
		}
	})
	c.expectError(err, codes.Unavailable, "when node n3 has received its data")
	if got := c.create(request).GetCapacityBytes(); got != request.GetCapacityRange().GetRequiredBytes() {
		t.Errorf("the volume has %d bytes after the sync, want the size of the claim", got)
	}
	if must(c.storage.ResourceDefinitions.Get(t.Context(), "pvc-1")).UUID != before {
		t.Error("the restore began again")
	}
}
