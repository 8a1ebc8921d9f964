// Package ebs implements the provider for Amazon Elastic Block Store. The volumes of an EBS_INIT pool are
// attached to the instance that the satellite runs on. The volumes of an EBS_TARGET pool can be attached by
// any instance in the availability zone. The provider runs the subcommand "holdfast-satellite ebs".
//
// Invariant: the AWS credentials are passed only on the command's standard input, which is never displayed.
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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	satelliteBinary = "holdfast-satellite"
	kibPerGiB       = 1 << 20
	// maxGiB is the maximum size of the common volume types.
	maxGiB = 16 << 10
)

// Volume property keys.
const (
	keyType = "EBS/VolumeType"
	keyTags = "EBS/Tags/"
	// defaultType is the volume type that is used if none is configured.
	defaultType = "gp2"
)

// Provider manages EBS_INIT and EBS_TARGET pools.
type Provider struct{}

var _ provider.Provider = Provider{}

// New returns the EBS provider.
func New() Provider { return Provider{} }

// Kinds returns EBS_INIT, which requires an EC2 instance, and EBS_TARGET.
func (Provider) Kinds() []provider.Kind {
	return []provider.Kind{{
		Kind: v1.ProviderKindEbsInit,
		Tools: []provider.Tool{{Name: "EC2", Argv: []string{satelliteBinary, "ebs", "version"},
			Version: regexp.MustCompile(`EC2 (i-[0-9a-f]+)`), Package: satelliteBinary}},
	}, {Kind: v1.ProviderKindEbsTarget}}
}

// volume is one entry in the output of the list command.
type volume struct {
	ID            string `json:"id"`
	Name          string `json:"name"`
	UUID          string `json:"uuid"`
	GiB           int64  `json:"gib"`
	Path          string `json:"path"`
	Open          bool   `json:"open"`
	OtherInstance string `json:"elsewhere"`
	OwnedByTarget bool   `json:"borrowed"`
}

// Scan queries EC2 once per pool. A pool whose query is rejected does not affect the other pools.
func (Provider) Scan(ctx context.Context, h hostio.Host, pools []provider.Pool) (provider.Observation, error) {
	obs := provider.Observation{
		Pools:   map[string]provider.PoolState{},
		Devices: map[string]map[string]provider.ObservedDevice{},
	}
	for _, p := range pools {
		list, err := listVolumes(ctx, h, p)
		if _, isAPIError := apierror.As(err); err != nil && !isAPIError {
			return provider.Observation{}, err
		}
		space := provider.Space{
			TotalKiB:       maxGiB * kibPerGiB,
			FreeKiB:        maxGiB * kibPerGiB,
			DataPercent:    -1,
			MetaPercent:    -1,
			GranularityKiB: kibPerGiB,
		}
		obs.Pools[p.Name] = provider.PoolState{Space: space, Err: err}
		obs.Devices[p.Name] = devicesByName(p, list)
	}
	return obs, nil
}

func listVolumes(ctx context.Context, h hostio.Host, p provider.Pool) ([]volume, error) {
	if p.Remote == nil {
		return nil, apierror.New(v1.FailNotFoundCryptKey, "Cannot list the volumes of pool %s.", p.Name).
			Because("the satellite does not have the credentials of remote '%s'", p.Backing).
			Fix("Enter the master passphrase, which protects the credentials on the controller, "+
				"and check 'remote list'. Attached volumes keep working.").Ref("StorPool", p.Name)
	}
	r, err := h.Run(ctx, command(p, "list"))
	if err != nil {
		return nil, fmt.Errorf("cannot list the volumes of pool %s: %w", p.Name, err)
	}
	if r.ExitCode != 0 {
		return nil, apierror.New(v1.FailStoragePoolConfigurationError, "Cannot list the volumes of pool %s.", p.Name).
			Because("%s", strings.TrimSpace(string(r.Stderr))).
			Fix("Check the endpoint, region and credentials of remote '%s'.", p.Backing).Ref("StorPool", p.Name)
	}
	var list []volume
	if err := json.Unmarshal(r.Stdout, &list); err != nil {
		return nil, fmt.Errorf("cannot list the volumes of pool %s: %w", p.Name, err)
	}
	return list, nil
}

// devicesByName returns the volumes by name. If several volumes have the same name, all of them count as
// foreign.
func devicesByName(p provider.Pool, list []volume) map[string]provider.ObservedDevice {
	out := map[string]provider.ObservedDevice{}
	for _, v := range list {
		d := provider.ObservedDevice{
			Pool:         p.Name,
			Name:         v.Name,
			UUID:         v.UUID,
			SizeKiB:      v.GiB * kibPerGiB,
			AllocatedKiB: v.GiB * kibPerGiB,
			Path:         v.Path,
			Open:         v.Open,
			Notes:        map[string]string{noteID: v.ID},
		}
		if v.OtherInstance != "" {
			d.Notes[noteOtherInstance] = v.OtherInstance
		}
		if p.Kind == v1.ProviderKindEbsTarget {
			d.Path = "ebs:" + v.ID
		}
		if v.OwnedByTarget {
			// Key by UUID, because a volume that belongs to an EBS target may have the same name as a volume
			// of this pool.
			d.Notes[noteOwnedByTarget] = "true"
			out[v.UUID] = d
			continue
		}
		if v.UUID == "" && v.OtherInstance == "" {
			d.Notes[provider.NoteUntagged] = v.ID
		}
		if first, duplicate := out[v.Name]; duplicate {
			d.UUID, d.Notes = "", map[string]string{noteID: first.Notes[noteID] + " and " + v.ID}
		}
		out[v.Name] = d
	}
	return out
}

// command returns a command line that receives the endpoint and credentials on standard input.
func command(p provider.Pool, verb string, args ...string) hostio.Cmd {
	// Marshaling plain data cannot fail.
	input, _ := json.Marshal(map[string]string{
		"endpoint":   p.Remote.Endpoint,
		"region":     p.Remote.Region,
		"zone":       p.Remote.Zone,
		"access_key": p.Remote.AccessKey,
		"secret_key": p.Remote.SecretKey,
	})
	return hostio.Cmd{Argv: append([]string{satelliteBinary, "ebs", verb, "--pool", p.Name}, args...), Stdin: input}
}

func roundUpToGiB(sizeKiB int64) int64 { return (sizeKiB + kibPerGiB - 1) / kibPerGiB }

// createArgs returns the type, tag and size arguments for a new volume. The volume's properties override the
// pool's.
func createArgs(pool provider.Pool, want provider.Volume) []string {
	props := maps.Clone(pool.Props)
	if props == nil {
		props = map[string]string{}
	}
	maps.Copy(props, want.Props)
	out := []string{"--type", cmp.Or(props[keyType], defaultType)}
	var tags []string
	for key, value := range props {
		if name, ok := strings.CutPrefix(key, keyTags); ok {
			tags = append(tags, name+"="+value)
		}
	}
	slices.Sort(tags)
	for _, t := range tags {
		out = append(out, "--tag", t)
	}
	return append(out, "--gib", strconv.FormatInt(roundUpToGiB(want.SizeKiB), 10))
}
