package main

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/kubeapi"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const deletedVolume = `{"metadata": {"name": "pvc-1", "uid": "1"}, "spec": {"accessModes": ["ReadWriteOnce"],
"capacity": {"storage": "1Gi"}, "storageClassName": "fast", "claimRef": {"namespace": "shop", "name": "db", "uid": "2"},
"csi": {"driver": "linstor.csi.linbit.com", "volumeHandle": "pvc-1", "fsType": "xfs",
"volumeAttributes": {"linstor.csi.linbit.com/remote-access-policy": "false"}}}}`

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// fixture is a simulated cluster with the real driver and command line, and a fake kubectl.
type fixture struct {
	t       *testing.T
	sim     *cluster.Cluster
	url     string
	storage *client.Client
	driver  *controller.Server
	// responses holds the output of kubectl by the prefix of its arguments. The command that starts with failing fails.
	responses map[string]string
	failing   string
	pv        corev1.PersistentVolume
	pvc       corev1.PersistentVolumeClaim
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, sim: cluster.New(t, nil), responses: map[string]string{"get pods": "storage controller"}}
	f.sim.Network = simhost.NewNetwork()
	f.sim.StartController()
	t.Cleanup(f.sim.Close)
	f.sim.AddNode("n1", 100<<20)
	f.sim.Register("n1")
	api := httptest.NewServer(f.sim.Controller().API())
	t.Cleanup(api.Close)
	kube := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		must(io.WriteString(w, deletedVolume))
	}))
	t.Cleanup(kube.Close)
	f.url, f.storage = api.URL, must(client.New(client.Config{Controllers: []string{api.URL}}))
	f.driver = controller.New(controller.Config{Client: f.storage, Log: slog.Default(),
		Kube: must(kubeapi.New(&rest.Config{Host: kube.URL}))})
	must(f.storage.Controller.Modify(t.Context(),
		v1.ControllerPropsModify{OverrideProps: map[string]string{"Holdfast/TrashRetentionHours": "24"}}))
	must(f.driver.CreateVolume(t.Context(), &csi.CreateVolumeRequest{Name: "pvc-1",
		Parameters: map[string]string{"autoPlace": "1"},
		VolumeCapabilities: []*csi.VolumeCapability{{
			AccessType: &csi.VolumeCapability_Block{Block: &csi.VolumeCapability_BlockVolume{}},
			AccessMode: &csi.VolumeCapability_AccessMode{Mode: csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER},
		}}}))
	return f
}

func (f *fixture) kubectl(input string, args ...string) (string, error) {
	line := strings.Join(args, " ")
	switch {
	case f.failing != "" && strings.HasPrefix(line, f.failing):
		return "", errors.New("connection lost")
	case args[0] == "exec":
		return f.linstor(args[slices.Index(args, "linstor")+1:]...)
	case line == "create --filename=-" && strings.Contains(input, `"PersistentVolume"`):
		f.responses["get pv/"] = "Bound:shop/copy"
		return "", json.Unmarshal([]byte(input), &f.pv)
	case line == "create --filename=-":
		f.responses["get pvc/copy"] = "PersistentVolumeClaim:pvc-1"
		return "", json.Unmarshal([]byte(input), &f.pvc)
	}
	for prefix, out := range f.responses {
		if strings.HasPrefix(line, prefix) {
			return out, nil
		}
	}
	return "", nil
}

func (f *fixture) linstor(line ...string) (string, error) {
	var out, stderr strings.Builder
	app := &cli.App{Prog: "linstor", Commands: all.Commands(), Env: cli.Env{Out: &out, Err: &stderr, Width: 200,
		Getenv: func(string) string { return "" }, Now: time.Now, Sleep: time.Sleep,
		Files: cli.Files{Root: f.t.TempDir()}}}
	if app.Run(f.t.Context(), append([]string{"--controllers", f.url}, line...)) != 0 {
		return "", errors.New(out.String() + stderr.String())
	}
	return out.String(), nil
}

func (f *fixture) expectError(want string, line ...string) {
	f.t.Helper()
	if err := restoreClaim(f.kubectl, line, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
		f.t.Fatalf("%v: got %v, want %q", line, err, want)
	}
}

func (f *fixture) device() string {
	return must(f.storage.Resources.Volume(f.t.Context(), "pvc-1", "n1", 0)).DevicePath
}

func TestRestoreClaim(t *testing.T) {
	for _, hasSnapshot := range []bool{false, true} {
		f, ctx := newFixture(t), t.Context()
		if err := f.sim.Node("n1").Machine.WriteContent(f.device(), simhost.KeyUserData, "rows"); err != nil {
			t.Fatal(err)
		}
		if hasSnapshot {
			must(f.driver.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "monday", SourceVolumeId: "pvc-1"}))
		}
		must(f.driver.DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: "pvc-1"}))
		if out := must(f.linstor("trash", "list")); !strings.Contains(out, " shop ") || !strings.Contains(out, " db ") {
			t.Errorf("the trash does not list the claim:\n%s", out)
		}
		f.expectError("is not in the trash", "other/db")
		f.responses["get pvc/db"] = "PersistentVolumeClaim:pvc-2"
		f.expectError("claim shop/db already exists, so nothing was restored; scale its workload to zero", "shop/db")
		f.responses["get pv/"] = "Released:shop/copy"
		f.expectError("still exists", "shop/db", "--as", "copy")
		f.responses["get pv/"], f.failing = "", "wait"
		f.expectError("repeat the command", "shop/db", "--as", "copy")
		f.failing = ""
		if err := restoreClaim(f.kubectl, []string{"shop/db", "--as", "copy"}, io.Discard); err != nil {
			t.Fatal(err)
		}
		if got := f.sim.Node("n1").Machine.ReadContent(f.device(), simhost.KeyUserData); got != "rows" {
			t.Errorf("the volume has %q", got)
		}
		pv, pvc := f.pv.Spec, f.pvc.Spec
		isReserved := pv.ClaimRef.Name == "copy" && pv.ClaimRef.UID == "" && pvc.VolumeName == f.pv.Name
		isSame := pv.CSI.FSType == "xfs" && *pvc.StorageClassName == "fast" &&
			pvc.Resources.Requests.Storage().String() == "1Gi"
		if !isReserved || !isSame || !strings.Contains(pv.NodeAffinity.String(), "[n1]") {
			t.Errorf("got %v and %v", f.pv, f.pvc)
		}
		props := must(f.storage.ResourceDefinitions.Get(ctx, "pvc-1")).Props
		if props[record.PropCompleted] == "" || props[record.PropDeleted]+props[record.PropVolume] != "" {
			t.Errorf("the volume has the properties %v", props)
		}
	}
}

func TestPurgeLeavesNothing(t *testing.T) {
	f := newFixture(t)
	must(f.driver.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: "pvc-1"}))
	must(f.linstor("trash", "purge", "--all", "--yes"))
	err := f.driver.CleanUpDeleted(t.Context())
	if groups := must(f.storage.ResourceGroups.List(t.Context())); err != nil || len(groups) != 1 {
		t.Errorf("got %v, %v", groups, err)
	}
}

func TestRestoreWhileTheResourceNameIsTaken(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	if err := f.sim.Node("n1").Machine.WriteContent(f.device(), simhost.KeyUserData, "rows"); err != nil {
		t.Fatal(err)
	}
	// As with usePvcName, the persistent volume has another name than its resource.
	props := map[string]string{
		record.PropVolume: strings.Replace(strings.ReplaceAll(deletedVolume, "\n", ""), "pvc-1", "pvc-old", 1),
		v1.PropClaimName:  "db", v1.PropClaimNamespace: "shop"}
	must(f.storage.ResourceDefinitions.Modify(ctx, "pvc-1", v1.ResourceDefinitionModify{OverrideProps: props}))
	must(f.linstor("resource-definition", "delete", "pvc-1"))
	must(f.linstor("resource-definition", "create", "pvc-1"))
	if err := restoreClaim(f.kubectl, []string{"shop/db", "--as", "copy"}, io.Discard); err != nil {
		t.Fatal(err)
	}
	device := must(f.storage.Resources.Volume(ctx, f.pv.Spec.CSI.VolumeHandle, "n1", 0)).DevicePath
	if got := f.sim.Node("n1").Machine.ReadContent(device, simhost.KeyUserData); got != "rows" {
		t.Errorf("the volume has %q", got)
	}
}
