// Package extfile installs the user-defined external files that belong to a node's resources.
//
// Invariants: files are written and removed only in directories that the satellite's own settings allow. A
// file that Holdfast did not write, or that has been modified since, is neither overwritten nor removed.
package extfile

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// recordFile is the file in the state directory that records the installed files.
const recordFile = "external-files.json"

// Installer installs external files on one host. It is safe for concurrent use.
type Installer struct {
	host hostio.Host
	// allowedDirs lists the directories that files may be written to. recordPath is the path of the record
	// file.
	allowedDirs []string
	recordPath  string

	mu sync.Mutex
}

// New returns an Installer. stateDir must persist across restarts of the satellite.
func New(h hostio.Host, allowedDirs []string, stateDir string) *Installer {
	return &Installer{host: h, allowedDirs: allowedDirs, recordPath: path.Join(stateDir, recordFile)}
}

// fileRecord describes a file that the satellite has installed.
type fileRecord struct {
	AltSuffixes []string `json:"alt_suffixes,omitempty"`
	// Hashes holds the hashes of the newest version of the file, which may not have been written yet, and of the
	// version that it replaces.
	Hashes []string `json:"hashes"`
}

func (w fileRecord) matches(content []byte) bool { return slices.Contains(w.Hashes, hash(content)) }

func hash(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// isAllowed reports whether a path is in one of the allowed directories.
func (p *Installer) isAllowed(file string) bool {
	return path.IsAbs(file) && path.Clean(file) == file && slices.Contains(p.allowedDirs, path.Dir(file))
}

// Install writes the requested files and removes the files that are no longer requested. A failure for one
// file does not affect the others.
func (p *Installer) Install(ctx context.Context, req link.FilesRequest) (link.FilesResponse, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	records, err := p.loadRecords(ctx)
	if err != nil {
		return link.FilesResponse{}, err
	}
	out := link.FilesResponse{Files: map[string]link.FileState{}}
	for _, f := range req.Files {
		state, err := p.inspect(ctx, f)
		if err == nil && !req.CheckOnly && !state.ContentMatches {
			err = p.write(ctx, req, f, &state, records)
		}
		if err != nil {
			state.Problem = err.Error()
		}
		out.Files[f.Path] = state
	}
	if req.CheckOnly {
		return out, nil
	}
	return out, p.removeUnrequested(ctx, req, records, out)
}

// inspect returns the state of a file. The file may have one of its alternative suffixes, which it gets when
// it is disabled.
func (p *Installer) inspect(ctx context.Context, f link.ExternalFile) (link.FileState, error) {
	out := link.FileState{Allowed: p.isAllowed(f.Path)}
	if !out.Allowed {
		return out, fmt.Errorf("the satellite does not allow files in %s; add the directory to allowExtFiles in the "+
			"[files] section of linstor_satellite.toml and restart the satellite", path.Dir(f.Path))
	}
	actual, content, err := p.readActual(ctx, f.Path, f.AltSuffixes)
	out.ActualPath, out.ContentMatches = actual, err == nil && actual != "" && bytes.Equal(content, f.Content)
	return out, err
}

// readActual reads a file under its current name, which may have one of the suffixes. The name is empty if
// the file does not exist.
func (p *Installer) readActual(
	ctx context.Context, file string, suffixes []string,
) (actual string, content []byte, err error) {
	for _, s := range append([]string{""}, suffixes...) {
		if strings.Contains(s, "/") {
			return "", nil, fmt.Errorf("the suffix %q contains a slash", s)
		}
		data, err := p.host.ReadFile(ctx, file+s)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			return "", nil, fmt.Errorf("cannot read %s: %w", file+s, err)
		case actual != "":
			return "", nil, fmt.Errorf("both %s and %s exist; remove one of them", actual, file+s)
		}
		actual, content = file+s, data
	}
	return actual, content, nil
}

