package drbd

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestDay0BitmapIsCompletedOrWithdrawn(t *testing.T) {
	const uuid = drbd.UUID(0xAA00)
	const withdrawn = "5 :555555555555FF54::000000000000AA00, 0 :555555555555FF54"
	type input struct {
		disk   BackingDevice
		volume Volume
		want   DesiredMetadata
	}
	for name, c := range map[string]struct {
		change func(*input)
		steps  string
	}{
		"was attached":       {func(*input) {}, "complete, v09 apply-al"},
		"already completed":  {func(in *input) { in.disk.Meta.Unclean = false }, ""},
		"no allocation map":  {func(in *input) { in.disk.Blocks = nil }, withdrawn},
		"external metadata":  {func(in *input) { in.volume.MetaPath = "/dev/meta" }, withdrawn},
		"metadata will move": {func(in *input) { in.disk.Meta.NeedsMove = true }, withdrawn},
		"given up":           {func(in *input) { in.want.HasDay0Bitmap = false }, withdrawn},
		"stale slot":         {func(in *input) { in.disk.Meta.Slots = []int{2} }, withdrawn},
		"not offered":        {func(in *input) { in.disk.Meta.isDay0NodeIDFlagged = true }, withdrawn},
		"interrupted resize": {func(in *input) { in.disk.Meta.NoActivityLog = true }, withdrawn},
	} {
		in := input{want: DesiredMetadata{Day0BitmapUUID: uuid, HasDay0Bitmap: true}}
		in.disk = BackingDevice{Blocks: &memoryBlocks{}, Meta: Metadata{Current: 0xCC00, Unclean: true,
			History: []drbd.UUID{0xBB00}, Bitmap: map[int]drbd.UUID{0: uuid, 3: 0xBB00, 5: uuid}}}
		c.change(&in)
		p := planner{o: &ObservedState{Lower: map[int]BackingDevice{0: in.disk}}, w: &DesiredState{
			Meta: map[int]DesiredMetadata{0: in.want},
			Resource: Resource{Local: "a",
				Nodes: []Node{{Name: "a", NodeID: 1}, {Name: "b", NodeID: 2, Diskless: true}}},
		}}
		p.checkDay0Bitmap(in.volume, in.disk.Meta)
		var got []string
		for _, s := range p.out.Steps {
			if s.Cmd == nil {
				got = append(got, "complete")
			} else {
				got = append(got, s.Cmd.Argv[3]+" "+s.Cmd.Argv[len(s.Cmd.Argv)-1])
			}
		}
		text := strings.Join(got, ", ")
		if text != c.steps || (len(p.out.LostDay0Bitmaps) > 0) != (text == withdrawn) {
			t.Errorf("%s: got %q and the report %v, want %q", name, text, p.out.LostDay0Bitmaps, c.steps)
		}
	}
}

// The lab scenario replicated/stale-replica-alone shows how DRBD arrives at the source's identifiers.
func TestPeerAtDay0StaysRelatedWithoutItsBitmapUUID(t *testing.T) {
	const day0 = drbd.UUID(0xAA00)
	dump := string(day0Start{day0: day0, layout: drbd.MetaLayout{Peers: 7}}.dump())
	_, history, _ := strings.Cut(dump, "history-uuids {\n0x")
	first, err := drbd.ParseUUID(history[:16])
	if err != nil {
		t.Fatal(err)
	}
	source := drbd.GI{Current: 0xCC00, Bitmap: drbd.Day0BitmapUUID(day0), History: []drbd.UUID{first}}
	got := drbd.Compare(drbd.Replica{Node: "a", GI: source}, drbd.Replica{Node: "b", GI: drbd.GI{Current: day0}})
	if got.Relation == drbd.RelationUnrelated {
		t.Error(got.Message)
	}
}

func TestDay0SlotsExcludeOrdinaryPeers(t *testing.T) {
	m := Metadata{MaxPeers: 4, slotOwners: map[int]int{0: 3, 2: 5}}
	if got := m.day0Slots([]int{0, 5}); !slices.Equal(got, []int{1, 2, 3}) {
		t.Errorf("got the slots %v", got)
	}
}
