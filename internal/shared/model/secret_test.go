package model_test

import (
	"maps"
	"slices"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestUnlockTouchesEncrypted checks that Unlock makes the rules evaluate encrypted resources again. The
// reports that the rules need may have arrived before the master key was unlocked.
func TestUnlockTouchesEncrypted(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	for name, stack := range map[string][]v1.LayerType{
		"plain": {v1.LayerTypeStorage}, "safe": {v1.LayerTypeLuks, v1.LayerTypeStorage},
	} {
		tx.PutDefinition(&model.Definition{Name: name, UUID: name})
		tx.PutResource(&model.Resource{Definition: name, Node: "n1", UUID: name, Stack: stack})
	}
	tx = tx.Commit(1).Begin(model.Env{})
	tx.Unlock(masterkey.Key{}, masterkey.Record{})
	if got := slices.Collect(maps.Values(tx.Touched().Definitions)); !slices.Equal(got, []string{"safe"}) {
		t.Errorf("touched definitions = %v, want [safe]", got)
	}
}
