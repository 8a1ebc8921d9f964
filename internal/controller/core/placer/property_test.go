package placer

import (
	"math"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// checkMany tests ten times as many instances as usual, because most instances differ only in irrelevant
// ways.
func checkMany(t *testing.T, prop func(t *rapid.T)) {
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			prop(t)
		}
	})
}

// drawConsistent draws instances until it finds one whose deployed replicas do not contradict its
// constraints. As a last resort, it returns an instance without deployed replicas.
func drawConsistent(t *rapid.T) instance {
	in := drawInstance(t)
	for range 5 {
		_, err := Place(in.nodes, in.pools, in.deployed, in.q)
		if f, ok := apierror.As(err); !ok || f.Code != v1.FailUndecidableAutoplacement {
			return in
		}
		in = drawInstance(t)
	}
	in.deployed = nil
	return in
}

// place runs Place on an instance from drawConsistent.
func (in *instance) place(t *rapid.T) (Result, bool) {
	r, err := Place(in.nodes, in.pools, in.deployed, in.q)
	if err == nil {
		return r, true
	}
	f, ok := apierror.As(err)
	if !ok {
		t.Fatalf("not an API error: %v", err)
	}
	if f.Code != v1.FailNotEnoughNodes || f.Correction == "" || f.Details == "" {
		t.Fatalf("wrong code, or correction or details missing: %+v", f)
	}
	return r, false
}

// A placement scores as high as the best brute-force solution and satisfies all constraints. Place fails only
// if no solution exists.
func TestPlaceIsBest(t *testing.T) {
	checkMany(t, func(t *rapid.T) {
		in := drawConsistent(t)
		r, ok := in.place(t)
		score := map[[2]string]float64{}
		for _, v := range r.Decisions {
			score[[2]string{v.Node, v.Name}] = v.Score
		}
		best := in.bruteForce(func(p *Pool) float64 { return score[[2]string{p.Node, p.Name}] })
		if !ok {
			if !math.IsInf(best, -1) {
				t.Fatalf("there is a placement with sum %v", best)
			}
			return
		}
		var set []*Pool
		for _, v := range r.Chosen {
			set = append(set, v.Pool)
		}
		if len(set) != in.q.Additional || !in.isValid(set) {
			t.Fatalf("invalid placement: %s", chosenNames(r))
		}
		if math.Abs(r.ScoreSum-best) > 1e-9 || !r.Exact {
			t.Fatalf("sum %v of %s, best is %v", r.ScoreSum, chosenNames(r), best)
		}
	})
}

func TestEveryPoolHasOneDecision(t *testing.T) {
	checkMany(t, func(t *rapid.T) {
		in := drawConsistent(t)
		r, _ := in.place(t)
		seen := map[*Pool]int{}
		chosen := 0
		for i := range r.Decisions {
			v := &r.Decisions[i]
			seen[v.Pool]++
			onlyCode := v.Reason() == string(v.Code) && v.Code != CodeChosen
			if v.Code == "" || v.Reason() == "" || onlyCode {
				t.Fatalf("no reason for %+v", v)
			}
			if v.State == Chosen {
				chosen++
			}
		}
		for i := range in.pools {
			if seen[in.pools[i]] != 1 {
				t.Fatalf("%d decisions for %+v", seen[in.pools[i]], in.pools[i])
			}
		}
		if len(r.Decisions) != len(in.pools) || chosen != len(r.Chosen) || len(Explain(&r).Rows) != len(in.pools) {
			t.Fatal("decisions do not match the pools")
		}
	})
}

