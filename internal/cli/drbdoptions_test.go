package cli

import (
	"os"
	"strings"
	"testing"
)

func TestDRBDTableIsComplete(t *testing.T) {
	data, err := os.ReadFile("../shared/model/prop/testdata/interface.tsv")
	if err != nil {
		t.Fatal(err)
	}
	known, options := map[string]bool{}, 0
	for _, o := range drbdOptions() {
		known[o.Name], known[o.Flag()] = true, true
	}
	for line := range strings.Lines(string(data)) {
		f := strings.Split(strings.TrimRight(line, "\n"), "\t")
		if len(f) != 6 || f[4] == "" {
			continue
		}
		if options++; !known[f[4]] {
			t.Errorf("%s: option %s is missing", f[5], f[4])
		}
	}
	if options != 91 {
		t.Errorf("interface.tsv lists %d DRBD options, want 91", options)
	}
}

func TestDRBDOptionsAreDistinct(t *testing.T) {
	seen := map[string]bool{}
	for _, o := range drbdOptions() {
		if seen[o.Flag()] {
			t.Errorf("--%s is declared twice", o.Flag())
		}
		seen[o.Flag()] = true
	}
}

func TestDRBDOptionValue(t *testing.T) {
	find := func(name string) DRBDOption {
		for _, o := range drbdOptions() {
			if o.Name == name {
				return o
			}
		}
		t.Fatalf("no option %s", name)
		return DRBDOption{}
	}
	tests := []struct{ name, text, want string }{
		{"max-buffers", "8K", "8192"}, {"max-buffers", "3000", "3000"}, {"sndbuf-size", "1M", "1048576"},
		{"c-max-rate", "102400", "100"}, {"c-max-rate", "4M", "4096"}, {"c-fill-target", "1M", "2048"},
		{"quorum", "majority", "majority"}, {"quorum", "3", "3"}, {"verify-alg", "sha1", "sha1"},
	}
	for _, tt := range tests {
		if got, err := find(tt.name).parseValue(tt.text); err != nil || got != tt.want {
			t.Errorf("%s %s: %q, %v, want %q", tt.name, tt.text, got, err, tt.want)
		}
	}
	for _, bad := range [][2]string{{"max-buffers", "1"}, {"max-buffers", "x"}, {"c-min-rate", "250"},
		{"ping-int", "1K"}, {"quorum", "99"}, {"sndbuf-size", "9999999999999T"}} {
		if got, err := find(bad[0]).parseValue(bad[1]); err == nil {
			t.Errorf("%s %s: got %q, want an error", bad[0], bad[1], got)
		}
	}
}
