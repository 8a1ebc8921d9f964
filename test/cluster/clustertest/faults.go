package clustertest

import (
	"log/slog"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/test/simhost"
)

// Reboot power-cycles a host and waits until it has reconnected.
func (c *Cluster) Reboot(node string) {
	n := c.Node(node)
	n.Stop()
	n.Machine.PowerLoss(0)
	n.Start(slog.New(slog.DiscardHandler))
	time.Sleep(time.Minute) // simulated time
}

// FailCommands returns a fault injector that makes the named commands fail.
func FailCommands(commands ...string) simhost.Faults {
	return simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
		if p.After || p.Op != simhost.OpRun || !slices.Contains(commands, p.Cmd.Argv[0]) {
			return simhost.Fault{}
		}
		return simhost.Fault{Kind: simhost.Fail, Exit: 1}
	})
}

// PowerOff cuts the power of hosts at the same instant, and waits until the controller has noticed.
func (c *Cluster) PowerOff(nodes ...string) {
	for _, node := range nodes {
		c.Node(node).Machine.PowerLoss(0)
	}
	for _, node := range nodes {
		c.Node(node).Stop()
	}
	time.Sleep(10 * time.Second) // simulated time
}

// PowerOn starts hosts that PowerOff has stopped, and waits until they have reconnected.
func (c *Cluster) PowerOn(nodes ...string) {
	for _, node := range nodes {
		c.Node(node).Start(c.Logger())
	}
	time.Sleep(time.Minute) // simulated time
}
