package promoter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// Where drbd-reactor has its configuration.
const (
	MainFile = "/etc/drbd-reactor.toml"
	Folder   = "/etc/drbd-reactor.d"
)

// evictedPrefix begins the names of the files that keep a resource's services off this
// node. They are gone after a restart of the machine.
const evictedPrefix = "/run/holdfast-evicted."

// EvictedFile keeps a resource's services off this node as long as it is there.
func EvictedFile(resource string) string { return evictedPrefix + resource }

// files reads the configuration files again where they have changed.
type files struct {
	host hostio.Host
	log  *slog.Logger
	seen map[string]parsed
}

type parsed struct {
	text []byte
	file snippet.File
}

// assume takes started services for what their files said before, which counts where a file is
// unusable by now.
func (f *files) assume(started []reactor.Service) {
	f.seen = map[string]parsed{}
	for _, s := range started {
		p := f.seen[s.Path]
		p.file.Services = append(p.file.Services, s)
		f.seen[s.Path] = p
	}
}

// services are what all files ask for, by resource.
func (f *files) services(ctx context.Context) (map[string]reactor.Service, error) {
	seen := map[string]parsed{}
	main, err := f.read(ctx, MainFile)
	if err != nil {
		return nil, err
	}
	seen[MainFile] = main
	folder := folderOf(main.file)
	names, err := f.host.Glob(ctx, folder+"/*.toml")
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", folder, err)
	}
	for _, name := range names {
		if seen[name], err = f.read(ctx, name); err != nil {
			f.log.Warn("a configuration of services counts as it was", "err", err)
			seen[name] = f.seen[name]
		}
	}
	f.seen = seen
	out := map[string]reactor.Service{}
	for _, name := range append([]string{MainFile}, names...) {
		for _, s := range seen[name].file.Services {
			if _, twice := out[s.Resource]; !twice {
				out[s.Resource] = s
			}
		}
	}
	return out, nil
}

// Configured returns the sorted names of the resources for which the node's files ask for services.
func Configured(ctx context.Context, h hostio.Host) ([]string, error) {
	f := files{host: h, log: slog.New(slog.DiscardHandler)}
	services, err := f.services(ctx)
	return slices.Sorted(maps.Keys(services)), err
}

// exporters are the prometheus sections of the files that were read last.
func (f *files) exporters() (out []snippet.Exporter) {
	for _, p := range f.seen {
		out = append(out, p.file.Exporters...)
	}
	return out
}

func folderOf(main snippet.File) string {
	if path.IsAbs(main.Folder) {
		return path.Clean(main.Folder)
	}
	return Folder
}

// FolderOf is the folder with the configuration files of a machine.
func FolderOf(ctx context.Context, h hostio.Host) (string, error) {
	text, err := h.ReadFile(ctx, MainFile)
	if errors.Is(err, fs.ErrNotExist) {
		return Folder, nil
	}
	if err != nil {
		return "", fmt.Errorf("read %s: %w", MainFile, err)
	}
	main, err := snippet.Parse(MainFile, text)
	return folderOf(main), err
}

// read reads one file. One that has become unreadable for the parser counts as it was.
func (f *files) read(ctx context.Context, name string) (parsed, error) {
	text, err := f.host.ReadFile(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return parsed{}, nil
	}
	if err != nil {
		return parsed{}, fmt.Errorf("read %s: %w", name, err)
	}
	old := f.seen[name]
	if old.text != nil && bytes.Equal(old.text, text) {
		return old, nil
	}
	p := parsed{text: text}
	p.file, err = snippet.Parse(name, text)
	for _, w := range p.file.Warnings {
		f.log.Warn("configuration of services", "why", w)
	}
	if err != nil {
		f.log.Error("configuration of services cannot be used; what it said before stays in effect", "err", err)
		p.file = old.file
	}
	return p, nil
}

// evicted are the resources whose services are kept off this node.
func evicted(ctx context.Context, h hostio.Host) ([]string, error) {
	names, err := h.Glob(ctx, evictedPrefix+"*")
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], evictedPrefix)
	}
	return names, err
}

// ReactorWorks tells whether drbd-reactor runs on the node, or is to run there.
func ReactorWorks(ctx context.Context, h hostio.Host) (bool, error) {
	states, err := unitStates(ctx, h, "drbd-reactor.service")
	return slices.ContainsFunc(states, func(s string) bool {
		return alive(s) || s == "UnitFileState=enabled" || s == "UnitFileState=enabled-runtime"
	}), err
}

// unitStates gives a unit's ActiveState and UnitFileState as KEY=VALUE; nothing without systemd.
func unitStates(ctx context.Context, h hostio.Host, unit string) ([]string, error) {
	r, err := h.Run(ctx, hostio.Command("systemctl", "show", "--property=ActiveState,UnitFileState", "--", unit))
	if hostio.NotInstalled(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look for %s: %w", unit, err)
	}
	return strings.Fields(string(r.Stdout)), nil
}

// alive tells whether a state is that of a unit which runs, starts or stops.
func alive(state string) bool {
	return slices.Contains([]string{"ActiveState=active", "ActiveState=activating", "ActiveState=reloading", "ActiveState=deactivating"}, state)
}
