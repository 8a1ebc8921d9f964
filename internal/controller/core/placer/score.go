package placer

// strategyValues holds one pool's value for each strategy, in the order of the fields of Weights.
type strategyValues [4]float64

func strategyValuesOf(p *Pool, n *Node) strategyValues {
	return strategyValues{
		float64(UsableKiB(p)),
		float64(p.committedKiB()),
		float64(n.ResourceCount),
		float64(p.MaxThroughput - p.UsedThroughput),
	}
}

// scorer converts values to scores. Each value is divided by the maximum across all candidates, which makes
// the strategies comparable regardless of their units.
type scorer struct {
	weight  strategyValues
	highest strategyValues
	lowest  strategyValues
}

func (s *scorer) observe(v strategyValues) {
	for i, x := range v {
		s.highest[i] = max(s.highest[i], x)
		s.lowest[i] = min(s.lowest[i], x)
	}
}

// finish must be called after all candidates have been observed.
func (s *scorer) finish(w Weights) {
	s.weight = strategyValues{w.MaxFreeSpace, -w.MinReservedSpace, -w.MinRscCount, w.MaxThroughput}
	for i := range s.highest {
		switch {
		case s.highest[i] > 0: // usable as the divisor
		case s.lowest[i] < 0:
			// No value is positive. Divide by the magnitude of the lowest value, so that a less negative
			// value still scores higher.
			s.highest[i] = -s.lowest[i]
		default:
			s.highest[i] = 1
		}
	}
}

func (s *scorer) score(v strategyValues) float64 {
	var sum float64
	for i, x := range v {
		sum += s.weight[i] * (x / s.highest[i])
	}
	return sum
}
