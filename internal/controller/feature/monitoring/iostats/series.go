package iostats

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// MaxSpan is the length of the history.
const MaxSpan = 30 * 24 * time.Hour

// tier is a resolution of the history: a ring of slots within Series.Points.
type tier struct{ seconds, slots, offset int64 }

const tierCount, pointCount = 4, 90 + 60 + 288 + 180

// tiers covers 15 minutes, an hour, a day and MaxSpan.
func tiers() [tierCount]tier {
	return [...]tier{{10, 90, 0}, {60, 60, 90}, {300, 288, 150}, {4 * 3600, 180, 438}}
}

// The columns of a point. The waits are latencies multiplied by IOPS, so that averages weight each request equally.
const (
	readOps = iota
	writeOps
	readBytes
	writeBytes
	readWait
	writeWait
	queueDepth
	sentBytes
	columnCount
)

// Series is the history of one object in 11 kB. Its fields are exported only for encoding.
type Series struct {
	// Points holds logarithms with a precision of 0.04%; 0 is a gap.
	Points [pointCount][columnCount]uint16
	// Partial marks the points that are sums with missing parts.
	Partial [pointCount]bool
	// Newest holds the number of each tier's newest slot, and the sums and counts of that slot's samples.
	Newest [tierCount]struct {
		Slot   int64
		Sums   [columnCount]float32
		Counts [columnCount]uint16
	}
}

// MarshalBinary implements encoding.BinaryMarshaler. It avoids reflection for the points, which would take seconds for
// a large cluster.
func (s *Series) MarshalBinary() ([]byte, error) {
	out := make([]byte, 0, binary.Size(s))
	for i := range s.Points {
		for _, code := range s.Points[i] {
			out = binary.LittleEndian.AppendUint16(out, code)
		}
	}
	out, err := binary.Append(out, binary.LittleEndian, s.Partial[:])
	if err != nil {
		return nil, err
	}
	return binary.Append(out, binary.LittleEndian, &s.Newest)
}

// UnmarshalBinary implements encoding.BinaryUnmarshaler.
func (s *Series) UnmarshalBinary(data []byte) error {
	if len(data) != binary.Size(s) {
		return errors.New("a series has the wrong size")
	}
	for i := range s.Points {
		for c := range columnCount {
			s.Points[i][c], data = binary.LittleEndian.Uint16(data), data[2:]
		}
	}
	n, err := binary.Decode(data[:pointCount], binary.LittleEndian, s.Partial[:])
	if err == nil {
		_, err = binary.Decode(data[n:], binary.LittleEndian, &s.Newest)
	}
	return err
}

const unit, scale = 1e-4, 1500

func encode(v float32) uint16 {
	return uint16(min(1+math.Round(scale*math.Log1p(float64(v)/unit)), math.MaxUint16))
}

func decode(code uint16) float64 { return unit * math.Expm1(float64(code-1)/scale) }

// Add records the rates of the interval that ends now. replication may be nil.
func (s *Series) Add(now time.Time, interval time.Duration, r v1.IORates, replication *v1.ReplicationRates) {
	values := []float64{r.ReadIOPS, r.WriteIOPS, r.ReadBytes, r.WriteBytes, r.ReadIOPS * r.ReadLatencyMS,
		r.WriteIOPS * r.WriteLatencyMS, r.QueueDepth, 0}[:sentBytes]
	if replication != nil {
		values = append(values, replication.SentBytes)
	}
	for i, t := range tiers() {
		newest, slot := &s.Newest[i], now.Unix()/t.seconds
		previous := newest.Slot
		if slot != previous {
			// This clears the skipped slots, or the future slots if the clock was set back.
			first, last := min(slot, previous+1), max(slot, previous)
			for n := max(first, last-t.slots); n <= last; n++ {
				clear(s.point(t, n)[:])
				s.Partial[t.index(n)] = false
			}
			newest.Slot, newest.Sums, newest.Counts = slot, [columnCount]float32{}, [columnCount]uint16{}
		}
		for c, v := range values {
			newest.Sums[c] += float32(v)
			newest.Counts[c]++
			s.point(t, slot)[c] = encode(newest.Sums[c] / float32(newest.Counts[c]))
		}
		for n := max(now.Add(-interval).Unix()/t.seconds, previous+1, slot-t.slots+1); n < slot; n++ {
			*s.point(t, n) = *s.point(t, slot) // the interval covers several slots
		}
	}
}

// MarkPartial marks the points of the last call to Add.
func (s *Series) MarkPartial(now time.Time, interval time.Duration) {
	for _, t := range tiers() {
		slot := now.Unix() / t.seconds
		for n := max(min(now.Add(-interval).Unix()/t.seconds+1, slot), slot-t.slots+1); n <= slot; n++ {
			s.Partial[t.index(n)] = true
		}
	}
}

func (t tier) index(slot int64) int64 { return t.offset + max(slot, 0)%t.slots }

func (s *Series) point(t tier, slot int64) *[columnCount]uint16 { return &s.Points[t.index(slot)] }

// Read returns the finest points that cover a span. A nil Series has only gaps.
func (s *Series) Read(now time.Time, span time.Duration) v1.IOHistory {
	all, seconds := tiers(), int64(min(span, MaxSpan).Seconds())
	i := slices.IndexFunc(all[:], func(t tier) bool { return t.seconds*t.slots >= seconds })
	t := all[i]
	out := v1.IOHistory{StepSeconds: t.seconds, Points: make([]v1.IOPoint, max(seconds/t.seconds, 1))}
	first := now.Unix()/t.seconds - int64(len(out.Points)) + 1
	out.Start = first * t.seconds * 1000
	if s == nil {
		return out
	}
	for n := range out.Points {
		slot := first + int64(n)
		if age := s.Newest[i].Slot - slot; age >= 0 && age < t.slots {
			out.Points[n] = decodePoint(s.point(t, slot))
			out.Points[n].Partial = s.Partial[t.index(slot)]
		}
	}
	return out
}

func decodePoint(p *[columnCount]uint16) (out v1.IOPoint) {
	if p[readOps] == 0 {
		return out
	}
	out.Rates = &v1.IORates{ReadIOPS: decode(p[readOps]), WriteIOPS: decode(p[writeOps]),
		ReadBytes: decode(p[readBytes]), WriteBytes: decode(p[writeBytes]), QueueDepth: decode(p[queueDepth]),
		ReadLatencyMS:  decode(p[readWait]) / max(decode(p[readOps]), unit),
		WriteLatencyMS: decode(p[writeWait]) / max(decode(p[writeOps]), unit)}
	if p[sentBytes] != 0 {
		out.SentBytes = new(decode(p[sentBytes]))
	}
	return out
}
