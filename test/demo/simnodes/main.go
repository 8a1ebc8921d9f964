// Command simnodes runs many satellites on simulated hosts in one process, each on its own port, so that a
// cluster can be tried without root privileges or storage. It touches no real device.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func main() {
	nodes := flag.Int("nodes", 3, "number of simulated nodes")
	port := flag.Int("port", 13366, "port of the first node; the others use consecutive ports")
	size := flag.Int64("pool-gib", 100, "size of each node's pool")
	state := flag.String("state", "", "directory for the satellites' state")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	g, gctx := errgroup.WithContext(ctx)
	network := simhost.NewNetwork()
	fabric := simhost.NewFabric(network)
	for i := range *nodes {
		name := fmt.Sprintf("demo-%d", i+1)
		m := machine(name, *size<<30, network, fabric)
		g.Go(func() error {
			return satserver.Run(gctx, satserver.Config{
				Listen:    fmt.Sprintf("127.0.0.1:%d", *port+i),
				Node:      name,
				Host:      m.Process(),
				StateDir:  filepath.Join(*state, name),
				ClaimTime: 10 * time.Minute,
				Workers:   2,
				Log:       log,
				Version:   "simulated",
			})
		})
	}
	if err := g.Wait(); err != nil && ctx.Err() == nil {
		fmt.Fprintln(os.Stderr, "simnodes:", err)
		os.Exit(1)
	}
}

// machine returns a simulated host with a data pool, a small pool for caches and metadata, an empty disk, and
// support for all layers.
func machine(name string, poolBytes int64, network *simhost.Network, fabric *simhost.Fabric) *simhost.Machine {
	m := simhost.NewMachine(name)
	simhost.NewDRBD(m, network)
	simhost.NewLVM(m)
	simhost.NewLUKS(m)
	simhost.NewCaches(m)
	simhost.NewNVMe(m, fabric)
	simhost.NewBcache(m)
	simhost.NewThrottles(m)
	m.AddDisk("/dev/vdb", "serial-"+name, poolBytes)
	for dir, bytes := range map[string]int64{"/pool": poolBytes, "/fast": poolBytes / 10} {
		m.MakeDir(dir)
		m.MountFS(dir, simhost.FileSystem{Type: "xfs", CapacityBytes: bytes, Reflink: true})
	}
	return m
}
