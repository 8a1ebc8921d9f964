package promoter

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/allowlist"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/fsmount"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ganesha"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ipaddr"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/lio"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/nvmet"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/portblock"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// serviceTimeout is how long a service may make no progress while it starts or stops. It is long because a
// database can be blocked on its disk.
const serviceTimeout = 5 * time.Minute

// ocfRoot is the directory of the OCF resource agents.
const ocfRoot = "/usr/lib/ocf"

// AgentPath returns the path of a resource agent's executable.
func AgentPath(a *reactor.Agent) string { return ocfRoot + "/resource.d/" + a.Vendor + "/" + a.Type }

// action is an operation on an entry. An entry is one item of a start or stop list: a systemd unit, a
// resource agent or a script.
type action string

const (
	start   action = "start"
	stop    action = "stop"
	monitor action = "monitor"
)

// entryCommand builds the command line for an entry. Parameters are passed to agents in the environment, where
// other users cannot see them.
func entryCommand(e reactor.Entry, resource string, op action) hostio.Cmd {
	switch {
	case e.Agent != nil:
		a := e.Agent
		env := []string{"OCF_ROOT=" + ocfRoot, "OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=0",
			"OCF_RESOURCE_PROVIDER=" + a.Vendor, "OCF_RESOURCE_TYPE=" + a.Type,
			"OCF_RESOURCE_INSTANCE=" + a.Instance + "_" + resource}
		for _, p := range a.Params {
			env = append(env, "OCF_RESKEY_"+p.Name+"="+p.Value)
		}
		return hostio.Cmd{Argv: []string{AgentPath(a), string(op)}, Env: env, Timeout: serviceTimeout}
	case e.Unit != "" && op == monitor:
		return hostio.Command("systemctl", "is-active", "--quiet", "--", e.Unit)
	case e.Unit != "":
		return hostio.Cmd{Argv: []string{"systemctl", string(op), "--", e.Unit}, Timeout: serviceTimeout}
	}
	return hostio.Cmd{Argv: []string{"sh", "-c", e.Script}, Timeout: serviceTimeout}
}

// runAction starts or stops an entry. Secrets are removed from the error.
func runAction(ctx context.Context, h hostio.Host, e reactor.Entry, resource string, op action) error {
	if err := dispatchAction(ctx, h, e, resource, op); err != nil {
		return fmt.Errorf("%s %s: %s", op, e.Name(resource), maskSecrets(e, err.Error()))
	}
	return nil
}

// builtinAgent is a built-in implementation of a resource agent.
type builtinAgent struct {
	handles     func(context.Context, hostio.Host, *reactor.Agent) (bool, error)
	start, stop func(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error
	isRunning   func(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) (bool, error)
	// canFallBack is true if the external agent should be tried when the built-in stop fails.
	canFallBack bool
}

func builtinAgents() []builtinAgent {
	return []builtinAgent{
		{lio.Handles, lio.Start, lio.Stop, lio.IsRunning, false},
		{nvmet.Handles, nvmet.Start, nvmet.Stop, nvmet.IsRunning, false},
		{portblock.Handles, portblock.Start, portblock.Stop, portblock.IsRunning, false},
		{allowlist.Handles, allowlist.Start, allowlist.Stop, allowlist.IsRunning, false},
		{fsmount.Handles, fsmount.Start, fsmount.Stop, fsmount.IsRunning, true},
		{ganesha.Handles, ganesha.Start, ganesha.Stop, ganesha.IsRunning, false},
		{ipaddr.Handles, ipaddr.Start, ipaddr.Stop, ipaddr.IsRunning, false},
	}
}

// findBuiltin returns the built-in implementation that handles an agent, or nil if the external agent must be
// run.
func findBuiltin(ctx context.Context, h hostio.Host, a *reactor.Agent) (*builtinAgent, error) {
	for _, b := range builtinAgents() {
		if handles, err := b.handles(ctx, h, a); handles || err != nil {
			return &b, err
		}
	}
	return nil, nil
}

func dispatchAction(ctx context.Context, h hostio.Host, e reactor.Entry, resource string, op action) error {
	b, err := findBuiltin(ctx, h, e.Agent)
	switch {
	case err != nil:
		return err
	case b != nil && op == start:
		return b.start(ctx, h, e.Agent, resource)
	case b != nil:
		if err = b.stop(ctx, h, e.Agent, resource); err == nil || !b.canFallBack {
			return err
		}
	}
	if op == start && e.Agent != nil {
		if err := prepareKernel(ctx, h, e.Agent); err != nil {
			return err
		}
	}
	_, err = hostio.RunChecked(ctx, h, entryCommand(e, resource, op))
	if err == nil && op == stop && isNFSServer(e) {
		return stopNFSThreads(ctx, h)
	}
	return err
}

// prepareKernel sets up the kernel state that an agent expects or does not configure itself.
func prepareKernel(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	switch {
	case strings.HasPrefix(a.Type, "nvmet-"):
		_, err := h.Run(ctx, hostio.Command("modprobe", "nvmet"))
		return ignoreNotInstalled(err)
	case a.Type == "nfsserver":
		return shortenGracePeriod(ctx, h)
	}
	return nil
}

// maskSecrets replaces the values of an agent's password parameters in a text.
func maskSecrets(e reactor.Entry, text string) string {
	if e.Agent == nil {
		return text
	}
	for _, p := range e.Agent.Params {
		if p.Value != "" && strings.Contains(strings.ToLower(p.Name), "passw") {
			text = strings.ReplaceAll(text, p.Value, "***")
		}
	}
	return text
}

// IsRunning reports whether an entry is running. A script cannot be monitored and counts as running.
func IsRunning(ctx context.Context, h hostio.Host, e reactor.Entry, resource string) (bool, error) {
	if e.Script != "" {
		return true, nil
	}
	b, err := findBuiltin(ctx, h, e.Agent)
	if err == nil && b != nil {
		var running bool
		if running, err = b.isRunning(ctx, h, e.Agent, resource); err == nil {
			return running, nil
		}
	}
	if err != nil {
		return false, fmt.Errorf("cannot monitor %s: %w", e.Name(resource), err)
	}
	r, err := h.Run(ctx, entryCommand(e, resource, monitor))
	if err != nil {
		return false, fmt.Errorf("cannot monitor %s: %w", e.Name(resource), err)
	}
	return r.ExitCode == 0, nil
}

func lines(text []byte) iter.Seq[string] { return strings.SplitSeq(string(text), "\n") }
