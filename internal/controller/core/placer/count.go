package placer

// isPermanent reports whether a replica will still exist and be usable once all pending operations have
// completed.
func (w *solver) isPermanent(r *Replica) bool {
	if r.Deleting || r.SkipDisk {
		return false
	}
	i := w.nodeIndex(r.Node)
	return i < 0 || (!w.nodes[i].Evacuating && !w.nodes[i].Evicted)
}

// isCounted reports whether a replica counts toward the place count.
func (w *solver) isCounted(r *Replica) bool {
	return w.isPermanent(r) && r.Diskless == w.q.Diskless && !r.Tiebreaker
}

// constrainsPlacement reports whether the placement constraints take a deployed replica into account.
func (w *solver) constrainsPlacement(r *Replica) bool {
	if w.isCounted(r) {
		return true
	}
	return w.q.Diskless && !r.Diskless && w.isPermanent(r)
}

func (w *solver) countDeployed(deployed []Replica) (int, []string) {
	n := 0
	var nodes []string
	var shared map[string]bool
	for i := range deployed {
		r := &deployed[i]
		if !w.isCounted(r) {
			continue
		}
		nodes = append(nodes, r.Node)
		if r.SharedSpace != "" {
			if shared[r.SharedSpace] {
				continue
			}
			if shared == nil {
				shared = map[string]bool{}
			}
			shared[r.SharedSpace] = true
		}
		n++
	}
	sortNames(nodes)
	return n, nodes
}
