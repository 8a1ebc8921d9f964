package page

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func groupActions() []Action {
	return []Action{addGroup(), changeGroup(), deleteGroup(), joinGroup(), adjust()}
}

func toGroups(url.Values) Link { return Link{"Groups", "/groups"} }

// groupField lets a form choose a resource group.
func groupField(f Facts) Field {
	out := Field{Name: "group", Label: "Resource group", Kind: "select"}
	for g := range f.World.Groups.All {
		text := g.Name
		if k := g.PlaceCount(); k > 0 {
			text += " (" + Copies(k) + ")"
		}
		out.Options = append(out.Options, Option{g.Name, text})
	}
	return out
}

// policyFields say what the volumes of a group get; g is nil for a new group.
func policyFields(f Facts, g *model.Group) []Field {
	copies := Field{Name: "copies", Label: "Copies", Kind: "select", Value: "3", Options: []Option{{"1", "1: the loss of a disk loses the data"}, {"2", "2: one may fail"}, {"3", "3: two may fail"}}}
	pool := Field{Name: "pool", Label: "Storage pool", Kind: "select", Options: []Option{{"", "any"}}}
	for p := range f.World.PoolDefinitions.All {
		if !strings.HasPrefix(p.Name, "Dflt") {
			pool.Options = append(pool.Options, Option{p.Name, p.Name})
		}
	}
	apart := Field{Name: "apart", Label: "Copies apart by", Kind: "select", Options: []Option{{"", "node"}}, Help: "Give nodes a setting of your own, such as Aux/rack, and it is offered here."}
	for _, key := range places(f.World) {
		apart.Options = append(apart.Options, Option{key, strings.TrimPrefix(key, "Aux/")})
	}
	if g == nil {
		return []Field{copies, pool, apart}
	}
	if n := strconv.Itoa(g.PlaceCount()); n != "0" {
		copies.Value = n
		keep(&copies, n, n)
	}
	if pools := poolsAsked(g); len(pools) > 0 {
		pool.Value = strings.Join(pools, ",")
		keep(&pool, pool.Value, And(pools))
	}
	if keys := g.Filter.ReplicasOnDifferent; len(keys) > 0 {
		apart.Value = strings.Join(keys, ",")
		keep(&apart, apart.Value, And(bare(keys)))
	}
	return []Field{copies, pool, apart}
}

// keep adds what holds now to the values to choose from.
func keep(f *Field, value, text string) {
	if !slices.ContainsFunc(f.Options, func(o Option) bool { return o.Value == value }) {
		f.Options = append(f.Options, Option{value, text})
	}
}

// places are users' own properties of nodes, by which copies can be kept apart.
func places(w *model.World) []string {
	var out []string
	for n := range w.Nodes.All {
		for k := range n.Props {
			if strings.HasPrefix(k, "Aux/") && !slices.Contains(out, k) {
				out = append(out, k)
			}
		}
	}
	slices.Sort(out)
	return out
}

// filterOf reads the policy of a form, and writes it for the command line as well.
// What is left free is only written where it changes something.
func filterOf(v url.Values, changes bool) (*v1.AutoSelectFilter, []string) {
	n, _ := strconv.Atoi(v.Get("copies"))
	count := v1.FlexInt(n)
	list := func(field string) []string {
		if v.Get(field) == "" {
			return []string{}
		}
		return strings.Split(v.Get(field), ",")
	}
	f := &v1.AutoSelectFilter{PlaceCount: &count, StoragePoolList: list("pool"), ReplicasOnDifferent: list("apart")}
	words := []string{"--place-count", strconv.Itoa(n)}
	if changes || len(f.StoragePoolList) > 0 {
		words = append(append(words, "--storage-pool"), f.StoragePoolList...)
	}
	if changes || len(f.ReplicasOnDifferent) > 0 {
		words = append(append(words, "--replicas-on-different"), bare(f.ReplicasOnDifferent)...)
	}
	return f, words
}

