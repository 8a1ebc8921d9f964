package store

import (
	"encoding/json"
	"testing"
)

func TestLeaseExcludesOlderControllers(t *testing.T) {
	current, err := json.Marshal(StoredLease{Epoch: 7})
	var format1 struct{ Epoch uint64 }
	if err != nil || json.Unmarshal(current, &format1) == nil {
		t.Errorf("a controller with format 1 can take the lease %s (%v)", current, err)
	}
	for text, want := range map[string]uint64{`{}`: 0, `{"epoch":7}`: 7, string(current): 7} {
		var l StoredLease
		if err := json.Unmarshal([]byte(text), &l); err != nil || l.Epoch != want {
			t.Errorf("%s: got %+v, %v", text, l, err)
		}
	}
	if json.Unmarshal([]byte(`{"format":99,"epoch":"7"}`), new(StoredLease)) == nil {
		t.Error("a newer format was accepted")
	}
}
