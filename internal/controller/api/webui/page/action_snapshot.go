package page

import (
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func snapshotActions() []Action {
	return []Action{takeSnapshotAction(), deleteSnapshotAction(), rollBackAction(), cloneAction(), backUpAction(),
		restoreSnapshotAction()}
}

func takeSnapshotAction() Action {
	return Action{
		Name:   "take-snapshot",
		Button: "Take snapshot",
		Title:  func(v url.Values) string { return "Take a snapshot of " + volumeSubject(v) },
		Back:   volumeLink,
		Text:   "A snapshot preserves the current data on the same nodes. Writes are suspended briefly.",
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("volume"), {Name: "name", Label: "Name", Kind: "text"}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			n := strings.TrimSpace(v.Get("name"))
			if all := v["volume"]; len(all) > 1 {
				return multiSnapshotCall(n, all), checkRequired(v, "name")
			}
			return Call{
				Method:  "POST",
				Path:    apiPath("resource-definitions", v.Get("volume"), "snapshots"),
				Body:    v1.Snapshot{Name: n},
				Command: commandLine("holdfast", "snapshot", "create", v.Get("volume"), n),
			}, checkRequired(v, "name")
		},
	}
}

// multiSnapshotCall returns the call that snapshots several volumes at the same point in time.
func multiSnapshotCall(name string, volumes []string) Call {
	var body v1.CreateMultiSnapshotRequest
	for _, volume := range volumes {
		body.Snapshots = append(body.Snapshots, v1.Snapshot{Name: name, ResourceName: volume})
	}
	return Call{
		Method: "POST",
		Path:   "/v1/actions/snapshot/multi",
		Body:   body,
		Command: commandLine(append([]string{"holdfast", "snapshot", "create-multiple", name, "--resource_names"},
			volumes...)...),
	}
}

func deleteSnapshotAction() Action {
	return Action{
		Name:    "delete-snapshot",
		Button:  "Delete snapshot",
		Title:   func(v url.Values) string { return "Delete snapshot " + v.Get("snapshot") + " of " + v.Get("volume") },
		Back:    volumeLink,
		Text:    "The volume is not changed. Data that exists only in the snapshot is lost.",
		Confirm: func(_ Facts, v url.Values) string { return v.Get("snapshot") },
		Fields:  func(Facts, url.Values) []Field { return []Field{hiddenField("volume"), hiddenField("snapshot")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "DELETE",
				Path:    apiPath("resource-definitions", v.Get("volume"), "snapshots", v.Get("snapshot")),
				Command: commandLine("holdfast", "snapshot", "delete", v.Get("volume"), v.Get("snapshot")),
			}, nil
		},
	}
}

func rollBackAction() Action {
	return Action{
		Name:    "roll-back",
		Button:  "Roll back volume",
		Title:   func(v url.Values) string { return "Roll " + v.Get("volume") + " back to " + v.Get("snapshot") },
		Back:    volumeLink,
		Text:    "All data written since the snapshot is lost. The volume must not be in use during the rollback.",
		Confirm: func(_ Facts, v url.Values) string { return v.Get("volume") },
		Fields:  func(Facts, url.Values) []Field { return []Field{hiddenField("volume"), hiddenField("snapshot")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "POST",
				Path:    apiPath("resource-definitions", v.Get("volume"), "snapshot-rollback", v.Get("snapshot")),
				Body:    v1.SnapshotRollback{},
				Command: commandLine("holdfast", "snapshot", "rollback", v.Get("volume"), v.Get("snapshot")),
			}, nil
		},
	}
}

// newVolumeLink returns the link to the volume that a form creates from another volume.
func newVolumeLink(v url.Values) Link {
	if n := strings.TrimSpace(v.Get("name")); n != "" {
		return Link{n, "/volumes/" + url.PathEscape(n)}
	}
	return volumeLink(v)
}

