package repair

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestHealTakesARestartBack: what an earlier diagnosis allowed is not done any more when a
// newer one does not.
func TestHealTakesARestartBack(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	d := &model.Definition{Name: "web", UUID: "web"}
	tx.PutDefinition(d)
	for i, n := range []string{"n1", "n2", "n3"} {
		tx.PutResource(&model.Resource{Definition: "web", Node: n, UUID: n, DRBD: &model.ReplicaDRBD{NodeID: i}})
	}
	orders := func(actions ...v1.DoctorAction) bool {
		Heal(tx, d, v1.Diagnosis{SafeActions: actions})
		r, _ := tx.Resources.Get("web", "n2")
		return r.DRBD.Restart
	}
	restart := v1.DoctorAction{Kind: v1.DoctorRestart, Node: "n2", Peer: "n1"}
	reconnect := v1.DoctorAction{Kind: v1.DoctorReconnect, Node: "n2", Peer: "n3"}
	if !orders(restart, reconnect) {
		t.Error("a restart is lost beside another order")
	}
	if orders(reconnect) {
		t.Error("the restart of an earlier diagnosis stands")
	}
}

// TestHealCounts: actions count up while the nodes stay as they are, and those that did not
// help are left to the user.
func TestHealCounts(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	w := model.NewWorld()
	heal := func(after time.Duration, situation string) int {
		now = now.Add(after)
		tx := w.Begin(model.Env{Now: now})
		d := &model.Definition{Name: "web", UUID: "web"}
		if _, there := tx.Definitions.Get("web"); !there {
			tx.PutDefinition(d)
			tx.PutResource(&model.Resource{Definition: "web", Node: "n1", UUID: "n1", DRBD: &model.ReplicaDRBD{}})
		}
		Heal(tx, d, v1.Diagnosis{SafeActions: []v1.DoctorAction{{Kind: v1.DoctorReconnect, Node: "n1", Peer: "n2", Situation: situation}}})
		w = tx.Commit(uint64(now.Unix()))
		r, _ := w.Resources.Get("web", "n1")
		return r.DRBD.Attempts["n2"].Times
	}
	for _, c := range []struct {
		after     time.Duration
		situation string
		want      int
	}{{0, "a", 1}, {time.Minute, "a", 2}, {time.Minute, "a", 3}, {time.Minute, "b", 1}, {time.Hour, "b", 1}} {
		if got := heal(c.after, c.situation); got != c.want {
			t.Errorf("%s later in situation %s: %d attempts, want %d", c.after, c.situation, got, c.want)
		}
	}
	found := Promising(v1.Diagnosis{SafeActions: []v1.DoctorAction{{Node: "n1", Ineffective: true}, {Node: "n2"}}})
	if len(found.SafeActions) != 1 || found.SafeActions[0].Node != "n2" {
		t.Errorf("promising are %+v", found.SafeActions)
	}
}
