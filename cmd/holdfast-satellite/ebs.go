package main

import (
	"context"
	"os/signal"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/ebs/ec2"
)

// runEBSHelper manages this host's EBS volumes. The EBS storage provider runs it as a subprocess.
func runEBSHelper(st daemon.Streams, args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	m, err := ec2.LocalMachine()
	if err == nil {
		err = ec2.RunCommand(ctx, m, args, st.In, st.Out)
	}
	return helperExitCode(st, err)
}
