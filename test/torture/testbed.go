package torture

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/client"
)

// Names of the objects that a Testbed provides.
const (
	// Pool is a storage pool with snapshots that exists on every node.
	Pool = "pool"
	// CopyPool is a second storage pool on every node, to which clones are copied.
	CopyPool = "copies"
	// Remote is an S3 remote with an empty bucket.
	Remote = "bucket"
)

// Testbed is a running cluster without resources, and the means to disturb it.
type Testbed struct {
	API   *client.Client
	Nodes []string
	// LockedRemote, if set, is a second remote that is encrypted and has object lock.
	LockedRemote string
	// Replicated selects DRBD; otherwise volumes have only the storage layer.
	Replicated bool
	// Shell runs a bash script as root on a node, stops at the first failing command, and returns the
	// standard output.
	Shell func(ctx context.Context, node, script string, stdin []byte) ([]byte, error)
	// CLI runs the holdfast command against the cluster.
	CLI func(ctx context.Context, stdin string, args ...string) error
	// ExportDatabase backs up the database of the running controller. ImportDatabase restarts the controller with the
	// last backup.
	ExportDatabase, ImportDatabase func(ctx context.Context) error
	// Leftovers lists the volumes, devices and files in the pools and the objects in the bucket.
	Leftovers func(ctx context.Context) ([]string, error)
	Faults    []Fault
	// DeadDisk makes the storage of Pool disappear below its idle volumes. It returns with its data.
	DeadDisk Fault
	// Connect returns a client that uses another token.
	Connect func(token string) (*client.Client, error)
	// Timeout bounds the wait for any single effect.
	Timeout time.Duration
}

// Effect classifies a fault by what the cluster must report about it.
type Effect int

const (
	// NoAlert faults need no alert: they slow the cluster down or interrupt the API.
	NoAlert Effect = iota
	// SatelliteOffline faults make a satellite unreachable, which must raise an alert for the node.
	SatelliteOffline
	// NodeOffline faults also stop the node's replication.
	NodeOffline
	// PoolFull faults must raise an alert for the node's pool.
	PoolFull
)

// Fault is one way to disturb the cluster.
type Fault struct {
	Name   string
	Effect Effect
	// Nodes are the nodes that the fault can be injected on; empty for faults of the controller.
	Nodes []string
	// Inject starts the fault and returns the function that ends it.
	Inject func(ctx context.Context, node string) (heal func(context.Context) error, err error)
}
