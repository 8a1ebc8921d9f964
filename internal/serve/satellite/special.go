package satellite

import (
	"bytes"
	"context"
	"io/fs"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/agent"
	"github.com/holdfast-storage/holdfast/internal/ebs"
	layers "github.com/holdfast-storage/holdfast/internal/layer/all"
	"github.com/holdfast-storage/holdfast/internal/link/sat"
	"github.com/holdfast-storage/holdfast/internal/provider/all"
	"github.com/holdfast-storage/holdfast/internal/run"
	"github.com/holdfast-storage/holdfast/internal/serve/front"
	"github.com/holdfast-storage/holdfast/internal/spdk"
)

// RunSpecial runs the satellite of a node that stands for a remote SPDK target or for EBS, until the
// context ends. It keeps no state. The link is not guarded: only the controller may reach the listener.
func RunSpecial(ctx context.Context, l net.Listener, node, version string, log *slog.Logger) error {
	cfg := Config{Node: node, Version: version, Log: log, Level: new(slog.LevelVar), Host: services{}, special: true}
	ag := agent.New(agent.Config{Host: cfg.Host, Providers: all.Providers(), Layers: layers.Layers(), Log: log, Workers: 4, Rescan: rescan, Node: node, Version: version})
	srv := front.Server(sat.Handler(NewService(cfg, ag, nil)), 2*time.Minute, log)
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { ag.Run(ctx) })
	context.AfterFunc(ctx, func() { _ = srv.Close() })
	return serve(srv, l)
}

// serviceLimit bounds a command about a storage service.
const serviceLimit = 10 * time.Minute

// services is a machine with nothing but the commands for storage services, so that no call of the
// link reaches the programs or files of the controller's host.
type services struct{}

func (services) Run(ctx context.Context, c run.Cmd) (run.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, serviceLimit)
	defer cancel()
	var out bytes.Buffer
	var err error
	switch strings.Join(c.Argv[:min(2, len(c.Argv))], " ") {
	case "holdfast-satellite " + spdk.Name:
		err = spdk.Command(ctx, c.Argv[2:], bytes.NewReader(c.Stdin), &out)
	case "holdfast-satellite " + ebs.Name:
		err = ebs.Command(ctx, ebs.Machine{Host: ebs.TargetHost, Pause: time.Second}, c.Argv[2:], bytes.NewReader(c.Stdin), &out)
	default:
		return run.Result{}, fs.ErrNotExist
	}
	if err != nil {
		return run.Result{ExitCode: 1, Stderr: []byte(err.Error())}, ctx.Err()
	}
	return run.Result{Stdout: out.Bytes()}, nil
}

func (services) ReadFile(context.Context, string) ([]byte, error) { return nil, fs.ErrNotExist }
func (services) WriteFile(context.Context, run.File) error        { return fs.ErrPermission }
func (services) Remove(context.Context, string) error             { return nil }
func (services) Glob(context.Context, string) ([]string, error)   { return nil, nil }
