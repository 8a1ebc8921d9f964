package drbd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// parseMembers parses a compact notation. Each letter is a replica: D diskful, d diskless, l diskless with a disk
// that may still exist, t tiebreaker, c client. A suffix modifies the preceding replica: - being deleted, ~
// inactive, ! in use, ? offline, o old DRBD version.
func parseMembers(s string) []drbd.Member {
	var out []drbd.Member
	for _, c := range s {
		if strings.ContainsRune("Ddltc", c) {
			out = append(out, drbd.Member{
				Node:         fmt.Sprintf("n%d", len(out)),
				Diskless:     c != 'D',
				Tiebreaker:   c == 't',
				Client:       c == 'c',
				RemovingDisk: c == 'l',
				Online:       true,
				Kernel:       drbd.Version{Major: 9, Minor: 2, Patch: 19},
			})
			continue
		}
		m := &out[len(out)-1]
		switch c {
		case '-':
			m.Deleting = true
		case '~':
			m.Inactive = true
		case '!':
			m.InUse = true
		case '?':
			m.Online = false
		case 'o':
			m.Kernel = drbd.Version{Major: 9, Minor: 0, Patch: 17}
		}
	}
	return out
}

func TestQuorum(t *testing.T) {
	for layout, want := range map[string]string{
		"": "off", "D": "off", "DD": "off", "Dd": "off", "Ddd": "off",
		"DDd": "majority", "DDt": "majority", "DDdd": "majority", "DDD": "majority", "DDDD": "majority",
		"l": "off", "Dl": "off", "Dlt": "majority", "Dld": "majority", "DDl": "majority", "DDl-": "off",
		"DDc": "off", "DDD-": "off", "DDD~": "off", "DDd-": "off", "DDDo": "off", "DDDcc": "majority",
		"DDDDo-": "majority",
	} {
		got := drbd.DecideQuorum(drbd.QuorumInput{Resource: "web", Members: parseMembers(layout), Current: "off"})
		if got.Value != want || got.Changed != (want != "off") || !strings.Contains(got.Reason, "'web'") {
			t.Errorf("%s: %+v, want %s", layout, got, want)
		}
	}
	for user, want := range map[string]string{"": "majority", "off": "off", "all": "all", "2": "2"} {
		got := drbd.DecideQuorum(drbd.QuorumInput{
			Members:   parseMembers("D"),
			SetBy:     drbd.QuorumByUser,
			UserValue: user,
		})
		if got.Value != want {
			t.Errorf("user value %q: got %s", user, got.Value)
		}
	}
}

func TestTiebreaker(t *testing.T) {
	for layout, want := range map[string]string{
		"D": "keep ", "DD": "create ", "DDd": "keep ", "DDc": "create ", "DDD": "keep ", "DDDD": "create ",
		"DDDDd": "keep ",
		"DDt":   "keep n2", "DDDt": "delete n3", "DDdt": "delete n3", "Dt": "delete n1", "DDDt?": "keep n3",
		"DDtt": "delete n3", "DDt?t": "keep n2",
		"DDt!": "promote n2", "DDd-": "take over n2", "DDD-": "take over n2 to diskless", "DDD-d-": "take over n3",
		"DDd-?": "create ", "DDc-": "create ",
		"Dlt": "keep n2", "Dltt": "keep n2", "DDl": "keep ",
		"DDo": "keep ", "DD~": "keep ", "DDt-": "take over n2",
	} {
		d := drbd.DecideTiebreaker(drbd.QuorumInput{
			Resource:       "web",
			Members:        parseMembers(layout),
			AutoTiebreaker: true,
		})
		got := string(d.Action) + " " + d.Node
		if d.RemoveDisk {
			got += " to diskless"
		}
		if got != want || !strings.Contains(d.Reason, "'web'") {
			t.Errorf("%s: %s, want %s: %s", layout, got, want, d.Reason)
		}
	}
	for _, in := range []drbd.QuorumInput{
		{Members: parseMembers("DD")},
		{Members: parseMembers("DD"), AutoTiebreaker: true, SetBy: drbd.QuorumByUser, UserValue: "off"},
	} {
		if ok, reason := drbd.NeedsTiebreaker(in); ok || reason == "" {
			t.Errorf("NeedsTiebreaker(%+v) = true or has no reason", in)
		}
	}
}

// TestTiebreakerConverges applies decisions until no action remains. It checks that this terminates, and that
// a resource that should have a tiebreaker then has quorum enabled.
func TestTiebreakerConverges(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		list := parseMembers(rapid.StringMatching(`([Ddltc][-~!?]?){0,7}`).Draw(rt, "members"))
		for range 10 {
			in := drbd.QuorumInput{Resource: "r", Members: list, AutoTiebreaker: true}
			d := drbd.DecideTiebreaker(in)
			if d.Action == drbd.TiebreakerKeep {
				if wanted, _ := drbd.NeedsTiebreaker(in); wanted && drbd.DecideQuorum(in).Value != drbd.QuorumMajority {
					rt.Fatalf("quorum is disabled with members %+v", list)
				}
				return
			}
			list = applyDecision(list, d)
		}
		rt.Fatalf("decisions do not converge with members %+v", list)
	})
}

func applyDecision(list []drbd.Member, d drbd.TiebreakerDecision) []drbd.Member {
	list = slices.Clone(list)
	i := slices.IndexFunc(list, func(m drbd.Member) bool { return m.Node == d.Node })
	switch d.Action {
	case drbd.TiebreakerCreate:
		return append(list, drbd.Member{Node: "new", Diskless: true, Tiebreaker: true, Online: true})
	case drbd.TiebreakerDelete:
		list[i].Deleting = true
	case drbd.TiebreakerReuseReplica:
		list[i].Deleting, list[i].Diskless, list[i].Tiebreaker = false, true, true
	case drbd.TiebreakerToDiskless:
		list[i].Tiebreaker = false
	}
	return list
}

func TestTiebreakerByUser(t *testing.T) {
	if d := drbd.DeleteTiebreaker("r", "n", true); !d.Keep || !d.AutoTiebreaker || d.Reason == "" {
		t.Errorf("keep: %+v", d)
	}
	if d := drbd.DeleteTiebreaker("r", "n", false); d.Keep || d.AutoTiebreaker || d.Reason == "" {
		t.Errorf("delete: %+v", d)
	}
}
