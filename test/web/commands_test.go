package web_test

import (
	"html"
	"net/url"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

func TestEveryCommandGetsTheProgramName(t *testing.T) {
	for _, c := range all.Commands() {
		rest := c.Name + " x' for '" + c.Name + "' or 'holdfast status'."
		if got, want := page.WithProgramName("Run '"+rest), "Run 'holdfast "+rest; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCorrectionsNameTheProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.CreateGroup("one", 1)
		s.Spawn("one", 1<<20, "db")
		s.Must("POST", "/v1/resource-definitions/db/snapshots", v1.Snapshot{Name: "kept"})
		form := url.Values{"volume": {"db"}, "confirm": {"delete"}}
		refusal := visit(s, "POST", "/do/delete-volume", form).Body.String()
		wantText(t, html.UnescapeString(refusal), "'holdfast volume delete db")
	})
}
