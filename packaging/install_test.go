package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"sigs.k8s.io/yaml"
)

// TestInstallMatchesPackages checks that 'make install' creates every file of the packages, with its mode.
func TestInstallMatchesPackages(t *testing.T) {
	bin, root := t.TempDir(), t.TempDir()
	for _, name := range []string{"holdfast", "holdfast-controller", "holdfast-satellite"} {
		if err := os.WriteFile(filepath.Join(bin, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("packaging/install.sh", bin, root, "/usr")
	cmd.Dir = ".."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range []string{"client", "controller", "satellite"} {
		var definition struct {
			Contents []struct {
				Src, Dst, Type string
				FileInfo       struct{ Mode os.FileMode } `json:"file_info"`
			}
		}
		data, err := os.ReadFile(filepath.Join("nfpm", name+".yaml"))
		if err == nil {
			err = yaml.Unmarshal(data, &definition)
		}
		if err != nil || len(definition.Contents) == 0 {
			t.Fatalf("package %s has no contents: %v", name, err)
		}
		for _, file := range definition.Contents {
			if file.Type == "symlink" {
				if target, err := os.Readlink(root + file.Dst); target != file.Src {
					t.Errorf("%s links to %q, want %s: %v", file.Dst, target, file.Src, err)
				}
				continue
			}
			if info, err := os.Stat(root + file.Dst); err != nil || info.Mode().Perm() != file.FileInfo.Mode {
				t.Errorf("%s is missing or does not have the mode %o: %v", file.Dst, file.FileInfo.Mode, err)
			}
		}
	}
}
