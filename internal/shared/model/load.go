package model

import (
	"runtime"
	"sync"
)

// Loaded is a world read from records.
type Loaded struct {
	World *World
	// Bad lists the records that could not be understood, by kind and key.
	Bad []BadRecord
}

// BadRecord is a stored record that the program does not understand.
type BadRecord struct{ Kind, Key, Why string }

// record is a stored record on its way into a world.
type record struct {
	kind, key string
	data      []byte
	// put adds the object to a world; why says why there is none.
	put func(*World)
	why string
}

// atOnce is how many records are read side by side before they go into the world in their order.
const atOnce = 8192

// Load makes a world out of stored records. What cannot be understood is listed
// and left out; the rest is served.
func Load(rev uint64, each func(yield func(kind, key string, data []byte) bool)) Loaded {
	out := Loaded{World: NewWorld()}
	out.World.Rev = rev
	readers := make([]reader, runtime.GOMAXPROCS(0))
	for i := range readers {
		readers[i] = newReader()
	}
	var waiting, read []record
	each(func(kind, key string, data []byte) bool {
		if waiting = append(waiting, record{kind: kind, key: key, data: data}); len(waiting) == atOnce {
			out.step(readers, waiting, read)
			waiting, read = read[:0], waiting
		}
		return true
	})
	out.step(readers, waiting, read)
	out.step(nil, nil, waiting)
	out.World.buildIndexes()
	return out
}

// step reads the waiting records, a part with each reader, and meanwhile adds to the world what was read before.
func (l *Loaded) step(readers []reader, waiting, read []record) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for i, r := range readers {
		wg.Go(func() { r.read(waiting[i*len(waiting)/len(readers) : (i+1)*len(waiting)/len(readers)]) })
	}
	for _, r := range read {
		if r.put == nil {
			l.Bad = append(l.Bad, BadRecord{r.kind, r.key, r.why})
			continue
		}
		r.put(l.World)
	}
}

// reader reads records one after the other.
type reader struct {
	kinds  map[string]recordKind
	shared *shared
}

func newReader() reader {
	r := reader{kinds: map[string]recordKind{}, shared: newShared()}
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
			rec.put, rec.why = nil, "this version knows no such kind of object"
			continue
		}
		put, err := k.read(rec.data, r.shared)
		if rec.put = put; err != nil {
			rec.put, rec.why = nil, err.Error()
		}
	}
}
