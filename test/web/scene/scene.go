// Package scene sets up the clusters that the web pages are tested and looked at with:
// the real controller and satellites on simulated machines, with volumes that are well
// and, where it is asked for, with troubles.
package scene

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/model"
	"github.com/holdfast-storage/holdfast/internal/serve/controller"
	"github.com/holdfast-storage/holdfast/internal/sim"
	"github.com/holdfast-storage/holdfast/internal/status/needs"
	"github.com/holdfast-storage/holdfast/internal/web"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// limit is how long the cluster may take to come to a state.
const limit = time.Minute

// poolKiB is the size of each node's pool.
const poolKiB = 64 << 20

// Scene is a cluster with its pages.
type Scene struct {
	*cluster.Cluster
	tb cluster.TB
}

// New starts a cluster of nodes with DRBD; they are known to the controller, with a
// storage pool each.
func New(tb cluster.TB, nodes ...string) *Scene { return Start(tb, nil, nodes...) }

// Start is New with a look at the controller before it runs.
func Start(tb cluster.TB, started func(*controller.Controller), nodes ...string) *Scene {
	s := &Scene{Cluster: cluster.New(tb, nil), tb: tb}
	s.Network, s.Started = sim.NewNetwork(), started
	for _, n := range nodes {
		s.AddNode(n, poolKiB)
	}
	s.StartController()
	for _, n := range nodes {
		s.Register(n)
	}
	s.Await("all nodes are online", func(w *model.World) bool { return needs.Status(w).Nodes.Online == len(nodes) })
	return s
}

// Group makes a resource group with a number of copies. Its volumes get no tiebreaker, so
// that two nodes of a pair can part.
func (s *Scene) Group(name string, copies int) {
	n := v1.FlexInt(copies)
	s.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: name, Props: map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": "false"}, SelectFilter: &v1.AutoSelectFilter{PlaceCount: &n, StoragePoolList: []string{"pool"}}})
}

// Spawn makes volumes and waits until they have all their copies.
func (s *Scene) Spawn(group string, kib int64, names ...string) {
	for _, n := range names {
		s.Must("POST", "/v1/resource-groups/"+group+"/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: n, VolumeSizes: []int64{kib}})
	}
	for _, n := range names {
		s.State(n, needs.StateWhole)
	}
}

// State waits until a volume is in a state.
func (s *Scene) State(volume string, want needs.State) {
	s.Await(fmt.Sprintf("volume %s is %s", volume, want), func(w *model.World) bool {
		d, ok := w.Definitions.Get(volume)
		return ok && needs.Judge(w, d).State == want
	})
}

// Nodes are those with a copy of a volume.
func (s *Scene) Nodes(volume string) []string {
	w := s.World()
	d, ok := w.Definitions.Get(volume)
	if !ok {
		s.tb.Fatalf("there is no volume %s", volume)
	}
	return slices.Sorted(maps.Keys(needs.Judge(w, d).Copies))
}

// Await waits until the state is as it should be.
func (s *Scene) Await(what string, cond func(*model.World) bool) {
	s.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if err := s.Controller().Engine().Await(ctx, cond); err != nil {
		s.tb.Fatalf("%s: %v", what, err)
	}
}

// Split has two nodes of a volume write without each other.
func (s *Scene) Split(volume, a, b string) {
	s.Network.Cut(a, b)
	r, ok := s.World().Definitions.Get(volume)
	if !ok {
		s.tb.Fatalf("there is no volume %s", volume)
	}
	for _, n := range []string{a, b} {
		if err := s.Node(n).Machine.SetMark(fmt.Sprintf("/dev/drbd%d", r.Volumes[0].Minor), sim.MarkData, "written on "+n); err != nil {
			s.tb.Fatalf("write on %s: %v", n, err)
		}
	}
	s.Network.Heal(a, b)
	s.Await(volume+" is split", func(w *model.World) bool {
		d, _ := w.Definitions.Get(volume)
		return needs.Judge(w, d).Apart
	})
}

// Fresh serves the pages from files on disk, read anew for each page, so that a change of
// the look is seen at once. It must be called before the controller has started.
func Fresh(started *controller.Controller, files fs.FS) http.Handler {
	build := func() *web.Site {
		site, err := web.New(web.Config{State: started.Engine(), API: started.API(), Log: slog.Default(), Now: time.Now, Files: files})
		if err != nil {
			panic(err)
		}
		return site
	}
	events := build()
	started.Engine().Listen(events.Notice)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/web/events" {
			events.ServeHTTP(w, r)
			return
		}
		build().ServeHTTP(w, r)
	})
}

// Remote makes the S3 remote "offsite".
func (s *Scene) Remote() {
	s.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	s.Must("POST", "/v1/remotes/s3", v1.S3Remote{RemoteName: "offsite", Endpoint: "https://s3.example.com", Bucket: "backups", Region: "eu-central-1", AccessKey: "a", SecretKey: "s"})
}
