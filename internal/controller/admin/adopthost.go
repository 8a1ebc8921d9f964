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
	own, _ := net.InterfaceAddrs() // without them this host is reached like every other node
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(net.ParseIP(address))
	})
}

// findProgram looks for one of Holdfast's programs beside this program, then in the path.
func findProgram(name string) (string, error) {
	if own, err := os.Executable(); err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(own), name)); err == nil {
			return path, nil
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("%w; run this command from Holdfast's unpacked archive, which has all programs", err)
	}
	return path, nil
}

func readProgram(name string) ([]byte, error) {
	path, err := findProgram(name)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// agree uses the command line client, which knows this host's settings and root's token.
func agree(ctx context.Context, unseen bool) error {
	client, err := findProgram("holdfast")
	if err != nil {
		return err
	}
	argv := []string{client, "--no-color", "controller", "compare", "--confirm"}
	if unseen {
		argv = append(argv, "--ignore-unreachable")
	}
	return linstordb.Run(ctx, argv...)
}

// exclusively works in a folder that only root can read, while no other process does.
func exclusively(dir string, work func() error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make the folder for the checkpoint, which root can: %w", err)
	}
	f, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("open the folder of the checkpoint: %w", err)
	}
	defer f.Close() // it was only read
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("another 'holdfast adopt' runs on this host; wait for its end: %w", err)
	}
	return work()
}
