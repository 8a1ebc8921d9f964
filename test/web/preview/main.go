// Command preview serves the web UI of a simulated cluster with failures. It reads the templates and the
// style sheet from internal/controller/api/webui/view on each request, so a change is visible after reloading
// the page.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	ctrlserver "github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// fatalTB implements cluster.TB outside of a test.
type fatalTB struct{}

func (fatalTB) Helper()                           {}
func (fatalTB) Fatalf(format string, args ...any) { log.Fatalf(format, args...) }

func main() {
	listen := flag.String("listen", "127.0.0.1:3371", "listen address")
	files := flag.String("files", "internal/controller/api/webui/view", "directory with the templates and static files")
	empty := flag.Bool("empty", false, "start a cluster without nodes")
	extraVolumes := flag.Int("many", 0, "number of additional volumes")
	flag.Parse()
	var site http.Handler
	onStart := func(c *ctrlserver.Controller) { site = fixture.ReloadingSite(c, os.DirFS(*files)) }
	if *empty {
		fixture.Start(fatalTB{}, onStart)
	} else {
		populate(fixture.Start(fatalTB{}, onStart, "alpha", "bravo", "charlie", "delta", "echo"), *extraVolumes)
	}
	fmt.Printf("http://%s/\n", *listen)
	srv := &http.Server{Addr: *listen, Handler: site, ReadHeaderTimeout: 5 * time.Second}
	log.Fatal(srv.ListenAndServe())
}

// populate creates sample objects, including a volume with a split brain and an offline node.
func populate(s *fixture.Fixture, extraVolumes int) {
	s.CreateGroup("safe", 3)
	s.CreateGroup("pair", 2)
	s.CreateGroup("scratch", 1)
	s.Spawn("safe", 20<<20, "db-01", "db-02", "mail")
	s.Spawn("pair", 4<<20, "vm-103-disk-0", "pvc-0f6b1e0a-8d4c-4f3e-9b6e-5c1d2e3f4a5b")
	s.Spawn("scratch", 1<<20, "build-cache", "customer_database_production_frankfurt_replica_1")
	for i := range extraVolumes {
		s.Spawn("pair", 1<<20, fmt.Sprintf("vm-%d-disk-0", 200+i))
	}
	s.CreateRemote()
	keep := int32(2)
	s.Must("POST", "/v1/schedules", v1.Schedule{
		ScheduleName: "nightly",
		FullCron:     "0 2 * * *",
		IncCron:      "0 */6 * * *",
		KeepRemote:   &keep,
	})
	s.Must("PUT", "/v1/remotes/offsite/backups/schedule/nightly/enable", v1.BackupSchedule{RscName: "db-01"})
	s.Must("POST", "/v1/remotes/offsite/backups", v1.BackupCreate{RscName: "db-01"})
	s.Must("POST", "/v1/resource-definitions/mail/snapshots", v1.Snapshot{Name: "before-upgrade"})
	nodes := s.DiskfulNodes("vm-103-disk-0")
	s.CauseSplitBrain("vm-103-disk-0", nodes[0], nodes[1])
	s.Node("echo").Stop()
}
