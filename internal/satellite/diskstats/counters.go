package diskstats

import (
	"bytes"
	"math"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// counters is a line of /proc/diskstats after the device's name; see the kernel's admin-guide/iostats.rst.
type counters [17]uint64

// Indexes of counters.
const (
	reads, readSectors, readMS    = 0, 2, 3
	writes, writeSectors, writeMS = 4, 6, 7
	inFlight, busyMS, queueMS     = 8, 9, 10
	discards, flushes             = 11, 15
)

const sectorBytes = 512

func parse(text []byte) map[[2]uint32]counters {
	out := make(map[[2]uint32]counters, bytes.Count(text, []byte("\n")))
	for line := range strings.Lines(string(text)) {
		var fields [3 + len(counters{})]uint64
		n := 0
		for field := range strings.FieldsSeq(line) {
			if n != 2 && n < len(fields) {
				fields[n], _ = strconv.ParseUint(field, 10, 64)
			}
			n++
		}
		if n > 3+queueMS {
			out[[2]uint32{uint32(fields[0]), uint32(fields[1])}] = counters(fields[3:])
		}
	}
	return out
}

// ratesBetween returns nil if the counters were reset, because the device was recreated.
func ratesBetween(old, now counters, seconds float64) *v1.IORates {
	for _, i := range []int{reads, readSectors, writes, writeSectors} {
		if now[i] < old[i] {
			return nil
		}
	}
	var ms [queueMS + 1]float64
	for _, i := range []int{readMS, writeMS, busyMS, queueMS} {
		// The kernel prints times with 32 bits, so they wrap within hours on a busy device.
		ms[i] = float64(int32(now[i] - old[i]))
		if ms[i] < 0 {
			return nil
		}
	}
	count := func(i int) float64 { return float64(now[i] - old[i]) }
	completed := count(reads) + count(writes) + count(discards) + count(flushes)
	if completed == 0 && old[inFlight] > 0 && now[inFlight] > 0 {
		return &v1.IORates{Stalled: true, QueueDepth: float64(now[inFlight]), Utilization: 1}
	}
	ratio := func(a, b float64) float64 { return math.Round(1000*a/b) / 1000 }
	return &v1.IORates{
		ReadIOPS: ratio(count(reads), seconds), WriteIOPS: ratio(count(writes), seconds),
		ReadBytes:      math.Round(count(readSectors) * sectorBytes / seconds),
		WriteBytes:     math.Round(count(writeSectors) * sectorBytes / seconds),
		ReadLatencyMS:  ratio(ms[readMS], max(count(reads), 1)),
		WriteLatencyMS: ratio(ms[writeMS], max(count(writes), 1)),
		QueueDepth:     ratio(ms[queueMS], 1000*seconds), Utilization: min(ratio(ms[busyMS], 1000*seconds), 1),
	}
}
