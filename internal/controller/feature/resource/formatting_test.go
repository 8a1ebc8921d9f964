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
	if strings.HasPrefix(path.Base(c.Argv[0]), "mkfs.") {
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
