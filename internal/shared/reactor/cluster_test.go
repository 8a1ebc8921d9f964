package reactor_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// machine is one node of a modelled cluster: what DRBD and the services on it do.
type machine struct {
	name    string
	state   reactor.State
	up      bool
	primary bool
	// runs tells whether any of the services runs, or may run.
	runs bool
	// cannot makes every start of the services fail, barred forbids them.
	cannot bool
	barred string
	broken bool
	disk   string
	// ends is when the start or stop that is under way will have ended.
	ends time.Time
}

type cluster struct {
	t   *rapid.T
	cfg reactor.Service
	now time.Time
	all []*machine
	cut map[[2]int]bool
	log []string
}

func (c *cluster) linked(i, j int) bool {
	return i == j || c.all[i].up && c.all[j].up && !c.cut[[2]int{min(i, j), max(i, j)}]
}

func (c *cluster) quorum(i int) bool {
	n := 0
	for j := range c.all {
		if c.linked(i, j) {
			n++
		}
	}
	return 2*n > len(c.all)
}

// free tells whether nobody that a node hears of, directly or from a neighbour, has the
// resource promoted: DRBD asks all of them.
func (c *cluster) free(i int) bool {
	for j, n := range c.all {
		for k := range c.all {
			if n.primary && j != i && c.linked(i, k) && c.linked(k, j) {
				return false
			}
		}
	}
	return true
}

func (c *cluster) seen(i int) reactor.Seen {
	n := c.all[i]
	s := reactor.Seen{Node: n.name, Primary: n.primary, Quorum: c.quorum(i), Disk: n.disk, Barred: n.barred}
	s.MayPromote = !n.primary && s.Quorum && c.free(i)
	if n.broken {
		s.Broken = "web.service"
	}
	for j, p := range c.all {
		if j != i {
			s.Peers = append(s.Peers, reactor.Peer{Name: p.name, Connected: c.linked(i, j), Good: c.linked(i, j) && p.disk == "UpToDate"})
		}
	}
	return s
}

// step lets every node act for one moment.
func (c *cluster) step() {
	for i, n := range c.all {
		if !n.up {
			continue
		}
		c.finish(n)
		was := n.state.Phase
		state, do := n.state.Next(&c.cfg, c.seen(i), c.now)
		n.state = state
		if do != reactor.Nothing {
			c.log = append(c.log, fmt.Sprintf("%s %s: %s → %s, %s %s", c.now.Format("04:05"), n.name, was, state.Phase, do, state.Why))
		}
		c.act(i, do)
	}
	c.check()
}

// finish ends the start or stop that is under way, when its time has come.
func (c *cluster) finish(n *machine) {
	if c.now.Before(n.ends) {
		return
	}
	switch n.state.Phase {
	case reactor.Starting:
		outcome := reactor.Done
		if n.cannot {
			outcome, n.runs, n.primary = reactor.Failed, false, false
		}
		n.state = n.state.Started(outcome, c.now)
	case reactor.Stopping:
		n.runs, n.primary, n.broken = false, false, false
		n.state = n.state.Stopped()
	}
}

func (c *cluster) act(i int, do reactor.Do) {
	n := c.all[i]
	took := func(most int) time.Time {
		return c.now.Add(time.Duration(rapid.IntRange(0, most).Draw(c.t, "seconds")) * time.Second)
	}
	switch do {
	case reactor.Start:
		if !c.quorum(i) || !c.free(i) {
			n.state = n.state.Started(reactor.Refused, c.now)
			return
		}
		n.primary, n.runs, n.ends = true, true, took(8)
	case reactor.Stop:
		// A stop that takes longer than the others' patience is a matter of the configuration.
		n.ends = took(int(c.cfg.Grace/time.Second) - 1)
	}
}

// check is what must hold at every moment.
func (c *cluster) check() {
	active := 0
	for _, n := range c.all {
		if n.runs && n.up {
			active++
		}
	}
	if active > 1 {
		c.t.Fatalf("the services run on %d nodes\n%v", active, c.log)
	}
}

// event is one thing that goes wrong or is mended.
func (c *cluster) event() {
	i := rapid.IntRange(0, len(c.all)-1).Draw(c.t, "node")
	n := c.all[i]
	switch what := rapid.SampledFrom([]string{"cut", "join", "off", "on", "bar", "unbar", "cannot", "can", "break", "disk", "quiet", "quiet"}).Draw(c.t, "event"); what {
	case "cut", "join":
		j := rapid.IntRange(0, len(c.all)-1).Draw(c.t, "peer")
		c.cut[[2]int{min(i, j), max(i, j)}] = what == "cut"
	case "off":
		*n = machine{name: n.name, disk: n.disk}
	case "on":
		n.up = true
	case "bar":
		n.barred = "it was evicted"
	case "unbar":
		n.barred = ""
	case "cannot", "can":
		n.cannot = what == "cannot"
	case "break":
		n.broken = n.state.Phase == reactor.Active
	case "disk":
		n.disk = rapid.SampledFrom([]string{"UpToDate", "Outdated", "Inconsistent", "Diskless"}).Draw(c.t, "disk")
	}
}

