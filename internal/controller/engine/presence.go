package engine

import (
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// presence describes whether an object exists.
type presence int

const (
	absent presence = iota
	present
	// beingDeleted means that the object waits for the nodes to delete it.
	beingDeleted
)

// presenceIn looks up the object of a change. Records that are never deleted, such as settings, count as
// present.
func presenceIn(w *model.World, c store.Change) presence {
	switch c.Kind {
	case "node":
		return find(w.Nodes, c.Key, func(n *model.Node) bool { return n.Deleting != nil })
	case "resource-definition":
		return find(w.Definitions, c.Key, func(d *model.Definition) bool {
			return d.Deleting != nil && d.Rollback == nil
		})
	case "resource":
		return find(w.Resources, c.Key, func(r *model.Resource) bool { return r.Deleting != nil })
	case "snapshot-definition":
		return find(w.Snapshots, c.Key, func(s *model.SnapshotDefinition) bool { return s.Deleting != nil })
	case "gateway-target":
		return find(w.Targets, c.Key, func(t *model.Target) bool { return t.Deleting != nil })
	case "storage-pool":
		return find(w.Pools, c.Key, nil)
	case "resource-group":
		return find(w.Groups, c.Key, nil)
	case "remote":
		return find(w.Remotes, c.Key, nil)
	case "schedule":
		return find(w.Schedules, c.Key, nil)
	case "notification-receiver":
		return find(w.Receivers, c.Key, nil)
	case "silence":
		return find(w.Silences, c.Key, nil)
	case "token":
		return find(w.Tokens, c.Key, nil)
	case "transfer":
		return find(w.Transfers, c.Key, nil)
	}
	return present
}

func find[T any](t model.Table[T], key string, deleting func(*T) bool) presence {
	o, ok := t.Get(key)
	switch {
	case !ok:
		return absent
	case deleting != nil && deleting(o):
		return beingDeleted
	}
	return present
}
