package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/dbfill"
)

// idleController measures the CPU use of a controller that has nothing to do. No satellites are connected.
func (b *bench) idleController() {
	dir, err := os.MkdirTemp("", "holdfast-bench-")
	if err != nil {
		exitOnFailure{}.Fatalf("create a directory: %v", err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "holdfast.db")
	db, err := sqlite.Open(context.Background(), path, slog.New(slog.DiscardHandler))
	if err != nil {
		exitOnFailure{}.Fatalf("open the database: %v", err)
	}
	dbfill.Fill(context.Background(), exitOnFailure{}, db, 10_000, 3, addTargetsAndSchedules)
	db.Close()
	c := b.controller(dir, path, "rsc09999")
	defer c.stop()
	// The first minute includes the first database backup.
	time.Sleep(70 * time.Second)
	const period = 2 * time.Minute
	before := processCPUTime(c.pid)
	time.Sleep(period)
	percent := 100 * (processCPUTime(c.pid) - before).Seconds() / period.Seconds()
	b.add("idle controller, 30 000 replicas, 100 targets, 1 000 schedules", "< 0.5 % of a core",
		fmt.Sprintf("%.2f %%", percent), percent < 0.5)
}

func addTargetsAndSchedules(tx *model.Tx) {
	tx.PutRemote(&model.Remote{Name: "s3", UUID: uuid.NewString(), Kind: model.RemoteS3})
	// The schedules are not due during the measurement.
	cron := fmt.Sprintf("0 %d * * *", (time.Now().Hour()+12)%24)
	for i := range 1000 {
		name := fmt.Sprint("nightly", i)
		tx.PutSchedule(&model.Schedule{Name: name, UUID: uuid.NewString(), FullCron: cron})
		old, _ := tx.Definitions.Get(fmt.Sprintf("rsc%05d", i))
		d := *old
		d.Props = map[string]string{"Schedule/s3/" + name + "/Enabled": "True"}
		tx.PutDefinition(&d)
		if i < 100 {
			tx.PutTarget(&model.Target{
				Kind:       model.TargetISCSI,
				ID:         "iqn.2026-01.com.example:" + d.Name,
				UUID:       uuid.NewString(),
				Definition: d.Name,
				Addresses:  []string{fmt.Sprintf("10.0.0.%d/24", i+1)},
				Volumes:    []model.TargetVolume{{Ready: true}},
			})
		}
	}
}

// processCPUTime returns the CPU time that the threads of a process have used.
func processCPUTime(pid int) (total time.Duration) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, f := range files {
		data, _ := os.ReadFile(f)
		first, _, _ := strings.Cut(string(data), " ")
		ns, _ := strconv.ParseInt(first, 10, 64)
		total += time.Duration(ns)
	}
	if total == 0 {
		exitOnFailure{}.Fatalf("cannot read the CPU time of process %d", pid)
	}
	return total
}
