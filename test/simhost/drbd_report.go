package simhost

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// jsonObject is a JSON object in the output of drbdsetup.
type jsonObject = map[string]any

// queryCommand models the drbdsetup commands "status --json", "show --json" and "events2 --now".
func (d *DRBD) queryCommand(c hostio.Cmd, o options) hostio.Result {
	resources := d.sortedResources()
	var res hostio.Result
	if len(o.args) > 1 {
		resources = nil
		if r := d.res[o.args[1]]; r != nil && o.args[1] != "all" {
			resources = []*drbdRes{r}
		} else {
			res = noResource(o.args[1])
		}
	}
	out := []any{}
	switch o.args[0] {
	case "events2":
		if !o.has("now") {
			return notModeled(c, "following events; use --now or DRBD.Events")
		}
		return d.eventsNow(o, resources, res)
	case "status":
		for _, r := range resources {
			out = append(out, r.statusJSON())
		}
	case "show":
		for _, r := range resources {
			out = append(out, r.showJSON())
		}
	}
	if !o.has("json") {
		return notModeled(c, "anything but --json")
	}
	data, err := json.MarshalIndent(out, "", "  ")
	if err != nil {
		return fail(1, "%v", err)
	}
	res.Stdout = append(data, '\n')
	return res
}

func (r *drbdRes) statusJSON() jsonObject {
	devices, conns, ordering := []any{}, []any{}, "none"
	for _, v := range r.sortedVols() {
		if v.md != nil {
			ordering = "flush"
		}
		devices = append(devices, jsonObject{
			"volume":        v.nr,
			"minor":         v.minor,
			"disk-state":    v.disk,
			"client":        v.client,
			"quorum":        v.quorum,
			"size":          v.sizeKiB,
			"read":          0,
			"written":       0,
			"al-writes":     0,
			"bm-writes":     0,
			"upper-pending": 0,
			"lower-pending": 0,
		})
	}
	for _, l := range r.sortedLinks() {
		peers := []any{}
		for _, nr := range slices.Sorted(maps.Keys(l.vols)) {
			peers = append(peers, l.statusJSON(nr))
		}
		conns = append(conns, jsonObject{
			"peer-node-id":     l.peerID,
			"name":             l.name,
			"connection-state": l.state,
			"congested":        false,
			"peer-role":        l.peerRole(),
			"ap-in-flight":     0,
			"rs-in-flight":     0,
			"peer_devices":     peers,
		})
	}
	noQuorum := r.isSuspendedForQuorum()
	return jsonObject{
		"name":              r.name,
		"node-id":           r.nodeID,
		"role":              r.role(),
		"suspended":         noQuorum || r.userSuspended || r.isSuspendedForFencing(),
		"suspended-user":    r.userSuspended,
		"suspended-no-data": false,
		"suspended-fencing": r.isSuspendedForFencing(),
		"suspended-quorum":  noQuorum,
		"force-io-failures": r.failIO,
		"write-ordering":    ordering,
		"devices":           devices,
		"connections":       conns,
	}
}

// isResyncState reports whether a replication state belongs to a resync.
func isResyncState(repl string) bool { return strings.Contains(repl, "Sync") }

func (l *drbdLink) statusJSON(nr int) jsonObject {
	p, outOfSyncKiB, percent := l.vols[nr], l.outOfSyncKiB(nr), 100.0
	if v := l.res.vols[nr]; v != nil && v.sizeKiB > 0 {
		percent = 100 * float64(v.sizeKiB-outOfSyncKiB) / float64(v.sizeKiB)
	}
	out := jsonObject{
		"volume":                    nr,
		"replication-state":         p.repl,
		"peer-disk-state":           l.peerDisk(nr),
		"peer-client":               p.client,
		"resync-suspended":          suspendedBy(p),
		"received":                  0,
		"sent":                      0,
		"out-of-sync":               outOfSyncKiB,
		"pending":                   0,
		"unacked":                   0,
		"has-sync-details":          isResyncState(p.repl),
		"has-online-verify-details": false,
		"percent-in-sync":           percent,
	}
	if isResyncState(p.repl) {
		for _, k := range []string{"rs-dt-start-ms", "rs-paused-ms", "rs-dt0-ms", "rs-db0-sectors", "rs-dt1-ms",
			"rs-db1-sectors", "rs-failed",
			"rs-same-csum", "want", "db0/dt0 [MiB/s]", "db1/dt1 [MiB/s]", "estimated-seconds-to-finish",
			"db/dt [MiB/s]", "percent-resync-done"} {
			out[k] = 0
		}
		out["rs-total"] = outOfSyncKiB * 2
	}
	return out
}

