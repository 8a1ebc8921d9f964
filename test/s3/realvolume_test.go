package s3

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	ctrlserver "github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	layers "github.com/holdfast-storage/holdfast/internal/satellite/layer/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	peers "github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// host runs a satellite and a controller in the test process, using real devices.
type host struct {
	t       *testing.T
	api     http.Handler
	hookDir string
	pool    string
}

func runCommand(t *testing.T, argv ...string) string {
	t.Helper()
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", argv, out)
	}
	return strings.TrimSpace(string(out))
}

// reflinkPool returns a directory on a file system that supports reflinks.
func reflinkPool(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	img, mnt := filepath.Join(dir, "fs"), filepath.Join(dir, "mnt")
	runCommand(t, "truncate", "--size=1G", img)
	runCommand(t, "mkfs.xfs", "-q", "-m", "reflink=1", img)
	if err := os.Mkdir(mnt, 0o700); err != nil {
		t.Fatal(err)
	}
	dev, err := exec.Command("losetup", "--find", "--show", img).CombinedOutput()
	if err != nil {
		t.Skipf("loop devices are not available: %s", dev)
	}
	loop := strings.TrimSpace(string(dev))
	t.Cleanup(func() { runCommand(t, "losetup", "--detach", loop) })
	if out, err := exec.Command("mount", "-t", "xfs", loop, mnt).CombinedOutput(); err != nil {
		t.Skipf("cannot mount XFS: %s", out)
	}
	t.Cleanup(func() {
		for line := range strings.SplitSeq(runCommand(t, "losetup", "--noheadings", "--output", "NAME,BACK-FILE"),
			"\n") {
			if f := strings.Fields(line); len(f) > 1 && strings.HasPrefix(f[1], mnt+"/") {
				runCommand(t, "losetup", "--detach", f[0])
			}
		}
		runCommand(t, "umount", mnt)
	})
	return mnt
}

func newHost(t *testing.T) *host {
	t.Helper()
	tools.Need(t, "losetup", "mkfs.xfs", "mkfs.ext4", "mount")
	dir, hookDir := reflinkPool(t), t.TempDir()
	noError(t, os.Chmod(hookDir, 0o700))
	log, osHost := slog.New(slog.DiscardHandler), oshost.New()
	ag := agent.New(agent.Config{
		Host:          osHost,
		Disks:         osHost,
		OpenRemote:    openStore,
		HookDir:       hookDir,
		StartWatchdog: oshost.Helpers{}.StartWatchdog,
		Freezer:       oshost.Freezer{Dir: t.TempDir()},
		StateDir:      t.TempDir(),
		Providers:     all.Providers(),
		Layers:        layers.Layers(),
		Log:           log,
		Workers:       2,
		Node:          "n1",
		Version:       "test",
	})
	svc := satserver.NewService(satserver.Config{
		Log:     log,
		Level:   new(slog.LevelVar),
		Version: "test",
		Host:    osHost,
		Node:    "n1",
	}, ag, nil)
	disk := mem.NewDisk()
	ctx, cancel := context.WithCancel(context.Background())
	ctl, err := ctrlserver.New(ctx, ctrlserver.Config{
		OpenStore:   func(context.Context) (store.Store, error) { return disk.Open(), nil },
		DefaultWait: config.DefaultController().SatelliteTimeout,
		Log:         log,
		Version:     v1.ControllerVersion{Version: "test"},
		Dial:        func(*model.Node) (peers.Peer, error) { return svc, nil },
		Access:      authn.Config{Mode: authz.Open},
	})
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() { ag.Run(ctx) })
	wg.Go(func() { _ = ctl.Run(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	h := &host{t: t, api: ctl.API(), hookDir: hookDir, pool: dir}
	h.setUp(dir)
	return h
}

func (h *host) setUp(dir string) {
	port := v1.FlexInt(3366)
	h.request("POST", "/v1/nodes", v1.Node{
		Name: "n1",
		Type: "satellite",
		NetInterfaces: []v1.NetInterface{{
			Name:                    "default",
			Address:                 "127.0.0.1",
			SatellitePort:           &port,
			SatelliteEncryptionType: "plain",
		}},
	}, nil)
	h.request("POST", "/v1/nodes/n1/storage-pools", v1.StoragePool{
		StoragePoolName: "pool",
		ProviderKind:    v1.ProviderKindFileThin,
		Props:           map[string]string{model.KeyPoolBacking: dir},
	}, nil)
	h.request("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"}, nil)
}

func (h *host) addRemote(s *server, r v1.S3Remote) {
	r.RemoteName, r.Endpoint, r.Region, r.UsePathStyle = "offsite", s.remote.Endpoint, s.remote.Region, true
	r.AccessKey, r.SecretKey = s.remote.AccessKey, s.remote.SecretKey
	h.request("POST", "/v1/remotes/s3", r, nil)
}

func (h *host) expectError(method, path, body, want string) {
	h.t.Helper()
	w := httptest.NewRecorder()
	h.api.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	if w.Code < http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
		h.t.Errorf("%s %s returned %d: %s, want an error with %q", method, path, w.Code, w.Body, want)
	}
}

