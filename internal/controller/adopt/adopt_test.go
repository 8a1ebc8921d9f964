package adopt_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// adoptFixture converts a database that contains every kind of LINSTOR object.
func adoptFixture(t *testing.T) (*model.World, []adopt.Finding) {
	t.Helper()
	f, err := os.Open("testdata/linstor-1.33.3.json")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	d, err := adopt.Read(f)
	if err != nil {
		t.Fatal(err)
	}
	tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1800000000, 0)})
	findings, err := adopt.Convert(d, tx)
	if err != nil {
		t.Fatal(err)
	}
	return tx.Commit(1), findings
}

// TestResponsesMatchLinstor checks that the adopted cluster responds to API requests as LINSTOR did, for all
// data that is stored in the database.
func TestResponsesMatchLinstor(t *testing.T) {
	w, _ := adoptFixture(t)
	data, err := os.ReadFile("testdata/linstor-1.33.3.answers.json")
	if err != nil {
		t.Fatal(err)
	}
	var responses map[string]any
	if err := json.Unmarshal(data, &responses); err != nil {
		t.Fatal(err)
	}
	for request, want := range responses {
		t.Run(strings.TrimLeft(strings.NewReplacer("/", "-", "?", "-").Replace(request), "-"), func(t *testing.T) {
			for _, d := range missingFrom("", want, get(t, w, request)) {
				t.Error(d)
			}
		})
	}
}

// get performs a GET request and returns the decoded response.
func get(t *testing.T, w *model.World, request string) any {
	t.Helper()
	u, err := url.Parse(request)
	if err != nil {
		t.Fatal(err)
	}
	var routes []route.Route
	for _, f := range all.Features() {
		routes = append(routes, f.Routes...)
	}
	for _, r := range routes {
		params, ok := matchRoute(r.Path(), "/v1"+u.Path)
		if r.Method() != http.MethodGet || !ok || r.Read == nil {
			continue
		}
		response, err := r.Read(w, &route.Request{Path: params, Query: u.Query(), Now: time.Unix(1800000000, 0),
			Caller: authz.Principal{Role: authz.Administrator}})
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(response)
		if err != nil {
			t.Fatal(err)
		}
		var out any
		if err := json.Unmarshal(text, &out); err != nil {
			t.Fatal(err)
		}
		return out
	}
	t.Fatalf("no route for GET %s", request)
	return nil
}

func matchRoute(route, path string) (map[string]string, bool) {
	a, b, params := strings.Split(route, "/"), strings.Split(path, "/"), map[string]string{}
	if len(a) != len(b) {
		return nil, false
	}
	for i := range a {
		if name, ok := strings.CutPrefix(a[i], "{"); ok {
			params[strings.TrimSuffix(name, "}")] = b[i]
		} else if a[i] != b[i] {
			return nil, false
		}
	}
	return params, true
}

// missingFrom lists the parts of want that are missing or different in have. Objects in lists are matched by
// label.
func missingFrom(path string, want, have any) []string {
	switch want := want.(type) {
	case map[string]any:
		got, _ := have.(map[string]any)
		var out []string
		for k, v := range want {
			out = append(out, missingFrom(path+"."+k, v, got[k])...)
		}
		return out
	case []any:
		got, _ := have.([]any)
		var out []string
		for i, v := range want {
			out = append(out, missingFrom(fmt.Sprintf("%s[%s]", path, label(v, i)), v, findMatching(got, v, i))...)
		}
		if len(got) != len(want) {
			out = append(out, fmt.Sprintf("%s has %d elements, want %d", path, len(got), len(want)))
		}
		return out
	}
	if have == nil && want == false {
		return nil // false values are omitted
	}
	if !strings.EqualFold(fmt.Sprint(want), fmt.Sprint(have)) {
		return []string{fmt.Sprintf("%s = %v, want %v", path, have, want)}
	}
	return nil
}

// label returns a string that identifies an element within its list.
func label(v any, index int) string {
	o, ok := v.(map[string]any)
	if !ok {
		return fmt.Sprint(index)
	}
	var parts []string
	for _, k := range []string{"resource_name", "name", "type", "storage_pool_name", "node_name", "node_a", "node_b",
		"volume_number", "remote_name", "schedule_name", "path"} {
		if o[k] != nil {
			parts = append(parts, fmt.Sprint(o[k]))
		}
	}
	return strings.Join(parts, "/")
}

func findMatching(list []any, v any, index int) any {
	if _, ok := v.(map[string]any); !ok {
		if index < len(list) {
			return list[index]
		}
		return nil
	}
	i := slices.IndexFunc(list, func(o any) bool { return label(o, 0) == label(v, 0) })
	if i < 0 {
		return nil
	}
	return list[i]
}

