// Package packaging_test checks the files that are shipped with the binaries: the example configurations must
// load, and the systemd units must be valid.
package packaging_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// uncomment returns an example file with all of its commented-out settings enabled.
func uncomment(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("examples", name))
	if err != nil {
		t.Fatal(err)
	}
	re := regexp.MustCompile(`(?m)^# ([a-z_]+ = )`)
	out := re.ReplaceAllString(string(data), "$1")
	if out == string(data) {
		t.Fatalf("%s has no commented-out setting", name)
	}
	return out
}

func input(content string) config.Input {
	return config.Input{Getenv: func(string) string { return "" },
		ReadFile: func(string) ([]byte, error) { return []byte(content), nil },
		Stat:     func(string) (fs.FileInfo, error) { return nil, fs.ErrNotExist }}
}

func TestControllerExample(t *testing.T) {
	content := uncomment(t, "linstor.toml")
	c, err := config.LoadController(input(content))
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range c.Warnings() {
		t.Errorf("the example sets %s, which has no effect: %s", w.Key, w.Reason)
	}
	d := config.DefaultController()
	got := []any{c.HTTP, c.HTTPS, c.DB, c.Logging, c.SatelliteTimeout}
	want := []any{d.HTTP, d.HTTPS, d.DB, d.Logging, d.SatelliteTimeout}
	if !slices.Equal(got, want) {
		t.Errorf("the example does not show the defaults:\n%+v\n%+v", c, d)
	}
}

func TestSatelliteExample(t *testing.T) {
	content := uncomment(t, "linstor_satellite.toml")
	s, err := config.LoadSatellite(input(content))
	if err != nil {
		t.Fatal(err)
	}
	d := config.DefaultSatellite()
	got := []any{s.Type, s.Address, s.Port, s.Logging, s.StateDir, s.Workers, s.MinTLSVersion}
	want := []any{d.Type, d.Address, d.Port, d.Logging, d.StateDir, d.Workers, d.MinTLSVersion}
	if !slices.Equal(got, want) {
		t.Errorf("the example does not show the defaults:\n%+v\n%+v", s, d)
	}
}

// TestUnits verifies the units with systemd-analyze, if it is installed.
func TestUnits(t *testing.T) {
	tool, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd-analyze is not installed")
	}
	units, err := filepath.Glob("systemd/*.service")
	if err != nil || len(units) == 0 {
		t.Fatalf("units %v, %v", units, err)
	}
	for _, unit := range units {
		data, err := os.ReadFile(unit)
		if err != nil {
			t.Fatal(err)
		}
		// The binaries and man pages may not be installed.
		text := regexp.MustCompile(`/usr/sbin/holdfast-\w+`).ReplaceAllString(string(data), "/bin/true")
		text = regexp.MustCompile(`(?m)^Documentation=.*\n`).ReplaceAllString(text, "")
		copied := filepath.Join(t.TempDir(), filepath.Base(unit))
		if err := os.WriteFile(copied, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command(tool, "verify", "--recursive-errors=no", "--man=no", copied).CombinedOutput()
		if err != nil || strings.Contains(string(out), filepath.Base(unit)) {
			t.Errorf("%s: %v\n%s", unit, err, out)
		}
	}
}

// TestEnabledByEitherName checks that a service on a fresh installation can be enabled by its LINSTOR name as
// well as by its Holdfast name.
func TestEnabledByEitherName(t *testing.T) {
	if _, err := exec.LookPath("systemctl"); err != nil {
		t.Skip("systemctl is not installed")
	}
	units, err := filepath.Glob("systemd/*.service")
	if err != nil || len(units) != 6 {
		t.Fatalf("units %v, %v", units, err)
	}
	for _, unit := range units {
		root := t.TempDir()
		installed := filepath.Join(root, "usr/lib/systemd/system")
		if err := os.CopyFS(installed, os.DirFS("systemd")); err != nil {
			t.Fatal(err)
		}
		name := filepath.Base(unit)
		if out, err := exec.Command("systemctl", "--root", root, "enable", name).CombinedOutput(); err != nil {
			t.Errorf("enable %s: %v\n%s", name, err, out)
		}
		holdfastName := strings.Replace(name, "linstor-", "holdfast-", 1)
		if _, err := os.Lstat(filepath.Join(root, "etc/systemd/system/multi-user.target.wants",
			holdfastName)); err != nil {
			t.Errorf("after enabling %s, %s does not start at boot: %v", name, holdfastName, err)
		}
	}
}

// TestPackageFiles checks that every file listed in a package exists, except those in bin/, which the build
// creates.
func TestPackageFiles(t *testing.T) {
	lists, err := filepath.Glob("nfpm/*.yaml")
	if err != nil || len(lists) != 3 {
		t.Fatalf("package lists %v, %v", lists, err)
	}
	src := regexp.MustCompile(`(?m)(?:- src|postinstall|preremove|postremove): ((?:packaging/|LICENSE)\S*)`)
	for _, list := range lists {
		data, err := os.ReadFile(list)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range src.FindAllStringSubmatch(string(data), -1) {
			if _, err := os.Stat(filepath.Join("..", m[1])); err != nil {
				t.Errorf("%s: %v", list, err)
			}
		}
	}
}
