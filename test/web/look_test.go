package web_test

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/tools"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// axeVersion is the release of axe-core that checks the pages.
const axeVersion = "4.13.0"

// axe gives the text of axe-core. It is fetched where npm is installed, and kept for the
// next time: it is larger than any file that belongs into the project, and its licence is
// another one. npm checks what it fetches.
func axe(t *testing.T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatalf("no place to keep axe-core: %v", err)
	}
	dir := filepath.Join(cache, "holdfast-test")
	file := filepath.Join(dir, "axe-core-"+axeVersion+".tgz")
	if _, err := os.Stat(file); err != nil {
		tools.Need(t, "npm")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatalf("no place to keep axe-core: %v", err)
		}
		if out, err := exec.CommandContext(t.Context(), "npm", "pack", "axe-core@"+axeVersion, "--pack-destination", dir).CombinedOutput(); err != nil {
			t.Fatalf("axe-core is not at hand and npm does not fetch it: %v %s", err, out)
		}
	}
	text, err := unpack(file, "package/axe.min.js")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func unpack(archive, name string) (string, error) {
	f, err := os.Open(archive)
	if err != nil {
		return "", err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return "", err
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return "", fmt.Errorf("%s has no %s", archive, name)
		}
		if err != nil {
			return "", err
		}
		if h.Name == name {
			data, err := io.ReadAll(r)
			return string(data), err
		}
	}
}

// pages are all kinds of pages of a cluster with a volume "web" that is split.
func pages(s *fixture.Scene) []string {
	return []string{"/", "/volumes", "/volumes/web", "/nodes", "/nodes/n1", "/storage", "/storage/disks", "/groups", "/protection", "/protection/exports", "/activity", "/settings", "/search?q=n",
		"/do/spawn", "/do/grow?volume=web", "/do/set-property?on=controller", "/do/change-group?group=pair", "/do/grow?volume=web&volume=mail&size=2G", "/do/delete-volume?volume=web", "/do/heal?volume=web&survivor=" + s.Nodes("web")[0], "/volumes/nosuch",
		"/volumes/" + longName, "/do/delete-volume?volume=" + longName, "/do/add-bucket", "/web/login"}
}

// longName is as long as a name can be, and has no place to break a line.
const longName = "customer_database_production_frankfurt_replica_1"

func troubled(t *testing.T) *fixture.Scene {
	t.Helper()
	s := fixture.New(t, "n1", "n2")
	s.Group("pair", 2)
	s.Spawn("pair", 1<<20, "web", longName)
	s.Remote()
	s.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "nightly", FullCron: "0 2 * * *"})
	s.Must("POST", "/v1/remotes/offsite/backups", v1.BackupCreate{RscName: "web"})
	s.Split("web", "n1", "n2")
	return s
}

// TestAccessible: axe-core finds nothing on any page, in light and dark.
func TestAccessible(t *testing.T) {
	b := browser(t)
	script := axe(t)
	s := troubled(t)
	defer s.Close()
	p := open(t, b, s, "/")
	const check = `axe.run({runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "best-practice"]}).then((r) => r.violations.map((v) =>
		v.id + ": " + v.help + " " + v.nodes.map((n) => n.target + " " + (n.any[0]?.message ?? "")).join("; ")).join("\n"))`
	for _, scheme := range []string{"light", "dark"} {
		if _, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia,
			emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}); err != nil {
			t.Fatal(err)
		}
		for _, path := range pages(s) {
			p.visit(path)
			p.do(chromedp.Evaluate[chromedp.Void](script))
			found, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](check, chromedp.EvalAwaitPromise))
			if err != nil || strings.TrimSpace(found) != "" {
				t.Errorf("%s, %s: %v\n%s", path, scheme, err, found)
			}
		}
	}
}

// TestNarrow: on a phone no page has to be moved sideways.
func TestNarrow(t *testing.T) {
	b := browser(t)
	s := troubled(t)
	defer s.Close()
	p := open(t, b, s, "/")
	p.do(chromedp.EmulateViewport(360, 800))
	for _, path := range pages(s) {
		p.visit(path)
		width, err := chromedp.Run(p.ctx, chromedp.Evaluate[int](`document.documentElement.scrollWidth`))
		if err != nil || width > 360 {
			t.Errorf("%s is %d wide: %v", path, width, err)
		}
	}
}
