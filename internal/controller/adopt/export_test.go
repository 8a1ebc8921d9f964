package adopt_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// sampleExport returns the LINSTOR export used by the tests. HOLDFAST_LINSTOR_EXPORT selects a different
// file.
func sampleExport(t *testing.T) []byte {
	t.Helper()
	data, err := os.ReadFile(cmp.Or(os.Getenv("HOLDFAST_LINSTOR_EXPORT"), "testdata/linstor-1.33.3.json"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// rowsOf returns the rows of all tables as sorted text. Layer IDs are arbitrary, so they are replaced by a
// description of the layer.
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
				layers[r["layer_resource_id"]] = fmt.Sprint(r["node_name"], r["resource_name"], r["snapshot_name"],
					r["layer_resource_kind"], r["layer_resource_suffix"])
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
			normalizeFlags(table.Name, r)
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

// normalizeFlags removes the traces of operations that LINSTOR had in progress from a row.
func normalizeFlags(table string, r map[string]any) {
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

// TestExportRoundTrip checks that adopting a cluster and exporting it again yields the original tables,
// except for operations that LINSTOR had in progress.
func TestExportRoundTrip(t *testing.T) {
	w, _ := adoptFixture(t)
	original := sampleExport(t)
	var out bytes.Buffer
	uuidCount := 0
	env := adopt.Env{
		Now:     time.Unix(1800000000, 0),
		Crypt:   w.WrappedKey(),
		NewUUID: func() string { uuidCount++; return fmt.Sprint("new-", uuidCount) },
	}
	findings, err := adopt.Export(w, bytes.NewReader(original), env, &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range findings {
		t.Error("finding:", f)
	}
	want, got := rowsOf(t, original), rowsOf(t, out.Bytes())
	for _, name := range slices.Sorted(maps.Keys(want)) {
		for _, r := range want[name] {
			// A volume without replicas has no passphrase to preserve.
			if !slices.Contains(got[name], r) && !strings.HasSuffix(r, "props_instance=/VLM_DFNS/OLD-CRYPT/0") {
				t.Errorf("%s is missing row %s", name, r)
			}
		}
		for _, r := range got[name] {
			if !slices.Contains(want[name], r) {
				t.Errorf("%s has unexpected row %s", name, r)
			}
		}
	}
}

// TestExportIncludesChanges checks that deleting the last remote is exported, that a LINSTOR token survives
// the round trip, and that a reader token does not become an unrestricted token.
func TestExportIncludesChanges(t *testing.T) {
	original := regexp.MustCompile(`"tables"\s*:\s*\[`).ReplaceAll(sampleExport(t), []byte(`$0{"name":"AUTH_TOKENS","data":[
		{"id":7,"token_hash":"ab12","description":"csi","is_active":true,"created_at":1000,"expires_at":9000,"ip_filter":"10.0.0.1","is_user_token":false}]},`))
	d, err := adopt.Read(bytes.NewReader(original))
	tx := mustConvert(t, d, err)
	token, ok := tx.TokenByHash("ab12")
	expiresOnTime := ok && token.Valid(time.Unix(8, 0)) && !token.Valid(time.Unix(9, 0))
	if !expiresOnTime || token.Address != "10.0.0.1" {
		t.Errorf("imported token = %+v", token)
	}
	tx.AddToken(&model.Token{Hash: "cd34", Description: "dashboard", Role: "reader"})
	tx.DeleteRemote("offsite")
	var out bytes.Buffer
	findings, err := adopt.Export(tx.World, bytes.NewReader(original), adopt.Env{Crypt: tx.WrappedKey()}, &out)
	if err != nil || len(findings) != 1 || !strings.Contains(findings[0].Object, "dashboard") {
		t.Errorf("findings: %v, %v", findings, err)
	}
	got := rowsOf(t, out.Bytes())
	if len(got["S3_REMOTES"]) > 0 || !slices.Equal(got["AUTH_TOKENS"], rowsOf(t, original)["AUTH_TOKENS"]) {
		t.Errorf("remotes: %q\ntokens: %q", got["S3_REMOTES"], got["AUTH_TOKENS"])
	}
}

func TestExportReportsAnOpenAPI(t *testing.T) {
	w, _ := adoptFixture(t)
	tables := regexp.MustCompile(`"tables"\s*:\s*\[`)
	withTokens := tables.ReplaceAll(sampleExport(t), []byte(`$0{"name":"AUTH_TOKENS"},`))
	for _, tt := range []struct {
		original []byte
		enabled  string
		want     int
	}{{sampleExport(t), "true", 1}, {withTokens, "false", 1}, {withTokens, "true", 0}} {
		tx := w.Begin(model.Env{})
		tx.SetController(&model.Controller{Props: map[string]string{model.KeyTokenAuthentication: tt.enabled}})
		env := adopt.Env{Crypt: w.WrappedKey(), RequiresTokens: true}
		findings, err := adopt.Export(tx.World, bytes.NewReader(tt.original), env, io.Discard)
		isOnlyANote := len(findings) > 0 && findings[0].Remedy == ""
		if err != nil || len(findings) != tt.want || isOnlyANote {
			t.Errorf("enabled = %s: findings %v, %v", tt.enabled, findings, err)
		}
	}
}

func TestExportForcesTheSyncOfOwnGenerations(t *testing.T) {
	w, _ := adoptFixture(t)
	tx := w.Begin(model.Env{})
	d, _ := tx.Definitions.Get("fast")
	vd := d.Volumes[0]
	vd.Props = map[string]string{"DrbdCurrentGi": "1234"}
	tx.PutVolumeDefinition("fast", vd)
	rows, _ := exportRows(t, tx, string(sampleExport(t)))
	forced := slices.DeleteFunc(rows["PROPS_CONTAINERS"], func(r string) bool {
		return !strings.Contains(r, "ForceInitialSyncPermanent") || !strings.Contains(r, "=/RSC_DFNS/")
	})
	if len(forced) != 1 || !strings.Contains(forced[0], "/RSC_DFNS/FAST") {
		t.Errorf("rows that force a sync: %q", forced)
	}
}

func TestPendingChangeBlocksTheExport(t *testing.T) {
	w, _ := adoptFixture(t)
	for want, change := range map[string]func(*model.Volume){
		"restore":    func(v *model.Volume) { v.From = &model.Origin{} },
		"passphrase": func(v *model.Volume) { v.FormerKey = "old" },
	} {
		tx := w.Begin(model.Env{})
		r := *slices.Collect(tx.Resources.Under("fast"))[0]
		r.Volumes = slices.Clone(r.Volumes)
		change(&r.Volumes[0])
		tx.PutResource(&r)
		_, findings := exportRows(t, tx, string(sampleExport(t)))
		if err := adopt.CheckBlocking(findings); err == nil || !strings.Contains(fmt.Sprint(findings), want) {
			t.Errorf("%s: findings = %v", want, findings)
		}
	}
}

// TestExportDecryptsCHAPPasswords checks that a target is never exported without its password.
func TestExportDecryptsCHAPPasswords(t *testing.T) {
	original := sampleExport(t)
	d, err := adopt.Read(bytes.NewReader(original))
	tx := mustConvert(t, d, err)
	key, _, err := masterkey.New("master", entropy.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	encrypted, err := key.Encrypt("chap-secret", entropy.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	tx.PutTarget(&model.Target{Kind: model.TargetISCSI, ID: "iqn.2026-01.com.example:disk",
		Definition: slices.Collect(tx.Definitions.All)[0].Name, Username: "u", EncryptedPassword: encrypted})
	env := adopt.Env{Crypt: tx.WrappedKey(), NewUUID: func() string { return "uuid" }}
	var out bytes.Buffer
	if _, err := adopt.Export(tx.World, bytes.NewReader(original), env, &out); err == nil || out.Len() > 0 {
		t.Errorf("exported %d bytes without the master key: %v", out.Len(), err)
	}
	env.MasterKey = &key
	if _, err := adopt.Export(tx.World, bytes.NewReader(original), env, &out); err != nil {
		t.Fatal(err)
	}
	d, err = adopt.Read(&out)
	hasPassword := func(f *model.ExternalFile) bool { return bytes.Contains(f.Content, []byte("chap-secret")) }
	if !slices.ContainsFunc(slices.Collect(mustConvert(t, d, err).Files.All), hasPassword) {
		t.Error("no exported file has the password")
	}
}
