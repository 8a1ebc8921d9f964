package main

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
)

// runCommand runs the command in this process.
func runCommand(t *testing.T, args ...string) (code int, out, errOut string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code = run(daemon.Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr}, args)
	return code, stdout.String(), stderr.String()
}

func TestExitCodes(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "linstor.toml"), []byte("[http]\nprt = 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	tests := map[string]struct {
		args     []string
		want     int
		wantText string
	}{
		"version":         {[]string{"-v"}, daemon.ExitOK, "holdfast-controller "},
		"help":            {[]string{"--help"}, daemon.ExitOK, "usage: holdfast-controller"},
		"unknown option":  {[]string{"--prt=1"}, daemon.ExitUsage, "unknown option -prt"},
		"unknown command": {[]string{"-c", t.TempDir(), "start"}, daemon.ExitUsage, `unknown command "start"`},
		"configuration": {[]string{"-c", dir}, daemon.ExitConfig,
			"linstor.toml:2: http.prt: is not a known setting; did you mean http.port?"},
		"certificate": {[]string{"-c", t.TempDir(), "--set", "https.enabled=true", "--set",
			"https.certificate=" + dir + "/x", "--set", "https.key=" + dir + "/x"},
			daemon.ExitConfig, dir + "/x"},
		"port in use": {
			[]string{"-c", t.TempDir(), "--memory-database", "-l", filepath.Join(dir, "log"), "--rest-bind",
				busy.Addr().String()}, daemon.ExitNetwork, "",
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			code, out, errOut := runCommand(t, tt.args...)
			if code != tt.want || !strings.Contains(out+errOut, tt.wantText) {
				t.Errorf("exit code %d, want %d with %q:\n%s%s", code, tt.want, tt.wantText, out, errOut)
			}
		})
	}
}

