// Package adopt turns the database of a LINSTOR cluster into one of Holdfast.
//
// LINSTOR's program linstor-database writes the same JSON document whatever database it uses:
// tables with rows. Names are there in capitals, which are the keys, and as users wrote them.
// Identities, DRBD's numbers and secrets stay what they are, so that the volumes that are in
// use on the nodes fit what the new database says.
//
// Invariant: nothing is left out silently. What is not taken over is among the findings, with the
// reason and what to do about it.
package adopt

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Finding is something that is not, or not exactly, taken over.
type Finding struct {
	// Object names what it is about, such as "resource 'db' on node 'n1'".
	Object string
	Why    string
	// Do says what an administrator can do about it; empty where nothing is needed.
	Do string
	// Blocks tells that data would be out of reach afterwards, so that the cluster must not change hands.
	Blocks bool
}

// Blocked is an error for the first finding that blocks; nil if there is none.
func Blocked(findings []Finding) error {
	i := slices.IndexFunc(findings, func(f Finding) bool { return f.Blocks })
	if i < 0 {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "The cluster cannot change hands.").Because("%s: %s", findings[i].Object, findings[i].Why).Fix("%s", findings[i].Do)
}

// layerFindings tells of layers whose devices one product cannot take from the other.
func layerFindings(object string, stack []v1.LayerType) (out []Finding) {
	for _, l := range stack {
		if l != v1.LayerTypeDrbd && l != v1.LayerTypeLuks && l != v1.LayerTypeStorage {
			out = append(out, Finding{Object: object, Why: "its layer " + string(l) + " cannot be handed over",
				Do: "Move its data to a replica without that layer first.", Blocks: true})
		}
	}
	return out
}

// String puts a finding into one sentence.
func (f Finding) String() string {
	text := f.Object + ": " + f.Why + "."
	if f.Do != "" {
		text += " " + f.Do
	}
	return printable(text)
}

// printable keeps the control characters of a database from a terminal.
func printable(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}

// Dump is a database of LINSTOR.
type Dump struct {
	Version  string      `json:"linstor_version"`
	Exported int64       `json:"export_timestamp_ms"`
	Tables   []DumpTable `json:"tables"`
}

// DumpTable is a table of LINSTOR; each row is a JSON object by the lower-case names of its columns.
type DumpTable struct {
	Name string            `json:"name"`
	Data []json.RawMessage `json:"data"`
}

// Read reads a database that linstor-database has exported.
func Read(r io.Reader) (*Dump, error) {
	d := &Dump{}
	dec := json.NewDecoder(r)
	if err := dec.Decode(d); err != nil {
		return nil, refuse("it is not a complete JSON document: %v", err)
	}
	if dec.More() {
		return nil, refuse("something follows after the document")
	}
	if d.Version = printable(d.Version); d.Version == "" {
		return nil, refuse("field 'linstor_version' is missing")
	}
	return d, nil
}

func refuse(why string, args ...any) error {
	return apierror.New(v1.FailInvalidDbExportFile, "The file cannot be taken over; nothing was changed.").Because("%s", printable(fmt.Sprintf(why, args...))).
		Fix("Use a file that 'linstor-database export-db FILE' of LINSTOR has written, unchanged and complete.")
}

// known is the version of LINSTOR whose databases were compared with its answers.
const known = "1.33"

// Convert writes all that a dump says into an empty cluster. Findings are sorted by their
// objects. An error means that the dump contradicts itself.
func Convert(d *Dump, tx *model.Tx) ([]Finding, error) {
	t, err := tablesOf(d)
	if err != nil {
		return nil, err
	}
	if err := t.check(); err != nil {
		return nil, err
	}
	c := &conversion{tables: t, tx: tx, names: namesOf(t), props: propsOf(t)}
	if !strings.HasPrefix(d.Version, known+".") {
		c.find("LINSTOR "+d.Version, "what it keeps was compared with what Holdfast reads for version "+known+" only",
			"Look well at what 'linstor controller compare' says before you agree; updating LINSTOR to "+known+" first is safer.")
	}
	for _, step := range []func() error{c.controller, c.nodes, c.pools, c.groups, c.definitions, c.resources, c.connections, c.others} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(c.findings, func(a, b Finding) int { return strings.Compare(a.Object, b.Object) })
	return c.findings, nil
}

// conversion is the state of one Convert.
type conversion struct {
	*tables
	tx    *model.Tx
	names names
	// props has the properties by the path of their object, such as /NODES/N1.
	props    map[string]map[string]string
	findings []Finding
}

func (c *conversion) find(object, why, do string) {
	c.findings = append(c.findings, Finding{Object: object, Why: why, Do: do})
}

// contradiction is a row that refers to one that is not there.
func contradiction(what, name string) error {
	return refuse("it names %s '%s', which it does not have", what, name)
}

// names gives the spelling of users for each key.
type names struct{ nodes, pools, groups, definitions map[string]string }

func namesOf(t *tables) names {
	n := names{nodes: map[string]string{}, pools: map[string]string{}, groups: map[string]string{}, definitions: map[string]string{}}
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

// sortedKeys gives the same order every time.
func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func quoted(kind, name string) string { return fmt.Sprintf("%s '%s'", kind, name) }
