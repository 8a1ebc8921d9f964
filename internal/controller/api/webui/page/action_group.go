package page

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func groupActions() []Action {
	return []Action{addGroupAction(), changeGroupAction(), deleteGroupAction(), moveToGroupAction(),
		adjustGroupAction()}
}

func groupsLink(url.Values) Link { return Link{"Groups", "/groups"} }

// groupField returns a field for selecting a resource group.
func groupField(f Facts) Field {
	out := Field{Name: "group", Label: "Resource group", Kind: "select"}
	for g := range f.World.Groups.All {
		text := g.Name
		if k := g.PlaceCount(); k > 0 {
			text += " (" + formatReplicas(k) + ")"
		}
		if isEncrypted(g) {
			text += ", encrypted"
		}
		out.Options = append(out.Options, Option{g.Name, text})
	}
	return out
}

// policyFields returns the fields for the placement policy of a group. g is nil for a new group.
func policyFields(f Facts, g *model.Group) []Field {
	replicas := Field{
		Name:  "replicas",
		Label: "Replicas",
		Kind:  "select",
		Value: "3",
		Options: []Option{{"1", "1 (no redundancy)"}, {"2", "2 (stays writable if one node fails)"},
			{"3", "3 (also stays redundant if one node fails)"}},
	}
	pool := poolField(f, "any")
	spread := Field{
		Name:    "spread",
		Label:   "Spread replicas by",
		Kind:    "select",
		Options: []Option{{"", "node"}},
		Help:    "Set a custom node property, such as Aux/rack, to select it here.",
	}
	for _, key := range auxNodeKeys(f.World) {
		spread.Options = append(spread.Options, Option{key, strings.TrimPrefix(key, "Aux/")})
	}
	if g == nil {
		return []Field{replicas, pool, spread}
	}
	if n := strconv.Itoa(g.PlaceCount()); n != "0" {
		replicas.Value = n
		ensureOption(&replicas, n, n)
	}
	if pools := requiredPools(g); len(pools) > 0 {
		pool.Value = strings.Join(pools, ",")
		ensureOption(&pool, pool.Value, JoinWithAnd(pools))
	}
	if keys := g.Filter.ReplicasOnDifferent; len(keys) > 0 {
		spread.Value = strings.Join(keys, ",")
		ensureOption(&spread, spread.Value, JoinWithAnd(trimAux(keys)))
	}
	return []Field{replicas, pool, spread}
}

// ensureOption adds the current value to the options of a field if it is missing.
func ensureOption(f *Field, value, text string) {
	if !slices.ContainsFunc(f.Options, func(o Option) bool { return o.Value == value }) {
		f.Options = append(f.Options, Option{value, text})
	}
}

