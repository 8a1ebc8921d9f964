package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestJournalNamesOnlyActorsThatChangedRecords(t *testing.T) {
	report, change := model.NewWorld().Begin(model.Env{}), model.NewWorld().Begin(model.Env{})
	report.Actor, change.Actor = "satellite n1", "admin"
	report.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
	change.PutGroup(&model.Group{Name: "g"})
	e := &Engine{cfg: Config{Now: time.Now}}
	entry := e.journalEntry(1, []evaluatedRequest{{tx: report}, {tx: change}}, nil)
	if !slices.Equal(entry.Actors, []string{"admin"}) {
		t.Errorf("the actors are %q", entry.Actors)
	}
}
