package drbdalloc

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// choosePorts returns the TCP ports for a new replica on its node.
func choosePorts(w *model.World, d *model.Definition, node string, in Request) ([]int, error) {
	if len(in.Ports) > 0 {
		return checkRequestedPorts(w, node, in.Ports)
	}
	var out []int
	for len(out) < max(in.PortCount, 1) {
		p, err := freePort(w, d, node, in.AddedNodes, out)
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	return out, nil
}

func checkRequestedPorts(w *model.World, node string, requested []int) ([]int, error) {
	for i, p := range requested {
		if f := name.CheckPort(p); f != nil {
			return nil, f
		}
		if w.PortUsed(node, p) || slices.Contains(requested[:i], p) {
			return nil, portInUseError(w, node, p, "drbd_tcp_ports")
		}
	}
	return slices.Clone(requested), nil
}

func portInUseError(w *model.World, node string, p int, field string) error {
	return apierror.New(v1.FailInvalidTCPPort, "TCP port %d on node '%s' is in use.", p, node).
		Because("field '%s': another DRBD resource on the node uses it, or it is listed twice", field).
		Fix("Omit the field to get a free port, or choose another port; %d is free.",
			w.FreePort(node, p)).Ref("Node", node)
}

// freePort returns a free port. It prefers the port of the definition or of its other replicas, so that a
// firewall needs only one port per resource. assigned lists the ports that the replica already has.
func freePort(w *model.World, d *model.Definition, node string, addedNodes []string, assigned []int) (int, error) {
	blocked := append(blockedPorts(w, node), leftoverPorts(w.NodeStatus.All)...)
	isUsable := func(p int) bool {
		if p <= 0 || isRetiredByOther(w, d, node, p) {
			return false
		}
		return !w.PortUsed(node, p) && !blocked.Contains(p) && !slices.Contains(assigned, p)
	}
	if isUsable(d.DRBD.Port) {
		return d.DRBD.Port, nil
	}
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD != nil && len(r.DRBD.Ports) > len(assigned) && isUsable(r.DRBD.Ports[len(assigned)]) {
			return r.DRBD.Ports[len(assigned)], nil
		}
	}
	ranges := portRanges(w, node)
	nextFree := func(n int) int {
		for {
			next := w.FreePort(node, n)
			for slices.Contains(assigned, next) {
				next++
			}
			if next == n {
				return n
			}
			n = next
		}
	}
	if p, ok := lowestFree(ranges, blocked, nextFreeOnNodes(w, append([]string{node}, addedNodes...), nextFree)); ok {
		return p, nil
	}
	if p, ok := lowestFree(ranges, blocked, nextFreeOnNodes(w, []string{node}, nextFree)); ok {
		return p, nil
	}
	// Other nodes must not exhaust the ports of this node by reporting leftovers, or by staying offline.
	if p, ok := lowestFree(ranges, blockedPorts(w, node), nextFree); ok {
		return p, nil
	}
	return 0, apierror.New(v1.FailPoolExhaustedTCPPort, "Node '%s' has no free TCP port for resource '%s'.",
		node, d.Name).
		Because("all ports in the range %s are in use by DRBD resources or are blocked", ranges).
		Fix("Extend the range in property '%s' of the node or the controller, or delete resources.",
			keyPortRange).Ref("Node", node).Ref("RscDfn", d.Name)
}

// isRetiredByOther reports whether a peer may still use a port for another resource than d.
func isRetiredByOther(w *model.World, d *model.Definition, node string, port int) bool {
	return w.PortRetired(node, port) && !slices.Contains(d.DRBD.RetiredPorts, model.NodePort{Node: node, Port: port})
}

// nextFreeOnNodes wraps nextFree so that it returns only ports that are neither used nor retired on any of the nodes.
func nextFreeOnNodes(w *model.World, nodes []string, nextFree func(int) int) func(int) int {
	return func(n int) int {
		for {
			next := nextFree(n)
			for _, node := range nodes {
				next = w.FreePort(node, next)
				if w.PortRetired(node, next) {
					next++
				}
			}
			if next == n {
				return n
			}
			n = next
		}
	}
}

