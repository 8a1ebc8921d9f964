package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// serve runs all machines until ctx ends, and lets scripts control them by POST requests on a Unix socket:
//
//	/namespace              returns the name of the lab's network namespace
//	/packages               returns the path of a tar file with the Debian packages named in the body
//	/N/run                  runs the body as a shell script on machine N and returns its output
//	/N/extend?memory=MIB    see vm.Node.Extend; the body is the path of the disk image
//	/N/off, /N/on           cuts and restores the power
func serve(ctx context.Context, config vm.Config, socket string) (err error) {
	lab, err := vm.Open(ctx, config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lab.Close()) }()
	if err := lab.Fresh(ctx, vm.MaxNodes); err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", socket)
	if err != nil {
		return fmt.Errorf("listen for scripts: %w", err)
	}
	server := &http.Server{Handler: routes(lab), ReadHeaderTimeout: time.Minute}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve scripts: %w", err)
	}
	return nil
}

func routes(lab *vm.Lab) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /namespace", action(func(*http.Request, string) (string, error) { return lab.Namespace(), nil }))
	mux.Handle("POST /packages", action(func(r *http.Request, body string) (string, error) {
		return lab.PackageArchive(r.Context(), strings.Fields(body)...)
	}))
	for i, n := range lab.Nodes() {
		mux.Handle(fmt.Sprintf("POST /%d/{action}", i+1), action(func(r *http.Request, body string) (string, error) {
			return control(n, r, body)
		}))
	}
	return mux
}

func control(n *vm.Node, r *http.Request, body string) (string, error) {
	switch r.PathValue("action") {
	case "run":
		return n.Shell(r.Context(), body)
	case "extend":
		memoryMiB, err := strconv.Atoi(r.URL.Query().Get("memory"))
		if err != nil {
			return "", fmt.Errorf("parameter memory: %w", err)
		}
		return "", n.Extend(r.Context(), memoryMiB, body)
	case "off":
		n.PowerOff()
		return "", nil
	case "on":
		return "", n.PowerOn(r.Context())
	}
	return "", fmt.Errorf("unknown action %q; use run, extend, off or on", r.PathValue("action"))
}

// action is a handler that maps a request body to a response body.
type action func(r *http.Request, body string) (string, error)

func (a action) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	var out string
	if err == nil {
		out, err = a(r, string(body))
	}
	if err != nil {
		http.Error(w, out+err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprint(w, out)
}
