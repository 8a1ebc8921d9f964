package drbd

import "testing"

func TestIsSuspended(t *testing.T) {
	for fields, want := range map[string]struct{ isSuspended, isUnknown bool }{
		"name:db role:Primary suspended:user":    {isSuspended: true},
		"name:db role:Primary suspended:quorum":  {},
		"name:other role:Primary suspended:user": {},
		"name:db suspended:user":                 {isUnknown: true},
	} {
		host := loggingHost{log: "exists resource " + fields + "\nexists -\n"}
		got, err := New().IsSuspended(t.Context(), host, "db")
		if got != want.isSuspended || (err != nil) != want.isUnknown {
			t.Errorf("%s: got %t and the error %v, want %+v", fields, got, err, want)
		}
	}
}
