package main

import (
	"context"
	"os/signal"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/ebs/ec2"
)

// cloudVolumes works on this machine's volumes at EC2; the storage provider for them calls it.
func cloudVolumes(st daemon.Streams, args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	m, err := ec2.LocalMachine()
	if err == nil {
		err = ec2.Command(ctx, m, args, st.In, st.Out)
	}
	if err != nil {
		return daemon.Fail(st.Err, 1, program, err)
	}
	return daemon.ExitOK
}
