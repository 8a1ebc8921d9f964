package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/redact"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	// DefaultHookDir holds the snapshot hooks that the node's owner has installed. The API cannot choose a command.
	DefaultHookDir = "/etc/holdfast/snapshot-hooks"
	// hookNotApplicable is the exit code of a hook that has nothing to do for a resource.
	hookNotApplicable = 3
	// hookGrace is added to the time limits that enclose a hook, so that its own timeout takes effect first.
	hookGrace = 5 * time.Second

	stillPausedMessage = "An application may still be paused on this node."
)

// snapshotHooks is the state of the hooks of a snapshot group.
type snapshotHooks struct {
	// paths holds the hooks by resource. It does not change after the prepare phase.
	paths map[string]string

	// mu is held while hooks run.
	mu sync.Mutex
	// post holds the commands that are still due, by resource.
	post         map[string]hostio.Cmd
	stopWatchdog func()
	// deadline is when the watchdog runs the post hooks.
	deadline time.Time
	ended    bool
}

// findHooks selects RESOURCE.hook, or else the default hook, for each resource that is in use.
func (sn *snapshotter) findHooks(ctx context.Context, g *snapshotGroup) error {
	// A hook would come too late for the full copies, which the prepare phase has already made.
	if sn.agent.cfg.HookDir == "" || len(g.openDevices) == 0 || len(g.copySources) > 0 {
		return nil
	}
	files, err := sn.agent.cfg.Host.Glob(ctx, path.Join(sn.agent.cfg.HookDir, "*"))
	g.hooks.paths = map[string]string{}
	for resource := range g.openDevices {
		for _, file := range files {
			isDefault := path.Base(file) == "default" && g.hooks.paths[resource] == ""
			if isDefault || strings.EqualFold(path.Base(file), resource+".hook") {
				g.hooks.paths[resource] = file
			}
		}
	}
	if err != nil || len(g.hooks.paths) == 0 {
		return err
	}
	return sn.checkHookOwner(ctx, slices.Collect(maps.Values(g.hooks.paths))...)
}

// checkHookOwner fails if a user other than root can change one of the hooks, which run as root.
func (sn *snapshotter) checkHookOwner(ctx context.Context, hooks ...string) error {
	argv := slices.Concat([]string{"find", "-L", sn.agent.cfg.HookDir}, hooks,
		[]string{"-maxdepth", "0", "!", "-uid", "0", "-o", "-perm", "/022"})
	result, err := hostio.RunChecked(ctx, sn.agent.cfg.Host, hostio.Command(argv...))
	if unsafe := strings.Fields(string(result.Stdout)); len(unsafe) > 0 {
		return fmt.Errorf("%s must belong to root, and be writable only by root", unsafe[0])
	}
	return err
}

// hookCommand returns a command that is safe without the satellite: the timeout still applies, and the lock keeps the
// watchdog's post hook from overtaking the pre hook.
func (sn *snapshotter) hookCommand(g *snapshotGroup, resource, action string, timeout time.Duration) hostio.Cmd {
	return hostio.Cmd{Timeout: 2 * (timeout + hookGrace), Argv: []string{
		"flock", "--close", path.Join(sn.agent.cfg.StateDir, "hook-"+resource+".lock"),
		"timeout", "--kill-after=2", fmt.Sprint(timeout.Seconds()),
		"env", "HOLDFAST_RESOURCE=" + resource, "HOLDFAST_DEVICES=" + strings.Join(g.openDevices[resource], " "),
		g.hooks.paths[resource], action}}
}

// runPreHooks runs the hooks phase. From then on, the post hooks run whatever happens.
func (sn *snapshotter) runPreHooks(ctx context.Context, c link.SnapshotRequest) (out link.SnapshotResponse, err error) {
	sn.agent.mu.Lock()
	g, ok := sn.groups[c.Group]
	sn.agent.mu.Unlock()
	if !ok {
		return out, unknownGroupError()
	}
	h := &g.hooks
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ended || h.post != nil {
		return out, groupExpiredError()
	}
	timeout := time.Duration(c.HookTimeoutMS) * time.Millisecond
	pre, post := map[string]hostio.Cmd{}, map[string]hostio.Cmd{}
	for resource, hook := range h.paths {
		pre[resource] = sn.hookCommand(g, resource, "pre", timeout)
		post[resource] = sn.hookCommand(g, resource, "post", timeout)
		r := release{Resource: resource, Hook: hook, Argv: post[resource].Argv, Timeout: post[resource].Timeout}
		if err := sn.storeRelease(ctx, g, r); err != nil {
			return out, err
		}
	}
	limit := timeout + hookGrace + 2*time.Duration(c.LimitMS)*time.Millisecond
	h.deadline = time.Now().Add(limit)
	if sn.agent.cfg.StartWatchdog != nil {
		if h.stopWatchdog, err = sn.agent.cfg.StartWatchdog(limit, slices.Collect(maps.Values(post))); err != nil {
			return out, fmt.Errorf("cannot start the watchdog that runs the post hooks: %w", err)
		}
	}
	h.post = post
	out.Quiesced, err = sn.runHooks(ctx, pre)
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	sn.expectHeartbeats(g, c)
	return out, err
}

// runPostHooks runs the post hooks that are due, with one retry. It fails if the watchdog may have run them before the
// snapshot was taken.
func (sn *snapshotter) runPostHooks(ctx context.Context, h *snapshotHooks) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	post, isLate := h.post, time.Now().After(h.deadline)
	h.post, h.ended = nil, true
	if len(post) == 0 {
		return nil
	}
	if h.stopWatchdog != nil {
		defer h.stopWatchdog()
	}
	done, err := sn.runHooks(ctx, post)
	if err != nil {
		maps.DeleteFunc(post, func(resource string, _ hostio.Cmd) bool { return slices.Contains(done, resource) })
		_, err = sn.runHooks(ctx, post)
	}
	if err != nil {
		return apierror.New(v1.FailUnknownError, stillPausedMessage).Because("%v", err).
			Fix("Check the application, and fix the hook.")
	}
	if isLate {
		return groupExpiredError()
	}
	return nil
}

// runHooks runs hooks concurrently and to their end, and returns the resources to which they applied.
func (sn *snapshotter) runHooks(ctx context.Context, commands map[string]hostio.Cmd) (applied []string, errs error) {
	const timedOut, killed = 124, 137 // see timeout(1)
	var mu sync.Mutex
	var wg sync.WaitGroup
	for resource, cmd := range commands {
		wg.Go(func() {
			result, err := sn.agent.cfg.Host.Run(context.WithoutCancel(ctx), cmd)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil, result.ExitCode == hookNotApplicable: // an error is recorded below
			case result.ExitCode == 0:
				applied = append(applied, resource)
			case result.ExitCode == timedOut, result.ExitCode == killed:
				err = errors.New("it did not finish within " + prop.KeyHookTimeout)
			default:
				err = fmt.Errorf("exit code %d: %.300s", result.ExitCode, redact.Text(bytes.TrimSpace(result.Stderr)))
			}
			if err != nil {
				hook := strings.Join(cmd.Argv[len(cmd.Argv)-2:], " ")
				errs = errors.Join(errs, fmt.Errorf("hook '%s' failed for resource '%s': %w", hook, resource, err))
			}
		})
	}
	wg.Wait()
	return applied, errs
}
