package dbadmin

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"
)

// WriteText writes the report in human-readable form.
func (r Report) WriteText(w io.Writer) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "Database:     %s\n", r.Path)
	fmt.Fprintf(&b, "State:        %s\n", r.summary())
	if r.InUseBy != "" {
		fmt.Fprintf(&b, "In use by:    %s\n", r.InUseBy)
	}
	if !r.isServer {
		fmt.Fprintf(&b, "Schema:       %d\n", r.Schema)
	}
	fmt.Fprintf(&b, "Revision:     %d\nRecords:      %d\n", r.Rev, r.Records)
	for _, kind := range slices.Sorted(maps.Keys(r.Kinds)) {
		fmt.Fprintf(&b, "  %-24s %d\n", kind, r.Kinds[kind])
	}
	if r.Until != nil {
		fmt.Fprintf(&b, "Lease:        %s, epoch %d, until %s\n", r.Holder, r.Epoch, r.Until.UTC().Format(time.RFC3339))
	}
	if !r.isServer {
		fmt.Fprintf(&b, "Size:         %d KiB, log %d KiB\nQuarantine:   %d\n",
			r.FileBytes/1024, r.LogBytes/1024, r.Quarantined)
	}
	writeList(&b, "Damage", r.Damage)
	writeList(&b, "Missing", r.Losses)
	writeList(&b, "Unresolved", lines(r.Unresolved))
	writeList(&b, "Backups", r.Backups)
	writeList(&b, "Damaged files", r.DamagedFiles)
	_, err := b.WriteTo(w)
	return err
}

func (r Report) summary() string {
	switch {
	case r.OK:
		return "intact and complete"
	case len(r.Damage) > 0:
		return "damaged; 'db repair' or the next start of the controller rebuilds it"
	case len(r.Losses) > 0:
		return "data is missing"
	}
	if slices.ContainsFunc(r.Unresolved, Problem.requiresSafeMode) {
		return "readable; the controller stays in safe mode until you review 'holdfast controller compare' and confirm"
	}
	return "some records are damaged and are not used; 'db repair' acknowledges them"
}

// String returns the problem's reason, preceded by the affected record if there is one.
func (p Problem) String() string {
	if p.Kind == "" {
		return p.Reason
	}
	return fmt.Sprintf("%s %q: %s", p.Kind, p.Key, p.Reason)
}

// WriteText writes the result in human-readable form.
func (r RepairResult) WriteText(w io.Writer) error {
	var b bytes.Buffer
	if len(r.Done) == 0 && len(r.Acknowledged) == 0 {
		fmt.Fprintf(&b, "%s is fully readable; nothing was changed.\n", r.Path)
	}
	writeList(&b, "Done", r.Done)
	writeList(&b, "Acknowledged (kept in quarantine)", lines(r.Acknowledged))
	writeList(&b, "Safe mode remains active until 'holdfast controller compare --confirm'", lines(r.SafeMode))
	_, err := b.WriteTo(w)
	return err
}

func lines(problems []Problem) []string {
	var out []string
	for _, p := range problems {
		out = append(out, p.String())
	}
	return out
}

func writeList(b *bytes.Buffer, title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(b, "%s:\n", title)
	for _, l := range lines {
		fmt.Fprintf(b, "  - %s\n", l)
	}
}
