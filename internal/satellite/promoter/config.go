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
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// Locations of drbd-reactor's configuration.
const (
	MainFile         = "/etc/drbd-reactor.toml"
	DefaultConfigDir = "/etc/drbd-reactor.d"
)

// evictedPrefix is the path prefix of the marker files that keep a resource's services off this node. The
// files do not survive a reboot.
const evictedPrefix = "/run/holdfast-evicted."

// EvictedFile returns the marker file that keeps a resource's services off this node while it exists.
func EvictedFile(resource string) string { return evictedPrefix + resource }

// allResources stands for every resource in the name of a marker file. It is not a valid resource name.
const allResources = "@all"

// SetMaintenance keeps all services off this node, or allows them again.
func SetMaintenance(ctx context.Context, h hostio.Host, enabled bool) error {
	evicted, err := evictedResources(ctx, h)
	switch {
	case err != nil || slices.Contains(evicted, allResources) == enabled:
		return err
	case enabled:
		return h.WriteFile(ctx, hostio.File{Path: EvictedFile(allResources)})
	}
	return h.Remove(ctx, EvictedFile(allResources))
}

// configLoader reads the configuration files and parses those that have changed.
type configLoader struct {
	host  hostio.Host
	log   *slog.Logger
	cache map[string]parsedFile
}

type parsedFile struct {
	text []byte
	file snippet.File
	// isInvalid is set if the file cannot be read or parsed. file is then the previous configuration.
	isInvalid bool
}

// seed initializes the cache with the recorded configuration of started services. That configuration is used
// if a file has become invalid since.
func (l *configLoader) seed(started []reactor.Service) {
	l.cache = map[string]parsedFile{}
	for _, s := range started {
		p := l.cache[s.Path]
		p.file.Services = append(p.file.Services, s)
		l.cache[s.Path] = p
	}
}

// services returns the services that the files configure, by resource.
func (l *configLoader) services(ctx context.Context) (map[string]reactor.Service, error) {
	cache := map[string]parsedFile{}
	main, err := l.read(ctx, MainFile)
	if err != nil {
		return nil, err
	}
	cache[MainFile] = main
	dir := configDirOf(main.file)
	names, err := l.host.Glob(ctx, dir+"/*.toml")
	if err != nil {
		return nil, fmt.Errorf("cannot list %s: %w", dir, err)
	}
	for _, name := range names {
		if cache[name], err = l.read(ctx, name); err != nil {
			l.log.Warn("cannot read a service configuration file; keeping its previous content", "err", err)
			cache[name] = parsedFile{file: l.cache[name].file, isInvalid: true}
		}
	}
	l.cache = cache
	out := map[string]reactor.Service{}
	for _, name := range append([]string{MainFile}, names...) {
		for _, s := range cache[name].file.Services {
			if _, duplicate := out[s.Resource]; !duplicate {
				out[s.Resource] = s
			}
		}
	}
	return out, nil
}

// Configuration summarizes the configuration files of a node. Its lists are sorted.
type Configuration struct {
	// Resources are the names of the resources that have services.
	Resources []string
	// InvalidFiles are the paths of the files that cannot be read or parsed.
	InvalidFiles []string
	// TargetFiles are the paths of the unmodified files that Holdfast has written for gateway targets.
	TargetFiles []string
}

// ReadConfiguration reads the configuration files of a node.
func ReadConfiguration(ctx context.Context, h hostio.Host) (Configuration, error) {
	l := configLoader{host: h, log: slog.New(slog.DiscardHandler)}
	services, err := l.services(ctx)
	out := Configuration{Resources: slices.Sorted(maps.Keys(services))}
	for _, name := range slices.Sorted(maps.Keys(l.cache)) {
		if l.cache[name].isInvalid {
			out.InvalidFiles = append(out.InvalidFiles, name)
		}
		if gatewayconf.IsTargetPath(name) && gatewayconf.IsUnmodified(string(l.cache[name].text)) {
			out.TargetFiles = append(out.TargetFiles, name)
		}
	}
	return out, err
}

// exporters returns the prometheus sections of the most recently read files.
func (l *configLoader) exporters() (out []snippet.Exporter) {
	for _, p := range l.cache {
		out = append(out, p.file.Exporters...)
	}
	return out
}

func configDirOf(main snippet.File) string {
	if path.IsAbs(main.Dir) {
		return path.Clean(main.Dir)
	}
	return DefaultConfigDir
}

// ConfigDir returns the directory that contains a host's configuration files.
func ConfigDir(ctx context.Context, h hostio.Host) (string, error) {
	text, err := h.ReadFile(ctx, MainFile)
	if errors.Is(err, fs.ErrNotExist) {
		return DefaultConfigDir, nil
	}
	if err != nil {
		return "", fmt.Errorf("cannot read %s: %w", MainFile, err)
	}
	main, err := snippet.Parse(MainFile, text)
	return configDirOf(main), err
}

// read reads one file. If the file can no longer be parsed, its previous content stays in effect.
func (l *configLoader) read(ctx context.Context, name string) (parsedFile, error) {
	text, err := l.host.ReadFile(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return parsedFile{}, nil
	}
	if err != nil {
		return parsedFile{}, fmt.Errorf("cannot read %s: %w", name, err)
	}
	old := l.cache[name]
	if old.text != nil && bytes.Equal(old.text, text) {
		return old, nil
	}
	p := parsedFile{text: text}
	p.file, err = snippet.Parse(name, text)
	for _, w := range p.file.Warnings {
		l.log.Warn("service configuration warning", "reason", w)
	}
	if err != nil {
		l.log.Error("invalid service configuration; the previous configuration stays in effect", "err", err)
		p.file, p.isInvalid = old.file, true
	}
	return p, nil
}

// evictedResources returns the resources whose services are kept off this node.
func evictedResources(ctx context.Context, h hostio.Host) ([]string, error) {
	names, err := h.Glob(ctx, evictedPrefix+"*")
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], evictedPrefix)
	}
	return names, err
}

const reactorUnit = "drbd-reactor.service"

// IsReactorActive reports whether drbd-reactor is running or enabled on the node.
func IsReactorActive(ctx context.Context, h hostio.Host) (bool, error) {
	states, err := unitStates(ctx, h, reactorUnit)
	return slices.ContainsFunc(states, func(s string) bool {
		return isActiveState(s) || s == "UnitFileState=enabled" || s == "UnitFileState=enabled-runtime"
	}), err
}

// unitStates returns a unit's ActiveState and UnitFileState as KEY=VALUE. It returns nothing on a host
// without systemd.
func unitStates(ctx context.Context, h hostio.Host, unit string) ([]string, error) {
	r, err := h.Run(ctx, hostio.Command("systemctl", "show", "--property=ActiveState,UnitFileState", "--", unit))
	if hostio.IsNotInstalled(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot get the state of %s: %w", unit, err)
	}
	return strings.Fields(string(r.Stdout)), nil
}

// isActiveState reports whether a unit state means running, starting or stopping.
func isActiveState(state string) bool {
	return slices.Contains([]string{"ActiveState=active", "ActiveState=activating", "ActiveState=reloading",
		"ActiveState=deactivating"}, state)
}
