package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// confirm reports whether settings that reach beyond their node may be recovered, and otherwise reports a conflict.
// A node is the majority for an object that no other node has, so it could have invented them.
func (m *merge) confirm(object string, holders, settings []string) bool {
	isAlone := len(holders) == 1 && m.tx.Nodes.Len() > 1
	if len(settings) == 0 || !isAlone || contains(m.req.Trust, holders[0]) {
		return true
	}
	m.conflict(fmt.Sprintf("Only node '%s' has a record of %s, which can affect other nodes.", holders[0], object),
		fmt.Sprintf("it contains %.2000s", strings.Join(settings, ", ")),
		"If that is correct, add '--trust "+holders[0]+"'. Otherwise let more nodes rejoin, or use "+
			"'--skip-resources' or '--skip-nodes'.")
	return false
}

// describeProps lists the properties for which include is true, without the values of secrets.
func describeProps(props map[string]string, include func(key string) bool) (out []string) {
	for _, key := range slices.Sorted(maps.Keys(props)) {
		switch {
		case !include(key): // not of interest
		case prop.IsSecret(key):
			out = append(out, fmt.Sprintf("%q", key))
		default:
			out = append(out, fmt.Sprintf("%q", key+"="+props[key]))
		}
	}
	return out
}

// isPrivileged reports whether a property makes the nodes of a resource run commands or install files, or sends
// its data elsewhere.
func isPrivileged(key string) bool {
	if parts := strings.Split(key, "/"); len(parts) == 4 && parts[0] == "Schedule" {
		return !strings.HasPrefix(parts[3], "Last") // the time and the kind of the last run
	}
	return slices.ContainsFunc([]string{"DrbdOptions/Handlers/", "StorDriver/", "files/", "SnapshotShipping/",
		"Schedule/"}, func(namespace string) bool { return strings.HasPrefix(key, namespace) })
}

func privilegedSettings(r *resource) []string {
	out := describeProps(r.Definition.Props, isPrivileged)
	for _, vd := range r.Definition.Volumes {
		out = append(out, describeProps(vd.Props, isPrivileged)...)
	}
	for _, f := range r.Files {
		out = append(out, fmt.Sprintf("the content of the external file %q", f.Path))
	}
	if r.Target != nil {
		out = append(out, fmt.Sprintf("the gateway target %q", r.Target.ID))
	}
	return out
}

// changedSettings returns the privileged settings of a record that the database does not confirm.
func changedSettings(stored, r *resource) []string {
	confirmed := *stored
	if !isEqual(stored.Files, r.Files) {
		confirmed.Files = nil
	}
	if !isEqual(stored.Target, r.Target) {
		confirmed.Target = nil
	}
	known := privilegedSettings(&confirmed)
	out := slices.DeleteFunc(privilegedSettings(r), func(s string) bool { return slices.Contains(known, s) })
	if d := r.Definition; d.UUID == stored.Definition.UUID && d.Group != stored.Definition.Group {
		out = append(out, fmt.Sprintf("a move to resource group %q", d.Group))
	}
	return out
}

// groupSettings returns the privileged properties of a new group. For a group that exists, such as the default
// group, every difference counts.
func (m *merge) groupSettings(g model.Group) []string {
	if old, exists := m.tx.Groups.Get(g.Name); exists && string(encode(old)) != string(encode(g)) {
		all := describeProps(g.Props, func(string) bool { return true })
		for _, v := range g.Volumes {
			all = append(all, fmt.Sprintf("volume group %d with %s", v.Number,
				describeProps(v.Props, func(string) bool { return true })))
		}
		g.Props, g.Volumes = nil, nil // they may contain secrets
		return append(all, "the settings "+string(encode(g)))
	}
	out := describeProps(g.Props, isPrivileged)
	for _, v := range g.Volumes {
		out = append(out, describeProps(v.Props, isPrivileged)...)
	}
	return out
}
