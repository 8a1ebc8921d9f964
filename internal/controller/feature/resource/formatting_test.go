package resource_test

import (
	"context"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// mkfsRecorder is a host that calls record with the device whenever a file system is created.
type mkfsRecorder struct {
	hostio.Host
	record func(device string)
}

func (m mkfsRecorder) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if strings.HasPrefix(path.Base(c.Argv[0]), "mkfs.") && !slices.Contains(c.Argv, "-N") {
		m.record(c.Argv[len(c.Argv)-1])
	}
	return m.Host.Run(ctx, c)
}

// TestFileSystemCreatedOnce checks that exactly one node creates the file system of a replicated volume, on
// the DRBD device and after its disk is UpToDate. Replicas that are added later do not create one.
func TestFileSystemCreatedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		var mu sync.Mutex
		var created []string
		c.WrapHost = func(n *cluster.Node, h hostio.Host) hostio.Host {
			return mkfsRecorder{h, func(device string) {
				mu.Lock()
				defer mu.Unlock()
				created = append(created, device+" is "+n.DRBD.Inspect("data", 0).Disk)
			}}
		}
		c.StartWithDRBD(3)
		defer c.Close()
		c.Must("PUT", "/v1/resource-groups/two",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"FileSystem/Type": "ext4"}})
		c.Spawn("two", "data")
		c.Must("POST", "/v1/resource-definitions/data/resources/n3/make-available",
			v1.ResourceMakeAvailable{Diskful: true})
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		time.Sleep(time.Minute) // simulated time
		mu.Lock()
		defer mu.Unlock()
		if want := []string{"/dev/drbd1000 is UpToDate"}; !slices.Equal(created, want) {
			t.Errorf("created file systems = %q, want %q", created, want)
		}
	})
}

// slowDRBD is a host on which DRBD is slow to come up.
type slowDRBD struct{ hostio.Host }

func (s slowDRBD) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if path.Base(c.Argv[0]) == "drbdadm" && slices.Contains(c.Argv, "adjust") {
		time.Sleep(3 * time.Second) // simulated time
	}
	return s.Host.Run(ctx, c)
}

// TestMountableWhenDone checks that a spawn request returns only after the file system exists, even if quorum
// is reached late. Without DRBD, each replica gets its own file system.
func TestMountableWhenDone(t *testing.T) {
	for name, c := range map[string]struct {
		stack []string
		want  int
	}{"replicated": {[]string{"drbd", "storage"}, 1}, "not replicated": {[]string{"storage"}, 2}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := clustertest.New(t)
				var created atomic.Int32
				cl.WrapHost = func(n *cluster.Node, h hostio.Host) hostio.Host {
					if n.Name != "n1" {
						h = slowDRBD{h}
					}
					return mkfsRecorder{h, func(string) { created.Add(1) }}
				}
				cl.StartWithDRBD(3)
				defer cl.Close()
				cl.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{
					OverrideProps: map[string]string{"FileSystem/Type": "ext4"},
					SelectFilter:  &v1.AutoSelectFilter{LayerStack: c.stack},
				})
				resp := cl.Spawn("two", "data")
				if got := int(created.Load()); got != c.want {
					t.Errorf("%d file systems existed when the request returned, want %d", got, c.want)
				}
				for _, rc := range resp {
					unreplicated := c.want > 1 && strings.Contains(rc.Message, "is not replicated")
					if (rc.RetCode.IsWarning() && !unreplicated) || rc.RetCode.IsError() {
						t.Errorf("unexpected entry in the response: %+v", rc)
					}
				}
			})
		})
	}
}

// strictXFS is a host whose mkfs.xfs has the minimum size of xfsprogs 5.19.
type strictXFS struct{ hostio.Host }

func (s strictXFS) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if c.Argv[0] == "mkfs.xfs" && slices.Contains(c.Argv, "-N") {
		return hostio.Result{ExitCode: 1, Stderr: []byte("Filesystem must be larger than 300MB.\n")}, nil
	}
	return s.Host.Run(ctx, c)
}

func TestSmallXFSIsRefusedOnlyWhereItWouldFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		c.WrapHost = func(n *cluster.Node, h hostio.Host) hostio.Host {
			if n.Name == "n3" {
				return h
			}
			return strictXFS{h}
		}
		c.StartWithDRBD(3)
		defer c.Close()
		const spawn, definitions = "/v1/resource-groups/two/spawn", "/v1/resource-definitions/"
		xfs := map[string]string{"FileSystem/Type": "xfs"}
		c.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{OverrideProps: xfs})
		in := v1.ResourceGroupSpawn{ResourceDefinitionName: "data", VolumeSizes: []int64{100 << 10},
			SelectFilter: &v1.AutoSelectFilter{NodeNameList: []string{"n1", "n2"}}}
		c.ExpectActionableError("POST", spawn, in, "300 MiB")
		in.VolumeSizes[0] = 300 << 10
		c.Must("POST", spawn, in)
		c.ExpectActionableError("POST", definitions+"data/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 100 << 10}}, "300 MiB")

		// A small file system that exists can be replicated and restored anywhere.
		c.DefineResource("small", xfs)
		for _, node := range []string{"n3", "n1"} {
			c.Must("POST", definitions+"small/resources", []v1.ResourceCreate{clustertest.ReplicaRequest(node, "pool")})
		}
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", definitions+"small/snapshots", v1.Snapshot{Name: "snap"})
		c.Must("POST", definitions+"small/snapshot-restore-resource/snap",
			v1.SnapshotRestore{ToResource: "restored", CreateDefinition: true, Nodes: []string{"n1"}})
	})
}
