package model

import (
	"fmt"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// World is an immutable snapshot of the cluster state.
type World struct {
	// Rev is the revision of the durable state.
	Rev uint64

	Controllers     Table[Controller]
	Authorities     Table[Authority]
	Nodes           Table[Node]
	PoolDefinitions Table[PoolDefinition]
	Pools           Table[Pool]
	Groups          Table[Group]
	Definitions     Table[Definition]
	Resources       Table[Resource]
	NodeConns       Table[NodeConnection]
	ResourceConns   Table[ResourceConnection]
	KeyValueStores  Table[KeyValueStore]
	Snapshots       Table[SnapshotDefinition]
	Remotes         Table[Remote]
	Schedules       Table[Schedule]
	Receivers       Table[Receiver]
	Silences        Table[v1.Silence]
	Files           Table[ExternalFile]
	Tokens          Table[Token]
	WebSessions     Table[WebSession]
	Targets         Table[Target]
	Transfers       Table[Transfer]
	SpaceDays       Table[SpaceDay]
	Operations      Table[Operation]
	Trash           Table[TrashEntry]

	// The status tables are volatile: they are filled from satellite reports and are never stored.
	NodeStatus     Table[NodeStatus]
	PoolStatus     Table[PoolStatus]
	ResourceStatus Table[ResourceStatus]
	SnapshotStatus Table[SnapshotStatus]
	// master is the unlocked master key; nil while it is locked. It is volatile.
	master *unlockedKey
	status ControllerStatus

	// byNode indexes replicas by NODE/DEFINITION.
	byNode Table[Resource]
	// byPool indexes replicas by NODE/POOL/DEFINITION, for the pools of all volumes and their parts.
	byPool Table[Resource]
	// byGroup indexes definitions by GROUP/DEFINITION.
	byGroup Table[Definition]
	// reservations is keyed by NODE/POOL. counts holds the number of replicas by NODE.
	reservations  sortedMap
	replicaCounts sortedMap
	// sharedCache is common to a World and all Worlds derived from it; see SharedCache.
	// It is a sync.Map, whose type is hidden for the same reason as in sortedMap.
	sharedCache interface {
		Load(key any) (any, bool)
		LoadOrStore(key, value any) (any, bool)
	}
	// minors holds the DRBD minor numbers in use, and ports holds the TCP ports in use on each node.
	minors, ports numberSet
	// retiredPorts holds the RetiredPorts of all definitions, by node.
	retiredPorts numberSet
	// copyMu serializes copies of this World, because copying a B-tree writes to the original.
	copyMu sync.Mutex
}

// NewWorld returns the state of an empty cluster.
func NewWorld() *World {
	return &World{
		Controllers:     newTable[Controller](),
		Authorities:     newTable[Authority](),
		Nodes:           newTable[Node](),
		PoolDefinitions: newTable[PoolDefinition](),
		Pools:           newTable[Pool](),
		Groups:          newTable[Group](),
		Definitions:     newTable[Definition](),
		Resources:       newTable[Resource](),
		NodeConns:       newTable[NodeConnection](),
		ResourceConns:   newTable[ResourceConnection](),
		KeyValueStores:  newTable[KeyValueStore](),
		Snapshots:       newTable[SnapshotDefinition](),
		Remotes:         newTable[Remote](),
		Schedules:       newTable[Schedule](),
		Receivers:       newTable[Receiver](),
		Silences:        newTable[v1.Silence](),
		Files:           newTable[ExternalFile](),
		Tokens:          newTable[Token](),
		WebSessions:     newTable[WebSession](),
		Targets:         newTable[Target](),
		Transfers:       newTable[Transfer](),
		SpaceDays:       newTable[SpaceDay](),
		Operations:      newTable[Operation](),
		Trash:           newTable[TrashEntry](),
		NodeStatus:      newTable[NodeStatus](),
		PoolStatus:      newTable[PoolStatus](),
		ResourceStatus:  newTable[ResourceStatus](),
		SnapshotStatus:  newTable[SnapshotStatus](),
		byNode:          newTable[Resource](),
		byPool:          newTable[Resource](),
		byGroup:         newTable[Definition](),
		reservations:    newMap(),
		replicaCounts:   newMap(),
		sharedCache:     &sync.Map{},
		minors:          newNumberSet(),
		ports:           newNumberSet(),
		retiredPorts:    newNumberSet(),
	}
}

func (w *World) copy() *World {
	w.copyMu.Lock()
	defer w.copyMu.Unlock()
	return &World{
		Rev:             w.Rev,
		Controllers:     copyTable(w.Controllers),
		Authorities:     copyTable(w.Authorities),
		Nodes:           copyTable(w.Nodes),
		PoolDefinitions: copyTable(w.PoolDefinitions),
		Pools:           copyTable(w.Pools),
		Groups:          copyTable(w.Groups),
		Definitions:     copyTable(w.Definitions),
		Resources:       copyTable(w.Resources),
		NodeConns:       copyTable(w.NodeConns),
		ResourceConns:   copyTable(w.ResourceConns),
		KeyValueStores:  copyTable(w.KeyValueStores),
		Snapshots:       copyTable(w.Snapshots),
		Remotes:         copyTable(w.Remotes),
		Schedules:       copyTable(w.Schedules),
		Receivers:       copyTable(w.Receivers),
		Silences:        copyTable(w.Silences),
		Files:           copyTable(w.Files),
		Tokens:          copyTable(w.Tokens),
		WebSessions:     copyTable(w.WebSessions),
		Targets:         copyTable(w.Targets),
		Transfers:       copyTable(w.Transfers),
		SpaceDays:       copyTable(w.SpaceDays),
		Operations:      copyTable(w.Operations),
		Trash:           copyTable(w.Trash),
		NodeStatus:      copyTable(w.NodeStatus),
		PoolStatus:      copyTable(w.PoolStatus),
		ResourceStatus:  copyTable(w.ResourceStatus),
		SnapshotStatus:  copyTable(w.SnapshotStatus),
		master:          w.master,
		status:          w.status,
		byNode:          copyTable(w.byNode),
		byPool:          copyTable(w.byPool),
		byGroup:         copyTable(w.byGroup),
		reservations:    w.reservations.copy(),
		replicaCounts:   w.replicaCounts.copy(),
		sharedCache:     w.sharedCache,
		minors:          w.minors.copy(),
		ports:           w.ports.copy(),
		retiredPorts:    w.retiredPorts.copy(),
	}
}

// Controller returns the cluster-wide settings, or nil if they have never been stored.
func (w *World) Controller() *Controller {
	c, _ := w.Controllers.Get(controllerKey)
	return c
}

// ClusterCA returns the cluster's certificate authority, or nil before the first start.
func (w *World) ClusterCA() *Authority {
	a, _ := w.Authorities.Get(controllerKey)
	return a
}

// Props returns the controller's properties.
func (w *World) Props() map[string]string {
	if c := w.Controller(); c != nil {
		return c.Props
	}
	return nil
}

// SharedCache returns the value for key that this World shares with all its ancestors and descendants, calling
// create on first use. It is meant for caches of results that are derived from rarely changing state. The
// results must depend only on that state, so that the presence of the cache is not observable. The value must
// be safe for concurrent use.
func (w *World) SharedCache(key any, create func() any) any {
	if v, ok := w.sharedCache.Load(key); ok {
		return v
	}
	v, _ := w.sharedCache.LoadOrStore(key, create())
	return v
}

// ResourcesOn iterates over the replicas on a node.
func (w *World) ResourcesOn(node string) func(yield func(*Resource) bool) {
	return w.byNode.Under(node)
}

// ResourcesIn iterates over the replicas that have a volume or a volume part in a pool.
func (w *World) ResourcesIn(node, pool string) func(yield func(*Resource) bool) {
	return w.byPool.Under(node, pool)
}

// DefinitionsOf iterates over the definitions of a resource group.
func (w *World) DefinitionsOf(group string) func(yield func(*Definition) bool) {
	return w.byGroup.Under(group)
}

// recordKind maps a kind of stored record to its table. A new kind of object needs one line in kinds.
type recordKind struct {
	name string
	// read decodes a record and returns a function that adds the object to a World.
	read func(data []byte, s *interner) (put func(*World), err error)
	// table returns the table that holds the objects. An object has the same key in it as its record.
	table func(*World) sortedMap
}

func kindOf[T any](name string, put func(*World, *T), table func(*World) sortedMap) recordKind {
	return recordKind{name: name, table: table, read: func(data []byte, s *interner) (func(*World), error) {
		v := new(T)
		if err := Decode(data, v); err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", name, err)
		}
		if v, ok := any(v).(internable); ok {
			v.intern(s)
		}
		return func(w *World) { put(w, v) }, nil
	}}
}

