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

// specialSatellite is the process that drives the storage service of a special node. It is the
// satellite's program, so that the controller has no code that changes storage.
type specialSatellite struct {
	link.Peer
	process *exec.Cmd
	folder  string
}

// Start starts the satellite of a special node, on a socket in a private folder.
func Start(node string) (link.Peer, error) {
	folder, err := os.MkdirTemp("", "holdfast-")
	if err != nil {
		return nil, fmt.Errorf("make a folder for the special satellite: %w", err)
	}
	socket := filepath.Join(folder, "link")
	process, err := spawnSpecial(node, socket)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the special satellite (the controller's host needs the package holdfast-satellite): %w", err), os.RemoveAll(folder))
	}
	return &specialSatellite{satlink.LocalPeer(socket), process, folder}, nil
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
	// The satellite ends with its input, and so also with a controller that is killed.
	if _, err := process.StdinPipe(); err != nil {
		return nil, err
	}
	return process, process.Start()
}

// Close ends the satellite; its successor completes the step that it was at.
func (s *specialSatellite) Close() {
	s.Peer.Close()
	_ = s.process.Process.Kill()
	_ = s.process.Wait()
	_ = os.RemoveAll(s.folder)
}
