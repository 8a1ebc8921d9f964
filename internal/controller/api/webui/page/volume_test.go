package page

import (
	"net/url"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestFileSystemThatHasNotGrown(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	d, r := &model.Definition{Name: "db"}, &model.Resource{Definition: "db", Node: "n1"}
	tx.PutNode(&model.Node{Name: "n1"})
	tx.PutDefinition(d)
	tx.PutResource(r)
	tx.SetResourceStatus(&model.ResourceStatus{Definition: "db", Node: "n1", FilledKiB: map[int]int64{0: 1024},
		MountProblem: "Permission denied"})
	w := tx.Commit(1)
	if pendingGrowth(Facts{World: w}, url.Values{"volume": {"db"}}) == "" {
		t.Error("the result of a resize does not mention the file system")
	}
	if got := replicaOf(w, d, r, health.Health{}); !strings.Contains(got.Missing, "Permission denied") {
		t.Errorf("the page of the volume says %q", got.Missing)
	}
}
