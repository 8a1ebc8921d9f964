package all_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
)

// TestMatchesLinstorClient runs the commands in testdata/recorded/commands.txtar against the responses in
// answers.txtar. Both files were recorded from LINSTOR 1.33.3 and its client 1.27.0. Each section of
// commands.txtar is named after the exit code and the command. It holds the expected output, or "answer of
// REQUEST" if the output is the response to REQUEST wrapped in an array. The test compares columns, cells,
// JSON and exit codes, but not widths, colors or the text around tables. Commands for which the linstor
// client has a bug were left out.
func TestMatchesLinstorClient(t *testing.T) {
	responses := recordedResponses(t)
	server := httptest.NewServer(responses.handler(t))
	defer server.Close()
	commands, err := txtar.ParseFile("testdata/recorded/commands.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range commands.Files {
		wantCode, line, _ := strings.Cut(f.Name, " ")
		t.Run(line, func(t *testing.T) {
			var out, stderr bytes.Buffer
			app := &cli.App{
				Prog:     "linstor",
				Version:  "linstor-client 1.0.0",
				Commands: all.Commands(),
				Env:      recordedEnv(t, server, &out, &stderr),
			}
			code := app.Run(context.Background(), append([]string{"--no-color"}, strings.Fields(line)...))
			if fmt.Sprint(code) != wantCode {
				t.Errorf("exit code %d, want %s\n%s", code, wantCode, stderr.String())
			}
			if strings.HasPrefix(line, "-m ") {
				want := f.Data
				if request, ok := strings.CutPrefix(strings.TrimSpace(string(want)), "answer of "); ok {
					want = slices.Concat([]byte("["), responses[request].Data, []byte("]"))
				}
				compareJSON(t, want, out.Bytes())
				return
			}
			if diff := cmp.Diff(tableRows(withDifferences(f.Data)), tableRows(out.String())); diff != "" {
				t.Errorf("the output differs (-recorded +got):\n%s", diff)
			}
		})
	}
}

// withDifferences applies the deliberate differences of test/guide/testdata/differences.txt to a recorded table.
func withDifferences(recorded []byte) string {
	return strings.NewReplacer("| 21474836480 ", "| 20 GiB ", "| 274877906944 ", "| 256 GiB ").Replace(string(recorded))
}

// recordedEnv returns an environment without a terminal, with the clock set to the time of the recording.
func recordedEnv(t *testing.T, server *httptest.Server, out, stderr io.Writer) cli.Env {
	vars := map[string]string{"LS_CONTROLLERS": server.Listener.Addr().String()}
	errNoTerminal := errors.New("there is no terminal")
	return cli.Env{
		Out: out, Err: stderr, In: strings.NewReader(""), Getenv: func(k string) string { return vars[k] }, Width: 80,
		Now: func() time.Time { return time.Date(2026, 12, 18, 17, 10, 0, 0, time.UTC) }, Sleep: func(time.Duration) {},
		Files:        cli.Files{Root: t.TempDir()},
		ReadPassword: func(string) (string, error) { return "", errNoTerminal },
		Edit:         func([]byte) ([]byte, error) { return nil, errNoTerminal },
		LookupHost:   func(string) ([]string, error) { return nil, errNoTerminal },
	}
}

// responseMap holds the responses from testdata/recorded/answers.txtar, keyed by method and request URI. The
// name of each section starts with the HTTP status.
type responseMap map[string]txtar.File

func recordedResponses(t *testing.T) responseMap {
	responses, err := txtar.ParseFile("testdata/recorded/answers.txtar")
	if err != nil {
		t.Fatal(err)
	}
	out := responseMap{}
	for _, f := range responses.Files {
		_, request, _ := strings.Cut(f.Name, " ")
		out[request] = f
	}
	return out
}

func (a responseMap) handler(t *testing.T) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		uri, err := url.PathUnescape(r.RequestURI)
		f, ok := a[r.Method+" "+uri]
		if err != nil || !ok {
			t.Errorf("no response was recorded for %s %s", r.Method, uri)
		}
		status := http.StatusNotFound
		_, _ = fmt.Sscan(f.Name, &status)
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_, _ = w.Write(f.Data)
	}
}

func compareJSON(t *testing.T, recorded, actual []byte) {
	t.Helper()
	var want, got any
	if err := json.Unmarshal(recorded, &want); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(actual, &got); err != nil {
		t.Fatalf("%v in:\n%s", err, actual)
	}
	if diff := cmp.Diff(normalize(want), normalize(got)); diff != "" {
		t.Errorf("the JSON differs (-recorded +got):\n%s", diff)
	}
}

// normalize removes message timestamps and sorts properties, which the v0 format lists in response order.
func normalize(v any) any {
	switch v := v.(type) {
	case map[string]any:
		delete(v, "created_at")
		for k := range v {
			v[k] = normalize(v[k])
		}
	case []any:
		for i := range v {
			v[i] = normalize(v[i])
		}
		slices.SortStableFunc(v, func(a, b any) int { return strings.Compare(propertyKey(a), propertyKey(b)) })
	}
	return v
}

func propertyKey(v any) string {
	m, _ := v.(map[string]any)
	key, _ := m["key"].(string)
	return key
}

// tableRows returns the rows of all tables in out, with spaces and borders normalized. If there is no table, it
// returns all lines.
func tableRows(out string) []string {
	var rows, lines []string
	for line := range strings.Lines(strings.TrimRight(out, "\n")) {
		line = strings.TrimRight(line, " \n")
		lines = append(lines, line)
		if !strings.HasPrefix(line, "|") || strings.Trim(line, "|=") == "" {
			continue
		}
		if strings.Trim(line, "|-") == "" {
			line = "|-|" // a separator is as wide as its table
		}
		parts := strings.Split(line, "|")
		for i := range parts {
			parts[i] = strings.Join(strings.Fields(parts[i]), " ")
		}
		rows = append(rows, strings.Join(parts, "|"))
	}
	if len(rows) == 0 {
		return lines
	}
	return rows
}
