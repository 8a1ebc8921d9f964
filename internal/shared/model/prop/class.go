package prop

// Class is the kind of object on which a property is set. The values are those of the API.
type Class string

// Classes of objects with properties.
const (
	Controller            Class = "CONTROLLER"
	Node                  Class = "NODE"
	StoragePool           Class = "STORAGEPOOL"
	StoragePoolDefinition Class = "STORAGEPOOL_DEFINITION"
	ResourceGroup         Class = "RESOURCE_GROUP"
	VolumeGroup           Class = "VOLUME_GROUP"
	ResourceDefinition    Class = "RESOURCE_DEFINITION"
	VolumeDefinition      Class = "VOLUME_DEFINITION"
	Resource              Class = "RESOURCE"
	Volume                Class = "VOLUME"
	NodeConnection        Class = "NODE_CONNECTION"
	ResourceConnection    Class = "RESOURCE_CONNECTION"
	Snapshot              Class = "SNAPSHOT"
	DRBDProxy             Class = "DRBD_PROXY"
	DRBDProxyLZ4          Class = "DRBD_PROXY_LZ4"
	DRBDProxyLZMA         Class = "DRBD_PROXY_LZMA"
	DRBDProxyZlib         Class = "DRBD_PROXY_ZLIB"
	DRBDProxyZstd         Class = "DRBD_PROXY_ZSTD"
)

// classSet is a bit set of classes.
type classSet uint32

// Class sets for use in the property tables. A group accepts the same properties as its definitions.
const (
	ctrl classSet = 1 << iota
	node
	pool
	poolDef
	group
	volGroup
	rscDef
	volDef
	res
	replicaVol
	nodeConn
	rscConn
	snap
	proxy
	proxyLZ4
	proxyLZMA
	proxyZlib
	proxyZstd

	rscDefOrGroup = rscDef | group
	volDefOrGroup = volDef | volGroup
	conn          = nodeConn | rscConn
	objects       = ctrl | node | pool | poolDef | rscDefOrGroup | volDefOrGroup | res | replicaVol | conn | snap
)

// Classes returns all classes in the order of their bits.
func Classes() []Class {
	return []Class{Controller, Node, StoragePool, StoragePoolDefinition, ResourceGroup, VolumeGroup, ResourceDefinition,
		VolumeDefinition, Resource, Volume, NodeConnection, ResourceConnection, Snapshot,
		DRBDProxy, DRBDProxyLZ4, DRBDProxyLZMA, DRBDProxyZlib, DRBDProxyZstd}
}

// classes returns the members of the set.
func (s classSet) classes() []Class {
	var out []Class
	for i, c := range Classes() {
		if s&(1<<i) != 0 {
			out = append(out, c)
		}
	}
	return out
}

// bit returns the set that contains only c, or the empty set if c is unknown.
func (c Class) bit() classSet {
	for i, k := range Classes() {
		if k == c {
			return 1 << i
		}
	}
	return 0
}

// DisplayName returns the name of the class, with an article, for use in messages.
func (c Class) DisplayName() string {
	switch c {
	case Controller:
		return "the controller"
	case Node:
		return "a node"
	case StoragePool:
		return "a storage pool"
	case StoragePoolDefinition:
		return "a storage pool definition"
	case ResourceGroup:
		return "a resource group"
	case VolumeGroup:
		return "a volume group"
	case ResourceDefinition:
		return "a resource definition"
	case VolumeDefinition:
		return "a volume definition"
	case Resource:
		return "a resource"
	case Volume:
		return "a volume"
	case NodeConnection:
		return "a node connection"
	case ResourceConnection:
		return "a resource connection"
	case Snapshot:
		return "a snapshot"
	}
	return "the DRBD proxy settings"
}
