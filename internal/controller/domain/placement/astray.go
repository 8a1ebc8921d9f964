package placement

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Astray gives a judge of a group's definitions: it says of each copy that the placer would not
// put where it is what speaks against its place. A group's filter counts when a replica is
// placed; a later change of the filter, or of a node's properties, moves nothing.
// The judge is for one goroutine.
func Astray(w *model.World, g *model.Group) func(d *model.Definition) []string {
	j, err := newJudge(w, g)
	if err != nil {
		return func(*model.Definition) []string { return nil }
	}
	return j.astray
}

// judge asks the placer once for all definitions whose copies lie in places of the same classes:
// asking for each of 10,000 takes longer than a page may.
type judge struct {
	w     *model.World
	q     placer.Query
	nodes map[string]*placer.Node
	// keys are the properties by which the group compares nodes with each other.
	keys []string
	// classOf numbers the classes of places, by node and pool; classes by what makes them.
	classOf map[[2]string]uint32
	classes map[string]uint32
	// fine are the lists of classes against which nothing speaks.
	fine map[string]bool
}

func newJudge(w *model.World, g *model.Group) (*judge, error) {
	q, err := Query(w, &g.Filter, nil)
	if err != nil {
		return nil, err
	}
	j := &judge{w: w, q: q, nodes: map[string]*placer.Node{}, keys: slices.Collect(maps.Keys(q.XReplicasOnDifferent)),
		classOf: map[[2]string]uint32{}, classes: map[string]uint32{}, fine: map[string]bool{}}
	for _, text := range slices.Concat(q.ReplicasOnSame, q.ReplicasOnDifferent) {
		rule, err := placer.ParseRule("select_filter", text)
		if err != nil {
			return nil, err
		}
		j.keys = append(j.keys, rule.Key)
	}
	for _, n := range Nodes(w) {
		// A node that is being emptied is left soon, whatever the group says.
		settled := *n
		settled.Evacuating, settled.Evicted = false, false
		j.nodes[model.Key(n.Name)] = &settled
	}
	return j, nil
}

func (j *judge) astray(d *model.Definition) []string {
	classes, settled := j.classesOf(d)
	if settled && j.fine[classes] {
		return nil
	}
	out := j.against(Replicas(j.w, d.Name))
	if settled && len(out) == 0 {
		j.fine[classes] = true
	}
	return out
}

// classesOf lists the classes of a definition's places; false while a replica comes or goes.
func (j *judge) classesOf(d *model.Definition) (string, bool) {
	list := make([]byte, 0, 32)
	for r := range j.w.Resources.Under(d.Name) {
		if r.Deleting != nil || r.Toggle != model.ToggleNone || r.Props[replica.KeyMigrateFrom] != "" || len(r.Volumes) == 0 {
			return "", false
		}
		at := [2]string{r.Node, r.Volumes[0].Pool}
		class, ok := j.classOf[at]
		if !ok {
			class = j.classify(at[0], at[1])
			j.classOf[at] = class
		}
		if class *= 2; r.Diskless != model.Diskful {
			class++
		}
		list = binary.BigEndian.AppendUint32(list, class)
	}
	return string(list), true
}

// classify gives places the same number if the placer cannot tell them apart: it says the same
// of each alone, and they are alike in all by which it compares replicas.
func (j *judge) classify(node, pool string) uint32 {
	alone := placer.Replica{Node: node, Pool: pool}
	if p, ok := j.w.Pools.Get(node, pool); ok {
		alone.Kind, alone.SharedSpace = p.Kind, p.SharedSpace
	}
	text := strconv.FormatBool(len(j.against([]placer.Replica{alone})) == 0) + strconv.Quote(alone.SharedSpace)
	if n := j.nodes[model.Key(node)]; n != nil {
		for _, key := range j.keys {
			value, has := n.Props[key]
			text += strconv.FormatBool(has) + strconv.Quote(value)
		}
	}
	if _, ok := j.classes[text]; !ok {
		j.classes[text] = uint32(len(j.classes))
	}
	return j.classes[text]
}

func (j *judge) against(replicas []placer.Replica) []string {
	var on []*placer.Node
	for i := range replicas {
		replicas[i].UpToDate, replicas[i].Ready, replicas[i].SkipDisk = true, true, false
		if n := j.nodes[model.Key(replicas[i].Node)]; n != nil {
			on = append(on, n)
		}
	}
	verdicts, err := placer.Unplace(on, nil, replicas, j.q, 0)
	if err != nil {
		return nil
	}
	var out []string
	for _, v := range verdicts {
		for _, why := range v.Against {
			out = append(out, v.Node+": "+why)
		}
	}
	return out
}
