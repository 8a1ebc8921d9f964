package adopt_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/all"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// adopted takes over a database with everything that LINSTOR can hold.
func adopted(t *testing.T) (*model.World, []adopt.Finding) {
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

// TestAnswersAreThoseOfLinstor: asked the same, the cluster that was taken over answers as
// LINSTOR did, in all that the database holds.
func TestAnswersAreThoseOfLinstor(t *testing.T) {
	w, _ := adopted(t)
	data, err := os.ReadFile("testdata/linstor-1.33.3.answers.json")
	if err != nil {
		t.Fatal(err)
	}
	var answers map[string]any
	if err := json.Unmarshal(data, &answers); err != nil {
		t.Fatal(err)
	}
	for call, want := range answers {
		t.Run(strings.TrimLeft(strings.NewReplacer("/", "-", "?", "-").Replace(call), "-"), func(t *testing.T) {
			for _, d := range lacks("", want, ask(t, w, call)) {
				t.Error(d)
			}
		})
	}
}

// ask makes a reading call.
func ask(t *testing.T, w *model.World, call string) any {
	t.Helper()
	u, err := url.Parse(call)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range all.Routes() {
		params, ok := matches(r.Path, u.Path)
		if r.Method != "GET" || !ok || r.Read == nil {
			continue
		}
		answer, err := r.Read(w, &routes.Request{Path: params, Query: u.Query(), Now: time.Unix(1800000000, 0)})
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(answer)
		if err != nil {
			t.Fatal(err)
		}
		var out any
		if err := json.Unmarshal(text, &out); err != nil {
			t.Fatal(err)
		}
		return out
	}
	t.Fatalf("there is no call GET %s", call)
	return nil
}

func matches(route, path string) (map[string]string, bool) {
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

// lacks lists what an answer lacks of another one. Lists of objects are compared by names.
func lacks(at string, want, have any) []string {
	switch want := want.(type) {
	case map[string]any:
		got, _ := have.(map[string]any)
		var out []string
		for k, v := range want {
			out = append(out, lacks(at+"."+k, v, got[k])...)
		}
		return out
	case []any:
		got, _ := have.([]any)
		var out []string
		for i, v := range want {
			out = append(out, lacks(fmt.Sprintf("%s[%s]", at, label(v, i)), v, same(got, v, i))...)
		}
		if len(got) != len(want) {
			out = append(out, fmt.Sprintf("%s has %d, not %d", at, len(got), len(want)))
		}
		return out
	}
	if have == nil && want == false {
		return nil // left out
	}
	if !strings.EqualFold(fmt.Sprint(want), fmt.Sprint(have)) {
		return []string{fmt.Sprintf("%s is %v, not %v", at, have, want)}
	}
	return nil
}

// label names an element of a list by what tells it from others.
func label(v any, index int) string {
	o, ok := v.(map[string]any)
	if !ok {
		return fmt.Sprint(index)
	}
	var parts []string
	for _, k := range []string{"resource_name", "name", "type", "storage_pool_name", "node_name", "node_a", "node_b", "volume_number", "remote_name", "schedule_name", "path"} {
		if o[k] != nil {
			parts = append(parts, fmt.Sprint(o[k]))
		}
	}
	return strings.Join(parts, "/")
}

func same(list []any, v any, index int) any {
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

// both gives the same number wherever a field is.
func both(t *testing.T, text, field string) string {
	t.Helper()
	return regexp.MustCompile(regexp.QuoteMeta(field)+`[0-9]+`).ReplaceAllString(text, field+"3")
}

func TestSecretsComeAlong(t *testing.T) {
	w, _ := adopted(t)
	key, err := masterkey.Unlock(*w.Crypt(), "test-master-passphrase")
	if err != nil {
		t.Fatal(err)
	}
	r, _ := w.Resources.Get("secrets", "n1")
	if got, err := key.Decrypt(r.Volumes[0].Key); err != nil || got != "test-volume-passphrase" {
		t.Errorf("the volume's passphrase is %q, %v", got, err)
	}
	if d, _ := w.Definitions.Get("db"); d.DRBD.Secret != "VC0a7B0MVC7CEJ6KafRp" {
		t.Errorf("DRBD's secret is %q", d.DRBD.Secret)
	}
	s3, _ := w.Remotes.Get("offsite")
	if got, err := key.Decrypt(s3.SecretKey); err != nil || got != "test-secret-key" {
		t.Errorf("the remote's secret is %q, %v", got, err)
	}
}

// TestFindings: what is not taken over is told, each with its reason.
func TestFindings(t *testing.T) {
	_, findings := adopted(t)
	var got []string
	for _, f := range findings {
		got = append(got, f.String())
	}
	want := []string{
		"resource 'doomed' on node 'Delta': LINSTOR was deleting it; here it is an ordinary replica again. Delete it again with 'resource delete Delta doomed'.",
		"resource 'going' on node 'n1': LINSTOR was deleting it; here it is an ordinary replica again. Delete it again with 'resource delete n1 going'.",
		"resource 'lun' on node 'n1': its storage pool is shared without external locking. Move its data to a pool that lvmlockd guards first.",
		"resource 'lun' on node 'n2': it shares its volumes with node 'n1'. Delete the inactive replica first, and add it again afterwards.",
		"resource 'web01' on node 'n3': LINSTOR was deleting it; here it is an ordinary replica again. Delete it again with 'resource delete n3 web01'.",
		"resource definition 'going': LINSTOR was deleting, restoring or cloning it; here it is what its replicas are. Look at it with 'resource list -r going', and delete it if it is not needed.",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

// TestRefused: half a document and what contradicts itself change nothing, and say why.
func TestRefused(t *testing.T) {
	good, err := os.ReadFile("testdata/linstor-1.33.3.json")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ text, want string }{
		"nothing":                  {"", "no complete JSON"},
		"half":                     {string(good[:len(good)/2]), "not a complete JSON document"},
		"something else":           {`{"format":"x"}`, "linstor_version"},
		"no tables":                {`{"linstor_version":"1"}`, "no table NODES"},
		"twice":                    {string(good) + string(good), "something follows"},
		"a number that is text":    {strings.Replace(string(good), `"vlm_size":65536`, `"vlm_size":"much"`, 1), "table VOLUME_DEFINITIONS"},
		"a pool that is not there": {strings.Replace(string(good), `"pool_name":"SAN","pool_dsp_name"`, `"pool_name":"SAM","pool_dsp_name"`, 1), "'SAN'"},
		"a group that is not there": {strings.Replace(string(good), `"resource_group_name":"BASIC","resource_group_dsp_name"`,
			`"resource_group_name":"BASE","resource_group_dsp_name"`, 1), "'BASIC'"},
		"a table less":             {strings.Replace(string(good), `"name":"LAYER_STORAGE_VOLUMES"`, `"name":"LAYER_ST"`, 1), "no table LAYER_STORAGE_VOLUMES"},
		"a size below zero":        {strings.Replace(string(good), `"vlm_size":65536`, `"vlm_size":-5`, 1), "size of -5 KiB"},
		"a replica on no node":     {strings.Replace(string(good), `"node_name":"N1","node_dsp_name"`, `"node_name":"N9","node_dsp_name"`, 1), "node 'N1'"},
		"a minor number for two":   {both(t, string(good), `"vlm_minor_nr":`), "minor number"},
		"a node id for two copies": {both(t, string(good), `"node_id":`), "node id"},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := adopt.Read(strings.NewReader(c.text))
			if err == nil {
				_, err = adopt.Convert(d, model.NewWorld().Begin(model.Env{}))
			}
			f, ok := apierror.As(err)
			if !ok || f.Correction == "" || !strings.Contains(f.Cause, strings.TrimPrefix(c.want, "no complete JSON")) {
				t.Errorf("%v", err)
			}
		})
	}
}
