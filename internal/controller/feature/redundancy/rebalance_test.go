package redundancy_test

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/speed"
)

// layout maps a resource to the indexes of its nodes. Nodes whose indexes are equal modulo 3 share a zone.
type layout map[string][]int

// grownCluster returns three replicas for each resource, on all nodes but the last tenth.
func grownCluster(nodes, resources int) layout {
	l, old := layout{}, nodes*9/10/3*3
	for i := range resources {
		l[fmt.Sprint("r", i)] = []int{i % old, (i + 1) % old, (i + 2) % old}
	}
	return l
}

// world returns a healthy cluster with volumes of 1 to 16 GiB, whose pools are about 70 % full on average.
func (l layout) world(nodes int) *model.Tx {
	tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1e9, 0), NewUUID: func() string { return "id" }})
	stack, usedKiB := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}, make([]int64, nodes)
	tx.PutGroup(&model.Group{Name: "g", Filter: v1.AutoSelectFilter{ReplicasOnDifferent: []string{"Aux/zone"}}})
	for i := range nodes {
		n := fmt.Sprint("n", i)
		tx.PutNode(&model.Node{Name: n, Type: model.NodeSatellite,
			Props: map[string]string{"Aux/zone": fmt.Sprint(i % 3)}})
		tx.PutPool(&model.Pool{Node: n, Name: "p", Kind: v1.ProviderKindLvmThin})
		tx.SetNodeStatus(&model.NodeStatus{Node: n, State: model.ConnOnline, Host: &model.HostInfo{
			LayerSet:    map[v1.LayerType]bool{stack[0]: true, stack[1]: true},
			ProviderSet: map[v1.ProviderKind]bool{v1.ProviderKindLvmThin: true}}})
	}
	for name, at := range l {
		kib := int64(1+crc32.ChecksumIEEE([]byte(name))%16) << 20
		tx.PutDefinition(&model.Definition{Name: name, Group: "g", Stack: stack,
			Volumes: []model.VolumeDefinition{{SizeKiB: kib, Minor: -1}}})
		for _, i := range at {
			usedKiB[i] += kib
			tx.PutResource(&model.Resource{Definition: name, Node: fmt.Sprint("n", i), Stack: stack, Created: &tx.Now,
				DRBD: &model.ReplicaDRBD{PeerSlots: 7}, Volumes: []model.Volume{{Pool: "p", Created: true}}})
			tx.SetResourceStatus(&model.ResourceStatus{Definition: name, Node: fmt.Sprint("n", i),
				Volumes: []model.VolumeStatus{{DiskState: drbd.DiskUpToDate, AllocatedKiB: kib}}})
		}
	}
	for i, used := range usedKiB {
		total := int64(len(l)*3*12/nodes) << 20
		tx.SetPoolStatus(&model.PoolStatus{Node: fmt.Sprint("n", i), Pool: "p", Known: true, TotalKiB: total,
			FreeKiB: total - used})
	}
	return tx
}

// rebalance applies a plan to the layout, and returns the number of moves.
func (l layout) rebalance(tb testing.TB, nodes int) (moves int) {
	tx := l.world(nodes)
	reply, err := redundancy.Rebalance(tx, "")
	if err != nil || slices.ContainsFunc(reply, func(rc v1.ApiCallRc) bool { return rc.RetCode.IsWarning() }) {
		tb.Fatalf("got %+v, %v", reply, err)
	}
	for d := range tx.Definitions.All {
		if d.Moves == nil {
			continue
		}
		for _, m := range d.Moves.Moves {
			from, _ := strconv.Atoi(m.From.Node[1:])
			to, _ := strconv.Atoi(m.To.Node[1:])
			if from%3 != to%3 {
				tb.Errorf("moving %s from %s to %s puts two replicas into one zone", d.Name, m.From, m.To)
			}
			l[d.Name][slices.Index(l[d.Name], from)] = to
			moves++
		}
	}
	return moves
}

func TestRebalancingConverges(t *testing.T) {
	l := grownCluster(12, 200)
	// An even distribution by number would move 150 of the 600 replicas.
	if first, second := l.rebalance(t, 12), l.rebalance(t, 12); first == 0 || first > 100 || second > 0 {
		t.Errorf("the first run has %d moves, and the second %d", first, second)
	}
}

// BenchmarkRebalance plans for 30,000 replicas.
func BenchmarkRebalance(b *testing.B) {
	const nodes = 102
	l := grownCluster(nodes, 10000)
	tx := l.world(nodes)
	for b.Loop() {
		if _, err := redundancy.Rebalance(tx.Trial(), ""); err != nil {
			b.Fatal(err)
		}
	}
	speed.AtMost(b, "seconds for a plan", b.Elapsed().Seconds()/float64(b.N), 2)
	b.ReportMetric(float64(l.rebalance(b, nodes)), "moves")
	if n := l.rebalance(b, nodes); n > 0 {
		b.Errorf("the second run has %d moves", n)
	}
}
