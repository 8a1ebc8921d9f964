package nfs

import (
	"strings"
	"testing"
)

// TestConfig checks that the default template and user templates are rendered for the volume, and that
// invalid names are rejected.
func TestConfig(t *testing.T) {
	e, err := New("pvc-1", "root_squash")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		DefaultTemplate: `Path = "` + DataDir + `pvc-1"`,
		`{{.DbusPrefix}} {{.Port}} {{.ExportID}} {{.Resource}} {{.Squash}}`: "holdfast 12049 1 pvc-1 root_squash",
		DefaultTemplate + "#": `RecoveryRoot = "` + StateDir + `pvc-1"`,
		`{{.Volume}}`:         "",
		`{{`:                  "",
	} {
		got, err := RenderConfig(text, e)
		if (err == nil) != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%s\nis rendered as %s, %v; want %q", text, got, err, want)
		}
	}
	for _, bad := range [][2]string{{"", "none"}, {"a/../b", "none"}, {"a", `none; Path = "/"`}} {
		if _, err := New(bad[0], bad[1]); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}
