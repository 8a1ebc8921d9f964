package model

import (
	"encoding/json"
	"fmt"
	"sync"

	"github.com/tidwall/btree"
)

// World is one immutable snapshot of the whole cluster.
type World struct {
	// Rev is the revision of the durable half.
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
	Files           Table[ExternalFile]
	Tokens          Table[Token]
	Targets         Table[Target]
	Transfers       Table[Transfer]
	SpaceDays       Table[SpaceDay]

	NodeStatus     Table[NodeStatus]
	PoolStatus     Table[PoolStatus]
	ResourceStatus Table[ResourceStatus]
	SnapshotStatus Table[SnapshotStatus]
	// master is the unlocked master key; nil while it is locked. It is volatile.
	master *unlocked
	guard  Guard

	// byNode holds NODE/DEFINITION for every replica.
	byNode Table[Resource]
	// byPool holds NODE/POOL/DEFINITION for the pools of every volume and its parts.
	byPool Table[Resource]
	// byGroup holds GROUP/DEFINITION.
	byGroup Table[Definition]
	// tallies holds NODE/POOL, counts holds NODE.
	tallies *btree.Map[string, Tally]
	counts  *btree.Map[string, int]
	// shared is common to all worlds that come from one another; see Shared.
	shared *sync.Map
	// minors are the DRBD minor numbers in use, ports the TCP ports by node.
	minors, ports numbers
	// copying serializes copies of this world: copying a B-tree writes to the original.
	copying sync.Mutex
}

// NewWorld is an empty cluster.
func NewWorld() *World {
	return &World{
		Controllers: newTable[Controller](), Authorities: newTable[Authority](), Nodes: newTable[Node](),
		PoolDefinitions: newTable[PoolDefinition](), Pools: newTable[Pool](),
		Groups: newTable[Group](), Definitions: newTable[Definition](),
		Resources: newTable[Resource](), NodeConns: newTable[NodeConnection](),
		ResourceConns: newTable[ResourceConnection](), KeyValueStores: newTable[KeyValueStore](),
		Snapshots: newTable[SnapshotDefinition](), Remotes: newTable[Remote](),
		Schedules: newTable[Schedule](), Files: newTable[ExternalFile](), Tokens: newTable[Token](), Targets: newTable[Target](), Transfers: newTable[Transfer](), SpaceDays: newTable[SpaceDay](),
		NodeStatus: newTable[NodeStatus](), PoolStatus: newTable[PoolStatus](),
		ResourceStatus: newTable[ResourceStatus](), SnapshotStatus: newTable[SnapshotStatus](),
		byNode: newTable[Resource](), byPool: newTable[Resource](), byGroup: newTable[Definition](),
		tallies: newMap[Tally](), counts: newMap[int](),
		shared: &sync.Map{},
		minors: newNumbers(), ports: newNumbers(),
	}
}

func (w *World) copy() *World {
	w.copying.Lock()
	defer w.copying.Unlock()
	return &World{Rev: w.Rev,
		Controllers: w.Controllers.copy(), Authorities: w.Authorities.copy(), Nodes: w.Nodes.copy(),
		PoolDefinitions: w.PoolDefinitions.copy(), Pools: w.Pools.copy(),
		Groups: w.Groups.copy(), Definitions: w.Definitions.copy(),
		Resources: w.Resources.copy(), NodeConns: w.NodeConns.copy(),
		ResourceConns: w.ResourceConns.copy(), KeyValueStores: w.KeyValueStores.copy(),
		Snapshots: w.Snapshots.copy(), Remotes: w.Remotes.copy(),
		Schedules: w.Schedules.copy(), Files: w.Files.copy(), Tokens: w.Tokens.copy(), Targets: w.Targets.copy(), Transfers: w.Transfers.copy(), SpaceDays: w.SpaceDays.copy(),
		NodeStatus: w.NodeStatus.copy(), PoolStatus: w.PoolStatus.copy(),
		ResourceStatus: w.ResourceStatus.copy(), SnapshotStatus: w.SnapshotStatus.copy(),
		master: w.master, guard: w.guard,
		byNode: w.byNode.copy(), byPool: w.byPool.copy(), byGroup: w.byGroup.copy(),
		tallies: w.tallies.Copy(), counts: w.counts.Copy(),
		shared: w.shared,
		minors: w.minors.copy(), ports: w.ports.copy(),
	}
}

// Controller is what concerns the whole cluster; nil before it is first stored.
func (w *World) Controller() *Controller {
	c, _ := w.Controllers.Get(controllerKey)
	return c
}

