// Package spdk implements the provider for SPDK and REMOTE_SPDK pools. A pool is a logical volume store of an
// SPDK target, which exports the volumes over NVMe over Fabrics itself. The provider runs the subcommand
// "holdfast-satellite spdk".
//
// Invariant: SPDK has no tags, so the name of a volume ends with its UUID. Every command uses the full name
// and therefore cannot affect a foreign volume.
package spdk

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	satelliteBinary = "holdfast-satellite"
	// maxNamePrefixLength is the length of the part of the volume name that fits before the UUID. SPDK allows
	// 63 characters in total.
	maxNamePrefixLength = 26
)

// Provider manages SPDK and REMOTE_SPDK pools.
type Provider struct{}

// New returns the SPDK provider.
func New() Provider { return Provider{} }

// Kinds returns SPDK, which requires a running target, and REMOTE_SPDK.
func (Provider) Kinds() []provider.Kind {
	return []provider.Kind{{Kind: v1.ProviderKindRemoteSpdk}, {
		Kind: v1.ProviderKindSpdk,
		Tools: []provider.Tool{{
			Name:    "SPDK",
			Argv:    []string{satelliteBinary, "spdk", "version"},
			Version: regexp.MustCompile(`SPDK v([0-9.]+)`),
			Package: satelliteBinary,
		}},
	}}
}

// store is the output of the list command.
type store struct {
	UUID                          string
	ClusterKiB, TotalKiB, FreeKiB int64
	Volumes                       []volume
}

type volume struct {
	Name, NQN string
	KiB       int64
	Listeners []string
	Hosts     []string
	AnyHost   bool
	Busy      bool
}

// Scan queries the target once per pool. Devices are keyed by UUID, or by name if they have no UUID.
func (Provider) Scan(ctx context.Context, h hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{
		Pools:   map[string]provider.PoolState{},
		Devices: map[string]map[string]provider.ObservedDevice{},
	}
	for _, p := range pools {
		var s store
		r, err := h.Run(ctx, command(p, "list"))
		if err == nil && r.ExitCode == 0 {
			err = json.Unmarshal(r.Stdout, &s)
		}
		if err != nil {
			return provider.Observation{}, fmt.Errorf("cannot list the volumes of pool %s: %w", p.Name, err)
		}
		obs.Pools[p.Name] = provider.PoolState{
			Identity: s.UUID,
			Err:      checkPool(p, s, r),
			Space: provider.Space{
				TotalKiB:       s.TotalKiB,
				FreeKiB:        s.FreeKiB,
				GranularityKiB: s.ClusterKiB,
				DataPercent:    -1,
				MetaPercent:    -1,
			},
		}
		obs.Devices[p.Name] = map[string]provider.ObservedDevice{}
		for _, v := range s.Volumes {
			name, id, _ := strings.Cut(v.Name, "@")
			obs.Devices[p.Name][cmp.Or(id, name)] = provider.ObservedDevice{
				Pool:         p.Name,
				Name:         name,
				UUID:         id,
				SizeKiB:      v.KiB,
				AllocatedKiB: v.KiB,
				Path:         "spdk:" + p.Backing + "/" + v.Name,
				Open:         v.Busy,
				Private:      v,
			}
		}
	}
	return obs, nil
}

func checkPool(p provider.Pool, s store, r hostio.Result) error {
	f := apierror.New(v1.FailStoragePoolConfigurationError, "Cannot use logical volume store %s of pool %s.",
		p.Backing, p.Name).Ref("StorPool", p.Name)
	switch {
	case r.ExitCode != 0:
		return f.Because("%s", strings.TrimSpace(string(r.Stderr))).
			Fix("Check that SPDK is running and has this store. For a remote target, " +
				"check the node's StorDriver/RemoteSpdk properties.")
	case p.IdentityChanged(s.UUID):
		return f.Because("it is a different store with the same name").
			Fix("Restore the original store, or remove the pool's property %s.", provider.KeyIdentity)
	}
	return nil
}

// command returns a command line. For a remote target, the address and the credentials are passed on standard
// input.
func command(p provider.Pool, verb string, args ...string) hostio.Cmd {
	c := hostio.Command(append([]string{satelliteBinary, "spdk", verb, "--store", p.Backing}, args...)...)
	if p.Kind == v1.ProviderKindRemoteSpdk {
		get := func(key string) string { return p.Props["StorDriver/RemoteSpdk/"+key] }
		// Marshaling plain data cannot fail.
		c.Stdin, _ = json.Marshal(map[string]string{
			"Host":        cmp.Or(get("ApiHost"), "localhost"),
			"Port":        get("ApiPort"),
			"User":        get("UserName"),
			"Password":    get("UserPassword"),
			"UserEnv":     get("UserNameEnv"),
			"PasswordEnv": get("UserPasswordEnv"),
		})
	}
	return c
}