// duplicateNumber sets every occurrence of a numeric field to the same value.
func duplicateNumber(t *testing.T, text, field string) string {
	t.Helper()
	return regexp.MustCompile(regexp.QuoteMeta(field)+`[0-9]+`).ReplaceAllString(text, field+"3")
}

func TestSecretsAreConverted(t *testing.T) {
	w, _ := adoptFixture(t)
	key, err := masterkey.Unlock(*w.WrappedKey(), "test-master-passphrase")
	if err != nil {
		t.Fatal(err)
	}
	r, _ := w.Resources.Get("secrets", "n1")
	if got, err := key.Decrypt(r.Volumes[0].Key); err != nil || got != "test-volume-passphrase" {
		t.Errorf("volume passphrase = %q, %v", got, err)
	}
	if d, _ := w.Definitions.Get("db"); d.DRBD.Secret != "VC0a7B0MVC7CEJ6KafRp" {
		t.Errorf("DRBD secret = %q", d.DRBD.Secret)
	}
	s3, _ := w.Remotes.Get("offsite")
	if got, err := key.Decrypt(s3.SecretKey); err != nil || got != "test-secret-key" {
		t.Errorf("secret key of the remote = %q, %v", got, err)
	}
}

// TestFindings checks that everything that is not converted is reported with a reason.
func TestFindings(t *testing.T) {
	_, findings := adoptFixture(t)
	var got []string
	for _, f := range findings {
		got = append(got, f.String())
	}
	want := []string{
		"resource 'doomed' on node 'Delta': LINSTOR was deleting it; it is imported as a regular replica. " +
			"Delete it again with 'resource delete Delta doomed'.",
		"resource 'going' on node 'n1': LINSTOR was deleting it; it is imported as a regular replica. " +
			"Delete it again with 'resource delete n1 going'.",
		"resource 'lun' on node 'n1': its storage pool is shared without external locking. " +
			"Move its data to a pool that is protected by lvmlockd first.",
		"resource 'lun' on node 'n2': it shares its volumes with node 'n1'. Delete the inactive replica first, " +
			"and add it again afterwards.",
		"resource 'web01' on node 'n3': LINSTOR was deleting it; it is imported as a regular replica. " +
			"Delete it again with 'resource delete n3 web01'.",
		"resource definition 'going': LINSTOR was deleting, restoring or cloning it; it is imported with its current " +
			"replicas. Check it with 'resource list -r going', and delete it if it is not needed.",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

// TestInvalidDumpIsRejected checks that truncated and inconsistent dumps are rejected with a cause and a
// correction.
func TestInvalidDumpIsRejected(t *testing.T) {
	valid, err := os.ReadFile("testdata/linstor-1.33.3.json")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ text, want string }{
		"empty":         {"", "not a complete JSON document"},
		"truncated":     {string(valid[:len(valid)/2]), "not a complete JSON document"},
		"other format":  {`{"format":"x"}`, "linstor_version"},
		"no tables":     {`{"linstor_version":"1"}`, "no table NODES"},
		"two documents": {string(valid) + string(valid), "unexpected data follows"},
		"string instead of number": {strings.Replace(string(valid), `"vlm_size":65536`, `"vlm_size":"much"`, 1),
			"table VOLUME_DEFINITIONS"},
		"missing pool": {
			strings.Replace(string(valid), `"pool_name":"SAN","pool_dsp_name"`, `"pool_name":"SAM","pool_dsp_name"`, 1),
			"'SAN'",
		},
		"missing group": {strings.Replace(string(valid), `"resource_group_name":"BASIC","resource_group_dsp_name"`,
			`"resource_group_name":"BASE","resource_group_dsp_name"`, 1), "'BASIC'"},
		"missing table": {
			strings.Replace(string(valid), `"name":"LAYER_STORAGE_VOLUMES"`, `"name":"LAYER_ST"`, 1),
			"no table LAYER_STORAGE_VOLUMES",
		},
		"negative size": {strings.Replace(string(valid), `"vlm_size":65536`, `"vlm_size":-5`, 1),
			"size of -5 KiB"},
		"replica on unknown node": {
			strings.Replace(string(valid), `"node_name":"N1","node_dsp_name"`, `"node_name":"N9","node_dsp_name"`, 1),
			"node 'N1'",
		},
		"duplicate minor number": {duplicateNumber(t, string(valid), `"vlm_minor_nr":`), "minor number"},
		"duplicate node ID":      {duplicateNumber(t, string(valid), `"node_id":`), "node ID"},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := adopt.Read(strings.NewReader(c.text))
			if err == nil {
				_, err = adopt.Convert(d, model.NewWorld().Begin(model.Env{}))
			}
			f, ok := apierror.As(err)
			if !ok || f.Correction == "" || !strings.Contains(f.Cause, c.want) {
				t.Errorf("%v", err)
			}
		})
	}
}
