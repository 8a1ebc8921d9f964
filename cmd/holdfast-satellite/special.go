package main

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"

	"github.com/holdfast-storage/holdfast/internal/daemon"
	"github.com/holdfast-storage/holdfast/internal/obs"
	"github.com/holdfast-storage/holdfast/internal/serve/satellite"
	"github.com/holdfast-storage/holdfast/internal/spdk"
	"github.com/holdfast-storage/holdfast/internal/version"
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
		log := obs.New(os.Stderr, obs.Resolve("auto", os.Getenv("JOURNAL_STREAM"), os.Stderr), new(slog.LevelVar))
		err = satellite.RunSpecial(ctx, l, node, version.Get().Number, log.With("node", node))
	}
	if err != nil {
		return daemon.Fail(st.Err, 1, program, err)
	}
	return daemon.ExitOK
}

// spdkVolumes works on the volumes of an SPDK target; the storage provider for them calls it.
func spdkVolumes(st daemon.Streams, args []string) int {
	if err := spdk.Command(context.Background(), args, st.In, st.Out); err != nil {
		return daemon.Fail(st.Err, 1, program, err)
	}
	return daemon.ExitOK
}
