package sqlite

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

func (c *conn) readQuarantine(ctx context.Context) ([]quarantineEntry, error) {
	rows, err := c.c.QueryContext(ctx, "SELECT kind, key, data, why, at, acked, sum FROM quarantine ORDER BY id")
	if err != nil {
		return nil, fmt.Errorf("cannot read the quarantine table: %w", err)
	}
	defer rows.Close()
	var out []quarantineEntry
	for rows.Next() {
		var q quarantineEntry
		var sum int64
		if err := rows.Scan(&q.Kind, &q.Key, &q.Data, &q.Reason, &q.At, &q.Acked, &sum); err != nil {
			// The row cannot be decoded. Its bytes remain in the table.
			out = append(out, quarantineEntry{Reason: "a row in quarantine is damaged"})
			continue
		}
		if c.sum.quarantined(q) != sum {
			q.Reason += " (this report itself is damaged)"
		}
		out = append(out, q)
	}
	return out, rows.Err()
}

func (c *conn) addQuarantine(ctx context.Context, qs []quarantineEntry) error {
	for _, q := range qs {
		if q.Data == nil {
			q.Data = []byte{}
		}
		_, err := c.c.ExecContext(ctx, `INSERT INTO quarantine (id, kind, key, data, why, at, acked, sum)
			VALUES ((SELECT coalesce(max(id), 0) + 1 FROM quarantine), ?, ?, ?, ?, ?, ?, ?)`,
			q.Kind, q.Key, q.Data, q.Reason, q.At, q.Acked, c.sum.quarantined(q))
		if err != nil {
			return fmt.Errorf("cannot write to the quarantine table: %w", err)
		}
	}
	return nil
}

// errNotFound means that a bad row cannot be found by its own key. The b-tree is out of order, and the file
// must be rebuilt.
var errNotFound = fmt.Errorf("%w: a bad row cannot be found by its key", errBadMeta)

// quarantineBadRows moves bad rows to quarantine and records losses, in one transaction. If there is no space
// for that, the database is still served.
func (d *DB) quarantineBadRows(ctx context.Context, c content) error {
	mark := watermark{d.lock.rev, d.lock.epoch}
	losses, missing := c.losses(mark), len(c.missingRecords(mark))
	if len(losses) == 0 && len(c.bad) == 0 && c.schema != 0 {
		d.cacheSnapshot(c)
		return nil
	}
	c.resetMeta(mark, len(losses) > 0)
	now := d.opt.now().UnixNano()
	for i, reason := range losses {
		q := quarantineEntry{Reason: reason}
		if i < missing {
			q.Data = []byte(lostMarker)
		}
		c.bad = append(c.bad, q)
	}
	for i := range c.bad {
		c.bad[i].At = now
	}
	err := d.conn.write(ctx, func(ctx context.Context) error {
		return d.conn.moveToQuarantine(ctx, &c, latestVersion(d.opt.migrations))
	})
	if err = classify(err); err != nil && !errors.Is(err, store.ErrFull) {
		return err
	}
	for _, q := range c.bad {
		d.noteRepair(ctx, "%s", describe(q))
	}
	d.cacheSnapshot(c)
	return nil
}

func (c *conn) moveToQuarantine(ctx context.Context, src *content, schema int) error {
	for _, q := range src.bad {
		if q.rawKey[0] == nil && q.rawKey[1] == nil {
			continue
		}
		res, err := c.c.ExecContext(ctx, "DELETE FROM object WHERE kind = ? AND key = ?", q.rawKey[0], q.rawKey[1])
		if err != nil {
			return fmt.Errorf("cannot quarantine a bad row: %w", err)
		}
		if n, err := res.RowsAffected(); err != nil || n != 1 {
			return errNotFound
		}
	}
	if err := c.addQuarantine(ctx, src.bad); err != nil {
		return err
	}
	return c.writeAllMeta(ctx, src, schema)
}

func (c *conn) writeAllMeta(ctx context.Context, src *content, schema int) error {
	return errors.Join(c.writeMeta(ctx, metaSchema, schema), c.writeMeta(ctx, metaState, src.state),
		c.writeLease(ctx, src.lease))
}

// cacheSnapshot saves the content that was read for the first call to Load.
func (d *DB) cacheSnapshot(c content) {
	snap := c.snapshot()
	d.cachedSnapshot = &snap
	d.lock.raiseWatermark(c.state.Rev, c.lease.Epoch)
}

func describe(q quarantineEntry) string {
	if q.Kind == "" {
		return q.Reason
	}
	return fmt.Sprintf("%s record %q is in quarantine: %s", q.Kind, q.Key, q.Reason)
}

// RequireConfirmation stores a report that part of the desired state may be missing. Load returns the report
// until it is acknowledged.
func (d *DB) RequireConfirmation(ctx context.Context, reason string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.ensureReady(ctx); err != nil {
		return err
	}
	d.cachedSnapshot = nil
	err := d.conn.write(ctx, func(ctx context.Context) error {
		return d.conn.addQuarantine(ctx, []quarantineEntry{{
			Reason: reason,
			Data:   []byte(lostMarker),
			At:     d.opt.now().UnixNano(),
		}})
	})
	if err != nil {
		return d.handleWriteError(fmt.Errorf("cannot store the report: %w", err))
	}
	return nil
}

// Acknowledge stops reporting the quarantined entries. They remain in quarantine.
func (d *DB) Acknowledge(ctx context.Context) error {
	return d.acknowledge(ctx, "UPDATE quarantine SET acked = 1 WHERE acked = 0")
}

// AcknowledgeDamage is like Acknowledge, but keeps reporting that part of the desired state may be missing.
func (d *DB) AcknowledgeDamage(ctx context.Context) error {
	return d.acknowledge(ctx, "UPDATE quarantine SET acked = 1 WHERE acked = 0 AND NOT (kind = '' AND data = CAST('"+
		lostMarker+"' AS BLOB))")
}

func (d *DB) acknowledge(ctx context.Context, update string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.ensureReady(ctx); err != nil {
		return err
	}
	d.cachedSnapshot = nil
	err := d.conn.write(ctx, func(ctx context.Context) error {
		_, err := d.conn.c.ExecContext(ctx, update)
		return err
	})
	if err != nil {
		return d.handleWriteError(fmt.Errorf("cannot acknowledge quarantined records: %w", err))
	}
	return nil
}
