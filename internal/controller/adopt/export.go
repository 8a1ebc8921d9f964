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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// row is a table row, keyed by column name. Missing columns are null.
type row map[string]any

// document is a complete LINSTOR export. Fields and tables that this package does not know are preserved.
type document struct {
	fields map[string]json.RawMessage
	tables []table
}

type table struct {
	Name    string          `json:"name"`
	Columns json.RawMessage `json:"column_description,omitempty"`
	Data    []row           `json:"data"`
}

// Env holds the external inputs of Export.
type Env struct {
	Now     time.Time
	NewUUID func() string
	// Crypt is the master key, wrapped in LINSTOR's format. It is nil if the key is not available.
	Crypt *masterkey.Record
	// MasterKey is the unlocked master key, or nil if no passphrase was given.
	MasterKey *masterkey.Key
	// RequiresTokens is true if the controller's configuration admits only clients with a token.
	RequiresTokens bool
}

// Export writes the cluster state as a database that linstor-database can import. The original is the export
// from which the cluster was adopted. It supplies the exact format that this LINSTOR installation reads, its
// users and permissions, and LINSTOR-only details of objects that still exist. The findings describe what
// LINSTOR cannot represent.
func Export(w *model.World, original io.Reader, env Env, out io.Writer) ([]Finding, error) {
	doc, err := parseDocument(original)
	if err != nil {
		return nil, err
	}
	// LINSTOR stores targets as external files. This transaction is never committed.
	tx := w.Begin(model.Env{})
	if env.MasterKey != nil {
		tx.Unlock(*env.MasterKey, masterkey.Record{})
	}
	for t := range w.Targets.All {
		if _, err := tx.DecryptTarget(t); err != nil {
			return nil, apierror.New(v1.FailNotFoundCryptKey, "Cannot export the CHAP password of target '%s'.", t.ID).
				Because("it is encrypted, and cannot be decrypted without the master passphrase").
				Fix("Set the master passphrase in MASTER_PASSPHRASE.").Wrap(err)
		}
		if err := gatewayconf.Revert(tx, t); err != nil {
			return nil, err
		}
	}
	e := &exporter{
		w:        tx.World,
		env:      env,
		original: doc,
		rows:     map[string][]row{},
		props:    map[string]map[string]string{},
		index:    map[string]map[string]row{},
	}
	for _, name := range slices.Concat(rewrittenTables(), dependentTables()) {
		e.rows[name] = []row{} // empty the table, or the original rows would remain when no object of its kind is left
	}
	for _, step := range []func(){e.exportController, e.exportNodes, e.exportPools, e.exportGroups, e.exportDefinitions,
		e.exportReplicas, e.exportSnapshots, e.exportLayerProps, e.exportBitmapBlocks,
		e.exportConnections, e.exportMiscObjects, e.exportTokens, e.exportProperties, e.exportPermissions,
		e.checkOperations, e.checkPendingChanges, e.checkRequiredColumns} {
		step()
	}
	slices.SortStableFunc(e.findings, func(a, b Finding) int { return strings.Compare(a.Object, b.Object) })
	for i, t := range doc.tables {
		if rows, rewritten := e.rows[t.Name]; rewritten {
			doc.tables[i].Data = rows
		}
	}
	return e.findings, doc.write(out, env.Now)
}

func parseDocument(r io.Reader) (*document, error) {
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("cannot read the LINSTOR export: %w", err)
	}
	// Validate the document in the same way as for an import.
	if _, err := Read(bytes.NewReader(text)); err != nil {
		return nil, err
	}
	d := &document{}
	if err := json.Unmarshal(text, &d.fields); err != nil {
		return nil, invalidDumpError("%v", err)
	}
	dec := json.NewDecoder(bytes.NewReader(d.fields["tables"]))
	dec.UseNumber()
	if err := dec.Decode(&d.tables); err != nil {
		return nil, invalidDumpError("%v", err)
	}
	for _, name := range rewrittenTables() {
		if _, ok := d.table(name); !ok {
			return nil, invalidDumpError("it has no table %s", name)
		}
	}
	return d, nil
}

