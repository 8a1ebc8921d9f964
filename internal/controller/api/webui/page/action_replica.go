package page

import (
	"net/url"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func replicaActions() []Action {
	return []Action{addReplicaAction(), makeDisklessAction(), removeReplicaAction(), moveReplicaAction(), healAction()}
}

// candidateNodes returns the nodes that have no diskful replica of a volume and may get one.
func candidateNodes(f Facts, volume string) []Option {
	return nodeOptions(f.World, func(n *model.Node) bool {
		r, has := f.World.Resources.Get(volume, n.Name)
		return !replica.IsNodeVacating(f.World, n.Name) && (!has || r.Diskless != model.Diskful)
	})
}

func addReplicaAction() Action {
	return Action{
		Name:   "add-replica",
		Button: "Add replica",
		Title:  func(v url.Values) string { return "Add a replica of " + volumeSubject(v) },
		Back:   volumeLink,
		Split:  splitByVolume,
		Text:   "The data is synchronized while the volume remains available.",
		Fields: func(f Facts, v url.Values) []Field {
			return []Field{hiddenField("volume"), {
				Name:    "node",
				Label:   "Node",
				Kind:    "select",
				Options: append([]Option{{"", "select automatically"}}, candidateNodes(f, v.Get("volume"))...),
				Help:    "The plan shows why each node was selected or rejected.",
			}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			volume, node := v.Get("volume"), v.Get("node")
			if node == "" {
				additional := v1.FlexInt(1)
				return Call{Method: "POST", Path: apiPath("resource-definitions", volume, "autoplace"),
					Body:    v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{AdditionalPlaceCount: &additional}},
					Command: commandLine("holdfast", "resource", "create", volume, "--auto-place", "+1")}, nil
			}
			return Call{
				Method:  "POST",
				Path:    apiPath("resource-definitions", volume, "resources", node, "make-available"),
				Body:    v1.ResourceMakeAvailable{Diskful: true},
				Command: commandLine("holdfast", "resource", "make-available", node, volume, "--diskful"),
			}, nil
		},
	}
}

// makeDisklessAction returns the action that removes the disk of a replica. The node can still use the volume
// over the network.
func makeDisklessAction() Action {
	return Action{
		Name:   "make-diskless",
		Button: "Make diskless",
		Back:   volumeLink,
		Title: func(v url.Values) string {
			return "Make " + v.Get("volume") + " diskless on " + v.Get("node")
		},
		Text: "The node then reads and writes over the network. Its local data is destroyed once other replicas " +
			"are known to be up to date.",
		Confirm: confirmLastReplica,
		Fields:  func(Facts, url.Values) []Field { return []Field{hiddenField("volume"), hiddenField("node")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method: "PUT",
				Path: apiPath("resource-definitions", v.Get("volume"), "resources", v.Get("node"), "toggle-disk",
					"diskless"),
				Command: commandLine("holdfast", "resource", "toggle-disk", v.Get("node"), v.Get("volume"),
					"--diskless"),
			}, nil
		},
	}
}

func removeReplicaAction() Action {
	return Action{
		Name:    "remove-replica",
		Button:  "Remove replica",
		Back:    volumeLink,
		Title:   func(v url.Values) string { return "Remove " + v.Get("volume") + " from " + v.Get("node") },
		Text:    "The storage of the replica is destroyed, including any data that no other replica has.",
		Confirm: confirmLastReplica,
		Fields:  func(Facts, url.Values) []Field { return []Field{hiddenField("volume"), hiddenField("node")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "DELETE",
				Path:    apiPath("resource-definitions", v.Get("volume"), "resources", v.Get("node")),
				Command: commandLine("holdfast", "resource", "delete", v.Get("node"), v.Get("volume")),
			}, nil
		},
	}
}

// confirmLastReplica requires the volume name as confirmation unless another usable replica has the same
// data.
func confirmLastReplica(f Facts, v url.Values) string {
	d, ok := f.World.Definitions.Get(v.Get("volume"))
	r, exists := f.World.Resources.Get(v.Get("volume"), v.Get("node"))
	if !ok || !exists || r.Diskless != model.Diskful {
		return ""
	}
	h := f.health(d)
	others := h.Usable
	if h.Replicas.On(r.Node) == health.ReplicaHealthy {
		others--
	}
	if others > 0 && !h.StandAlone && replica.IsReplicated(d) {
		return ""
	}
	return d.Name
}

func moveReplicaAction() Action {
	return Action{Name: "move-replica", Button: "Move replica", Back: volumeLink,
		Title: func(v url.Values) string {
			return "Move the replica of " + v.Get("volume") + " from " + v.Get("node")
		},
		Text: "The replica is kept until the new replica is up to date.",
		Fields: func(f Facts, v url.Values) []Field {
			return []Field{hiddenField("volume"), hiddenField("node"), {
				Name:    "to",
				Label:   "Target node",
				Kind:    "select",
				Options: candidateNodes(f, v.Get("volume")),
			}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method: "POST",
				Path:   apiPath("resource-definitions", v.Get("volume"), "resources", v.Get("node"), "move"),
				Body:   v1.MoveRequest{ToNode: v.Get("to")},
				Command: commandLine("holdfast", "volume", "move", v.Get("volume"), "--from", v.Get("node"),
					"--to", v.Get("to")),
			}, checkRequired(v, "to")
		}}
}

// healAction returns the action that reconnects diverged replicas as the doctor proposes.
func healAction() Action {
	return Action{Name: "heal", Button: "Reconnect replicas", Back: volumeLink,
		Title: func(v url.Values) string {
			if v.Get("survivor") == "" {
				return "Reconnect the replicas of " + v.Get("volume")
			}
			return "Keep the data of " + v.Get("volume") + " on " + v.Get("survivor")
		},
		Text: "Replicas that have diverged are overwritten with the data of the surviving replica.",
		Fields: func(_ Facts, v url.Values) []Field {
			out := []Field{hiddenField("volume"), hiddenField("survivor")}
			if v.Get("survivor") == "" {
				return out
			}
			return append(out, Field{Name: "keep", Label: "Discarded data", Kind: "select",
				Options: []Option{{"", "save it in a snapshot first"}, {"no", "delete it permanently"}}})
		},
		Confirm: func(_ Facts, v url.Values) string {
			if v.Get("keep") != "no" {
				return ""
			}
			return v.Get("volume")
		},
		Call: func(v url.Values) (Call, []FieldError) {
			volume, survivor := v.Get("volume"), v.Get("survivor")
			req, cmd := v1.DoctorRequest{Reconnect: true}, commandLine("holdfast", "doctor", volume, "--reconnect")
			if survivor != "" {
				req = v1.DoctorRequest{Survivor: survivor}
				cmd = commandLine("holdfast", "doctor", volume,
					"--survivor", survivor)
				if v.Get("keep") == "no" {
					req.WithoutSnapshot = true
					cmd += " --without-snapshot"
				}
			}
			return Call{
				Method:  "PUT",
				Path:    apiPath("resource-definitions", volume, "doctor"),
				Body:    req,
				Command: cmd,
			}, nil
		}}
}
