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
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestFailedMember checks that a failed request for a member of a consistency group either removes the new volume
// or makes Kubernetes retry, and that it never deletes a volume that Kubernetes has received.
func TestFailedMember(t *testing.T) {
	for _, tt := range []struct {
		name, member, failing string
		want                  codes.Code
		remaining             int
	}{
		{"rolled back", "pvc-2", "", codes.Internal, 1},
		{"rollback fails", "pvc-2", "DELETE /v1/resource-definitions/", codes.Unavailable, 2},
		{"repeated request", "pvc-1", "GET /v1/view/resources", codes.Unavailable, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kube := fakeKubernetes(t, map[string]string{
				"data": "metadata: {labels: {linstor.csi.linbit.com/consistency-group: a}}"})
			c, group := newFixture(t, kube), handle.ConsistencyGroup("shop", "a")
			member := func(name string) *csi.CreateVolumeRequest {
				return newRequest(name, "n1", map[string]string{
					"csi.storage.k8s.io/pvc/name": "data", "csi.storage.k8s.io/pvc/namespace": "shop"})
			}
			first := c.create(member("pvc-1")).GetVolumeId()
			device := must(c.ControllerPublishVolume(t.Context(), &csi.ControllerPublishVolumeRequest{
				VolumeId: first, NodeId: "n1", VolumeCapability: mountCapability(),
			})).GetPublishContext()[controller.ContextDevice]
			machine := c.sim.Node("n1").Machine
			if err := machine.WriteContent(device, simhost.KeyUserData, "orders"); err != nil {
				t.Fatal(err)
			}
			machine.Register("mkfs.ext4", func(*simhost.Machine, hostio.Cmd) hostio.Result {
				return hostio.Result{ExitCode: 1, Stderr: []byte("injected")}
			})
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if tt.failing != "" && strings.HasPrefix(r.Method+" "+r.URL.Path, tt.failing) {
					http.Error(w, `[{"ret_code": -4611686018427387904, "message": "injected"}]`,
						http.StatusInternalServerError)
					return
				}
				c.sim.Controller().API().ServeHTTP(w, r)
			}))
			defer proxy.Close()
			server := controller.New(controller.Config{
				Client: must(client.New(client.Config{Controllers: []string{proxy.URL}})),
				Log:    slog.New(slog.DiscardHandler), Kube: kube, ConsistencyGroups: true,
			})
			for range 2 { // the retry must not mistake the remains of the first attempt for a success
				_, err := server.CreateVolume(t.Context(), member(tt.member))
				c.expectError(err, tt.want, "injected")
				if all := must(c.storage.VolumeDefinitions.List(t.Context(), group)); len(all) != tt.remaining {
					t.Errorf("%d volumes remain, want %d", len(all), tt.remaining)
				}
			}
			if got := machine.ReadContent(device, simhost.KeyUserData); got != "orders" {
				t.Errorf("the first member holds %q", got)
			}
		})
	}
}
