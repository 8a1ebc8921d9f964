// Package diskless implements the provider for pools without storage. A resource in such a pool has no
// devices on its node, and reads and writes over the network.
//
// Invariant: the provider never accesses the node, not even to scan it.
package diskless

import (
	"context"
	"math"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Provider manages DISKLESS pools.
type Provider struct{}

var _ provider.Provider = Provider{}

// New returns the diskless provider.
func New() Provider { return Provider{} }

// Kinds returns DISKLESS.
func (Provider) Kinds() []provider.Kind { return []provider.Kind{{Kind: v1.ProviderKindDiskless}} }

// Scan reports every pool as usable, with unlimited space and no devices.
func (Provider) Scan(_ context.Context, _ hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{
		Pools:   map[string]provider.PoolState{},
		Devices: map[string]map[string]provider.ObservedDevice{},
	}
	for _, p := range pools {
		obs.Pools[p.Name] = provider.PoolState{Space: provider.Space{
			TotalKiB: math.MaxInt64, FreeKiB: math.MaxInt64, DataPercent: -1, MetaPercent: -1, GranularityKiB: 1,
		}}
		obs.Devices[p.Name] = map[string]provider.ObservedDevice{}
	}
	return obs, nil
}

// Plan returns no steps.
func (Provider) Plan(
	provider.Pool, provider.PoolState, provider.Volume, *provider.ObservedDevice,
) ([]provider.Step, error) {
	return nil, nil
}

// PlanDelete returns no steps.
func (Provider) PlanDelete(provider.Pool, provider.Volume, *provider.ObservedDevice) ([]provider.Step, error) {
	return nil, nil
}
