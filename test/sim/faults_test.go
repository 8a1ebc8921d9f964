package sim_test

import (
	"errors"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// weightedFault is a fault and its relative frequency.
type weightedFault struct {
	weight int
	name   string
	inject func()
}

// randomFault injects a randomly chosen fault.
func (s *simulation) randomFault() {
	faults := []weightedFault{
		{6, "controller killed", s.killController}, {2, "controller restarted", s.restartController},
		{3, "takeover", s.takeover}, {5, "failing write", s.failingWrite}, {2, "slow database", s.slowStore},
		{6, "satellite killed", s.killSatellite}, {4, "satellite killed at a step", s.killAtStep},
		{3, "power loss", s.powerLoss},
		{6, "failing commands", s.failingCommands}, {4, "partition", s.partition}, {6, "bad network", s.badNetwork},
		{3, "stale message", func() { s.links.replay(s.rnd.IntN) }}, {2, "full pool", s.fullPool},
		{2, "node lost", s.nodeLost}, {2, "all faults cleared", s.clearFaults},
	}
	if s.replicated {
		faults = append(faults, s.replicatedFaults()...)
	}
	total := 0
	for _, f := range faults {
		total += f.weight
	}
	n := s.rnd.IntN(total)
	for _, f := range faults {
		if n -= f.weight; n < 0 {
			s.counts.inc("faults", 1)
			s.counts.inc(f.name, 1)
			s.journal.logf("fault: %s", f.name)
			f.inject()
			return
		}
	}
}

// killController kills the controller without releasing its lease, and starts a new controller.
func (s *simulation) killController() {
	s.counts.inc("crashes", 1)
	s.db.kill()
	s.c.StopController()
	s.sleep(s.rnd.IntN(4000))
	s.startController()
}

func (s *simulation) restartController() {
	s.c.StopController()
	s.startController()
}

func (s *simulation) startController() {
	s.c.StartController()
	s.journal.logf("controller started")
	if s.encrypted && s.rnd.IntN(3) > 0 {
		s.call(s.enterPassphrase())
	}
}

// takeover cuts the controller off from its database until another controller has taken over, and then
// restores its access. The old controller becomes the zombie.
func (s *simulation) takeover() {
	s.stopZombie()
	s.zombieDB = s.db
	s.zombieDB.setUnavailable(true)
	s.zombie = s.c.Release()
	s.startController()
	s.sleep(s.rnd.IntN(3000))
	s.zombieDB.setUnavailable(false)
	status, data := s.zombie.Call("PUT", "/v1/key-value-store/zombie?wait=1s",
		map[string]any{"override_props": map[string]string{"a": "b"}})
	if status < 400 {
		s.fail("a controller that was replaced acknowledged a change: %d %s", status, data)
	}
	s.journal.logf("the old controller returned %d", status)
	if s.rnd.IntN(2) == 0 {
		s.stopZombie()
	}
}

func (s *simulation) stopZombie() {
	if s.zombie != nil {
		s.zombieDB.kill()
		s.zombie.Stop()
		s.zombie = nil
	}
}

func (s *simulation) failingWrite() {
	s.c.Disk().Inject([]mem.Fault{
		{
			Err:     store.ErrUnknownOutcome,
			Written: true,
		}, {Err: store.ErrUnknownOutcome}, {Err: store.ErrFull}, {Err: errors.New("input/output error")},
	}[s.rnd.IntN(4)])
}

func (s *simulation) slowStore() {
	s.storeDelay.Store(int64(time.Duration(s.rnd.IntN(2000)) * time.Millisecond))
}

func (s *simulation) randomMachine() *machine { return s.machines[s.randomNode()] }

// restart restarts a satellite that was stopped or has crashed.
func (s *simulation) restart(m *machine) {
	m.Stop()
	s.links.forget(m.Name)
	m.Start(s.log)
	s.journal.logf("satellite %s starts", m.Name)
}

func (s *simulation) killSatellite() {
	m := s.randomMachine()
	s.counts.inc("crashes", 1)
	s.journal.logf("satellite %s is killed", m.Name)
	m.Stop()
	if s.rnd.IntN(2) == 0 {
		s.sleep(s.rnd.IntN(8000))
	}
	s.restart(m)
}

func (s *simulation) killAtStep() {
	m := s.randomMachine()
	f := simhost.Fault{Kind: simhost.Crash}
	if s.rnd.IntN(3) == 0 {
		f = simhost.Fault{Kind: simhost.Power, Lost: s.rnd.IntN(4) - 1}
	}
	n := s.rnd.IntN(8)
	s.journal.logf("host %s: fault %+v after %d changes", m.Name, f, n)
	m.Machine.SetFaults(simhost.AfterChange(n, f))
}

func (s *simulation) powerLoss() {
	m := s.randomMachine()
	s.counts.inc("crashes", 1)
	s.journal.logf("host %s loses power", m.Name)
	m.Machine.PowerLoss(s.rnd.IntN(4) - 1)
	s.sleep(s.rnd.IntN(5000))
	s.restart(m)
}

func (s *simulation) failingCommands() {
	m := s.randomMachine()
	rates := simhost.Rates{Fail: .04, Full: .02, Hang: .03, UnknownOutcome: .04, Crash: .02, Power: .01}
	s.journal.logf("host %s: commands fail at random", m.Name)
	m.Machine.SetFaults(simhost.Seeded(s.rnd.Uint64(), rates))
}

func (s *simulation) partition() {
	m := s.randomMachine()
	m.cut = !m.cut
	s.journal.logf("host %s cut off: %v", m.Name, m.cut)
	m.Cut(m.cut)
}

func (s *simulation) badNetwork() {
	p := func() float64 { return s.rnd.Float64() * .3 * float64(s.rnd.IntN(2)) }
	t := linkFaults{dropRequest: p(), dropReply: p(), duplicate: p(), delay: p(), replay: 2 * p(), breakStream: p()}
	s.journal.logf("link: fault rates %+v", t)
	s.links.setFaults(t)
}

// fullPool fills a file pool, or frees it if it is full.
func (s *simulation) fullPool() {
	m := s.randomMachine()
	_, full := m.filled["/pool"]
	if m.fill("/pool", !full) {
		s.journal.logf("host %s: pool full: %v", m.Name, !full)
	}
}

// nodeLost cuts a node off and declares it lost.
func (s *simulation) nodeLost() {
	m := s.randomMachine()
	m.cut = true
	m.Cut(true)
	s.sleep(1000)
	s.call(s.deleteNodeNamed(m.Name, "/lost"))
	if s.replicated {
		s.reinstall(m)
	}
	if s.rnd.IntN(2) == 0 {
		m.cut = false
		m.Cut(false)
		s.call(s.createNodeNamed(m.Name))
		for i := range m.pools {
			s.call(s.createPoolOn(m, i))
		}
	}
}

// clearFaults ends all ongoing faults.
func (s *simulation) clearFaults() {
	s.storeDelay.Store(0)
	if s.c.Network != nil {
		s.c.Network.HealAll()
		s.c.Network.HoldResync(false)
	}
	s.links.setFaults(linkFaults{})
	for _, n := range sortedKeys(s.machines) {
		m := s.machines[n]
		m.Machine.SetFaults(nil)
		m.cut = false
		m.Cut(false)
		if m.Dead() {
			s.restart(m)
		}
	}
}

// sleep advances simulated time and waits until all goroutines are idle.
func (s *simulation) sleep(millis int) {
	time.Sleep(time.Duration(millis) * time.Millisecond)
	synctest.Wait()
}
