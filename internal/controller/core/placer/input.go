package placer

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// Pool is a storage pool as the placer sees it.
type Pool struct {
	Node string
	Name string
	Kind v1.ProviderKind
	// Thin pools allocate space on write and may be oversubscribed.
	Thin bool
	// Diskless pools hold replicas without a disk.
	Diskless bool
	// CapacityKnown is false until the satellite has reported FreeKiB and TotalKiB.
	CapacityKnown bool
	FreeKiB       int64
	TotalKiB      int64
	// Problem is why the satellite cannot use the pool; nil if it has reported no problem.
	Problem *v1.ApiCallRc
	// ReservedKiB is the provisioned space: the usable sizes of all volumes plus the space that snapshots
	// occupy.
	ReservedKiB int64
	// PendingKiB is the space of pending requests, which neither FreeKiB nor ReservedKiB reflects yet.
	PendingKiB int64
	// RatioFree and RatioTotal limit the oversubscription of thin pools. See Ratios.
	RatioFree  float64
	RatioTotal float64
	// MinThinFree is the free space that a thin pool must have to be eligible. The zero value requires none.
	// See DefaultMinThinFree.
	MinThinFree MinThinFree
	// MinIOSizeBytes is the minimum write size of the backing devices. Zero means 512.
	MinIOSizeBytes int64
	// SharedSpace names the storage that this pool shares with pools of other nodes.
	SharedSpace string
	// NoAutoplace is true if the AutoplaceTarget property is false for this pool.
	NoAutoplace bool
	// MaxVolumeKiB, if it is set, further limits the size of new volumes in a thin pool.
	MaxVolumeKiB *int64
	// IsFull is true if the pool has run out of space. It may then report no capacity.
	IsFull bool
	// HasFailingDisk is true if SMART predicts the failure of one of its disks.
	HasFailingDisk bool
	// MaxThroughput is the throughput capacity of the pool, and UsedThroughput is the sum of its volumes'
	// limits. The user chooses the unit.
	MaxThroughput  int64
	UsedThroughput int64
}

// Node is a node as the placer sees it.
type Node struct {
	Name  string
	Props map[string]string
	// Online means connected and authenticated. OfflineReason explains to the user why a node is not online.
	Online        bool
	OfflineReason string
	Evacuating    bool
	Maintenance   bool
	Evicted       bool
	Deleting      bool
	// NoAutoplace is true if the AutoplaceTarget property is false for the node or the entire cluster.
	NoAutoplace bool
	// Layers and Providers are the layers and providers that the satellite supports. UnsupportedReasons maps
	// each unsupported kind to the reason.
	Layers             map[v1.LayerType]bool
	Providers          map[v1.ProviderKind]bool
	UnsupportedReasons map[string]string
	// SupportsMixing is true if the node's DRBD can replicate between storage kinds that require mixing to be
	// allowed.
	SupportsMixing bool
	// ResourceCount is the number of resources on the node.
	ResourceCount int
}

// Replica is one deployed resource of the definition that is being placed.
type Replica struct {
	Node        string
	Pool        string
	Kind        v1.ProviderKind
	SharedSpace string
	// OtherKinds lists the pool kinds of the replica's other volumes, if they differ from Kind. A new replica
	// has all of its volumes in one pool, which must be compatible with each of these kinds.
	OtherKinds []v1.ProviderKind
	// Diskless replicas have no storage. A Tiebreaker is a diskless replica that only votes.
	Diskless   bool
	Tiebreaker bool
	// SkipDisk means that the backing disk failed and is not in use.
	SkipDisk bool
	Deleting bool
	// Leaving is set for a replica that no longer counts but keeps replicating until other replicas are in
	// sync, so its storage kind still matters.
	Leaving bool
	// InUse, UpToDate, Ready (connected to its peers) and InGrace (too new to be moved) are used only by
	// Unplace.
	InUse    bool
	UpToDate bool
	Ready    bool
	InGrace  bool
}