func cloneAction() Action {
	return Action{
		Name:   "clone",
		Button: "Clone volume",
		Title:  func(v url.Values) string { return "Clone " + v.Get("volume") },
		Text:   "A clone is a new volume with the same data. The source volume remains available.",
		Back:   newVolumeLink,
		Fields: func(f Facts, v url.Values) []Field {
			return withSourceNode(f, v, hiddenField("volume"),
				Field{Name: "name", Label: "Name of the new volume", Kind: "text"}, poolField(f, "same as the source"),
				Field{Name: "nodes", Label: "Nodes of the new volume (optional, separated by spaces)", Kind: "text"})
		},
		Call: func(v url.Values) (Call, []FieldError) {
			n, pool := strings.TrimSpace(v.Get("name")), v.Get("pool")
			words := []string{"holdfast", "resource-definition", "clone", v.Get("volume"), n}
			if pool != "" {
				words = append(words, "--storage-pool", pool)
			}
			nodes := strings.Fields(v.Get("nodes"))
			if len(nodes) > 0 {
				words = append(append(words, "--target-nodes"), nodes...)
			}
			if pool == "" && len(nodes) == 0 && v.Get("node") == "" { // options that 'volume clone' does not have
				words[1] = "volume"
			}
			return Call{
					Method: "POST",
					Path:   apiPath("resource-definitions", v.Get("volume"), "clone"),
					Body: v1.ResourceDefinitionCloneRequest{Name: n, Node: v.Get("node"), StoragePool: pool,
						TargetNodes: nodes},
					Command: commandLine(words...) + nodeOption(v),
				},
				checkRequired(v, "name")
		},
	}
}

func backUpAction() Action {
	return Action{
		Name:   "back-up",
		Button: "Start backup",
		Title:  func(v url.Values) string { return "Back up " + volumeSubject(v) },
		Back:   protectionLink,
		Split:  splitByVolume,
		Text:   "A snapshot is taken and uploaded. Only the changes since the last backup are transferred.",
		Fields: func(f Facts, v url.Values) []Field {
			return withSourceNode(f, v, hiddenField("volume"), remoteField(f))
		},
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
					Method: "POST",
					Path:   apiPath("remotes", v.Get("remote"), "backups"),
					Body:   v1.BackupCreate{RscName: v.Get("volume"), NodeName: v.Get("node")},
					Command: commandLine("holdfast", "backup", "create", v.Get("remote"), v.Get("volume")) +
						nodeOption(v),
				},
				checkRequired(v, "remote")
		},
	}
}

// remoteField returns a field for selecting an S3 remote.
func remoteField(f Facts) Field {
	out := Field{Name: "remote", Label: "Remote", Kind: "select"}
	for r := range f.World.Remotes.All {
		if r.Kind == model.RemoteS3 {
			out.Options = append(out.Options, Option{r.Name, r.Name})
		}
	}
	return out
}

// withSourceNode adds a field for the source node if the form is about a single unreplicated volume.
func withSourceNode(f Facts, v url.Values, fields ...Field) []Field {
	if len(v["volume"]) != 1 {
		return fields
	}
	nodes := replica.UnreplicatedNodes(f.World, v.Get("volume"))
	if nodes == nil {
		return fields
	}
	choice := Field{Name: "node", Label: "Source node", Kind: "select", Options: []Option{{"", "select a node"}},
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
	return " " + commandLine("--node", v.Get("node"))
}

func restoreSnapshotAction() Action {
	return Action{
		Name:   "restore-snapshot",
		Button: "Restore as new volume",
		Title:  func(v url.Values) string { return "Restore snapshot " + v.Get("snapshot") },
		Text:   "A new volume gets the data of the snapshot. The original volume is not changed.",
		Back:   newVolumeLink,
		Fields: func(Facts, url.Values) []Field {
			return []Field{hiddenField("volume"), hiddenField("snapshot"),
				{Name: "name", Label: "Name of the new volume", Kind: "text"}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			volume, snapshot, n := v.Get("volume"), v.Get("snapshot"), strings.TrimSpace(v.Get("name"))
			return Call{Method: "POST",
				Path: apiPath("resource-definitions", volume, "snapshot-restore-resource", snapshot),
				Body: v1.SnapshotRestore{ToResource: n, CreateDefinition: true},
				Command: commandLine("holdfast", "snapshot", "resource", "restore", "--from-resource", volume,
					"--from-snapshot", snapshot, "--to-resource", n, "--create"),
			}, checkRequired(v, "name")
		},
	}
}
