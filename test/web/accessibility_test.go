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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/tools"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// axeVersion is the version of axe-core that checks the accessibility of the pages.
const axeVersion = "4.13.0"

// axeScript returns the source of axe-core. It is downloaded with npm, which verifies it, and cached. It is
// not vendored because it is large and has a different license.
func axeScript(t *testing.T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatalf("cannot find a cache directory for axe-core: %v", err)
	}
	dir := filepath.Join(cache, "holdfast-test")
	file := filepath.Join(dir, "axe-core-"+axeVersion+".tgz")
	if _, err := os.Stat(file); err != nil {
		tools.Need(t, "npm")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatalf("cannot create the cache directory for axe-core: %v", err)
		}
		if out, err := exec.CommandContext(t.Context(), "npm", "pack", "axe-core@"+axeVersion, "--pack-destination",
			dir).CombinedOutput(); err != nil {
			t.Fatalf("cannot download axe-core with npm: %v %s", err, out)
		}
	}
	text, err := readFromArchive(file, "package/axe.min.js")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func readFromArchive(archive, name string) (string, error) {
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
			return "", fmt.Errorf("%s does not contain %s", archive, name)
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

// samplePages returns one URL for each kind of page, for a cluster in which the volume "web" has a split
// brain.
func samplePages(s *fixture.Fixture) []string {
	return []string{"/", "/volumes", "/volumes/web", "/nodes", "/nodes/n1", "/storage", "/storage/disks", "/groups",
		"/protection", "/exports", "/activity", "/activity/notifications", "/storage/n1/pool",
		"/settings", "/search?q=n",
		"/do/spawn", "/do/grow?volume=web", "/do/set-property?on=controller", "/do/change-group?group=pair",
		"/do/grow?volume=web&volume=mail&size=2G", "/do/delete-volume?volume=web",
		"/do/heal?volume=web&survivor=" + s.DiskfulNodes("web")[0], "/volumes/nosuch",
		"/volumes/" + longName, "/do/delete-volume?volume=" + longName, "/do/add-bucket", "/web/login",
		"/protection/remotes/offsite", "/do/add-iscsi-export", "/do/edit-settings?on=controller"}
}

// longName has the maximum length of a name and contains no line break opportunity.
const longName = "customer_database_production_frankfurt_replica_1"

func splitBrainCluster(t *testing.T) *fixture.Fixture {
	t.Helper()
	s := fixture.New(t, "n1", "n2")
	s.CreateGroup("pair", 2)
	s.Spawn("pair", 1<<20, "web", longName)
	s.CreateRemote()
	s.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "nightly", FullCron: "0 2 * * *"})
	s.Must("POST", "/v1/remotes/offsite/backups", v1.BackupCreate{RscName: "web"})
	s.CauseSplitBrain("web", "n1", "n2")
	return s
}

// TestAccessibility checks that axe-core reports no violations on any page, in the light and the dark scheme.
func TestAccessibility(t *testing.T) {
	b := startBrowser(t)
	script := axeScript(t)
	s := splitBrainCluster(t)
	defer s.Close()
	p := openTab(t, b, s, "/")
	const check = `axe.run({runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "best-practice"]}).then((r) => r.violations.map((v) =>
		v.id + ": " + v.help + " " + v.nodes.map((n) => n.target + " " + (n.any[0]?.message ?? "")).join("; ")).join("\n"))`
	for _, scheme := range []string{"light", "dark"} {
		if _, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia,
			emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{
				Name:  "prefers-color-scheme",
				Value: scheme,
			}}}); err != nil {
			t.Fatal(err)
		}
		for _, path := range samplePages(s) {
			p.visit(path)
			p.do(chromedp.Evaluate[chromedp.Void](script))
			violations, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](check, chromedp.EvalAwaitPromise))
			if err != nil || strings.TrimSpace(violations) != "" {
				t.Errorf("%s, %s: %v\n%s", path, scheme, err, violations)
			}
		}
	}
}

// TestNarrowViewport checks that no page needs horizontal scrolling on a phone.
func TestNarrowViewport(t *testing.T) {
	b := startBrowser(t)
	s := splitBrainCluster(t)
	defer s.Close()
	p := openTab(t, b, s, "/")
	p.do(chromedp.EmulateViewport(360, 800))
	for _, path := range samplePages(s) {
		p.visit(path)
		width, err := chromedp.Run(p.ctx, chromedp.Evaluate[int](`document.documentElement.scrollWidth`))
		if err != nil || width > 360 {
			t.Errorf("%s is %d px wide: %v", path, width, err)
		}
	}
}
