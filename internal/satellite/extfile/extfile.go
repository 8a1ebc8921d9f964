// Package extfile puts users' files in place on a node: those that go with its resources.
//
// Invariant: files are written and removed only in folders that the satellite's own settings
// name. A file that Holdfast did not write, or that somebody has changed since, is neither
// overwritten nor removed.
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
)

// recordFile is where the satellite's state folder notes what was written.
const recordFile = "external-files.json"

// Placer works on one machine. It is safe for concurrent use.
type Placer struct {
	host hostio.Host
	// folders are those that files may be written to, and record is where it is noted.
	folders []string
	record  string

	mu sync.Mutex
}

// New makes a placer; stateDir is a folder that outlives the satellite.
func New(h hostio.Host, folders []string, stateDir string) *Placer {
	return &Placer{host: h, folders: folders, record: path.Join(stateDir, recordFile)}
}

// written is a file that the satellite has put in place.
type written struct {
	AltSuffixes []string `json:"alt_suffixes,omitempty"`
	// Hashes are those of the newest contents, the last one of which may not have been written.
	Hashes []string `json:"hashes"`
}

func (w written) has(content []byte) bool { return slices.Contains(w.Hashes, hash(content)) }

func hash(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// allowed tells whether files may be written to a path's folder.
func (p *Placer) allowed(file string) bool {
	return path.IsAbs(file) && path.Clean(file) == file && slices.Contains(p.folders, path.Dir(file))
}

// Place writes the files that are asked for, and removes those that no longer are. What cannot
// be done to one does not keep the others back.
func (p *Placer) Place(ctx context.Context, req link.FilesRequest) (link.FilesResponse, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known, err := p.read(ctx)
	if err != nil {
		return link.FilesResponse{}, err
	}
	out := link.FilesResponse{Files: map[string]link.FileState{}}
	for _, f := range req.Files {
		state, err := p.look(ctx, f)
		if err == nil && !req.CheckOnly && !state.Same {
			err = p.write(ctx, f, &state, known)
		}
		if err != nil {
			state.Problem = err.Error()
		}
		out.Files[f.Path] = state
	}
	if req.CheckOnly {
		return out, nil
	}
	return out, p.sweep(ctx, req, known, out)
}

// look finds out how a file is. One that was switched off has another ending.
func (p *Placer) look(ctx context.Context, f link.ExternalFile) (link.FileState, error) {
	out := link.FileState{Allowed: p.allowed(f.Path)}
	if !out.Allowed {
		return out, fmt.Errorf("the settings of the satellite allow no files in %s; add this folder to allowExtFiles in section [files] of its linstor_satellite.toml, and restart it", path.Dir(f.Path))
	}
	actual, content, err := p.present(ctx, f.Path, f.AltSuffixes)
	out.Actual, out.Same = actual, err == nil && actual != "" && bytes.Equal(content, f.Content)
	return out, err
}

// present reads a file under the name that it has now; the name is empty where there is none.
func (p *Placer) present(ctx context.Context, file string, suffixes []string) (actual string, content []byte, err error) {
	for _, s := range append([]string{""}, suffixes...) {
		if strings.Contains(s, "/") {
			return "", nil, fmt.Errorf("the ending %q has a slash", s)
		}
		data, err := p.host.ReadFile(ctx, file+s)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			return "", nil, fmt.Errorf("read %s: %w", file+s, err)
		case actual != "":
			return "", nil, fmt.Errorf("both %s and %s are there; remove the one that is not wanted", actual, file+s)
		}
		actual, content = file+s, data
	}
	return actual, content, nil
}

func (p *Placer) write(ctx context.Context, f link.ExternalFile, state *link.FileState, known map[string]written) error {
	if state.Actual != "" {
		content, err := p.host.ReadFile(ctx, state.Actual)
		if err != nil {
			return fmt.Errorf("read %s: %w", state.Actual, err)
		}
		if !known[f.Path].has(content) {
			return fmt.Errorf("%s is there already with another content, which was not written by Holdfast; move it away if the cluster's file is to count", state.Actual)
		}
	}
	// Noted first: after a crash in between the file is known all the same.
	hashes := append(slices.Clone(known[f.Path].Hashes), hash(f.Content))
	known[f.Path] = written{AltSuffixes: f.AltSuffixes, Hashes: hashes[max(0, len(hashes)-2):]}
	if err := p.note(ctx, known); err != nil {
		return err
	}
	to := state.Actual
	if to == "" {
		to = f.Path
	}
	if err := p.host.WriteFile(ctx, hostio.File{Path: to, Data: f.Content, Exclusive: state.Actual == ""}); err != nil {
		return fmt.Errorf("write %s: %w", to, err)
	}
	state.Actual, state.Same = to, true
	return nil
}

// sweep removes what was written before and is not asked for any more.
func (p *Placer) sweep(ctx context.Context, req link.FilesRequest, known map[string]written, out link.FilesResponse) error {
	changed := false
	for _, f := range req.Files {
		// What was there with the same content is the cluster's from now on.
		if w := known[f.Path]; out.Files[f.Path].Same && !w.has(f.Content) {
			known[f.Path], changed = written{AltSuffixes: f.AltSuffixes, Hashes: []string{hash(f.Content)}}, true
		}
	}
	for _, file := range slices.Sorted(maps.Keys(known)) {
		if slices.ContainsFunc(req.Files, func(f link.ExternalFile) bool { return f.Path == file }) {
			continue
		}
		if slices.Contains(req.Ceded, file) {
			delete(known, file)
			changed = true
			continue
		}
		forget, err := p.remove(ctx, file, known[file])
		if err != nil {
			out.Files[file] = link.FileState{Allowed: p.allowed(file), Problem: err.Error()}
		}
		if forget {
			delete(known, file)
			changed = true
		}
	}
	if !changed {
		return nil
	}
	return p.note(ctx, known)
}

// remove answers whether the file is none of the satellite's business any more.
func (p *Placer) remove(ctx context.Context, file string, w written) (forget bool, err error) {
	if !p.allowed(file) {
		return true, fmt.Errorf("%s stays, since the settings of the satellite no longer allow files in its folder", file)
	}
	actual, content, err := p.present(ctx, file, w.AltSuffixes)
	switch {
	case err != nil:
		return false, err
	case actual == "":
		return true, nil
	case !w.has(content):
		return true, fmt.Errorf("%s stays, since somebody has changed it", actual)
	}
	if err := p.host.Remove(ctx, actual); err != nil {
		return false, fmt.Errorf("remove %s: %w", actual, err)
	}
	return true, nil
}

func (p *Placer) read(ctx context.Context) (map[string]written, error) {
	known := map[string]written{}
	data, err := p.host.ReadFile(ctx, p.record)
	if errors.Is(err, fs.ErrNotExist) {
		return known, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &known)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s, which tells what external files were written: %w", p.record, err)
	}
	return known, nil
}

func (p *Placer) note(ctx context.Context, known map[string]written) error {
	data, err := json.Marshal(known)
	if err == nil {
		err = p.host.WriteFile(ctx, hostio.File{Path: p.record, Data: data})
	}
	if err != nil {
		return fmt.Errorf("note in %s what external files are written: %w", p.record, err)
	}
	return nil
}
