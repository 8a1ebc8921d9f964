package web_test

import (
	"log/slog"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// TestJourneys does in a real browser what people come for.
func TestJourneys(t *testing.T) {
	b := browser(t)
	t.Run("from an empty cluster to a volume", func(t *testing.T) {
		s := fixture.New(t)
		defer s.Close()
		m := s.AddNode("n1", 64<<20).Machine
		m.AddDisk("/dev/vdb", "b", 20<<30)
		simhost.NewLVM(m)
		p := open(t, b, s, "/")
		p.see("Three steps to the first volume")
		p.click("Add a node")
		p.fill("name", "n1")
		p.fill("address", "10.0.0.1")
		p.click("Show the plan")
		p.click("Add the node")
		p.click("Go to n1")
		p.see("Nothing is stored here")
		p.click("Use a free disk")
		p.click("Make a storage pool")
		p.fill("name", "pool")
		p.click("Show the plan")
		p.click("Make the pool")
		p.see("Go to Storage")
		p.visit("/groups")
		p.click("New group")
		p.fill("name", "one")
		p.choose("copies", "1")
		p.click("Show the plan")
		p.click("Make the group")
		p.see("'one' created")
		p.visit("/do/spawn?group=one")
		p.fill("name", "web")
		p.fill("size", "1G")
		p.click("Show the plan")
		p.see("What will happen")
		p.click("Make the volume")
		p.click("Go to web")
		p.see("Healthy")
	})
	t.Run("a node goes and comes back", func(t *testing.T) {
		s := fixture.New(t, "n1", "n2")
		defer s.Close()
		s.Group("pair", 2)
		s.Spawn("pair", 1<<20, "web")
		p := open(t, b, s, "/")
		p.see("The volume has all its copies.")
		s.Node("n2").Stop()
		p.see("Node n2 is not heard from")
		s.Node("n2").Start(slog.New(slog.DiscardHandler))
		p.gone("Node n2 is not heard from")
		s.StopController()
		p.srv.CloseClientConnections()
		p.see("Not connected to the controller since")
		s.StartController()
		p.gone("Not connected to the controller since")
	})
	t.Run("a split brain is solved", func(t *testing.T) {
		s := fixture.New(t, "n1", "n2")
		defer s.Close()
		s.Group("pair", 2)
		s.Spawn("pair", 1<<20, "web")
		s.Split("web", "n1", "n2")
		p := open(t, b, s, "/")
		p.click("See the diagnosis")
		p.click("Keep the data of n2")
		p.choose("keep", "no")
		p.click("Show the plan")
		p.fill("confirm", "web")
		p.click("Join the nodes")
		p.click("Go to web")
		p.see("Healthy")
	})
	t.Run("a node is evacuated, by keyboard alone", func(t *testing.T) {
		s := fixture.New(t, "n1", "n2", "n3")
		defer s.Close()
		s.Group("pair", 2)
		s.Spawn("pair", 1<<20, "web")
		from := s.Nodes("web")[0]
		p := open(t, b, s, "/")
		p.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(chromedp.ModifierCtrl)), chromedp.KeyEvent(from+kb.Enter), chromedp.WaitVisible(chromedp.CSS(".hits a")))
		p.do(chromedp.Focus(chromedp.CSS(".hits a")), chromedp.KeyEvent(kb.Enter))
		p.see("If it fails now")
		p.do(chromedp.Focus(chromedp.CSS(".actions a")), chromedp.KeyEvent(kb.Enter))
		p.see("What will happen")
		p.do(chromedp.Focus(chromedp.CSS("button[value=do]")), chromedp.KeyEvent(kb.Enter))
		p.see("Go to " + from)
		s.Await("the volume has moved", func(w *model.World) bool {
			d, _ := w.Definitions.Get("web")
			_, still := w.Resources.Get("web", from)
			return !still && alerts.HealthOf(w, d).State == alerts.StateHealthy
		})
	})
	t.Run("a volume grows without any script", func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.Group("one", 1)
		s.Spawn("one", 1<<20, "web")
		p := open(t, b, s, "/volumes")
		if _, err := chromedp.Call(p.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}); err != nil {
			t.Fatal(err)
		}
		p.visit("/volumes/web")
		p.click("Grow")
		p.fill("size", "2G")
		p.click("Show the plan")
		p.click("Grow it")
		p.click("Go to web")
		p.see("2 GiB")
		if _, err := chromedp.Call(p.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{}); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("several volumes at once, by keyboard alone", func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.Group("one", 1)
		s.Spawn("one", 1<<20, "mail", "web")
		p := open(t, b, s, "/volumes")
		p.await("the list", `document.querySelector(".pick")`)
		p.do(chromedp.KeyEvent("jxjx"))
		p.await("two selected volumes", `document.querySelectorAll("tbody :checked").length === 2`)
		p.click("Snapshot")
		p.see("Take a snapshot of 2 volumes")
		p.fill("name", "both")
		p.click("Show the plan")
		p.click("Take the snapshot")
		p.see("Go to Volumes")
		s.Await("both have a snapshot", func(w *model.World) bool {
			_, one := w.Snapshots.Get("mail", "both")
			_, other := w.Snapshots.Get("web", "both")
			return one && other
		})
	})
	t.Run("the search does things", func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.Group("one", 1)
		s.Spawn("one", 1<<20, "web")
		p := open(t, b, s, "/nodes")
		p.await("the page", `document.querySelector(".search")`)
		p.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(chromedp.ModifierCtrl)), chromedp.KeyEvent("grow web"))
		p.await("a hit", `document.querySelector("#found a")`)
		p.do(chromedp.KeyEvent(kb.ArrowDown), chromedp.KeyEvent(kb.Enter))
		p.see("now 1 GiB")
		p.do(chromedp.Evaluate[chromedp.Void](`document.activeElement.blur()`), chromedp.KeyEvent("?"))
		p.see("search for objects and actions")
	})
	t.Run("a form outlives the controller", func(t *testing.T) {
		s := fixture.New(t, "n1")
		defer s.Close()
		s.Group("one", 1)
		s.Spawn("one", 1<<20, "web")
		p := open(t, b, s, "/do/grow?volume=web")
		p.fill("size", "3G")
		s.StopController()
		p.srv.CloseClientConnections()
		p.click("Show the plan")
		p.see("Nothing was sent")
		s.StartController()
		p.click("Show the plan")
		p.click("Grow it")
		p.click("Go to web")
		p.see("3 GiB")
	})
}
