package model

import (
	"cmp"
	"strings"
)

// KeyHostName is the node property that holds the host name that the satellite has reported.
const KeyHostName = "NodeUname"

// HostName returns the name by which DRBD knows the node.
func (n *Node) HostName() string { return cmp.Or(n.Props[KeyHostName], n.Name) }

// HasHostName compares host names, in which case is not significant.
func (n *Node) HasHostName(name string) bool { return strings.EqualFold(n.HostName(), name) }
