package vm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// The names of the Holdfast binaries, as built by the root Makefile.
const (
	BinaryClient     = "holdfast"
	BinaryController = "holdfast-controller"
	BinarySatellite  = "holdfast-satellite"
)

const (
	binDir         = "/usr/local/bin"
	controllerPort = 3370
	satellitePort  = 3366
)

var binaries = []string{BinaryClient, BinaryController, BinarySatellite}

// daemonConfig holds the settings for starting the Holdfast daemons.
type daemonConfig struct {
	controllerArgs []string
	satelliteArgs  []string
	startTimeout   time.Duration
}

func defaultDaemons() daemonConfig { return daemonConfig{startTimeout: time.Minute} }

// ControllerArgs sets the controller's arguments for later starts.
func (l *Lab) ControllerArgs(args ...string) { l.daemons.controllerArgs = args }

// SatelliteArgs sets the satellites' arguments for later starts.
func (l *Lab) SatelliteArgs(args ...string) { l.daemons.satelliteArgs = args }

// MissingBinaries returns the Holdfast binaries that are not in dir.
func MissingBinaries(dir string) []string {
	var missing []string
	for _, name := range binaries {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			missing = append(missing, name)
		}
	}
	return missing
}

// PutBinaries copies the Holdfast binaries to all VMs.
func (l *Lab) PutBinaries(ctx context.Context, dir string) error {
	if missing := MissingBinaries(dir); len(missing) > 0 {
		return fmt.Errorf("directory %s does not contain %v; build the binaries first", dir, missing)
	}
	start := time.Now()
	err := l.Each(ctx, func(ctx context.Context, n *Node) error {
		for _, name := range binaries {
			if err := n.putHostFile(ctx, filepath.Join(dir, name), filepath.Join(binDir, name), 0o755); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	l.timings.add("put binaries", time.Since(start))
	return nil
}

// StartController starts the controller on node 1 and waits for its port.
func (l *Lab) StartController(ctx context.Context) error { return l.Node(1).StartController(ctx) }

// StartController starts a controller on the VM and waits for its port.
func (n *Node) StartController(ctx context.Context) error {
	return n.startAndAwait(ctx, BinaryController, controllerPort, n.lab.daemons.controllerArgs)
}

// StartSatellites starts the satellites on all VMs and waits for their ports.
func (l *Lab) StartSatellites(ctx context.Context) error {
	return l.Each(ctx, func(ctx context.Context, n *Node) error { return n.StartSatellite(ctx) })
}

// StartSatellite starts the satellite on the VM and waits for its port.
func (n *Node) StartSatellite(ctx context.Context) error {
	return n.startAndAwait(ctx, BinarySatellite, satellitePort, n.lab.daemons.satelliteArgs)
}

// KillDaemon kills a daemon with SIGKILL. It is not an error if the daemon is not running.
func (n *Node) KillDaemon(ctx context.Context, name string) error {
	_, err := n.Run(ctx, "pkill", "-KILL", "-f", "^"+filepath.Join(binDir, name))
	var exit *ExitError
	if errors.As(err, &exit) && exit.Code == 1 {
		return nil
	}
	return err
}

// DaemonLog returns the last lines of a daemon's output.
func (n *Node) DaemonLog(ctx context.Context, name string, lines int) string {
	data, err := n.Get(ctx, "/var/log/lab/"+name+".log")
	if err != nil {
		return err.Error()
	}
	return tail(string(data), lines)
}

func (n *Node) startAndAwait(ctx context.Context, name string, port int, args []string) error {
	argv := append([]string{filepath.Join(binDir, name)}, args...)
	pid, err := n.Daemon(ctx, name, nil, argv...)
	if err != nil {
		return err
	}
	// Poll inside the VM, which is much cheaper than a request to the agent for each attempt.
	script := fmt.Sprintf(`for i in $(seq %d); do
	[[ -d /proc/%d ]] || exit 3
	[[ -n $(ss -Hltn 'sport = :%d') ]] && exit 0
	sleep 0.2
done
exit 4`, int(n.lab.daemons.startTimeout/(200*time.Millisecond)), pid, port)
	if _, err := n.Shell(ctx, script); err != nil {
		return fmt.Errorf("%s: %s does not listen on port %d: %w; its log ends with:\n%s",
			n.Name(), name, port, err, n.DaemonLog(ctx, name, 20))
	}
	return nil
}
