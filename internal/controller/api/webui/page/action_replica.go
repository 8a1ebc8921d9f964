package page

import (
	"net/url"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func replicaActions() []Action {
	return []Action{addReplica(), giveUpDisk(), removeReplica(), moveReplica(), heal()}
}

// without are the nodes that have no copy of a volume, and may get one.
func without(f Facts, volume string) []Option {
	return nodeOptions(f.World, func(n *model.Node) bool {
		r, has := f.World.Resources.Get(volume, n.Name)
		return !replica.IsNodeVacating(f.World, n.Name) && (!has || r.Diskless != model.Diskful)
	})
}

func addReplica() Action {
	return Action{Name: "add-replica", Verb: "Add the copy", Title: func(v url.Values) string { return "Add a copy of " + volumes(v) }, Back: toVolume, Each: eachOf("volume"),
		Text: "The data is copied while the volume stays in use.",
		Fields: func(f Facts, v url.Values) []Field {
			return []Field{hidden("volume"), {Name: "node", Label: "On node", Kind: "select",
				Options: append([]Option{{"", "the best one"}}, without(f, v.Get("volume"))...), Help: "The plan says why a node was chosen or left out."}}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			volume, node := v.Get("volume"), v.Get("node")
			if node == "" {
				one := v1.FlexInt(1)
				return Call{Method: "POST", Path: at("resource-definitions", volume, "autoplace"),
					Body:    v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{AdditionalPlaceCount: &one}},
					Command: command("linstor", "resource", "create", volume, "--auto-place", "+1")}, nil
			}
			return Call{Method: "POST", Path: at("resource-definitions", volume, "resources", node, "make-available"), Body: v1.ResourceMakeAvailable{Diskful: true},
				Command: command("linstor", "resource", "make-available", node, volume, "--diskful")}, nil
		}}
}

// giveUpDisk leaves a node the use of a volume without a copy of its own.
func giveUpDisk() Action {
	return Action{Name: "give-up-disk", Verb: "Remove the copy", Back: toVolume,
		Title: func(v url.Values) string {
			return "Use " + v.Get("volume") + " on " + v.Get("node") + " without a copy there"
		},
		Text: "The node reads and writes over the network. Its copy is destroyed once others are known to be good.", Confirm: onlyCopy,
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("volume"), hidden("node")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "PUT", Path: at("resource-definitions", v.Get("volume"), "resources", v.Get("node"), "toggle-disk", "diskless"),
				Command: command("linstor", "resource", "toggle-disk", v.Get("node"), v.Get("volume"), "--diskless")}, nil
		}}
}

func removeReplica() Action {
	return Action{Name: "remove-replica", Verb: "Remove the replica", Back: toVolume,
		Title: func(v url.Values) string { return "Remove " + v.Get("volume") + " from " + v.Get("node") },
		Text:  "The replica's storage is destroyed, and with it all data that no other copy has.", Confirm: onlyCopy,
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("volume"), hidden("node")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "DELETE", Path: at("resource-definitions", v.Get("volume"), "resources", v.Get("node")),
				Command: command("linstor", "resource", "delete", v.Get("node"), v.Get("volume"))}, nil
		}}
}

// onlyCopy asks for the name of a volume unless another good copy has the data of the replica.
func onlyCopy(f Facts, v url.Values) string {
	d, ok := f.World.Definitions.Get(v.Get("volume"))
	r, there := f.World.Resources.Get(v.Get("volume"), v.Get("node"))
	if !ok || !there || r.Diskless != model.Diskful {
		return ""
	}
	h := f.health(d)
	others := h.Usable
	if h.Replicas[r.Node] == alerts.ReplicaHealthy {
		others--
	}
	if others > 0 && !h.StandAlone && replica.IsReplicated(d) {
		return ""
	}
	return d.Name
}

func moveReplica() Action {
	return Action{Name: "move-replica", Verb: "Move the copy", Back: toVolume,
		Title: func(v url.Values) string {
			return "Move the copy of " + v.Get("volume") + " away from " + v.Get("node")
		},
		Text: "The copy stays until the new one is up to date.",
		Fields: func(f Facts, v url.Values) []Field {
			return []Field{hidden("volume"), hidden("node"), {Name: "to", Label: "To node", Kind: "select", Options: without(f, v.Get("volume"))}}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "PUT", Path: at("resource-definitions", v.Get("volume"), "resources", v.Get("to"), "migrate-disk", v.Get("node")),
				Command: command("linstor", "resource", "toggle-disk", v.Get("to"), v.Get("volume"), "--migrate-from", v.Get("node"))}, needed(v, "to")
		}}
}

// heal joins nodes that have fallen out with each other, as the doctor proposes.
func heal() Action {
	return Action{Name: "heal", Verb: "Join the nodes", Back: toVolume,
		Title: func(v url.Values) string {
			if v.Get("survivor") == "" {
				return "Join the nodes of " + v.Get("volume") + " again"
			}
			return "Keep the data of " + v.Get("volume") + " on " + v.Get("survivor")
		},
		Text: "Nodes that have diverged take over the data of the one that is kept.",
		Fields: func(_ Facts, v url.Values) []Field {
			out := []Field{hidden("volume"), hidden("survivor")}
			if v.Get("survivor") == "" {
				return out
			}
			return append(out, Field{Name: "keep", Label: "What is given up", Kind: "select",
				Options: []Option{{"", "is kept in a snapshot first"}, {"no", "is lost for good"}}})
		},
		Confirm: func(_ Facts, v url.Values) string {
			if v.Get("keep") != "no" {
				return ""
			}
			return v.Get("volume")
		},
		Call: func(v url.Values) (Call, []Wrong) {
			volume, survivor := v.Get("volume"), v.Get("survivor")
			order, cmd := v1.DoctorRequest{Reconnect: true}, command("holdfast", "doctor", volume, "--reconnect")
			if survivor != "" {
				order, cmd = v1.DoctorRequest{Survivor: survivor}, command("holdfast", "doctor", volume, "--survivor", survivor)
				if v.Get("keep") == "no" {
					order.WithoutSnapshot = true
					cmd += " --without-snapshot"
				}
			}
			return Call{Method: "PUT", Path: at("resource-definitions", volume, "doctor"), Body: order, Command: cmd}, nil
		}}
}
