// Package dbadmin implements the check, repair, export and import commands of 'holdfast-controller db', which
// maintain a database without a controller.
//
// Invariants: Check and Export change nothing and work while a controller is running. Repair and Import fail
// if a controller is running. Data is never deleted before it has been backed up. This package must not
// interpret the records.
package dbadmin

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
)

// Report is the result of Check. It is also printed as JSON.
type Report struct {
	Path string `json:"path"`
	// OK means that the database is complete and intact.
	OK         bool           `json:"ok"`
	InUseBy    string         `json:"in_use_by,omitempty"`
	Schema     int            `json:"schema"`
	Rev        uint64         `json:"rev"`
	Records    int            `json:"records"`
	Kinds      map[string]int `json:"kinds,omitempty"`
	Epoch      uint64         `json:"lease_epoch"`
	Holder     string         `json:"lease_holder,omitempty"`
	Until      *time.Time     `json:"lease_until,omitempty"`
	Damage     []string       `json:"damage,omitempty"`
	Losses     []string       `json:"losses,omitempty"`
	Unresolved []Problem      `json:"unresolved,omitempty"`
	// Quarantined counts all quarantined entries, whether acknowledged or not.
	Quarantined  int      `json:"quarantined"`
	FileBytes    int64    `json:"file_bytes"`
	LogBytes     int64    `json:"log_bytes"`
	Backups      []string `json:"backups,omitempty"`
	DamagedFiles []string `json:"damaged_files,omitempty"`
	// isServer is set for a database server, which has no file to report on.
	isServer bool
}

// Problem describes a record that cannot be served or, if Kind is empty, a problem with the database as a
// whole.
type Problem struct {
	Kind   string `json:"kind,omitempty"`
	Key    string `json:"key,omitempty"`
	Reason string `json:"reason"`
	// DataLost means that part of the desired state is missing as a result.
	DataLost bool `json:"lost,omitempty"`
}

// Check reads an entire SQLite database and reports its state.
func Check(ctx context.Context, path string) (Report, error) {
	in, err := sqlite.Inspect(ctx, path)
	if err != nil {
		return Report{}, err
	}
	r := Report{Path: path, InUseBy: in.HeldBy, Schema: in.Schema, Rev: in.Rev, Records: len(in.Records),
		Kinds: map[string]int{}, Epoch: in.Lease.Epoch, Holder: in.Lease.Holder, Damage: in.FileDamage,
		Losses: in.Losses, Quarantined: len(in.Quarantine), FileBytes: in.FileBytes, LogBytes: in.LogBytes,
		Backups: in.Backups, DamagedFiles: in.DamagedFiles, Unresolved: problems(in.Bad)}
	if in.Lease.Holder != "" {
		r.Until = &in.Lease.Until
	}
	for _, rec := range in.Records {
		r.Kinds[rec.Kind]++
	}
	r.OK = len(r.Damage) == 0 && len(r.Losses) == 0 && len(r.Unresolved) == 0
	return r, nil
}

func problems(bad []store.BadRecord) []Problem {
	var out []Problem
	for _, b := range bad {
		out = append(out, Problem(b))
	}
	return out
}

// requiresSafeMode reports whether the problem affects the whole database and keeps the controller in safe
// mode until an operator has reviewed the pending changes.
func (p Problem) requiresSafeMode() bool { return p.DataLost && p.Kind == "" }

// RepairResult is the result of Repair.
type RepairResult struct {
	Path string `json:"path"`
	// Done lists the repairs in order. It is empty if none was needed.
	Done []string `json:"done"`
	// Acknowledged lists the problems that the controller will no longer report.
	Acknowledged []Problem `json:"acknowledged,omitempty"`
	// SafeMode lists the problems that keep the controller in safe mode. Only an operator who has reviewed
	// the pending changes on the nodes can clear them.
	SafeMode []Problem `json:"safe_mode,omitempty"`
}

// classify splits problems into those that Repair acknowledges and those that require safe mode.
func (r *RepairResult) classify(all []Problem) {
	for _, p := range all {
		if p.requiresSafeMode() {
			r.SafeMode = append(r.SafeMode, p)
		} else {
			r.Acknowledged = append(r.Acknowledged, p)
		}
	}
}

// Repair quarantines damaged records, rebuilds the file if necessary, and acknowledges the quarantined
// records. It deletes nothing and does not end safe mode.
func Repair(ctx context.Context, path string) (RepairResult, error) {
	if err := sqlite.CheckExists(path); err != nil {
		return RepairResult{}, err
	}
	d, err := OpenFile(ctx, path, slog.New(slog.DiscardHandler))
	if err != nil {
		return RepairResult{}, err
	}
	out := RepairResult{Path: path, Done: slices.Concat([]string{}, d.Repairs())}
	snap, err := d.Load(ctx)
	if err == nil {
		out.classify(problems(snap.Bad))
	}
	if len(out.Acknowledged) > 0 {
		err = d.AcknowledgeDamage(ctx)
	}
	return out, closeAfter(d, err)
}

// closeAfter closes a database and returns err or, if that is nil, the error from closing.
func closeAfter(d io.Closer, err error) error {
	if cerr := d.Close(); err == nil && cerr != nil {
		return fmt.Errorf("cannot close the database: %w", cerr)
	}
	return err
}
