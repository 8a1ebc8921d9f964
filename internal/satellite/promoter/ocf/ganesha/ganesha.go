// Package ganesha runs one NFS-Ganesha process for each NFS target, so that a node can serve several targets
// that fail over independently. It replaces the ganesha-nfs resource agent, for NFSv4, on hosts that do not
// have that agent.
//
// Invariant: a process is signaled only while its command line names the target's configuration file.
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

// Names of the resource agent and the server's binary.
const (
	Agent  = "ganesha-nfs"
	Binary = "ganesha.nfsd"
)

// Settings for waiting until a server has started or exited.
const (
	pollInterval = 50 * time.Millisecond
	waitTimeout  = time.Minute
)

// Handles reports whether this package replaces the agent on this host.
func Handles(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != Agent {
		return false, nil
	}
	found, err := h.Glob(ctx, "/usr/lib/ocf/resource.d/heartbeat/"+Agent)
	return len(found) == 0, err
}

func runtimeFile(resource, suffix string) string { return "/run/holdfast-nfs." + resource + suffix }

// Start starts the server and waits until it listens.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	if running, err := IsRunning(ctx, h, a, resource); running || err != nil {
		return err
	}
	text, err := renderConfig(a)
	if err != nil {
		return err
	}
	conf, log := runtimeFile(resource, ".conf"), "/var/log/holdfast-nfs."+resource+".log"
	if err := h.WriteFile(ctx, hostio.File{Path: conf, Data: []byte(text)}); err != nil {
		return fmt.Errorf("cannot write %s: %w", conf, err)
	}
	if err := makeDirSync(ctx, h, a.Param("recovery_dir")); err != nil {
		return err
	}
	argv := []string{Binary, "-f", conf, "-p", runtimeFile(resource, ".pid"), "-L", log}
	if systemd, _ := h.Glob(ctx, "/run/systemd/system"); len(systemd) > 0 {
		// Run the server in its own unit. Otherwise the sandbox of the satellite's unit would restrict what
		// clients can do.
		argv = slices.Concat([]string{"systemd-run", "--quiet", "--collect", "--property=LimitNOFILE=1048576"}, argv,
			[]string{"-F"})
	}
	if _, err := hostio.RunChecked(ctx, h, hostio.Command(argv...)); err != nil {
		return err
	}
	err = await(ctx, func() (bool, error) {
		if pid, err := serverPID(ctx, h, resource); pid == "" {
			return false, err
		}
		r, err := hostio.RunChecked(ctx, h, hostio.Command("ss", "-Hltn", "src", "["+a.Param("nfs_ip")+"]:2049"))
		return len(r.Stdout) > 0, err
	})
	if err != nil {
		return fmt.Errorf("NFS-Ganesha is not listening; see %s, and stop any other NFS server on the node: %w",
			log, err)
	}
	if err := checkExports(ctx, h, a, resource); err != nil {
		return fmt.Errorf("%w; see %s", err, log)
	}
	return nil
}

// makeDirSync creates the recovery directory and makes its updates synchronous. The server records its
// clients there as directories and never syncs them. Without synchronous updates, these records could be
// stale after a power failure. The next server would then wait the entire grace period for former clients, or
// deny current clients their locks.
func makeDirSync(ctx context.Context, h hostio.Host, dir string) error {
	if _, err := hostio.RunChecked(ctx, h, hostio.Command("mkdir", "-p", "--", dir)); err != nil {
		return err
	}
	// A file system that does not support the attribute can still be served.
	if _, err := h.Run(ctx, hostio.Command("chattr", "-R", "+D", "--", dir)); err != nil &&
		!hostio.IsNotInstalled(err) {
		return err
	}
	return nil
}

// checkExports verifies that the server has the root of each export open. The server starts even if it cannot
// serve an export, and clients would then get stale file handles.
func checkExports(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	pid, err := serverPID(ctx, h, resource)
	if err != nil {
		return err
	}
	r, err := h.Run(ctx, hostio.Command("ls", "-l", "/proc/"+pid+"/fd"))
	if err != nil {
		return err
	}
	for dir := range strings.SplitSeq(a.Param("export_path"), ";") {
		if !strings.Contains(string(r.Stdout), dir+"\n") {
			return fmt.Errorf("NFS-Ganesha does not export %s; it requires the package nfs-ganesha-vfs and /etc/mtab",
				dir)
		}
	}
	return nil
}

// Stop kills the server. Clients treat every failover as a server crash, after which they resend uncommitted
// writes and reclaim their locks. An orderly shutdown would only make them wait longer.
func Stop(ctx context.Context, h hostio.Host, _ *reactor.Agent, resource string) error {
	pid, err := serverPID(ctx, h, resource)
	if pid == "" {
		return err
	}
	if _, err := h.Run(ctx, hostio.Command("kill", "-KILL", pid)); err != nil {
		return err
	}
	// The file systems are busy until the last thread has closed its files.
	err = await(ctx, func() (bool, error) {
		open, err := h.Glob(ctx, "/proc/"+pid+"/task/*/fd/0")
		return len(open) == 0, err
	})
	return errors.Join(err, h.Remove(ctx, runtimeFile(resource, ".pid")))
}

// IsRunning reports whether the target's server is running.
func IsRunning(ctx context.Context, h hostio.Host, _ *reactor.Agent, resource string) (bool, error) {
	pid, err := serverPID(ctx, h, resource)
	return pid != "", err
}

// serverPID returns the process ID of a target's server, or "" if it is not running.
func serverPID(ctx context.Context, h hostio.Host, resource string) (string, error) {
	data, err := h.ReadFile(ctx, runtimeFile(resource, ".pid"))
	pid, _, _ := strings.Cut(string(data), "\n")
	if err == nil {
		data, err = h.ReadFile(ctx, "/proc/"+pid+"/cmdline")
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("cannot find the NFS server process: %w", err)
	}
	if !strings.Contains(string(data), runtimeFile(resource, ".conf")) {
		return "", nil
	}
	return pid, nil
}

func await(ctx context.Context, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
}
