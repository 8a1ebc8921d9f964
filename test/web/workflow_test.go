package web_test

import (
	"log/slog"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// TestWorkflows runs common user workflows in a real browser.
func TestWorkflows(t *testing.T) {
	b := startBrowser(t)
	t.Run("from an empty cluster to a volume", func(t *testing.T) {
		s := fixture.New(t)
		defer s.Close()
		m := s.AddNode("n1", 64<<20).Machine
		m.AddDisk("/dev/vdb", "b", 20<<30)
		simhost.NewLVM(m)
		p := openTab(t, b, s, "/")
		p.awaitText("Get started")
		p.click("Add node")
		p.fill("name", "n1")
		p.fill("address", "10.0.0.1")
		p.click("Show plan")
		p.click("Add node")
		p.click("Go to n1")
		p.awaitText("This node stores no data")
		p.click("Add storage")
		p.click("Create storage pool")
		p.fill("name", "pool")
		p.click("Show plan")
		p.click("Create storage pool")
		p.awaitText("Go to Storage")
		p.visit("/groups")
		p.click("New group")
		p.fill("name", "one")
		p.setValue("replicas", "1")
		p.click("Show plan")
		p.click("Create group")
		p.awaitText("'one' created")
		p.visit("/do/spawn?group=one")
		p.fill("name", "web")
		p.fill("size", "1G")
		p.click("Show plan")
		p.awaitText("Planned changes")
		p.click("Create volume")
		p.click("Go to web")
		p.awaitText("Healthy")
	})
	t.Run("node goes offline and returns", func(t *testing.T) {
		s := fixture.New(t, "n1", "n2")
		defer s.Close()
		s.CreateGroup("pair", 2)
		s.Spawn("pair", 1<<20, "web")
		p := openTab(t, b, s, "/")
		p.awaitText("The volume is healthy.")
		s.Node("n2").Stop()
		p.awaitText("Node n2 is offline")
		p.await("the alert badge", `document.querySelector("nav .badge")`)
		s.Node("n2").Start(slog.New(slog.DiscardHandler))
		p.awaitNoText("Node n2 is offline")
		s.StopController()
		p.srv.CloseClientConnections()
		p.awaitText("Not connected to the controller since")
		s.StartController()
		p.awaitNoText("Not connected to the controller since")
	})
	t.Run("resolve a split brain", func(t *testing.T) {
		s := fixture.New(t, "n1", "n2")
		defer s.Close()
		s.CreateGroup("pair", 2)
		s.Spawn("pair", 1<<20, "web")
		s.CauseSplitBrain("web", "n1", "n2")
		p := openTab(t, b, s, "/")
		p.click("View diagnosis")
		p.click("Keep the data of n2")
		p.setValue("keep", "no") // do not keep a safety snapshot of the discarded data
		p.click("Show plan")
		p.fill("confirm", "web")
		p.click("Reconnect replicas")
		p.click("Go to web")
		p.awaitText("Healthy")
	})
	t.Run("evacuate a node with the keyboard", func(t *testing.T) {
		s := fixture.New(t, "n1", "n2", "n3")
		defer s.Close()
		s.CreateGroup("pair", 2)
		s.Spawn("pair", 1<<20, "web")
		from := s.DiskfulNodes("web")[0]
		p := openTab(t, b, s, "/")
		p.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(chromedp.ModifierCtrl)), chromedp.KeyEvent(from+kb.Enter),
			chromedp.WaitVisible(chromedp.CSS(".hits a")))
		p.do(chromedp.Focus(chromedp.CSS(".hits a")), chromedp.KeyEvent(kb.Enter))
		p.awaitText("Failure impact")
		p.do(chromedp.Focus(chromedp.CSS(".actions a")), chromedp.KeyEvent(kb.Enter))
		p.awaitText("Planned changes")
		p.do(chromedp.Focus(chromedp.CSS("button[value=do]")), chromedp.KeyEvent(kb.Enter))
		p.awaitText("Go to " + from)
		s.Await("the volume has moved", func(w *model.World) bool {
			d, _ := w.Definitions.Get("web")
			_, exists := w.Resources.Get("web", from)
			return !exists && health.Of(w, d).State == health.StateHealthy
		})
	})
	t.Run("grow a volume without JavaScript", func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.CreateGroup("one", 1)
		s.Spawn("one", 1<<20, "web")
		p := openTab(t, b, s, "/volumes")
		if _, err := chromedp.Call(p.ctx, emulation.SetScriptExecutionDisabled,
			emulation.SetScriptExecutionDisabledParams{Value: true}); err != nil {
			t.Fatal(err)
		}
		p.visit("/volumes/web")
		p.click("Grow")
		p.fill("size", "2G")
		p.click("Show plan")
		p.click("Grow volume")
		p.click("Go to web")
		p.awaitText("2 GiB")
		if _, err := chromedp.Call(p.ctx, emulation.SetScriptExecutionDisabled,
			emulation.SetScriptExecutionDisabledParams{}); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("select several volumes with the keyboard", func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.CreateGroup("one", 1)
		s.Spawn("one", 1<<20, "mail", "web")
		p := openTab(t, b, s, "/volumes")
		p.await("the list", `document.querySelector(".pick")`)
		p.do(chromedp.KeyEvent("jxjx")) // j moves to the next row, and x selects it
		p.await("two selected volumes", `document.querySelectorAll("tbody :checked").length === 2`)
		p.click("Snapshot")
		p.awaitText("Take a snapshot of 2 volumes")
		p.fill("name", "both")
		p.click("Show plan")
		p.click("Take snapshot")
		p.awaitText("Go to Volumes")
		s.Await("both volumes have a snapshot", func(w *model.World) bool {
			_, hasMail := w.Snapshots.Get("mail", "both")
			_, hasWeb := w.Snapshots.Get("web", "both")
			return hasMail && hasWeb
		})
	})
	t.Run("start an action from the search", func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.CreateGroup("one", 1)
		s.Spawn("one", 1<<20, "web")
		p := openTab(t, b, s, "/nodes")
		p.await("the page", `document.querySelector(".search")`)
		p.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(chromedp.ModifierCtrl)), chromedp.KeyEvent("grow web"))
		p.await("a suggestion", `document.querySelector("#suggestions a")`)
		p.do(chromedp.KeyEvent(kb.ArrowDown), chromedp.KeyEvent(kb.Enter))
		p.awaitText("Currently 1 GiB")
		p.do(chromedp.Evaluate[chromedp.Void](`document.activeElement.blur()`), chromedp.KeyEvent("?"))
		p.awaitText("search for objects and actions")
	})
	t.Run("form input survives a controller restart", func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.CreateGroup("one", 1)
		s.Spawn("one", 1<<20, "web")
		p := openTab(t, b, s, "/do/grow?volume=web")
		p.fill("size", "3G")
		s.StopController()
		p.srv.CloseClientConnections()
		p.click("Show plan")
		p.awaitText("Nothing was sent")
		s.StartController()
		p.click("Show plan")
		p.click("Grow volume")
		p.click("Go to web")
		p.awaitText("3 GiB")
	})
}
