package main

import (
	"context"
	"errors"
	"os/signal"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ctl"
)

// reactorCommand is the subcommand that manages highly available services.
const reactorCommand = "reactor"

// runReactor runs a command that manages the promoter services on this node.
func runReactor(st daemon.Streams, args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	err := ctl.Run(ctx, ctl.Env{Host: oshost.New(), Sleep: sleep, Edit: oshost.Edit, Out: st.Out, Err: st.Err}, args)
	usage, isUsage := errors.AsType[*ctl.UsageError](err)
	switch {
	case err == nil:
		return daemon.ExitOK
	case isUsage:
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName, usage)
	}
	return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
}

func sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}
