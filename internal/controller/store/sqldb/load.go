package sqldb

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// loadTimeout limits how long loading all records may take.
const loadTimeout = time.Minute

// Load implements store.Store.
func (d *DB) Load(ctx context.Context) (store.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	var snap store.Snapshot
	err := d.inSnapshot(ctx, func(tx *sql.Tx, rev uint64) (err error) {
		snap, err = query(ctx, tx, "")
		snap.Rev = rev
		return err
	})
	if err != nil {
		return store.Snapshot{}, d.translateError(err)
	}
	slices.SortFunc(snap.Records, func(a, b store.Record) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
	})
	return snap, nil
}

// View implements store.Viewer.
func (d *DB) View(ctx context.Context, fn func(rev uint64, read store.ReadFunc) error) error {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	return d.translateError(d.inSnapshot(ctx, func(tx *sql.Tx, rev uint64) error {
		return fn(rev, func(ids []store.RecordID) ([]store.Record, error) { return d.read(ctx, tx, ids) })
	}))
}

// maxReadRows limits how many records one statement selects by ID.
const maxReadRows = 1000

// read implements store.ReadFunc.
func (d *DB) read(ctx context.Context, tx *sql.Tx, ids []store.RecordID) ([]store.Record, error) {
	found := make(map[store.RecordID]store.Record, len(ids))
	for chunk := range slices.Chunk(ids, maxReadRows) {
		args := make([]any, len(chunk))
		for i, id := range chunk {
			args[i] = rowID(store.Change{Kind: id.Kind, Key: id.Key})
		}
		snap, err := query(ctx, tx, d.bind(" WHERE id IN (?"+strings.Repeat(",?", len(chunk)-1)+")"), args...)
		if err != nil {
			return nil, err
		}
		if len(snap.Bad) > 0 {
			return nil, fmt.Errorf("%w: %s %s", store.ErrBadRecord, snap.Bad[0].Kind, snap.Bad[0].Key)
		}
		for _, r := range snap.Records {
			found[store.RecordID{Kind: r.Kind, Key: r.Key}] = r
		}
	}
	out := make([]store.Record, len(ids))
	for i, id := range ids {
		out[i] = store.Record{Kind: id.Kind, Key: id.Key, Rev: found[id].Rev, Data: found[id].Data}
	}
	return out, nil
}

// inSnapshot calls fn with a read-only transaction in which the database stays at the revision rev.
func (d *DB) inSnapshot(ctx context.Context, fn func(tx *sql.Tx, rev uint64) error) error {
	tx, err := d.sql.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // read-only transaction
	var st state
	if err := d.readMeta(ctx, tx, metaState, "", &st); err != nil {
		return err
	}
	return fn(tx, st.Rev)
}

// query reads the records that match a WHERE clause, which may be empty. It does not set the revision.
func query(ctx context.Context, tx *sql.Tx, where string, args ...any) (snap store.Snapshot, err error) {
	rows, err := tx.QueryContext(ctx, "SELECT kind, name, rev, data FROM holdfast_object"+where, args...)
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
