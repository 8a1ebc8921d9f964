package model

import "testing"

// TestPropDoesNotAllocate checks that Prop allocates no memory. Timers look up a property for every
// definition, so an idle controller of a large cluster would otherwise run the garbage collector constantly.
func TestPropDoesNotAllocate(t *testing.T) {
	if testing.CoverMode() != "" {
		t.Skip("coverage instrumentation prevents inlining")
	}
	w, d := NewWorld(), &Definition{Name: "web", Group: "grp"}
	if n := testing.AllocsPerRun(10, func() { w.Prop(d, "Aux/any") }); n > 0 {
		t.Errorf("Prop allocates %v times, want 0", n)
	}
}
