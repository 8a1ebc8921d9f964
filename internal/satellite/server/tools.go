package server

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"regexp"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/extfile"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ctl"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/sosreport"
)

// tools does what concerns the host rather than its volumes.
type tools struct {
	*extfile.Placer
	host hostio.Host
	log  *slog.Logger
	can  *kindSupport
}

func newTools(cfg Config, can *kindSupport) tools {
	return tools{extfile.New(cfg.Host, cfg.FileFolders, cfg.StateDir), cfg.Host, cfg.Log, can}
}

// Files implements sat.Host.
func (t tools) Files(ctx context.Context, req wire.FilesRequest) (wire.FilesResponse, error) {
	return t.Place(ctx, req)
}

// Collect implements sat.Host.
func (t tools) Collect(ctx context.Context, req wire.CollectRequest) (wire.CollectResponse, error) {
	out := wire.CollectResponse{Files: sosreport.Node(ctx, t.host, req.Since)}
	// What the satellite found out of its host, and of which version it is.
	data, err := json.MarshalIndent(t.can.ask(ctx), "", "  ")
	out.Files = append(out.Files, wire.CollectedFile{Name: "extTools", Data: data})
	return out, err
}

// configName is a configuration file of services as it may be named: never an option.
var configName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*$`)

// Reactor implements sat.Host.
func (t tools) Reactor(ctx context.Context, req wire.ReactorRequest) (wire.ReactorResponse, error) {
	if req.Name != "" && !configName.MatchString(req.Name) {
		return wire.ReactorResponse{}, apierror.New(v1.FailInvalidRequest, "'%s' cannot be the name of a configuration file.", req.Name).
			Because("it has other characters than letters, digits, '_', '-', '.' and '@'").Fix("Name a file in /etc/drbd-reactor.d.")
	}
	args := []string{req.Verb}
	switch {
	case req.Verb == "status":
		args = append(args, "--json")
	case req.Verb == "disable" && req.Now:
		args = append(args, "--now")
	}
	if req.Name != "" {
		args = append(args, req.Name)
	}
	if req.Verb != "evict" || req.Wait {
		return t.reactor(ctx, args), nil
	}
	go func() {
		a := t.reactor(context.WithoutCancel(ctx), args)
		t.log.Info("eviction", "file", req.Name, "exit", a.ExitCode, "stderr", a.Stderr)
	}()
	return wire.ReactorResponse{Stdout: "The eviction has begun.\n"}, nil
}

// reactor runs one command, with the exit codes that it has on the command line.
func (t tools) reactor(ctx context.Context, args []string) wire.ReactorResponse {
	var stdout, stderr bytes.Buffer
	m := ctl.Machine{Host: t.host, Sleep: sleep, Out: &stdout, Err: &stderr}
	err := ctl.Run(ctx, m, args)
	out := wire.ReactorResponse{Stdout: stdout.String(), Stderr: stderr.String()}
	if err != nil {
		out.ExitCode = 1
		out.Stderr += err.Error() + "\n"
		return out
	}
	if args[0] == "evict" {
		out.Active = ctl.Active(ctx, m, args[1:])
	}
	return out
}

func sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}
