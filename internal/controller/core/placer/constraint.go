package placer

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// noValue represents a missing property. It cannot occur in a property value.
const noValue = "\x00"

// valueOf returns the ID of the node's property value. All nodes without the property share one ID.
func (k *limitedKey) valueOf(n *Node) int32 {
	value, ok := n.Props[k.key]
	if !ok {
		value = noValue
	}
	id, ok := k.ids[value]
	if !ok {
		id = int32(len(k.used))
		k.ids[value] = id
		k.names = append(k.names, value)
		k.used = append(k.used, 0)
	}
	return id
}

// prepareDifferent collects the property keys in which the nodes must differ, and their limits.
func (w *solver) prepareDifferent() error {
	rules, err := parseConstraints("replicas_on_different", w.q.ReplicasOnDifferent)
	if err != nil {
		return err
	}
	for _, r := range rules {
		if r.HasValue {
			w.forbidden = append(w.forbidden, r)
			continue
		}
		w.addLimit(r.Key, 1)
	}
	for _, key := range slices.Sorted(maps.Keys(w.q.XReplicasOnDifferent)) {
		x := w.q.XReplicasOnDifferent[key]
		if key == "" || x < 1 {
			return apierror.New(v1.FailInvalidRequest,
				"x_replicas_on_different_map: %q allows %d replicas per value", key, x).
				Fix("Specify the key of a node property and a number of at least 1.")
		}
		w.addLimit(key, x)
	}
	return nil
}

func (w *solver) addLimit(key string, x int) {
	for i := range w.keys {
		if w.keys[i].key == key {
			w.keys[i].limit = min(w.keys[i].limit, x)
			return
		}
	}
	w.keys = append(w.keys, limitedKey{key: key, limit: x, ids: map[string]int32{}})
}

// decideSame derives the required value of a replicas-on-same key from the deployed replicas. Without
// deployed replicas, the value remains undecided.
func (w *solver) decideSame(r PropConstraint, deployed []Replica) error {
	decided, decidedBy := "", ""
	for i := range deployed {
		d := &deployed[i]
		n := w.nodeIndex(d.Node)
		if n < 0 || !w.constrainsPlacement(d) {
			continue
		}
		value, has := w.nodes[n].Props[r.Key]
		switch {
		case !has:
			return undecidableError(w.q, r.Key, "node %s has a replica but no property %s", d.Node, r.Key)
		case decidedBy != "" && value != decided:
			return undecidableError(w.q, r.Key, "nodes with replicas disagree: %s has %s=%s, %s has %s=%s",
				decidedBy, r.Key, decided, d.Node, r.Key, value)
		}
		decided, decidedBy = value, d.Node
	}
	if decidedBy == "" {
		w.sameUndecided = append(w.sameUndecided, r.Key)
		return nil
	}
	w.same = append(w.same, PropConstraint{Key: r.Key, Value: decided, HasValue: true})
	return nil
}

func undecidableError(q *Query, key, format string, args ...any) *apierror.Error {
	return apierror.New(v1.FailUndecidableAutoplacement,
		"Replicas of resource %s cannot be placed on nodes with the same %s", q.Resource, key).
		Because(format, args...).
		Fix("Set the property to the same value on all nodes with a replica, specify the value as %s=VALUE, "+
			"or remove the constraint.", key).
		Ref("RscDfn", q.Resource)
}
