package replica

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestDoubt(t *testing.T) {
	failing := model.PoolStatus{Disks: []v1.DiskHealth{{State: v1.DiskFailing}}}
	broken := model.PoolStatus{Problem: &v1.ApiCallRc{RetCode: v1.FailStoragePoolConfigurationError}}
	full := model.PoolStatus{Problem: &v1.ApiCallRc{RetCode: v1.FailNotEnoughFreeSpace}}
	for name, tt := range map[string]struct {
		own, peer model.PoolStatus
		intact    []string
		want      bool
	}{
		"sound":            {},
		"full":             {peer: full, want: true},
		"both full":        {own: full, peer: full},
		"peer failing":     {peer: failing, want: true},
		"both failing":     {own: failing, peer: failing},
		"both unusable":    {own: broken, peer: broken, want: true},
		"peer is outvoted": {intact: []string{"a", "c"}, want: true},
		"own is outvoted":  {intact: []string{"b", "c"}},
		"no majority":      {intact: []string{}, want: true},
	} {
		tx := model.NewWorld().Begin(model.Env{})
		scrubs := &model.Scrubs{Last: &v1.ScrubResult{Outcome: v1.ScrubDifferent, Intact: tt.intact}}
		if tt.intact != nil {
			scrubs.Last.Differences = []v1.ScrubDifference{{NodeA: "a", NodeB: "b"}}
		}
		tx.PutDefinition(&model.Definition{Name: "db", Scrubs: scrubs})
		on := map[string]*model.Resource{}
		for node, st := range map[string]model.PoolStatus{"a": tt.own, "b": tt.peer, "c": {}} {
			r := &model.Resource{Definition: "db", Node: node, Stack: []v1.LayerType{v1.LayerTypeDrbd},
				Volumes: []model.Volume{{UUID: node, Pool: "pool"}}}
			st.Node, st.Pool, on[node] = node, "pool", r
			scrubs.LastDisks = append(scrubs.LastDisks, r.DiskID(r.Volumes[0]))
			tx.PutResource(r)
			tx.SetPoolStatus(&st)
		}
		if got := Doubt(tx.World, on["a"], on["b"]); (got != "") != tt.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
