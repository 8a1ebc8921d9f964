package page

import (
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// withOption appends an option to a command if it has a value.
func withOption(command []string, option, value string) []string {
	if value == "" {
		return command
	}
	return append(command, option, value)
}

// poolCall returns the request of a storage-pool subcommand that has one option.
func poolCall(v url.Values, subcommand, option string, body any) Call {
	command := []string{"holdfast", "storage-pool", subcommand, v.Get("node"), v.Get("pool")}
	return Call{Method: "POST", Path: apiPath("nodes", v.Get("node"), "storage-pools", v.Get("pool"), subcommand),
		Body: body, Command: commandLine(withOption(command, "--"+option, v.Get(option))...)}
}

func drainAction() Action {
	return Action{Name: "drain-pool", Button: "Drain storage pool", Back: storageLink,
		Title: func(v url.Values) string { return "Drain " + v.Get("pool") + " on " + v.Get("node") },
		Text: "Its replicas and their snapshots move while the volumes stay in use. The pool then stays excluded " +
			"from automatic placement.",
		Fields: func(f Facts, v url.Values) []Field {
			targets := []Option{{"", "other nodes"}}
			for p := range f.World.Pools.Under(v.Get("node")) {
				if !p.Diskless() && !strings.EqualFold(p.Name, v.Get("pool")) {
					targets = append(targets, Option{p.Name, p.Name + " on the same node"})
				}
			}
			return []Field{hiddenField("node"), hiddenField("pool"),
				{Name: "to-pool", Label: "Move to", Kind: "select", Options: targets},
				{Name: "degraded", Label: "If no node can hold a temporary replica", Kind: "select",
					Options: []Option{{"", "do not start"}, {"yes", "accept one replica fewer during the resync"}}}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			in := v1.MoveRequest{ToPool: v.Get("to-pool"), AllowDegraded: v.Get("degraded") == "yes"}
			c := poolCall(v, "drain", "to-pool", in)
			if in.AllowDegraded {
				c.Command += " --allow-degraded"
			}
			return c, nil
		}}
}

func rebuildAction() Action {
	return Action{Name: "rebuild-pool", Button: "Rebuild replicas", Back: storageLink,
		Title: func(v url.Values) string { return "Rebuild " + v.Get("pool") + " on " + v.Get("node") },
		Text:  "Its failed disks are recreated from the other replicas. Repair or replace the storage first.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("node"), hiddenField("pool"), {Name: "backing", Label: "New storage",
				Kind: "text", Help: "Only if you have replaced the storage; for example, vg/thin"}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			return poolCall(v, "rebuild", "backing", v1.RebuildRequest{Backing: v.Get("backing")}), nil
		}}
}

func rebalanceAction() Action {
	return Action{Name: "rebalance", Button: "Rebalance", Back: storageLink,
		Title:  func(url.Values) string { return "Rebalance the storage pools" },
		Text:   "Replicas move from full to empty pools of the same name. Activity shows the progress.",
		Fields: func(Facts, url.Values) []Field { return nil },
		Call: func(url.Values) (Call, []FieldError) {
			return Call{Method: "POST", Path: apiPath("actions", "rebalance"), Command: "holdfast rebalance"}, nil
		}}
}
