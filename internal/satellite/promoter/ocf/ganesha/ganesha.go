// Package ganesha runs an NFS-Ganesha process for each NFS target, so that a node can serve several
// targets that move independently. It does the work of the resource agent ganesha-nfs on hosts that
// lack this agent, for NFS 4.
//
// Invariant: a process is signalled only while its command line names the target's configuration.
package ganesha

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// The resource agent, and the server's program.
const (
	Agent   = "ganesha-nfs"
	Program = "ganesha.nfsd"
)

// Waiting for a server to start or to end.
const (
	pollEvery = 50 * time.Millisecond
	patience  = time.Minute
)

// Does tells whether the package does the work of an agent on this host.
func Does(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != Agent {
		return false, nil
	}
	found, err := h.Glob(ctx, "/usr/lib/ocf/resource.d/heartbeat/"+Agent)
	return len(found) == 0, err
}

func runtimeFile(resource, ending string) string { return "/run/holdfast-nfs." + resource + ending }

// Start starts the server, and returns when it listens.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	if on, err := Runs(ctx, h, a, resource); on || err != nil {
		return err
	}
	text, err := configuration(a)
	if err != nil {
		return err
	}
	conf, log := runtimeFile(resource, ".conf"), "/var/log/holdfast-nfs."+resource+".log"
	if err := h.WriteFile(ctx, hostio.File{Path: conf, Data: []byte(text)}); err != nil {
		return fmt.Errorf("write %s: %w", conf, err)
	}
	if err := durable(ctx, h, a.Param("recovery_dir")); err != nil {
		return err
	}
	argv := []string{Program, "-f", conf, "-p", runtimeFile(resource, ".pid"), "-L", log}
	if systemd, _ := h.Glob(ctx, "/run/systemd/system"); len(systemd) > 0 {
		// The restrictions of the satellite's unit would apply to what clients do.
		argv = slices.Concat([]string{"systemd-run", "--quiet", "--collect", "--property=LimitNOFILE=1048576"}, argv, []string{"-F"})
	}
	if _, err := hostio.Must(ctx, h, hostio.Command(argv...)); err != nil {
		return err
	}
	err = await(ctx, func() (bool, error) {
		if id, err := process(ctx, h, resource); id == "" {
			return false, err
		}
		r, err := hostio.Must(ctx, h, hostio.Command("ss", "-Hltn", "src", "["+a.Param("nfs_ip")+"]:2049"))
		return len(r.Stdout) > 0, err
	})
	if err != nil {
		return fmt.Errorf("NFS-Ganesha does not listen; see %s, and stop other NFS servers of the node: %w", log, err)
	}
	if err := checkExports(ctx, h, a, resource); err != nil {
		return fmt.Errorf("%w; see %s", err, log)
	}
	return nil
}

// durable has the file system write changes of the recovery folder at once. The server notes its clients
// there as folders, and syncs none: after a power failure the next server would wait its whole grace
// period for former clients, or refuse present clients their locks.
func durable(ctx context.Context, h hostio.Host, dir string) error {
	if _, err := hostio.Must(ctx, h, hostio.Command("mkdir", "-p", "--", dir)); err != nil {
		return err
	}
	// A file system without this attribute serves all the same.
	if _, err := h.Run(ctx, hostio.Command("chattr", "-R", "+D", "--", dir)); err != nil && !hostio.NotInstalled(err) {
		return err
	}
	return nil
}

// checkExports looks whether the server has the root of each export open. It also starts without an
// export that it cannot serve, and clients would then get stale file handles.
func checkExports(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	id, err := process(ctx, h, resource)
	if err != nil {
		return err
	}
	r, err := h.Run(ctx, hostio.Command("ls", "-l", "/proc/"+id+"/fd"))
	if err != nil {
		return err
	}
	for folder := range strings.SplitSeq(a.Param("export_path"), ";") {
		if !strings.Contains(string(r.Stdout), folder+"\n") {
			return fmt.Errorf("NFS-Ganesha does not export %s; it needs the package nfs-ganesha-vfs and /etc/mtab", folder)
		}
	}
	return nil
}

// Stop kills the server. To clients every move is a crash of the server, after which they repeat
// uncommitted writes and reclaim their locks; an orderly shutdown would only make them wait longer.
func Stop(ctx context.Context, h hostio.Host, _ *reactor.Agent, resource string) error {
	id, err := process(ctx, h, resource)
	if id == "" {
		return err
	}
	if _, err := h.Run(ctx, hostio.Command("kill", "-KILL", id)); err != nil {
		return err
	}
	// The file systems are busy until the last thread has closed its files.
	err = await(ctx, func() (bool, error) {
		open, err := h.Glob(ctx, "/proc/"+id+"/task/*/fd/0")
		return len(open) == 0, err
	})
	return errors.Join(err, h.Remove(ctx, runtimeFile(resource, ".pid")))
}

// Runs tells whether the target's server runs.
func Runs(ctx context.Context, h hostio.Host, _ *reactor.Agent, resource string) (bool, error) {
	id, err := process(ctx, h, resource)
	return id != "", err
}

// process is the process ID of a target's server; empty for none.
func process(ctx context.Context, h hostio.Host, resource string) (string, error) {
	data, err := h.ReadFile(ctx, runtimeFile(resource, ".pid"))
	id, _, _ := strings.Cut(string(data), "\n")
	if err == nil {
		data, err = h.ReadFile(ctx, "/proc/"+id+"/cmdline")
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("look for the NFS server: %w", err)
	}
	if !strings.Contains(string(data), runtimeFile(resource, ".conf")) {
		return "", nil
	}
	return id, nil
}

func await(ctx context.Context, reached func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if ok, err := reached(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollEvery):
		}
	}
}
