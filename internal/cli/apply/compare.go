package apply

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// difference is what a file wants and the cluster has otherwise.
type difference struct {
	// steps bring the cluster in line, in their order.
	steps []step
	// drift is what differs and stays: it would take a deletion, or somebody's decision.
	drift []string
	// err is why the file cannot be applied at all.
	err error
	// groups are the resource groups as they will be, by their upper-case names.
	groups map[string]groupPlan
}

// groupPlan is what a resource group means for its resources.
type groupPlan struct {
	volumes []Slot
	// places reports whether the group says how many replicas a resource gets.
	places bool
}

// compare says what has to be done so that the cluster is as the document wants it. What the
// document does not mention stays.
func compare(want, have Cluster) difference {
	d := difference{groups: map[string]groupPlan{}}
	for _, g := range have.ResourceGroups {
		d.groups[strings.ToUpper(g.Name)] = groupPlan{slotsOf(g.VolumeGroups), filter(g).PlaceCount != nil}
	}
	if changed := changedProps(want.Props, have.Props); len(changed) > 0 {
		d.add("change", "controller", "", propLines(changed, have.Props), setController(changed))
	}
	each(&d, "node", want.Nodes, have.Nodes, func(n Node) string { return n.Name }, d.newNode, d.node)
	each(&d, "remote", want.S3Remotes, have.S3Remotes, func(r S3Remote) string { return r.Name }, d.newRemote, d.remote)
	each(&d, "schedule", want.Schedules, have.Schedules, func(s v1.Schedule) string { return s.ScheduleName }, d.newSchedule, d.schedule)
	each(&d, "resource group", want.ResourceGroups, have.ResourceGroups, func(g Group) string { return g.Name }, d.newGroup, d.group)
	each(&d, "resource", want.Resources, have.Resources, func(r Resource) string { return r.Name }, d.newResource, d.resource)
	return d
}

// each pairs objects by name. A list that is not in the document at all says nothing about what
// the cluster has.
func each[T any](d *difference, kind string, want, have []T, name func(T) string, make func(T), change func(want, have T)) {
	for _, w := range want {
		at := slices.IndexFunc(have, func(h T) bool { return cli.SameName(name(h), name(w)) })
		if at < 0 {
			make(w)
			continue
		}
		change(w, have[at])
	}
	if want == nil {
		return
	}
	for _, h := range have {
		if !slices.ContainsFunc(want, func(w T) bool { return cli.SameName(name(h), name(w)) }) {
			d.stays("%s '%s' is not in the file", kind, name(h))
		}
	}
}

func (d *difference) add(verb, kind, name string, details []string, do action) {
	if name != "" {
		kind += " '" + name + "'"
	}
	d.steps = append(d.steps, step{what: verb + " " + kind, details: details, do: do})
}

func (d *difference) stays(format string, a ...any) {
	d.drift = append(d.drift, fmt.Sprintf(format, a...))
}

func (d *difference) newNode(n Node) {
	d.add("create", "node", n.Name, nil, createNode(n))
	for _, p := range n.StoragePools {
		d.add("create", "storage pool", p.Name+" on "+n.Name, nil, createPool(n.Name, p))
	}
}

func (d *difference) node(want, have Node) {
	if want.Type != "" && !strings.EqualFold(want.Type, have.Type) {
		d.stays("node '%s' has type %s, and not %s", have.Name, have.Type, want.Type)
	}
	if changed := changedProps(want.Props, have.Props); len(changed) > 0 {
		d.add("change", "node", have.Name, propLines(changed, have.Props), setNode(have.Name, changed))
	}
	for _, i := range want.NetInterfaces {
		at := slices.IndexFunc(have.NetInterfaces, func(h v1.NetInterface) bool { return cli.SameName(h.Name, i.Name) })
		switch {
		case at < 0:
			d.add("create", "interface", i.Name+" on "+have.Name, nil, createInterface(have.Name, i))
		default:
			i.UUID = ""
			if lines := fieldLines(i, have.NetInterfaces[at], "name"); len(lines) > 0 {
				d.add("change", "interface", i.Name+" on "+have.Name, lines, setInterface(have.Name, i))
			}
		}
	}
	each(d, "storage pool of node '"+have.Name+"':", want.StoragePools, have.StoragePools, func(p Pool) string { return p.Name },
		func(p Pool) { d.add("create", "storage pool", p.Name+" on "+have.Name, nil, createPool(have.Name, p)) },
		func(w, h Pool) { d.pool(have.Name, w, h) })
}

func (d *difference) pool(node string, want, have Pool) {
	if want.ProviderKind != have.ProviderKind {
		d.stays("storage pool '%s' on node '%s' is of kind %s, and not %s", have.Name, node, have.ProviderKind, want.ProviderKind)
		return
	}
	if changed := changedProps(want.Props, have.Props); len(changed) > 0 {
		d.add("change", "storage pool", have.Name+" on "+node, propLines(changed, have.Props), setPool(node, have.Name, changed))
	}
}

