package switchover

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestOversizedImageStopsARevert(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my images")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	tx := model.NewWorld().Begin(model.Env{})
	tx.PutPool(&model.Pool{Node: "n1", Name: "files", Kind: v1.ProviderKindFileThin,
		Props: map[string]string{model.KeyPoolBacking: dir}})
	tx.PutDefinition(&model.Definition{Name: "db", Volumes: []model.VolumeDefinition{{SizeKiB: 5}}})
	tx.PutResource(&model.Resource{Definition: "db", Node: "n1", Stack: []v1.LayerType{v1.LayerTypeStorage},
		Volumes: []model.Volume{{Pool: "files"}}})
	for sizeKiB, wantError := range map[int]bool{8: false, 12: true} {
		if err := os.WriteFile(filepath.Join(dir, "db_00000.img"), make([]byte, sizeKiB<<10), 0o600); err != nil {
			t.Fatal(err)
		}
		check := exec.CommandContext(t.Context(), "sh", "-c", checkImageSizes)
		check.Stdin = strings.NewReader(imageLimits(tx.World, "n1"))
		if out, err := check.CombinedOutput(); (err != nil) != wantError {
			t.Errorf("%d KiB: %v: %s", sizeKiB, err, out)
		}
	}
}