// Names of the record kinds. They are part of the database format.
const (
	kindController     = "controller"
	kindAuthority      = "authority"
	kindNode           = "node"
	kindPoolDefinition = "storage-pool-definition"
	kindPool           = "storage-pool"
	kindGroup          = "resource-group"
	kindDefinition     = "resource-definition"
	kindResource       = "resource"
	kindNodeConn       = "node-connection"
	kindResourceConn   = "resource-connection"
	kindKeyValueStore  = "key-value-store"
	kindSnapshot       = "snapshot-definition"
	kindRemote         = "remote"
	kindSchedule       = "schedule"
	kindReceiver       = "notification-receiver"
	kindSilence        = "silence"
	kindFile           = "external-file"
	kindToken          = "token"
	kindWebSession     = "web-session"
	kindTarget         = "gateway-target"
	kindTransfer       = "transfer"
	kindSpaceDay       = "space-day"
	kindOperation      = "operation"
	kindTrash          = "trash"
)

const controllerKey = "controller"

func kinds() []recordKind {
	return []recordKind{
		kindOf(kindController, (*World).putController, func(w *World) sortedMap { return w.Controllers.m }),
		kindOf(kindAuthority, (*World).putAuthority, func(w *World) sortedMap { return w.Authorities.m }),
		kindOf(kindNode, (*World).putNode, func(w *World) sortedMap { return w.Nodes.m }),
		kindOf(kindPoolDefinition, (*World).putPoolDefinition, func(w *World) sortedMap { return w.PoolDefinitions.m }),
		kindOf(kindPool, (*World).putPool, func(w *World) sortedMap { return w.Pools.m }),
		kindOf(kindGroup, (*World).putGroup, func(w *World) sortedMap { return w.Groups.m }),
		kindOf(kindDefinition, (*World).loadDefinition, func(w *World) sortedMap { return w.Definitions.m }),
		kindOf(kindResource, (*World).loadResource, func(w *World) sortedMap { return w.Resources.m }),
		kindOf(kindNodeConn, (*World).putNodeConn, func(w *World) sortedMap { return w.NodeConns.m }),
		kindOf(kindResourceConn, (*World).putResourceConn, func(w *World) sortedMap { return w.ResourceConns.m }),
		kindOf(kindKeyValueStore, (*World).putKeyValueStore, func(w *World) sortedMap { return w.KeyValueStores.m }),
		kindOf(kindSnapshot, (*World).putSnapshot, func(w *World) sortedMap { return w.Snapshots.m }),
		kindOf(kindRemote, (*World).putRemote, func(w *World) sortedMap { return w.Remotes.m }),
		kindOf(kindSchedule, (*World).putSchedule, func(w *World) sortedMap { return w.Schedules.m }),
		kindOf(kindReceiver, (*World).putReceiver, func(w *World) sortedMap { return w.Receivers.m }),
		kindOf(kindSilence, (*World).putSilence, func(w *World) sortedMap { return w.Silences.m }),
		kindOf(kindFile, (*World).putFile, func(w *World) sortedMap { return w.Files.m }),
		kindOf(kindToken, (*World).putToken, func(w *World) sortedMap { return w.Tokens.m }),
		kindOf(kindWebSession, (*World).putWebSession, func(w *World) sortedMap { return w.WebSessions.m }),
		kindOf(kindTarget, (*World).putTarget, func(w *World) sortedMap { return w.Targets.m }),
		kindOf(kindTransfer, (*World).putTransfer, func(w *World) sortedMap { return w.Transfers.m }),
		kindOf(kindSpaceDay, (*World).putSpaceDay, func(w *World) sortedMap { return w.SpaceDays.m }),
		kindOf(kindOperation, (*World).putOperation, func(w *World) sortedMap { return w.Operations.m }),
		kindOf(kindTrash, (*World).putTrash, func(w *World) sortedMap { return w.Trash.m }),
	}
}

// CopyStatusFrom copies the volatile state of another World for the objects that still exist. It must only be
// called before w is published.
func (w *World) CopyStatusFrom(from *World) {
	if w.WrappedKey() != nil {
		w.master = from.master
	}
	w.status.Unauthenticated, w.status.HA = from.status.Unauthenticated, from.status.HA
	w.status.HTTPSError, w.status.UnlockError = from.status.HTTPSError, from.status.UnlockError
	for s := range from.NodeStatus.All {
		if _, ok := w.Nodes.Get(s.Node); ok {
			w.NodeStatus.m.set(Key(s.Node), s)
		}
	}
	for s := range from.PoolStatus.All {
		if _, ok := w.Pools.Get(s.Node, s.Pool); ok {
			w.PoolStatus.m.set(Key(s.Node, s.Pool), s)
		}
	}
	for s := range from.ResourceStatus.All {
		if _, ok := w.Resources.Get(s.Definition, s.Node); ok {
			w.putResourceStatus(s)
		}
	}
	for s := range from.SnapshotStatus.All {
		w.SnapshotStatus.m.set(Key(s.Definition, s.Node), s)
	}
}
