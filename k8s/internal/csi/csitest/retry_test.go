package csitest

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
)

// expectSnapshotErrors requests the snapshot "snapshot-1" of pvc-1 in the cluster, as a backup, and in a group.
func (c fixture) expectSnapshotErrors(server *controller.Server, want codes.Code, wantMessage string) {
	c.t.Helper()
	ctx := c.t.Context()
	_, err := server.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "snapshot-1", SourceVolumeId: "pvc-1"})
	c.expectError(err, want, wantMessage)
	_, err = server.CreateSnapshot(ctx, offsiteRequest("snapshot-1"))
	c.expectError(err, want, wantMessage)
	_, err = server.CreateVolumeGroupSnapshot(ctx,
		&csi.CreateVolumeGroupSnapshotRequest{Name: "snapshot-1", SourceVolumeIds: []string{"pvc-1"}})
	c.expectError(err, want, wantMessage)
}

// withSnapshotFlags takes the snapshot "snapshot-1" of pvc-1, and returns a driver that sees it with other flags.
func withSnapshotFlags(t *testing.T, flags string) (fixture, *controller.Server) {
	t.Helper()
	c := newFixture(t)
	must(c.storage.Encryption.Create(t.Context(), "hush"))
	c.create(newRequest("pvc-1", "n1", nil))
	must(c.CreateSnapshot(t.Context(), &csi.CreateSnapshotRequest{Name: "snapshot-1", SourceVolumeId: "pvc-1"}))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := httptest.NewRecorder()
		r.Header.Del("Accept-Encoding")
		c.sim.Controller().API().ServeHTTP(response, r)
		w.WriteHeader(response.Code)
		_, _ = w.Write([]byte(strings.ReplaceAll(response.Body.String(), `"SUCCESSFUL"`, flags)))
	}))
	t.Cleanup(proxy.Close)
	return c, controller.New(controller.Config{
		Client: must(client.New(client.Config{Controllers: []string{proxy.URL}})),
		Log:    slog.New(slog.DiscardHandler),
	})
}

func TestRestoreWaitsForAnIncompleteSnapshot(t *testing.T) {
	c, server := withSnapshotFlags(t, "")
	r := newRequest("pvc-2", "n1", nil)
	r.VolumeContentSource = snapshotSource("snapshot-1")
	_, err := server.CreateVolume(t.Context(), r)
	c.expectError(err, codes.Unavailable, "not complete yet")
}

// TestRetryFindsAnUnsettledSnapshot repeats a request whose first attempt has outlasted the sidecar's timeout.
func TestRetryFindsAnUnsettledSnapshot(t *testing.T) {
	for flags, want := range map[string]struct {
		code    codes.Code
		message string
	}{
		``:                      {codes.Aborted, "still being taken"},
		`"DELETE"`:              {codes.FailedPrecondition, "earlier attempt"},
		`"SUCCESSFUL","DELETE"`: {codes.FailedPrecondition, "earlier attempt"},
	} {
		t.Run("flags"+strings.ReplaceAll(flags, `"`, ""), func(t *testing.T) {
			c, server := withSnapshotFlags(t, flags)
			c.expectSnapshotErrors(server, want.code, want.message)
		})
	}
}

func TestSnapshotWithAnOfflineSatellite(t *testing.T) {
	c := newFixture(t)
	must(c.storage.Encryption.Create(t.Context(), "hush"))
	c.create(newRequest("pvc-1", "n1", map[string]string{"layerList": "storage"}))
	c.sim.Node("n1").Stop()
	kubetest.Eventually(t, "OFFLINE", func() string {
		return must(c.storage.Nodes.Get(t.Context(), "n1")).ConnectionStatus
	})
	server := controller.New(controller.Config{Client: c.storage, Log: slog.New(slog.DiscardHandler)})
	c.expectSnapshotErrors(server, codes.FailedPrecondition, "n1")
	if all := must(c.storage.Snapshots.View(t.Context())); len(all) > 0 {
		t.Errorf("a final code has left %v behind", all)
	}
}
