package model

import "testing"

// TestPropLeavesNoGarbage: timers ask for a property of every definition, and an idle controller of a
// large cluster would collect garbage all the time.
func TestPropLeavesNoGarbage(t *testing.T) {
	if testing.CoverMode() != "" {
		t.Skip("coverage keeps functions from being inlined")
	}
	w, d := NewWorld(), &Definition{Name: "web", Group: "grp"}
	if n := testing.AllocsPerRun(10, func() { w.Prop(d, "Aux/any") }); n > 0 {
		t.Errorf("asking for a property allocates %v times", n)
	}
}