func TestConfigShow(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "linstor.toml")
	if err := os.WriteFile(file, []byte("[http]\nport = 3380\n[https]\nkeystore_password = \"hush\"\n"),
		0o600); err != nil {
		t.Fatal(err)
	}
	code, out, errOut := runCommand(t, "config", "show", "-c", dir)
	if _, other, _ := runCommand(t, "-c", dir, "config", "show"); other != out {
		t.Errorf("with the options first: %s", other)
	}
	if code != daemon.ExitOK || !strings.Contains(out, file+":2") ||
		!strings.Contains(errOut, "https.keystore_password: has no effect") {
		t.Errorf("exit code %d:\n%s%s", code, out, errOut)
	}
	if strings.Contains(out+errOut, "hush") {
		t.Error("the password is shown")
	}
	if code, out, _ = runCommand(t, "config", "show", "--json", "-c", dir); code != daemon.ExitOK ||
		!strings.Contains(out, `"value": 3380`) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if code, _, _ = runCommand(t, "config"); code != daemon.ExitUsage {
		t.Errorf("config without a subcommand: exit code %d", code)
	}
	// Invalid settings are shown too, and the exit code is the same as at startup.
	if err := os.WriteFile(file, []byte("[http]\nport = 99999\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out, errOut = runCommand(t, "config", "show", "-c", dir); code != daemon.ExitConfig ||
		!strings.Contains(out, "99999") || !strings.Contains(errOut, "out of range") {
		t.Errorf("exit code %d:\n%s%s", code, out, errOut)
	}
}

func TestDatabaseCommands(t *testing.T) {
	dir := t.TempDir()
	db, other, dump := filepath.Join(dir, "a.db"), filepath.Join(dir, "b.db"), filepath.Join(dir, "dump.json")
	// Ignore the host's own configuration.
	dbOptions := func(path string) []string { return []string{"-c", dir, "--set", "db.path=" + path} }
	empty := `{"format":"x"}`
	if err := os.WriteFile(filepath.Join(dir, "wrong.json"), []byte(empty), 0o600); err != nil {
		t.Fatal(err)
	}
	steps := []struct {
		name string
		args []string
		want int
	}{
		{"no subcommand", nil, daemon.ExitUsage},
		{"unknown subcommand", []string{"drop"}, daemon.ExitUsage},
		{"check of a missing database", append([]string{"check"}, dbOptions(db)...), daemon.ExitCritical},
		{
			"import of an unknown format", append(append([]string{"import"}, dbOptions(db)...),
				filepath.Join(dir, "wrong.json")), daemon.ExitCritical,
		},
		{"import without a file", append([]string{"import"}, dbOptions(db)...), daemon.ExitUsage},
	}
	for _, s := range steps {
		if code, out, errOut := runCommand(t, append([]string{"db"}, s.args...)...); code != s.want {
			t.Errorf("%s: exit code %d, want %d:\n%s%s", s.name, code, s.want, out, errOut)
		}
	}
	created, err := sqlite.Open(t.Context(), db, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if err := created.Close(); err != nil {
		t.Fatal(err)
	}
	steps = []struct {
		name string
		args []string
		want int
	}{
		{"check", append([]string{"check", "--json"}, dbOptions(db)...), daemon.ExitOK},
		{"repair", append([]string{"repair"}, dbOptions(db)...), daemon.ExitOK},
		{"export", append(append([]string{"export"}, dbOptions(db)...), dump), daemon.ExitOK},
		{"export does not overwrite", append(append([]string{"export"}, dbOptions(db)...), dump), daemon.ExitCritical},
		{"import", append(append([]string{"import"}, dbOptions(other)...), dump), daemon.ExitOK},
	}
	for _, s := range steps {
		if code, out, errOut := runCommand(t, append([]string{"db"}, s.args...)...); code != s.want {
			t.Errorf("%s: exit code %d, want %d:\n%s%s", s.name, code, s.want, out, errOut)
		}
	}
	if info, err := os.Stat(dump); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the export is readable by other users: %v, %v", info, err)
	}
}

// writeJournalEntry writes a journal entry to a database, as the controller does for every change.
func writeJournalEntry(t *testing.T, path string) {
	t.Helper()
	d, err := sqlite.Open(t.Context(), path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	lease, err := d.Lead(t.Context(), "controller", time.Now(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	snap, err := d.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Apply(t.Context(), lease, snap.Rev, []store.Change{{
		Kind: "journal",
		Key:  "0001",
		Data: []byte(`{}`),
	}}); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestAdoptLinstorExport inspects a LINSTOR database export, imports it and exports it back. After the
// import, the controller stays in safe mode until the user confirms.
func TestAdoptLinstorExport(t *testing.T) {
	dir := t.TempDir()
	linstor := filepath.Join("..", "..", "internal", "controller", "adopt", "testdata", "linstor-1.33.3.json")
	dbArgs := func(verb string) []string {
		return []string{"db", verb, "-c", dir, "--set", "db.path=" + filepath.Join(dir, "a.db"), linstor}
	}
	const found = "7 nodes, 17 storage pools, 7 resource groups, 19 resource definitions, 38 resources"
	if code, out, errOut := runCommand(t, "adopt", "inspect", linstor); code != daemon.ExitOK ||
		!strings.Contains(out, found) || !strings.Contains(out, "note: resource 'doomed' on node 'Delta'") {
		t.Errorf("inspect: exit code %d\n%s%s", code, out, errOut)
	}
	if code, out, errOut := runCommand(t, dbArgs("import")...); code != daemon.ExitOK ||
		!strings.Contains(out, found) || !strings.Contains(out, "will start in safe mode") {
		t.Errorf("import: exit code %d\n%s%s", code, out, errOut)
	}
	writeJournalEntry(t, filepath.Join(dir, "a.db"))
	exported := filepath.Join(dir, "back.json")
	if code, out, errOut := runCommand(t, append(dbArgs("export-linstor"), exported)...); code != daemon.ExitOK ||
		!strings.Contains(out, "7 nodes, 17 storage pools, 19 resource definitions, 38 resources") {
		t.Errorf("export-linstor: exit code %d\n%s%s", code, out, errOut)
	}
	if code, out, errOut := runCommand(t, "adopt", "inspect", exported); code != daemon.ExitOK ||
		!strings.Contains(out, found) {
		t.Errorf("inspect of the LINSTOR export: exit code %d\n%s%s", code, out, errOut)
	}
}

func TestClusterInitExitCodes(t *testing.T) {
	for options, want := range map[string]int{
		"--local --controllers 3":             2,
		"--local --nodes a,b":                 2,
		"--local --ssh false --release /nope": 2,
		"--nodes a --ssh false":               1,
	} {
		if code, _, out := runCommand(t, strings.Fields("cluster init "+options)...); code != want {
			t.Errorf("%s: exit code %d, want %d: %s", options, code, want, out)
		}
	}
}
