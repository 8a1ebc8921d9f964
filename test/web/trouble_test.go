package web_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// withVolume is a cluster with the volume "web".
func withVolume(t *testing.T, copies int, nodes ...string) *fixture.Scene {
	s := fixture.New(t, nodes...)
	s.Group("some", copies)
	s.Spawn("some", 1<<20, "web")
	return s
}

// TestJourneysInTrouble does in a real browser what people do at night.
func TestJourneysInTrouble(t *testing.T) {
	b := browser(t)
	t.Run("a copy is moved on a phone", func(t *testing.T) {
		s := withVolume(t, 2, "n1", "n2", "n3")
		defer s.Close()
		before := s.Nodes("web")
		p := open(t, b, s, "/volumes/web")
		p.do(chromedp.EmulateViewport(360, 800))
		p.click("Move")
		p.click("Show the plan")
		p.see("What will happen")
		p.await("a plan that fits the screen", `document.documentElement.scrollWidth <= 360`)
		p.click("Move the copy")
		p.click("Go to web")
		s.Await("the copy has moved", func(w *model.World) bool {
			return slices.ContainsFunc(before, func(n string) bool { _, still := w.Resources.Get("web", n); return !still })
		})
		p.see("Healthy")
	})
	t.Run("a pool is nearly full", func(t *testing.T) {
		s := withVolume(t, 1, "n1")
		defer s.Close()
		p := open(t, b, s, "/")
		s.Node("n1").Machine.Fill("/pool", 4<<30)
		s.Spawn("some", 1<<10, "small") // the pool's space travels with the volume's report
		p.see("Nearly full")
		p.click("See the pool")
		p.await("a bar in colour", `location.pathname === "/storage" && document.querySelector(".bar.attention, .bar.bad")`)
	})
	t.Run("a proxy cuts the stream", func(t *testing.T) {
		s := withVolume(t, 1, "n1")
		defer s.Close()
		p := open(t, b, s, "/volumes/web")
		p.badGateway.Store(true)
		p.srv.CloseClientConnections()
		p.await("the browser giving the stream up", `source.readyState === EventSource.CLOSED`)
		p.see("Not connected to the controller since")
		p.badGateway.Store(false)
		p.await("a new stream", `source.readyState === EventSource.OPEN`)
		p.gone("Not connected")
		s.Must("DELETE", "/v1/resource-definitions/web", nil)
		p.see("There is no “web” here.")
	})
	t.Run("a backup is aborted, fails, is repeated and verified", func(t *testing.T) {
		s := withVolume(t, 1, "n1")
		defer s.Close()
		s.Remote()
		p := open(t, b, s, "/protection")
		backUp := func(button string, fault error) {
			s.Bucket.Fail(func(op, _ string) error { return map[string]error{"PutPart": fault}[op] })
			p.click(button)
			p.click("Show the plan")
			p.click("Back it up")
			p.click("Go to Protection")
		}
		backUp("Back up", shippingtest.ErrConnectionLost)
		p.see("99 %")
		p.click("Abort")
		p.click("Abort them")
		p.click("Go to Protection")
		p.see("What would be left")
		p.gone("Under way")
		backUp("Back up", fmt.Errorf("the bucket is full: %w", shipping.ErrPermanent))
		p.see("the bucket is full")
		p.visit("/activity")
		backUp("Repeat the backup", nil)
		p.see("never verified")
		p.click("Verify")
		p.click("Restore it on trial")
		p.click("Go to Protection")
		p.see("All volumes are backed up.")
		p.gone("never verified")
	})
	t.Run("dark is chosen, and stays", func(t *testing.T) {
		s := withVolume(t, 1, "n1")
		defer s.Close()
		p := open(t, b, s, "/settings")
		const dark = `getComputedStyle(document.body).backgroundColor === "rgb(16, 22, 28)"`
		p.choose("scheme", "dark")
		p.click("Use them")
		p.await("a dark page", dark)
		p.visit("/volumes")
		p.await("a dark list", dark)
	})
}

// TestSchedulesAndRemotes: what the page Protection offers is done, and never by looking at its plan.
func TestSchedulesAndRemotes(t *testing.T) {
	s := withVolume(t, 1, "n1")
	defer s.Close()
	s.Remote()
	confirmed(t, s, "/do/add-schedule", url.Values{"name": {"nightly"}, "full": {"0 2 1 1 *"}, "keep": {"3"}})
	if got, ok := s.World().Schedules.Get("nightly"); !ok || *got.KeepRemote != 3 {
		t.Fatalf("schedule: %+v", got)
	}
	for verb, want := range map[string]string{"enable": ">Unschedule<", "disable": ">Schedule<"} {
		confirmed(t, s, "/do/"+verb+"-schedule", url.Values{"volume": {"web"}, "schedule": {"nightly"}, "remote": {"offsite"}})
		if page := visit(s, "GET", "/protection", nil).Body.String(); !strings.Contains(page, want) || !strings.Contains(page, "No volume has a backup") {
			t.Errorf("after %s: %s", verb, page)
		}
	}
	if visit(s, "GET", "/do/delete-remote?remote=offsite", nil); s.World().Remotes.Len() != 1 {
		t.Fatal("the plan has deleted the remote")
	}
	confirmed(t, s, "/do/delete-schedule", url.Values{"schedule": {"nightly"}})
	confirmed(t, s, "/do/delete-remote", url.Values{"remote": {"offsite"}})
	if w := s.World(); w.Remotes.Len()+w.Schedules.Len() != 0 {
		t.Error("the remote or the schedule is left")
	}
}

// TestAbsentNodeWithTheOnlyCopy: beside the button that declares a node lost, its page names what would be lost.
func TestAbsentNodeWithTheOnlyCopy(t *testing.T) {
	s := withVolume(t, 1, "n1")
	defer s.Close()
	s.Node("n1").Stop()
	s.Await("the node is away", func(w *model.World) bool { return alerts.Status(w).Nodes.Online == 0 })
	if page := visit(s, "GET", "/nodes/n1", nil).Body.String(); !strings.Contains(page, `Without data</dt><dd><a href="/volumes/web">`) {
		t.Errorf("the page does not name the volume: %s", page)
	}
}
