// Package targetfile installs the configuration files of gateway targets in the directory that the
// satellite's promoter, or drbd-reactor, watches.
//
// Invariant: a file that Holdfast did not write, or that has been modified since, is neither overwritten nor
// removed, unless the controller identifies it by its checksum.
package targetfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// inspectTimeout limits how long one target can delay the others.
const inspectTimeout = 30 * time.Second

var errForeign = errors.New("was not written by Holdfast")

// Installer installs the files of gateway targets on one host.
type Installer struct {
	host         hostio.Host
	confirmation *promoter.Confirmation
}

// New returns an Installer.
func New(h hostio.Host, c *promoter.Confirmation) Installer { return Installer{h, c} }

// Install writes and removes files. A failure for one file does not affect the others.
func (p Installer) Install(ctx context.Context, req link.ServicesRequest) link.ServicesResponse {
	out := link.ServicesResponse{
		Fingerprints:  req.Fingerprints,
		Problems:      map[string]string{},
		LocalServices: map[string]string{},
		Findings:      map[string]link.ServiceFindings{},
	}
	recordProblem := func(path string, err error) {
		if err != nil {
			out.Problems[path] = err.Error()
		}
	}
	if req.Maintenance != nil {
		recordProblem(promoter.MainFile, promoter.SetMaintenance(ctx, p.host, *req.Maintenance))
	}
	for _, f := range req.Files {
		recordProblem(f.Path, p.write(ctx, f, req.ReplacedChecksums[f.Path]))
	}
	for _, path := range req.Remove {
		recordProblem(path, p.remove(ctx, path, req.ReplacedChecksums[path]))
	}
	if len(req.Checks) == 0 { // any other request covers all targets
		out.Outdated = p.confirm(ctx, slices.Sorted(maps.Keys(out.Problems)))
	}
	if len(req.Remove) > 0 {
		started, err := promoter.StartedFiles(ctx, p.host)
		for _, path := range req.Remove {
			if recordProblem(path, err); slices.Contains(started, path) {
				out.Stopping = append(out.Stopping, path)
			}
		}
	}
	// The inspection is last, because it may hang on a volume whose I/O is suspended.
	for _, f := range req.Files {
		if out.Problems[f.Path] == "" {
			recordProblem(f.Path, p.inspect(ctx, f, out.LocalServices))
		}
	}
	for name, c := range req.Checks {
		out.Findings[name] = p.check(ctx, c)
	}
	config, err := promoter.ReadConfiguration(ctx, p.host)
	out.Services, out.InvalidFiles, out.TargetFiles = config.Resources, config.InvalidFiles, config.TargetFiles
	recordProblem(promoter.MainFile, err)
	return out
}

// confirm lets the promoter start the targets, and returns which of the failed paths still have an old file. A file
// that the user has edited remains in use.
func (p Installer) confirm(ctx context.Context, failed []string) (outdated []string) {
	var blocked []string
	for _, path := range failed {
		data, err := p.host.ReadFile(ctx, path)
		if !gatewayconf.IsTargetPath(path) || errors.Is(err, fs.ErrNotExist) {
			continue
		}
		outdated = append(outdated, path)
		if err != nil || gatewayconf.IsUnmodified(string(data)) {
			blocked = append(blocked, path)
		}
	}
	if ctx.Err() == nil {
		p.confirmation.Give(blocked)
	}
	return outdated
}

// inspect determines whether the services of a file are running on this node. If the node is Primary, it adds
// the file's path to local, with the name of the first service that is not running, or "" if all are.
func (p Installer) inspect(ctx context.Context, f link.ServiceFile, local map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	parsed, err := snippet.Parse(f.Path, []byte(f.Text))
	if err != nil {
		return err
	}
	for _, s := range parsed.Services {
		primary, err := promoter.PrimaryNode(ctx, p.host, s.Resource)
		if err != nil || primary != promoter.NodeName(ctx, p.host) {
			return err
		}
		local[f.Path] = ""
		for _, e := range s.Start {
			if running, err := promoter.IsRunning(ctx, p.host, e, s.Resource); err != nil || !running {
				local[f.Path] = e.Name(s.Resource)
				return err
			}
		}
		if err := p.grow(ctx, f, s); err != nil {
			return err
		}
	}
	return nil
}

// readOwned reads a target's file and reports whether it exists. It returns an error for a file that Holdfast
// must not change. replaceableChecksum identifies a foreign file that the controller allows it to change.
func (p Installer) readOwned(
	ctx context.Context, path, replaceableChecksum string,
) (text string, exists bool, err error) {
	if !gatewayconf.IsTargetPath(path) {
		return "", false, fmt.Errorf("%s is not the path of a target file", path)
	}
	data, err := p.host.ReadFile(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("cannot read %s: %w", path, err)
	}
	switch text := string(data); {
	case gatewayconf.IsUnmodified(text), gatewayconf.Checksum(text) == replaceableChecksum:
		return text, true, nil
	case gatewayconf.IsGenerated(text):
		return "", true, fmt.Errorf("%s has been modified manually; move it out of its directory so that Holdfast "+
			"can write the file of the gateway target", path)
	}
	return "", true, fmt.Errorf("%s %w; move it out of its directory so that Holdfast can write the file of the "+
		"gateway target", path, errForeign)
}

func (p Installer) write(ctx context.Context, f link.ServiceFile, replaceableChecksum string) error {
	text, exists, err := p.readOwned(ctx, f.Path, replaceableChecksum)
	if err != nil || (exists && text == f.Text) {
		return err
	}
	if err = p.replace(ctx, f, exists); err != nil && exists && ctx.Err() == nil {
		// With the old file, the node could take the target over and admit clients that are no longer allowed.
		return errors.Join(err, p.remove(ctx, f.Path, replaceableChecksum))
	}
	return err
}

func (p Installer) replace(ctx context.Context, f link.ServiceFile, exists bool) error {
	parsed, err := snippet.Parse(f.Path, []byte(f.Text))
	if err != nil {
		return err
	}
	for _, s := range parsed.Services {
		if err := promoter.CheckRequirements(ctx, p.host, s.Start); err != nil {
			return err
		}
	}
	// A file that was disabled with 'reactor disable' stays disabled.
	if disabled, err := p.host.Glob(ctx, f.Path+".disabled"); !exists && (err != nil || len(disabled) > 0) {
		return errors.Join(fmt.Errorf("%s is disabled; use 'holdfast reactor enable'", f.Path), err)
	}
	file := hostio.File{Path: f.Path, Data: []byte(f.Text), Exclusive: !exists}
	err = p.host.WriteFile(ctx, file)
	if errors.Is(err, fs.ErrNotExist) {
		// The directory exists only if a drbd-reactor package is installed.
		if _, err := hostio.RunChecked(ctx, p.host, hostio.Command("mkdir", "-p", gatewayconf.Dir)); err != nil {
			return fmt.Errorf("cannot create the directory for target files: %w", err)
		}
		err = p.host.WriteFile(ctx, file)
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", f.Path, err)
	}
	return nil
}

// remove removes a target's file. A file that Holdfast never wrote is left alone without an error, because it
// shows that Holdfast's target was never installed on this node.
func (p Installer) remove(ctx context.Context, path, replaceableChecksum string) error {
	_, exists, err := p.readOwned(ctx, path, replaceableChecksum)
	if errors.Is(err, errForeign) || (err == nil && !exists) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := p.host.Remove(ctx, path); err != nil {
		return fmt.Errorf("cannot remove %s: %w", path, err)
	}
	return nil
}
