package sim_test

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// simulation holds the state of one run.
type simulation struct {
	seed        uint64
	rnd         *rand.Rand
	log         *slog.Logger
	c           *cluster.Cluster
	machines    map[string]*machine
	journal     *journal
	ledger      *ledger
	watcher     *watcher
	links       *faultyLinks
	counts      *counts
	waitTimeout string
	hostDelay   time.Duration
	// A replicated run uses DRBD. An encrypted run also uses LUKS below it.
	replicated, encrypted bool
	// exactSize is set if the run sets DrbdOptions/ExactSize, which allows DRBD on all kinds of pools.
	exactSize bool
	data      *dataTracker
	// written holds the values that were written to unreplicated volumes, by volume UUID.
	written map[string]string

	db          *faultyStore
	oldLeader   *cluster.ControllerInstance
	oldLeaderDB *faultyStore
	storeDelay  atomic.Int64
	callID      atomic.Int64
	inFlight    sync.WaitGroup

	mu         sync.Mutex
	violations []string
}

// simTB implements cluster.TB for a run.
type simTB struct{ s *simulation }

func (simTB) Helper() {}

func (f simTB) Fatalf(format string, args ...any) {
	f.s.fail(format, args...)
	fmt.Fprintln(os.Stderr, f.s.failureReport())
	panic(fmt.Sprintf(format, args...))
}

func newSimulation(seed uint64) *simulation {
	s := &simulation{seed: seed, rnd: rand.New(rand.NewPCG(seed, 1)), machines: map[string]*machine{},
		journal: &journal{start: time.Now()}, ledger: newLedger(), counts: &counts{}, written: map[string]string{}}
	if *printLogs {
		s.log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	} else {
		s.log = slog.New(slog.DiscardHandler)
	}
	s.watcher, s.links = newWatcher(s), newFaultyLinks(s, newLockedRand(seed, 2))
	s.exactSize = seed%4 == 0
	s.replicated = *withDRBD && seed%2 == 0
	s.encrypted = *withDRBD && seed%6 == 0
	s.data = newDataTracker(s)
	s.waitTimeout = []string{"0s", "2s", "30s"}[s.rnd.IntN(3)]
	s.hostDelay = []time.Duration{0, 10 * time.Millisecond, time.Second}[s.rnd.IntN(3)]
	return s
}

func (s *simulation) run() {
	s.counts.inc("runs", 1)
	// A host operation that was in flight when its satellite stopped ends within a minute.
	defer time.Sleep(2 * time.Minute)
	s.buildCluster()
	defer s.c.Close()
	defer s.stopOldLeader()
	defer s.stopPromoters()
	n := *steps
	if n == 0 {
		n = 8 + s.rnd.IntN(16)
	}
	for range n {
		s.step()
		s.checkInvariants(false)
		if s.failed() {
			break
		}
	}
	s.finish()
}

func (s *simulation) buildCluster() {
	s.c = cluster.New(simTB{s}, s.log)
	s.c.WrapLink = s.links.wrap
	delays := newLockedRand(s.seed, 3)
	s.c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
		return &slowHost{Host: h, rnd: delays, maxDelay: s.hostDelay, detector: busyLoopDetector{s: s}}
	}
	s.c.UseStore(func() store.Store {
		s.db = newFaultyStore(s.c.Disk().Open(), func() time.Duration {
			return delays.durationUpTo(time.Duration(s.storeDelay.Load()))
		})
		return s.db
	})
	s.c.OnControllerStart = s.watcher.onControllerStart
	if s.replicated {
		s.c.Network = simhost.NewNetwork()
	}
	for i := range 3 + s.rnd.IntN(3) {
		name := fmt.Sprintf("n%d", i+1)
		s.machines[name] = s.addMachine(name)
		s.startPromoter(s.machines[name])
	}
	s.c.StartController()
	if s.encrypted {
		s.call(op{method: "POST", path: passphrasePath, body: v1.PassPhraseCreate{NewPassphrase: passphrase}})
	}
	if hasOperations(s.seed) {
		s.createRemote()
	}
	for _, g := range s.groups() {
		s.call(op{method: "POST", path: "/v1/resource-groups", body: g})
	}
	for _, n := range sortedKeys(s.machines) {
		s.call(s.createNodeNamed(n))
		for i := range s.machines[n].pools {
			s.call(s.createPoolOn(s.machines[n], i))
		}
	}
	// Resources can interfere with each other, so every run starts with several.
	for i := range 2 + s.rnd.IntN(numNames-1) {
		s.call(s.spawnNamed(fmt.Sprintf("a%d", i)))
	}
	if s.hasTargets() {
		s.call(s.createTarget())
	}
	s.writeUnreplicated()
}

