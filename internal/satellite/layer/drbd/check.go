package drbd

import (
	"fmt"
	"net/netip"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Check validates that the resource can be rendered as a resource file.
func (r *Resource) Check() error {
	reason := r.nodesProblem()
	if reason == "" {
		reason = r.volumesProblem()
	}
	if reason == "" {
		reason = r.endpointsProblem()
	}
	if reason == "" {
		return nil
	}
	return apierror.New(v1.FailInvalidConfig, "Cannot generate the DRBD configuration of resource '%s'.", r.FullName()).
		Because("%s", reason).Fix("Correct the resource definition. Nothing was changed on the node.").
		Ref("RscDfn", r.Name)
}

func (r *Resource) nodesProblem() string {
	if r.FullName() == "" {
		return "it has no name"
	}
	if r.Secret == "" {
		return "it has no shared secret"
	}
	if _, ok := r.localNode(); !ok {
		return fmt.Sprintf("the local node '%s' is not a member", r.Local)
	}
	ids, names, unames := map[int]string{}, map[string]bool{}, map[string]string{}
	for _, n := range r.Nodes {
		switch {
		case n.NodeID < 0 || n.NodeID > drbd.MaxNodeID:
			return fmt.Sprintf("node '%s' has DRBD node ID %d; the valid range is 0 to %d",
				n.Name, n.NodeID, drbd.MaxNodeID)
		case n.Uname == "":
			return fmt.Sprintf("the host name of node '%s' is not known yet", n.Name)
		case names[n.Name]:
			return fmt.Sprintf("node '%s' is listed twice", n.Name)
		case ids[n.NodeID] != "":
			return fmt.Sprintf("nodes '%s' and '%s' have the same DRBD node ID %d", ids[n.NodeID], n.Name, n.NodeID)
		case unames[n.Uname] != "":
			return fmt.Sprintf("nodes '%s' and '%s' have the same host name '%s'", unames[n.Uname], n.Name, n.Uname)
		case n.NonVoting && !n.Diskless:
			return fmt.Sprintf("node '%s' is marked as a diskless client without a quorum vote, but it has a disk",
				n.Name)
		}
		ids[n.NodeID], names[n.Name], unames[n.Uname] = n.Name, true, n.Name
	}
	return ""
}

func (r *Resource) volumesProblem() string {
	if len(r.Volumes) == 0 {
		return "it has no volumes"
	}
	me, _ := r.localNode()
	numbers, minors := map[int]bool{}, map[int]int{}
	for _, v := range r.Volumes {
		other, taken := minors[v.Minor]
		diskful := !me.Diskless && !v.OmitLocalDisk
		switch {
		case v.Number < 0 || v.Number > drbd.MaxVolumeNumber:
			return fmt.Sprintf("volume number %d is not between 0 and %d", v.Number, drbd.MaxVolumeNumber)
		case numbers[v.Number]:
			return fmt.Sprintf("volume %d is listed twice", v.Number)
		case v.Minor < 0:
			return fmt.Sprintf("volume %d has no minor number", v.Number)
		case v.Minor > drbd.MaxMinor:
			return fmt.Sprintf("volume %d has minor number %d; the valid range is 0 to %d",
				v.Number, v.Minor, drbd.MaxMinor)
		case taken:
			return fmt.Sprintf("volumes %d and %d have the same minor number %d", other, v.Number, v.Minor)
		case diskful && (v.BackingPath == "" || v.BackingPath[0] != '/'):
			return fmt.Sprintf("the backing device path of volume %d, '%s', is not absolute", v.Number, v.BackingPath)
		case v.MetaPath != "" && v.MetaPath[0] != '/':
			return fmt.Sprintf("the metadata device path of volume %d, '%s', is not absolute", v.Number, v.MetaPath)
		case v.SizeKiB < 0:
			return fmt.Sprintf("volume %d has a negative size", v.Number)
		}
		numbers[v.Number], minors[v.Minor] = true, v.Number
	}
	return ""
}

func (r *Resource) endpointsProblem() string {
	seen := map[[2]string]bool{}
	for _, c := range r.Connections {
		pair := [2]string{min(c.A, c.B), max(c.A, c.B)}
		if c.A == c.B || seen[pair] {
			return fmt.Sprintf("the connection between '%s' and '%s' is listed twice or connects a node to itself",
				c.A, c.B)
		}
		seen[pair] = true
	}
	me, _ := r.localNode()
	for _, p := range r.linkedPeers() {
		for _, path := range r.paths(me, p) {
			if reason := path.A.problem(me.Name); reason != "" {
				return reason
			}
			if reason := path.B.problem(p.Name); reason != "" {
				return reason
			}
			if path.A.Addr.Unmap().Is4() != path.B.Addr.Unmap().Is4() {
				return fmt.Sprintf("the path from '%s' to '%s' mixes an IPv4 and an IPv6 address", me.Name, p.Name)
			}
		}
	}
	return ""
}

// problem returns the reason why the endpoint is unusable, or "" if it is valid.
func (e Endpoint) problem(node string) string {
	switch {
	case !e.Addr.IsValid():
		return fmt.Sprintf("node '%s' has no address for DRBD", node)
	case e.Addr.IsUnspecified() || e.Addr.IsMulticast():
		return fmt.Sprintf("address %s of node '%s' is not a unicast address that peers can connect to", e.Addr, node)
	case e.Port == 0:
		return fmt.Sprintf("node '%s' has no TCP port for DRBD", node)
	}
	return ""
}

// paths returns the network paths between two nodes: the paths configured for their connection, or else the
// default path between their endpoints.
func (r *Resource) paths(a, b Node) []Path {
	if c := r.connection(a.Name, b.Name); len(c.Paths) > 0 {
		return c.Paths
	}
	return []Path{{A: a.Endpoint, B: b.Endpoint}}
}

// formatAddress formats an address and a port in drbdadm's syntax.
func formatAddress(a netip.Addr, port uint16) string {
	a = a.Unmap()
	if a.Is4() {
		return fmt.Sprintf("ipv4 %s:%d", a, port)
	}
	return fmt.Sprintf("ipv6 [%s]:%d", a, port)
}
