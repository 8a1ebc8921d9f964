package drbd_test

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestParseVersion(t *testing.T) {
	for in, want := range map[string]string{
		"9.2.18":         "9.2.18",
		"9.34.0-rc.1":    "9.34.0",
		" 9.3.3 (api:2)": "9.3.3",
		"9.2":            "9.2.0",
		"0":              "unknown",
		"":               "unknown",
		"v9.2.1":         "unknown",
	} {
		if v, ok := drbd.ParseVersion(in); v.String() != want || ok != (want != "unknown") {
			t.Errorf("ParseVersion(%q) = %s, %v, want %s", in, v, ok, want)
		}
	}
}

func TestAdvisories(t *testing.T) {
	utils := drbd.Version{Major: 9, Minor: 22}
	for kernel, want := range map[string]string{
		"9.2.18": "module-divergence", "9.2.20": "module-divergence", "9.2.21": "", "9.3.0": "module-divergence",
		"9.3.3": "module-divergence", "9.3.4": "module-divergence", "9.3.5": "", "9.4.0": "",
		"9.1.23": "module-divergence", "9.0.17": "module-no-quorum module-divergence", "8.4.11": "module-old!",
		"": "module-missing!",
	} {
		v, _ := drbd.ParseVersion(kernel)
		var got []string
		for _, a := range drbd.Advisories(drbd.Tools{Kernel: v, Utils: utils}) {
			if a.Text == "" || a.Fix == "" {
				t.Errorf("%s: advisory has no text or no fix: %+v", kernel, a)
			}
			id := a.ID
			if a.Blocking {
				id += "!"
			}
			got = append(got, id)
		}
		if s := strings.Join(got, " "); s != want {
			t.Errorf("%s: %q, want %q", kernel, s, want)
		}
	}
	if a := drbd.Advisories(drbd.Tools{Kernel: drbd.Version{Major: 9, Minor: 3, Patch: 5}}); len(a) != 1 ||
		a[0].ID != "utils-missing" {
		t.Errorf("without tools: %+v", a)
	}
}

func TestSupportsMixedStorage(t *testing.T) {
	for version, want := range map[string]bool{
		"9.1.17": false, "9.1.18": true, "9.2.0": false, "9.2.6": false, "9.2.7": true, "9.2.7-rc.1": true,
		"9.3.0": true, "10.0.0": true, "8.4.11": false, "9.0.32": false, "": false, "x": false,
	} {
		v, _ := drbd.ParseVersion(version)
		if v.SupportsMixedStorage() != want {
			t.Errorf("SupportsMixedStorage of %s is not %v", version, want)
		}
	}
}

func TestShippedReleasesHaveNoAdvisory(t *testing.T) {
	for _, utils := range []string{drbd.OldestUtils, drbd.NewestUtils} {
		tools := drbd.ToolsOf(map[string]string{drbd.ModuleName: drbd.NewestModule, drbd.UtilsName: utils})
		if got := drbd.Advisories(tools); len(got) > 0 {
			t.Errorf("%v: %v", tools, got)
		}
	}
}

func TestUtilsThatSkipTheLastExtent(t *testing.T) {
	for utils, want := range map[string]bool{"9.32.0": false, "9.33.0": true, "9.35.0": true, "9.36.0": false} {
		got := drbd.Advisories(drbd.ToolsOf(map[string]string{drbd.ModuleName: "9.3.5", drbd.UtilsName: utils}))
		if isReported := len(got) == 1 && got[0].ID == "utils-divergence" && !got[0].Blocking; isReported != want {
			t.Errorf("%s: %v", utils, got)
		}
	}
}

func TestDay0BitmapsNeedATestedModule(t *testing.T) {
	for version, want := range map[string]bool{
		drbd.NewestModule: true, "9.2.21": true, "9.3.4": false, "9.3.99": false, "": false,
	} {
		if v, _ := drbd.ParseVersion(version); v.HasReliableDay0Bitmap() != want {
			t.Errorf("HasReliableDay0Bitmap of %s is not %v", version, want)
		}
	}
}
