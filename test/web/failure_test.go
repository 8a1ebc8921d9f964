package web_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// clusterWithVolume returns a cluster with the volume "web".
func clusterWithVolume(t *testing.T, replicas int, nodes ...string) *fixture.Fixture {
	s := fixture.New(t, nodes...)
	s.CreateGroup("some", replicas)
	s.Spawn("some", 1<<20, "web")
	return s
}

// TestFailureWorkflows runs the workflows for handling failures in a real browser.
func TestFailureWorkflows(t *testing.T) {
	b := startBrowser(t)
	t.Run("move a replica on a phone", func(t *testing.T) {
		s := clusterWithVolume(t, 2, "n1", "n2", "n3")
		defer s.Close()
		before := s.DiskfulNodes("web")
		p := openTab(t, b, s, "/volumes/web")
		p.do(chromedp.EmulateViewport(360, 800))
		p.click("Move")
		p.click("Show plan")
		p.awaitText("Planned changes")
		p.await("a plan that fits the screen", `document.documentElement.scrollWidth <= 360`)
		p.click("Move replica")
		p.click("Go to web")
		s.Await("the replica has moved", func(w *model.World) bool {
			return slices.ContainsFunc(before, func(n string) bool {
				_, exists := w.Resources.Get("web", n)
				return !exists
			})
		})
		p.awaitText("Healthy")
	})
	t.Run("nearly full pool", func(t *testing.T) {
		s := clusterWithVolume(t, 1, "n1")
		defer s.Close()
		p := openTab(t, b, s, "/")
		s.Node("n1").Machine.Fill("/pool", 4<<30)
		s.Spawn("some", 1<<10, "small") // the volume's report includes the pool's space
		p.awaitText("Nearly full")
		p.click("View pool")
		p.await("a colored usage bar",
			`location.pathname === "/storage" && document.querySelector(".bar.attention, .bar.bad")`)
	})
	t.Run("proxy interrupts the event stream", func(t *testing.T) {
		s := clusterWithVolume(t, 1, "n1")
		defer s.Close()
		p := openTab(t, b, s, "/volumes/web")
		p.badGateway.Store(true)
		p.srv.CloseClientConnections()
		p.await("the browser to close the stream", `source.readyState === EventSource.CLOSED`)
		p.awaitText("Not connected to the controller since")
		p.badGateway.Store(false)
		p.await("a new stream", `source.readyState === EventSource.OPEN`)
		p.awaitNoText("Not connected")
		s.Must("DELETE", "/v1/resource-definitions/web", nil)
		p.awaitText("“web” was not found.")
	})
	t.Run("abort, retry and verify a backup", func(t *testing.T) {
		s := clusterWithVolume(t, 1, "n1")
		defer s.Close()
		s.CreateRemote()
		p := openTab(t, b, s, "/protection")
		backUp := func(button string, uploadErr error) {
			s.Bucket.Fail(func(op, _ string) error { return map[string]error{"PutPart": uploadErr}[op] })
			p.click(button)
			p.click("Show plan")
			p.click("Start backup")
			p.click("Go to Protection")
		}
		backUp("Back up", shippingtest.ErrConnectionLost)
		p.awaitText("99 %")
		p.click("Abort")
		p.click("Abort transfers")
		p.click("Go to Protection")
		p.awaitText("Backups by volume")
		p.awaitNoText("In progress")
		backUp("Back up", fmt.Errorf("the bucket is full: %w", shipping.ErrPermanent))
		p.awaitText("the bucket is full")
		p.visit("/activity")
		backUp("Retry backup", nil)
		p.awaitText("never verified")
		p.click("Verify")
		p.click("Start restore test")
		p.click("Go to Protection")
		p.awaitText("All volumes are backed up.")
		p.awaitNoText("never verified")
	})
	t.Run("dark scheme persists", func(t *testing.T) {
		s := clusterWithVolume(t, 1, "n1")
		defer s.Close()
		p := openTab(t, b, s, "/settings")
		const dark = `getComputedStyle(document.body).backgroundColor === "rgb(16, 22, 28)"`
		p.setValue("scheme", "dark")
		p.click("Apply")
		p.await("a dark page", dark)
		p.visit("/volumes")
		p.await("a dark list", dark)
	})
}

// TestSchedulesAndRemotes checks that the actions on the protection page take effect, and that showing a plan
// does not.
func TestSchedulesAndRemotes(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	s.CreateRemote()
	submitConfirmed(t, s, "/do/add-schedule", url.Values{"name": {"nightly"}, "full": {"0 2 1 1 *"}, "keep": {"3"}})
	if got, ok := s.World().Schedules.Get("nightly"); !ok || *got.KeepRemote != 3 {
		t.Fatalf("schedule: %+v", got)
	}
	for verb, want := range map[string]string{"enable": ">Unschedule<", "disable": ">Schedule<"} {
		submitConfirmed(t, s, "/do/"+verb+"-schedule", url.Values{
			"volume":   {"web"},
			"schedule": {"nightly"},
			"remote":   {"offsite"},
		})
		if page := visit(s, "GET", "/protection", nil).Body.String(); !strings.Contains(page, want) ||
			!strings.Contains(page, "No volume has a backup") {
			t.Errorf("after %s: %s", verb, page)
		}
	}
	if visit(s, "GET", "/do/delete-remote?remote=offsite", nil); s.World().Remotes.Len() != 1 {
		t.Fatal("showing the plan deleted the remote")
	}
	submitConfirmed(t, s, "/do/delete-schedule", url.Values{"schedule": {"nightly"}})
	submitConfirmed(t, s, "/do/delete-remote", url.Values{"remote": {"offsite"}})
	if w := s.World(); w.Remotes.Len()+w.Schedules.Len() != 0 {
		t.Error("the remote or the schedule still exists")
	}
}

// TestOfflineNodeWithLastReplica checks that the page on which a node can be declared lost names the volumes
// that would be lost.
func TestOfflineNodeWithLastReplica(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	s.Node("n1").Stop()
	s.Await("the node is offline", func(w *model.World) bool { return status.Cluster(w).Nodes.Online == 0 })
	if page := visit(s, "GET", "/nodes/n1", nil).
		Body.String(); !strings.Contains(page, `Without data</dt><dd><a href="/volumes/web">`) {
		t.Errorf("the page does not name the volume: %s", page)
	}
}
