// Package cluster runs a complete cluster in one process for tests and benchmarks. It uses the real
// controller and the real satellite runtime, with simulated hosts, an in-memory database and in-process
// connections instead of sockets. It is never linked into a released binary.
//
// A cluster has the shipped properties and runs every background task. Only authentication and the controller's
// files, which need a token and a directory, are left to the test: see Cluster.Access and Cluster.Dir.
//
// Package clustertest adds the setups and assertions that tests share.
package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	ctrlserver "github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	layers "github.com/holdfast-storage/holdfast/internal/satellite/layer/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/all"
	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TB is the subset of testing.TB that a cluster needs. Callers other than tests provide their own
// implementation.
type TB interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Cluster is a controller with its nodes.
type Cluster struct {
	// Webhook, if set, serves all HTTP requests of the controller.
	Webhook   func(*http.Request) (*http.Response, error)
	tb        TB
	log       *slog.Logger
	disk      *mem.Disk
	openStore func() store.Store
	nodes     map[string]*Node

	mu      sync.Mutex
	current *ControllerInstance
	// WrapLink, if set, wraps the connection to a node, for example to drop or duplicate messages.
	WrapLink func(n *Node, p link.Peer) link.Peer
	// WrapHost, if set, wraps the interface through which a satellite accesses its host, for example to slow
	// it down.
	WrapHost func(n *Node, h hostio.Host) hostio.Host
	// Freezer freezes and thaws the file systems of all nodes. If it is nil, there are no file systems to
	// freeze.
	Freezer agent.Freezer
	// Access configures authentication for controllers that are started later. By default the API is open.
	Access authn.Config
	// Configure, if set, changes the configuration of the controllers that are started later.
	Configure func(*ctrlserver.Config)
	// OnControllerStart, if set, is called with each new controller before it runs.
	OnControllerStart func(*ctrlserver.Controller)
	// Bucket is the object store behind every remote, regardless of the remote's name.
	Bucket *shippingtest.Bucket
	// OtherClusters are the clusters that the controller can reach, keyed by the host in their URLs. Offers
	// is the simulated transport over which the nodes of all these clusters exchange volumes.
	OtherClusters map[string]*Cluster
	Offers        *shippingtest.Offers
	// OthersActAsLinstor makes the other clusters behave like LINSTOR: they do not serve Holdfast-only
	// endpoints.
	OthersActAsLinstor bool
	// Dir is the directory for controller logs and database backups. If it is empty, neither is written.
	Dir string
	// Export writes the contents of a database backup.
	Export func(ctx context.Context, db store.Store, epoch uint64, w io.Writer) error
	// ExtFileDirs are the directories in which new nodes allow external files to be written.
	ExtFileDirs []string
	// Network connects the hosts that are added after it is set and provides them with DRBD and dm-crypt. If
	// it is nil, hosts have neither.
	Network *simhost.Network
}

// Node is a simulated host with its satellite.
type Node struct {
	// Targets is for the promoter of the running satellite.
	Targets *promoter.Confirmation

	Name    string
	Machine *simhost.Machine
	// DRBD and LUKS simulate the kernel side of replication and encryption. They are nil if the cluster has
	// no Network.
	DRBD *simhost.DRBD
	LUKS *simhost.LUKS
	// Address is the network address of the host.
	Address string
	// StallTimeout is the limit for commands that the controller has last sent, in nanoseconds.
	StallTimeout atomic.Int64

	cluster     *Cluster
	mu          sync.Mutex
	peer        link.Peer
	newPeer     func() link.Peer
	agent       *agent.Agent
	process     *simhost.Process
	stop        func()
	unreachable bool
	// broken is closed to terminate all currently open connections.
	broken chan struct{}
}

// New returns a cluster whose controller has not been started yet.
func New(tb TB, log *slog.Logger) *Cluster {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	c := &Cluster{
		tb:     tb,
		log:    log,
		disk:   mem.NewDisk(),
		nodes:  map[string]*Node{},
		Access: authn.Config{Mode: authz.Open},
		Bucket: shippingtest.New(),
		Offers: &shippingtest.Offers{},
	}
	c.openStore = func() store.Store { return c.disk.Open() }
	return c
}

// Logger returns the logger of the controller and the satellites.
func (c *Cluster) Logger() *slog.Logger { return c.log }

