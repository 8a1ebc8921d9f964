package engine

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// setTo returns a rule that changes a value in a key-value store from from to to.
func setTo(name, from, to string) Rule {
	return Rule{Name: name, Apply: func(tx *model.Tx) {
		if s, ok := tx.KeyValueStores.Get("s"); ok && s.Props["k"] == from {
			tx.PutKeyValueStore(&model.KeyValueStore{Name: "s", Props: map[string]string{"k": to}})
		}
	}}
}

// TestSettle checks that the result does not depend on the order of the rules, and that the error names rules
// that undo each other's changes.
func TestSettle(t *testing.T) {
	begin := func() *model.Tx {
		tx := model.NewWorld().Begin(model.Env{})
		tx.PutKeyValueStore(&model.KeyValueStore{Name: "s", Props: map[string]string{"k": "1"}})
		return tx
	}
	tx := begin()
	if err := Settle(tx,
		[]Rule{setTo("last", "3", "4"), setTo("second", "2", "3"), setTo("first", "1", "2")}); err != nil {
		t.Fatal(err)
	}
	if s, _ := tx.KeyValueStores.Get("s"); s.Props["k"] != "4" {
		t.Errorf("the rules ended with %s", s.Props["k"])
	}
	err := Settle(begin(), []Rule{setTo("there", "1", "2"), setTo("idle", "5", "6"), setTo("back", "2", "1")})
	if err == nil || !strings.Contains(err.Error(), "there, back") {
		t.Errorf("with rules that loop, got %v", err)
	}
}
