package reactor_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// node is one node of a simulated cluster, with the state of its DRBD resource and its services.
type node struct {
	name    string
	state   reactor.State
	up      bool
	primary bool
	// running is set if any of the services is or may be running.
	running bool
	// failStart makes every start fail. blocked forbids running the services.
	failStart      bool
	blocked        string
	serviceCrashed bool
	disk           string
	// busyUntil is when the start or stop in progress ends.
	busyUntil time.Time
}

type cluster struct {
	t                 *rapid.T
	cfg               reactor.Service
	now               time.Time
	nodes             []*node
	disconnectedPairs map[[2]int]bool
	log               []string
}

func (c *cluster) connected(i, j int) bool {
	bothUp := c.nodes[i].up && c.nodes[j].up
	return i == j || (bothUp && !c.disconnectedPairs[[2]int{min(i, j), max(i, j)}])
}

func (c *cluster) hasQuorum(i int) bool {
	n := 0
	for j := range c.nodes {
		if c.connected(i, j) {
			n++
		}
	}
	return 2*n > len(c.nodes)
}

// noOtherPrimary reports whether the resource is not Primary on any other node that node i can reach,
// directly or through a neighbor. DRBD asks all these nodes before a promotion.
func (c *cluster) noOtherPrimary(i int) bool {
	for j, n := range c.nodes {
		for k := range c.nodes {
			otherPrimary := n.primary && j != i
			if otherPrimary && c.connected(i, k) && c.connected(k, j) {
				return false
			}
		}
	}
	return true
}

func (c *cluster) observe(i int) reactor.Observation {
	n := c.nodes[i]
	s := reactor.Observation{
		Node:          n.name,
		Primary:       n.primary,
		Quorum:        c.hasQuorum(i),
		Disk:          n.disk,
		BlockedReason: n.blocked,
	}
	s.MayPromote = !n.primary && s.Quorum && c.noOtherPrimary(i)
	if n.serviceCrashed {
		s.FailedEntry = "web.service"
	}
	for j, p := range c.nodes {
		if j != i {
			s.Peers = append(s.Peers, reactor.Peer{
				Name:      p.name,
				Connected: c.connected(i, j),
				UpToDate:  c.connected(i, j) && p.disk == "UpToDate",
			})
		}
	}
	return s
}

// step lets every node act once.
func (c *cluster) step() {
	for i, n := range c.nodes {
		if !n.up {
			continue
		}
		c.finish(n)
		previous := n.state.Phase
		state, action := n.state.Next(&c.cfg, c.observe(i), c.now)
		n.state = state
		if action != reactor.Nothing {
			c.log = append(c.log, fmt.Sprintf("%s %s: %s → %s, %s %s",
				c.now.Format("04:05"), n.name, previous, state.Phase, action, state.StopReason))
		}
		c.act(i, action)
	}
	c.check()
}

// finish completes the start or stop in progress if it is due.
func (c *cluster) finish(n *node) {
	if c.now.Before(n.busyUntil) {
		return
	}
	switch n.state.Phase {
	case reactor.Starting:
		outcome := reactor.Done
		if n.failStart {
			outcome, n.running, n.primary = reactor.Failed, false, false
		}
		n.state = n.state.AfterStart(outcome, c.now)
	case reactor.Stopping:
		n.running, n.primary, n.serviceCrashed = false, false, false
		n.state = n.state.AfterStop()
	}
}

func (c *cluster) act(i int, action reactor.Action) {
	n := c.nodes[i]
	randomEnd := func(maxSeconds int) time.Time {
		return c.now.Add(time.Duration(rapid.IntRange(0, maxSeconds).Draw(c.t, "seconds")) * time.Second)
	}
	switch action {
	case reactor.Start:
		if !c.hasQuorum(i) || !c.noOtherPrimary(i) {
			n.state = n.state.AfterStart(reactor.Refused, c.now)
			return
		}
		n.primary, n.running, n.busyUntil = true, true, randomEnd(8)
	case reactor.Stop:
		// Stops always finish within the grace period. A longer stop would be a configuration error.
		n.busyUntil = randomEnd(int(c.cfg.GracePeriod/time.Second) - 1)
	}
}