func (d *document) write(out io.Writer, now time.Time) error {
	tables, err := json.Marshal(d.tables)
	if err != nil {
		return fmt.Errorf("cannot encode the LINSTOR tables: %w", err)
	}
	fields := maps.Clone(d.fields)
	fields["tables"], fields["export_timestamp_ms"] = tables, json.RawMessage(fmt.Sprint(now.UnixMilli()))
	enc := json.NewEncoder(out)
	enc.SetIndent("", " ")
	enc.SetEscapeHTML(false)
	return enc.Encode(fields)
}

// rewrittenTables lists the tables that Export regenerates. All other tables are preserved.
func rewrittenTables() []string {
	return []string{"NODES", "NODE_NET_INTERFACES", "STOR_POOL_DEFINITIONS", "NODE_STOR_POOL", "RESOURCE_GROUPS",
		"VOLUME_GROUPS", "RESOURCE_DEFINITIONS",
		"VOLUME_DEFINITIONS", "RESOURCES", "VOLUMES", "LAYER_RESOURCE_IDS", "LAYER_DRBD_RESOURCES",
		"LAYER_DRBD_RESOURCE_DEFINITIONS", "LAYER_DRBD_VOLUMES",
		"LAYER_DRBD_VOLUME_DEFINITIONS", "LAYER_LUKS_VOLUMES", "LAYER_STORAGE_VOLUMES", "NODE_CONNECTIONS",
		"RESOURCE_CONNECTIONS", "PROPS_CONTAINERS",
		"KEY_VALUE_STORE", "FILES", "S3_REMOTES", "LINSTOR_REMOTES", "EBS_REMOTES", "SCHEDULES"}
}

// dependentTables lists the tables that refer to layers and volumes but that an export need not have.
func dependentTables() []string {
	return []string{"LAYER_BCACHE_VOLUMES", "LAYER_CACHE_VOLUMES", "LAYER_WRITECACHE_VOLUMES", "VOLUME_CONNECTIONS"}
}

// table returns the rows of a table and reports whether this version of LINSTOR has the table.
func (d *document) table(name string) ([]row, bool) {
	i := slices.IndexFunc(d.tables, func(t table) bool { return t.Name == name })
	if i < 0 {
		return nil, false
	}
	return d.tables[i].Data, true
}

// exporter holds the state of a call to Export.
type exporter struct {
	w        *model.World
	env      Env
	original *document
	rows     map[string][]row
	// props holds the properties by the LINSTOR path of their object.
	props    map[string]map[string]string
	findings []Finding
	// lastLayerID is the most recently assigned layer ID.
	lastLayerID int
	// aclPaths lists the objects that need access control entries.
	aclPaths []string
	// index holds the original rows, first by table and key columns, then by the values of those columns.
	index map[string]map[string]row
}

func (e *exporter) addFinding(object, reason, remedy string) {
	e.findings = append(e.findings, Finding{Object: object, Reason: reason, Remedy: remedy})
}

// put writes a row and preserves the columns of its original row that only LINSTOR knows. The original row is
// looked up by the columns in keys. A nil value sets a column to null.
func (e *exporter) put(name string, keys []string, r row) {
	out := row{}
	if old := e.originalRow(name, keys, r); old != nil {
		maps.Copy(out, old)
	}
	for column, value := range r {
		if value == nil {
			delete(out, column)
			continue
		}
		out[column] = value
	}
	e.rows[name] = append(e.rows[name], out)
}

// originalRow returns the object's row in the original export, or nil if it had none.
func (e *exporter) originalRow(name string, keys []string, r row) row {
	indexKey := name + " " + strings.Join(keys, " ")
	if e.index[indexKey] == nil {
		rows, _ := e.original.table(name)
		e.index[indexKey] = make(map[string]row, len(rows))
		for _, old := range slices.Backward(rows) {
			e.index[indexKey][old.key(keys)] = old
		}
	}
	return e.index[indexKey][r.key(keys)]
}

func (r row) key(columns []string) string {
	var b strings.Builder
	for _, c := range columns {
		fmt.Fprint(&b, r[c], "\x00")
	}
	return b.String()
}

// uuidFor returns the UUID that the object had in the original export, or a new UUID.
func (e *exporter) uuidFor(name string, keys []string, r row) string {
	if old := e.originalRow(name, keys, r); old != nil {
		return fmt.Sprint(old["uuid"])
	}
	return e.env.NewUUID()
}

