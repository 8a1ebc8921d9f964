// Package paper is a minimal storage provider for a test. A volume is a text file that records its size.
package paper

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const ending = ".paper"

// Provider drives PAPER pools, which are directories.
type Provider struct{}

// New creates the provider.
func New() provider.Provider { return Provider{} }

// Kinds lists PAPER.
func (Provider) Kinds() []provider.Kind { return []provider.Kind{{Kind: "PAPER"}} }

// Scan reads the volume files.
func (Provider) Scan(ctx context.Context, h hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{Pools: map[string]provider.PoolState{}, Devices: map[string]map[string]provider.ObservedDevice{}}
	for _, p := range pools {
		notes, err := h.Glob(ctx, p.Backing+"/*"+ending)
		if err != nil {
			return obs, err
		}
		obs.Pools[p.Name] = provider.PoolState{Space: provider.Space{TotalKiB: 1 << 30, FreeKiB: 1 << 30, DataPercent: -1, MetaPercent: -1, GranularityKiB: 1}}
		obs.Devices[p.Name] = map[string]provider.ObservedDevice{}
		for _, note := range notes {
			text, err := h.ReadFile(ctx, note)
			if err != nil {
				return obs, err
			}
			d := provider.ObservedDevice{Pool: p.Name, Name: strings.TrimSuffix(path.Base(note), ending), Path: note}
			if _, err := fmt.Sscan(string(text), &d.UUID, &d.SizeKiB); err != nil {
				return obs, err
			}
			obs.Devices[p.Name][d.Name] = d
		}
	}
	return obs, nil
}

// Plan writes the volume file.
func (Provider) Plan(pool provider.Pool, _ provider.PoolState, want provider.Volume, have *provider.ObservedDevice) ([]provider.Step, error) {
	if have != nil && have.SizeKiB >= want.SizeKiB {
		return nil, nil
	}
	note := hostio.File{Path: path.Join(pool.Backing, want.Name+ending), Data: fmt.Appendln(nil, want.UUID, want.SizeKiB), Mode: 0o600}
	return []provider.Step{{Write: &note, Why: "write the volume file", Effect: provider.EffectCreate}}, nil
}

// PlanDelete removes the volume file.
func (Provider) PlanDelete(_ provider.Pool, want provider.Volume, have *provider.ObservedDevice) ([]provider.Step, error) {
	if have == nil || have.UUID != want.UUID {
		return nil, nil
	}
	return []provider.Step{{Remove: have.Path, Why: "remove the volume file", Effect: provider.EffectDestroy, Destructive: true}}, nil
}
