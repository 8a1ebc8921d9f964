package placement

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// CheckViolations lists the violations of a definition, given all of its replicas.
type CheckViolations func(d *model.Definition, replicas iter.Seq[*model.Resource]) []string

// ViolationChecker returns a function that lists, for a definition of group g, each way in which its diskful
// replicas violate the group's current filter. The filter is applied only when a replica is placed; changing
// it or a node's properties later does not move replicas. The returned function is not safe for concurrent
// use.
func ViolationChecker(w *model.World, g *model.Group) CheckViolations {
	c, err := newViolationChecker(w, g)
	if err != nil {
		return func(*model.Definition, iter.Seq[*model.Resource]) []string { return nil }
	}
	return c.check
}

// violationChecker calls the placer only once for all definitions whose replicas are in equivalent locations.
// Calling it for each of 10,000 definitions would be too slow for a web UI page.
type violationChecker struct {
	w     *model.World
	q     placer.Query
	nodes map[string]*placer.Node
	// keys lists the node properties by which the group compares nodes.
	keys []string
	// classOf maps a node and pool to its equivalence class. classes maps the attributes of a class to its
	// number.
	classOf map[[2]string]uint32
	classes map[string]uint32
	// compliant is the set of class lists that are known to have no violations.
	compliant map[string]bool
}

func newViolationChecker(w *model.World, g *model.Group) (*violationChecker, error) {
	q, err := Query(w, &g.Filter, nil)
	if err != nil {
		return nil, err
	}
	c := &violationChecker{
		w:         w,
		q:         q,
		nodes:     map[string]*placer.Node{},
		keys:      slices.Collect(maps.Keys(q.XReplicasOnDifferent)),
		classOf:   map[[2]string]uint32{},
		classes:   map[string]uint32{},
		compliant: map[string]bool{},
	}
	for _, text := range slices.Concat(q.ReplicasOnSame, q.ReplicasOnDifferent) {
		rule, err := placer.ParseConstraint("select_filter", text)
		if err != nil {
			return nil, err
		}
		c.keys = append(c.keys, rule.Key)
	}
	for _, n := range Nodes(w) {
		// Ignore evacuation and eviction: such a node is vacated regardless of the group's filter.
		inService := *n
		inService.Evacuating, inService.Evicted, inService.Maintenance = false, false, false
		c.nodes[model.Key(n.Name)] = &inService
	}
	return c, nil
}

func (c *violationChecker) check(d *model.Definition, replicas iter.Seq[*model.Resource]) []string {
	classes, stable := c.classesOf(replicas)
	if stable && c.compliant[classes] {
		return nil
	}
	out := c.violations(Replicas(c.w, d.Name))
	if stable && len(out) == 0 {
		c.compliant[classes] = true
	}
	return out
}

// classesOf returns the classes of a definition's replica locations. It returns false while a replica is
// being added or removed.
func (c *violationChecker) classesOf(replicas iter.Seq[*model.Resource]) (string, bool) {
	list := make([]byte, 0, 32)
	for r := range replicas {
		changing := r.Deleting != nil || r.Toggle != model.ToggleNone || r.Props[replica.KeyMigrateFrom] != ""
		if changing || len(r.Volumes) == 0 {
			return "", false
		}
		at := [2]string{r.Node, r.Volumes[0].Pool}
		class, ok := c.classOf[at]
		if !ok {
			class = c.classify(at[0], at[1])
			c.classOf[at] = class
		}
		class *= 2 // the lowest bit is set for a diskless replica
		if r.Diskless != model.Diskful {
			class++
		}
		list = binary.BigEndian.AppendUint32(list, class)
	}
	return string(list), true
}

// classify returns the same number for locations that the placer cannot distinguish: each gets the same
// result on its own, and they agree in all attributes by which the placer compares replicas.
func (c *violationChecker) classify(node, pool string) uint32 {
	single := placer.Replica{Node: node, Pool: pool}
	if p, ok := c.w.Pools.Get(node, pool); ok {
		single.Kind, single.SharedSpace = p.Kind, p.SharedSpace
	}
	text := strconv.FormatBool(len(c.violations([]placer.Replica{single})) == 0) + strconv.Quote(single.SharedSpace)
	if n := c.nodes[model.Key(node)]; n != nil {
		for _, key := range c.keys {
			value, has := n.Props[key]
			text += strconv.FormatBool(has) + strconv.Quote(value)
		}
	}
	if _, ok := c.classes[text]; !ok {
		c.classes[text] = uint32(len(c.classes))
	}
	return c.classes[text]
}

func (c *violationChecker) violations(replicas []placer.Replica) []string {
	var nodes []*placer.Node
	for i := range replicas {
		replicas[i].UpToDate, replicas[i].Ready, replicas[i].SkipDisk = true, true, false
		if n := c.nodes[model.Key(replicas[i].Node)]; n != nil {
			nodes = append(nodes, n)
		}
	}
	decisions, err := placer.Unplace(nodes, nil, replicas, c.q, 0)
	if err != nil {
		return nil
	}
	var out []string
	for _, v := range decisions {
		for _, violation := range v.Violations {
			out = append(out, v.Node+": "+violation)
		}
	}
	return out
}
