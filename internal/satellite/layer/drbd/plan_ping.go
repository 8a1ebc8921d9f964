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
	// defaultSendTimeoutTenths is DRBD's default for the option timeout.
	defaultSendTimeoutTenths = 60
	// sendTimeoutMargin lets a ping fail before a send that has blocked at the same time.
	sendTimeoutMargin = time.Second
)

// pingOptions determine when a connection counts as lost. They are in DRBD's units.
type pingOptions struct {
	intervalSeconds, timeoutTenths int
	// socketCheckTenths is how long a new connection waits before it is used, or 0 to follow the timeout.
	socketCheckTenths int
	// sendTimeoutTenths is how long a send may block before DRBD pings the peer.
	sendTimeoutTenths int
	// koCount is the number of send timeouts after which a peer is dropped, or 0 for no limit.
	koCount int
}

// pingOptionsTo returns the options of the connection to a peer, or DRBD's defaults.
func (r *Resource) pingOptionsTo(peer Node) pingOptions {
	net := r.effectiveNet(peer)
	return pingOptions{intervalSeconds: numberOr(net["ping-int"], 10), timeoutTenths: numberOr(net["ping-timeout"], 5),
		socketCheckTenths: numberOr(net["socket-check-timeout"], 0), koCount: numberOr(net["ko-count"], defaultKOCount),
		sendTimeoutTenths: max(1, numberOr(net["timeout"], defaultSendTimeoutTenths))}
}

func (o pingOptions) list() []Option {
	return []Option{
		{Name: "ping-int", Value: strconv.Itoa(o.intervalSeconds)},
		{Name: "ping-timeout", Value: strconv.Itoa(o.timeoutTenths)},
		{Name: "socket-check-timeout", Value: strconv.Itoa(o.socketCheckTenths)},
		{Name: "timeout", Value: strconv.Itoa(o.sendTimeoutTenths)},
		{Name: "ko-count", Value: strconv.Itoa(o.koCount)},
	}
}

// detectionTime returns how long a lost connection can go unnoticed. DRBD pings after at most two idle intervals.
func (o pingOptions) detectionTime() time.Duration {
	return 2*time.Duration(o.intervalSeconds)*time.Second + time.Duration(o.timeoutTenths)*pingTimeoutUnit
}

// forDisk returns the options with which a disk notices a partition soon. The timeout of a diskless Primary follows
// from that, and should stay below the send timeout; see sendTimeoutFor.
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
		options := usual
		if !p.localNode().Diskless {
			options = usual.forDisk()
		}
		if p.localNode().Diskless != n.Diskless { // in any role, because a connection keeps its first send timeout
			options.sendTimeoutTenths = sendTimeoutFor(longer, usual)
		}
		if p.joinsDisklessPrimaryAndDisk(n) {
			options.intervalSeconds, options.timeoutTenths = longer.intervalSeconds, longer.timeoutTenths
			options.koCount = koCountFor(options, usual)
		}
		if options != usual || !p.localNode().Diskless {
			r.setPingOptionsTo(n, options)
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

// sendTimeoutFor returns a send timeout in tenths of a second that lets the longer ping timeout expire. Each send
// timeout restarts the ping timeout (DRBD 9.3.5, drbd_send_ping_wf).
func sendTimeoutFor(longer, configured pingOptions) int {
	if configured.sendTimeoutTenths > longer.timeoutTenths {
		return configured.sendTimeoutTenths
	}
	return int((longer.detectionTime() + sendTimeoutMargin) / pingTimeoutUnit)
}

// koCountFor adapts the configured ko-count to longer timeouts, so that a hung disk is dropped after about the same
// time. An established connection can still have a shorter send timeout. The count must not end that connection before
// the ping timeout, and must set a limit, because a dead peer would otherwise block I/O forever.
func koCountFor(longer, configured pingOptions) int {
	limitTenths := cmp.Or(configured.koCount, defaultKOCount) * configured.sendTimeoutTenths
	equivalent := (limitTenths + longer.sendTimeoutTenths - 1) / longer.sendTimeoutTenths
	shortestTenths := min(configured.sendTimeoutTenths, defaultSendTimeoutTenths)
	outlasting := (longer.timeoutTenths + shortestTenths - 1) / shortestTenths
	return min(max(equivalent, outlasting), maxKOCount)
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
	pingOptionLine = regexp.MustCompile(`(?m)^\s*(ping-int|(ping-|socket-check-)?timeout|ko-count) \d+;.*\n`)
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
