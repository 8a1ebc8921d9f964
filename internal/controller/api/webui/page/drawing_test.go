package page

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestDisklessReplicasAreNotLinked(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	d := &model.Definition{Name: "db"}
	tx.PutDefinition(d)
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	tx.PutResource(&model.Resource{Definition: "db", Node: "n1", Stack: stack})
	for _, node := range []string{"n2", "n3"} {
		tx.PutResource(&model.Resource{Definition: "db", Node: node, Stack: stack, Diskless: model.Tiebreaker})
	}
	w := tx.Commit(1)
	if lines := draw(w, d, health.Of(w, d)).Lines; len(lines) != 2 {
		t.Errorf("lines = %+v, want one from n1 to each diskless replica", lines)
	}
}