// step runs an operation, injects a fault, or does both concurrently.
func (s *simulation) step() {
	switch n := s.rnd.IntN(10); {
	case n == 0 && s.replicated:
		s.doAndUndo()
	case n < 3:
		s.call(s.randomOp())
	case n < 6:
		for range 1 + s.rnd.IntN(3) {
			s.callInBackground(s.randomOp())
		}
		s.sleepMillis(s.rnd.IntN(2000))
	case n < 8:
		s.callInBackground(s.randomOp())
		s.sleepMillis(s.rnd.IntN(1500))
		s.randomFault()
	case n == 8:
		s.randomFault()
	default:
		s.sleepMillis(s.rnd.IntN(20000))
		s.writeUnreplicated()
	}
	if s.rnd.IntN(3) == 0 {
		s.writeUnreplicated()
	}
	if s.replicated && s.rnd.IntN(2) == 0 {
		s.data.writeRandom()
	}
	if s.rnd.IntN(4) == 0 {
		s.data.releaseAll()
	}
	for _, n := range sortedKeys(s.machines) {
		if m := s.machines[n]; m.SatelliteExited() && s.rnd.IntN(2) == 0 {
			s.restartSatellite(m)
		}
	}
}

// groups returns the resource groups of the run. The first is "grp".
func (s *simulation) groups() []v1.ResourceGroup {
	var props map[string]string
	if s.exactSize {
		props = map[string]string{"DrbdOptions/ExactSize": "True"}
	}
	group := func(name string, stack ...string) v1.ResourceGroup {
		return v1.ResourceGroup{
			Name:         name,
			Props:        props,
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: flexInt(2), LayerStack: stack},
		}
	}
	switch {
	case s.encrypted:
		return []v1.ResourceGroup{group("grp", "drbd", "luks", "storage"), group("other", "drbd", "storage")}
	case s.replicated:
		return []v1.ResourceGroup{group("grp", "drbd", "storage"), group("other", "storage")}
	}
	return []v1.ResourceGroup{group("grp", "storage")}
}

func (s *simulation) callInBackground(o op) { s.inFlight.Go(func() { s.call(o) }) }

// finish clears all faults, waits until the cluster reaches its desired state, and runs the final checks.
func (s *simulation) finish() {
	s.journal.logf("clearing all faults")
	s.clearFaults()
	s.data.releaseAll()
	for _, n := range sortedKeys(s.machines) {
		s.machines[n].setPoolFull("/pool", false)
	}
	restarts := s.rnd.IntN(4)
	if restarts&1 != 0 {
		s.restartController()
	}
	if restarts&2 != 0 {
		for _, n := range sortedKeys(s.machines) {
			s.restartSatellite(s.machines[n])
		}
	}
	s.inFlight.Wait()
	s.unlockMasterKey()
	// A satellite that was not restarted may back off for up to ten minutes between retries. Five minutes are
	// still enough, because it also rescans every minute.
	var pending []string
	for i := range 300 {
		if i%20 == 0 {
			s.clearSkipDisk()
		}
		if i == 100 || i == 200 {
			s.acceptOutdatedSurvivors()
			s.deleteInconsistentReplicas()
		}
		s.sleepMillis(1000)
		if pending = s.pendingWork(); len(pending) == 0 || s.failed() {
			break
		}
	}
	for _, l := range pending {
		s.fail("still pending at the end: %s", l)
	}
	s.checkInvariants(true)
	if s.failed() && s.replicated {
		s.logReplicas()
	}
}

// checkInvariants checks the invariants that must always hold. If final is set, it also checks those that
// hold at the end of a run.
func (s *simulation) checkInvariants(final bool) {
	for _, n := range sortedKeys(s.machines) {
		for _, d := range s.machines[n].Machine.ModifiedForeignObjects() {
			s.fail("host %s: modified foreign %s", n, d)
		}
	}
	if !final {
		return
	}
	s.checkWorld()
	s.checkReplicas()
	for _, n := range sortedKeys(s.machines) {
		s.checkMachine(s.machines[n])
	}
	synctest.Wait()
	s.ledger.check(s.c.World(), true, func(format string, args ...any) {
		if line := fmt.Sprintf(format, args...); !s.isBlockedDeletion(line) {
			s.fail("%s", line)
		}
	})
}

// isBlockedDeletion reports whether a ledger violation is a deletion that cannot finish because a foreign
// volume occupies its storage name.
func (s *simulation) isBlockedDeletion(line string) bool {
	if !strings.Contains(line, "deleting: true") {
		return false
	}
	for r := range s.c.World().Resources.All {
		if r.Deleting != nil && s.hasNameConflict(r) && strings.Contains(line, strings.ToUpper(r.Definition)) {
			return true
		}
	}
	return false
}