func addGroup() Action {
	return Action{Name: "add-group", Verb: "Make the group", Back: toGroups, Title: func(url.Values) string { return "New resource group" },
		Text: "Volumes are made from a group and follow it.",
		Fields: func(f Facts, _ url.Values) []Field {
			return append([]Field{{Name: "name", Label: "Name", Kind: "text"}}, policyFields(f, nil)...)
		},
		Call: func(v url.Values) (Call, []Wrong) {
			filter, words := filterOf(v, false)
			n := strings.TrimSpace(v.Get("name"))
			return Call{Method: "POST", Path: "/v1/resource-groups", Body: v1.ResourceGroup{Name: n, SelectFilter: filter},
				Command: command(append([]string{"linstor", "resource-group", "create", n}, words...)...)}, needed(v, "name")
		}}
}

func changeGroup() Action {
	return Action{Name: "change-group", Verb: "Change the group", Back: toGroups, Title: func(v url.Values) string { return "Change group " + v.Get("group") },
		Text: "Volumes with too few copies get more at once. Copies that are there stay where they are.", Foresee: foreseeGroup,
		Fields: func(f Facts, v url.Values) []Field {
			g, _ := f.World.Groups.Get(v.Get("group"))
			return append([]Field{hidden("group")}, policyFields(f, g)...)
		},
		Call: func(v url.Values) (Call, []Wrong) {
			filter, words := filterOf(v, true)
			return Call{Method: "PUT", Path: at("resource-groups", v.Get("group")), Body: v1.ResourceGroupModify{SelectFilter: filter},
				Command: command(append([]string{"linstor", "resource-group", "modify", v.Get("group")}, words...)...)}, nil
		}}
}

// foreseeGroup names the volumes with copies that a changed group would have elsewhere.
func foreseeGroup(f Facts, v url.Values) string {
	g, ok := f.World.Groups.Get(v.Get("group"))
	if !ok {
		return ""
	}
	filter, _ := filterOf(v, true)
	next := *g
	var err error
	if next.Filter, err = placement.Overlay(g.Filter, filter); err != nil {
		return ""
	}
	astray := placement.ViolationChecker(f.World, &next)
	var names []string
	for d := range f.World.DefinitionsOf(g.Name) {
		if len(astray(d)) > 0 {
			names = append(names, d.Name)
		}
	}
	switch n := len(names); {
	case n == 0:
		return ""
	case n > foreseen:
		return fmt.Sprintf("%s have copies that the group would then place elsewhere. Nothing moves them by itself.", Count(n, "volume"))
	case n == 1:
		return names[0] + " has a copy that the group would then place elsewhere. Nothing moves it by itself."
	}
	return And(names) + " have copies that the group would then place elsewhere. Nothing moves them by itself."
}

// foreseen is how many volumes a plan names.
const foreseen = 8

func deleteGroup() Action {
	return Action{Name: "delete-group", Verb: "Delete the group", Back: toGroups, Title: func(v url.Values) string { return "Delete group " + v.Get("group") },
		Text:   "No volume may belong to it any more.",
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("group")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "DELETE", Path: at("resource-groups", v.Get("group")), Command: command("linstor", "resource-group", "delete", v.Get("group"))}, nil
		}}
}

// joinGroup has volumes follow another group.
func joinGroup() Action {
	return Action{Name: "join-group", Verb: "Move to the group", Back: toVolume, Each: eachOf("volume"), Title: func(v url.Values) string { return "Move " + volumes(v) + " to another group" },
		Text:   "The settings of that group hold from then on. Copies that are there stay where they are.",
		Fields: func(f Facts, _ url.Values) []Field { return []Field{hidden("volume"), groupField(f)} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "PUT", Path: at("resource-definitions", v.Get("volume")), Body: v1.ResourceDefinitionModify{ResourceGroup: v.Get("group")},
				Command: command("linstor", "resource-definition", "modify", v.Get("volume"), "--resource-group", v.Get("group"))}, needed(v, "group")
		}}
}

func adjust() Action {
	return Action{Name: "adjust", Verb: "Place them", Title: func(v url.Values) string { return "Place the missing copies of group " + v.Get("group") },
		Text:   "Volumes that have fewer copies than their group asks for get the missing ones.",
		Back:   toGroups,
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("group")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "POST", Path: at("resource-groups", v.Get("group"), "adjust"), Body: v1.ResourceGroupAdjust{},
				Command: command("linstor", "resource-group", "adjust", v.Get("group"))}, nil
		}}
}
