package adopt_test

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func mustConvert(t *testing.T, d *adopt.Dump, err error) *model.Tx {
	t.Helper()
	tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1800000000, 0)})
	if err == nil {
		_, err = adopt.Convert(d, tx)
	}
	if err != nil {
		t.Fatal(err)
	}
	return tx
}

func records(t *testing.T, tx *model.Tx) (out []string) {
	t.Helper()
	changes, err := tx.Changes()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range changes {
		out = append(out, c.Kind+" "+c.Key+" "+string(c.Data))
	}
	slices.Sort(out)
	return out
}

// TestScriptMatchesExport checks that the H2 script of a database converts to the same cluster as LINSTOR's
// JSON export, and that a truncated script is rejected.
func TestScriptMatchesExport(t *testing.T) {
	text, err := os.ReadFile("testdata/linstor-1.33.3.sql")
	if err != nil {
		t.Fatal(err)
	}
	export, err := adopt.Read(bytes.NewReader(sampleExport(t)))
	want := records(t, mustConvert(t, export, err))
	script, err := adopt.ReadScript(string(text))
	if diff := cmp.Diff(want, records(t, mustConvert(t, script, err))); diff != "" {
		t.Error(diff)
	}
	for _, end := range []int{0, len(text) / 2, bytes.LastIndex(text, []byte("INSERT INTO")), len(text) - 3} {
		if _, err := adopt.ReadScript(string(text[:end])); err == nil {
			t.Errorf("script truncated to %d of %d bytes was accepted", end, len(text))
		}
	}
}

const largeValues = `INSERT INTO SYSTEM_LOB_STREAM VALUES(0, 0, NULL, '6869'); INSERT INTO SYSTEM_LOB_STREAM VALUES(0, 1, NULL, '21');
INSERT INTO SYSTEM_LOB_STREAM VALUES(1, 0, STRINGDECODE('a;\n-- ''b'''), NULL);
INSERT INTO LINSTOR.T(A, B) VALUES (SYSTEM_COMBINE_BLOB(0), SYSTEM_COMBINE_CLOB(1)); ALTER TABLE T ADD FOREIGN KEY(A);`

func TestScriptWithLargeValues(t *testing.T) {
	d, err := adopt.ReadScript(largeValues)
	if err != nil {
		t.Fatal(err)
	}
	want := []adopt.DumpTable{{Name: "T", Data: []json.RawMessage{[]byte(`{"a":"aGkh","b":"a;\n-- 'b'"}`)}}}
	if diff := cmp.Diff(want, d.Tables); diff != "" {
		t.Error(diff)
	}
}

func FuzzScript(f *testing.F) {
	f.Add(largeValues)
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := adopt.ReadScript(text); err == nil && !strings.Contains(text, "FOREIGN") {
			t.Error("a truncated script was accepted")
		}
	})
}

// TestDamagedRows checks that rows that would lead to wrong instructions are rejected, and that the error is
// safe to print on a terminal.
func TestDamagedRows(t *testing.T) {
	replace := func(old, replacement string) func([]json.RawMessage) []json.RawMessage {
		return func(rows []json.RawMessage) []json.RawMessage {
			rows[0] = bytes.Replace(rows[0], []byte(old), []byte(replacement), 1)
			return rows
		}
	}
	for _, c := range []struct {
		table, wantErr string
		damage         func([]json.RawMessage) []json.RawMessage
	}{
		{"LAYER_LUKS_VOLUMES", "a key is missing", func([]json.RawMessage) []json.RawMessage { return nil }},
		{"VOLUME_DEFINITIONS", "has 2 definitions", func(r []json.RawMessage) []json.RawMessage {
			return append(r, r[0])
		}},
		{"RESOURCES", "but not the resource", func(r []json.RawMessage) []json.RawMessage { return r[1:] }},
		{"RESOURCE_DEFINITIONS", "row 0 of table", replace(`"web01"`, `"../../etc/x"`)},
		{"NODES", "row 0 of table", replace(`"n1"`, `"n\u001b[2J"`)},
		{"LAYER_DRBD_RESOURCES", "both have port 7005", replace("7000", "7005")},
	} {
		d, err := adopt.Read(bytes.NewReader(sampleExport(t)))
		if err != nil {
			t.Fatal(err)
		}
		table := &d.Tables[slices.IndexFunc(d.Tables, func(t adopt.DumpTable) bool { return t.Name == c.table })]
		table.Data = c.damage(table.Data)
		_, err = adopt.Convert(d, model.NewWorld().Begin(model.Env{}))
		if err == nil || !strings.Contains(err.Error(), c.wantErr) || strings.Contains(err.Error(), "\x1b") {
			t.Errorf("%s: want %q, got %q", c.table, c.wantErr, err)
		}
	}
}