func (p *Installer) write(
	ctx context.Context, req link.FilesRequest, f link.ExternalFile, state *link.FileState,
	records map[string]fileRecord,
) error {
	hashes := []string{hash(f.Content)}
	if state.ActualPath != "" {
		content, err := p.host.ReadFile(ctx, state.ActualPath)
		if err != nil {
			return fmt.Errorf("cannot read %s: %w", state.ActualPath, err)
		}
		if !records[f.Path].matches(content) && !isFormerTarget(req, f.Path, content) {
			return fmt.Errorf("%s already exists with different content that Holdfast did not write; "+
				"move it away to install the cluster's file", state.ActualPath)
		}
		hashes = append(hashes, hash(content))
	}
	// Record both versions before writing, so that the file is still recognized after a crash or a failure.
	records[f.Path] = fileRecord{AltSuffixes: f.AltSuffixes, Hashes: hashes}
	if err := p.saveRecords(ctx, records); err != nil {
		return err
	}
	target := state.ActualPath
	if target == "" {
		target = f.Path
	}
	if err := p.host.WriteFile(ctx, hostio.File{
		Path:      target,
		Data:      f.Content,
		Exclusive: state.ActualPath == "",
	}); err != nil {
		return fmt.Errorf("cannot write %s: %w", target, err)
	}
	state.ActualPath, state.ContentMatches = target, true
	return nil
}

// isFormerTarget reports whether Holdfast wrote a file for a gateway target that has since been reverted to an external
// file. A node has no record of it if that was edited before the node learned of the revert.
func isFormerTarget(req link.FilesRequest, file string, content []byte) bool {
	return gatewayconf.IsUnmodified(string(content)) && !slices.Contains(req.TransferredPaths, file)
}

// removeUnrequested removes the files that were installed earlier and are no longer requested.
func (p *Installer) removeUnrequested(
	ctx context.Context, req link.FilesRequest, records map[string]fileRecord, out link.FilesResponse,
) error {
	changed := false
	for _, f := range req.Files {
		// An existing file with the requested content is adopted.
		if w := records[f.Path]; out.Files[f.Path].ContentMatches && !w.matches(f.Content) {
			records[f.Path], changed = fileRecord{AltSuffixes: f.AltSuffixes, Hashes: []string{hash(f.Content)}}, true
		}
	}
	for _, file := range slices.Sorted(maps.Keys(records)) {
		if slices.ContainsFunc(req.Files, func(f link.ExternalFile) bool { return f.Path == file }) {
			continue
		}
		if slices.Contains(req.TransferredPaths, file) {
			delete(records, file)
			changed = true
			continue
		}
		forget, err := p.remove(ctx, file, records[file])
		if err != nil {
			out.Files[file] = link.FileState{Allowed: p.isAllowed(file), Problem: err.Error()}
		}
		if forget {
			delete(records, file)
			changed = true
		}
	}
	if !changed {
		return nil
	}
	return p.saveRecords(ctx, records)
}

// remove removes an installed file and reports whether its record should be deleted.
func (p *Installer) remove(ctx context.Context, file string, w fileRecord) (forget bool, err error) {
	if !p.isAllowed(file) {
		return true, fmt.Errorf("%s was not removed, because the satellite no longer allows files in its directory",
			file)
	}
	actual, content, err := p.readActual(ctx, file, w.AltSuffixes)
	switch {
	case err != nil:
		return false, err
	case actual == "":
		return true, nil
	case !w.matches(content):
		return true, fmt.Errorf("%s was not removed, because it has been modified", actual)
	}
	if err := p.host.Remove(ctx, actual); err != nil {
		return false, fmt.Errorf("cannot remove %s: %w", actual, err)
	}
	return true, nil
}

func (p *Installer) loadRecords(ctx context.Context) (map[string]fileRecord, error) {
	records := map[string]fileRecord{}
	data, err := p.host.ReadFile(ctx, p.recordPath)
	if errors.Is(err, fs.ErrNotExist) {
		return records, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &records)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the record of external files %s: %w", p.recordPath, err)
	}
	return records, nil
}

func (p *Installer) saveRecords(ctx context.Context, records map[string]fileRecord) error {
	data, err := json.Marshal(records)
	if err == nil {
		err = p.host.WriteFile(ctx, hostio.File{Path: p.recordPath, Data: data})
	}
	if err != nil {
		return fmt.Errorf("cannot write the record of external files %s: %w", p.recordPath, err)
	}
	return nil
}
