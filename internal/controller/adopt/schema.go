package adopt

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// knownColumns has a line for each table of LINSTOR 1.34: its name, followed by its columns.
//
//go:embed columns.txt
var knownColumns string

// flagColumn describes the bits of a flag column: all that LINSTOR 1.34 defines, and those that mean that the data
// of a replica is not valid yet.
type flagColumn struct{ known, unfinished int64 }

func flagColumns() map[string]flagColumn {
	const cloning, newMetadata, invalidate = 1<<4 | 1<<5, 1 << 9, 1 << 10
	return map[string]flagColumn{
		"NODES.node_flags":                    {known: 1<<3 - 1 | 1<<16},
		"RESOURCES.resource_flags":            {known: 1<<22 - 1},
		"RESOURCE_DEFINITIONS.resource_flags": {known: 1<<14 - 1},
		"RESOURCE_CONNECTIONS.flags":          {known: 1<<2 - 1},
		"VOLUMES.vlm_flags":                   {known: 1<<8 - 1, unfinished: cloning},
		"VOLUME_DEFINITIONS.vlm_flags":        {known: 1<<6 - 1},
		"VOLUME_GROUPS.flags":                 {known: groupGross},
		"LAYER_DRBD_RESOURCES.flags":          {known: 1<<12 - 1, unfinished: newMetadata | invalidate},
	}
}

// schemaFindings reports the values in a dump that the conversion does not understand. In a table that describes
// volumes, such a value may determine where the data is, so it blocks the migration.
func schemaFindings(d *Dump) (out []Finding) {
	known, flags := map[string][]string{}, flagColumns()
	for line := range strings.Lines(knownColumns) {
		fields := strings.Fields(line)
		known[fields[0]] = fields[1:]
	}
	for _, t := range d.Tables {
		name := strings.ToUpper(t.Name)
		if hasAnyPrefix(name, "SEC_", "FLYWAY_", "SPACE_HISTORY", "SATELLITES_CAPACITY", "TRACKING_DATE") {
			continue // LINSTOR's access control lists and bookkeeping
		}
		remedies := map[string]string{} // by reason
		for _, raw := range t.Data {
			for column, value := range decodeRow(raw) {
				reason, remedy := checkValue(column, value, known[name], flags[name+"."+column])
				remedies[reason] = remedy
			}
		}
		delete(remedies, "")
		for _, reason := range sortedKeys(remedies) {
			out = append(out, Finding{Object: "table " + name, Reason: reason, Remedy: remedies[reason],
				Blocking: hasAnyPrefix(name, "LAYER_", "VOLUME", "RESOURCE", "NODE_STOR_POOL")})
		}
	}
	return out
}

func decodeRow(raw json.RawMessage) (r row) {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	if dec.Decode(&r) != nil {
		return row{"?": string(raw)}
	}
	return r
}

// checkValue returns why a value cannot be converted, or "".
func checkValue(column string, value any, known []string, flags flagColumn) (reason, remedy string) {
	const upgrade = "Use a version of Holdfast that supports this version of LINSTOR."
	number, _ := value.(json.Number)
	n, _ := number.Int64()
	switch {
	case slices.Contains([]string{"<nil>", "", "0", "false", "[]", "{}"}, fmt.Sprint(value)):
		// An unused column loses nothing.
	case !slices.Contains(known, column):
		return "the unknown column '" + column + "' is in use", upgrade
	case flags.known != 0 && n&^flags.known != 0:
		return fmt.Sprintf("column '%s' has the unknown flags %#x", column, n&^flags.known), upgrade
	case n&flags.unfinished != 0:
		return "LINSTOR has not finished cloning or initializing a replica",
			"Wait for LINSTOR to finish, or delete the replica; see 'linstor volume list'."
	case column == "al_stripes" && n != alStripes, column == "al_stripe_size" && n != alStripeSize:
		return fmt.Sprintf("a DRBD activity log has the unsupported geometry %s=%d", column, n),
			"Copy the data to a resource with the default geometry first."
	}
	return "", ""
}

// column is the description of a column in an export.
type column struct {
	Name     string `json:"name"`
	Nullable bool   `json:"is_nullable"`
}

// columns returns the description of a table's columns, or nil if the export has none.
func (t table) columns() (out []column) {
	_ = json.Unmarshal(t.Columns, &out) // the trial import rejects an invalid description
	return out
}

func (d *document) hasColumn(tableName, name string) bool {
	return slices.ContainsFunc(d.tables, func(t table) bool {
		return t.Name == tableName && slices.ContainsFunc(t.columns(), func(c column) bool {
			return strings.EqualFold(c.Name, name)
		})
	})
}

// checkRequiredColumns reports the exported rows that LINSTOR's database would reject.
func (e *exporter) checkRequiredColumns() {
	for _, t := range e.original.tables {
		for _, c := range t.columns() {
			isNull := func(r row) bool { return r[strings.ToLower(c.Name)] == nil }
			if !c.Nullable && slices.ContainsFunc(e.rows[t.Name], isNull) {
				e.findings = append(e.findings, Finding{Object: "table " + t.Name, Blocking: true,
					Reason: "Holdfast has no value for the required column " + c.Name,
					Remedy: "Use a version of Holdfast that supports this version of LINSTOR."})
			}
		}
	}
}
