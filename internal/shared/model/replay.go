package model

import (
	"fmt"
)

// Replay applies changes that another controller has stored, so that the World equals the result of Load at
// the revision rev. It modifies w, and must only be called before w is published. After an error, w must be
// discarded.
func (w *World) Replay(rev uint64, changes []Change) error {
	r := newReader()
	for _, c := range changes {
		var err error
		switch k, known := r.kinds[c.Kind]; {
		case !known:
			err = fmt.Errorf("unknown kind of record %q", c.Kind)
		case c.Kind == kindDefinition:
			err = replayIndexed(c, r.interner, w.putDefinition, w.deleteDefinition)
		case c.Kind == kindResource:
			err = replayIndexed(c, r.interner, w.putResource, w.deleteResourceByKey)
		case c.Data == nil:
			k.table(w).delete(c.Key)
		default:
			var put func(*World)
			if put, err = k.read(c.Data, r.interner); err == nil {
				put(w)
			}
		}
		if err != nil {
			return err
		}
	}
	w.Rev = rev
	return nil
}

// replayIndexed applies a change to a kind of object whose indexes Load builds only at the end.
func replayIndexed[T any, P interface {
	*T
	internable
}](c Change, s *interner, put func(P), remove func(key string)) error {
	if c.Data == nil {
		remove(c.Key)
		return nil
	}
	v := P(new(T))
	if err := Decode(c.Data, v); err != nil {
		return fmt.Errorf("cannot read %s: %w", c.Kind, err)
	}
	v.intern(s)
	put(v)
	return nil
}

func (w *World) deleteResourceByKey(key string) {
	if r, ok := w.Resources.Get(key); ok {
		w.deleteResource(r.Definition, r.Node)
	}
}