// setProps stores the properties of an object under path. It skips and reports properties that LINSTOR does
// not support.
func (e *exporter) setProps(path, object string, props map[string]string) {
	for _, key := range sortedKeys(props) {
		if isHoldfastOnly(key) {
			e.addFinding(object, "LINSTOR has no property '"+key+"'", "")
			continue
		}
		if e.props[path] == nil {
			e.props[path] = map[string]string{}
		}
		e.props[path][key] = e.formatBool(path, key, props[key])
	}
}

// formatBool spells a boolean value as LINSTOR does, because LINSTOR compares some of them case-sensitively.
// Other values are returned unchanged.
func (e *exporter) formatBool(path, key, value string) string {
	if value != "true" && value != "false" {
		return value
	}
	old := e.originalRow("PROPS_CONTAINERS", []string{"props_instance", "prop_key"}, row{
		"props_instance": path,
		"prop_key":       key,
	})
	if previous, ok := old["prop_value"].(string); ok && strings.EqualFold(previous, value) {
		return previous
	}
	return strings.ToUpper(value[:1]) + value[1:]
}

// isHoldfastOnly reports whether a property exists only in Holdfast.
func isHoldfastOnly(key string) bool {
	return strings.HasPrefix(key, "Holdfast/") || strings.HasPrefix(key, "Scrub/") ||
		slices.Contains([]string{"Snapshot/MaxPause", "BackupShipping/MaxRate", "BackupShipping/MasterKeyForLinstor",
			prop.KeyThinAutoExtend, prop.KeyTrimInterval, prop.KeyWipeNewVolumes}, key)
}

// key converts a name to the form that LINSTOR uses in key columns.
func key(name string) string { return strings.ToUpper(name) }

// jsonText encodes a list as LINSTOR stores it in a text column.
func jsonText(list any) string {
	b, _ := json.Marshal(list) // cannot fail for lists of names and numbers
	if string(b) == "null" {
		return "[]"
	}
	return string(b)
}

// nullIfZero returns v, or nil if v is the zero value.
func nullIfZero[T comparable](v T) any {
	var zero T
	if v == zero {
		return nil
	}
	return v
}

// checkPendingChanges reports the changes to volumes that LINSTOR would take for complete.
func (e *exporter) checkPendingChanges() {
	for r := range e.w.Resources.All {
		if change := pendingChange(e.w, r); change != "" && r.Deleting == nil {
			e.findings = append(e.findings, Finding{Blocking: true,
				Object: describe("resource", r.Definition) + " on " + describe("node", r.Node),
				Reason: "LINSTOR cannot finish " + change,
				Remedy: "Wait for it; 'holdfast explain resource " + r.Definition + "' shows what is missing."})
		}
	}
}

func pendingChange(w *model.World, r *model.Resource) string {
	if r.Toggle != model.ToggleNone {
		return "adding or removing its disk"
	}
	d, _ := w.Definitions.Get(r.Definition)
	for _, v := range r.Volumes {
		switch vd, _ := d.Volume(v.Number); {
		case v.From != nil:
			return "its restore from a snapshot"
		case vd.Resize != nil:
			return "its resize"
		case v.FormerKey != "":
			return "the change of its passphrase"
		}
	}
	return ""
}

// checkOperations reports the running operations, whose incomplete volumes LINSTOR would take for complete ones.
// It also reports the trash, whose volumes LINSTOR would never remove.
func (e *exporter) checkOperations() {
	for entry := range e.w.Trash.All {
		e.findings = append(e.findings, Finding{Object: "deleted resource " + entry.Definition.Name, Blocking: true,
			Reason: "LINSTOR has no trash",
			Remedy: "Use 'holdfast trash restore' or 'holdfast trash purge' first, with all nodes online."})
	}
	for op := range e.w.Operations.All {
		if op.Running() {
			e.findings = append(e.findings, Finding{Object: "operation " + op.ID, Blocking: true,
				Reason: "LINSTOR cannot finish this " + op.Kind,
				Remedy: "Use 'holdfast operation wait' or 'holdfast operation cancel' first."})
		}
	}
}
