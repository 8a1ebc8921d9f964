package doctor_test

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A restart that an earlier diagnosis allowed is canceled if a newer diagnosis does not allow it.
func TestHealCancelsEarlierRestart(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	d := &model.Definition{Name: "web", UUID: "web"}
	tx.PutDefinition(d)
	for i, n := range []string{"n1", "n2", "n3"} {
		tx.PutResource(&model.Resource{Definition: "web", Node: n, UUID: n, DRBD: &model.ReplicaDRBD{NodeID: i}})
	}
	restartsAfter := func(actions ...v1.DoctorAction) bool {
		doctor.Heal(tx, d, v1.Diagnosis{SafeActions: actions})
		r, _ := tx.Resources.Get("web", "n2")
		return r.DRBD.Restart
	}
	restart := v1.DoctorAction{Kind: v1.DoctorRestart, Node: "n2", Peer: "n1"}
	reconnect := v1.DoctorAction{Kind: v1.DoctorReconnect, Node: "n2", Peer: "n3"}
	if !restartsAfter(restart, reconnect) {
		t.Error("the restart was lost when combined with another action")
	}
	if restartsAfter(reconnect) {
		t.Error("the restart from an earlier diagnosis is still requested")
	}
}

// Attempts are counted while the state of the nodes stays the same, and ineffective actions are left to the
// user.
func TestHealCountsAttempts(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	w := model.NewWorld()
	heal := func(after time.Duration, situation string) int {
		now = now.Add(after)
		tx := w.Begin(model.Env{Now: now})
		d := &model.Definition{Name: "web", UUID: "web"}
		if _, exists := tx.Definitions.Get("web"); !exists {
			tx.PutDefinition(d)
			tx.PutResource(&model.Resource{Definition: "web", Node: "n1", UUID: "n1", DRBD: &model.ReplicaDRBD{}})
		}
		doctor.Heal(tx, d, v1.Diagnosis{SafeActions: []v1.DoctorAction{{
			Kind:      v1.DoctorReconnect,
			Node:      "n1",
			Peer:      "n2",
			Situation: situation,
		}}})
		w = tx.Commit(uint64(now.Unix()))
		r, _ := w.Resources.Get("web", "n1")
		return r.DRBD.Attempts["n2"].Count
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
	found := doctor.WithoutIneffective(v1.Diagnosis{SafeActions: []v1.DoctorAction{{
		Node:        "n1",
		Ineffective: true,
	}, {Node: "n2"}}})
	if len(found.SafeActions) != 1 || found.SafeActions[0].Node != "n2" {
		t.Errorf("remaining actions are %+v", found.SafeActions)
	}
}

func TestSurvivorWarnsAboutOfflineNodes(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	d := &model.Definition{Name: "web", UUID: "web"}
	tx.PutDefinition(d)
	for i, n := range []string{"n1", "n2", "n3"} {
		tx.PutResource(&model.Resource{Definition: "web", Node: n, UUID: n, DRBD: &model.ReplicaDRBD{NodeID: i}})
	}
	got, err := doctor.Apply(tx, d, v1.Diagnosis{
		Findings: []v1.DoctorFinding{{Kind: v1.DoctorUnreachable, Nodes: []string{"n3"}}},
		Choices:  []v1.DoctorChoice{{Survivor: "n1", Victims: []string{"n2"}}},
	}, v1.DoctorRequest{Survivor: "n1", WithoutSnapshot: true})
	if err != nil || len(got) != 2 || got[1].Message != "The choice does not apply to n3." {
		t.Errorf("Apply() = %+v, %v", got, err)
	}
}
