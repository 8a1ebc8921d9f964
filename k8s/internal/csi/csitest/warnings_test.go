package csitest

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
)

func TestSnapshotWarningIsLogged(t *testing.T) {
	c := newFixture(t)
	c.create(newRequest("pvc-1", "n1", nil))
	api := c.sim.Controller().API()
	warningProxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			api.ServeHTTP(w, r)
			return
		}
		api.ServeHTTP(httptest.NewRecorder(), r)
		_ = json.NewEncoder(w).Encode([]v1.ApiCallRc{{
			RetCode: v1.MaskWarn,
			Message: "not frozen",
			Cause:   "freeze timed out",
		}})
	}))
	defer warningProxy.Close()

	var log strings.Builder
	server := controller.New(controller.Config{
		Client: must(client.New(client.Config{Controllers: []string{warningProxy.URL}})),
		Log:    slog.New(slog.NewTextHandler(&log, nil)),
	})
	created := must(server.CreateSnapshot(t.Context(), &csi.CreateSnapshotRequest{
		Name:           "first",
		SourceVolumeId: "pvc-1",
	}))
	if !created.GetSnapshot().GetReadyToUse() || !strings.Contains(log.String(), "freeze timed out") {
		t.Errorf("response %v, log %q; want a ready snapshot and the warning's cause", created, log.String())
	}
}
