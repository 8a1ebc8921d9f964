package drbd

import (
	"bytes"
	"cmp"
	"regexp"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

const (
	pingTimeoutUnit = 100 * time.Millisecond
	// maxPingTimeout is the highest value that DRBD accepts.
	maxPingTimeout = 30 * time.Second
	// quorumNoticeMargin is the time that a disk gets to tell a diskless Primary that it has lost quorum.
	quorumNoticeMargin = time.Second
	// shortestPingIntervalSeconds is the lowest value that DRBD accepts.
	shortestPingIntervalSeconds = 1
	// Frequent pings need a timeout that outlasts the retransmissions of a lost packet.
	minFrequentTimeoutTenths = 15
	// maxDiskTimeoutTenths leaves room for the longer timeout of a diskless Primary.
	maxDiskTimeoutTenths = int((maxPingTimeout - quorumNoticeMargin - 2*shortestPingIntervalSeconds*time.Second) /
		pingTimeoutUnit)
	// defaultKOCount and maxKOCount are those of DRBD.
	defaultKOCount, maxKOCount = 7, 200
)

// pingOptions determine when a connection counts as lost. They are in DRBD's units.
type pingOptions struct {
	intervalSeconds, timeoutTenths int
	// socketCheckTenths is how long a new connection waits before it is used, or 0 to follow the timeout.
	socketCheckTenths int
	// koCount is the number of send timeouts after which a peer is dropped, or 0 for no limit.
	koCount int
}

// pingOptionsTo returns the options of the connection to a peer, or DRBD's defaults.
func (r *Resource) pingOptionsTo(peer Node) pingOptions {
	net := r.effectiveNet(peer)
	return pingOptions{intervalSeconds: numberOr(net["ping-int"], 10), timeoutTenths: numberOr(net["ping-timeout"], 5),
		socketCheckTenths: numberOr(net["socket-check-timeout"], 0), koCount: numberOr(net["ko-count"], defaultKOCount)}
}

// sendTimeoutTenthsTo returns how long a send to a peer may block before DRBD pings it.
func (r *Resource) sendTimeoutTenthsTo(peer Node) int {
	return max(1, numberOr(r.effectiveNet(peer)["timeout"], 60))
}

func (o pingOptions) list() []Option {
	return []Option{
		{Name: "ping-int", Value: strconv.Itoa(o.intervalSeconds)},
		{Name: "ping-timeout", Value: strconv.Itoa(o.timeoutTenths)},
		{Name: "socket-check-timeout", Value: strconv.Itoa(o.socketCheckTenths)},
		{Name: "ko-count", Value: strconv.Itoa(o.koCount)},
	}
}

// detectionTime returns how long a lost connection can go unnoticed. DRBD pings after at most two idle intervals.
func (o pingOptions) detectionTime() time.Duration {
	return 2*time.Duration(o.intervalSeconds)*time.Second + time.Duration(o.timeoutTenths)*pingTimeoutUnit
}

// forDisk returns the options with which a disk notices a partition soon. The timeout of a diskless Primary follows
// from that, and should stay below the send timeout; see koCountFor.
func (o pingOptions) forDisk() pingOptions {
	if o.intervalSeconds > shortestPingIntervalSeconds {
		o.intervalSeconds, o.timeoutTenths = shortestPingIntervalSeconds, max(o.timeoutTenths, minFrequentTimeoutTenths)
	}
	o.timeoutTenths = min(o.timeoutTenths, maxDiskTimeoutTenths)
	return o
}

// outlastDisks makes the connections between a diskless Primary and its disks the last to fail in a partition.
//
// A diskless node has quorum while one of its disks has. If both are cut off together, and the Primary noticed it
// first, it would acknowledge writes that only this disk has, and the majority would go on without them. A write waits
// for every connected disk, so a longer ping timeout keeps it pending until the disk has reported the loss of quorum.
// Both ends need it: if packets still pass in one direction, the Primary sees a disk close the connection.
// Other roles keep the short timeout, because it delays every failover. The options of the disks do not follow the
// roles, because the Primary relies on them even while their satellites are down.
func (p *planner) outlastDisks(r *Resource) {
	if !r.canStrandDisklessPrimary() {
		return
	}
	longer := r.disklessPingOptions()
	for _, n := range r.peers() {
		usual := r.pingOptionsTo(n)
		usual.socketCheckTenths = cmp.Or(usual.socketCheckTenths, usual.timeoutTenths)
		switch {
		case p.joinsDisklessPrimaryAndDisk(n):
			longer.socketCheckTenths = usual.socketCheckTenths
			longer.koCount = koCountFor(longer.timeoutTenths, r.sendTimeoutTenthsTo(n), usual.koCount)
			r.setPingOptionsTo(n, longer)
		case !p.localNode().Diskless:
			r.setPingOptionsTo(n, usual.forDisk())
		}
	}
}

func (p *planner) joinsDisklessPrimaryAndDisk(peer Node) bool {
	if p.localNode().Diskless {
		return !peer.Diskless && p.o.State != nil && p.o.State.Role == drbd.RolePrimary
	}
	return peer.Diskless && p.linkTo(peer).PeerRole == drbd.RolePrimary
}

func (r *Resource) setPingOptionsTo(peer Node, options pingOptions) {
	c := r.connection(r.Local, peer.Name)
	for _, o := range options.list() {
		c.Net = withOption(c.Net, o)
	}
	r.Connections = withConnection(r.Connections, c)
}

// koCountFor adapts the configured ko-count to a longer ping timeout. It must not end a connection before that timeout.
// It must also set a limit, because each send timeout restarts the ping timeout, so that a dead peer would block I/O
// forever (DRBD 9.3.5, drbd_send_ping_wf). A long send timeout does not rule that out: an established connection keeps
// the one that it began with.
func koCountFor(pingTimeoutTenths, sendTimeoutTenths, configured int) int {
	outlasting := (pingTimeoutTenths + sendTimeoutTenths - 1) / sendTimeoutTenths
	return min(max(cmp.Or(configured, defaultKOCount), outlasting), maxKOCount)
}

// canStrandDisklessPrimary reports whether two other nodes can have quorum while a diskless node reaches a disk.
func (r *Resource) canStrandDisklessPrimary() bool {
	disks := r.diskCount()
	return r.hasExclusiveQuorum() && disks >= 2 && len(r.Nodes) > max(disks, 3)
}

// disklessPingOptions returns a timeout within which any disk notices a partition and reports it. The interval adds as
// little as possible to the pause that this timeout causes.
func (r *Resource) disklessPingOptions() pingOptions {
	me, _ := r.localNode()
	slowest := r.pingOptionsTo(me) // the options of the resource
	// A connection may have a longer interval of its own, which forDisk would turn into a longer timeout.
	slowest.timeoutTenths = max(slowest.timeoutTenths, r.MaxConnectionPingTimeoutTenths, minFrequentTimeoutTenths)
	timeout := slowest.forDisk().detectionTime() + quorumNoticeMargin
	return pingOptions{intervalSeconds: shortestPingIntervalSeconds, timeoutTenths: int(timeout / pingTimeoutUnit)}
}

var (
	pingOptionLine = regexp.MustCompile(`(?m)^\s*(ping-int|ping-timeout|socket-check-timeout|ko-count) \d+;.*\n`)
	emptyNetBlock  = regexp.MustCompile(`(?m)^\s*net\s*\{\s*\}\n`)
)

func withoutPingOptions(file []byte) []byte {
	return emptyNetBlock.ReplaceAll(pingOptionLine.ReplaceAll(Body(file), nil), nil)
}

// changesOnlyPingOptions reports whether nothing else can differ between the kernel and the new resource file, also
// after an interrupted change of these options. A proxy has an option of the same name.
func (p *planner) changesOnlyPingOptions() bool {
	if p.forceAdjust || p.rendered.Proxy != nil || !p.hasAllObjects() {
		return false
	}
	rest := withoutPingOptions(p.configText)
	return bytes.Equal(withoutPingOptions(p.o.LastApplied), rest) && bytes.Equal(withoutPingOptions(p.o.File), rest)
}

// setPingOptions applies the options without drbdadm adjust, which also connects all peers. They follow the roles, and
// a change of role must not end a disconnection that a user or a split brain has caused.
func (p *planner) setPingOptions() {
	for _, n := range p.rendered.linkedPeers() {
		argv := []string{"drbdsetup", "net-options", p.rendered.FullName(), strconv.Itoa(n.NodeID)}
		for _, o := range p.rendered.pingOptionsTo(n).list() {
			argv = append(argv, "--"+o.Name+"="+o.Value)
		}
		p.addCommand(provider.EffectModify, "set the ping options of the connection to "+n.Name, argv...)
	}
}
