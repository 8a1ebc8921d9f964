package main

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"

	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/spdk/spdkrpc"
	"github.com/holdfast-storage/holdfast/internal/satellite/server"
)

// specialCommand is how the controller starts the satellite of a special node.
const specialCommand = "special-satellite"

// special serves the socket that it gets as file 3, until the controller closes the standard input.
func special(st daemon.Streams, node string) int {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, st.In) // an error ends it too
		stop()
	}()
	l, err := net.FileListener(os.NewFile(3, "link"))
	if err == nil {
		log := logging.New(os.Stderr, logging.Resolve("auto", os.Getenv("JOURNAL_STREAM"), os.Stderr), new(slog.LevelVar))
		err = server.RunSpecial(ctx, l, node, version.Get().Number, log.With("node", node))
	}
	if err != nil {
		return daemon.Fail(st.Err, 1, program, err)
	}
	return daemon.ExitOK
}

// spdkVolumes works on the volumes of an SPDK target; the storage provider for them calls it.
func spdkVolumes(st daemon.Streams, args []string) int {
	if err := spdkrpc.Command(context.Background(), args, st.In, st.Out); err != nil {
		return daemon.Fail(st.Err, 1, program, err)
	}
	return daemon.ExitOK
}
