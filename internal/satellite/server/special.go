package server

import (
	"bytes"
	"context"
	"io/fs"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/satellite/ctrllink"
	layers "github.com/holdfast-storage/holdfast/internal/satellite/layer/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/ebs/ec2"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/spdk/spdkrpc"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// RunSpecial runs the satellite of a special node, which represents a remote SPDK target or EBS, until the
// context is canceled. It stores no state. The link has no authentication, so the listener must not be
// reachable by anything but the controller.
func RunSpecial(ctx context.Context, l net.Listener, node, version string, log *slog.Logger) error {
	cfg := Config{
		Node:          node,
		Version:       version,
		Log:           log,
		Level:         new(slog.LevelVar),
		Host:          serviceHost{},
		isSpecialNode: true,
	}
	ag := agent.New(agent.Config{
		Host:      cfg.Host,
		Providers: all.Providers(),
		Layers:    layers.Layers(),
		Log:       log,
		Workers:   4,
		Node:      node,
		Version:   version,
	})
	srv, limited := httplimit.NewServer(l, ctrllink.Handler(NewService(cfg, ag, nil)), 2*time.Minute, log)
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { ag.Run(ctx) })
	context.AfterFunc(ctx, func() { _ = srv.Close() })
	return serve(srv, limited)
}

// serviceCommandTimeout limits a command for a storage service.
const serviceCommandTimeout = 10 * time.Minute

// serviceHost is a hostio.Host that supports only the commands for storage services, so that no link request
// can reach the binaries or files of the controller's host.
type serviceHost struct{}

func (serviceHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, serviceCommandTimeout)
	defer cancel()
	var out bytes.Buffer
	var err error
	switch strings.Join(c.Argv[:min(2, len(c.Argv))], " ") {
	case "holdfast-satellite " + spdkrpc.Name:
		err = spdkrpc.RunCommand(ctx, c.Argv[2:], bytes.NewReader(c.Stdin), &out)
	case "holdfast-satellite " + ec2.Name:
		err = ec2.RunCommand(ctx, ec2.Machine{
			Host:         ec2.TargetHost,
			PollInterval: time.Second,
		}, c.Argv[2:], bytes.NewReader(c.Stdin), &out)
	default:
		return hostio.Result{}, fs.ErrNotExist
	}
	if err != nil {
		return hostio.Result{ExitCode: 1, Stderr: []byte(err.Error())}, ctx.Err()
	}
	return hostio.Result{Stdout: out.Bytes()}, nil
}

func (serviceHost) ReadFile(context.Context, string) ([]byte, error) { return nil, fs.ErrNotExist }
func (serviceHost) WriteFile(context.Context, hostio.File) error     { return fs.ErrPermission }
func (serviceHost) Remove(context.Context, string) error             { return nil }
func (serviceHost) Glob(context.Context, string) ([]string, error)   { return nil, nil }
