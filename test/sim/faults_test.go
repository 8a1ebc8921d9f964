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
		{3, "takeover", s.takeover}, {5, "failing write", s.failDatabaseWrite},
		{2, "slow database", s.slowDownDatabase},
		{6, "satellite killed", s.killSatellite}, {4, "satellite killed at a step", s.killAtStep},
		{3, "power loss", s.powerCycleHost},
		{6, "failing commands", s.failRandomCommands}, {4, "partition", s.togglePartition},
		{6, "bad network", s.degradeLinks},
		{3, "stale message", func() { s.links.replay(s.rnd.IntN) }}, {2, "full pool", s.toggleFullPool},
		{2, "node lost", s.loseNode}, {2, "all faults cleared", s.clearFaults},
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
	s.sleepMillis(s.rnd.IntN(4000))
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
// restores its access. The old controller may keep running as s.oldLeader, but must not change anything.
func (s *simulation) takeover() {
	s.stopOldLeader()
	s.oldLeaderDB = s.db
	s.oldLeaderDB.setUnavailable(true)
	s.oldLeader = s.c.DetachController()
	s.startController()
	s.sleepMillis(s.rnd.IntN(3000))
	s.oldLeaderDB.setUnavailable(false)
	status, data := s.oldLeader.Call("PUT", "/v1/key-value-store/old-leader?wait=1s",
		map[string]any{"override_props": map[string]string{"a": "b"}})
	if status < 400 {
		s.fail("a controller that was replaced acknowledged a change: %d %s", status, data)
	}
	s.journal.logf("the old controller returned %d", status)
	if s.rnd.IntN(2) == 0 {
		s.stopOldLeader()
	}
}

func (s *simulation) stopOldLeader() {
	if s.oldLeader != nil {
		s.oldLeaderDB.kill()
		s.oldLeader.Stop()
		s.oldLeader = nil
	}
}

func (s *simulation) failDatabaseWrite() {
	s.c.Disk().Inject([]mem.Fault{
		{
			Err:     store.ErrUnknownOutcome,
			Written: true,
		}, {Err: store.ErrUnknownOutcome}, {Err: store.ErrFull}, {Err: errors.New("input/output error")},
	}[s.rnd.IntN(4)])
}

func (s *simulation) slowDownDatabase() {
	s.storeDelay.Store(int64(time.Duration(s.rnd.IntN(2000)) * time.Millisecond))
}

func (s *simulation) randomMachine() *machine { return s.machines[s.randomNode()] }

// restartSatellite restarts a satellite that was stopped or has crashed.
func (s *simulation) restartSatellite(m *machine) {
	m.Stop()
	s.links.forget(m.Name)
	m.Start(s.log)
	s.startPromoter(m)
	s.journal.logf("satellite %s starts", m.Name)
}

func (s *simulation) killSatellite() {
	m := s.randomMachine()
	s.counts.inc("crashes", 1)
	s.journal.logf("satellite %s is killed", m.Name)
	m.Stop()
	if s.rnd.IntN(2) == 0 {
		s.sleepMillis(s.rnd.IntN(8000))
	}
	s.restartSatellite(m)
}

func (s *simulation) killAtStep() {
	m := s.randomMachine()
	f := simhost.Fault{Kind: simhost.Crash}
	if s.rnd.IntN(3) == 0 {
		f = simhost.Fault{Kind: simhost.PowerLoss, LostChanges: s.rnd.IntN(4) - 1}
	}
	n := s.rnd.IntN(8)
	s.journal.logf("host %s: fault %+v after %d changes", m.Name, f, n)
	m.Machine.SetFaults(simhost.AfterChange(n, f))
}

func (s *simulation) powerCycleHost() {
	m := s.randomMachine()
	s.counts.inc("crashes", 1)
	s.journal.logf("host %s loses power", m.Name)
	m.Machine.PowerLoss(s.rnd.IntN(4) - 1)
	s.sleepMillis(s.rnd.IntN(5000))
	s.restartSatellite(m)
}

func (s *simulation) failRandomCommands() {
	m := s.randomMachine()
	rates := simhost.FaultRates{Fail: .04, DiskFull: .02, Hang: .03, UnknownOutcome: .04, Crash: .02, PowerLoss: .01}
	s.journal.logf("host %s: commands fail at random", m.Name)
	m.Machine.SetFaults(simhost.RandomFaults(s.rnd.Uint64(), rates))
}

func (s *simulation) togglePartition() {
	m := s.randomMachine()
	m.disconnected = !m.disconnected
	s.journal.logf("host %s disconnected: %v", m.Name, m.disconnected)
	if m.disconnected {
		m.Disconnect()
	} else {
		m.AllowConnections()
	}
}

func (s *simulation) degradeLinks() {
	randomRate := func() float64 { return s.rnd.Float64() * .3 * float64(s.rnd.IntN(2)) }
	faults := linkFaults{
		dropRequest: randomRate(),
		dropReply:   randomRate(),
		duplicate:   randomRate(),
		delay:       randomRate(),
		replay:      2 * randomRate(),
		breakStream: randomRate(),
	}
	s.journal.logf("link: fault rates %+v", faults)
	s.links.setFaults(faults)
}

// toggleFullPool fills a file pool, or frees it if it is full.
func (s *simulation) toggleFullPool() {
	m := s.randomMachine()
	_, full := m.filledBytes["/pool"]
	if m.setPoolFull("/pool", !full) {
		s.journal.logf("host %s: pool full: %v", m.Name, !full)
	}
}

// loseNode disconnects a node and declares it lost.
func (s *simulation) loseNode() {
	m := s.randomMachine()
	m.disconnected = true
	m.Disconnect()
	s.sleepMillis(1000)
	s.call(s.deleteNodeNamed(m.Name, "/lost"))
	if s.replicated {
		s.reinstall(m)
	}
	if s.rnd.IntN(2) == 0 {
		m.disconnected = false
		m.AllowConnections()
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
		m.disconnected = false
		m.AllowConnections()
		if m.SatelliteExited() {
			s.restartSatellite(m)
		}
	}
}

// sleepMillis advances simulated time and waits until all goroutines are idle.
func (s *simulation) sleepMillis(millis int) {
	time.Sleep(time.Duration(millis) * time.Millisecond)
	synctest.Wait()
}
