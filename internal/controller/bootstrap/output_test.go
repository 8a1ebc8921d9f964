package bootstrap

import (
	"strings"
	"testing"
)

func TestFindingsAreGroupedByHosts(t *testing.T) {
	var out strings.Builder
	in := &Installer{Out: &out, hosts: []*host{{target: "a"}, {target: "b"}, {target: "c"}}}
	in.printFindings([][]string{{"clock", "filter\nfix"}, {"disk", "clock", "filter\nfix"}, nil})
	if want := "\na, b:\n  clock\n  filter\n  fix\n\nb:\n  disk\n"; out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}
}
