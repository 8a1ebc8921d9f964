// Command bednodes simulates the satellites and DRBD for the Kubernetes testbed on a kernel without DRBD.
// Node nN of k8s/testbed/bed.sh gets a simulated host whose satellite listens on port 1336N. The simulated
// host is powered on while the node is, and holds a DRBD device open while the node has mounted the loop
// device that represents it.
//
// The command exits with an error if a node mounts a volume that DRBD would have refused to promote.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// pingTime is the longest time that DRBD needs, with default settings, to detect a dead peer.
const pingTime = 10500 * time.Millisecond

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: bednodes BED DEVICE...")
		os.Exit(2)
	}
	g, ctx := errgroup.WithContext(context.Background())
	network := simhost.NewNetwork()
	for i := 1; i <= 9; i++ {
		m := simhost.NewMachine(fmt.Sprint("n", i))
		m.DisableRecording()
		simhost.NewDRBD(m, network)
		simhost.NewLVM(m)
		m.AddDisk("/dev/nvme1n1", "small", 10<<30)
		m.AddDisk("/dev/nvme2n1", "large", 100<<30)
		n := node{machine: m, dir: filepath.Join(os.Args[1], m.Name()), port: 13360 + i, devices: os.Args[2:]}
		g.Go(func() error { return n.follow(ctx) })
	}
	fmt.Fprintln(os.Stderr, "bednodes:", g.Wait())
	os.Exit(1)
}

type node struct {
	machine *simhost.Machine
	dir     string
	port    int
	devices []string
}

func (n node) follow(ctx context.Context) error {
	for pause(ctx, time.Second) {
		if _, on := n.mounts(); !on {
			continue
		}
		if err := n.run(ctx); err != nil {
			return fmt.Errorf("node %s: %w", n.machine.Name(), err)
		}
		pause(ctx, pingTime)
		n.machine.PowerLoss(0)
	}
	return nil
}

// run runs the satellite until the node is powered off.
func (n node) run(ctx context.Context) error {
	n.machine.Restart()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return satserver.Run(ctx, satserver.Config{
			Listen:    fmt.Sprint(":", n.port),
			Node:      n.machine.Name(),
			Host:      n.machine.Process(),
			StateDir:  filepath.Join(n.dir, "satellite"),
			ClaimTime: time.Hour,
			Workers:   2,
			Log:       slog.New(slog.NewTextHandler(os.Stderr, nil)).With("node", n.machine.Name()),
			Version:   "simulated",
		})
	})
	g.Go(func() error {
		defer stop()
		return n.mirrorMounts(ctx)
	})
	return g.Wait()
}

func (n node) mirrorMounts(ctx context.Context) error {
	held := map[string]bool{}
	for pause(ctx, 100*time.Millisecond) {
		mounts, on := n.mounts()
		if !on {
			return nil
		}
		for _, device := range n.devices {
			loop, err := os.Readlink(device)
			mounted := strings.Contains(mounts, loop+" ")
			switch {
			case err != nil, mounted == held[device]:
			case mounted:
				err = n.machine.HoldOpen(device)
			default:
				err = n.machine.Release(device)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", device, err)
			}
			held[device] = mounted
		}
	}
	return nil
}

// mounts reads the mount table of the node's init process, which only exists while the node is powered on.
func (n node) mounts() (table string, on bool) {
	pid, err := os.ReadFile(filepath.Join(n.dir, "init"))
	if err != nil || len(pid) == 0 {
		return "", false
	}
	data, err := os.ReadFile(filepath.Join("/proc", strings.TrimSpace(string(pid)), "mounts"))
	return string(data), err == nil
}

func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