func (d *difference) newRemote(r S3Remote) { d.add("create", "remote", r.Name, nil, createRemote(r)) }

func (d *difference) remote(want, have S3Remote) {
	want.Name, want.AccessKeyEnv, want.SecretKeyEnv = have.Name, "", ""
	if want != have {
		d.add("change", "remote", have.Name, []string{"endpoint, bucket, region, path style, certificate authority or limits"}, setRemote(want))
	}
}

func (d *difference) newSchedule(s v1.Schedule) {
	d.add("create", "schedule", s.ScheduleName, nil, createSchedule(s))
}

func (d *difference) schedule(want, have v1.Schedule) {
	if lines := fieldLines(want, have, "schedule_name"); len(lines) > 0 {
		d.add("change", "schedule", have.ScheduleName, lines, setSchedule(have.ScheduleName, want))
	}
}

func (d *difference) newGroup(g Group) {
	d.add("create", "resource group", g.Name, nil, createGroup(g))
	d.volumeGroups(g, Group{Name: g.Name})
}

func (d *difference) group(want, have Group) {
	lines := propLines(changedProps(want.Props, have.Props), have.Props)
	if want.SelectFilter != nil {
		lines = append(lines, fieldLines(*want.SelectFilter, filter(have), "")...)
	}
	if want.Description != "" && want.Description != have.Description {
		lines = append(lines, "description: "+want.Description)
	}
	if want.PeerSlots != nil && !reflect.DeepEqual(want.PeerSlots, have.PeerSlots) {
		lines = append(lines, fmt.Sprintf("peer_slots: %d", *want.PeerSlots))
	}
	if len(lines) > 0 {
		d.add("change", "resource group", have.Name, lines, setGroup(have.Name, want))
	}
	d.volumeGroups(want, have)
}

func (d *difference) volumeGroups(want, have Group) {
	existing := slotsOf(have.VolumeGroups)
	slots, err := numbered("resource group '"+have.Name+"'", slotsOf(want.VolumeGroups), existing, nil)
	d.err = cmp.Or(d.err, err)
	for _, v := range slots {
		at := indexOf(existing, *v.Number)
		if at < 0 {
			d.add("create", "volume group of", have.Name, nil, createVolumeGroup(have.Name, v))
			existing = append(existing, v)
			continue
		}
		what := fmt.Sprintf("volume group %d of", *v.Number)
		d.flagsStay(what+" '"+have.Name+"'", v, existing[at])
		if changed := changedProps(v.Props, existing[at].Props); len(changed) > 0 {
			lines := propLines(changed, existing[at].Props)
			d.add("change", what, have.Name, lines, setVolumeGroup(have.Name, *v.Number, changed))
		}
	}
	slices.SortFunc(existing, func(a, b Slot) int { return cmp.Compare(*a.Number, *b.Number) })
	places := filter(want).PlaceCount != nil || filter(have).PlaceCount != nil
	d.groups[strings.ToUpper(have.Name)] = groupPlan{existing, places}
}

func filter(g Group) v1.AutoSelectFilter {
	if g.SelectFilter == nil {
		return v1.AutoSelectFilter{}
	}
	return *g.SelectFilter
}

// changedProps are the properties that have another value, or none.
func changedProps(want, have map[string]string) map[string]string {
	out := map[string]string{}
	for k, v := range want {
		if old, ok := have[k]; !ok || old != v {
			out[k] = v
		}
	}
	return out
}

func propLines(changed, have map[string]string) []string {
	var out []string
	for _, k := range slices.Sorted(maps.Keys(changed)) {
		old := "unset"
		if v, ok := have[k]; ok {
			old = "'" + v + "'"
		}
		out = append(out, fmt.Sprintf("%s: %s -> '%s'", k, old, changed[k]))
	}
	return out
}

// fieldLines tells the fields that the first object gives and the second has otherwise.
func fieldLines(want, have any, without string) []string {
	w, h := fields(want), fields(have)
	var out []string
	for _, k := range slices.Sorted(maps.Keys(w)) {
		if k != without && !reflect.DeepEqual(w[k], h[k]) {
			out = append(out, fmt.Sprintf("%s: %s -> %s", k, brief(h[k]), brief(w[k])))
		}
	}
	return out
}

func fields(v any) map[string]any {
	out := map[string]any{}
	if data, err := json.Marshal(v); err == nil {
		_ = json.Unmarshal(data, &out) // an object was just written
	}
	return out
}

func brief(v any) string {
	if v == nil {
		return "unset"
	}
	data, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(data)
}
