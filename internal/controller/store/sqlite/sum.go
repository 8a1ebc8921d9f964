package sqlite

import (
	"crypto/sha256"
	"encoding/binary"
)

// checksummer computes row checksums. Each field is prefixed with its length and each table has its own tag,
// so that different rows never produce the same input.
type checksummer struct{ buf []byte }

func (s *checksummer) start(table string) { s.buf = append(s.buf[:0], table...) }

func (s *checksummer) text(v string) {
	s.buf = binary.BigEndian.AppendUint64(s.buf, uint64(len(v)))
	s.buf = append(s.buf, v...)
}

func (s *checksummer) number(v uint64) { s.buf = binary.BigEndian.AppendUint64(s.buf, v) }

func (s *checksummer) end() int64 {
	h := sha256.Sum256(s.buf)
	return int64(binary.BigEndian.Uint64(h[:8]))
}

func (s *checksummer) object(kind, key string, rev uint64, data []byte) int64 {
	s.start("object")
	s.text(kind)
	s.text(key)
	s.number(rev)
	s.buf = append(s.buf, data...)
	return s.end()
}

func (s *checksummer) meta(name, value string) int64 {
	s.start("meta")
	s.text(name)
	s.text(value)
	return s.end()
}

func (s *checksummer) quarantined(q quarantineEntry) int64 {
	s.start("quarantine")
	s.text(q.Kind)
	s.text(q.Key)
	s.text(string(q.Data))
	s.text(q.Reason)
	s.number(uint64(q.At))
	return s.end()
}
