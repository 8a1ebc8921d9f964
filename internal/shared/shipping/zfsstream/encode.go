package zfsstream

import "encoding/binary"

// Encode builds a stream for simulated hosts. It sets only the fields that a Reader uses, which are not
// sufficient for "zfs receive". The length of each change's data must be a multiple of 8.
func Encode(incremental bool, changes ...Change) []byte {
	var out []byte
	var sum fletcher4
	// put appends a record. fields maps byte offsets in the record to their values.
	put := func(fields map[int]uint64, payload []byte) {
		record := make([]byte, checksumOffset, recordBytes+len(payload))
		for at, value := range fields {
			binary.LittleEndian.PutUint64(record[at:], value)
		}
		sum.add(record)
		for _, word := range sum {
			record = binary.LittleEndian.AppendUint64(record, word)
		}
		record = append(record, payload...)
		sum.add(record[checksumOffset:])
		out = append(out, record...)
	}
	begin := map[int]uint64{8: magic, 16: singleSnapshot, 32: volumeDataset}
	if incremental {
		begin[48] = 1
	}
	put(begin, nil)
	for _, c := range changes {
		if c.Data == nil {
			put(map[int]uint64{0: typeFree, 8: dataObject, 16: uint64(c.Offset), 24: uint64(c.Length)}, nil)
			continue
		}
		put(map[int]uint64{0: typeWrite, 8: dataObject, 24: uint64(c.Offset), 32: uint64(len(c.Data))}, c.Data)
	}
	put(map[int]uint64{0: typeEnd}, nil)
	return out
}