// check verifies the invariant that the services run on at most one node.
func (c *cluster) check() {
	active := 0
	for _, n := range c.nodes {
		if n.running && n.up {
			active++
		}
	}
	if active > 1 {
		c.t.Fatalf("the services run on %d nodes\n%v", active, c.log)
	}
}

// injectEvent injects or repairs one random fault.
func (c *cluster) injectEvent() {
	i := rapid.IntRange(0, len(c.nodes)-1).Draw(c.t, "node")
	n := c.nodes[i]
	// "none" is listed twice to make it more likely.
	events := []string{"disconnect", "reconnect", "power-off", "power-on", "block", "unblock", "fail-starts",
		"allow-starts", "crash-service", "change-disk", "none", "none"}
	switch event := rapid.SampledFrom(events).Draw(c.t, "event"); event {
	case "disconnect", "reconnect":
		j := rapid.IntRange(0, len(c.nodes)-1).Draw(c.t, "peer")
		c.disconnectedPairs[[2]int{min(i, j), max(i, j)}] = event == "disconnect"
	case "power-off":
		*n = node{name: n.name, disk: n.disk}
	case "power-on":
		n.up = true
	case "block":
		n.blocked = "it was evicted"
	case "unblock":
		n.blocked = ""
	case "fail-starts", "allow-starts":
		n.failStart = event == "fail-starts"
	case "crash-service":
		n.serviceCrashed = n.state.Phase == reactor.Active
	case "change-disk":
		n.disk = rapid.SampledFrom([]string{"UpToDate", "Outdated", "Inconsistent", "Diskless"}).Draw(c.t, "disk")
	}
}

// TestClusterRunsServicesOnce injects network, node and service failures in random order. The services must
// never run on two nodes, and must run once all failures are repaired.
func TestClusterRunsServicesOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &cluster{
			t:                 t,
			now:               time.Unix(0, 0).UTC(),
			disconnectedPairs: map[[2]int]bool{},
			cfg: reactor.Service{
				Resource:       "r",
				GracePeriod:    5 * time.Second,
				DelayFactor:    rapid.IntRange(0, 2).Draw(t, "factor"),
				PreferredNodes: rapid.SampledFrom([][]string{nil, {"n1"}, {"n2", "n0"}}).Draw(t, "preferred"),
				PreferAtStart:  rapid.Bool().Draw(t, "start only"),
			},
		}
		for i := range rapid.SampledFrom([]int{3, 5}).Draw(t, "nodes") {
			c.nodes = append(c.nodes, &node{name: fmt.Sprintf("n%d", i), up: true, disk: "UpToDate"})
		}
		for range rapid.IntRange(0, 30).Draw(t, "events") {
			c.injectEvent()
			for range rapid.IntRange(1, 15).Draw(t, "pause") {
				c.step()
				c.now = c.now.Add(time.Second)
			}
		}
		clear(c.disconnectedPairs)
		for _, n := range c.nodes {
			n.up, n.blocked, n.failStart = true, "", false
		}
		for range 150 {
			c.step()
			c.now = c.now.Add(time.Second)
		}
		active := 0
		for _, n := range c.nodes {
			if n.state.Phase == reactor.Active && n.running {
				active++
			}
		}
		if active != 1 {
			t.Fatalf("after recovery, %d nodes run the services, want 1\n%v", active, c.log)
		}
	})
}