func TestOrderDoesNotMatter(t *testing.T) {
	checkMany(t, func(t *rapid.T) {
		in := drawConsistent(t)
		r, ok := in.place(t)
		other := instance{
			nodes:    rapid.Permutation(in.nodes).Draw(t, "nodes"),
			pools:    rapid.Permutation(in.pools).Draw(t, "pools"),
			deployed: rapid.Permutation(in.deployed).Draw(t, "deployed"), q: in.q,
		}
		r2, ok2 := other.place(t)
		if ok != ok2 {
			t.Fatal("success depends on the order")
		}
		if diff := cmp.Diff(Explain(&r), Explain(&r2)); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestMorePoolsNeverHurt(t *testing.T) {
	checkMany(t, func(t *rapid.T) {
		in := drawConsistent(t)
		if len(in.pools) == 0 {
			return
		}
		fewer := in
		i := rapid.IntRange(0, len(in.pools)-1).Draw(t, "left out")
		fewer.pools = slices.Delete(slices.Clone(in.pools), i, i+1)
		if _, ok := fewer.place(t); !ok {
			return
		}
		if _, ok := in.place(t); !ok {
			t.Fatalf("pool %+v turned success into failure", in.pools[i])
		}
	})
}

// The fallback solver agrees with the exhaustive search.
func TestFallbackAgreesWithSearch(t *testing.T) {
	checkMany(t, func(t *rapid.T) {
		in := drawConsistent(t)
		w := newSolver(in.nodes, &in.q)
		if err := w.prepare(sortedReplicas(in.deployed)); err != nil {
			t.Fatal(err)
		}
		cands := w.evaluateAll(in.pools, &Result{})
		for _, p := range w.problems(cands, in.q.Additional, false) {
			budget := maxSearchSteps
			pick, sum, complete := runSearch(p, &budget, false, 0)
			if !complete {
				t.Fatal("the search did not finish a small problem")
			}
			got, gotSum, result := solveFallback(p, nil, 0)
			if result == impossible && pick != nil {
				t.Fatal("the fallback ruled out an existing solution")
			}
			differs := pick == nil || len(got) != p.n || math.Abs(sum-gotSum) > 1e-9
			if result == solved && differs {
				t.Fatalf("fallback found %v %v, search found %v %v", got, gotSum, pick, sum)
			}
		}
	})
}

func TestMaxVolumeSizeFits(t *testing.T) {
	checkMany(t, func(t *rapid.T) {
		in := drawInstance(t)
		s, err := MaxVolumeSize(in.nodes, in.pools, in.deployed, in.q)
		if err != nil {
			return
		}
		q := in.q
		q.VolumeSizesKiB = []int64{s.MaxVolumeSizeKiB}
		if _, err := Place(in.nodes, in.pools, in.deployed, q); err != nil {
			t.Fatalf("the size does not fit: %v", err)
		}
		q.VolumeSizesKiB[0]++
		if _, err := Place(in.nodes, in.pools, in.deployed, q); err == nil {
			t.Fatalf("more than %d fits", s.MaxVolumeSizeKiB)
		}
	})
}

func TestUnplaceIsSafe(t *testing.T) {
	checkMany(t, func(t *rapid.T) {
		in := drawInstance(t)
		for i := range in.deployed {
			r := &in.deployed[i]
			r.UpToDate, r.InUse = rapid.Bool().Draw(t, "up to date"), rapid.Bool().Draw(t, "in use")
			r.InGrace, r.Deleting = rapid.Bool().Draw(t, "grace"), rapid.Bool().Draw(t, "deleting")
		}
		n := rapid.IntRange(0, 5).Draw(t, "n")
		out, err := Unplace(in.nodes, in.pools, in.deployed, in.q, n)
		if err != nil {
			t.Fatal(err)
		}
		removed, upToDateAfter, upToDateBefore := 0, 0, 0
		for _, r := range in.deployed {
			i := slices.IndexFunc(out, func(x Removal) bool { return x.Node == r.Node })
			picked := out[i].Remove
			protected := r.Diskless || r.InUse || r.InGrace
			if picked && (protected || r.Deleting) {
				t.Fatalf("removed a replica that must be kept: %+v", r)
			}
			if picked {
				removed++
			}
			if r.UpToDate && !r.Diskless && !r.Deleting {
				upToDateBefore++
				if !picked {
					upToDateAfter++
				}
			}
		}
		removedLastUpToDate := upToDateBefore > 0 && upToDateAfter == 0
		removedWithoutUpToDate := upToDateBefore == 0 && removed > 0
		if removed > n || removedLastUpToDate || removedWithoutUpToDate {
			t.Fatalf("removed %d of at most %d, %d of %d up to date left", removed, n, upToDateAfter, upToDateBefore)
		}
	})
}
