package promoter

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// nfsdDir is the control directory of the kernel's NFS server.
const nfsdDir = "/proc/fs/nfsd/"

// reclaimSeconds is the NFS grace period, during which a newly started server only lets clients reclaim their
// open files and locks.
const reclaimSeconds = "10"

// shortenGracePeriod shortens the NFS grace period, which blocks all clients after a failover. The kernel's
// default is 90 seconds. Settings in nfs.conf take precedence, because they are applied later. A running
// server is not changed.
func shortenGracePeriod(ctx context.Context, h hostio.Host) error {
	if _, err := h.Run(ctx, hostio.Command("modprobe", "nfsd")); err != nil {
		return ignoreNotInstalled(err)
	}
	threads, err := h.ReadFile(ctx, nfsdDir+"threads")
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := h.Run(ctx,
			hostio.Command("mount", "-t", "nfsd", "nfsd", strings.TrimSuffix(nfsdDir, "/"))); err != nil {
			return ignoreNotInstalled(err)
		}
		threads, err = h.ReadFile(ctx, nfsdDir+"threads")
	}
	if err != nil || strings.TrimSpace(string(threads)) != "0" {
		return ignoreNotInstalled(err)
	}
	for _, file := range []string{"nfsv4leasetime", "nfsv4gracetime"} {
		if _, err := hostio.RunChecked(ctx, h, hostio.Cmd{
			Argv:  []string{"dd", "status=none", "of=" + nfsdDir + file},
			Stdin: []byte(reclaimSeconds + "\n"),
		}); err != nil {
			return err
		}
	}
	return nil
}

// stopNFSThreads stops the kernel's NFS server, because its clients' open files prevent the exports from
// being unmounted. Init scripts signal its threads, which newer kernels ignore.
func stopNFSThreads(ctx context.Context, h hostio.Host) error {
	threads, err := h.ReadFile(ctx, nfsdDir+"threads")
	if err != nil || strings.TrimSpace(string(threads)) == "0" {
		return ignoreNotInstalled(err)
	}
	_, err = hostio.RunChecked(ctx, h, hostio.Command("rpc.nfsd", "0"))
	return err
}

// nfsStateDir is the directory on which the nfsserver agent mounts the server's replicated state.
const nfsStateDir = "/var/lib/nfs"

// detachNFSState unmounts the NFS server's state after I/O to its volume has been failed. exportfs cannot
// remove an export without writing there, so the agents could otherwise never stop. The unmount is lazy
// because the server's daemons have files open.
func detachNFSState(ctx context.Context, h hostio.Host) error {
	table, err := h.ReadFile(ctx, "/proc/mounts")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for line := range lines(table) {
		if f := strings.Fields(line); len(f) > 1 && f[1] == nfsStateDir && strings.HasPrefix(f[0], "/dev/drbd") {
			_, err = hostio.RunChecked(ctx, h, hostio.Command("umount", "--lazy", nfsStateDir))
			break
		}
	}
	return err
}

// ignoreNotInstalled ignores the error for a missing tool, so that the agent reports what is missing.
func ignoreNotInstalled(err error) error {
	if hostio.IsNotInstalled(err) {
		return nil
	}
	return err
}
