package vm

import (
	"context"
	"fmt"
)

// Isolate disconnects nodes from all others on both data networks. Packets are dropped silently. The agent
// remains reachable.
func (l *Lab) Isolate(ctx context.Context, nodes ...int) error {
	for _, node := range nodes {
		for _, nw := range []Network{NetA, NetB} {
			if err := l.Unplug(ctx, nw, node); err != nil {
				return err
			}
		}
	}
	return nil
}

// Unplug disconnects one node from one data network.
func (l *Lab) Unplug(ctx context.Context, nw Network, node int) error {
	if err := checkNode(node); err != nil {
		return err
	}
	if err := l.ns.setLink(ctx, nw.tap(node), "down"); err != nil {
		return fmt.Errorf("unplug node %d: %w", node, err)
	}
	return nil
}

// Partition disconnects the given nodes from each other on both data networks. They still reach the other
// nodes and the host.
func (l *Lab) Partition(ctx context.Context, nodes ...int) error {
	for _, node := range nodes {
		if err := checkNode(node); err != nil {
			return err
		}
		for _, nw := range []Network{NetA, NetB} {
			if err := l.ns.isolatePort(ctx, nw.tap(node), true); err != nil {
				return err
			}
		}
	}
	return nil
}

// Heal undoes every Isolate, Unplug and Partition.
func (l *Lab) Heal(ctx context.Context) error {
	for node := 1; node <= MaxNodes; node++ {
		for _, nw := range []Network{NetA, NetB} {
			if err := l.ns.setLink(ctx, nw.tap(node), "up"); err != nil {
				return err
			}
			if err := l.ns.isolatePort(ctx, nw.tap(node), false); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkNode(node int) error {
	if node < 1 || node > MaxNodes {
		return fmt.Errorf("there is no node %d; the lab has nodes 1 to %d", node, MaxNodes)
	}
	return nil
}
