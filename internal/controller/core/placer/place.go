package placer

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Place picks pools for the replicas that are still needed. The result has a decision for every pool, even if
// placement fails or no replica is needed. The error is an *apierror.Error with code FailNotEnoughNodes if no
// placement exists, or FailUndecidableAutoplacement if the constraints contradict the deployed replicas or are
// too complex to decide.
func Place(nodes []*Node, pools []*Pool, deployed []Replica, q Query) (Result, error) {
	a, err := tryPlace(nodes, pools, deployed, &q)
	if err != nil {
		return a.Result, err
	}
	if a.Needed > 0 && !a.found {
		return a.Result, a.w.failureError(&a.Result, a.cands, a.conclusive)
	}
	return a.Result, nil
}

// Candidates returns the pools that could hold one more diskful replica. It is much cheaper than Place, because it
// neither chooses nor explains.
func Candidates(nodes []*Node, pools []*Pool, deployed []Replica, q Query) (out []*Pool) {
	w := newSolver(nodes, &q)
	if w.prepare(sortedReplicas(deployed)) != nil {
		return nil
	}
	for _, p := range pools {
		if _, y := w.evaluate(p); y.code == "" && !p.Diskless {
			out = append(out, p)
		}
	}
	return out
}

// attempt is the raw result of a placement, before a failure is turned into an error.
type attempt struct {
	Result
	choice
	w     *solver
	cands []candidate
}

func tryPlace(nodes []*Node, pools []*Pool, deployed []Replica, q *Query) (attempt, error) {
	a := attempt{w: newSolver(nodes, q), Result: Result{Resource: q.Resource, Diskless: q.Diskless, Exact: true}}
	deployed = sortedReplicas(deployed)
	if err := a.w.prepare(deployed); err != nil {
		return a, err
	}
	r := &a.Result
	r.Deployed, r.deployedOn = a.w.countDeployed(deployed)
	r.Wanted, r.Needed = q.PlaceCount, q.PlaceCount-r.Deployed
	if q.Additional > 0 {
		r.Wanted, r.Needed = r.Deployed+q.Additional, q.Additional
	}
	a.cands = a.w.evaluateAll(pools, r)
	if r.Needed <= 0 {
		r.setEligibleCode(CodeNotNeeded)
		return a, nil
	}
	a.choice = a.w.choose(a.cands, r.Needed, maxSearchSteps)
	r.Exact = a.exact
	if a.found {
		r.applyChoice(a.w, a.cands, a.choice)
	} else {
		r.setEligibleCode(CodeUnsatisfied)
	}
	return a, nil
}

// evaluateAll records a decision for every pool and returns the candidates with their scores.
func (w *solver) evaluateAll(pools []*Pool, r *Result) []candidate {
	sorted := sortedPools(pools)
	r.Decisions = make([]Decision, len(sorted))
	cands := make([]candidate, 0, w.countOfClass(sorted))
	wrongClass := cause{code: CodeDisklessMismatch, item: w.q.className()}
	var sc scorer
	var shared map[string]int32
	for i, p := range sorted {
		v := &r.Decisions[i]
		v.Pool = p
		if p.Diskless != w.q.Diskless {
			// Half of all pools may be of the other class, so they share one reason.
			v.State, v.Code, v.cause = Rejected, CodeDisklessMismatch, &wrongClass
			continue
		}
		node, y := w.evaluate(p)
		if y.code != "" {
			v.reject(y)
			continue
		}
		v.State = Eligible
		c := candidate{
			index:    int32(i),
			node:     node,
			shared:   -1,
			families: capability.AllFamilies(),
			traits:   w.state[node].traits,
		}
		if !p.Diskless {
			c.families = w.familiesOf(p) & w.families
			if w.q.MinIOSizeBytes == 0 {
				c.minIO = minIO(p)
			}
		}
		if p.SharedSpace != "" {
			if shared == nil {
				shared = map[string]int32{}
			}
			id, ok := shared[p.SharedSpace]
			if !ok {
				id = int32(len(shared))
				shared[p.SharedSpace] = id
			}
			c.shared = id
		}
		sc.observe(strategyValuesOf(p, w.nodes[node]))
		cands = append(cands, c)
	}
	weights := DefaultWeights()
	if w.q.Weights != nil {
		weights = *w.q.Weights
	}
	sc.finish(weights)
	for i := range cands {
		c := &cands[i]
		v := &r.Decisions[c.index]
		c.score = sc.score(strategyValuesOf(v.Pool, w.nodes[c.node]))
		v.Score = c.score
	}
	return cands
}

