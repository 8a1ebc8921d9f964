package sqldb

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// loadTimeout limits how long loading all records may take.
const loadTimeout = time.Minute

// Load implements store.Store.
func (d *DB) Load(ctx context.Context) (store.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	snap, err := d.load(ctx)
	if err != nil {
		return store.Snapshot{}, d.translateError(err)
	}
	slices.SortFunc(snap.Records, func(a, b store.Record) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
	})
	return snap, nil
}

// load reads all records in one consistent snapshot.
func (d *DB) load(ctx context.Context) (snap store.Snapshot, err error) {
	tx, err := d.sql.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
	if err != nil {
		return snap, err
	}
	defer func() { _ = tx.Rollback() }() // read-only transaction
	var st state
	if err := d.readMeta(ctx, tx, metaState, "", &st); err != nil {
		return snap, err
	}
	snap.Rev = st.Rev
	rows, err := tx.QueryContext(ctx, "SELECT kind, name, rev, data FROM holdfast_object")
	if err != nil {
		return snap, err
	}
	defer rows.Close()
	kinds := map[string]string{}
	for rows.Next() {
		var kind sql.RawBytes
		var r store.Record
		if err := rows.Scan(&kind, &r.Key, &r.Rev, &r.Data); err != nil {
			return snap, err
		}
		// Intern the kind, because there are few kinds and many records.
		name, known := kinds[string(kind)]
		if !known {
			name = string(kind)
			kinds[name] = name
		}
		r.Kind = name
		if !json.Valid(r.Data) {
			snap.Bad = append(snap.Bad, store.BadRecord{
				Kind:     r.Kind,
				Key:      r.Key,
				Reason:   "the data of the row is not valid JSON",
				DataLost: true,
			})
			continue
		}
		snap.Records = append(snap.Records, r)
	}
	return snap, rows.Err()
}
