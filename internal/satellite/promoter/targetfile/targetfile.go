// Package targetfile puts the files of the gateway's targets into the folder that the
// satellite's promoter, or drbd-reactor, follows.
//
// Invariant: a file that Holdfast did not write, or that somebody has changed since, is
// neither written nor removed, unless the controller names it by its checksum.
package targetfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

var errForeign = errors.New("was not written by Holdfast")

// Placer works on one machine.
type Placer struct{ host hostio.Host }

// New makes a placer.
func New(h hostio.Host) Placer { return Placer{h} }

// Place writes and removes files; what cannot be done to one does not keep the others back.
func (p Placer) Place(ctx context.Context, req link.ServicesRequest) link.ServicesResponse {
	out := link.ServicesResponse{Problems: map[string]string{}, Local: map[string]string{}, Findings: map[string]link.ServiceFindings{}}
	note := func(path string, err error) {
		if err != nil {
			out.Problems[path] = err.Error()
		}
	}
	for _, f := range req.Files {
		err := p.write(ctx, f, req.Replaces[f.Path])
		if err == nil {
			err = p.look(ctx, f, out.Local)
		}
		note(f.Path, err)
	}
	for _, path := range req.Remove {
		note(path, p.remove(ctx, path, req.Replaces[path]))
	}
	for name, c := range req.Checks {
		out.Findings[name] = p.check(ctx, c)
	}
	var err error
	out.Services, err = promoter.Configured(ctx, p.host)
	note(promoter.MainFile, err)
	return out
}

// look finds out whether the services of a file run here.
func (p Placer) look(ctx context.Context, f link.ServiceFile, here map[string]string) error {
	parsed, err := snippet.Parse(f.Path, []byte(f.Text))
	if err != nil {
		return err
	}
	for _, s := range parsed.Services {
		on, err := promoter.Primary(ctx, p.host, s.Resource)
		if err != nil || on != promoter.NodeName(ctx, p.host) {
			return err
		}
		here[f.Path] = ""
		for _, e := range s.Start {
			if runs, err := promoter.Runs(ctx, p.host, e, s.Resource); err != nil || !runs {
				here[f.Path] = e.Name(s.Resource)
				return err
			}
		}
		if err := p.grow(ctx, f, s); err != nil {
			return err
		}
	}
	return nil
}

// present reads a file of a target; known is false where there is none.
func (p Placer) present(ctx context.Context, path, replaces string) (text string, known bool, err error) {
	if !gatewayconf.IsPath(path) {
		return "", false, fmt.Errorf("%s is no path of a target's file", path)
	}
	data, err := p.host.ReadFile(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("read %s: %w", path, err)
	}
	switch text := string(data); {
	case gatewayconf.Ours(text), gatewayconf.Checksum(text) == replaces:
		return text, true, nil
	case gatewayconf.WasOurs(text):
		return "", true, fmt.Errorf("somebody has changed %s; move it away if the target's settings are to count", path)
	}
	return "", true, fmt.Errorf("%s %w; move it away if the target's settings are to count", path, errForeign)
}

func (p Placer) write(ctx context.Context, f link.ServiceFile, replaces string) error {
	text, known, err := p.present(ctx, f.Path, replaces)
	if err != nil || known && text == f.Text {
		return err
	}
	parsed, err := snippet.Parse(f.Path, []byte(f.Text))
	if err != nil {
		return err
	}
	for _, s := range parsed.Services {
		if err := promoter.Equipped(ctx, p.host, s.Start); err != nil {
			return err
		}
	}
	// A file that was switched off with 'reactor disable' stays off.
	if off, err := p.host.Glob(ctx, f.Path+".disabled"); !known && (err != nil || len(off) > 0) {
		return errors.Join(fmt.Errorf("%s is disabled; use 'holdfast reactor enable'", f.Path), err)
	}
	file := hostio.File{Path: f.Path, Data: []byte(f.Text), Exclusive: !known}
	err = p.host.WriteFile(ctx, file)
	if errors.Is(err, fs.ErrNotExist) {
		// Only the packages of drbd-reactor bring the folder.
		if _, err := hostio.Must(ctx, p.host, hostio.Command("mkdir", "-p", gatewayconf.Folder)); err != nil {
			return fmt.Errorf("make the folder for targets: %w", err)
		}
		err = p.host.WriteFile(ctx, file)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", f.Path, err)
	}
	return nil
}

// remove leaves a file that never was a target's: nothing of the target is there then.
func (p Placer) remove(ctx context.Context, path, replaces string) error {
	_, known, err := p.present(ctx, path, replaces)
	if errors.Is(err, errForeign) || err == nil && !known {
		return nil
	}
	if err != nil {
		return err
	}
	if err := p.host.Remove(ctx, path); err != nil {
		return fmt.Errorf("remove %s: %w", path, err)
	}
	return nil
}
