package adopt

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// row is one row of a table, by the names of its columns; those that are missing are null.
type row map[string]any

// document is a whole export of LINSTOR: what this package does not know stays as it is.
type document struct {
	fields map[string]json.RawMessage
	tables []table
}

type table struct {
	Name    string          `json:"name"`
	Columns json.RawMessage `json:"column_description,omitempty"`
	Data    []row           `json:"data"`
}

// Env is what GiveBack takes from outside.
type Env struct {
	Now     time.Time
	NewUUID func() string
	// Crypt is the master key as LINSTOR wraps it; nil where there is none.
	Crypt *masterkey.Record
}

// GiveBack writes the state as a database that linstor-database imports. was is the export from
// which the cluster was taken over: it has the form that this very LINSTOR reads, its users and
// rights, and details of objects that are still there. Findings are what LINSTOR cannot hold.
func GiveBack(w *model.World, was io.Reader, env Env, out io.Writer) ([]Finding, error) {
	doc, err := parseDocument(was)
	if err != nil {
		return nil, err
	}
	// LINSTOR keeps targets as external files. The change is never stored.
	tx := w.Begin(model.Env{})
	for t := range w.Targets.All {
		gatewayconf.Revert(tx, t)
	}
	g := &giving{w: tx.World, env: env, was: doc, rows: map[string][]row{}, props: map[string]map[string]string{}, index: map[string]map[string]row{}}
	for _, name := range slices.Concat(ownTables(), dependentTables()) {
		g.rows[name] = []row{} // or the last object of a kind would come back after its deletion
	}
	for _, step := range []func(){g.controller, g.nodes, g.pools, g.groups, g.definitions, g.replicas, g.snapshots, g.connections, g.others, g.tokens, g.properties, g.rights} {
		step()
	}
	slices.SortStableFunc(g.findings, func(a, b Finding) int { return strings.Compare(a.Object, b.Object) })
	for i, t := range doc.tables {
		if rows, ours := g.rows[t.Name]; ours {
			doc.tables[i].Data = rows
		}
	}
	return g.findings, doc.write(out, env.Now)
}

func parseDocument(r io.Reader) (*document, error) {
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("read LINSTOR's export: %w", err)
	}
	// It is checked as one that is taken over.
	if _, err := Read(bytes.NewReader(text)); err != nil {
		return nil, err
	}
	d := &document{}
	if err := json.Unmarshal(text, &d.fields); err != nil {
		return nil, refuse("%v", err)
	}
	dec := json.NewDecoder(bytes.NewReader(d.fields["tables"]))
	dec.UseNumber()
	if err := dec.Decode(&d.tables); err != nil {
		return nil, refuse("%v", err)
	}
	for _, name := range ownTables() {
		if _, ok := d.table(name); !ok {
			return nil, refuse("it has no table %s", name)
		}
	}
	return d, nil
}

func (d *document) write(out io.Writer, now time.Time) error {
	tables, err := json.Marshal(d.tables)
	if err != nil {
		return fmt.Errorf("write LINSTOR's tables: %w", err)
	}
	fields := maps.Clone(d.fields)
	fields["tables"], fields["export_timestamp_ms"] = tables, json.RawMessage(fmt.Sprint(now.UnixMilli()))
	enc := json.NewEncoder(out)
	enc.SetIndent("", " ")
	enc.SetEscapeHTML(false)
	return enc.Encode(fields)
}

// ownTables are those that are written anew; LINSTOR's others stay.
func ownTables() []string {
	return []string{"NODES", "NODE_NET_INTERFACES", "STOR_POOL_DEFINITIONS", "NODE_STOR_POOL", "RESOURCE_GROUPS", "VOLUME_GROUPS", "RESOURCE_DEFINITIONS",
		"VOLUME_DEFINITIONS", "RESOURCES", "VOLUMES", "LAYER_RESOURCE_IDS", "LAYER_DRBD_RESOURCES", "LAYER_DRBD_RESOURCE_DEFINITIONS", "LAYER_DRBD_VOLUMES",
		"LAYER_DRBD_VOLUME_DEFINITIONS", "LAYER_LUKS_VOLUMES", "LAYER_STORAGE_VOLUMES", "NODE_CONNECTIONS", "RESOURCE_CONNECTIONS", "PROPS_CONTAINERS",
		"KEY_VALUE_STORE", "FILES", "S3_REMOTES", "LINSTOR_REMOTES", "EBS_REMOTES", "SCHEDULES"}
}