// CheckPortsInRange rejects a change that adds a DRBD port outside of the range for automatic allocation. It applies
// to tenants, who could otherwise occupy the port of any service on a node.
func CheckPortsInRange(tx *model.Tx) error {
	for _, definition := range tx.Touched().Definitions {
		before := portsOf(tx.Base(), definition)
		for _, p := range portsOf(tx.World, definition) {
			// A port that an administrator has chosen may be extended to another node.
			isKnown := slices.ContainsFunc(before, func(b model.NodePort) bool { return b.Port == p.Port })
			if ranges := portRanges(tx.World, p.Node); !isKnown && !ranges.Contains(p.Port) {
				return apierror.New(v1.FailAccessDeniedCommand, "Permission denied for TCP port %d.", p.Port).
					Because("users who are limited to resource groups may use only the ports %s", ranges).
					Fix("Omit the port, so that it is allocated automatically.")
			}
		}
	}
	return nil
}

// portsOf returns the ports of the replicas, and the preferred port of the definition with an empty node.
func portsOf(w *model.World, definition string) (out []model.NodePort) {
	if d, ok := w.Definitions.Get(definition); ok && d.DRBD.Port != 0 {
		out = append(out, model.NodePort{Port: d.DRBD.Port})
	}
	return append(out, w.PortsOf(definition)...)
}

func portRanges(w *model.World, node string) name.Ranges {
	text := w.Props()[keyPortRange]
	if n, ok := w.Nodes.Get(node); ok && n.Props[keyPortRange] != "" {
		text = n.Props[keyPortRange]
	}
	return rangesOf(text, name.DefaultPorts(), 1, name.MaxPort)
}

// blockedPorts returns the ports that a node's property excludes, and those of its own leftovers.
func blockedPorts(w *model.World, node string) name.Ranges {
	n, ok := w.Nodes.Get(node)
	if !ok {
		return nil
	}
	blocked := slices.Clone(rangesOf(n.Props[keyBlockedPorts], nil, 1, name.MaxPort))
	if st, ok := w.NodeStatus.Get(node); ok {
		blocked = append(blocked, leftoverPorts(slices.Values([]*model.NodeStatus{st}))...)
	}
	return blocked
}

// SetPort changes the TCP port of all replicas of a definition. The caller must store the definition itself.
func SetPort(tx *model.Tx, d *model.Definition, port int) error {
	if f := name.CheckPort(port); f != nil {
		return f
	}
	var move []*model.Resource
	for r := range tx.Resources.Under(d.Name) {
		switch {
		case r.DRBD == nil || r.Deleting != nil: // needs no port
		case len(r.DRBD.Ports) > 0 && r.DRBD.Ports[0] == port: // has the port already
		case tx.PortUsed(r.Node, port):
			return portInUseError(tx.World, r.Node, port, "drbd_port")
		default:
			move = append(move, r)
		}
	}
	for _, r := range move {
		next, settings := *r, *r.DRBD
		settings.Ports = append([]int{port}, settings.Ports[min(1, len(settings.Ports)):]...)
		next.DRBD = &settings
		tx.PutResource(&next)
	}
	return nil
}

// SetPorts sets the TCP ports of one replica. An empty list leaves them unchanged.
func SetPorts(tx *model.Tx, definition, node string, requested []int) error {
	r, ok := tx.Resources.Get(definition, node)
	if !ok || r.DRBD == nil {
		return nil
	}
	if len(requested) == 0 || slices.Equal(r.DRBD.Ports, requested) {
		return nil
	}
	// Release the replica's current ports first, so that it can request them again.
	next, settings := *r, *r.DRBD
	settings.Ports = nil
	next.DRBD = &settings
	tx.PutResource(&next)
	validated, err := checkRequestedPorts(tx.World, r.Node, requested)
	if err != nil {
		return err
	}
	updated, updatedSettings := next, settings
	updatedSettings.Ports = validated
	updated.DRBD = &updatedSettings
	tx.PutResource(&updated)
	return nil
}
