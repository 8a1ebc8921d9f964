// Package drbdmetrics serves the state of a node's DRBD to Prometheus with the names, labels and units
// of drbd-reactor, so that existing dashboards and alerts go on working.
//
// Invariant: it only reads, and listens only where a configuration file asks for it.
package drbdmetrics

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// metric is a field of a kind of object in the output of drbdsetup events2.
type metric struct {
	object, field, name string
	// factor turns DRBD's unit into the metric's; 0 for a field that is yes or no.
	factor     uint64
	kind, help string
}

const (
	gauge, counter = "gauge", "counter"
	kib, sector    = 1024, 512
)

var metrics = []metric{
	{"resource", "suspended", "suspended", 0, gauge, "1 while I/O is suspended."},
	{"resource", "may_promote", "maypromote", 0, gauge, "1 while this node could become Primary."},
	{"resource", "promotion_score", "promotionscore", 1, gauge, "How well this node is suited as Primary."},
	{"resource", "force-io-failures", "forceiofailures", 0, gauge, "1 while all I/O is made to fail."},
	{"connection", "congested", "congested", 0, gauge, "1 while the send buffer is nearly full."},
	{"connection", "ap-in-flight", "apinflight_bytes", sector, gauge, "Application data on its way to the peer."},
	{"connection", "rs-in-flight", "rsinflight_bytes", sector, gauge, "Resync data on its way to the peer."},
	{"peerdevice", "out-of-sync", "outofsync_bytes", kib, gauge, "Data marked as different from the peer's."},
	{"peerdevice", "sent", "sent_bytes", kib, counter, "Data sent to the peer."},
	{"peerdevice", "received", "received_bytes", kib, counter, "Data received from the peer."},
	{"device", "client", "client", 0, gauge, "1 where the device is meant to have no disk."},
	{"device", "disk-lost", "unintentionaldiskless", 0, gauge, "1 where the device has lost its disk."},
	{"device", "quorum", "quorum", 0, gauge, "1 with quorum."},
	{"device", "open", "open", 0, gauge, "1 while the device is in use."},
	{"device", "size", "size_bytes", kib, gauge, "Size of the device."},
	{"device", "read", "read_bytes_total", kib, counter, "Data read from the backing disk."},
	{"device", "written", "written_bytes_total", kib, counter, "Data written to the backing disk."},
	{"device", "al-writes", "alwrites_total", 1, counter, "Writes to the activity log."},
	{"device", "bm-writes", "bmwrites_total", 1, counter, "Writes to the bitmap."},
	{"device", "upper-pending", "upperpending", 1, gauge, "Requests that wait for DRBD."},
	{"device", "lower-pending", "lowerpending", 1, gauge, "Requests that wait for the backing disk."},
	{"device", "al-suspended", "alsuspended", 0, gauge, "1 while the activity log is not written."},
}

var enums = []struct{ object, field, name, values string }{
	{"resource", "role", "drbd_resource_role", "Unknown Primary Secondary"},
	{"connection", "connection", "drbd_connection_state", "StandAlone Disconnecting Unconnected Timeout BrokenPipe NetworkFailure ProtocolError TearDown Connecting Connected"},
	{"device", "disk", "drbd_device_state", "Diskless Attaching Detaching Failed Negotiating Inconsistent Outdated DUnknown Consistent UpToDate"},
}

// fields are the KEY:VALUE words of a line.
type fields map[string]string

func (f fields) labels() string {
	var out []string
	for _, key := range []string{"name", "conn-name", "peer-node-id", "volume", "minor"} {
		if value, ok := f[key]; ok {
			out = append(out, fmt.Sprintf("%s=%q", strings.ReplaceAll(key, "-", "_"), value))
		}
	}
	return strings.Join(out, ",")
}

// parse reads the output of drbdsetup events2 --now, by kind of object.
func parse(events string) map[string][]fields {
	out := map[string][]fields{}
	for line := range strings.Lines(events) {
		words := strings.Fields(line)
		if len(words) < 3 || words[0] != "exists" {
			continue
		}
		f := fields{}
		for _, word := range words[2:] {
			key, value, _ := strings.Cut(word, ":")
			f[key] = value
		}
		if f["disk"] == "Diskless" && f["client"] == "no" {
			f["disk-lost"] = "yes"
		}
		object := strings.ReplaceAll(words[1], "-", "")
		out[object] = append(out[object], f)
	}
	return out
}

// value is 0 for a field that this version of DRBD does not report.
func (m metric) value(f fields) uint64 {
	if m.factor == 0 {
		// Field suspended has the reason in place of yes.
		return bit(!slices.Contains([]string{"", "no", "unknown"}, f[m.field]))
	}
	n, err := strconv.ParseUint(f[m.field], 10, 63)
	if err != nil {
		return 0 // DRBD prints a counter that has dropped below zero as a huge number.
	}
	return n * m.factor
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// render gives Prometheus' text format for the outputs of drbdsetup events2 and drbdadm --version.
func render(events, versions string, withEnums bool) []byte {
	var b bytes.Buffer
	head := func(name, kind, help string) { fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", name, help, kind) }
	version := func(key string) string {
		_, rest, _ := strings.Cut(versions, key+"=")
		value, _, _ := strings.Cut(rest, "\n")
		return value
	}
	objects := parse(events)
	head("drbdreactor_up", gauge, "Always 1.")
	b.WriteString("drbdreactor_up 1\n")
	head("drbd_version", gauge, "Versions of kernel module and tools, as labels.")
	fmt.Fprintf(&b, "drbd_version{kmod=%q,utils=%q} 1\n", version("DRBD_KERNEL_VERSION"), version("DRBDADM_VERSION"))
	head("drbd_resource_resources", gauge, "Resources on this node.")
	fmt.Fprintf(&b, "drbd_resource_resources %d\n", len(objects["resource"]))
	for _, m := range metrics {
		name := "drbd_" + m.object + "_" + m.name
		head(name, m.kind, m.help)
		for _, f := range objects[m.object] {
			fmt.Fprintf(&b, "%s{%s} %d\n", name, f.labels(), m.value(f))
		}
	}
	if !withEnums {
		return b.Bytes()
	}
	for _, e := range enums {
		head(e.name, gauge, "1 for the present state.")
		for _, f := range objects[e.object] {
			for value := range strings.FieldsSeq(e.values) {
				fmt.Fprintf(&b, "%s{%s,%[1]s=%[3]q} %d\n", e.name, f.labels(), value, bit(f[e.field] == value))
			}
		}
	}
	return b.Bytes()
}
