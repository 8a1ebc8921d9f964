package satlink

import (
	"bytes"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// violationError describes data that no working satellite sends. It quarantines the node.
type violationError string

// Error returns the description.
func (v violationError) Error() string { return string(v) }

func violationf(format string, args ...any) error {
	return violationError(fmt.Sprintf(format, args...))
}

// Limits for single values. A value beyond them is shortened or clamped, because a long error message of a tool or
// a faulty sensor is no reason to lose a node.
const (
	maxTextBytes = 16 << 10
	// maxQuantity is the largest size, in KiB or bytes. It can be converted to bytes, and added up, without overflow.
	maxQuantity = 1 << 50
)

func truncate(text string) string {
	if len(text) <= maxTextBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxTextBytes-len(" …")], "") + " …"
}

// bound limits the texts, sizes and percentages in the message to which p points, and returns how many bytes of
// memory the message uses. It relies on reflection so that it also covers fields that are added later.
func bound(p any) int {
	v := reflect.ValueOf(p).Elem()
	return int(v.Type().Size()) + boundValue(v)
}

// boundValue implements bound. It returns the memory that v refers to, without v itself.
func boundValue(v reflect.Value) (size int) {
	switch v.Kind() {
	case reflect.String:
		if v.Len() > maxTextBytes && v.CanSet() {
			v.SetString(truncate(v.String()))
		}
		return v.Len()
	case reflect.Float64:
		if f := v.Float(); v.CanSet() && (f < -1 || f > 100) {
			v.SetFloat(min(max(f, -1), 100)) // all are percentages, or -1 for "unknown"
		}
	case reflect.Pointer:
		if !v.IsNil() {
			return int(v.Type().Elem().Size()) + boundValue(v.Elem())
		}
	case reflect.Slice:
		size = v.Len() * int(v.Type().Elem().Size())
		for i := range v.Len() {
			size += boundValue(v.Index(i))
		}
	case reflect.Map:
		// Entries cannot be changed in place, so they only count toward the size.
		size = v.Len() * int(v.Type().Key().Size()+v.Type().Elem().Size())
		for entry := v.MapRange(); entry.Next(); {
			size += boundValue(entry.Key()) + boundValue(entry.Value())
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			resetInvalidTime(v)
			return 0
		}
		if v.Type() == reflect.TypeFor[v1.IOUsage]() {
			return 0 // rates are not percentages; package iostats checks them
		}
		for i := range v.NumField() {
			if f := v.Field(i); f.Kind() == reflect.Int64 {
				clampQuantity(v, i)
			} else {
				size += boundValue(f)
			}
		}
	default:
	}
	return size
}

// resetInvalidTime resets a time that can be decoded but not encoded, such as one with the offset +24:00. It would
// fail every response that includes it.
func resetInvalidTime(v reflect.Value) {
	t, _ := reflect.TypeAssert[time.Time](v)
	if _, err := t.MarshalJSON(); err != nil && v.CanSet() {
		v.SetZero()
	}
}

// clampQuantity limits the integer field i of a struct if it is a size.
func clampQuantity(v reflect.Value, i int) {
	f := v.Field(i)
	clamped := min(max(f.Int(), -1), maxQuantity)
	if clamped == f.Int() || !f.CanSet() {
		return
	}
	if name := v.Type().Field(i).Name; strings.HasSuffix(name, "KiB") || strings.HasSuffix(name, "Bytes") {
		f.SetInt(clamped)
	}
}

// Limits for one message on the wire, in the units of messageReader.
const (
	baseMessageCost = 16 << 20
	// costPerDevice is added for each volume and snapshot that the node has.
	costPerDevice = 32 << 10
	// bulkMessageCost applies to the responses whose size depends on data rather than on the number of devices.
	bulkMessageCost = 256 << 20
	// elementCost is charged per element of a list or an object, because a few bytes of JSON can be decoded into a
	// large struct.
	elementCost = 64
)

// Limits for the stream of reports, in the same units. A satellite that exceeds them is slowed down, and loses
// nothing: it merges the reports that it cannot send yet.
const (
	reportCostPerSecond = 8 << 20
	reportCostBurst     = 64 << 20
	// minReportCost accounts for the transaction that even an empty report causes.
	minReportCost = 16 << 10
)

// deviceAllowance returns by how much a node's messages may exceed baseMessageCost.
func deviceAllowance(w *model.World, node string) int {
	devices := 0
	for r := range w.ResourcesOn(node) {
		devices += max(len(r.Volumes), 1)
	}
	for _, d := range desired.SnapshotsOn(w, node) {
		for _, s := range d.Snapshots {
			devices += len(s.Volumes)
		}
	}
	return devices * costPerDevice
}

// messageReader fails once a JSON message has become too expensive to decode.
type messageReader struct {
	r           io.Reader
	cost, limit int
	// allowance, if not nil, extends the limit. It is expensive, so it is called only when the limit is reached.
	allowance func() int
	extension int
}

// next starts the next message of a stream.
func (m *messageReader) next() { m.cost, m.extension = 0, 0 }

// Read implements io.Reader.
func (m *messageReader) Read(p []byte) (int, error) {
	n, err := m.r.Read(p[:min(len(p), 64<<10)])
	m.cost += n + elementCost*bytes.Count(p[:n], []byte{','})
	if m.cost > m.limit+m.extension && m.allowance != nil {
		m.extension = m.allowance()
	}
	if m.cost > m.limit+m.extension {
		return 0, violationf("it sent a message that needs more than %d MiB of memory", (m.limit+m.extension)>>20)
	}
	return n, err
}
