package drbd

import (
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func putResource(f *fields, s *State) {
	f.readText("role", &s.Role)
	f.readText("write-ordering", &s.WriteOrdering)
	f.readTristate("may_promote", &s.MayPromote)
	if v, ok := f.m["suspended"]; ok {
		s.Suspended = parseSuspended(v)
	}
	if v, ok := f.m["force-io-failures"]; ok {
		s.ForceIOFailure = v == "yes"
	}
	score := int64(s.PromotionScore)
	f.readStatistic("promotion_score", &score)
	s.PromotionScore = int(score)
}

func parseSuspended(v string) SuspendReasons {
	var s SuspendReasons
	for reason := range strings.SplitSeq(v, ",") {
		switch reason {
		case "user":
			s.User = true
		case "no-data":
			s.NoData = true
		case "fencing":
			s.Fencing = true
		case "quorum":
			s.Quorum = true
		}
	}
	return s
}

func putDevice(f *fields, s *State) {
	n := f.requiredInt("volume")
	d := s.Devices[n]
	d.Minor = f.requiredInt("minor")
	f.readText("disk", &d.Disk)
	f.readTristate("client", &d.Client)
	f.readTristate("open", &d.Open)
	f.readTristate("quorum", &d.Quorum)
	f.readText("backing_dev", &d.BackingPath)
	if d.BackingPath == "none" {
		d.BackingPath = ""
	}
	f.readNumber("size", &d.SizeKiB)
	for key, to := range map[string]*int64{"read": &d.Read, "written": &d.Written, "al-writes": &d.ALWrites,
		"bm-writes": &d.BMWrites, "upper-pending": &d.UpperPending, "lower-pending": &d.LowerPending} {
		f.readStatistic(key, to)
	}
	s.Devices[n] = d
}

// putLink applies an event about a connection, a peer device or a path.
func putLink(f *fields, s *State, object string) {
	id := f.requiredInt("peer-node-id")
	l, ok := s.Connections[id]
	if !ok {
		l = newLink()
	}
	f.readText("conn-name", &l.Name)
	switch object {
	case "connection":
		f.readText("connection", &l.Connection)
		f.readText("role", &l.PeerRole)
		f.readTristate("congested", &l.Congested)
		f.readStatistic("ap-in-flight", &l.APInFlight)
		f.readStatistic("rs-in-flight", &l.RSInFlight)
	case "peer-device":
		putPeerDevice(f, &l)
	case "path":
		key := PathKey{f.required("local"), f.required("peer")}
		if f.err == nil {
			l.Paths[key] = f.m["established"] == "yes"
		}
	}
	s.Connections[id] = l
}

func putPeerDevice(f *fields, l *Link) {
	n := f.requiredInt("volume")
	d, ok := l.Volumes[n]
	if !ok {
		d.DonePercent = -1
	}
	f.readText("replication", &d.Replication)
	f.readText("peer-disk", &d.Disk)
	f.readTristate("peer-client", &d.Client)
	f.readText("resync-suspended", &d.ResyncSuspended)
	for key, to := range map[string]*int64{"received": &d.ReceivedKiB, "sent": &d.SentKiB,
		"pending": &d.Pending, "unacked": &d.Unacked} {
		f.readStatistic(key, to)
	}
	if text, ok := f.m["out-of-sync"]; ok {
		d.OutOfSyncKiB = parseOutOfSync(text)
	}
	if !drbd.HasProgress(d.Replication) {
		d.DonePercent = -1
	} else {
		d.DonePercent = parsePercent(f.m["done"], d.DonePercent)
	}
	l.Volumes[n] = d
}

// parseOutOfSync returns -1 for an invalid value, which must not be mistaken for "in sync".
func parseOutOfSync(text string) int64 {
	if n, ok := parseCounter(text); ok {
		return n
	}
	return -1
}

func parsePercent(text string, fallback float64) float64 {
	if p, err := strconv.ParseFloat(text, 64); err == nil && p >= 0 && p <= 100 {
		return p
	}
	return fallback
}
