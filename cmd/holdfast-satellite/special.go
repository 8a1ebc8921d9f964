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

// specialCommand is the subcommand with which the controller starts the satellite of a special node.
const specialCommand = "special-satellite"

// runSpecial serves on the socket inherited as file descriptor 3 until the controller closes standard input.
func runSpecial(st daemon.Streams, node string) int {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, st.In) // a read error also stops the satellite
		stop()
	}()
	l, err := net.FileListener(os.NewFile(3, "link"))
	if err == nil {
		log := logging.New(os.Stderr, logging.Resolve("auto", os.Getenv("JOURNAL_STREAM"), os.Stderr),
			new(slog.LevelVar))
		err = server.RunSpecial(ctx, l, node, version.Get().Number, log.With("node", node))
	}
	return helperExitCode(st, err)
}

// runSPDKHelper manages the volumes of an SPDK target. The SPDK storage provider runs it as a subprocess.
func runSPDKHelper(st daemon.Streams, args []string) int {
	if err := spdkrpc.RunCommand(context.Background(), args, st.In, st.Out); err != nil {
		return daemon.Fail(st.Err, 1, binaryName, err)
	}
	return daemon.ExitOK
}
