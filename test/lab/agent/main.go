//go:build linux

// Command agent runs inside a lab VM and executes requests from the host. As PID 1 in the initramfs, it loads
// the modules for the root file system and executes the init script there. That script starts the agent
// again, which then serves the requests of package wire over HTTP.
//
// The agent is a stateless static binary. Never use it outside a disposable VM: it runs arbitrary commands as
// root, without authentication.
package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/wire"
)

func main() {
	if os.Getpid() == 1 {
		// The kernel panics when PID 1 exits, so print the reason to the console first.
		err := boot()
		fmt.Fprintln(os.Stderr, "lab agent: boot:", err)
		os.Exit(1)
	}
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, "lab agent:", err)
		os.Exit(1)
	}
}

func serve() error {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+wire.PathExec, handleExec)
	mux.HandleFunc("POST "+wire.PathDaemon, handleDaemon)
	mux.HandleFunc("PUT "+wire.PathFile, handlePut)
	mux.HandleFunc("GET "+wire.PathFile, handleGet)
	mux.HandleFunc("POST "+wire.PathClock, handleClock)
	mux.HandleFunc("GET "+wire.PathShell, handleShell)
	server := &http.Server{
		Addr:              fmt.Sprintf(":%d", wire.Port),
		Handler:           mux,
		ReadHeaderTimeout: time.Minute,
	}
	err := server.ListenAndServe()
	return errors.Join(err, server.Shutdown(context.Background()))
}