// countOfClass returns the number of pools of the requested class (diskful or diskless).
func (w *solver) countOfClass(pools []*Pool) int {
	n := 0
	for _, p := range pools {
		if p.Diskless == w.q.Diskless {
			n++
		}
	}
	return n
}

func (d *Decision) reject(c cause) {
	d.State, d.Code = Rejected, c.code
	d.setReason(c)
}

// setReason stores the details of a reason. It is a separate function so that only the decisions that need
// them allocate memory.
func (d *Decision) setReason(c cause) { d.cause = &c }

func (r *Result) setEligibleCode(code Code) {
	for i := range r.Decisions {
		if r.Decisions[i].State == Eligible {
			r.Decisions[i].Code = code
		}
	}
}

// applyChoice records the chosen pools in the result, along with the reason why each other candidate was not
// chosen.
func (r *Result) applyChoice(w *solver, cands []candidate, got choice) {
	slices.SortStableFunc(got.pick, func(a, b candidate) int { return compareCandidates(&a, &b) })
	r.ScoreSum = got.sum
	for i := range got.pick {
		v := &r.Decisions[got.pick[i].index]
		v.State, v.Code = Chosen, CodeChosen
		r.Chosen = append(r.Chosen, *v)
	}
	for i := range cands {
		v := &r.Decisions[cands[i].index]
		if v.State == Eligible {
			y := w.reasonNotChosen(&cands[i], got.pick, r.Decisions)
			v.Code = y.code
			if y.code != CodeLowerScore {
				v.setReason(y)
			}
		}
	}
}

// reasonNotChosen returns the reason why a candidate cannot be added to the chosen candidates.
func (w *solver) reasonNotChosen(c *candidate, pick []candidate, decisions []Decision) cause {
	fams := c.families
	for i := range pick {
		o := &pick[i]
		other := &decisions[o.index]
		switch {
		case o.node == c.node:
			return cause{code: CodeNodeTaken, item: other.Name}
		case c.shared >= 0 && o.shared == c.shared:
			return cause{
				code:     CodeConflictsWithChosen,
				item:     "shares its storage with pool " + other.Name,
				observed: other.Node,
			}
		}
		fams &= o.families
	}
	best := &decisions[pick[0].index]
	switch {
	case fams == 0:
		return cause{
			code:     CodeConflictsWithChosen,
			item:     "its kind does not mix with " + string(best.Kind),
			observed: best.Node,
		}
	case c.minIO != pick[0].minIO:
		return cause{code: CodeConflictsWithChosen, item: "its minimum IO size differs", observed: best.Node}
	case c.same != pick[0].same:
		return cause{
			code:     CodeConflictsWithChosen,
			item:     "it differs in a property of replicas_on_same",
			observed: best.Node,
		}
	}
	for k := range w.keys {
		d := &w.keys[k]
		n := d.used[c.values[k]]
		for i := range pick {
			if pick[i].values[k] == c.values[k] {
				n++
			}
		}
		if n >= d.limit {
			v := d.names[c.values[k]]
			return cause{
				code: CodeConflictsWithChosen,
				item: "enough replicas have " + propText(d.key, v, v != noValue),
			}
		}
	}
	return cause{code: CodeLowerScore}
}