// UseStore makes the controller use the database that open returns instead of the in-memory database.
func (c *Cluster) UseStore(open func() store.Store) { c.openStore = open }

// Disk returns the simulated disk of the in-memory database.
func (c *Cluster) Disk() *mem.Disk { return c.disk }

// World returns the current cluster state.
func (c *Cluster) World() *model.World { return c.Controller().Engine().World() }

func (c *Cluster) openRemote(r wire.Remote) (shipping.Store, error) {
	if len(r.Listen) > 0 {
		return c.Offers.Listen(r.Listen), nil
	}
	if r.Offer != nil {
		return c.Offers.Open(*r.Offer), nil
	}
	return c.Bucket, nil
}

// RoundTrip delivers the controller's HTTP requests to other clusters.
func (c *Cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	if c.Webhook != nil {
		return c.Webhook(r)
	}
	if c.OthersActAsLinstor && strings.Contains(r.URL.Path, "/internal/backups/receive") {
		body := `[{"ret_code":-4611686018427387904,"message":"Path '` + r.URL.Path + `' not found on server."}]`
		return &http.Response{
			StatusCode: http.StatusNotFound,
			Body:       io.NopCloser(strings.NewReader(body)),
			Header:     http.Header{"Content-Type": {"application/json"}},
			Request:    r,
		}, nil
	}
	other := c.OtherClusters[r.URL.Hostname()]
	if other == nil || other.currentInstance() == nil {
		return nil, fmt.Errorf("dial %s: no route to host", r.URL.Host)
	}
	in := r.Clone(r.Context())
	in.RequestURI, in.RemoteAddr = r.URL.RequestURI(), "192.0.2.2:1234"
	if in.Body == nil {
		in.Body = http.NoBody
	}
	w := httptest.NewRecorder()
	other.currentInstance().ctl.API().ServeHTTP(w, in)
	return w.Result(), nil
}

func (c *Cluster) dial(n *model.Node) (link.Peer, error) {
	c.mu.Lock()
	node, ok := c.nodes[n.Name]
	wire := c.WrapLink
	c.mu.Unlock()
	if !ok {
		return nil, fmt.Errorf("no host named %s", n.Name)
	}
	p, err := node.connect()
	if err == nil && wire != nil {
		p = wire(node, p)
	}
	return p, err
}

// AddNode creates a host with a file system of the given size at /pool and starts its satellite.
func (c *Cluster) AddNode(name string, poolKiB int64) *Node {
	n := &Node{Name: name, Machine: simhost.NewMachine(name), cluster: c, broken: make(chan struct{})}
	n.Machine.MakeDir("/pool")
	n.Machine.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: poolKiB * 1024, Reflink: true})
	c.mu.Lock()
	n.Address = fmt.Sprintf("127.0.%d.%d", len(c.nodes)/250, len(c.nodes)%250+1)
	if c.Network != nil {
		n.Address = fmt.Sprintf("10.0.0.%d", len(c.nodes)+1)
		n.DRBD = simhost.NewDRBD(n.Machine, c.Network)
		n.LUKS = simhost.NewLUKS(n.Machine)
	}
	c.nodes[name] = n
	c.mu.Unlock()
	n.Start(c.log)
	return n
}

// Node returns the node with the given name, or nil.
func (c *Cluster) Node(name string) *Node { return c.nodes[name] }

