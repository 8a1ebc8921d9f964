package placer

import "cmp"

// Removal is the decision for one potentially surplus replica.
type Removal struct {
	Node string `json:"node_name"`
	Pool string `json:"storage_pool"`
	// Remove is set for the replicas to remove. Order is the removal order, starting at 1.
	Remove bool `json:"remove"`
	Order  int  `json:"order,omitempty"`
	// KeepReason is the reason why the replica must be kept regardless of its violations.
	KeepReason string `json:"keep,omitempty"`
	// Violations lists the reasons to prefer removing the replica: the constraints that it violates, and
	// whether it is not UpToDate or not ready.
	Violations []string `json:"against,omitempty"`
	Score      float64  `json:"score"`
}

// Unplace picks up to n diskful replicas to remove, one at a time. It picks the replica with the most
// violations, and breaks ties by the worst pool score and then by the node name that sorts last. It never
// picks a replica that is diskless, in use, in its grace period or already being deleted, or the last
// UpToDate replica. The result has a decision for every replica, sorted by node name. Fewer than n are picked
// if the others must be kept.
func Unplace(nodes []*Node, pools []*Pool, deployed []Replica, q Query, n int) ([]Removal, error) {
	q.Diskless = false
	replicas := sortedReplicas(deployed)
	u := &unplacer{q: &q, nodes: nodes, replicas: replicas, out: make([]Removal, len(replicas))}
	if err := u.prepare(pools); err != nil {
		return nil, err
	}
	for i := range replicas {
		u.out[i] = Removal{Node: replicas[i].Node, Pool: replicas[i].Pool, Score: u.score[i]}
	}
	u.reevaluate()
	for order := 1; order <= n; order++ {
		worst := u.worst()
		if worst < 0 {
			break
		}
		u.out[worst].Remove, u.out[worst].Order = true, order
		u.reevaluate()
	}
	return u.out, nil
}

type unplacer struct {
	q        *Query
	nodes    []*Node
	replicas []Replica
	out      []Removal
	score    []float64
	pool     []*Pool
	w        *solver
	same     []PropConstraint
}

func (u *unplacer) prepare(pools []*Pool) error {
	var err error
	if u.same, err = parseConstraints("replicas_on_same", u.q.ReplicasOnSame); err != nil {
		return err
	}
	u.w = newSolver(u.nodes, u.q)
	if err := u.w.prepareDifferent(); err != nil {
		return err
	}
	u.scorePools(pools)
	return nil
}

// scorePools scores the replicas' pools against each other. An unknown pool scores below all others.
func (u *unplacer) scorePools(pools []*Pool) {
	type key struct{ node, pool string }
	index := make(map[key]*Pool, len(pools))
	for i := range pools {
		index[key{fold(pools[i].Node), fold(pools[i].Name)}] = pools[i]
	}
	var sc scorer
	u.pool = make([]*Pool, len(u.replicas))
	u.score = make([]float64, len(u.replicas))
	vals := make([]strategyValues, len(u.replicas))
	for i := range u.replicas {
		r := &u.replicas[i]
		node := u.w.nodeIndex(r.Node)
		p := index[key{fold(r.Node), fold(r.Pool)}]
		if p == nil || node < 0 || r.Diskless {
			continue
		}
		u.pool[i], vals[i] = p, strategyValuesOf(p, u.nodes[node])
		sc.observe(vals[i])
	}
	weights := DefaultWeights()
	if u.q.Weights != nil {
		weights = *u.q.Weights
	}
	sc.finish(weights)
	low := 0.0
	for i, p := range u.pool {
		if p != nil {
			u.score[i] = sc.score(vals[i])
			low = min(low, u.score[i])
		}
	}
	for i, p := range u.pool {
		if p == nil {
			u.score[i] = low - 1
		}
	}
}

// reevaluate updates the decisions for the replicas that have not been picked.
func (u *unplacer) reevaluate() {
	upToDate := 0
	for i := range u.replicas {
		if r := &u.replicas[i]; u.remains(i) && !r.Diskless && r.UpToDate {
			upToDate++
		}
	}
	for i := range u.replicas {
		if u.out[i].Remove {
			continue
		}
		u.out[i].KeepReason = reasonToKeep(&u.replicas[i], upToDate)
		if !u.replicas[i].Diskless {
			u.out[i].Violations = u.violations(i)
		}
	}
}

// remains reports whether a replica is neither picked for removal nor already being deleted.
func (u *unplacer) remains(i int) bool { return !u.out[i].Remove && !u.replicas[i].Deleting }

func reasonToKeep(r *Replica, upToDate int) string {
	switch {
	case r.Diskless:
		return "diskless"
	case r.Deleting:
		return "already being deleted"
	case r.InUse:
		return "in use"
	case r.InGrace:
		return "in its grace period"
	case r.UpToDate && upToDate <= 1:
		return "the last replica that is up to date"
	case upToDate == 0:
		return "no replica is up to date"
	}
	return ""
}

// worst returns the index of the next replica to remove, or -1 if none may be removed.
func (u *unplacer) worst() int {
	worst := -1
	for i := range u.out {
		a := &u.out[i]
		if a.Remove || a.KeepReason != "" {
			continue
		}
		if worst < 0 || u.compare(i, worst) >= 0 {
			worst = i
		}
	}
	return worst
}

// compare returns a positive number if a should be removed before b. The replicas are sorted by name.
func (u *unplacer) compare(a, b int) int {
	x, y := &u.out[a], &u.out[b]
	return cmp.Or(cmp.Compare(len(x.Violations), len(y.Violations)), cmp.Compare(y.Score, x.Score))
}
