// Package spdk is the provider of SPDK and REMOTE_SPDK pools: logical volume stores of an SPDK target,
// which exports the volumes by NVMe over fabrics itself. It drives holdfast-satellite spdk.
//
// Invariant: SPDK has no tags, so a volume's name ends with its identity. Every command names the
// volume in full and cannot hit a foreign volume.
package spdk

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	program = "holdfast-satellite"
	// readable is how much of a volume's name fits before its identity; SPDK takes 63 characters.
	readable = 26
)

// Provider drives SPDK and REMOTE_SPDK pools.
type Provider struct{}

// New makes the provider.
func New() Provider { return Provider{} }

// Kinds lists SPDK, which needs a running target, and REMOTE_SPDK.
func (Provider) Kinds() []provider.Kind {
	return []provider.Kind{{Kind: v1.ProviderKindRemoteSpdk}, {Kind: v1.ProviderKindSpdk, Tools: []provider.Tool{{Name: "SPDK",
		Argv: []string{program, "spdk", "version"}, Version: regexp.MustCompile(`SPDK v([0-9.]+)`), Package: program}}}}
}

// store and volume are what the command lists.
type store struct {
	UUID                          string
	ClusterKiB, TotalKiB, FreeKiB int64
	Volumes                       []volume
}

type volume struct {
	Name, NQN string
	KiB       int64
	Listeners []string
	Busy      bool
}

// Scan asks the target once for each pool. Devices are listed by identity, those without by name.
func (Provider) Scan(ctx context.Context, h hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{Pools: map[string]provider.PoolState{}, Devices: map[string]map[string]provider.Observed{}}
	for _, p := range pools {
		var s store
		r, err := h.Run(ctx, command(p, "list"))
		if err == nil && r.ExitCode == 0 {
			err = json.Unmarshal(r.Stdout, &s)
		}
		if err != nil {
			return provider.Observation{}, fmt.Errorf("list the volumes of pool %s: %w", p.Name, err)
		}
		obs.Pools[p.Name] = provider.PoolState{Identity: s.UUID, Err: poolFault(p, s, r),
			Space: provider.Space{TotalKiB: s.TotalKiB, FreeKiB: s.FreeKiB, GranularityKiB: s.ClusterKiB, DataPercent: -1, MetaPercent: -1}}
		obs.Devices[p.Name] = map[string]provider.Observed{}
		for _, v := range s.Volumes {
			name, id, _ := strings.Cut(v.Name, "@")
			obs.Devices[p.Name][cmp.Or(id, name)] = provider.Observed{Pool: p.Name, Name: name, UUID: id, SizeKiB: v.KiB, AllocatedKiB: v.KiB,
				Path: "spdk:" + p.Backing + "/" + v.Name, Open: v.Busy, Private: v}
		}
	}
	return obs, nil
}

func poolFault(p provider.Pool, s store, r hostio.Result) error {
	f := apierror.New(v1.FailStoragePoolConfigurationError, "The logical volume store %s of pool %s cannot be used.", p.Backing, p.Name).Ref("StorPool", p.Name)
	switch {
	case r.ExitCode != 0:
		return f.Because("%s", strings.TrimSpace(string(r.Stderr))).
			Fix("See whether SPDK runs and has this store; for a remote target check the node's properties StorDriver/RemoteSpdk.")
	case p.IdentityChanged(s.UUID):
		return f.Because("it is a different store of the same name").Fix("Bring the former store back, or remove the pool's property %s.", provider.KeyIdentity)
	}
	return nil
}

// command has the way to a remote target, with its password, as its input.
func command(p provider.Pool, verb string, args ...string) hostio.Cmd {
	c := hostio.Command(append([]string{program, "spdk", verb, "--store", p.Backing}, args...)...)
	if p.Kind == v1.ProviderKindRemoteSpdk {
		get := func(key string) string { return p.Props["StorDriver/RemoteSpdk/"+key] }
		// Plain data cannot fail.
		c.Stdin, _ = json.Marshal(map[string]string{"Host": cmp.Or(get("ApiHost"), "localhost"), "Port": get("ApiPort"), "User": get("UserName"),
			"Password": get("UserPassword"), "UserEnv": get("UserNameEnv"), "PasswordEnv": get("UserPasswordEnv")})
	}
	return c
}