// Start starts the host's satellite.
func (n *Node) Start(log *slog.Logger) {
	log = log.With("satellite", n.Name)
	n.Machine.Restart()
	process := n.Machine.Process()
	var host hostio.Host = process
	if n.cluster.WrapHost != nil {
		host = n.cluster.WrapHost(n, process)
	}
	disks, wrapsDisks := host.(hostio.DiskOpener)
	if !wrapsDisks {
		disks = process
	}
	stack := layers.Layers() // shared, so that the agent uses the tools that a handshake has found
	ag := agent.New(agent.Config{
		Host:       host,
		Providers:  all.Providers(),
		Layers:     stack,
		Finishers:  layers.Finishers(),
		Log:        log,
		Workers:    config.DefaultSatellite().Workers,
		Freezer:    n.cluster.Freezer,
		Disks:      disks,
		OpenRemote: n.cluster.openRemote,
		Offer:      n.cluster.Offers.Offer,
		Deliver:    n.cluster.Offers.Deliver,
		StateDir:   "/var/lib",
		Node:       n.Name,
		Version:    "test",

		SetStallTimeout: func(d time.Duration) { n.StallTimeout.Store(int64(d)) },
	})
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { ag.Run(ctx) })
	n.Targets = new(promoter.Confirmation)
	cfg := satserver.Config{
		Targets:     n.Targets,
		Log:         log,
		Level:       new(slog.LevelVar),
		Version:     "test",
		Host:        host,
		Layers:      stack,
		Node:        n.Name,
		StateDir:    "/var/lib",
		ExtFileDirs: n.cluster.ExtFileDirs,
	}
	if n.DRBD != nil {
		cfg.ProbeTLS = n.probeTLS
	}
	// A test that sleeps for whole minutes of simulated time must wake up after a periodic scan, not during it.
	time.Sleep(time.Microsecond)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.newPeer = func() link.Peer { return &inProcessPeer{Peer: satserver.NewService(cfg, ag, nil), ctx: ctx} }
	n.peer, n.agent, n.process = n.newPeer(), ag, process
	n.stop = func() { cancel(); wg.Wait() }
}

func (n *Node) probeTLS() (d tlshd.Daemons, err error) {
	var isRunning bool
	if isRunning, d.IsOursRunning = n.DRBD.ProbeTLSDaemon(); isRunning {
		d.Listening, d.HasOwnCertificates = 1, n.DRBD.HasOwnCertificates()
	}
	return d, nil
}

// Leave makes the running satellite accept a controller of any cluster, like "holdfast-satellite leave --force".
func (n *Node) Leave() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.peer = n.newPeer()
	n.breakConnections()
}

// Agent returns the agent of the running satellite.
func (n *Node) Agent() *agent.Agent {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.agent
}

// Stop kills the satellite. The host keeps running.
func (n *Node) Stop() {
	n.mu.Lock()
	stop := n.stop
	n.peer, n.stop = nil, nil
	n.breakConnections()
	n.mu.Unlock()
	n.Machine.Crash()
	if stop != nil {
		stop()
	}
}

// Must sends a mutating request and fails the test unless it succeeds.
func (c *Cluster) Must(method, path string, body any) []v1.ApiCallRc {
	c.tb.Helper()
	status, data := c.Call(method, path, body)
	var rcs []v1.ApiCallRc
	if status >= http.StatusBadRequest || json.Unmarshal(data, &rcs) != nil {
		c.tb.Fatalf("%s %s returned status %d: %s", method, path, status, data)
	}
	return rcs
}

// Fixture is a *Cluster, or a type that embeds a *Cluster.
type Fixture interface{ cluster() *Cluster }

func (c *Cluster) cluster() *Cluster { return c }

// Get sends a GET request and returns the decoded response. It fails the test unless the request succeeds.
func Get[T any](f Fixture, path string) T {
	c := f.cluster()
	c.tb.Helper()
	var out T
	status, data := c.Call("GET", path, nil)
	if status != http.StatusOK || json.Unmarshal(data, &out) != nil {
		c.tb.Fatalf("GET %s returned status %d: %s", path, status, data)
	}
	return out
}

// Register registers a node with the controller and creates a FILE_THIN storage pool named "pool" on it.
func (c *Cluster) Register(name string) {
	c.tb.Helper()
	c.CreateNode(name)
	c.Must("POST", "/v1/nodes/"+name+"/storage-pools", v1.StoragePool{StoragePoolName: "pool",
		ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{model.KeyPoolBacking: "/pool"}})
}

// CreateNode registers a node with the controller.
func (c *Cluster) CreateNode(name string) {
	c.tb.Helper()
	port := v1.FlexInt(3366)
	c.Must("POST", "/v1/nodes", v1.Node{
		Name: name,
		Type: "satellite",
		NetInterfaces: []v1.NetInterface{{
			Name:                    "default",
			Address:                 c.nodes[name].Address,
			SatellitePort:           &port,
			SatelliteEncryptionType: "plain",
		}},
	})
}

// Close stops the controller and all satellites.
func (c *Cluster) Close() {
	c.StopController()
	for _, n := range c.nodes {
		n.Stop()
	}
}

// AwaitReported waits until the node's current satellite has reported n replicas as ready since it started.
func (c *Cluster) AwaitReported(node string, n int, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	ag := c.nodes[node].Agent()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for {
		if ag.ReadyCount() >= n {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}
