package clustertest

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// PromoterCluster is a three-node cluster whose hosts can run highly available services.
type PromoterCluster struct {
	*Cluster
	// Services holds the simulated systemd units and resource agents of each node.
	Services map[string]*simhost.Services

	stops map[string]func()
}

// NewPromoterCluster adds simulated services to the nodes n1, n2 and n3 of a cluster. It starts no promoter.
func NewPromoterCluster(c *Cluster) *PromoterCluster {
	p := &PromoterCluster{Cluster: c, Services: map[string]*simhost.Services{}, stops: map[string]func(){}}
	tracker := simhost.NewServiceTracker()
	for _, n := range []string{"n1", "n2", "n3"} {
		p.Services[n] = simhost.NewServices(c.Node(n).Machine, tracker)
	}
	return p
}

// StartPromoter starts the promoter of a node's satellite.
func (c *PromoterCluster) StartPromoter(node string) {
	c.StartPromoterOn(node, c.Node(node).Machine.Process())
}

// StartPromoterOn is like StartPromoter, but the promoter accesses the node through host.
func (c *PromoterCluster) StartPromoterOn(node string, host hostio.Host) {
	ctx, cancel := context.WithCancel(context.Background())
	targets := c.Node(node).Targets
	var wg sync.WaitGroup
	wg.Go(func() {
		promoter.Run(ctx, promoter.Config{Host: host, Log: slog.New(slog.DiscardHandler), Targets: targets,
			Node: func(context.Context) string { return node }, IsManaged: func(string) bool { return true }})
	})
	c.stops[node] = func() { cancel(); wg.Wait() }
}

// StopPromoter stops the promoter of a node and waits until it has exited.
func (c *PromoterCluster) StopPromoter(node string) { c.stops[node]() }

// Close stops all promoters and then the cluster.
func (c *PromoterCluster) Close() {
	for _, stop := range c.stops {
		stop()
	}
	c.Cluster.Close()
}

// OtherNodes returns the names of the other two nodes of a three-node cluster.
func OtherNodes(node string) []string {
	return slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(n string) bool { return n == node })
}
