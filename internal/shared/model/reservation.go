package model

// Reservation is the space that has been reserved in a storage pool.
type Reservation struct {
	// ReservedKiB is the total size of all volumes placed in the pool, including the overhead of their
	// layers.
	ReservedKiB int64
	// PresentKiB is the part of ReservedKiB that the satellite has reported as existing, and that the pool's
	// free space therefore already reflects.
	PresentKiB int64
}

// PoolReservation returns the space reserved in a pool.
func (w *World) PoolReservation(node, pool string) Reservation {
	t, _ := w.reservations.lookup(node, pool).(Reservation)
	return t
}

// ResourceCount returns the number of replicas on a node.
func (w *World) ResourceCount(node string) int {
	n, _ := w.replicaCounts.lookup(node).(int)
	return n
}

// deltaSet accumulates the effect of a change on replica counts and reservations. A replica's usage is
// subtracted before the change and added after it, and only the difference is written. This saves time,
// because the difference is usually zero and every write to a B-tree copies some of its pages.
type deltaSet struct {
	w *World
	// inline holds the first deltas without allocating. It is usually enough, because a change typically
	// affects one node and its pool.
	inline   [3]delta
	used     int
	overflow []delta
}

// delta is the difference for one node or one pool.
type delta struct {
	key         string
	count       int
	reservation Reservation
}

func (s *deltaSet) at(key string) *delta {
	for i := range s.inline[:s.used] {
		if s.inline[i].key == key {
			return &s.inline[i]
		}
	}
	if s.used < len(s.inline) {
		s.used++
		s.inline[s.used-1].key = key
		return &s.inline[s.used-1]
	}
	for i := range s.overflow {
		if s.overflow[i].key == key {
			return &s.overflow[i]
		}
	}
	s.overflow = append(s.overflow, delta{key: key})
	return &s.overflow[len(s.overflow)-1]
}

// account adds (sign 1) or subtracts (sign -1) a replica's usage, based on the current state of the World.
func (s *deltaSet) account(r *Resource, sign int64) {
	d, _ := s.w.Definitions.Get(r.Definition)
	s.accountWithDefinition(d, r, sign)
}

// accountWithDefinition is like account, but takes the replica's definition, which is nil if it does not exist.
func (s *deltaSet) accountWithDefinition(d *Definition, r *Resource, sign int64) {
	s.at(Key(r.Node)).count += int(sign)
	if d == nil {
		return
	}
	st, _ := s.w.ResourceStatus.Get(r.Definition, r.Node)
	for i := range r.Volumes {
		v := &r.Volumes[i]
		vd, ok := d.Volume(v.Number)
		if !ok {
			continue
		}
		t := &s.at(Key(r.Node, v.Pool)).reservation
		size := StorageKiB(&vd, r, v)
		t.ReservedKiB += sign * size
		if vs, ok := st.Volume(v.Number); ok {
			// A volume that is about to grow counts as present with its current size.
			t.PresentKiB += sign * min(size, vs.StorageKiB())
		}
	}
}

func (s *deltaSet) accountAll(definition string, sign int64) {
	for r := range s.w.Resources.Under(definition) {
		s.account(r, sign)
	}
}

// flush applies the accumulated differences to the World.
func (s *deltaSet) flush() {
	for i := range s.inline[:s.used] {
		s.inline[i].apply(s.w)
	}
	for i := range s.overflow {
		s.overflow[i].apply(s.w)
	}
}

func (d *delta) apply(w *World) {
	if d.count != 0 {
		c, _ := w.replicaCounts.get(d.key).(int)
		w.replicaCounts.set(d.key, c+d.count)
	}
	if d.reservation != (Reservation{}) {
		t, _ := w.reservations.get(d.key).(Reservation)
		t.ReservedKiB += d.reservation.ReservedKiB
		t.PresentKiB += d.reservation.PresentKiB
		w.reservations.set(d.key, t)
	}
}
