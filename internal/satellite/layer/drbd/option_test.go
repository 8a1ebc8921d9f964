package drbd_test

import (
	"os"
	"strings"
	"testing"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// userOption describes a DRBD option as it is exposed to users.
type userOption struct{ key, kind, constraint, name string }

// userOptions returns all DRBD options that users can set.
func userOptions(t *testing.T) []userOption {
	t.Helper()
	data, err := os.ReadFile("../../../shared/model/prop/testdata/interface.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var out []userOption
	for line := range strings.Lines(string(data)) {
		if f := strings.Split(strings.TrimRight(line, "\n"), "\t"); len(f) == 6 && f[4] != "" {
			out = append(out, userOption{f[0], f[1], f[2], f[4]})
		}
	}
	if len(out) != 91 {
		t.Fatalf("the table has %d options, want 91", len(out))
	}
	return out
}

var sectionOf = map[string]string{
	"Handlers":   "handlers",
	"Resource":   "options",
	"Net":        "net",
	"Disk":       "disk",
	"PeerDevice": "peer-device",
}

// TestOptionsKnown checks the option table against the properties that users can set.
func TestOptionsKnown(t *testing.T) {
	for _, f := range userOptions(t) {
		parts := strings.Split(f.key, "/")
		got, problem := newestTools.CheckOption(drbd.Section(sectionOf[parts[1]]), parts[2], "")
		if problem != "" && !drbd.IsReservedOption(f.name) {
			t.Errorf("%s is rejected: %s", f.key, problem)
		}
		if want := f.kind == "string" || f.kind == "symbol"; problem == "" && got.Quoted != want {
			t.Errorf("%s is quoted: %v, want %v", f.key, got.Quoted, want)
		}
	}
}

// TestOptionsReal checks that the installed drbdadm accepts every option that its version should support.
func TestOptionsReal(t *testing.T) {
	tools := realTools(t)
	dir := t.TempDir()
	for _, f := range userOptions(t) {
		if f.name == "resync-after" { // It refers to another volume, which would have to exist.
			continue
		}
		r := threeNodes()
		opts := []drbdlayer.Option{{Name: f.name, Value: sampleValue(f)}}
		switch strings.Split(f.key, "/")[1] {
		case "Handlers":
			r.Handlers = opts
		case "Resource":
			r.Options = opts
		case "Net":
			r.Net = opts
		case "Disk":
			r.Nodes[1].VolumeOptions = map[int][]drbdlayer.Option{0: opts}
		case "PeerDevice":
			r.Connections = []drbdlayer.Connection{{A: "alpha", B: "beta", PeerDevice: opts}}
		}
		file := renderConfig(t, r, tools)
		if _, problem := admDryRun(t, dir, file, r); problem != "" {
			t.Errorf("%s: %s", f.key, problem)
		}
		isImplied := f.name == "peer-tiebreaker" // its sample value is what older versions do anyway
		if !strings.Contains(string(file.Text), f.name) && len(file.Warnings) != 1 && !isImplied {
			t.Errorf("%s was omitted without a warning", f.key)
		}
	}
}

// Values that older tools reject are omitted with a warning.
func TestOptionsTooLarge(t *testing.T) {
	for value, fits := range map[string]bool{"10485760": true, "10M": true, "10485761": false, "11M": false,
		"128m": false, "20481s": false,
		"20480s": true, "1G": false, "0": true} {
		for tools, want := range map[*drbd.Tools]bool{&debianTools: fits, &newestTools: true} {
			r := threeNodes()
			r.Net = []drbdlayer.Option{{Name: "sndbuf-size", Value: value}}
			f := renderConfig(t, r, *tools)
			if got := strings.Contains(string(f.Text), "sndbuf-size"); got != want || (len(f.Warnings) == 0) != want {
				t.Errorf("%s for drbd-utils %s: written %v, warnings %q", value, tools.Utils, got, f.Warnings)
			}
		}
	}
}

func sampleValue(f userOption) string {
	first, _, _ := strings.Cut(f.constraint, "|")
	switch f.kind {
	case "boolean":
		return "yes"
	case "symbol":
		return first
	case "numeric-or-symbol":
		return "majority"
	case "range":
		minimum, _, _ := strings.Cut(first, "..")
		return minimum
	}
	return "abc"
}