// dependentTables refer to layers and volumes, and Holdfast writes no rows for them.
func dependentTables() []string {
	return []string{"LAYER_BCACHE_VOLUMES", "LAYER_CACHE_VOLUMES", "LAYER_WRITECACHE_VOLUMES", "VOLUME_CONNECTIONS"}
}

// table finds the rows of a table, and tells whether this version of LINSTOR has it.
func (d *document) table(name string) ([]row, bool) {
	i := slices.IndexFunc(d.tables, func(t table) bool { return t.Name == name })
	if i < 0 {
		return nil, false
	}
	return d.tables[i].Data, true
}

// giving is the state of one GiveBack.
type giving struct {
	w    *model.World
	env  Env
	was  *document
	rows map[string][]row
	// props has the properties by the path of their object, as LINSTOR names it.
	props    map[string]map[string]string
	findings []Finding
	// layer is the last number of a layer.
	layer int
	// paths are those of objects that rights are kept for.
	paths []string
	// index has the former rows by table and key columns, then by the values of these columns.
	index map[string]map[string]row
}

func (g *giving) find(object, why, do string) {
	g.findings = append(g.findings, Finding{Object: object, Why: why, Do: do})
}

// put writes a row, with the columns that only LINSTOR knows as they were. keys are the columns
// by which its old row is found; a value of nil is null.
func (g *giving) put(name string, keys []string, r row) {
	out := row{}
	if old := g.old(name, keys, r); old != nil {
		maps.Copy(out, old)
	}
	for column, value := range r {
		if value == nil {
			delete(out, column)
			continue
		}
		out[column] = value
	}
	g.rows[name] = append(g.rows[name], out)
}

// old finds the row that an object had; nil for none.
func (g *giving) old(name string, keys []string, r row) row {
	by := name + " " + strings.Join(keys, " ")
	if g.index[by] == nil {
		rows, _ := g.was.table(name)
		g.index[by] = make(map[string]row, len(rows))
		for _, old := range slices.Backward(rows) {
			g.index[by][old.key(keys)] = old
		}
	}
	return g.index[by][r.key(keys)]
}

func (r row) key(columns []string) string {
	var b strings.Builder
	for _, c := range columns {
		fmt.Fprint(&b, r[c], "\x00")
	}
	return b.String()
}

// uuid keeps the identity that an object had in a table, or makes one.
func (g *giving) uuid(name string, keys []string, r row) string {
	if old := g.old(name, keys, r); old != nil {
		return fmt.Sprint(old["uuid"])
	}
	return g.env.NewUUID()
}

// set puts the properties of an object in their place, without those that LINSTOR lacks.
func (g *giving) set(path, object string, props map[string]string) {
	for _, key := range sortedKeys(props) {
		if foreignProperty(key) {
			g.find(object, "LINSTOR has no property '"+key+"'", "")
			continue
		}
		if g.props[path] == nil {
			g.props[path] = map[string]string{}
		}
		g.props[path][key] = g.spelled(path, key, props[key])
	}
}

// spelled writes a truth as LINSTOR does, which compares some of them letter by letter.
func (g *giving) spelled(path, key, value string) string {
	if value != "true" && value != "false" {
		return value
	}
	old := g.old("PROPS_CONTAINERS", []string{"props_instance", "prop_key"}, row{"props_instance": path, "prop_key": key})
	if was, ok := old["prop_value"].(string); ok && strings.EqualFold(was, value) {
		return was
	}
	return strings.ToUpper(value[:1]) + value[1:]
}

// foreignProperty tells whether a property is Holdfast's alone.
func foreignProperty(key string) bool {
	return strings.HasPrefix(key, "Holdfast/") || slices.Contains([]string{"Snapshot/MaxPause", "BackupShipping/MaxRate", "BackupShipping/MasterKeyForLinstor"}, key)
}

// key is a name as LINSTOR's keys have it.
func key(name string) string { return strings.ToUpper(name) }

// text is a list as LINSTOR keeps it within a column.
func text(list any) string {
	b, _ := json.Marshal(list) // lists of names and numbers always can
	if string(b) == "null" {
		return "[]"
	}
	return string(b)
}

// some is a value, or null where it is empty.
func some[T comparable](v T) any {
	var none T
	if v == none {
		return nil
	}
	return v
}