// Authority is the cluster's certificate authority; nil before the first start.
func (w *World) Authority() *Authority {
	a, _ := w.Authorities.Get(controllerKey)
	return a
}

// Props are the controller's properties.
func (w *World) Props() map[string]string {
	if c := w.Controller(); c != nil {
		return c.Props
	}
	return nil
}

// Shared is a value that belongs to this world and to all that come from it, or it from.
// It is for what is worked out of parts of the state that mostly stay the same: it must
// follow from these parts alone, so that nobody can tell whether it was there before. It
// guards itself, for worlds are read at the same time.
func (w *World) Shared(key any, first func() any) any {
	if v, ok := w.shared.Load(key); ok {
		return v
	}
	v, _ := w.shared.LoadOrStore(key, first())
	return v
}

// ResourcesOn walks over the replicas of a node.
func (w *World) ResourcesOn(node string) func(yield func(*Resource) bool) {
	return w.byNode.Under(node)
}

// ResourcesIn walks over the replicas with a volume, or a part of one, in a pool.
func (w *World) ResourcesIn(node, pool string) func(yield func(*Resource) bool) {
	return w.byPool.Under(node, pool)
}

// DefinitionsOf walks over the definitions of a group.
func (w *World) DefinitionsOf(group string) func(yield func(*Definition) bool) {
	return w.byGroup.Under(group)
}

// recordKind ties a stored record to its table. Adding an object is one line in kinds.
type recordKind struct {
	name string
	// read gives what adds the object to a world.
	read func(data []byte, s *shared) (put func(*World), err error)
}

func kindOf[T any](name string, put func(*World, *T)) recordKind {
	return recordKind{name: name, read: func(data []byte, s *shared) (func(*World), error) {
		v := new(T)
		if err := json.Unmarshal(data, v); err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		if v, ok := any(v).(sharing); ok {
			v.share(s)
		}
		return func(w *World) { put(w, v) }, nil
	}}
}

// Names of the stored kinds. They are part of the database format.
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
	kindFile           = "external-file"
	kindToken          = "token"
	kindTarget         = "gateway-target"
	kindTransfer       = "transfer"
	kindSpaceDay       = "space-day"
)

const controllerKey = "controller"

func kinds() []recordKind {
	return []recordKind{
		kindOf(kindController, (*World).putController),
		kindOf(kindAuthority, (*World).putAuthority),
		kindOf(kindNode, (*World).putNode),
		kindOf(kindPoolDefinition, (*World).putPoolDefinition),
		kindOf(kindPool, (*World).putPool),
		kindOf(kindGroup, (*World).putGroup),
		kindOf(kindDefinition, (*World).loadDefinition),
		kindOf(kindResource, (*World).loadResource),
		kindOf(kindNodeConn, (*World).putNodeConn),
		kindOf(kindResourceConn, (*World).putResourceConn),
		kindOf(kindKeyValueStore, (*World).putKeyValueStore),
		kindOf(kindSnapshot, (*World).putSnapshot),
		kindOf(kindRemote, (*World).putRemote),
		kindOf(kindSchedule, (*World).putSchedule),
		kindOf(kindFile, (*World).putFile),
		kindOf(kindToken, (*World).putToken),
		kindOf(kindTarget, (*World).putTarget),
		kindOf(kindTransfer, (*World).putTransfer),
		kindOf(kindSpaceDay, (*World).putSpaceDay),
	}
}

// AdoptStatus takes over the volatile half of another world, for objects that
// still exist. It is only for a world that nobody else has seen yet.
func (w *World) AdoptStatus(from *World) {
	if w.Crypt() != nil {
		w.master = from.master
	}
	w.guard.Open, w.guard.Controllers = from.guard.Open, from.guard.Controllers
	for s := range from.NodeStatus.All {
		if _, ok := w.Nodes.Get(s.Node); ok {
			w.NodeStatus.m.Set(Key(s.Node), s)
		}
	}
	for s := range from.PoolStatus.All {
		if _, ok := w.Pools.Get(s.Node, s.Pool); ok {
			w.PoolStatus.m.Set(Key(s.Node, s.Pool), s)
		}
	}
	for s := range from.ResourceStatus.All {
		if _, ok := w.Resources.Get(s.Definition, s.Node); ok {
			w.putResourceStatus(s)
		}
	}
	for s := range from.SnapshotStatus.All {
		w.SnapshotStatus.m.Set(Key(s.Definition, s.Node), s)
	}
}
