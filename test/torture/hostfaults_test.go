package torture

import (
	"context"
	"net"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"
)

type heal = func(context.Context) error

func (h *host) faults(nodes []string) []Fault {
	onNode := func(name string, effect Effect, inject func(context.Context, *hostNode) (heal, error)) Fault {
		return Fault{name, effect, nodes, func(ctx context.Context, node string) (heal, error) {
			return inject(ctx, h.nodes[node])
		}}
	}
	faults := []Fault{
		{Name: "kill controller", Inject: func(context.Context, string) (heal, error) { return h.controller.kill() }},
		{
			Name:   "freeze controller",
			Inject: func(context.Context, string) (heal, error) { return freeze(h.controller.signal) },
		},
		onNode("kill satellite", SatelliteOffline, func(_ context.Context, n *hostNode) (heal, error) {
			return n.satellite.kill()
		}),
		onNode("freeze satellite", SatelliteOffline, func(_ context.Context, n *hostNode) (heal, error) {
			return freeze(n.satellite.signal)
		}),
		onNode("partition", SatelliteOffline, func(_ context.Context, n *hostNode) (heal, error) {
			return n.link.partition(), nil
		}),
		onNode("full pool", PoolFull, func(ctx context.Context, n *hostNode) (heal, error) {
			return withFile(ctx, n.dir+"/mnt/filler", fillFileSystem)
		}),
		onNode("slow disk", NoAlert, func(ctx context.Context, n *hostNode) (heal, error) {
			return withFile(ctx, n.dir+"/slow", "touch $1")
		}),
	}
	if h.database != nil {
		faults = append(faults, Fault{Name: "stalled database",
			Inject: func(context.Context, string) (heal, error) { return freeze(h.database.Signal) }})
	}
	return faults
}

// hidePool makes a pool look like the empty mount point of a disk that is gone.
func (h *host) hidePool(ctx context.Context, node string) (heal, error) {
	dir := h.nodes[node].pool()
	return func(ctx context.Context) error { return errorOf(shell(ctx, "umount --lazy $1", nil, dir)) },
		errorOf(shell(ctx, "mount -t tmpfs gone $1", nil, dir))
}

// fillFileSystem extends a file in ever smaller steps until its file system has no space left.
const fillFileSystem = `touch $1
for step in 64M 4M 256K 4K; do
	while fallocate --offset $(stat -c %s $1) --length $step $1 2>/dev/null; do :; done
done`

// slowTools wraps the tools that write to a pool, for the satellite. A copy always takes a while, as
// that of a volume of realistic size does; while the file "slow" exists, every tool takes up to 2 s.
const slowTools = `mkdir $1/tools
for tool in cp mv sync truncate losetup; do
	cat >$1/tools/$tool <<END
#!/bin/bash
if [ -e $1/slow ]; then sleep \$((RANDOM % 2)).\$((RANDOM % 10)); elif [ $tool = cp ]; then sleep 0.\$((RANDOM % 6)); fi
exec $(command -v $tool) "\$@"
END
	chmod +x $1/tools/$tool
done`

// withFile runs a script that creates a file; the fault ends with the file's removal.
func withFile(ctx context.Context, path, script string) (heal, error) {
	return func(context.Context) error { return os.Remove(path) }, errorOf(shell(ctx, script, nil, path))
}

func freeze(signal func(os.Signal) error) (heal, error) {
	return func(context.Context) error { return signal(syscall.SIGCONT) }, signal(syscall.SIGSTOP)
}

// daemon is a process that is restarted when it exits, as systemd would do.
type daemon struct {
	mu      sync.Mutex
	process *os.Process
	// down is set while the daemon must not be restarted.
	down bool
}

func startDaemon(t *testing.T, logPath string, env []string, argv ...string) *daemon {
	log, err := os.Create(logPath)
	if err != nil {
		t.Fatal(err)
	}
	d := &daemon{}
	ctx, stop := context.WithCancel(context.Background())
	var supervisor sync.WaitGroup
	supervisor.Go(func() {
		for ; ctx.Err() == nil; _ = sleep(ctx, 100*time.Millisecond) {
			cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
			cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), log, log
			cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
			if d.start(cmd) {
				_ = cmd.Wait() // the log says why it has ended
			}
		}
	})
	t.Cleanup(func() { stop(); supervisor.Wait(); log.Close() })
	return d
}

func (d *daemon) start(cmd *exec.Cmd) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.down || cmd.Start() != nil {
		return false
	}
	d.process = cmd.Process
	return true
}

func (d *daemon) signal(s os.Signal) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.process.Signal(s)
}

func (d *daemon) setDown(down bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.down = down
}

func (d *daemon) kill() (heal, error) {
	d.setDown(true)
	return func(context.Context) error { d.setDown(false); return nil }, d.signal(syscall.SIGKILL)
}

// link forwards the controller's connections to a satellite. During a partition it delivers nothing
// and reports no error, and afterwards it delivers what was sent in the meantime, as TCP does.
type link struct {
	mu sync.Mutex
	// open is closed while there is no partition.
	open chan struct{}
}

func startLink(t *testing.T, from, to string) *link {
	listener, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	l := &link{open: make(chan struct{})}
	close(l.open)
	go func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			go l.forward(in, out)
			go l.forward(out, in)
		}
	}()
	return l
}

func (l *link) forward(from, to net.Conn) {
	defer to.Close()
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		l.mu.Lock()
		open := l.open
		l.mu.Unlock()
		<-open
		if _, failed := to.Write(buffer[:n]); err != nil || failed != nil {
			return
		}
	}
}

func (l *link) partition() heal {
	l.mu.Lock()
	defer l.mu.Unlock()
	open := make(chan struct{})
	l.open = open
	return func(context.Context) error { close(open); return nil }
}
