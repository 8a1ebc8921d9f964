package admin

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt/linstordb"
)

func isLocal(address string) bool {
	localAddrs, _ := net.InterfaceAddrs() // on error, this host is reached like any other node
	return slices.ContainsFunc(localAddrs, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(net.ParseIP(address))
	})
}

// findBinary looks for a Holdfast binary next to the running executable, then in PATH.
func findBinary(name string) (string, error) {
	if self, err := os.Executable(); err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), name)); err == nil {
			return path, nil
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("%w; run this command from the unpacked Holdfast archive, which contains all binaries",
			err)
	}
	return path, nil
}

func readBinary(name string) ([]byte, error) {
	path, err := findBinary(name)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// confirmDatabase takes the controller out of safe mode. It uses the command line client, which knows this
// host's settings and root's token.
func confirmDatabase(ctx context.Context, ignoreUnreachable bool) error {
	client, err := findBinary("holdfast")
	if err != nil {
		return err
	}
	argv := []string{client, "--no-color", "controller", "compare", "--confirm"}
	if ignoreUnreachable {
		argv = append(argv, "--ignore-unreachable")
	}
	return linstordb.Run(ctx, argv...)
}

// withDirLock calls fn while holding an exclusive lock on dir. It creates dir, readable only by root, if
// necessary.
func withDirLock(dir string, fn func() error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("cannot create the checkpoint directory (run as root): %w", err)
	}
	f, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("cannot open the checkpoint directory: %w", err)
	}
	defer f.Close() // read-only
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("another 'holdfast adopt' is running on this host; wait for it to finish: %w", err)
	}
	return fn()
}
