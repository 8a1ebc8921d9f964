package model

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// values returns the sorted values in a JSON document, without the names of their fields. They are in upper case,
// to which decoding converts enumerations.
func values(data []byte) []string {
	withoutNames := regexp.MustCompile(`"\w+":`).ReplaceAllString(strings.ToUpper(string(data)), "")
	isSyntax := func(c rune) bool { return strings.ContainsRune("{}[],\n", c) }
	isZero := func(value string) bool { return slices.Contains([]string{"NULL", "0", "FALSE", `""`}, value) }
	return slices.Sorted(slices.Values(slices.DeleteFunc(strings.FieldsFunc(withoutNames, isSyntax), isZero)))
}

// TestFormat1KeepsEveryValue reads objects that the last version with format 1 has written, with all fields set.
func TestFormat1KeepsEveryValue(t *testing.T) {
	former, err := os.ReadFile("testdata/format1.json")
	if err != nil {
		t.Fatal(err)
	}
	var objects struct {
		Controller Controller
		Node       Node
		Definition Definition
		Resource   Resource
		Snapshot   SnapshotDefinition
		Remote     Remote
		Schedule   Schedule
		Target     Target
		Transfer   Transfer
		Trash      TrashEntry
	}
	if err := Decode(former, &objects); err != nil {
		t.Fatal(err)
	}
	current, err := json.Marshal(objects)
	if got, want := values(current), values(former); err != nil || !slices.Equal(got, want) {
		t.Errorf("%d of %d values remain (%v): %s", len(got), len(want), err, current)
	}
	for typ, names := range renamedFields {
		for name := range names {
			if !strings.Contains(string(former), `"`+name+`":`) {
				t.Errorf("the test does not cover %s.%s", typ, name)
			}
			if _, isReused := typ.FieldByName(name); isReused {
				t.Errorf("%s.%s had another meaning in format 1", typ, name)
			}
		}
	}
}

func TestFormat1OfOperations(t *testing.T) {
	for former, want := range map[string]OperationParams{
		`"clone","Args":{"pool":"p","nodes":"a b ","key/1":"k","size/1":"8"}`: {Clone: CloneParams{Pool: "p",
			Nodes: []string{"a", "b"}, Passphrases: map[int]string{1: "k"}, SizesKiB: map[int]int64{1: 8}}},
		`"rollback","Args":{"snapshot":"a","safety":"b","transfer":"c"}`: {Rollback: RollbackParams{"a", "b", "c"}},
		`"restore-all","Args":{"total":"3","done":"1","failed":" a"}`:    {Batch: BatchParams{3, 1, []string{"a"}}},
		`"gateway","Args":{"kind":"a","id":"b","goal":"c"}`: {Gateway: GatewayParams{
			Kind: "a", ID: "b", Goal: "c"}},
		`"maintenance-start","Args":{"force":"true","services":"a"}`: {
			Maintenance: MaintenanceParams{Force: true, Services: []string{"a"}}},
		`"maintenance-end","Args":{"after-restart":"true","ready-since":"2027-01-01T00:00:00Z"}`: {
			Maintenance: MaintenanceParams{AfterRestart: true,
				ReadySince: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}},
		`"drain","Args":{"moves":"2","node":"a","pool":"b"}`: {Moves: MoveParams{2, Location{Node: "a", Pool: "b"}}},
	} {
		var op Operation
		if err := Decode([]byte(`{"Kind":`+former+`}`), &op); err != nil || !reflect.DeepEqual(op.Params, want) {
			t.Errorf("%s: got %+v, %v", former, op.Params, err)
		}
	}
}
