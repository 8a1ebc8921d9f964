package drbd

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestIncompleteDay0BitmapIsWithdrawn(t *testing.T) {
	const uuid = drbd.UUID(0xAA00)
	const withdrawn = "5 :555555555555FF54::000000000000AA00, 0 :555555555555FF54"
	for name, c := range map[string]struct {
		change   func(*Metadata, *ObservedState)
		commands string
	}{
		"power cut": {func(m *Metadata, _ *ObservedState) { m.Unclean = true }, ""},
		"power cut while unused": {func(m *Metadata, _ *ObservedState) {
			m.Unclean, m.HadPrimary = true, false
		}, withdrawn},
		"stale slot":         {func(m *Metadata, _ *ObservedState) { m.Slots = []int{2} }, withdrawn},
		"interrupted resize": {func(m *Metadata, _ *ObservedState) { m.NoActivityLog = true }, withdrawn},
		"end of a resync": {func(m *Metadata, o *ObservedState) {
			m.Unclean, m.Connected, o.ResyncRecords = true, []int{3}, map[int]bool{0: true}
		}, withdrawn},
		"last node to stop": {func(m *Metadata, o *ObservedState) {
			m.Unclean, o.ResyncRecords = true, map[int]bool{0: true}
		}, ""},
	} {
		m := Metadata{Current: 0xCC00, HadPrimary: true, History: []drbd.UUID{0xBB00},
			Bitmap: map[int]drbd.UUID{0: uuid, 3: 0xBB00, 5: uuid}}
		p := planner{o: &ObservedState{}, w: &DesiredState{
			Meta: map[int]DesiredMetadata{0: {Day0BitmapUUID: uuid}},
			Resource: Resource{Local: "a",
				Nodes: []Node{{Name: "a", NodeID: 1}, {Name: "b", NodeID: 2, Diskless: true}}},
		}}
		c.change(&m, p.o)
		p.o.Lower = map[int]BackingDevice{0: {Meta: m}}
		p.checkDay0Bitmap(Volume{}, m)
		var got []string
		for _, s := range p.out.Steps {
			got = append(got, s.Cmd.Argv[3]+" "+s.Cmd.Argv[len(s.Cmd.Argv)-1])
		}
		if text := strings.Join(got, ", "); text != c.commands || (len(p.out.LostDay0Bitmaps) > 0) != (text != "") {
			t.Errorf("%s: got %q and the report %v, want %q", name, text, p.out.LostDay0Bitmaps, c.commands)
		}
	}
}

// TestResyncIsRecordedBeforeItCanBegin covers a resync that is too short for the satellite to see it.
func TestResyncIsRecordedBeforeItCanBegin(t *testing.T) {
	for name, c := range map[string]struct {
		create     *CreateGrant
		isRecorded bool
	}{"returning disk": {isRecorded: true}, "new disk": {create: &CreateGrant{}}} {
		p := planner{o: &ObservedState{State: &State{}}, w: &DesiredState{
			Meta: map[int]DesiredMetadata{0: {HasDay0Bitmap: true, Create: c.create}},
			Resource: Resource{Local: "a", Volumes: []Volume{{}},
				Nodes: []Node{{Name: "a", NodeID: 1}, {Name: "b", NodeID: 2}}},
		}}
		if err := p.flushResyncs(); err != nil || (len(p.out.Steps) == 1) != c.isRecorded {
			t.Errorf("%s: steps = %+v, error = %v", name, p.out.Steps, err)
		}
	}
}
