package sqlite

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// quarantineEntry is a quarantined row or, if Kind is empty, a report about the file as a whole.
type quarantineEntry struct {
	Kind, Key string
	Data      []byte
	Reason    string
	// At is the time of quarantining, in nanoseconds since the Unix epoch.
	At    int64
	Acked bool

	// rawKey holds the key columns exactly as stored, for locating the row.
	rawKey [2]any
}

// content is everything that was read from a database file.
type content struct {
	records []store.Record
	// digest is the sum of the records' checksums.
	digest     uint64
	bad        []quarantineEntry
	quarantine []quarantineEntry

	schema  int
	state   state
	stateOK bool
	lease   store.Lease
	leaseOK bool
}

// counterJump is how far the revision and epoch jump when their last values are uncertain. It must exceed any
// possible loss, because a satellite that has seen a higher value would reject the controller or consider
// itself up to date.
const counterJump = 1 << 32

// lostMarker is stored as the data of a file-level report to indicate that records are missing.
const lostMarker = "lost"

// missingRecords describes any difference between the records that were read and the records that should
// exist.
func (c *content) missingRecords(mark watermark) []string {
	if !c.stateOK {
		return []string{"the stored revision and record count are damaged, so records may be missing"}
	}
	out := c.rowLosses()
	if mark.rev > c.state.Rev {
		out = append(out, fmt.Sprintf("revisions %d to %d were committed but are missing", c.state.Rev+1, mark.rev))
	}
	return out
}

// losses describes all differences between the content that was read and the content that should exist. The
// results of missingRecords come first.
func (c *content) losses(mark watermark) []string {
	out := c.missingRecords(mark)
	if !c.leaseOK {
		out = append(out, "the stored lease is damaged and has been reset")
	}
	if c.leaseOK && mark.epoch > c.lease.Epoch {
		out = append(out, fmt.Sprintf("the stored lease has epoch %d, but epoch %d was already issued",
			c.lease.Epoch, mark.epoch))
	}
	return out
}

func (c *content) rowLosses() []string {
	count := uint64(len(c.records) + len(c.bad))
	switch {
	case count < c.state.Rows:
		return []string{fmt.Sprintf("%d of %d records are missing", c.state.Rows-count, c.state.Rows)}
	case count > c.state.Rows:
		return []string{fmt.Sprintf("there are %d more records than expected; deleted records may have reappeared",
			count-c.state.Rows)}
	case len(c.bad) == 0 && c.digest != c.state.Digest:
		return []string{"some records are not at their latest version"}
	}
	return nil
}

// resetMeta makes the state and lease consistent with the records, so that writing can continue. If lossy is
// set, the revision and epoch jump past every value that may have been issued.
func (c *content) resetMeta(mark watermark, lossy bool) {
	rev, epoch := max(c.state.Rev, mark.rev), max(c.lease.Epoch, mark.epoch)
	for _, r := range c.records {
		rev = max(rev, r.Rev)
	}
	if lossy {
		rev, epoch = rev+counterJump, epoch+counterJump
		c.lease = store.Lease{Epoch: epoch}
	}
	c.state = state{Rev: rev, Rows: uint64(len(c.records)), Digest: c.digest}
	c.stateOK, c.leaseOK = true, true
}

// snapshot converts the content to a store.Snapshot. A quarantined row is reported until it is acknowledged
// or written again.
func (c *content) snapshot() store.Snapshot {
	snap := store.Snapshot{Rev: c.state.Rev, Records: c.records}
	badIndex := map[[2]string]int{}
	for _, q := range append(slices.Clip(c.quarantine), c.bad...) {
		if q.Acked {
			continue
		}
		recKey := [2]string{q.Kind, q.Key}
		if i, ok := badIndex[recKey]; ok && q.Kind != "" {
			snap.Bad[i].Reason = q.Reason
			continue
		}
		badIndex[recKey] = len(snap.Bad)
		snap.Bad = append(snap.Bad, store.BadRecord{
			Kind:     q.Kind,
			Key:      q.Key,
			Reason:   q.Reason,
			DataLost: q.Kind != "" || string(q.Data) == lostMarker,
		})
	}
	if len(snap.Bad) == 0 {
		return snap
	}
	// A record that has been written again is no longer bad. Clear its reason, so that the next loop drops it.
	for _, r := range c.records {
		if i, ok := badIndex[[2]string{r.Kind, r.Key}]; ok {
			snap.Bad[i].Kind, snap.Bad[i].Reason = "", ""
		}
	}
	kept := snap.Bad[:0]
	for _, b := range snap.Bad {
		if b.Reason != "" {
			kept = append(kept, b)
		}
	}
	snap.Bad = kept
	return snap
}
