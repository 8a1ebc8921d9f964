package agent

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// checker is the command that checks a file system, and its highest exit code without damage.
func checker(kind, path string) (argv []string, healthy int) {
	switch kind {
	case "ext2", "ext3", "ext4":
		// With -n the journal is not replayed, and a snapshot of a mounted volume looks damaged.
		// Without -j an external journal is looked for among the node's devices, and written to.
		return []string{"e2fsck", "-f", "-p", "-j", "/dev/null", path}, 3
	case "xfs":
		return []string{"xfs_repair", "-n", path}, 0
	case "btrfs":
		return []string{"btrfs", "check", "--readonly", path}, 0
	}
	return nil, 0
}

// dirtyLog is what xfs_repair says of a log that only a mount can replay; its verdict means nothing then.
const dirtyLog = "valuable metadata changes in a log"

// checkFileSystem checks the scratch volume of a drill, which it may change, and answers the type of
// its file system; empty where no file system could be checked.
func (w *shipWork) checkFileSystem(ctx context.Context, volume int, path string) (string, error) {
	// Without --usages, DRBD's metadata at the end of the volume hides the file system.
	// An external journal adds a line, so that such a file system, which cannot be checked alone, has no checker.
	r, err := w.a.cfg.Host.Run(ctx, hostio.Command("blkid", "--probe", "--usages", "filesystem", "--output", "value", "--match-tag", "TYPE", "--match-tag", "EXT_JOURNAL", path))
	if err != nil {
		return "", fmt.Errorf("look for a file system on volume %d: %w", volume, err)
	}
	kind := strings.TrimSpace(string(r.Stdout))
	argv, healthy := checker(kind, path)
	if argv == nil {
		return "", nil
	}
	r, err = w.a.cfg.Host.Run(ctx, hostio.Command(argv...))
	said := strings.TrimSpace(string(r.Stdout) + string(r.Stderr))
	switch {
	case err != nil, strings.Contains(said, dirtyLog):
		w.a.cfg.Log.Warn("the file system of a backup was not checked", "res", w.job.Resource, "type", kind, "err", err)
		return "", ctx.Err()
	case r.ExitCode > healthy:
		return "", apierror.New(v1.FailUnknownError, "The file system of volume %d is damaged in the backup.", volume).
			Because("%s exited with %d: %.500s", argv[0], r.ExitCode, said).
			Fix("Check the volume itself, and make a new backup.").Ref(link.RefDamagedFileSystem, strconv.Itoa(volume))
	}
	return kind, nil
}
