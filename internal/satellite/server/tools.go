package server

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"regexp"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/extfile"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ctl"
	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd"
	"github.com/holdfast-storage/holdfast/internal/satellite/tokenfile"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/sosreport"
)

// hostTools handles the requests that concern the host rather than its volumes.
type hostTools struct {
	*extfile.Installer
	host         hostio.Host
	log          *slog.Logger
	capabilities *capabilityCache
	tokenFile    string
	tls          *tlshd.Installer
}

func newHostTools(cfg Config, capabilities *capabilityCache, tls *tlshd.Installer) hostTools {
	installer := extfile.New(cfg.Host, cfg.ExtFileDirs, cfg.StateDir)
	return hostTools{installer, cfg.Host, cfg.Log, capabilities, cfg.TokenFile, tls}
}

// InstallTLS implements ctrllink.Host.
func (t hostTools) InstallTLS(ctx context.Context, want wire.NodeTLS) *wire.NodeTLSReport {
	if t.tls == nil {
		return nil
	}
	return new(t.tls.Install(ctx, want))
}

// replicationKey returns Welcome.ReplicationKey. If there is an error, InstallTLS reports it.
func replicationKey(ctx context.Context, tls *tlshd.Installer) []byte {
	if tls == nil {
		return nil
	}
	key, _ := tls.PublicKey(ctx)
	return key
}

// Files implements ctrllink.Host.
func (t hostTools) Files(ctx context.Context, req wire.FilesRequest) (wire.FilesResponse, error) {
	resp, err := t.Install(ctx, req)
	if req.CheckOnly || t.tokenFile == "" {
		return resp, err
	}
	if tokenErr := tokenfile.Install(t.tokenFile, req.Token); tokenErr != nil && err == nil {
		resp.Files[t.tokenFile] = wire.FileState{Problem: tokenErr.Error()}
	}
	return resp, err
}

// Collect implements ctrllink.Host.
func (t hostTools) Collect(ctx context.Context, req wire.CollectRequest) (wire.CollectResponse, error) {
	out := wire.CollectResponse{Files: sosreport.CollectNode(ctx, t.host, req.Since)}
	// Include the host's capabilities and the satellite's version.
	data, err := json.MarshalIndent(t.capabilities.get(ctx), "", "  ")
	out.Files = append(out.Files, wire.CollectedFile{Name: "extTools", Data: data})
	return out, err
}

// configNamePattern matches valid names of promoter configuration files. A name can never be mistaken for an
// option.
var configNamePattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*$`)

// Reactor implements ctrllink.Host.
func (t hostTools) Reactor(ctx context.Context, req wire.ReactorRequest) (wire.ReactorResponse, error) {
	if req.Name != "" && !configNamePattern.MatchString(req.Name) {
		return wire.ReactorResponse{}, apierror.New(v1.FailInvalidRequest,
			"'%s' is not a valid configuration file name.", req.Name).
			Because("it contains characters other than letters, digits, '_', '-', '.' and '@'").
			Fix("Specify a file in /etc/drbd-reactor.d.")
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
		return t.runReactor(ctx, args), nil
	}
	go func() {
		resp := t.runReactor(context.WithoutCancel(ctx), args)
		t.log.Info("eviction finished", "file", req.Name, "exit", resp.ExitCode, "stderr", resp.Stderr)
	}()
	return wire.ReactorResponse{Stdout: "Eviction started.\n"}, nil
}

// runReactor runs a reactor command and returns its output and exit code.
func (t hostTools) runReactor(ctx context.Context, args []string) wire.ReactorResponse {
	var stdout, stderr bytes.Buffer
	m := ctl.Env{Host: t.host, Sleep: sleep, Out: &stdout, Err: &stderr}
	err := ctl.Run(ctx, m, args)
	out := wire.ReactorResponse{Stdout: stdout.String(), Stderr: stderr.String()}
	if err != nil {
		out.ExitCode = 1
		out.Stderr += err.Error() + "\n"
		return out
	}
	if args[0] == "evict" {
		out.ActiveNode = ctl.ActiveNode(ctx, m, args[1:])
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
