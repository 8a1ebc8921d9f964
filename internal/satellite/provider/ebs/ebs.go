// Package ebs is the provider of EBS_INIT pools: volumes of Amazon's Elastic Block Store, attached to
// the instance that the satellite runs on; and of EBS_TARGET pools, whose volumes any instance of the
// zone can attach. It drives a command of the satellite's own program,
// holdfast-satellite ebs.
//
// Invariant: the keys of the service go to the command's input alone, which is never shown.
package ebs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	program = "holdfast-satellite"
	gibKiB  = 1 << 20
	// maxGiB is the largest volume of the usual types.
	maxGiB = 16 << 10
)

// Properties of volumes.
const (
	keyType = "EBS/VolumeType"
	keyTags = "EBS/Tags/"
	// usualType is what volumes are where nobody says anything.
	usualType = "gp2"
)

// Provider drives EBS_INIT pools.
type Provider struct{}

var _ provider.Provider = Provider{}

// New makes the provider.
func New() Provider { return Provider{} }

// Kinds lists EBS_INIT, which only instances of EC2 can have, and EBS_TARGET.
func (Provider) Kinds() []provider.Kind {
	return []provider.Kind{{Kind: v1.ProviderKindEbsInit, Tools: []provider.Tool{{Name: "EC2", Argv: []string{program, "ebs", "version"},
		Version: regexp.MustCompile(`EC2 (i-[0-9a-f]+)`), Package: program}}}, {Kind: v1.ProviderKindEbsTarget}}
}

// volume is what the command lists.
type volume struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	UUID      string `json:"uuid"`
	GiB       int64  `json:"gib"`
	Path      string `json:"path"`
	Open      bool   `json:"open"`
	Elsewhere string `json:"elsewhere"`
	Borrowed  bool   `json:"borrowed"`
}

// Scan asks the service once for each pool. One that does not answer keeps no other back.
func (Provider) Scan(ctx context.Context, h hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{Pools: map[string]provider.PoolState{}, Devices: map[string]map[string]provider.Observed{}}
	for _, p := range pools {
		list, err := look(ctx, h, p)
		if _, told := apierror.As(err); err != nil && !told {
			return provider.Observation{}, err
		}
		free := provider.Space{TotalKiB: maxGiB * gibKiB, FreeKiB: maxGiB * gibKiB, DataPercent: -1, MetaPercent: -1, GranularityKiB: gibKiB}
		obs.Pools[p.Name] = provider.PoolState{Space: free, Err: err}
		obs.Devices[p.Name] = devices(p, list)
	}
	return obs, nil
}

func look(ctx context.Context, h hostio.Host, p provider.Pool) ([]volume, error) {
	if p.Remote == nil {
		return nil, apierror.New(v1.FailNotFoundCryptKey, "The volumes of pool %s cannot be looked at.", p.Name).
			Because("the satellite does not know the keys of remote '%s'", p.Backing).
			Fix("Enter the master passphrase, by which the controller keeps them, and see 'remote list'. Volumes that are attached go on.").Ref("StorPool", p.Name)
	}
	r, err := h.Run(ctx, command(p, "list"))
	if err != nil {
		return nil, fmt.Errorf("list the volumes of pool %s: %w", p.Name, err)
	}
	if r.ExitCode != 0 {
		return nil, apierror.New(v1.FailStoragePoolConfigurationError, "The volumes of pool %s cannot be looked at.", p.Name).
			Because("%s", strings.TrimSpace(string(r.Stderr))).Fix("See whether remote '%s' has the right endpoint, region and keys.", p.Backing).Ref("StorPool", p.Name)
	}
	var list []volume
	if err := json.Unmarshal(r.Stdout, &list); err != nil {
		return nil, fmt.Errorf("list the volumes of pool %s: %w", p.Name, err)
	}
	return list, nil
}

// devices are the volumes by name. Of several with one name none is ours.
func devices(p provider.Pool, list []volume) map[string]provider.Observed {
	out := map[string]provider.Observed{}
	for _, v := range list {
		d := provider.Observed{Pool: p.Name, Name: v.Name, UUID: v.UUID, SizeKiB: v.GiB * gibKiB, AllocatedKiB: v.GiB * gibKiB, Path: v.Path, Open: v.Open,
			Notes: map[string]string{noteID: v.ID}}
		if v.Elsewhere != "" {
			d.Notes[noteElsewhere] = v.Elsewhere
		}
		if p.Kind == v1.ProviderKindEbsTarget {
			d.Path = "ebs:" + v.ID
		}
		if v.Borrowed {
			// By identity: the volumes of targets take no names in this pool.
			d.Notes[noteBorrowed] = "true"
			out[v.UUID] = d
			continue
		}
		if v.UUID == "" && v.Elsewhere == "" {
			d.Notes[provider.NoteUntagged] = v.ID
		}
		if first, twice := out[v.Name]; twice {
			d.UUID, d.Notes = "", map[string]string{noteID: first.Notes[noteID] + " and " + v.ID}
		}
		out[v.Name] = d
	}
	return out
}

// command is a command line with the way to the service as its input.
func command(p provider.Pool, verb string, args ...string) hostio.Cmd {
	// Plain data cannot fail.
	input, _ := json.Marshal(map[string]string{"endpoint": p.Remote.Endpoint, "region": p.Remote.Region, "zone": p.Remote.Zone,
		"access_key": p.Remote.AccessKey, "secret_key": p.Remote.SecretKey})
	return hostio.Cmd{Argv: append([]string{program, "ebs", verb, "--pool", p.Name}, args...), Stdin: input}
}

func gib(sizeKiB int64) int64 { return (sizeKiB + gibKiB - 1) / gibKiB }

// options are the type and the tags of a new volume; its own properties win over those of the pool.
func options(pool provider.Pool, want provider.Volume) []string {
	props := maps.Clone(pool.Props)
	if props == nil {
		props = map[string]string{}
	}
	maps.Copy(props, want.Props)
	out := []string{"--type", cmp.Or(props[keyType], usualType)}
	var tags []string
	for key, value := range props {
		if name, is := strings.CutPrefix(key, keyTags); is {
			tags = append(tags, name+"="+value)
		}
	}
	slices.Sort(tags)
	for _, t := range tags {
		out = append(out, "--tag", t)
	}
	return append(out, "--gib", strconv.FormatInt(gib(want.SizeKiB), 10))
}