// auxNodeKeys returns the keys of the custom node properties, by which replicas can be spread.
func auxNodeKeys(w *model.World) []string {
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

// parsePolicy returns the placement policy in a form and the equivalent command-line arguments. Empty
// settings appear in the arguments only if modify is set, because they then clear the previous value.
func parsePolicy(v url.Values, modify bool) (*v1.AutoSelectFilter, []string) {
	n, _ := strconv.Atoi(v.Get("replicas"))
	count := v1.FlexInt(n)
	list := func(field string) []string {
		if v.Get(field) == "" {
			return []string{}
		}
		return strings.Split(v.Get(field), ",")
	}
	f := &v1.AutoSelectFilter{PlaceCount: &count, StoragePoolList: list("pool"), ReplicasOnDifferent: list("spread")}
	args := []string{"--place-count", strconv.Itoa(n)}
	if modify || len(f.StoragePoolList) > 0 {
		args = append(append(args, "--storage-pool"), f.StoragePoolList...)
	}
	if modify || len(f.ReplicasOnDifferent) > 0 {
		args = append(append(args, "--replicas-on-different"), trimAux(f.ReplicasOnDifferent)...)
	}
	return f, args
}

func addGroupAction() Action {
	return Action{
		Name:   "add-group",
		Button: "Create group",
		Back:   groupsLink,
		Title:  func(url.Values) string { return "New resource group" },
		Text:   "Volumes are created from a resource group and follow its policy.",
		Fields: func(f Facts, _ url.Values) []Field {
			return slices.Concat([]Field{{Name: "name", Label: "Name", Kind: "text"}}, policyFields(f, nil),
				[]Field{{Name: "encryption", Label: "Encryption", Kind: "select",
					Options: []Option{{"", "none"}, {"luks", "encrypt the disks with LUKS"}},
					Help:    "Needs the master passphrase, and does not encrypt the replication traffic"}})
		},
		Warn: encryptionWarning,
		Call: func(v url.Values) (Call, []FieldError) {
			filter, args := parsePolicy(v, false)
			if v.Get("encryption") != "" {
				filter.LayerStack = []string{"drbd", "luks", "storage"}
				args = append(args, "--layer-list", strings.Join(filter.LayerStack, ","))
			}
			n := strings.TrimSpace(v.Get("name"))
			return Call{
				Method:  "POST",
				Path:    "/v1/resource-groups",
				Body:    v1.ResourceGroup{Name: n, SelectFilter: filter},
				Command: commandLine(append([]string{"holdfast", "resource-group", "create", n}, args...)...),
			}, checkRequired(v, "name")
		},
	}
}

func encryptionWarning(f Facts, v url.Values) string {
	if _, unlocked := f.World.MasterKey(); unlocked || v.Get("encryption") == "" {
		return ""
	}
	return "Volumes of this group cannot be created until you set or enter the master passphrase in Settings."
}

func changeGroupAction() Action {
	return Action{
		Name:   "change-group",
		Button: "Save group",
		Back:   groupsLink,
		Title:  func(v url.Values) string { return "Edit group " + v.Get("group") },
		Text:   "Volumes with too few replicas get additional replicas immediately. Existing replicas are not moved.",
		Warn:   misplacedWarning,
		Fields: func(f Facts, v url.Values) []Field {
			g, _ := f.World.Groups.Get(v.Get("group"))
			return append([]Field{hiddenField("group")}, policyFields(f, g)...)
		},
		Call: func(v url.Values) (Call, []FieldError) {
			filter, args := parsePolicy(v, true)
			return Call{
				Method: "PUT",
				Path:   apiPath("resource-groups", v.Get("group")),
				Body:   v1.ResourceGroupModify{SelectFilter: filter},
				Command: commandLine(append([]string{"holdfast", "resource-group", "modify", v.Get("group")},
					args...)...),
			}, nil
		},
	}
}

// misplacedWarning names the volumes whose replicas would violate the new policy of a group.
func misplacedWarning(f Facts, v url.Values) string {
	g, ok := f.World.Groups.Get(v.Get("group"))
	if !ok {
		return ""
	}
	filter, _ := parsePolicy(v, true)
	next := *g
	var err error
	if next.Filter, err = placement.Overlay(g.Filter, filter); err != nil {
		return ""
	}
	violations := placement.ViolationChecker(f.World, &next)
	var names []string
	for d := range f.World.DefinitionsOf(g.Name) {
		if len(violations(d, f.health(d).Members)) > 0 {
			names = append(names, d.Name)
		}
	}
	switch n := len(names); {
	case n == 0:
		return ""
	case n > maxNamedVolumes:
		return fmt.Sprintf("%s have replicas that would violate the new policy. They are not moved automatically.",
			FormatCount(n, "volume"))
	case n == 1:
		return names[0] + " has a replica that would violate the new policy. It is not moved automatically."
	}
	return JoinWithAnd(names) + " have replicas that would violate the new policy. They are not moved automatically."
}

// maxNamedVolumes is the number of volumes that a warning lists by name.
const maxNamedVolumes = 8

func deleteGroupAction() Action {
	return Action{
		Name:   "delete-group",
		Button: "Delete group",
		Back:   groupsLink,
		Title:  func(v url.Values) string { return "Delete group " + v.Get("group") },
		Text:   "The group must not contain any volumes.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("group")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "DELETE",
				Path:    apiPath("resource-groups", v.Get("group")),
				Command: commandLine("holdfast", "resource-group", "delete", v.Get("group")),
			}, nil
		},
	}
}

// moveToGroupAction returns the action that moves volumes to another resource group.
func moveToGroupAction() Action {
	return Action{
		Name:   "join-group",
		Button: "Move to group",
		Back:   volumeLink,
		Split:  splitByVolume,
		Title:  func(v url.Values) string { return "Move " + volumeSubject(v) + " to another group" },
		Text:   "The settings of the new group apply from then on. Existing replicas are not moved.",
		Fields: func(f Facts, _ url.Values) []Field { return []Field{hiddenField("volume"), groupField(f)} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method: "PUT",
				Path:   apiPath("resource-definitions", v.Get("volume")),
				Body:   v1.ResourceDefinitionModify{ResourceGroup: v.Get("group")},
				Command: commandLine("holdfast", "resource-definition", "modify", v.Get("volume"), "--resource-group",
					v.Get("group")),
			}, checkRequired(v, "group")
		},
	}
}

func adjustGroupAction() Action {
	return Action{
		Name:   "adjust",
		Button: "Place replicas",
		Title:  func(v url.Values) string { return "Place the missing replicas of group " + v.Get("group") },
		Text:   "Volumes that have fewer replicas than their group requires get the missing replicas.",
		Back:   groupsLink,
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("group")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "POST",
				Path:    apiPath("resource-groups", v.Get("group"), "adjust"),
				Body:    v1.ResourceGroupAdjust{},
				Command: commandLine("holdfast", "resource-group", "adjust", v.Get("group")),
			}, nil
		},
	}
}

// poolField returns a choice of storage pools. none describes the empty choice.
func poolField(f Facts, none string) Field {
	pool := Field{Name: "pool", Label: "Storage pool", Kind: "select", Options: []Option{{"", none}}}
	for p := range f.World.PoolDefinitions.All {
		if !strings.HasPrefix(p.Name, "Dflt") {
			pool.Options = append(pool.Options, Option{p.Name, p.Name})
		}
	}
	return pool
}
