package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const (
	// dataPool is the name of the main storage pool and of its volume group.
	dataPool = "data"
	thinPool = "thin"
	// thinMetadataBytes is the space that a simulated thin pool needs in addition to its size.
	thinMetadataBytes = 32 << 20
)

// externalFileDirs returns the directories to which the documentation deploys files.
func externalFileDirs() []string { return []string{"/etc/drbd-reactor.d", "/etc/systemd/system"} }

// node is a simulated host with its satellite.
type node struct {
	name, listen, stateDir string
	log                    *slog.Logger
	machine                *simhost.Machine
	drbd                   *simhost.DRBD
	lvm                    *simhost.LVM
	poolIsFull, diskIsSlow atomic.Bool
	load                   *loadGenerator
	// stop stops the satellite. It is nil while the host has no power.
	stop func()
}

// newNode returns a host with the thin pools data/thin and fast/thin, an unused disk, and support for all layers.
func newNode(name string, net *simhost.Network, f *simhost.Fabric, s *simhost.ServiceTracker) (*node, error) {
	m := simhost.NewMachine(name)
	m.DisableRecording()
	n := &node{name: name, machine: m, drbd: simhost.NewDRBD(m, net), lvm: simhost.NewLVM(m)}
	simhost.NewLUKS(m)
	simhost.NewCaches(m)
	n.lvm.AddThinDump()
	simhost.NewNVMe(m, f)
	simhost.NewBcache(m)
	simhost.NewThrottles(m)
	simhost.NewServices(m, s)
	// The controller chooses the algorithm for DRBD's online verification from this list.
	m.MakeDir("/proc")
	if err := m.AddForeignFileWithData("/proc/crypto", []byte("name: sha256-generic\ntype: shash\n")); err != nil {
		return nil, err
	}
	for _, dir := range externalFileDirs() {
		m.MakeDir(dir)
	}
	m.AddDisk("/dev/vdb", name+"-b", 100<<30+thinMetadataBytes)
	m.AddDisk("/dev/vdc", name+"-c", 100<<30)
	m.AddDisk("/dev/vdd", name+"-d", 10<<30+thinMetadataBytes)
	for group, disk := range map[string]string{dataPool: "/dev/vdb", "fast": "/dev/vdd"} {
		if err := n.lvm.AddVG(group, disk); err != nil {
			return nil, err
		}
		if err := n.lvm.AddThinPool(group, thinPool); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// powerOn boots the host, and returns when its satellite is listening.
func (n *node) powerOn() error {
	if n.stop != nil {
		return nil
	}
	n.machine.Restart()
	// The satellite keeps some state in real files, and some on its host.
	n.machine.MakeDir(n.stateDir)
	n.drbd.SetTLSDirectory(n.stateDir)
	process := n.machine.Process()
	ctx, cancel := context.WithCancel(context.Background())
	ready, done := make(chan struct{}), make(chan error, 1)
	go func() {
		done <- satserver.Run(ctx, satserver.Config{
			Listen:      n.listen,
			Node:        n.name,
			Host:        host{process, n},
			Disks:       process,
			StateDir:    n.stateDir,
			ClaimTime:   time.Hour,
			ExtFileDirs: externalFileDirs(),
			ProbeTLS:    n.probeTLS,
			Workers:     2,
			Log:         n.log,
			Level:       new(slog.LevelVar),
			Version:     "simulated",
			OnReady:     func(string) { close(ready) },
		})
	}()
	select {
	case <-ready:
		n.stop = func() {
			cancel()
			if err := <-done; err != nil {
				n.log.Debug("the satellite has stopped", "err", err)
			}
		}
		return nil
	case err := <-done:
		cancel()
		return errors.Join(fmt.Errorf("the satellite of %s did not start", n.name), err)
	}
}

func (n *node) probeTLS() (d tlshd.Daemons, err error) {
	var isRunning bool
	if isRunning, d.IsOursRunning = n.drbd.ProbeTLSDaemon(); isRunning {
		d.Listening = 1
	}
	return d, nil
}

// powerOff cuts the host's power.
func (n *node) powerOff() {
	if n.stop != nil {
		n.stop()
		n.stop = nil
		n.machine.PowerLoss(0)
	}
}

func (n *node) setPoolFull(full bool) {
	n.lvm.SetThinPoolFull(dataPool, thinPool, full)
	n.poolIsFull.Store(full)
}

// host adds the status of thin pools, which satellites poll to notice a full pool early, to a simulated host.
type host struct {
	*simhost.Process
	node *node
}

// Run runs one command.
func (h host) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if slices.Equal(c.Argv, []string{"drbdsetup", "status", "--json", "--statistics"}) {
		return hostio.Result{Stdout: h.replicationStatus()}, nil
	}
	if !slices.Equal(c.Argv, []string{"dmsetup", "status", "--noflush", "--target", "thin-pool"}) {
		return h.Process.Run(ctx, c)
	}
	mode := "rw"
	if h.node.poolIsFull.Load() {
		mode = "out_of_data_space"
	}
	return hostio.Result{Stdout: []byte("data-thin-tpool: thin-pool " + mode + "\n")}, nil
}
