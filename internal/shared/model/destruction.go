package model

import "slices"

// Destruction records a decision of the destruction gate; see package destruction.
type Destruction struct {
	// Resource and Node locate the data. Node is empty if it is not on a single node.
	Resource, Node string
	// Object names the data, such as "snapshot daily of web".
	Object string
	// Reason is why the data is destroyed automatically. It is empty if a user has requested that.
	Reason string
	// Refusal is why the data is kept instead, or empty.
	Refusal string
}

// RecordDestruction adds a decision to Touched.Destructions.
func (tx *Tx) RecordDestruction(d Destruction) {
	tx.touched.Destructions = append(tx.touched.Destructions, d)
}

// RevertResource drops the changes to a replica. old must be its record in Base.
func (tx *Tx) RevertResource(old *Resource) {
	tx.putResource(old)
	delete(tx.changes, recordKey{kindResource, Key(old.Definition, old.Node)})
}

// RevertDefinition drops the changes to a definition. old must be its record in Base.
func (tx *Tx) RevertDefinition(old *Definition) {
	tx.putDefinition(old)
	delete(tx.changes, recordKey{kindDefinition, Key(old.Name)})
}

// RevertSnapshot drops the changes to a snapshot. old must be its record in Base.
func (tx *Tx) RevertSnapshot(old *SnapshotDefinition) {
	tx.putSnapshot(old)
	delete(tx.changes, recordKey{kindSnapshot, Key(old.Definition, old.Name)})
}

// ChangedTrash returns the previous state of the trash entries that were changed or removed, sorted by ID.
func (tx *Tx) ChangedTrash() (out []*TrashEntry) {
	for _, key := range tx.changedKeys(kindTrash) {
		if e, existed := tx.base.Trash.Get(key); existed {
			out = append(out, e)
		}
	}
	return out
}

// NewTransfers returns the transfers that the transaction has added, sorted by resource and ID.
func (tx *Tx) NewTransfers() (out []*Transfer) {
	for _, key := range tx.changedKeys(kindTransfer) {
		t, exists := tx.changes[recordKey{kindTransfer, key}].(*Transfer)
		if !exists {
			continue
		}
		if _, existed := tx.base.Transfers.Get(t.Definition, t.ID); !existed {
			out = append(out, t)
		}
	}
	return out
}

func (tx *Tx) changedKeys(kind string) (keys []string) {
	for k := range tx.changes {
		if k.kind == kind {
			keys = append(keys, k.key)
		}
	}
	slices.Sort(keys)
	return keys
}
