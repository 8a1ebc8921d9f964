package placement

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestUnusedThroughput(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{NewUUID: func() string { return "id" }})
	rate := func(value string) map[string]string { return map[string]string{keyMaxThroughput: value} }
	for node, props := range map[string][2]map[string]string{
		"a": {nil, nil}, "b": {rate("650"), nil}, "c": {rate("1"), rate("1000")},
	} {
		tx.PutNode(&model.Node{Name: node, Type: model.NodeSatellite, Props: props[0]})
		tx.PutPool(&model.Pool{Node: node, Name: "p", Kind: v1.ProviderKindLvm, Props: props[1]})
	}
	tx.PutDefinition(&model.Definition{Name: "data", Props: map[string]string{keyReadLimit: "100"},
		Volumes: []model.VolumeDefinition{{Props: map[string]string{keyWriteLimit: "200"}}, {Number: 1}}})
	tx.PutResource(&model.Resource{Definition: "data", Node: "c",
		Volumes: []model.Volume{{Pool: "p"}, {Number: 1, Pool: "p"}}})
	tx.SetController(&model.Controller{Props: map[string]string{
		keyMaxThroughput: "500", "Autoplacer/Weights/MaxThroughput": "1"}})
	want := map[string]int64{"a": 500, "b": 650, "c": 1000 - 2*100 - 200}
	pools := Pools(tx.World)
	for _, p := range pools {
		if got := p.MaxThroughput - p.UsedThroughput; got != want[p.Node] {
			t.Errorf("the pool on %s has %d bytes/second left, want %d", p.Node, got, want[p.Node])
		}
	}
	if len(pools) != len(want) {
		t.Errorf("got %d pools", len(pools))
	}
}
