package vm

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/wire"
)

// ErrPowerOff is returned by calls to a VM that is, or gets, powered off.
var ErrPowerOff = errors.New("the VM is powered off")

// bootTimeout is how long a VM may take to boot. Emulation on a busy host can need half a minute.
const bootTimeout = 3 * time.Minute

// Node is one VM.
type Node struct {
	lab   *Lab
	index int
	http  *http.Client

	mu    sync.Mutex
	disks disks
	// memoryMiB is 0 unless Extend has set it.
	memoryMiB int
	proc      *qemu
	power     context.Context
	cut       context.CancelCauseFunc
}

func newNode(l *Lab, index int) *Node {
	n := &Node{lab: l, index: index}
	n.http = &http.Client{Transport: &http.Transport{
		DialContext: l.Dial,
		// An idle connection would survive a power cut and then lose the next request.
		MaxIdleConnsPerHost: -1,
	}}
	return n
}

// Name returns the VM's host name: n1, n2 and so on.
func (n *Node) Name() string { return fmt.Sprintf("n%d", n.index) }

// Addr returns the VM's address in a data network.
func (n *Node) Addr(nw Network) string { return nw.Addr(n.index) }

// ManagementAddr returns the VM's address on the network that partitions do not affect; see Lab.Dial.
func (n *Node) ManagementAddr() string { return netManagement.Addr(n.index) }

// Dial connects from the host to an address of a VM.
func (l *Lab) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return l.ns.dial(ctx, network, address)
}

// ThrottleDisk limits data disk 1 or 2 to a number of I/O operations per second; 0 removes the limit.
func (n *Node) ThrottleDisk(ctx context.Context, disk, iops int) error {
	return n.monitor(ctx, "block_set_io_throttle", map[string]any{"device": fmt.Sprint("data", disk),
		"iops": iops, "iops_rd": 0, "iops_wr": 0, "bps": 0, "bps_rd": 0, "bps_wr": 0})
}

// GrowDisk enlarges data disk 1 or 2, which remains sparse, and waits until the VM sees the new size.
func (n *Node) GrowDisk(ctx context.Context, disk int, sizeBytes int64) error {
	err := n.monitor(ctx, "block_resize", map[string]any{"device": fmt.Sprint("data", disk), "size": sizeBytes})
	if err != nil {
		return err
	}
	_, err = n.Shell(ctx, fmt.Sprintf("until [[ $(blockdev --getsize64 %s) == %d ]]; do sleep 0.1; done",
		n.Disk(disk), sizeBytes))
	return err
}

// monitor sends a QMP command to the VM's QEMU process.
func (n *Node) monitor(ctx context.Context, command string, arguments map[string]any) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proc == nil {
		return fmt.Errorf("%s: %w", n.Name(), ErrPowerOff)
	}
	return n.proc.qmp.call(ctx, command, arguments, nil)
}

// Disk is the stable path of a data disk, 1 or 2.
func (n *Node) Disk(i int) string {
	return fmt.Sprintf("/dev/disk/by-id/virtio-%s-data%d", n.Name(), i)
}

// ConsoleLog returns the path of the file on the host that receives the VM's console output.
func (n *Node) ConsoleLog() string { return filepath.Join(n.lab.runDir(), n.Name()+"-console.log") }

func (n *Node) pidFile() string { return filepath.Join(n.lab.runDir(), n.Name()+".pid") }

// ConsoleTail returns the last lines of the console output.
func (n *Node) ConsoleTail(lines int) string {
	data, err := os.ReadFile(n.ConsoleLog())
	if err != nil {
		return err.Error()
	}
	return tail(string(data), lines)
}

// PowerOff stops the VM instantly, like a power failure. Data that it has written to its disks is kept. It
// does nothing if the VM is already off.
func (n *Node) PowerOff() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proc == nil {
		return
	}
	n.cut(fmt.Errorf("%s: %w", n.Name(), ErrPowerOff))
	n.proc.kill()
	n.proc = nil
}

// PowerOn boots the VM from its disks and waits for its agent.
func (n *Node) PowerOn(ctx context.Context) error {
	start := time.Now()
	if err := n.startQEMU(ctx); err != nil {
		return err
	}
	if err := n.awaitAgent(ctx); err != nil {
		return err
	}
	if err := n.setClock(ctx); err != nil {
		return err
	}
	n.lab.timings.add("boot to agent", time.Since(start))
	return nil
}

// restore starts the VM from a saved state.
func (n *Node) restore(ctx context.Context, state string) error {
	if err := n.startQEMU(ctx, "-incoming", "exec:cat '"+state+"'"); err != nil {
		return err
	}
	if err := n.proc.qmp.resume(ctx); err != nil {
		return fmt.Errorf("%s: restore: %w", n.Name(), err)
	}
	if err := n.awaitAgent(ctx); err != nil {
		return err
	}
	return n.setClock(ctx)
}

func (n *Node) startQEMU(ctx context.Context, more ...string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proc != nil {
		return fmt.Errorf("%s is already powered on", n.Name())
	}
	proc, err := n.lab.start(append(n.arguments(n.disks), more...), n.pidFile())
	if err != nil {
		return fmt.Errorf("%s: %w", n.Name(), err)
	}
	n.proc = proc
	n.power, n.cut = context.WithCancelCause(context.Background())
	go func(cut context.CancelCauseFunc) {
		<-proc.ended
		cut(fmt.Errorf("%s: QEMU has exited: %s", n.Name(), tail(proc.stderr.String(), 5)))
	}(n.cut)
	if err := proc.handshake(ctx); err != nil {
		return fmt.Errorf("%s: %w", n.Name(), err)
	}
	return nil
}

// whileOn returns a context that is also canceled when the VM is powered off.
func (n *Node) whileOn(ctx context.Context) (context.Context, func()) {
	n.mu.Lock()
	power := n.power
	n.mu.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	if power == nil {
		cancel(fmt.Errorf("%s: %w", n.Name(), ErrPowerOff))
		return ctx, func() {}
	}
	detach := context.AfterFunc(power, func() { cancel(context.Cause(power)) })
	return ctx, func() { detach(); cancel(nil) }
}

func (n *Node) awaitAgent(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, bootTimeout, fmt.Errorf("no response within %s", bootTimeout))
	defer cancel()
	ctx, stop := n.whileOn(ctx)
	defer stop()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		attempt, end := context.WithTimeout(ctx, time.Second)
		conn, err := n.lab.ns.dial(attempt, "tcp", agentAddress(n.index))
		end()
		if err == nil {
			return conn.Close()
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: wait for the agent: %w; the console ends with:\n%s",
				n.Name(), context.Cause(ctx), n.ConsoleTail(20))
		case <-tick.C:
		}
	}
}

func (n *Node) setClock(ctx context.Context) error {
	seed := make([]byte, 64)
	if _, err := rand.Read(seed); err != nil {
		return fmt.Errorf("generate random seed: %w", err)
	}
	if err := n.call(ctx, wire.PathClock, wire.Clock{UnixNano: time.Now().UnixNano(), Entropy: seed}, nil); err != nil {
		return fmt.Errorf("%s: set clock: %w", n.Name(), err)
	}
	return nil
}
