package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/satellite/identity"
)

// fenceFile persists the current controller's fence, so that a deposed controller is still rejected after a
// restart. If path is empty, nothing is stored.
type fenceFile struct {
	path string
	log  *slog.Logger
}

// read returns the fence of the previous run, or the zero fence if it cannot be read.
func (f fenceFile) read() wire.Fence {
	var out wire.Fence
	if f.path == "" {
		return out
	}
	data, err := os.ReadFile(f.path)
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			f.log.Warn("cannot read the fence file; the next controller that connects will be admitted", "path",
				f.path, "err", err)
		}
		return wire.Fence{}
	}
	return out
}

// write stores a fence and syncs it to disk before it returns.
func (f fenceFile) write(fence wire.Fence) error {
	if f.path == "" {
		return nil
	}
	data, err := json.Marshal(fence)
	if err != nil {
		return fmt.Errorf("cannot encode the fence: %w", err)
	}
	return atomicfile.Write(f.path, data)
}

// stampPath returns the path of the stamp file, given another file in the state directory.
func stampPath(sibling string) string {
	return filepath.Join(filepath.Dir(sibling), identity.StampFile)
}

// readStamp returns the stamp that stateCache saved in the previous run, or "" if there is none.
func (f fenceFile) readStamp() string {
	if f.path == "" {
		return ""
	}
	data, err := os.ReadFile(stampPath(f.path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.log.Warn("cannot read the stamp; this node cannot detect a stale controller until its next change",
			"err", err)
	}
	return string(data)
}
