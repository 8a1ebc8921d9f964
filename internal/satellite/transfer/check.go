package transfer

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// fsckCommand returns the command that checks a file system, and the highest exit code that means that it is
// intact.
func fsckCommand(kind, path string) (argv []string, maxOKCode int) {
	switch kind {
	case "ext2", "ext3", "ext4":
		// Use -p rather than -n: with -n, the journal is not replayed, and a snapshot of a mounted volume
		// appears corrupt. Pass -j /dev/null, because e2fsck otherwise searches the node's devices for an
		// external journal and writes to it.
		return []string{"e2fsck", "-f", "-p", "-j", "/dev/null", path}, 3
	case "xfs":
		return []string{"xfs_repair", "-n", path}, 0
	case "btrfs":
		return []string{"btrfs", "check", "--readonly", path}, 0
	}
	return nil, 0
}

// dirtyLogMessage is the xfs_repair message for a log that only a mount can replay. The result of the check
// is then meaningless.
const dirtyLogMessage = "valuable metadata changes in a log"

// checkFileSystem checks the scratch volume of a restore test and may modify it. It returns the file system
// type, or "" if no file system could be checked.
func (t *transfer) checkFileSystem(ctx context.Context, volume int, path string) (string, error) {
	// Without --usages, DRBD's metadata at the end of the volume hides the file system. A file system with an
	// external journal cannot be checked on its own. For it, blkid prints a second line, so fsckCommand does
	// not recognize the output and the check is skipped.
	r, err := t.m.cfg.Host.Run(ctx, hostio.Command("blkid", "--probe", "--usages", "filesystem", "--output", "value",
		"--match-tag", "TYPE", "--match-tag", "EXT_JOURNAL", path))
	if err != nil {
		return "", fmt.Errorf("cannot probe for a file system on volume %d: %w", volume, err)
	}
	kind := strings.TrimSpace(string(r.Stdout))
	argv, maxOKCode := fsckCommand(kind, path)
	if argv == nil {
		return "", nil
	}
	r, err = t.m.cfg.Host.Run(ctx, hostio.Command(argv...))
	output := strings.TrimSpace(string(r.Stdout) + string(r.Stderr))
	switch {
	case err != nil, strings.Contains(output, dirtyLogMessage):
		t.m.cfg.Log.Warn("skipped the file system check of a backup", "res", t.job.Resource, "type", kind, "err", err)
		return "", ctx.Err()
	case r.ExitCode > maxOKCode:
		return "", apierror.New(v1.FailUnknownError, "The file system of volume %d is corrupt in the backup.", volume).
			Because("%s exited with %d: %.500s", argv[0], r.ExitCode, output).
			Fix("Check the original volume and create a new backup.").
			Ref(link.RefDamagedFileSystem, strconv.Itoa(volume))
	}
	return kind, nil
}
