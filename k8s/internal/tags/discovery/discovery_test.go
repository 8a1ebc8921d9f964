package discovery

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"testing"

	storagev1 "k8s.io/api/storage/v1"
	clientgo "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestTaggedVolumeGroup checks that a volume group tagged on two nodes becomes a pool on both, with storage
// classes for one and two replicas.
func TestTaggedVolumeGroup(t *testing.T) {
	c := cluster.New(t, nil)
	c.StartController()
	defer c.Close()
	server := httptest.NewServer(c.Controller().API())
	defer server.Close()
	s, err := storage.New(storage.Config{Controllers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	kube := fake.NewClientBuilder().WithScheme(clientgo.Scheme).Build()
	tagged := false
	run := func(_ context.Context, argv ...string) ([]byte, error) {
		if argv[0] == "vgs" && tagged {
			return []byte(`{"report": [{"vg": [{"vg_name": "vg0", "vg_tags": "linstor-data"}]}]}`), nil
		}
		return []byte(`{"report": []}`), nil
	}
	for _, n := range []string{"n1", "n2"} {
		m := c.AddNode(n, 64<<20).Machine
		c.Register(n)
		m.AddDisk("/dev/vdb", "b", 20<<30)
		if err := simhost.NewLVM(m).AddVG("vg0", "/dev/vdb"); err != nil {
			t.Fatal(err)
		}
		w := New(Config{
			Kube:    kubetest.EnforceRBAC(t, kube, "../../../deploy/pools/rbac.yaml"),
			Storage: s,
			Log:     slog.New(slog.DiscardHandler),
			Node:    n,
			Run:     run,
		})
		for _, tagged = range []bool{false, true, true} {
			if err := w.Reconcile(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		p, err := s.StoragePools.Get(t.Context(), n, "data")
		hasSpace := p.FreeCapacity != nil && *p.FreeCapacity != 0
		if err != nil || p.ProviderKind != "LVM" || !hasSpace {
			t.Errorf("the pool on %s is %+v, %v", n, p, err)
		}
	}
	classes := &storagev1.StorageClassList{}
	if err := kube.List(t.Context(), classes); err != nil || len(classes.Items) != 2 {
		t.Fatalf("got storage classes %+v, %v; want two", classes.Items, err)
	}
	if sc := classes.Items[1]; sc.Name != "linstor-data-r2" ||
		sc.Parameters["linstor.csi.linbit.com/placementCount"] != "2" {
		t.Errorf("got storage class %+v, want linstor-data-r2 with two replicas", sc)
	}
}
