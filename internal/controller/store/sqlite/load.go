package sqlite

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	json "github.com/go-json-experiment/json/v1" // validates faster than encoding/json

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Load implements store.Store.
func (d *DB) Load(ctx context.Context) (store.Snapshot, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.ensureReady(ctx); err != nil {
		return store.Snapshot{}, err
	}
	if snap := d.cachedSnapshot; snap != nil {
		d.cachedSnapshot = nil
		return *snap, nil
	}
	c, err := d.conn.read(ctx)
	if err != nil {
		return store.Snapshot{}, fmt.Errorf("cannot load the database: %w", err)
	}
	// Problems found now are quarantined the next time the database is opened.
	for _, reason := range c.losses(watermark{}) {
		c.bad = append(c.bad, quarantineEntry{Reason: reason, Data: []byte(lostMarker)})
	}
	return c.snapshot(), nil
}

// read reads the entire database in one read transaction.
func (c *conn) read(ctx context.Context) (content, error) {
	if _, err := c.c.ExecContext(ctx, "BEGIN"); err != nil {
		return content{}, err
	}
	out, err := c.readAll(ctx)
	_, rollbackErr := c.c.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
	return out, errors.Join(err, rollbackErr)
}

func (c *conn) readAll(ctx context.Context) (content, error) {
	var out content
	if err := readMeta(ctx, c, metaSchema, &out.schema); err != nil && !errors.Is(err, errBadMeta) {
		return out, err
	}
	var err error
	if out.state, err = readState(ctx, c); err != nil && !errors.Is(err, errBadMeta) {
		return out, err
	}
	out.stateOK = err == nil
	if out.lease, err = readLease(ctx, c); err != nil && !errors.Is(err, errBadMeta) {
		return out, err
	}
	out.leaseOK = err == nil
	if out.quarantine, err = c.readQuarantine(ctx); err != nil {
		return out, err
	}
	out.records = make([]store.Record, 0, min(out.state.Rows, 1<<20))
	err = c.c.Raw(func(dc any) error { return out.scan(ctx, dc) })
	return out, err
}

// scan reads the rows directly through the driver, because the conversions in database/sql would double the
// time.
func (c *content) scan(ctx context.Context, dc any) error {
	q, ok := dc.(driver.QueryerContext)
	if !ok {
		return errors.New("the SQLite driver does not support direct queries")
	}
	rows, err := q.QueryContext(context.WithoutCancel(ctx), "SELECT kind, key, rev, data, sum FROM object", nil)
	if err != nil {
		return err
	}
	// Verifying rows takes as long as reading them, so it runs in a separate goroutine.
	batches := make(chan []row, 4)
	checked := make(chan struct{})
	go func() {
		defer close(checked)
		var s checksummer
		for batch := range batches {
			for i := range batch {
				c.add(&s, batch[i][:])
			}
		}
	}()
	for err == nil {
		batch := make([]row, 0, scanBatchSize)
		for err == nil && len(batch) < scanBatchSize {
			batch = batch[:len(batch)+1]
			if err = rows.Next(batch[len(batch)-1][:]); err != nil {
				batch = batch[:len(batch)-1]
			}
		}
		batches <- batch
		if err == nil {
			err = ctx.Err()
		}
	}
	close(batches)
	<-checked
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return errors.Join(err, rows.Close())
}

// row holds the columns of the object table.
type row [5]driver.Value

// scanBatchSize is the number of rows that are read before they are verified.
const scanBatchSize = 1024

// add verifies a row and appends it to c.records or c.bad.
func (c *content) add(s *checksummer, row []driver.Value) {
	r, sum, reason := decodeRow(s, row)
	if reason == "" {
		c.records = append(c.records, r)
		c.digest += uint64(sum)
		return
	}
	data, ok := row[3].([]byte)
	if !ok {
		data = fmt.Append(nil, row[3])
	}
	c.bad = append(c.bad, quarantineEntry{Kind: columnText(row[0]), Key: columnText(row[1]), Data: data, Reason: reason,
		rawKey: [2]any{row[0], row[1]}})
}

// decodeRow returns the record and checksum of a row, and a description of its defect, which is "" if the row
// is valid.
func decodeRow(s *checksummer, row []driver.Value) (store.Record, int64, string) {
	kind, ok1 := row[0].(string)
	key, ok2 := row[1].(string)
	rev, ok3 := row[2].(int64)
	data, ok4 := row[3].([]byte)
	sum, ok5 := row[4].(int64)
	r := store.Record{Kind: kind, Key: key, Rev: uint64(rev), Data: data}
	switch {
	case slices.Contains([]bool{ok1, ok2, ok3, ok4, ok5}, false):
		return r, sum, "a column of the row has the wrong type"
	case s.object(kind, key, r.Rev, data) != sum:
		return r, sum, "the checksum of the row does not match its content"
	case !json.Valid(data):
		return r, sum, "the data of the row is not valid JSON"
	}
	return r, sum, ""
}

// columnText formats a column value for reports.
func columnText(v driver.Value) string {
	switch v := v.(type) {
	case string:
		if utf8.ValidString(v) {
			return v
		}
		return fmt.Sprintf("%q", v)
	case []byte:
		return columnText(string(v))
	}
	return fmt.Sprint(v)
}
