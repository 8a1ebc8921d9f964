package promoter

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/fsmount"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ganesha"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ipaddr"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/lio"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/nvmet"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/portblock"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// patience is how long a service may stand still while it starts or stops: a database
// waits for its disk without any work of its own.
const patience = 5 * time.Minute

// ocfRoot is where resource agents are.
const ocfRoot = "/usr/lib/ocf"

// AgentPath is the program of an agent.
func AgentPath(a *reactor.Agent) string { return ocfRoot + "/resource.d/" + a.Vendor + "/" + a.Type }

// verb is what an entry is asked to do.
type verb string

const (
	start   verb = "start"
	stop    verb = "stop"
	monitor verb = "monitor"
)

// command makes the command line for an entry. Values of the configuration are passed to
// agents in their environment, where no other user sees them.
func command(e reactor.Entry, resource string, do verb) hostio.Cmd {
	switch {
	case e.Agent != nil:
		a := e.Agent
		env := []string{"OCF_ROOT=" + ocfRoot, "OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=0",
			"OCF_RESOURCE_PROVIDER=" + a.Vendor, "OCF_RESOURCE_TYPE=" + a.Type, "OCF_RESOURCE_INSTANCE=" + a.Instance + "_" + resource}
		for _, p := range a.Params {
			env = append(env, "OCF_RESKEY_"+p.Name+"="+p.Value)
		}
		return hostio.Cmd{Argv: []string{AgentPath(a), string(do)}, Env: env, Patience: patience}
	case e.Unit != "" && do == monitor:
		return hostio.Command("systemctl", "is-active", "--quiet", "--", e.Unit)
	case e.Unit != "":
		return hostio.Cmd{Argv: []string{"systemctl", string(do), "--", e.Unit}, Patience: patience}
	}
	return hostio.Cmd{Argv: []string{"sh", "-c", e.Script}, Patience: patience}
}

// ask starts or stops an entry.
func ask(ctx context.Context, h hostio.Host, e reactor.Entry, resource string, do verb) error {
	if err := act(ctx, h, e, resource, do); err != nil {
		return fmt.Errorf("%s %s: %s", do, e.Name(resource), masked(e, err.Error()))
	}
	return nil
}

// builtin is an agent whose work the satellite does itself.
type builtin struct {
	does        func(context.Context, hostio.Host, *reactor.Agent) (bool, error)
	start, stop func(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error
	runs        func(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) (bool, error)
	// harder tells that the agent can stop what cannot be stopped here.
	harder bool
}

func builtins() []builtin {
	return []builtin{
		{lio.Does, lio.Start, lio.Stop, lio.Runs, false},
		{nvmet.Does, nvmet.Start, nvmet.Stop, nvmet.Runs, false},
		{portblock.Does, portblock.Start, portblock.Stop, portblock.Runs, false},
		{fsmount.Does, fsmount.Start, fsmount.Stop, fsmount.Runs, true},
		{ganesha.Does, ganesha.Start, ganesha.Stop, ganesha.Runs, false},
		{ipaddr.Does, ipaddr.Start, ipaddr.Stop, ipaddr.Runs, false},
	}
}

// own finds who does an agent's work instead of its program; nil for nobody.
func own(ctx context.Context, h hostio.Host, a *reactor.Agent) (*builtin, error) {
	for _, b := range builtins() {
		if does, err := b.does(ctx, h, a); does || err != nil {
			return &b, err
		}
	}
	return nil, nil
}

func act(ctx context.Context, h hostio.Host, e reactor.Entry, resource string, do verb) error {
	b, err := own(ctx, h, e.Agent)
	switch {
	case err != nil:
		return err
	case b != nil && do == start:
		return b.start(ctx, h, e.Agent, resource)
	case b != nil:
		if err = b.stop(ctx, h, e.Agent, resource); err == nil || !b.harder {
			return err
		}
	}
	if do == start && e.Agent != nil {
		if err := prepare(ctx, h, e.Agent); err != nil {
			return err
		}
	}
	_, err = hostio.Must(ctx, h, command(e, resource, do))
	if err == nil && do == stop && e.Agent != nil && e.Agent.Type == "nfsserver" {
		return endThreads(ctx, h)
	}
	return err
}

// prepare does what an agent expects, or leaves out.
func prepare(ctx context.Context, h hostio.Host, a *reactor.Agent) error {
	switch {
	case strings.HasPrefix(a.Type, "nvmet-"):
		_, err := h.Run(ctx, hostio.Command("modprobe", "nvmet"))
		return unlessMissing(err)
	case a.Type == "nfsserver":
		return hurry(ctx, h)
	}
	return nil
}

// masked is a text without the values of an agent's parameters that are secrets.
func masked(e reactor.Entry, text string) string {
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

// Runs tells whether an entry runs. A script cannot be asked and counts as running.
func Runs(ctx context.Context, h hostio.Host, e reactor.Entry, resource string) (bool, error) {
	if e.Script != "" {
		return true, nil
	}
	b, err := own(ctx, h, e.Agent)
	if err == nil && b != nil {
		var on bool
		if on, err = b.runs(ctx, h, e.Agent, resource); err == nil {
			return on, nil
		}
	}
	if err != nil {
		return false, fmt.Errorf("ask whether %s runs: %w", e.Name(resource), err)
	}
	r, err := h.Run(ctx, command(e, resource, monitor))
	if err != nil {
		return false, fmt.Errorf("ask whether %s runs: %w", e.Name(resource), err)
	}
	return r.ExitCode == 0, nil
}

func lines(text []byte) iter.Seq[string] { return strings.SplitSeq(string(text), "\n") }
