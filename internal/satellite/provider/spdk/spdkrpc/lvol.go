package spdkrpc

import (
	"context"
	"encoding/json"
	"io"
	"strings"
)

type bdev struct {
	Name      string
	Aliases   []string
	Claimed   bool
	BlockSize int64 `json:"block_size"`
	Blocks    int64 `json:"num_blocks"`
}

func (b bdev) kib() int64 { return b.BlockSize * b.Blocks >> 10 }

func (e Endpoint) bdev(ctx context.Context, alias string) (bdev, error) {
	var found [1]bdev
	err := e.call(ctx, "bdev_get_bdevs", params{"name": alias}, &found)
	return found[0], err
}

// grow resizes a volume. Unlike SPDK's own method, it never shrinks it.
func (e Endpoint) grow(ctx context.Context, alias string, mib int64) error {
	b, err := e.bdev(ctx, alias)
	if err != nil || b.kib() >= mib<<10 {
		return err
	}
	return e.call(ctx, "bdev_lvol_resize", params{"name": alias, "size_in_mib": mib}, nil)
}

// volume is a logical volume in the output of list.
type volume struct {
	Name string
	KiB  int64
	// NQN is the Holdfast subsystem that exports the volume, and Listeners are that subsystem's listeners as
	// "transport address port".
	NQN       string
	Listeners []string
	// Hosts, which is sorted, may connect to the subsystem, or every host if AnyHost is set.
	Hosts   []string
	AnyHost bool
	// Busy reports that another SPDK component has claimed the volume.
	Busy bool
}

// list prints a logical volume store and its volumes as JSON.
func (e Endpoint) list(ctx context.Context, store string, out io.Writer) error {
	var stores [1]struct {
		UUID    string
		Cluster int64 `json:"cluster_size"`
		Total   int64 `json:"total_data_clusters"`
		Free    int64 `json:"free_clusters"`
	}
	if err := e.call(ctx, "bdev_lvol_get_lvstores", params{"lvs_name": store}, &stores); err != nil {
		return err
	}
	var bdevs []bdev
	if err := e.call(ctx, "bdev_get_bdevs", nil, &bdevs); err != nil {
		return err
	}
	subsystems, err := e.subsystems(ctx)
	if err != nil {
		return err
	}
	var volumes []volume
	for _, b := range bdevs {
		for _, alias := range b.Aliases {
			if name, inStore := strings.CutPrefix(alias, store+"/"); inStore {
				volumes = append(volumes, describe(name, b, subsystems))
			}
		}
	}
	s := stores[0]
	return json.NewEncoder(out).Encode(params{
		"UUID":       s.UUID,
		"ClusterKiB": s.Cluster >> 10,
		"TotalKiB":   s.Total * s.Cluster >> 10,
		"FreeKiB":    s.Free * s.Cluster >> 10,
		"Volumes":    volumes,
	})
}

func describe(name string, b bdev, subsystems []subsystem) volume {
	s, nsid := findExport(subsystems, b)
	v := volume{Name: name, KiB: b.kib(), NQN: s.NQN, Hosts: s.hostNames(), AnyHost: s.AnyHost,
		Busy: b.Claimed && nsid == 0}
	for _, l := range s.Listeners {
		v.Listeners = append(v.Listeners, l.String())
	}
	return v
}
