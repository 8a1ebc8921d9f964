package server

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/filesystem"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	providers "github.com/holdfast-storage/holdfast/internal/satellite/provider/support"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// probeCapabilities returns the host's capabilities. A kind of storage is supported only if its tools are
// installed.
func probeCapabilities(ctx context.Context, cfg Config) wire.Welcome {
	w := wire.Welcome{
		CanCopy:              true,
		CanTrackWrites:       true,
		CanWriteBack:         true,
		CanSwitchTLS:         true,
		CanRotate:            true,
		Program:              cfg.Version,
		Uname:                uname(ctx, cfg),
		OS:                   osName(ctx, cfg.Host),
		Layers:               []v1.LayerType{v1.LayerTypeStorage},
		UnsupportedProviders: map[string][]string{},
		UnsupportedLayers:    map[string][]string{},
	}
	kinds, err := providers.Check(ctx, cfg.Host, all.Providers()...)
	if err != nil {
		w.Warnings = append(w.Warnings, err.Error())
	}
	for _, row := range capability.Pools(capability.Implemented) {
		switch k := kinds[row.Kind]; {
		case (row.NodeType != "") != cfg.isSpecialNode:
			// Special nodes report only the kinds of storage services, and other nodes only the remaining kinds.
		case k.Supported:
			w.Providers = append(w.Providers, row.Kind)
		case err != nil:
			w.UnsupportedProviders[string(row.Kind)] = []string{err.Error()}
		default:
			w.UnsupportedProviders[string(row.Kind)] = k.Reasons
		}
	}
	probeLayers(ctx, cfg, &w)
	w.HashAlgorithms = kernelHashes(ctx, cfg.Host)
	w.MinXFSKiB = filesystem.MinXFSKiB(ctx, cfg.Host)
	return w
}

// kernelHashes lists the kernel's hash algorithms by both algorithm name and driver name. It returns nil if
// /proc/crypto cannot be read.
func kernelHashes(ctx context.Context, h hostio.Host) []string {
	data, err := h.ReadFile(ctx, "/proc/crypto")
	if err != nil {
		return nil
	}
	found := map[string]bool{}
	for block := range strings.SplitSeq(string(data), "\n\n") {
		fields := map[string]string{}
		for line := range strings.SplitSeq(block, "\n") {
			if k, v, ok := strings.Cut(line, ":"); ok {
				fields[strings.TrimSpace(k)] = strings.TrimSpace(v)
			}
		}
		if fields["type"] == "shash" || fields["type"] == "ahash" {
			found[fields["name"]], found[fields["driver"]] = true, true
		}
	}
	delete(found, "")
	return slices.Sorted(maps.Keys(found))
}

// probeLayers asks each layer whether the host supports it.
func probeLayers(ctx context.Context, cfg Config, w *wire.Welcome) {
	known := map[v1.LayerType]layer.Layer{}
	for _, l := range cfg.Layers {
		known[l.Kind()] = l
	}
	for _, row := range capability.Layers() {
		if row.Type == v1.LayerTypeStorage {
			continue
		}
		l, ok := known[row.Type]
		if !ok {
			w.UnsupportedLayers[string(row.Type)] = []string{
				"this version of the satellite has no " + string(row.Type) + " layer",
			}
			continue
		}
		s := l.Support(ctx, cfg.Host)
		w.Warnings = append(w.Warnings, s.Warnings...)
		for name, version := range s.Versions {
			if w.Versions == nil {
				w.Versions = map[string]string{}
			}
			w.Versions[name] = version
		}
		w.Running = append(w.Running, s.Running...)
		// After a crash, a day-0 bitmap must be completed before its disk is attached.
		w.CanTrackWrites = w.CanTrackWrites && !s.StartsAtBoot
		if len(s.Reasons) > 0 {
			w.UnsupportedLayers[string(row.Type)] = s.Reasons
			continue
		}
		w.Layers = append(w.Layers, row.Type)
	}
}

func runningResources(ctx context.Context, cfg Config) (out []wire.DRBDRunning) {
	for _, l := range cfg.Layers {
		if lister, ok := l.(layer.Lister); ok {
			out = append(out, lister.Running(ctx, cfg.Host)...)
		}
	}
	return out
}

// uname returns the host name that DRBD's tools use: the configured node name, or else the kernel's host
// name.
func uname(ctx context.Context, cfg Config) string {
	if cfg.Node != "" {
		return cfg.Node
	}
	if data, err := cfg.Host.ReadFile(ctx, "/proc/sys/kernel/hostname"); err == nil {
		return strings.TrimSpace(string(data))
	}
	name, err := os.Hostname()
	if err != nil {
		return ""
	}
	return name
}

func osName(ctx context.Context, h hostio.Host) string {
	data, err := h.ReadFile(ctx, "/etc/os-release")
	if err != nil {
		return ""
	}
	for line := range strings.SplitSeq(string(data), "\n") {
		if v, ok := strings.CutPrefix(line, "PRETTY_NAME="); ok {
			return strings.Trim(v, `"`)
		}
	}
	return ""
}
