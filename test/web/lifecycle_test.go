package web_test

import (
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// apply fills in the named fields of the open form, shows its plan, and executes it with the given button.
func (p *tab) apply(button string, input ...string) {
	p.t.Helper()
	for pair := range slices.Chunk(input, 2) {
		p.setValue(pair[0], pair[1])
	}
	p.click("Show plan")
	p.await("the plan", `document.querySelector(".plan")`)
	p.click(button)
	p.await("the result", `document.querySelector(".notice.done") && !document.querySelector(".notice.bad")`)
}

// TestVolumeLifecycle takes a volume through its whole life in a real browser, using only the links of the pages.
func TestVolumeLifecycle(t *testing.T) {
	b := startBrowser(t)
	s := fixture.New(t, "n1", "n2", "n3")
	defer s.Close()
	s.CreateGroup("pair", 2)
	s.CreateRemote()
	p := openTab(t, b, s, "/volumes")
	start := func(path, link string) {
		t.Helper()
		p.visit(path)
		p.click(link)
		p.await("the form", `document.querySelector(".action-form")`)
	}

	start("/volumes", "New volume")
	p.apply("Create volume", "name", "web", "size", "1G", "group", "pair")
	s.AwaitState("web", health.StateHealthy)
	start("/volumes/web", "Grow")
	p.apply("Grow volume", "size", "2G")
	p.click("Go to web")
	p.awaitText("2 GiB ·")

	start("/volumes/web", "Clone")
	p.apply("Clone volume", "name", "cloned")
	s.AwaitState("cloned", health.StateHealthy)
	start("/volumes/web", "Snapshot")
	p.apply("Take snapshot", "name", "before")
	start("/volumes/web", "Restore as new volume")
	p.apply("Restore as new volume", "name", "restored")
	s.AwaitState("restored", health.StateHealthy)

	start("/volumes/web", "Back up now")
	p.apply("Start backup")
	awaitTransfers(s)
	p.visit("/protection")
	p.click("Browse")
	p.click("Restore as new volume")
	p.apply("Start restore", "name", "recovered")
	awaitTransfers(s)
	s.AwaitState("recovered", health.StateHealthy)

	from := s.DiskfulNodes("restored")[0]
	start("/volumes/restored", "Move")
	p.apply("Move replica")
	s.Await("the replica has moved", func(w *model.World) bool {
		_, exists := w.Resources.Get("restored", from)
		return !exists
	})

	start("/volumes/restored", "Delete")
	p.fill("confirm", "restored")
	p.click("Delete with all data")
	s.Await("the volume is deleted", func(w *model.World) bool {
		_, exists := w.Definitions.Get("restored")
		return !exists
	})
	start("/storage", "Restore")
	p.apply("Restore volume")
	s.AwaitState("restored", health.StateHealthy)
}