// TestClusterRunsServicesOnce lets networks, machines and services fail in any order: the
// services never run twice, and when all is well again they run.
func TestClusterRunsServicesOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &cluster{t: t, now: time.Unix(0, 0).UTC(), cut: map[[2]int]bool{}, cfg: reactor.Service{Resource: "r", Grace: 5 * time.Second,
			PauseFactor: rapid.IntRange(0, 2).Draw(t, "factor"), Preferred: rapid.SampledFrom([][]string{nil, {"n1"}, {"n2", "n0"}}).Draw(t, "preferred"),
			PreferAtStart: rapid.Bool().Draw(t, "start only")}}
		for i := range rapid.SampledFrom([]int{3, 5}).Draw(t, "nodes") {
			c.all = append(c.all, &machine{name: fmt.Sprintf("n%d", i), up: true, disk: "UpToDate"})
		}
		for range rapid.IntRange(0, 30).Draw(t, "events") {
			c.event()
			for range rapid.IntRange(1, 15).Draw(t, "pause") {
				c.step()
				c.now = c.now.Add(time.Second)
			}
		}
		clear(c.cut)
		for _, n := range c.all {
			n.up, n.barred, n.cannot = true, "", false
		}
		for range 150 {
			c.step()
			c.now = c.now.Add(time.Second)
		}
		active := 0
		for _, n := range c.all {
			if n.state.Phase == reactor.Active && n.runs {
				active++
			}
		}
		if active != 1 {
			t.Fatalf("all is well, and %d nodes run the services\n%v", active, c.log)
		}
	})
}

func TestReasonsToLeave(t *testing.T) {
	well := reactor.Seen{Node: "a", Primary: true, Quorum: true, Disk: "UpToDate", Peers: []reactor.Peer{{Name: "b", Connected: true, Good: true}}}
	tests := map[string]struct {
		cfg    reactor.Service
		change func(*reactor.Seen)
		good   []string
		want   reactor.Do
	}{
		"nothing":                    {want: reactor.Nothing},
		"quorum":                     {change: func(s *reactor.Seen) { s.Quorum = false }, want: reactor.Stop},
		"quorum, to be frozen":       {cfg: reactor.Service{Freeze: true}, change: func(s *reactor.Seen) { s.Quorum = false }, want: reactor.Freeze},
		"evicted":                    {change: func(s *reactor.Seen) { s.Barred = "x" }, want: reactor.Stop},
		"not primary":                {change: func(s *reactor.Seen) { s.Primary = false }, want: reactor.Stop},
		"a service ended":            {change: func(s *reactor.Seen) { s.Broken = "x" }, want: reactor.Stop},
		"a service ended, tolerated": {cfg: reactor.Service{Lenient: true}, change: func(s *reactor.Seen) { s.Broken = "x" }, want: reactor.Nothing},
		"disk lost":                  {change: func(s *reactor.Seen) { s.DiskLost = true }, want: reactor.Nothing},
		"disk lost, to fail over":    {cfg: reactor.Service{LeaveDisk: true}, change: func(s *reactor.Seen) { s.DiskLost = true }, want: reactor.Stop},
		"disk lost, nobody better": {cfg: reactor.Service{LeaveDisk: true}, want: reactor.Nothing,
			change: func(s *reactor.Seen) { s.DiskLost, s.Peers = true, nil }},
		"a better node is there":      {cfg: reactor.Service{Preferred: []string{"b"}}, want: reactor.Stop},
		"a better node was there":     {cfg: reactor.Service{Preferred: []string{"b"}}, good: []string{"b"}, want: reactor.Nothing},
		"a better node, at the start": {cfg: reactor.Service{Preferred: []string{"b"}, PreferAtStart: true}, want: reactor.Nothing},
		"a worse node is there":       {cfg: reactor.Service{Preferred: []string{"a", "b"}}, want: reactor.Nothing},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			seen := well
			if tt.change != nil {
				tt.change(&seen)
			}
			s, do := reactor.State{Phase: reactor.Active, Good: tt.good}.Next(&tt.cfg, seen, time.Unix(0, 0))
			if do != tt.want || do == reactor.Stop && s.Why == "" {
				t.Errorf("%q because %q, want %q", do, s.Why, tt.want)
			}
		})
	}
}

// TestPauses are drbd-reactor's, so that both can race for one resource.
func TestPauses(t *testing.T) {
	tests := []struct {
		disk, node string
		factor     int
		away       bool
		want       int
	}{
		{"UpToDate", "a", 1, false, 0},
		{"Inconsistent", "a", 1, false, 3},
		{"Diskless", "c", 1, false, 8},
		{"Outdated", "b", 2, false, 6},
		{"UpToDate", "a", 1, true, 5},
		{"Diskless", "a", 1, true, 11}, // behind nodes with data, whoever has heard first
	}
	for _, tt := range tests {
		cfg := reactor.Service{Preferred: []string{"a", "b"}, PauseFactor: tt.factor, Grace: 5 * time.Second}
		seen := reactor.Seen{Node: tt.node, Disk: tt.disk, MayPromote: true, Quorum: true, Peers: []reactor.Peer{{Name: "z", Connected: !tt.away}}}
		start := time.Unix(100, 0)
		s, _ := reactor.State{}.Next(&cfg, seen, start)
		if got := int(s.Due(&cfg, seen).Sub(start) / time.Second); got != tt.want {
			t.Errorf("%+v: %d seconds", tt, got)
		}
	}
}

func TestFrozenServicesGoOnOrEnd(t *testing.T) {
	cfg := reactor.Service{Freeze: true}
	for name, tt := range map[string]struct {
		seen reactor.Seen
		want reactor.Do
	}{
		"still alone":      {reactor.Seen{Primary: true}, reactor.Nothing},
		"quorum is back":   {reactor.Seen{Primary: true, Quorum: true}, reactor.Thaw},
		"somebody has won": {reactor.Seen{Quorum: true}, reactor.Stop},
	} {
		if _, do := (reactor.State{Phase: reactor.Frozen}).Next(&cfg, tt.seen, time.Unix(0, 0)); do != tt.want {
			t.Errorf("%s: %q, want %q", name, do, tt.want)
		}
	}
}
