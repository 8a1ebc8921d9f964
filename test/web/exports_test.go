package web_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

var (
	inputPattern  = regexp.MustCompile(`<input [^>]*name="([^"]*)"[^>]* value="([^"]*)"`)
	selectPattern = regexp.MustCompile(`<select [^>]*name="([^"]*)"[^>]*><option value="([^"]*)".*</select>`)
	chosenPattern = regexp.MustCompile(`<option value="([^"]*)" selected`)
)

// openForm returns what a browser would submit for a form after the user has set the given names and values.
func openForm(t *testing.T, s *fixture.Fixture, path string, input ...string) url.Values {
	t.Helper()
	got := visit(s, "GET", path, nil)
	if got.Code != http.StatusOK {
		t.Fatalf("%s: status = %d: %s", path, got.Code, got.Body)
	}
	form := url.Values{}
	for _, m := range inputPattern.FindAllStringSubmatch(got.Body.String(), -1) {
		form.Set(m[1], html.UnescapeString(m[2]))
	}
	for _, m := range selectPattern.FindAllStringSubmatch(got.Body.String(), -1) {
		form.Set(m[1], m[2])
		if chosen := chosenPattern.FindStringSubmatch(m[0]); chosen != nil {
			form.Set(m[1], chosen[1])
		}
	}
	for pair := range slices.Chunk(input, 2) {
		if !form.Has(pair[0]) && pair[0] != "confirm" {
			t.Fatalf("%s has no field %s", path, pair[0])
		}
		form.Set(pair[0], pair[1])
	}
	return form
}

// submitForm fills in a form, confirms its plan if it has one, and returns all pages that the user has seen since.
func submitForm(t *testing.T, s *fixture.Fixture, path string, input ...string) string {
	t.Helper()
	form := openForm(t, s, path, input...)
	action, _, _ := strings.Cut(path, "?")
	plan := visit(s, "POST", action, form).Body.String()
	if m := planHashPattern.FindStringSubmatch(plan); m != nil {
		form.Set("plan_hash", m[1])
	}
	form.Set("step", "do")
	return html.UnescapeString(plan + visit(s, "POST", action, form).Body.String())
}

func wantText(t *testing.T, page string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(page, text) {
			t.Fatalf("the page does not contain %q: %s", text, page)
		}
	}
}

// succeeded marks the result of an action that has made its change.
const succeeded = `class="notice done"`

// exportInput returns the input for a new export, followed by more.
func exportInput(name string, more ...string) []string {
	return append([]string{"name", name, "address", "10.0.0.99/24", "size", "1G", "group", "three"}, more...)
}

// TestExportAccess checks that an export is open to all hosts only if the user has selected that.
func TestExportAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, stop := fixture.NewGateway(t)
		defer stop()
		wantText(t, submitForm(t, s, "/do/add-export", exportInput("files")...), "No client is allowed.")
		wantText(t, submitForm(t, s, "/do/add-export", exportInput("files", "access", "", "clients", " , ")...),
			"No client is allowed.")
		wantText(t, submitForm(t, s, "/do/add-iscsi-export", exportInput("iqn.2026-01.com.example:vm")...),
			"No client is allowed.")
		wantText(t, submitForm(t, s, "/do/add-nvme-export", exportInput("example:nvme:vm")...), "No client is allowed.")
		if s.World().Targets.Len() > 0 {
			t.Fatal("an export was created without a choice of its clients")
		}
		wantText(t, submitForm(t, s, "/do/add-export", exportInput("files", "clients", "10.0.1.0/24, 10.0.2.5/32")...),
			succeeded, "--allowed-ips 10.0.1.0/24,10.0.2.5/32")
		wantText(t, visit(s, "GET", "/exports", nil).Body.String(), "10.0.1.0/24 and 10.0.2.5/32")

		const edit = "/do/edit-export?kind=nfs&export=files"
		wantText(t, submitForm(t, s, edit, "clients", ""), "No client is allowed.")
		wantText(t, submitForm(t, s, edit, "access", "everyone"), "The list has no effect")
		wantText(t, submitForm(t, s, edit, "access", "everyone", "clients", ""), succeeded, "can read and overwrite")
		wantText(t, visit(s, "GET", "/exports", nil).Body.String(), "open to every host")

		// A form that was opened earlier does not undo a restriction.
		stale := openForm(t, s, edit, "service-ips", "10.0.0.98/24")
		s.Call("PUT", "/api/v2/nfs/files", v1.GatewayTarget{AllowedIPs: []string{"10.0.3.0/24"}})
		wantText(t, submitConfirmed(t, s, "/do/edit-export", stale), succeeded)
		if got, _ := s.World().Targets.Get("nfs", "files"); !slices.Equal(got.Allowed, []string{"10.0.3.0/24"}) ||
			got.Addresses[0] != "10.0.0.98/24" {
			t.Errorf("the export is %+v", got)
		}
	})
}

func TestNVMeExportAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, stop := fixture.NewGateway(t)
		defer stop()
		const id, first, second = "example:nvme:vm", "nqn.2026-01.com.example:a", "nqn.2026-01.com.example:b"
		wantText(t, submitForm(t, s, "/do/add-nvme-export", exportInput(id, "clients", "iqn.a")...), "not a valid")
		wantText(t, submitForm(t, s, "/do/add-nvme-export", exportInput(id, "clients", first)...),
			succeeded, "--allowed-initiators "+first)
		const edit = "/do/edit-export?kind=nvme-of&export=" + id
		wantText(t, submitForm(t, s, edit, "clients", second), succeeded)
		// A client that does not know the list must not remove it.
		s.Call("PUT", "/api/v2/nvme-of/"+id, v1.GatewayTarget{ServiceIP: "10.0.0.98/24"})
		wantText(t, visit(s, "GET", "/exports", nil).Body.String(), second, "10.0.0.98")
	})
}

// TestExportCHAP checks that the CHAP password takes effect, survives an edit, and appears on no page.
func TestExportCHAP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, stop := fixture.NewGateway(t)
		defer stop()
		const iqn, client = "iqn.2026-01.com.example:vm", "iqn.2026-01.com.example:client"
		pages := ""
		submit := func(want, path string, input ...string) {
			t.Helper()
			page := submitForm(t, s, path, input...)
			wantText(t, page, want)
			pages += page
		}
		wantPassword := func(want string) {
			t.Helper()
			if got, _ := s.World().Targets.Get("iscsi", iqn); got.Username != "vm" || got.Password != want {
				t.Fatalf("the export is %+v", got)
			}
		}
		input := exportInput(iqn, "access", "everyone", "username", "vm")
		submit("This field is required.", "/do/add-iscsi-export", input...)
		submit("misinterprets", "/do/add-iscsi-export", append(input, "password", "sesame $")...)
		submit(succeeded, "/do/add-iscsi-export", append(input, "password", "sesame-first")...)
		submit(succeeded, "/do/edit-export?kind=iscsi&export="+iqn, "access", "listed", "clients", client)
		wantPassword("sesame-first")
		submit(succeeded, "/do/set-chap?export="+iqn, "username", "vm", "password", "sesame-second")
		wantPassword("sesame-second")
		pages += visit(s, "GET", "/exports", nil).Body.String() + visit(s, "GET", "/activity", nil).Body.String()
		wantText(t, pages, client+", with CHAP")
		if strings.Contains(pages, "sesame") {
			t.Errorf("a page contains the password: %s", pages)
		}
	})
}
