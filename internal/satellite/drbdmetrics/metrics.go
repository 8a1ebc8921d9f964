// Package drbdmetrics exports a node's DRBD state to Prometheus. It uses the metric names, labels and units
// of drbd-reactor, so that existing dashboards and alerts keep working.
//
// Invariants: it never changes DRBD's state, and it listens only on the addresses given in a configuration
// file.
package drbdmetrics

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
)

// metric maps a field of a drbdsetup events2 object to a Prometheus metric.
type metric struct {
	object, field, name string
	// factor converts DRBD's unit to the metric's unit. It is 0 for a boolean field.
	factor     uint64
	kind, help string
}

const (
	gauge, counter = "gauge", "counter"
	kib, sector    = 1024, 512
)

var metrics = []metric{
	{"resource", "suspended", "suspended", 0, gauge, "1 while I/O is suspended."},
	{"resource", "may_promote", "maypromote", 0, gauge, "1 if this node can be promoted to Primary."},
	{"resource", "promotion_score", "promotionscore", 1, gauge,
		"Suitability of this node as Primary; higher is better."},
	{"resource", "force-io-failures", "forceiofailures", 0, gauge, "1 while all I/O is forced to fail."},
	{"connection", "congested", "congested", 0, gauge, "1 while the send buffer is nearly full."},
	{"connection", "ap-in-flight", "apinflight_bytes", sector, gauge, "Application data in flight to the peer."},
	{"connection", "rs-in-flight", "rsinflight_bytes", sector, gauge, "Resync data in flight to the peer."},
	{"peerdevice", "out-of-sync", "outofsync_bytes", kib, gauge, "Data that is out of sync with the peer."},
	{"peerdevice", "sent", "sent_bytes", kib, counter, "Data sent to the peer."},
	{"peerdevice", "received", "received_bytes", kib, counter, "Data received from the peer."},
	{"device", "client", "client", 0, gauge, "1 if the device is intentionally diskless."},
	{"device", "disk-lost", "unintentionaldiskless", 0, gauge, "1 if the device has lost its disk."},
	{"device", "quorum", "quorum", 0, gauge, "1 if the device has quorum."},
	{"device", "open", "open", 0, gauge, "1 while the device is in use."},
	{"device", "size", "size_bytes", kib, gauge, "Size of the device."},
	{"device", "read", "read_bytes_total", kib, counter, "Data read from the backing disk."},
	{"device", "written", "written_bytes_total", kib, counter, "Data written to the backing disk."},
	{"device", "al-writes", "alwrites_total", 1, counter, "Writes to the activity log."},
	{"device", "bm-writes", "bmwrites_total", 1, counter, "Writes to the bitmap."},
	{"device", "upper-pending", "upperpending", 1, gauge, "Requests that DRBD has not completed yet."},
	{"device", "lower-pending", "lowerpending", 1, gauge, "Requests that the backing disk has not completed yet."},
	{"device", "al-suspended", "alsuspended", 0, gauge, "1 while updates of the activity log are suspended."},
}

var enums = []struct{ object, field, name, values string }{
	{"resource", "role", "drbd_resource_role", "Unknown Primary Secondary"},
	{
		"connection", "connection", "drbd_connection_state",
		"StandAlone Disconnecting Unconnected Timeout BrokenPipe NetworkFailure ProtocolError TearDown " +
			"Connecting Connected",
	},
	{
		"device", "disk", "drbd_device_state",
		"Diskless Attaching Detaching Failed Negotiating Inconsistent Outdated DUnknown Consistent UpToDate",
	},
}

// fields holds the key:value pairs of an event.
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

// objectsByType groups the objects in the output of drbdsetup events2 --now by their type.
func objectsByType(events string) map[string][]fields {
	out := map[string][]fields{}
	for line := range strings.Lines(events) {
		e, err := drbdlayer.ParseEvent(line)
		if err != nil || e.Action != "exists" {
			continue
		}
		if e.Fields["disk"] == "Diskless" && e.Fields["client"] == "no" {
			e.Fields["disk-lost"] = "yes"
		}
		object := strings.ReplaceAll(e.Object, "-", "")
		out[object] = append(out[object], e.Fields)
	}
	return out
}

// value returns the metric's value for an object, or 0 if this DRBD version does not report the field.
func (m metric) value(f fields) uint64 {
	if m.factor == 0 {
		// The suspended field contains the reason instead of "yes".
		return boolToInt(!slices.Contains([]string{"", "no", "unknown"}, f[m.field]))
	}
	n, err := strconv.ParseUint(f[m.field], 10, 63)
	if err != nil {
		return 0 // DRBD prints a counter that has dropped below zero as a huge number.
	}
	return n * m.factor
}

func boolToInt(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// Render converts the output of drbdsetup events2 and drbdadm --version to the Prometheus text format.
func Render(events, versions string, withEnums bool) []byte {
	var b bytes.Buffer
	writeHeader := func(name, kind, help string) {
		fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", name, help, kind)
	}
	version := func(key string) string {
		_, rest, _ := strings.Cut(versions, key+"=")
		value, _, _ := strings.Cut(rest, "\n")
		return value
	}
	objects := objectsByType(events)
	writeHeader("drbdreactor_up", gauge, "Always 1.")
	b.WriteString("drbdreactor_up 1\n")
	writeHeader("drbd_version", gauge, "Versions of the kernel module and the tools, as labels.")
	fmt.Fprintf(&b, "drbd_version{kmod=%q,utils=%q} 1\n", version("DRBD_KERNEL_VERSION"), version("DRBDADM_VERSION"))
	writeHeader("drbd_resource_resources", gauge, "Number of resources on this node.")
	fmt.Fprintf(&b, "drbd_resource_resources %d\n", len(objects["resource"]))
	for _, m := range metrics {
		name := "drbd_" + m.object + "_" + m.name
		writeHeader(name, m.kind, m.help)
		for _, f := range objects[m.object] {
			fmt.Fprintf(&b, "%s{%s} %d\n", name, f.labels(), m.value(f))
		}
	}
	if !withEnums {
		return b.Bytes()
	}
	for _, e := range enums {
		writeHeader(e.name, gauge, "1 for the current state.")
		for _, f := range objects[e.object] {
			for value := range strings.FieldsSeq(e.values) {
				fmt.Fprintf(&b, "%s{%s,%[1]s=%[3]q} %d\n", e.name, f.labels(), value, boolToInt(f[e.field] == value))
			}
		}
	}
	return b.Bytes()
}
