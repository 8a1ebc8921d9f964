package prop

import "slices"

// Scope holds the objects from which a replica, volume or storage pool inherits properties. Its methods
// return the levels in order of precedence, most specific first. Empty levels have no effect.
type Scope struct {
	Volume             Level
	Resource           Level
	VolumeDefinition   Level
	VolumeGroup        Level
	ResourceDefinition Level
	ResourceGroup      Level
	// Pools holds one storage pool, or the pools of all volumes of a replica in volume order.
	Pools              []Level
	PoolDefinition     Level
	Node               Level
	NodeConnection     Level
	ResourceConnection Level
	Controller         Level
}

// DiskOptions returns the precedence for DRBD disk options and other per-volume settings.
func (s *Scope) DiskOptions() []Level {
	return []Level{s.Volume, s.Resource, s.VolumeDefinition, s.VolumeGroup, s.ResourceDefinition, s.ResourceGroup,
		s.Node, s.Controller}
}

// ResourceOptions returns the precedence for options that apply to an entire replica.
func (s *Scope) ResourceOptions() []Level {
	return []Level{s.Resource, s.ResourceDefinition, s.ResourceGroup, s.Node, s.Controller}
}

// ConnectionOptions returns the precedence for the DRBD net and peer-device options of a pair of replicas.
func (s *Scope) ConnectionOptions() []Level {
	return []Level{s.ResourceConnection, s.ResourceDefinition, s.NodeConnection, s.ResourceGroup, s.Controller}
}

// PathOptions returns the precedence for the network paths between two replicas.
func (s *Scope) PathOptions() []Level {
	return []Level{s.ResourceConnection, s.NodeConnection}
}

// DefinitionOptions returns the precedence for settings that apply to all replicas of a definition.
func (s *Scope) DefinitionOptions() []Level {
	return []Level{s.ResourceDefinition, s.ResourceGroup, s.Controller}
}

// VolumeDefinitionOptions returns the precedence for settings that apply to one volume of all replicas.
func (s *Scope) VolumeDefinitionOptions() []Level {
	return []Level{s.VolumeDefinition, s.VolumeGroup, s.ResourceDefinition, s.ResourceGroup, s.Controller}
}

// BlockSizeOptions returns the precedence for the automatic management of DRBD's block size.
func (s *Scope) BlockSizeOptions() []Level {
	return []Level{s.VolumeDefinition, s.ResourceDefinition, s.VolumeGroup, s.ResourceGroup, s.Controller}
}

// AutoDiskfulOptions returns the precedence for DrbdOptions/auto-diskful.
func (s *Scope) AutoDiskfulOptions() []Level {
	return []Level{s.Resource, s.Node, s.ResourceDefinition, s.ResourceGroup, s.Controller}
}

// PoolOptions returns the precedence for storage pool options.
func (s *Scope) PoolOptions() []Level {
	return slices.Concat(s.Pools, []Level{s.PoolDefinition, s.Node, s.Controller})
}

// PoolAndResourceOptions returns the precedence for PrefNic and DrbdOptions/SkipDisk.
func (s *Scope) PoolAndResourceOptions() []Level { return slices.Concat(s.Pools, s.ResourceOptions()) }

// NVMeInterfaceOptions returns the precedence for the network interface of an NVMe target.
func (s *Scope) NVMeInterfaceOptions() []Level {
	return slices.Concat([]Level{s.Resource}, s.Pools, s.NodeOptions())
}

// StorageOptions returns the precedence for the settings of a volume's storage provider and layers.
func (s *Scope) StorageOptions() []Level {
	return []Level{s.Volume, s.Resource, s.VolumeDefinition, s.ResourceDefinition, s.VolumeGroup, s.ResourceGroup}
}

// PeerVolumeOptions returns the precedence for the DRBD peer-device options of one volume on two replicas.
func (s *Scope) PeerVolumeOptions(peer *Scope) []Level {
	return []Level{s.Volume, peer.Volume, s.VolumeDefinition, s.VolumeGroup}
}

// PoolPrecedence returns the precedence for StorPoolName, which selects the pool of a volume.
func (s *Scope) PoolPrecedence() []Level {
	return []Level{s.Volume, s.Resource, s.VolumeDefinition, s.ResourceDefinition, s.VolumeGroup,
		s.ResourceGroup, s.Node}
}

// MetaPoolPrecedence returns the precedence for StorPoolNameDrbdMeta, which selects the pool of DRBD's external
// metadata.
func (s *Scope) MetaPoolPrecedence() []Level {
	return []Level{s.VolumeDefinition, s.VolumeGroup, s.Resource, s.ResourceDefinition, s.ResourceGroup, s.Node}
}

// NodeOptions returns the precedence for node options.
func (s *Scope) NodeOptions() []Level { return []Level{s.Node, s.Controller} }
