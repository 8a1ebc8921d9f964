package plan

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	api "github.com/holdfast-storage/holdfast/api/v1"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// Pool is a storage pool in the terms of the storage controller.
type Pool struct {
	Name, Provider string
	// Backing is the volume group, thin pool, zpool or directory.
	Backing string
	Props   map[string]string
	// Devices are the devices from which the pool is created, or by which it is extended.
	Devices []string
	// CreateArgs holds the arguments for the tools that create the pool from devices.
	CreateArgs api.PhysicalStorageCreate
}

// Pools converts the storage pools of a satellite for the given node.
func Pools(pools []v1.StoragePool, n *corev1.Node) ([]Pool, error) {
	var out []Pool
	for _, p := range pools {
		props, err := ResolveProps(p.Properties, n)
		if err != nil {
			return nil, fmt.Errorf("storage pool %s: %w", p.Name, err)
		}
		converted, err := convertPool(p)
		if err != nil {
			return nil, fmt.Errorf("storage pool %s: %w", p.Name, err)
		}
		converted.Name, converted.Props = p.Name, props
		if p.Source != nil {
			converted.Devices, converted.CreateArgs.RaidLevel = p.Source.HostDevices, p.Source.RaidLevel
		}
		out = append(out, converted)
	}
	return out, nil
}

func convertPool(p v1.StoragePool) (Pool, error) {
	var all []Pool
	if k := p.LvmPool; k != nil {
		all = append(all, Pool{
			Provider: "LVM",
			Backing:  cmp.Or(k.VolumeGroup, p.Name),
			CreateArgs: api.PhysicalStorageCreate{
				PVCreateArguments: k.PhysicalVolumeCreateArguments,
				VGCreateArguments: k.VolumeGroupCreateArguments,
			},
		})
	}
	if k := p.LvmThinPool; k != nil {
		thin := cmp.Or(k.ThinPool, p.Name)
		all = append(all, Pool{
			Provider: "LVM_THIN",
			Backing:  cmp.Or(k.VolumeGroup, "linstor_"+thin) + "/" + thin,
			CreateArgs: api.PhysicalStorageCreate{
				PVCreateArguments: k.PhysicalVolumeCreateArguments,
				VGCreateArguments: k.VolumeGroupCreateArguments,
				LVCreateArguments: k.LogicalVolumeCreateArguments,
			},
		})
	}
	if k := p.FilePool; k != nil {
		all = append(all, Pool{Provider: "FILE", Backing: cmp.Or(k.Directory, "/var/lib/linstor-pools/"+p.Name)})
	}
	if k := p.FileThinPool; k != nil {
		all = append(all, Pool{Provider: "FILE_THIN", Backing: cmp.Or(k.Directory, "/var/lib/linstor-pools/"+p.Name)})
	}
	if k := p.ZfsPool; k != nil {
		all = append(all, Pool{
			Provider:   "ZFS",
			Backing:    cmp.Or(k.ZPool, p.Name),
			CreateArgs: api.PhysicalStorageCreate{ZpoolCreateArguments: k.ZpoolCreateArguments},
		})
	}
	if k := p.ZfsThinPool; k != nil {
		all = append(all, Pool{
			Provider:   "ZFS_THIN",
			Backing:    cmp.Or(k.ZPool, p.Name),
			CreateArgs: api.PhysicalStorageCreate{ZpoolCreateArguments: k.ZpoolCreateArguments},
		})
	}
	if len(all) != 1 {
		return Pool{}, fmt.Errorf("it has %d pool types; set exactly one of lvmPool, lvmThinPool, filePool, "+
			"fileThinPool, zfsPool and zfsThinPool", len(all))
	}
	d := all[0].Backing
	validDirectory := path.IsAbs(d) && path.Clean(d) == d && d != "/"
	if strings.HasPrefix(all[0].Provider, "FILE") && !validDirectory {
		return Pool{}, fmt.Errorf("field directory: %q is not an absolute and clean path", d)
	}
	return all[0], nil
}
