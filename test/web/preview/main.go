// Command look serves the web pages of a simulated cluster with troubles, with templates and
// style read from the folder internal/controller/api/webui/view each time: change a file, load the page again.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	ctrlserver "github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// program stands in for a test.
type program struct{}

func (program) Helper()                           {}
func (program) Fatalf(format string, args ...any) { log.Fatalf(format, args...) }

func main() {
	listen := flag.String("listen", "127.0.0.1:3371", "address of the pages")
	files := flag.String("files", "internal/controller/api/webui/view", "folder with the templates and the style")
	empty := flag.Bool("empty", false, "a cluster without nodes")
	many := flag.Int("many", 0, "number of further volumes")
	flag.Parse()
	var pages http.Handler
	started := func(c *ctrlserver.Controller) { pages = fixture.Fresh(c, os.DirFS(*files)) }
	if *empty {
		fixture.Start(program{}, started)
	} else {
		trouble(fixture.Start(program{}, started, "alpha", "bravo", "charlie", "delta", "echo"), *many)
	}
	fmt.Printf("http://%s/\n", *listen)
	srv := &http.Server{Addr: *listen, Handler: pages, ReadHeaderTimeout: 5 * time.Second}
	log.Fatal(srv.ListenAndServe())
}

// trouble has a volume that is split, and a node that is away.
func trouble(s *fixture.Scene, many int) {
	s.Group("safe", 3)
	s.Group("pair", 2)
	s.Group("scratch", 1)
	s.Spawn("safe", 20<<20, "db-01", "db-02", "mail")
	s.Spawn("pair", 4<<20, "vm-103-disk-0", "pvc-0f6b1e0a-8d4c-4f3e-9b6e-5c1d2e3f4a5b")
	s.Spawn("scratch", 1<<20, "build-cache", "customer_database_production_frankfurt_replica_1")
	for i := range many {
		s.Spawn("pair", 1<<20, fmt.Sprintf("vm-%d-disk-0", 200+i))
	}
	s.Remote()
	two := int32(2)
	s.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "nightly", FullCron: "0 2 * * *", IncCron: "0 */6 * * *", KeepRemote: &two})
	s.Must("PUT", "/v1/remotes/offsite/backups/schedule/nightly/enable", v1.BackupSchedule{RscName: "db-01"})
	s.Must("POST", "/v1/remotes/offsite/backups", v1.BackupCreate{RscName: "db-01"})
	s.Must("POST", "/v1/resource-definitions/mail/snapshots", v1.Snapshot{Name: "before-upgrade"})
	on := s.Nodes("vm-103-disk-0")
	s.Split("vm-103-disk-0", on[0], on[1])
	s.Node("echo").Stop()
}