// createVolume returns the device of a new resource.
func (h *host) createVolume(name string, sizeMiB int64) string {
	h.request("POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: name}}, nil)
	h.request("POST", "/v1/resource-definitions/"+name+"/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: sizeMiB << 10}}, nil)
	h.request("POST", "/v1/resource-definitions/"+name+"/resources", []v1.ResourceCreate{{
		LayerList: []v1.LayerType{v1.LayerTypeStorage},
		Resource:  &v1.Resource{NodeName: "n1", Props: map[string]string{"StorPoolName": "pool"}},
	}}, nil)
	return h.awaitDevice(name)
}

func (h *host) request(method, path string, body, out any) {
	h.t.Helper()
	data, err := json.Marshal(body)
	if err != nil {
		h.t.Fatal(err)
	}
	r := httptest.NewRequest(method, path, bytes.NewReader(data))
	w := httptest.NewRecorder()
	h.api.ServeHTTP(w, r)
	if w.Code >= http.StatusBadRequest || (out != nil && json.Unmarshal(w.Body.Bytes(), out) != nil) {
		h.t.Fatalf("%s %s returned %d: %s", method, path, w.Code, w.Body)
	}
}

// await polls until cond returns true.
func (h *host) await(description string, cond func() bool) {
	h.t.Helper()
	for range 600 {
		if cond() {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	var operations []v1.Operation
	h.request("GET", "/v1/operations", nil, &operations)
	h.t.Fatalf("%s: timed out after a minute: %+v", description, operations)
}

func (h *host) backUp(resource string) (out v1.Backup) {
	h.t.Helper()
	var rcs []v1.ApiCallRc
	h.request("POST", "/v1/remotes/offsite/backups", v1.BackupCreate{RscName: resource}, &rcs)
	h.await("backup of "+resource, func() bool {
		var list v1.BackupList
		h.request("GET", "/v1/remotes/offsite/backups", nil, &list)
		for _, b := range list.Linstor {
			if b.OriginSnap == rcs[0].ObjRefs["Snapshot"] && !b.Shipping {
				out = b
			}
		}
		return out.ID != ""
	})
	if !out.Success {
		h.t.Fatalf("backup failed: %+v", out)
	}
	return out
}

func (h *host) awaitDevice(resource string) (path string) {
	h.t.Helper()
	h.await("resource "+resource, func() bool {
		var all []v1.ResourceWithVolumes
		h.request("GET", "/v1/view/resources?resources="+resource, nil, &all)
		if len(all) == 1 && len(all[0].Volumes) == 1 {
			path = all[0].Volumes[0].DevicePath
		}
		return path != ""
	})
	return path
}

// TestRealVolume backs up a volume on a loop device to a real S3 server while connections keep breaking,
// first in full and then incrementally. It restores both backups and compares them byte for byte.
func TestRealVolume(t *testing.T) {
	h, s := newHost(t), startServer(t)
	var n atomic.Int64
	s.setFault(func(w http.ResponseWriter, r *http.Request) bool {
		if isPartUpload(r) && n.Add(1)%2 == 1 {
			hangUpAfter(w, r, 1000)
			return true
		}
		return false
	})
	h.addRemote(s, v1.S3Remote{Bucket: "backups"})
	h.createVolume("data", 64)

	want := map[string][]byte{}
	content := make([]byte, 64<<20)
	copy(content[4<<20:], randomImage(24<<20))
	for _, name := range []string{"first", "second"} {
		writeDevice(t, h.awaitDevice("data"), content)
		b := h.backUp("data")
		want[b.ID] = bytes.Clone(content)
		if (name == "second") != (b.BasedOnID != "") {
			t.Errorf("the %s backup has base %q", name, b.BasedOnID)
		}
		copy(content[40<<20:], name)
		clear(content[6<<20 : 7<<20])
	}
	for id, data := range want {
		name := "r" + id[len(id)-6:]
		h.request("POST", "/v1/remotes/offsite/backups/restore", v1.BackupRestore{
			LastBackup:    id,
			TargetRscName: name,
			NodeName:      "n1",
		}, nil)
		got, err := os.ReadFile(h.awaitDevice(name))
		if err != nil || !bytes.HasPrefix(got, data) {
			t.Errorf("the data restored from %s differs from the original: %v", id, err)
		}
	}
	h.testRestore()
}

// testRestore runs a restore test on a backup of a file system, and expects the file system to be checked.
func (h *host) testRestore() {
	h.t.Helper()
	runCommand(h.t, "mkfs.ext4", "-q", "-F", h.awaitDevice("data"))
	id := h.backUp("data").ID
	h.request("POST", "/v1/remotes/offsite/backups/verify", v1.BackupVerify{LastBackup: id, Restore: true}, nil)
	var p *v1.BackupVerification
	h.await("restore test", func() bool {
		var list v1.BackupList
		h.request("GET", "/v1/remotes/offsite/backups", nil, &list)
		p = list.Linstor[id].Verification
		return p != nil
	})
	if p.Problem != "" || p.FileSystem != "ext4" || !p.ContentMatches {
		h.t.Errorf("restore test result: %+v", p)
	}
}

func writeDevice(t *testing.T, device string, data []byte) {
	t.Helper()
	f, err := os.OpenFile(device, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}
