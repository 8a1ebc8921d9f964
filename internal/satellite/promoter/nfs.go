package promoter

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// nfsdFolder is where the kernel's NFS server is configured.
const nfsdFolder = "/proc/fs/nfsd/"

// reclaimSeconds is how long a server that has just been started lets clients have back what they
// had open and locked, before it opens anything else.
const reclaimSeconds = "10"

// hurry shortens that time, for which all clients stand still after a move: the kernel's own
// default is 90 seconds. Settings of nfs.conf win, as they are read later. A server that runs keeps
// its time.
func hurry(ctx context.Context, h hostio.Host) error {
	if _, err := h.Run(ctx, hostio.Command("modprobe", "nfsd")); err != nil {
		return unlessMissing(err)
	}
	threads, err := h.ReadFile(ctx, nfsdFolder+"threads")
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := h.Run(ctx, hostio.Command("mount", "-t", "nfsd", "nfsd", strings.TrimSuffix(nfsdFolder, "/"))); err != nil {
			return unlessMissing(err)
		}
		threads, err = h.ReadFile(ctx, nfsdFolder+"threads")
	}
	if err != nil || strings.TrimSpace(string(threads)) != "0" {
		return unlessMissing(err)
	}
	for _, file := range []string{"nfsv4leasetime", "nfsv4gracetime"} {
		if _, err := hostio.Must(ctx, h, hostio.Cmd{Argv: []string{"dd", "status=none", "of=" + nfsdFolder + file}, Stdin: []byte(reclaimSeconds + "\n")}); err != nil {
			return err
		}
	}
	return nil
}

// endThreads ends the kernel's NFS server, whose clients' open files keep the exports from being
// unmounted. Init scripts signal its threads, which newer kernels ignore.
func endThreads(ctx context.Context, h hostio.Host) error {
	threads, err := h.ReadFile(ctx, nfsdFolder+"threads")
	if err != nil || strings.TrimSpace(string(threads)) == "0" {
		return unlessMissing(err)
	}
	_, err = hostio.Must(ctx, h, hostio.Command("rpc.nfsd", "0"))
	return err
}

// nfsStateDir is the directory over which the agent nfsserver mounts the server's replicated state.
const nfsStateDir = "/var/lib/nfs"

// detachNFSState unmounts the NFS server's state after its volume has been made to fail. exportfs
// cannot remove an export without writing there, so the agents could never stop. The unmount is lazy
// because the server's daemons have files open.
func detachNFSState(ctx context.Context, h hostio.Host) error {
	table, err := h.ReadFile(ctx, "/proc/mounts")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for line := range lines(table) {
		if f := strings.Fields(line); len(f) > 1 && f[1] == nfsStateDir && strings.HasPrefix(f[0], "/dev/drbd") {
			_, err = hostio.Must(ctx, h, hostio.Command("umount", "--lazy", nfsStateDir))
			break
		}
	}
	return err
}

// unlessMissing leaves it to an agent to say what the host lacks.
func unlessMissing(err error) error {
	if hostio.NotInstalled(err) {
		return nil
	}
	return err
}
