package model

import (
	"errors"
	"reflect"
	"runtime"
	"sync"

	json "github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

// LoadResult is the result of Load.
type LoadResult struct {
	World *World
	// BadRecords lists the records that could not be decoded.
	BadRecords []BadRecord
}

// BadRecord is a stored record that this version cannot decode.
type BadRecord struct{ Kind, Key, Reason string }

// record is a stored record that is being loaded.
type record struct {
	kind, key string
	data      []byte
	// put adds the decoded object to a World. If put is nil, reason says why decoding failed.
	put    func(*World)
	reason string
}

// batchSize is the number of records that are decoded in parallel before they are added to the World in
// order.
const batchSize = 8192

// Load builds a World from stored records. Records that cannot be decoded are skipped and listed in the
// result, so that the remaining state can still be served.
func Load(rev uint64, each func(yield func(kind, key string, data []byte) bool)) LoadResult {
	out := LoadResult{World: NewWorld()}
	out.World.Rev = rev
	readers := make([]reader, runtime.GOMAXPROCS(0))
	for i := range readers {
		readers[i] = newReader()
	}
	var pending, decoded []record
	each(func(kind, key string, data []byte) bool {
		if pending = append(pending, record{kind: kind, key: key, data: data}); len(pending) == batchSize {
			out.processBatch(readers, pending, decoded)
			pending, decoded = decoded[:0], pending
		}
		return true
	})
	out.processBatch(readers, pending, decoded)
	out.processBatch(nil, nil, pending)
	out.World.buildIndexes()
	return out
}

// processBatch decodes the pending records in parallel, split across the readers. Meanwhile it adds the
// previously decoded records to the World.
func (l *LoadResult) processBatch(readers []reader, pending, decoded []record) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for i, r := range readers {
		wg.Go(func() { r.read(pending[i*len(pending)/len(readers) : (i+1)*len(pending)/len(readers)]) })
	}
	for _, r := range decoded {
		if r.put == nil {
			l.BadRecords = append(l.BadRecords, BadRecord{r.kind, r.key, r.reason})
			continue
		}
		r.put(l.World)
	}
}

// reader decodes records sequentially.
type reader struct {
	kinds    map[string]recordKind
	interner *interner
}

func newReader() reader {
	r := reader{kinds: map[string]recordKind{}, interner: newInterner()}
	for _, k := range kinds() {
		r.kinds[k.name] = k
	}
	return r
}

func (r reader) read(records []record) {
	for i := range records {
		rec := &records[i]
		k, ok := r.kinds[rec.kind]
		if !ok {
			rec.put, rec.reason = nil, "this version does not support this kind of object"
			continue
		}
		put, err := k.read(rec.data, r.interner)
		rec.put = put
		if err != nil {
			rec.put, rec.reason = nil, err.Error()
		}
	}
}

// decodeOptions select the behavior of encoding/json, except that a record is not validated in a separate pass.
var decodeOptions = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

// currentOptions fail for a record that may have to be migrated.
var currentOptions = json.JoinOptions(decodeOptions, json.RejectUnknownMembers(true))

// Decode decodes a record, or any value that contains stored types, from the current or an earlier format. It uses the
// successor of encoding/json, because decoding dominates the start of a large cluster.
func Decode[T any](data []byte, v *T) error {
	err := json.Unmarshal(data, v, currentOptions)
	if !errors.Is(err, json.ErrUnknownName) {
		return err
	}
	data, err = migrate(data, reflect.TypeFor[T]())
	if err != nil {
		return err
	}
	*v = *new(T)
	return json.Unmarshal(data, v, decodeOptions)
}
