package page

import (
	"net/url"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func snapshotActions() []Action {
	return []Action{takeSnapshot(), deleteSnapshot(), rollBack(), clone(), backUp()}
}

func takeSnapshot() Action {
	return Action{Name: "take-snapshot", Verb: "Take the snapshot", Title: func(v url.Values) string { return "Take a snapshot of " + volumes(v) }, Back: toVolume,
		Text: "It keeps the data as it is now, on the same nodes. Writes stand still for a moment.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hidden("volume"), {Name: "name", Label: "Name", Kind: "text"}}
		},
		Call: func(v url.Values) (Call, []Wrong) {
			n := strings.TrimSpace(v.Get("name"))
			if all := v["volume"]; len(all) > 1 {
				return snapshotOfAll(n, all), needed(v, "name")
			}
			return Call{Method: "POST", Path: at("resource-definitions", v.Get("volume"), "snapshots"), Body: v1.Snapshot{Name: n},
				Command: command("linstor", "snapshot", "create", v.Get("volume"), n)}, needed(v, "name")
		}}
}

// snapshotOfAll takes snapshots of several volumes at the same moment.
func snapshotOfAll(name string, volumes []string) Call {
	var body v1.CreateMultiSnapshotRequest
	for _, volume := range volumes {
		body.Snapshots = append(body.Snapshots, v1.Snapshot{Name: name, ResourceName: volume})
	}
	return Call{Method: "POST", Path: "/v1/actions/snapshot/multi", Body: body,
		Command: command(append([]string{"linstor", "snapshot", "create-multiple", name, "--resource_names"}, volumes...)...)}
}

func deleteSnapshot() Action {
	return Action{Name: "delete-snapshot", Verb: "Delete the snapshot", Title: func(v url.Values) string { return "Delete snapshot " + v.Get("snapshot") + " of " + v.Get("volume") }, Back: toVolume,
		Text: "The volume stays as it is. What only the snapshot has is lost.", Confirm: func(_ Facts, v url.Values) string { return v.Get("snapshot") },
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("volume"), hidden("snapshot")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "DELETE", Path: at("resource-definitions", v.Get("volume"), "snapshots", v.Get("snapshot")),
				Command: command("linstor", "snapshot", "delete", v.Get("volume"), v.Get("snapshot"))}, nil
		}}
}

func rollBack() Action {
	return Action{Name: "roll-back", Verb: "Roll the volume back", Title: func(v url.Values) string { return "Roll " + v.Get("volume") + " back to " + v.Get("snapshot") }, Back: toVolume,
		Text: "What was written since is lost. Nobody may use the volume meanwhile.", Confirm: func(_ Facts, v url.Values) string { return v.Get("volume") },
		Fields: func(Facts, url.Values) []Field { return []Field{hidden("volume"), hidden("snapshot")} },
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "POST", Path: at("resource-definitions", v.Get("volume"), "snapshot-rollback", v.Get("snapshot")), Body: v1.SnapshotRollback{},
				Command: command("linstor", "snapshot", "rollback", v.Get("volume"), v.Get("snapshot"))}, nil
		}}
}

// toNew leads to the volume that a form makes of another one.
func toNew(v url.Values) Link {
	if n := strings.TrimSpace(v.Get("name")); n != "" {
		return Link{n, "/volumes/" + url.PathEscape(n)}
	}
	return toVolume(v)
}

func clone() Action {
	return Action{Name: "clone", Verb: "Clone it", Title: func(v url.Values) string { return "Clone " + v.Get("volume") },
		Text: "A new volume with the same data. This one stays in use.",
		Back: toNew,
		Fields: func(f Facts, v url.Values) []Field {
			return withSourceNode(f, v, hidden("volume"),
				Field{Name: "name", Label: "Name of the new volume", Kind: "text"})
		},
		Call: func(v url.Values) (Call, []Wrong) {
			n := strings.TrimSpace(v.Get("name"))
			return Call{Method: "POST", Path: at("resource-definitions", v.Get("volume"), "clone"),
					Body:    v1.ResourceDefinitionCloneRequest{Name: n, Node: v.Get("node")},
					Command: command("linstor", "resource-definition", "clone", v.Get("volume"), n) + nodeOption(v)},
				needed(v, "name")
		}}
}

func backUp() Action {
	return Action{Name: "back-up", Verb: "Back it up", Title: func(v url.Values) string { return "Back up " + volumes(v) }, Back: toProtection, Each: eachOf("volume"),
		Text: "A snapshot is taken, and sent. Only what has changed since the last backup goes over the network.",
		Fields: func(f Facts, v url.Values) []Field {
			return withSourceNode(f, v, hidden("volume"), remoteField(f))
		},
		Call: func(v url.Values) (Call, []Wrong) {
			return Call{Method: "POST", Path: at("remotes", v.Get("remote"), "backups"),
					Body:    v1.BackupCreate{RscName: v.Get("volume"), NodeName: v.Get("node")},
					Command: command("linstor", "backup", "create", v.Get("remote"), v.Get("volume")) + nodeOption(v)},
				needed(v, "remote")
		}}
}

// remoteField lets a form choose a bucket.
func remoteField(f Facts) Field {
	out := Field{Name: "remote", Label: "Remote", Kind: "select"}
	for r := range f.World.Remotes.All {
		if r.Kind == model.RemoteS3 {
			out.Options = append(out.Options, Option{r.Name, r.Name})
		}
	}
	return out
}

// withSourceNode adds the choice of a node to a form about one volume that has unreplicated disks.
func withSourceNode(f Facts, v url.Values, fields ...Field) []Field {
	if len(v["volume"]) != 1 {
		return fields
	}
	nodes := replica.Unreplicated(f.World, v.Get("volume"))
	if nodes == nil {
		return fields
	}
	choice := Field{Name: "node", Label: "From node", Kind: "select", Options: []Option{{"", "choose a node"}},
		Help: "The volume is not replicated: each node has different data."}
	for _, n := range nodes {
		choice.Options = append(choice.Options, Option{n, n})
	}
	return append(fields, choice)
}

func nodeOption(v url.Values) string {
	if v.Get("node") == "" {
		return ""
	}
	return " " + command("--node", v.Get("node"))
}
