// Package special starts the satellite processes of special nodes (EBS and remote SPDK targets) on the
// controller's host.
package special

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/holdfast-storage/holdfast/internal/controller/satlink"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
)

// specialSatellite is the process that drives the storage service of a special node. It runs the satellite
// binary, so that the controller contains no code that changes storage.
type specialSatellite struct {
	link.Peer
	process *exec.Cmd
	dir     string
}

// Start starts the satellite of a special node, on a socket in a private directory.
func Start(node string) (link.Peer, error) {
	dir, err := os.MkdirTemp("", "holdfast-")
	if err != nil {
		return nil, fmt.Errorf("cannot create a directory for the special satellite: %w", err)
	}
	socket := filepath.Join(dir, "link")
	process, err := spawnSpecial(node, socket)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cannot start the special satellite (the package holdfast-satellite must "+
			"be installed on the controller's host): %w", err), os.RemoveAll(dir))
	}
	return &specialSatellite{satlink.LocalPeer(socket), process, dir}, nil
}

func spawnSpecial(node, socket string) (*exec.Cmd, error) {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false)
	defer l.Close()
	file, err := l.File()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	process := exec.Command("holdfast-satellite", "special-satellite", node)
	process.ExtraFiles, process.Stderr = []*os.File{file}, os.Stderr
	// The satellite exits when its standard input closes, which also happens if the controller is killed.
	if _, err := process.StdinPipe(); err != nil {
		return nil, err
	}
	return process, process.Start()
}

// Close kills the satellite. The next satellite process completes any step that was interrupted.
func (s *specialSatellite) Close() {
	s.Peer.Close()
	_ = s.process.Process.Kill()
	_ = s.process.Wait()
	_ = os.RemoveAll(s.dir)
}
