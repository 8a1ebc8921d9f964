// Package access implements remote access policies. A policy determines which nodes can use which replicas,
// and thereby the topology that is reported to Kubernetes.
//
// The package performs no I/O.
package access

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"
)

// HostnameKey is the topology key that holds the name of a node. Every node has it.
const HostnameKey = "linbit.com/hostname"

// Segments maps topology keys to values. It describes either a node or a requested topology.
type Segments map[string]string

// SubsetOf reports whether node has all the keys of s, with the same values.
func (s Segments) SubsetOf(node Segments) bool {
	for k, v := range s {
		if have, ok := node[k]; !ok || have != v {
			return false
		}
	}
	return true
}

// Rule allows a node to use a replica on another node if both nodes have the same values for the topology
// keys in FromSame. A rule without keys allows every node.
type Rule struct {
	FromSame []string `yaml:"fromSame,omitempty"`
}

// Policy is a list of rules. It allows access if any rule does.
type Policy []Rule

// Anywhere returns the policy that allows every node to use the volume.
func Anywhere() Policy { return Policy{{}} }

// Local returns the policy that allows only nodes with a replica to use the volume.
func Local() Policy { return Policy{{FromSame: []string{HostnameKey}}} }

// Parse parses the parameter allowRemoteVolumeAccess, which is true, false, or a list of rules in YAML.
func Parse(s string) (Policy, error) {
	if allowed, err := strconv.ParseBool(s); err == nil {
		if allowed {
			return Anywhere(), nil
		}
		return Local(), nil
	}
	var p Policy
	if err := yaml.Unmarshal([]byte(s), &p); err != nil || len(p) == 0 {
		return nil, fmt.Errorf(`%q must be true, false or a list of rules such as "- fromSame: `+
			`[topology.kubernetes.io/zone]"`, s)
	}
	return p, nil
}

// String returns the policy in the syntax that Parse accepts.
func (p Policy) String() string {
	switch {
	case p.equal(Anywhere()):
		return "true"
	case p.equal(Local()):
		return "false"
	}
	text, err := yaml.Marshal([]Rule(p))
	if err != nil {
		return "false" // unreachable: marshaling strings cannot fail
	}
	return string(text)
}

func (p Policy) equal(q Policy) bool {
	return slices.EqualFunc(p, q, func(a, b Rule) bool { return slices.Equal(a.FromSame, b.FromSame) })
}

// ReplicaTopologies returns the topologies from which a replica on the given node can be used.
func (p Policy) ReplicaTopologies(node Segments) []Segments {
	out := make([]Segments, 0, len(p))
	for _, r := range p {
		s := Segments{}
		for _, key := range r.FromSame {
			if v, ok := node[key]; ok {
				s[key] = v
			}
		}
		out = append(out, s)
	}
	return out
}

// Allows reports whether the consumer node may use a replica on the replica node.
func (p Policy) Allows(consumer, replica Segments) bool {
	return slices.ContainsFunc(p.ReplicaTopologies(replica), func(s Segments) bool { return s.SubsetOf(consumer) })
}

// VolumeTopologies returns the topologies from which a volume with the given replicas can be used, or nil if
// it can be used everywhere. It omits topologies that a broader topology covers.
func (p Policy) VolumeTopologies(replicas []Segments) []Segments {
	var all []Segments
	for _, n := range replicas {
		all = append(all, p.ReplicaTopologies(n)...)
	}
	slices.SortStableFunc(all, func(a, b Segments) int { return len(a) - len(b) })
	var out []Segments
	for _, s := range all {
		if len(s) == 0 {
			return nil
		}
		if !slices.ContainsFunc(out, func(wider Segments) bool { return wider.SubsetOf(s) }) {
			out = append(out, maps.Clone(s))
		}
	}
	return out
}
