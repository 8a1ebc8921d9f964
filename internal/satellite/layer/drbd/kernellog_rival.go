package drbd

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Rival describes the Primary that a suspended node has lost. DRBD's status shows only direct peers. However, whenever
// a connection is lost, the nodes that still reach each other agree on who is Primary among them, and log the result.
// The zero value means that the kernel log does not tell.
type Rival struct {
	// NodeIDs is a bit mask of the unreachable Primaries that were still connected to this node's peers.
	NodeIDs uint64
	// IsGone reports that no such Primary is left, and GoneAfter how long after the suspension that became known.
	IsGone    bool
	GoneAfter time.Duration
}

// The messages are those of DRBD 9.2 and 9.3. A change of the size is committed with the same message as a change of
// the state, but its mask omits diskless nodes.
var (
	resourceMessage = regexp.MustCompile(`^\[ *(\d+\.\d+)\] drbd ([^ :/]+)(?: [^ :]+)?: (.*)`)
	suspensionText  = regexp.MustCompile(`susp-io\( (\S+) -> (\S+) \)`)
	preparationText = regexp.MustCompile(`^Preparing (?:remote|cluster-wide) state change (\d+): `)
	primariesText   = regexp.MustCompile(`tate change (\d+):? \(?primary_nodes=([0-9A-F]+)`)
	commitText      = regexp.MustCompile(`^Committing (?:remote|cluster-wide) state change (\d+) `)
)

// rivalReader follows the messages of one resource.
type rivalReader struct {
	// unreachable is a bit mask of the node IDs that are not connected now.
	unreachable uint64
	isSuspended bool
	suspendedAt time.Duration
	// change is the ID of the state change that has been prepared during the suspension, and primaries its result.
	change    string
	primaries *uint64
	rival     Rival
}

// findRival evaluates the messages since the start of the current suspension for fencing.
func findRival(log, resource string, unreachable uint64) Rival {
	r := rivalReader{unreachable: unreachable}
	for line := range strings.Lines(log) {
		if !strings.Contains(line, "] drbd "+resource) {
			continue
		}
		if m := resourceMessage.FindStringSubmatch(line); m != nil && m[2] == resource {
			if at, err := time.ParseDuration(m[1] + "s"); err == nil {
				r.read(at, m[3])
			}
		}
	}
	return r.rival
}

func (r *rivalReader) read(at time.Duration, text string) {
	if m := suspensionText.FindStringSubmatch(text); m != nil {
		if was, is := strings.Contains(m[1], "fencing"), strings.Contains(m[2], "fencing"); was != is {
			*r = rivalReader{unreachable: r.unreachable, isSuspended: is, suspendedAt: at}
		}
	}
	if m := preparationText.FindStringSubmatch(text); m != nil && r.isSuspended {
		r.change, r.primaries = m[1], nil
	}
	if m := primariesText.FindStringSubmatch(text); m != nil && m[1] == r.change {
		if mask, err := strconv.ParseUint(m[2], 16, 64); err == nil {
			r.primaries = &mask
		}
	}
	if m := commitText.FindStringSubmatch(text); m != nil && m[1] == r.change && r.primaries != nil {
		r.commit(at, *r.primaries&r.unreachable)
	}
}

func (r *rivalReader) commit(at time.Duration, rivals uint64) {
	switch {
	case rivals != 0:
		r.rival = Rival{NodeIDs: r.rival.NodeIDs | rivals}
	case !r.rival.IsGone:
		r.rival.IsGone, r.rival.GoneAfter = true, at-r.suspendedAt
	}
}
