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

func (c fixture) expand(id string, bytes int64) error {
	_, err := c.ControllerExpandVolume(c.t.Context(), &csi.ControllerExpandVolumeRequest{
		VolumeId: id, CapacityRange: &csi.CapacityRange{RequiredBytes: bytes}})
	return err
}

// TestImpossibleChanges checks that a change that cannot succeed is reported as infeasible and leaves the volume as
// it was, so that the claim can be corrected.
func TestImpossibleChanges(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	c.create(newRequest("pvc-1", "n1", nil))
	c.expectError(c.expand("pvc-1", 400<<40), codes.OutOfRange, "enough space")
	c.expectError(c.expand("pvc-1", 1<<62), codes.OutOfRange, "too large")
	if err := c.expand("pvc-1", 2<<30); err != nil {
		t.Fatal(err)
	}
	if got := must(c.storage.VolumeDefinitions.Get(ctx, "pvc-1", 0)).SizeKiB; got != 2*gib {
		t.Errorf("the volume has %d KiB", got)
	}

	const buffers = "DrbdOptions/Net/max-buffers"
	_, err := c.ControllerModifyVolume(ctx, &csi.ControllerModifyVolumeRequest{
		VolumeId: "pvc-1", MutableParameters: map[string]string{"autoPlace": "9", buffers: "8000"}})
	c.expectError(err, codes.InvalidArgument, "pvc-1")
	if got := must(c.storage.ResourceDefinitions.Get(ctx, "pvc-1")).Props[buffers]; got != "" {
		t.Errorf("the rejected class has set max-buffers to %s", got)
	}
}

// TestRepeatedExpansion checks that the size of the volume definition is not taken as proof that the volume has grown.
func TestRepeatedExpansion(t *testing.T) {
	c := newFixture(t)
	c.create(newRequest("pvc-1", "n1", map[string]string{"layerList": "storage"}))
	c.create(newRequest("pvc-2", "n2", map[string]string{"nodeList": "n2 n3", "clientList": "n1"}))
	c.sim.Node("n1").Stop()
	kubetest.Eventually(t, "OFFLINE", func() string {
		return must(c.storage.Nodes.Get(t.Context(), "n1")).ConnectionStatus
	})
	for attempt := range 2 {
		if c.expand("pvc-1", 2<<30) == nil {
			t.Errorf("attempt %d reports success, but the only node of the volume is offline", attempt)
		}
	}
	if err := c.expand("pvc-2", 2<<30); err != nil {
		t.Errorf("with an offline client: %v", err)
	}
}

// TestFinalCodeLeavesNoVolume checks the assumption of the provisioner, which forgets a volume after a final code.
func TestFinalCodeLeavesNoVolume(t *testing.T) {
	for _, tt := range []struct {
		name, failingPath string
		status            int
		attributes        map[string]string
		want              codes.Code
		remaining         int
	}{
		{"unexpected error", "/autoplace", 500, nil, codes.Internal, 0},
		{"forbidden", "/autoplace", 403, nil, codes.PermissionDenied, 0},
		{"failover", "/autoplace", 503, nil, codes.Unavailable, 1},
		{"after completion", "/none", 0, map[string]string{"autoPlace": "9"}, codes.Unavailable, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newFixture(t)
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !strings.HasSuffix(r.URL.Path, tt.failingPath) {
					c.sim.Controller().API().ServeHTTP(w, r)
					return
				}
				http.Error(w, `[{"ret_code": -4611686018427387904, "message": "injected"}]`, tt.status)
			}))
			defer proxy.Close()
			server := controller.New(controller.Config{
				Client: must(client.New(client.Config{Controllers: []string{proxy.URL}})),
				Log:    slog.New(slog.DiscardHandler),
			})
			r := newRequest("pvc-1", "n1", nil)
			r.MutableParameters = tt.attributes
			_, err := server.CreateVolume(t.Context(), r)
			c.expectError(err, tt.want, "pvc-1")
			if all := must(c.storage.ResourceDefinitions.List(t.Context())); len(all) != tt.remaining {
				t.Errorf("%d resource definitions remain, want %d", len(all), tt.remaining)
			}
		})
	}
}
