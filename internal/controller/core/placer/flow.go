package placer

import "math"

// flow is a minimum-cost flow network, solved by successive shortest paths.
type flow struct {
	head []int32 // first edge per vertex
	edge []flowEdge
}

type flowEdge struct {
	to, next int32
	capacity int
	cost     float64
}

func (f *flow) addVertex() int32 {
	f.head = append(f.head, -1)
	return int32(len(f.head) - 1)
}

// connect adds an edge and its reverse edge, whose ID is id^1.
func (f *flow) connect(from, to int32, room int, cost float64) int32 {
	id := int32(len(f.edge))
	f.edge = append(f.edge,
		flowEdge{to: to, next: f.head[from], capacity: room, cost: cost},
		flowEdge{to: from, next: f.head[to], cost: -cost})
	f.head[from], f.head[to] = id, id+1
	return id
}

// push sends one unit along the cheapest path and reports whether a path exists.
func (f *flow) push(from, to int32) bool {
	dist := make([]float64, len(f.head))
	via := make([]int32, len(f.head))
	queued := make([]bool, len(f.head))
	for i := range dist {
		dist[i], via[i] = math.Inf(1), -1
	}
	dist[from] = 0
	for queue := []int32{from}; len(queue) > 0; {
		v := queue[0]
		queue, queued[v] = queue[1:], false
		for e := f.head[v]; e >= 0; e = f.edge[e].next {
			t := f.edge[e].to
			d := dist[v] + f.edge[e].cost
			// Without the margin, rounding errors could make a cycle look cheaper forever.
			if f.edge[e].capacity == 0 || d >= dist[t]-1e-12 {
				continue
			}
			dist[t], via[t] = d, e
			if !queued[t] {
				queue, queued[t] = append(queue, t), true
			}
		}
	}
	if via[to] < 0 {
		return false
	}
	for v := to; v != from; v = f.edge[via[v]^1].to {
		f.edge[via[v]].capacity--
		f.edge[via[v]^1].capacity++
	}
	return true
}

// minCostSelection picks the p.n candidates with the highest total score under two chains of limits, each
// ordered from coarse to fine. enough is false if that many candidates cannot be picked.
func minCostSelection(p *problem, a, b []limitSet) (pick []int32, sum float64, enough bool) {
	f := &flow{}
	source, sink := f.addVertex(), f.addVertex()
	from := f.chain(a, len(p.cands), source, false)
	to := f.chain(b, len(p.cands), sink, true)
	edges := make([]int32, len(p.cands))
	size := 1.0 // scales costs to [-1, 1], which the margin in push assumes
	for i := range p.cands {
		size = max(size, math.Abs(p.cands[i].score))
	}
	for i := range p.cands {
		edges[i] = f.connect(from[i], to[i], 1, -p.cands[i].score/size)
	}
	for range p.n {
		if !f.push(source, sink) {
			return nil, 0, false
		}
	}
	for i, e := range edges {
		if f.edge[e].capacity == 0 {
			pick = append(pick, int32(i))
			sum += p.cands[i].score
		}
	}
	return pick, sum, true
}

// chain adds the groups of a chain to the network and returns the vertex to which each candidate is attached.
func (f *flow) chain(sets []limitSet, n int, root int32, toRoot bool) []int32 {
	at := make([]int32, n)
	for i := range at {
		at[i] = root
	}
	for s := range sets {
		vertex := make([]int32, len(sets[s].capacity))
		for i, g := range sets[s].group {
			if vertex[g] == 0 { // 0 is the source, never a group
				vertex[g] = f.addVertex()
				if toRoot {
					f.connect(vertex[g], at[i], sets[s].capacity[g], 0)
				} else {
					f.connect(at[i], vertex[g], sets[s].capacity[g], 0)
				}
			}
			at[i] = vertex[g]
		}
	}
	return at
}
