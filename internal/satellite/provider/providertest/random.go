package providertest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// testRandom creates, grows and deletes a few volumes next to a foreign object while random faults are
// injected. Once the faults stop, all desired volumes must exist with their data.
func testRandom(t *testing.T, h Harness) {
	seeds := 60
	if testing.Short() {
		seeds = 10
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runRandomOperations(t, h, uint64(seed)) })
	}
}

func runRandomOperations(t *testing.T, h Harness, seed uint64) {
	b := newFixture(t, h)
	for i, kind := range slices.Sorted(maps.Keys(h.ForeignObjects)) {
		if uint64(i) != seed%uint64(len(h.ForeignObjects)) {
			continue
		}
		if err := h.ForeignObjects[kind](b.m, b.pool, "foreign_00000"); err != nil {
			t.Fatal(err)
		}
	}
	rnd := rand.New(rand.NewPCG(seed, 7))
	faults := simhost.RandomFaults(seed, simhost.FaultRates{
		Fail:           .04,
		DiskFull:       .02,
		Hang:           .03,
		UnknownOutcome: .05,
		Crash:          .04,
		PowerLoss:      .02,
	})
	sizes := map[string]int64{}
	written := map[string]bool{}
	for range 25 {
		name := fmt.Sprintf("r_%05d", rnd.IntN(3))
		remove := rnd.IntN(4) == 0
		if !remove {
			sizes[name] = max(sizes[name], smallKiB*int64(1+rnd.IntN(3)))
		}
		want := vol(name, max(sizes[name], smallKiB))
		b.m.SetFaults(faults)
		err := b.converge(want, remove)
		b.restart()
		if remove {
			// A requested deletion is retried until it completes.
			b.mustConverge(want, true)
			delete(sizes, name)
			delete(written, name)
			continue
		}
		if err == nil && rnd.IntN(2) == 0 {
			b.mustConverge(want, false)
			b.write(want)
			written[name] = true
		}
	}
	for name, size := range sizes {
		want := vol(name, size)
		b.mustConverge(want, false)
		if d := b.wantReady(want); written[name] && b.m.ReadContent(d.Path, simhost.KeyUserData) != name {
			t.Errorf("%s lost its data", name)
		}
	}
	b.wantUndisturbed()
}

func (b *fixture) write(v provider.Volume) {
	b.t.Helper()
	if err := b.m.WriteContent(b.wantReady(v).Path, simhost.KeyUserData, v.Name); err != nil {
		b.t.Fatal(err)
	}
}