func TestStopReasons(t *testing.T) {
	healthy := reactor.Observation{
		Node:    "a",
		Primary: true,
		Quorum:  true,
		Disk:    "UpToDate",
		Peers:   []reactor.Peer{{Name: "b", Connected: true, UpToDate: true}},
	}
	tests := map[string]struct {
		cfg           reactor.Service
		change        func(*reactor.Observation)
		upToDatePeers []string
		want          reactor.Action
	}{
		"nothing": {want: reactor.Nothing},
		"quorum": {
			change: func(s *reactor.Observation) { s.Quorum = false },
			want:   reactor.Stop,
		},
		"quorum lost with freeze policy": {
			cfg:    reactor.Service{FreezeOnQuorumLoss: true},
			change: func(s *reactor.Observation) { s.Quorum = false },
			want:   reactor.Freeze,
		},
		"evicted": {
			change: func(s *reactor.Observation) { s.BlockedReason = "x" },
			want:   reactor.Stop,
		},
		"not primary": {
			change: func(s *reactor.Observation) { s.Primary = false },
			want:   reactor.Stop,
		},
		"service failed": {
			change: func(s *reactor.Observation) { s.FailedEntry = "x" },
			want:   reactor.Stop,
		},
		"service failure tolerated": {
			cfg:    reactor.Service{TolerateFailure: true},
			change: func(s *reactor.Observation) { s.FailedEntry = "x" },
			want:   reactor.Nothing,
		},
		"disk lost": {
			change: func(s *reactor.Observation) { s.DiskLost = true },
			want:   reactor.Nothing,
		},
		"disk lost with failover policy": {
			cfg:    reactor.Service{FailOverOnDetach: true},
			change: func(s *reactor.Observation) { s.DiskLost = true },
			want:   reactor.Stop,
		},
		"disk lost without UpToDate peer": {cfg: reactor.Service{FailOverOnDetach: true}, want: reactor.Nothing,
			change: func(s *reactor.Observation) { s.DiskLost, s.Peers = true, nil }},
		"preferred node becomes UpToDate": {cfg: reactor.Service{PreferredNodes: []string{"b"}}, want: reactor.Stop},
		"preferred node was already UpToDate": {
			cfg:           reactor.Service{PreferredNodes: []string{"b"}},
			upToDatePeers: []string{"b"},
			want:          reactor.Nothing,
		},
		"preferred node with start-only policy": {
			cfg:  reactor.Service{PreferredNodes: []string{"b"}, PreferAtStart: true},
			want: reactor.Nothing,
		},
		"less preferred node becomes UpToDate": {
			cfg:  reactor.Service{PreferredNodes: []string{"a", "b"}},
			want: reactor.Nothing,
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			obs := healthy
			if tt.change != nil {
				tt.change(&obs)
			}
			s, action := reactor.State{
				Phase:         reactor.Active,
				UpToDatePeers: tt.upToDatePeers,
			}.Next(&tt.cfg, obs, time.Unix(0, 0))
			if action != tt.want || (action == reactor.Stop && s.StopReason == "") {
				t.Errorf("got action %q with reason %q, want %q", action, s.StopReason, tt.want)
			}
		})
	}
}

// TestPromoteDelay checks that the delays match drbd-reactor's, so that both can compete for the same
// resource.
func TestPromoteDelay(t *testing.T) {
	tests := []struct {
		disk, node  string
		factor      int
		peerOffline bool
		want        int
	}{
		{"UpToDate", "a", 1, false, 0},
		{"Inconsistent", "a", 1, false, 3},
		{"Diskless", "c", 1, false, 8},
		{"Outdated", "b", 2, false, 6},
		{"UpToDate", "a", 1, true, 5},
		{"Diskless", "a", 1, true, 11}, // later than nodes with data, even during the grace period
	}
	for _, tt := range tests {
		cfg := reactor.Service{PreferredNodes: []string{"a", "b"}, DelayFactor: tt.factor, GracePeriod: 5 * time.Second}
		obs := reactor.Observation{
			Node:       tt.node,
			Disk:       tt.disk,
			MayPromote: true,
			Quorum:     true,
			Peers:      []reactor.Peer{{Name: "z", Connected: !tt.peerOffline}},
		}
		start := time.Unix(100, 0)
		s, _ := reactor.State{}.Next(&cfg, obs, start)
		if got := int(s.StartTime(&cfg, obs).Sub(start) / time.Second); got != tt.want {
			t.Errorf("%+v: %d seconds", tt, got)
		}
	}
}

func TestFrozenServicesThawOrStop(t *testing.T) {
	cfg := reactor.Service{FreezeOnQuorumLoss: true}
	for name, tt := range map[string]struct {
		obs  reactor.Observation
		want reactor.Action
	}{
		"still no quorum":        {reactor.Observation{Primary: true}, reactor.Nothing},
		"quorum returns":         {reactor.Observation{Primary: true, Quorum: true}, reactor.Thaw},
		"another node took over": {reactor.Observation{Quorum: true}, reactor.Stop},
	} {
		if _, action := (reactor.State{Phase: reactor.Frozen}).Next(&cfg, tt.obs, time.Unix(0, 0)); action != tt.want {
			t.Errorf("%s: %q, want %q", name, action, tt.want)
		}
	}
}
