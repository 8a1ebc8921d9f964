package drbd

import (
	"slices"
	"strings"
	"testing"
)

func TestOvertakenPeers(t *testing.T) {
	// Each event is a node, where L is the local one, and the first letter of its role.
	for events, want := range map[string][]int{
		"3P 3U LP":             {3},
		"3P 3U 2P 2S":          {3},
		"3P 3U":                nil,
		"3P 3S 3U LP":          nil,
		"3P 3U 3P":             nil,
		"3P 3U LP LS 3S":       nil,
		"3P LP 3U LP":          nil, // a live migration; events repeat the role
		"3P 2P 3U 2U 2P":       nil,
		"3P 2P 3U 2U 3P":       nil,
		"3P LP 3U LS LP":       {3},
		"3P 3U 2P 2U 3S 3P 3S": {2},
	} {
		l := New()
		for event := range strings.FieldsSeq(events) {
			object := "connection name:vol peer-node-id:" + event[:1]
			if event[0] == 'L' {
				object = "resource name:vol"
			}
			role := map[byte]string{'P': "Primary", 'S': "Secondary", 'U': "Unknown"}[event[1]]
			l.observeHistory("change " + object + " role:" + role)
		}
		if got := l.overtakenPeers("vol", nil); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", events, got, want)
		}
		if got := l.overtakenPeers("vol", want); got != nil {
			t.Errorf("%s: %v are not readmitted", events, got)
		}
	}
}

func TestOvertakenPeersInTheKernelLog(t *testing.T) {
	const (
		lost     = "vol n4: conn( Connected -> NetworkFailure ) peer( Primary -> Unknown )\n"
		promoted = "vol: role( Secondary -> Primary ) [auto-promote]\nvol: role( Primary -> Secondary )\n"
	)
	for _, c := range []struct {
		name, log, laterEvent string
		want                  []int
	}{
		{name: "local takeover", log: lost + promoted, want: []int{4}},
		{name: "takeover by a peer", log: lost + "vol n2: peer( Secondary -> Primary ) [remote]", want: []int{4}},
		{name: "takeover after the restart", log: lost, laterEvent: "resource name:vol role:Primary", want: []int{4}},
		{name: "no takeover", log: lost},
		{name: "refused promotion", log: lost + "vol: Failed: role( Secondary -> Primary )"},
		{name: "other resource", log: lost + "vol2: role( Secondary -> Primary )"},
		{name: "reused name", log: lost + promoted + "vol: Starting worker thread (node-id 1)"},
		{name: "has returned", log: lost + promoted + "vol n4: peer( Unknown -> Secondary )"},
		{name: "live migration", log: "vol: role( Secondary -> Primary )\n" + lost,
			laterEvent: "resource name:vol role:Primary"},
	} {
		var log strings.Builder
		for line := range strings.Lines(c.log) {
			log.WriteString("[  268.000385] drbd " + line)
		}
		s := State{Name: "vol", Connections: map[int]Link{2: {Name: "n2"}, 4: {Name: "n4"}}}
		l := New()
		l.roles["vol"] = newRoleHistory()
		l.roles["vol"].addLosses(loggedRoles(log.String(), s), s)
		if c.laterEvent != "" {
			l.observeHistory("change " + c.laterEvent)
		}
		if got := l.overtakenPeers("vol", nil); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestReusedNodeIDIsNotOvertaken(t *testing.T) {
	for name, want := range map[string][]int{"n4": {4}, "n5": nil} {
		l := New()
		for _, event := range []string{
			"change connection name:vol peer-node-id:4 conn-name:n4 role:Primary",
			"change connection name:vol peer-node-id:4 conn-name:n4 role:Unknown",
			"change resource name:vol role:Primary",
			"destroy connection name:vol peer-node-id:4 conn-name:n4",
			"create connection name:vol peer-node-id:4 conn-name:" + name + " role:Unknown",
		} {
			l.observeHistory(event)
		}
		if got := l.overtakenPeers("vol", nil); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
