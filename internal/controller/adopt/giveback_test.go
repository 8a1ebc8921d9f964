package adopt_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// sample is LINSTOR's export that the tests take over; HOLDFAST_LINSTOR_EXPORT names another one.
func sample(t *testing.T) []byte {
	t.Helper()
	data, err := os.ReadFile(cmp.Or(os.Getenv("HOLDFAST_LINSTOR_EXPORT"), "testdata/linstor-1.33.3.json"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// rowsOf are the rows of all tables as text, sorted. Layers have numbers of LINSTOR's own; they
// are named by what they are of.
func rowsOf(t *testing.T, data []byte) map[string][]string {
	t.Helper()
	var d struct {
		Tables []struct {
			Name string
			Data []map[string]any
		}
	}
	if err := json.Unmarshal(data, &d); err != nil {
		t.Fatal(err)
	}
	layers := map[any]string{}
	for _, table := range d.Tables {
		for _, r := range table.Data {
			if table.Name == "LAYER_RESOURCE_IDS" {
				layers[r["layer_resource_id"]] = fmt.Sprint(r["node_name"], r["resource_name"], r["snapshot_name"], r["layer_resource_kind"], r["layer_resource_suffix"])
			}
		}
	}
	out := map[string][]string{}
	for _, table := range d.Tables {
		for _, r := range table.Data {
			for _, k := range []string{"layer_resource_id", "layer_resource_parent_id"} {
				if id, ok := r[k]; ok {
					r[k] = layers[id]
				}
			}
			finish(table.Name, r)
			var columns []string
			for _, k := range slices.Sorted(maps.Keys(r)) {
				columns = append(columns, fmt.Sprintf("%s=%v", k, r[k]))
			}
			out[table.Name] = append(out[table.Name], strings.Join(columns, " "))
		}
		slices.Sort(out[table.Name])
	}
	return out
}

// finish has a row as it is once LINSTOR has done what it was in the middle of.
func finish(table string, r map[string]any) {
	const deleting, evicted, initialized = 1 << 1, 1 << 18, 1 << 7
	switch flags, _ := r["resource_flags"].(float64); table {
	case "RESOURCES":
		r["resource_flags"] = int(flags) &^ (deleting | evicted)
	case "RESOURCE_DEFINITIONS":
		if r["snapshot_name"] == "" {
			r["resource_flags"] = 0
		}
	case "VOLUMES":
		r["vlm_flags"] = 0
	case "LAYER_DRBD_RESOURCES":
		r["flags"] = int(r["flags"].(float64)) | initialized
	}
}

// TestThereAndBack: a cluster that was taken over and is given back has the same tables, but for
// what LINSTOR was in the middle of.
func TestThereAndBack(t *testing.T) {
	w, _ := adopted(t)
	was := sample(t)
	var out bytes.Buffer
	made := 0
	env := adopt.Env{Now: time.Unix(1800000000, 0), Crypt: w.Crypt(), NewUUID: func() string { made++; return fmt.Sprint("new-", made) }}
	findings, err := adopt.GiveBack(w, bytes.NewReader(was), env, &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range findings {
		t.Error("finding:", f)
	}
	want, got := rowsOf(t, was), rowsOf(t, out.Bytes())
	for _, name := range slices.Sorted(maps.Keys(want)) {
		for _, r := range want[name] {
			// A volume that is nowhere has no passphrase to keep.
			if !slices.Contains(got[name], r) && !strings.HasSuffix(r, "props_instance=/VLM_DFNS/OLD-CRYPT/0") {
				t.Errorf("%s lacks %s", name, r)
			}
		}
		for _, r := range got[name] {
			if !slices.Contains(want[name], r) {
				t.Errorf("%s has    %s", name, r)
			}
		}
	}
}

// TestChangesGoBack: the last remote stays deleted, LINSTOR's token survives both ways, and a reader's
// token does not become a token with all rights.
func TestChangesGoBack(t *testing.T) {
	was := regexp.MustCompile(`"tables"\s*:\s*\[`).ReplaceAll(sample(t), []byte(`$0{"name":"AUTH_TOKENS","data":[
		{"id":7,"token_hash":"ab12","description":"csi","is_active":true,"created_at":1000,"expires_at":9000,"ip_filter":"10.0.0.1","is_user_token":false}]},`))
	d, err := adopt.Read(bytes.NewReader(was))
	tx := converted(t, d, err)
	if token, ok := tx.TokenOf("ab12"); !ok || !token.Valid(time.Unix(8, 0)) || token.Valid(time.Unix(9, 0)) || token.Address != "10.0.0.1" {
		t.Errorf("LINSTOR's token is %+v", token)
	}
	tx.AddToken(&model.Token{Hash: "cd34", Description: "dashboard", Role: "reader"})
	tx.DeleteRemote("offsite")
	var out bytes.Buffer
	findings, err := adopt.GiveBack(tx.World, bytes.NewReader(was), adopt.Env{Crypt: tx.Crypt()}, &out)
	if err != nil || len(findings) != 1 || !strings.Contains(findings[0].Object, "dashboard") {
		t.Errorf("findings: %v, %v", findings, err)
	}
	got := rowsOf(t, out.Bytes())
	if len(got["S3_REMOTES"]) > 0 || !slices.Equal(got["AUTH_TOKENS"], rowsOf(t, was)["AUTH_TOKENS"]) {
		t.Errorf("remotes: %q\ntokens: %q", got["S3_REMOTES"], got["AUTH_TOKENS"])
	}
}