func suspendedBy(p *drbdPeer) string {
	if p.paused {
		return "user"
	}
	if strings.HasPrefix(p.repl, "Paused") {
		return "dependency"
	}
	return "no"
}

// optionsJSON converts options to the form that "drbdsetup show --json" prints: yes and no become booleans.
func optionsJSON(opts map[string]string) jsonObject {
	out := jsonObject{}
	for k, v := range opts {
		switch v {
		case "yes", "no":
			out[k] = v == "yes"
		default:
			out[k] = v
		}
	}
	return out
}

func (r *drbdRes) showJSON() jsonObject {
	vols, conns := []any{}, []any{}
	for _, v := range r.sortedVols() {
		o := jsonObject{"volume_nr": v.nr, "device_minor": v.minor}
		if v.md != nil {
			o["backing-disk"], o["meta-disk"] = v.lower, v.meta
			if len(v.opts) > 0 {
				o["disk"] = optionsJSON(v.opts)
			}
		}
		vols = append(vols, o)
	}
	for _, l := range r.sortedLinks() {
		net := optionsJSON(l.opts)
		net["_name"] = l.name
		o := jsonObject{"net": net, "_peer_node_id": l.peerID}
		for _, p := range l.paths {
			o["path"] = jsonObject{
				"_this_host":   strings.Replace(p.local, ":", " ", 1),
				"_remote_host": strings.Replace(p.remote, ":", " ", 1),
			}
		}
		var disklessVols []any
		for _, nr := range slices.Sorted(maps.Keys(l.vols)) {
			if !l.vols[nr].bitmap {
				disklessVols = append(disklessVols, jsonObject{"volume_nr": nr, "disk": jsonObject{"bitmap": false}})
			}
		}
		if disklessVols != nil {
			o["volumes"] = disklessVols
		}
		conns = append(conns, o)
	}
	return jsonObject{
		"resource":    r.name,
		"options":     optionsJSON(r.options),
		"_this_host":  jsonObject{"node-id": r.nodeID, "volumes": vols},
		"connections": conns,
	}
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// eventLine is one line of events2 output: the object type, its key, its state, and the fields that only
// --statistics shows.
type eventLine struct{ object, key, state, stats string }

func (n eventLine) String() string {
	return strings.Join(strings.Fields(n.object+" "+n.key+" "+n.state+" "+n.stats), " ")
}

// eventLines returns the events2 lines for all objects of a resource.
func (r *drbdRes) eventLines() (out []eventLine) {
	suspended := []string{}
	if r.userSuspended {
		suspended = append(suspended, "user")
	}
	if r.isSuspendedForFencing() {
		suspended = append(suspended, "fencing")
	}
	if r.isSuspendedForQuorum() {
		suspended = append(suspended, "quorum")
	}
	if len(suspended) == 0 {
		suspended = []string{"no"}
	}
	_, obstacle := r.checkPromotion(false)
	name := "name:" + r.name
	ordering := "none"
	for _, v := range r.vols {
		if v.md != nil {
			ordering = "flush"
		}
	}
	score := r.promotionScore()
	promotable := score > 0 && obstacle == "" && r.role() == roleSecondary
	out = append(out, eventLine{"resource", name, fmt.Sprintf("role:%s suspended:%s force-io-failures:%s",
		r.role(), strings.Join(suspended, ","), yesNo(r.failIO)),
		fmt.Sprintf("write-ordering:%s may_promote:%s promotion_score:%d", ordering, yesNo(promotable), score)})
	for _, v := range r.sortedVols() {
		lower := v.lower
		if lower == "" {
			lower = "none"
		}
		out = append(out, eventLine{"device", fmt.Sprintf("%s volume:%d minor:%d", name, v.nr, v.minor),
			fmt.Sprintf("backing_dev:%s disk:%s client:%s quorum:%s", lower, v.disk, yesNo(v.client), yesNo(v.quorum)),
			fmt.Sprintf("size:%d read:0 written:0 al-writes:0 bm-writes:0 upper-pending:0 lower-pending:0 "+
				"al-suspended:no blocked:no", v.sizeKiB)})
	}
	for _, l := range r.sortedLinks() {
		conn := fmt.Sprintf("%s peer-node-id:%d conn-name:%s", name, l.peerID, l.name)
		out = append(out, eventLine{"connection", conn, fmt.Sprintf("connection:%s role:%s", l.state, l.peerRole()),
			"congested:no ap-in-flight:0 rs-in-flight:0"})
		for _, nr := range slices.Sorted(maps.Keys(l.vols)) {
			p := l.vols[nr]
			state := fmt.Sprintf("replication:%s peer-disk:%s peer-client:%s resync-suspended:%s",
				p.repl, l.peerDisk(nr), yesNo(p.client), suspendedBy(p))
			if isResyncState(p.repl) {
				state += " done:0.00"
			}
			out = append(out, eventLine{"peer-device", fmt.Sprintf("%s volume:%d", conn, nr), state,
				fmt.Sprintf("received:0 sent:0 out-of-sync:%d pending:0 unacked:0", l.outOfSyncKiB(nr))})
		}
		for i, p := range l.paths {
			out = append(out, eventLine{"path", fmt.Sprintf("%s local:%s peer:%s", conn, p.local, p.remote),
				"established:" + yesNo(i == l.established), ""})
		}
	}
	return out
}

// promotionScore returns the promotion score of the resource, or 0 if it cannot be promoted. Each UpToDate
// peer adds 1.
func (r *drbdRes) promotionScore() int {
	best := 0
	for _, v := range r.sortedVols() {
		if v.readSource() == nil || (r.quorumEnabled() && !v.quorum) {
			return 0
		}
		n := 0
		if v.md != nil && v.disk == diskUpToDate {
			n = localDiskScore
		}
		for _, l := range r.links {
			if l.peerDisk(v.nr) == diskUpToDate {
				n++
			}
		}
		best = max(best, n)
	}
	return best
}

// localDiskScore is the promotion score that drbdsetup reports for an UpToDate local disk without peers.
const localDiskScore = 10101

// eventStamp is the timestamp of all events, because the model has no clock.
const eventStamp = "2026-01-01T00:00:00.000000+00:00 "

func (d *DRBD) eventsNow(o options, resources []*drbdRes, res hostio.Result) hostio.Result {
	stamp := ""
	if o.has("timestamps") {
		stamp = eventStamp
	}
	for _, r := range resources {
		for _, n := range r.eventLines() {
			if !o.has("statistics") {
				keep := ""
				if i := strings.Index(n.stats, "may_promote"); i >= 0 {
					keep = n.stats[i:]
				}
				n.stats = keep
			}
			res.Stdout = append(res.Stdout, stamp+"exists "+n.String()+"\n"...)
		}
	}
	res.Stdout = append(res.Stdout, stamp+"exists -\n"...)
	return res
}

// Events returns the create, change and destroy lines that events2 --full --statistics would have printed
// since the last call, without timestamps.
func (d *DRBD) Events() (out []string) {
	d.m.withLock(func() { out, d.events = d.events, nil })
	return out
}

// emitEvents emits an event for each difference between the current and the last reported state.
func (d *DRBD) emitEvents() {
	current := map[string]string{}
	var order []string
	for _, r := range d.sortedResources() {
		for _, n := range r.eventLines() {
			k := n.object + " " + n.key
			current[k] = n.String()
			order = append(order, k)
		}
	}
	destroyed := []string{}
	for k := range d.reported {
		if _, exists := current[k]; !exists {
			destroyed = append(destroyed, k)
		}
	}
	// Destroy children first: paths, peer devices, devices, connections, resources.
	rank := func(k string) int {
		return slices.Index([]string{"path", "peer-device", "device", "connection", "resource"},
			strings.SplitN(k, " ", 2)[0])
	}
	slices.SortFunc(destroyed, func(a, b string) int {
		if c := rank(a) - rank(b); c != 0 {
			return c
		}
		return strings.Compare(a, b)
	})
	for _, k := range destroyed {
		d.emit("destroy " + k)
	}
	for _, k := range order {
		switch old, known := d.reported[k]; {
		case !known:
			d.emit("create " + current[k])
		case old != current[k]:
			d.emit("change " + current[k])
		}
	}
	d.reported = current
}
