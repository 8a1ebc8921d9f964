package model

import (
	"reflect"
	"strings"
	"testing"
)

// TestEveryTableIsRegistered finds a table that is missing from NewWorld, World.copy or kinds.
func TestEveryTableIsRegistered(t *testing.T) {
	stored := 0
	for field, table := range reflect.ValueOf(NewWorld().copy()).Elem().Fields() {
		if !field.IsExported() || !strings.HasPrefix(field.Type.Name(), "TableOf[") {
			continue
		}
		if table.IsZero() {
			t.Errorf("add %s to NewWorld and World.copy", field.Name)
		}
		if !strings.HasSuffix(field.Name, "Status") {
			stored++
		}
	}
	if stored != len(kinds()) {
		t.Errorf("World has %d stored tables, but kinds has %d lines", stored, len(kinds()))
	}
}
