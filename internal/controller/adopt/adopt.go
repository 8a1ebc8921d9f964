// Package adopt converts the database of a LINSTOR cluster into a Holdfast database, and back.
//
// LINSTOR's linstor-database tool writes the same JSON document, a list of tables with their rows, for every
// database backend. Each name appears twice: in upper case, which is the key, and as the user spelled it. The
// conversion preserves UUIDs, DRBD numbers and secrets, so that the volumes in use on the nodes match the new
// database.
//
// Invariant: nothing is dropped silently. Everything that is not converted is reported as a Finding, with the
// reason and the remedy.
package adopt

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Finding describes something that cannot be converted, or cannot be converted exactly.
type Finding struct {
	// Object names the affected object, such as "resource 'db' on node 'n1'".
	Object string
	Reason string
	// Remedy says what an administrator can do. It is empty if no action is needed.
	Remedy string
	// Blocking means that data would become inaccessible, so the cluster must not be migrated.
	Blocking bool
	// Topic, if not empty, is shared by findings that an administrator accepts together.
	Topic string
}

// CheckBlocking returns an error for the first blocking finding, or nil if there is none.
func CheckBlocking(findings []Finding) error {
	i := slices.IndexFunc(findings, func(f Finding) bool { return f.Blocking })
	if i < 0 {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "The cluster cannot be migrated.").
		Because("%s: %s", findings[i].Object, findings[i].Reason).Fix("%s", findings[i].Remedy)
}

// String formats the finding as a single line.
func (f Finding) String() string {
	text := f.Object + ": " + f.Reason + "."
	if f.Remedy != "" {
		text += " " + f.Remedy
	}
	return stripControlChars(text)
}

// stripControlChars strips control characters, so that text from a database is safe to print on a terminal.
func stripControlChars(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}

// Dump is an exported LINSTOR database.
type Dump struct {
	Version  string      `json:"linstor_version"`
	Exported int64       `json:"export_timestamp_ms"`
	Tables   []DumpTable `json:"tables"`
}

// DumpTable is a LINSTOR table. Each row is a JSON object keyed by lower-case column names.
type DumpTable struct {
	Name string            `json:"name"`
	Data []json.RawMessage `json:"data"`
}

// Read parses a database that was exported by linstor-database.
func Read(r io.Reader) (*Dump, error) {
	d := &Dump{}
	dec := json.NewDecoder(r)
	if err := dec.Decode(d); err != nil {
		return nil, invalidDumpError("it is not a complete JSON document: %v", err)
	}
	if dec.More() {
		return nil, invalidDumpError("unexpected data follows the document")
	}
	d.Version = stripControlChars(d.Version)
	if d.Version == "" {
		return nil, invalidDumpError("field 'linstor_version' is missing")
	}
	return d, nil
}

func invalidDumpError(reason string, args ...any) error {
	return apierror.New(v1.FailInvalidDbExportFile, "The file cannot be imported; nothing was changed.").
		Because("%s", stripControlChars(fmt.Sprintf(reason, args...))).
		Fix("Use a complete, unmodified file written by LINSTOR's 'linstor-database export-db FILE'.")
}

// isTestedVersion reports whether the conversion was verified against the API responses of a LINSTOR version.
func isTestedVersion(version string) bool { return hasAnyPrefix(version, "1.33.", "1.34.") }

// Convert writes the contents of a dump into an empty cluster. The findings are sorted by object. An error
// means that the dump is inconsistent.
func Convert(d *Dump, tx *model.Tx) ([]Finding, error) {
	t, err := parseTables(d)
	if err != nil {
		return nil, err
	}
	if err := t.check(); err != nil {
		return nil, err
	}
	c := &conversion{tables: t, tx: tx, names: displayNamesOf(t), props: propsOf(t)}
	if !isTestedVersion(d.Version) {
		c.addFinding("LINSTOR "+d.Version, "the conversion has been verified only for versions 1.33 and 1.34",
			"Rehearse the migration on a test cluster, or upgrade an older LINSTOR first.")
	}
	c.findings = append(c.findings, schemaFindings(d)...)
	c.keepCacheDefaults()
	for _, step := range []func() error{c.convertController, c.convertNodes, c.convertPools, c.convertGroups,
		c.convertDefinitions, c.convertResources, c.convertLayers, c.convertBitmapBlocks,
		c.convertConnections, c.convertMiscObjects} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(c.findings, func(a, b Finding) int { return strings.Compare(a.Object, b.Object) })
	return c.findings, nil
}

// conversion holds the state of a call to Convert.
type conversion struct {
	*tables
	tx    *model.Tx
	names displayNames
	// props holds the properties by the path of their object, such as /NODES/N1.
	props    map[string]map[string]string
	findings []Finding
}

func (c *conversion) addFinding(object, reason, remedy string) {
	c.findings = append(c.findings, Finding{Object: object, Reason: reason, Remedy: remedy})
}

// danglingReferenceError returns the error for a row that refers to a missing row.
func danglingReferenceError(kind, name string) error {
	return invalidDumpError("it refers to %s '%s', which does not exist", kind, name)
}

// displayNames maps LINSTOR's upper-case keys to the names as users spelled them.
type displayNames struct{ nodes, pools, groups, definitions map[string]string }

func displayNamesOf(t *tables) displayNames {
	n := displayNames{
		nodes:       map[string]string{},
		pools:       map[string]string{},
		groups:      map[string]string{},
		definitions: map[string]string{},
	}
	for _, r := range t.Nodes {
		n.nodes[r.Key] = r.Name
	}
	for _, r := range t.PoolDefinitions {
		n.pools[r.Key] = r.Name
	}
	for _, r := range t.Groups {
		n.groups[r.Key] = r.Name
	}
	for _, r := range t.Definitions {
		if r.Snapshot == "" {
			n.definitions[r.Key] = r.Name
		}
	}
	return n
}

func propsOf(t *tables) map[string]map[string]string {
	out := map[string]map[string]string{}
	for _, r := range t.Props {
		if out[r.Instance] == nil {
			out[r.Instance] = map[string]string{}
		}
		out[r.Instance][r.Key] = r.Value
	}
	return out
}

// sortedKeys returns the keys of m in sorted order.
func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func describe(kind, name string) string { return fmt.Sprintf("%s '%s'", kind, name) }
