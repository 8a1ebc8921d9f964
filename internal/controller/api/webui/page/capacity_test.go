package page

import (
	"reflect"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestPoolsWithoutCurrentSizesAreNamed(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	for _, st := range []model.PoolStatus{
		{Node: "broken", Problem: &v1.ApiCallRc{RetCode: v1.FailStoragePoolConfigurationError, Message: "no disk"}},
		{Node: "full", Problem: &v1.ApiCallRc{RetCode: v1.FailNotEnoughFreeSpace, Message: "no space"}},
		{Node: "offline", Known: true, TotalKiB: 100, FreeKiB: 75},
	} {
		st.Pool = "data"
		tx.PutNode(&model.Node{Name: st.Node})
		tx.PutPool(&model.Pool{Node: st.Node, Name: st.Pool, Kind: v1.ProviderKindLvmThin})
		tx.SetPoolStatus(&st)
	}
	want := []Capacity{{Name: "data", Nodes: 3, UsedKiB: 25, TotalKiB: 100, Percent: 25, FullestPercent: 25,
		Tone: ToneBad, Full: []string{"full"}, Unknown: []string{"broken"}, Offline: []string{"offline"}}}
	if got := poolCapacities(tx.World); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	rows := BuildStorage(Facts{World: tx.World}, Filter{Page: 1}).Pools
	if !rows[0].IsFull || rows[1].Problem != "no disk" {
		t.Errorf("the pools with problems do not come first, with their messages: %+v", rows)
	}
}
