package placer

import (
	"fmt"
	"slices"
	"strings"
)

// violations lists the reasons to remove a replica, given the replicas that remain.
func (u *unplacer) violations(i int) []string {
	r := &u.replicas[i]
	var out []string
	if !r.UpToDate {
		out = append(out, "not up to date")
	}
	if !r.Ready {
		out = append(out, "not ready")
	}
	if r.SkipDisk {
		out = append(out, "its disk failed")
	}
	out = append(out, u.poolViolations(i)...)
	node := u.w.nodeIndex(r.Node)
	if node < 0 {
		return append(out, "the node is unknown")
	}
	n := u.nodes[node]
	out = append(out, u.nodeViolations(n)...)
	out = append(out, u.sameViolations(n)...)
	return append(out, u.differentViolations(n)...)
}

func (u *unplacer) poolViolations(i int) (out []string) {
	r := &u.replicas[i]
	if len(u.q.StoragePools) > 0 && !containsName(u.q.StoragePools, r.Pool) {
		out = append(out, "the pool is not one of the requested pools: "+strings.Join(u.q.StoragePools, ", "))
	}
	if len(u.q.Providers) > 0 && !slices.Contains(u.q.Providers, r.Kind) {
		out = append(out, "kind "+string(r.Kind)+" is not one of the requested provider kinds")
	}
	if r.SharedSpace != "" {
		for j := range u.replicas {
			if j != i && u.remains(j) && u.replicas[j].SharedSpace == r.SharedSpace {
				out = append(out, "shares its storage with the replica on node "+u.replicas[j].Node)
				break
			}
		}
	}
	return out
}

func (u *unplacer) nodeViolations(n *Node) (out []string) {
	switch {
	case n.Evicted:
		out = append(out, "the node is evicted")
	case n.Evacuating:
		out = append(out, "the node is being evacuated")
	}
	if len(u.q.NodeNames) > 0 && !containsName(u.q.NodeNames, n.Name) {
		out = append(out, "the node is not one of the requested nodes: "+strings.Join(u.q.NodeNames, ", "))
	}
	if name, ok := u.w.conflictingResource(n); ok {
		out = append(out, "the node has resource "+name+", which must not be on the same node")
	}
	for _, f := range u.w.forbidden {
		if v, ok := n.Props[f.Key]; ok && v == f.Value {
			out = append(out, "replicas_on_different excludes nodes with "+f.String())
		}
	}
	return out
}

// sameViolations compares the node's value with the requested value or, if none was requested, with the most
// common value among the replicas. If several values are equally common, all of them count as violations.
func (u *unplacer) sameViolations(n *Node) (out []string) {
	for _, r := range u.same {
		v, ok := n.Props[r.Key]
		if r.HasValue {
			if !ok || v != r.Value {
				out = append(out, "replicas_on_same requires "+r.String()+", the node has "+propText(r.Key, v, ok))
			}
			continue
		}
		matching, others := 0, map[string]int{}
		for j := range u.replicas {
			if value, ok2, counted := u.valueAt(j, r.Key); counted {
				if ok2 == ok && value == v {
					matching++
				} else {
					others[propText(r.Key, value, ok2)]++
				}
			}
		}
		for _, count := range others {
			if count >= matching {
				out = append(out, "other replicas differ in "+r.Key+", the node has "+propText(r.Key, v, ok))
				break
			}
		}
	}
	return out
}

// valueAt returns the node property of replica j. counted is false unless the replica is diskful and remains.
func (u *unplacer) valueAt(j int, key string) (value string, ok, counted bool) {
	node := u.w.nodeIndex(u.replicas[j].Node)
	if node < 0 || !u.remains(j) || u.replicas[j].Diskless {
		return "", false, false
	}
	value, ok = u.nodes[node].Props[key]
	return value, ok, true
}

// differentViolations reports the values that are shared by more replicas than allowed.
func (u *unplacer) differentViolations(n *Node) (out []string) {
	for k := range u.w.keys {
		key := &u.w.keys[k]
		v, ok := n.Props[key.key]
		count := 0
		for j := range u.replicas {
			if value, ok2, counted := u.valueAt(j, key.key); counted && ok2 == ok && value == v {
				count++
			}
		}
		if count > key.limit {
			out = append(out, fmt.Sprintf("%d replicas on nodes with %s, at most %d allowed",
				count, propText(key.key, v, ok), key.limit))
		}
	}
	return out
}
