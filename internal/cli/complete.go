package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// completeWord is the hidden first argument with which shells request completions.
const completeWord = "__complete"

// completionTimeout limits how long a shell waits for the names of cluster objects.
const completionTimeout = 2 * time.Second

// candidate is a possible completion with a short description.
type candidate struct{ word, description string }

// Complete prints the completions of the last word, one per line, as the word, a tab and a description. words
// excludes the name of the binary. If there are no known completions, it prints nothing.
func (a *App) Complete(ctx context.Context, words []string) {
	if len(words) == 0 {
		words = []string{""}
	}
	before, partial := words[:len(words)-1], words[len(words)-1]
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	for _, c := range a.candidates(ctx, before, partial) {
		// Names match case-insensitively. The shell keeps the spelling that the user has typed.
		if strings.HasPrefix(strings.ToLower(c.word), strings.ToLower(partial)) {
			fmt.Fprintf(a.Env.Out, "%s\t%s\n", c.word, strings.TrimSuffix(c.description, "."))
		}
	}
}

func (a *App) candidates(ctx context.Context, before []string, partial string) []candidate {
	global := globalSpec(a.Prog, true)
	prefix, _, err := a.presetOptions(before)
	if err != nil {
		prefix = nil
	}
	globals, rest, err := global.Parse(append(prefix, before...), nil)
	if err != nil || len(rest) == 0 {
		next := global.Expect(before)
		if len(next.Options) == 0 {
			return choicesOf(next.Args)
		}
		if strings.HasPrefix(partial, "-") {
			return optionsOf(next.Options)
		}
		return commandsOf(a.Commands)
	}
	cmd, path, words, err := a.resolve(rest)
	switch {
	case err != nil || cmd.RunVerbatim != nil:
		return nil
	case cmd.Run == nil:
		return commandsOf(cmd.Sub)
	}
	spec := &args.Spec{Prog: a.Prog, Global: globalSpec(a.Prog, false)}
	if cmd.Args != nil {
		cmd.Args(spec)
	}
	next := spec.Expect(words)
	if strings.HasPrefix(partial, "-") {
		return optionsOf(next.Options)
	}
	out := choicesOf(next.Args)
	call := &Call{
		App:          a,
		Env:          &a.Env,
		Globals:      a.globals(globals),
		Args:         args.NewValues(),
		Path:         path,
		globalValues: globals,
	}
	defer call.close()
	for _, kind := range kindsOf(path, next.Args) {
		out = append(out, call.namesOf(ctx, kind, words)...)
	}
	return out
}

func commandsOf(list []*Command) (out []candidate) {
	for _, c := range visibleCommands(list) {
		out = append(out, candidate{c.Name, c.Short})
	}
	return out
}

func optionsOf(list []*args.Arg) (out []candidate) {
	for _, o := range list {
		for _, n := range o.Names {
			if strings.HasPrefix(n, "--") {
				out = append(out, candidate{n, o.Help})
			}
		}
	}
	return out
}

func choicesOf(list []*args.Arg) (out []candidate) {
	for _, a := range list {
		for _, c := range a.Choices {
			out = append(out, candidate{c, a.Help})
		}
	}
	return out
}

// objectKinds maps arguments to the kind of object that they name. Each line has a kind, followed by the keys
// (Arg.Dest) of the arguments that name such an object.
const objectKinds = `
node      node node_name node_name_a node_name_b node_a node_b nodes target do-not-target migrate-from source-node target-node target_node exclude-nodes node_names
resource  resource resource_name resource_names resources resource_definition resource_definition_name resource-definitions rd rscs from-resource to-resource source_resource do-not-place-with
group     resource_group_name resource-group resource-groups rg target-resource-group
pool      storage_pool_name storage-pool storage-pools diskless-storage-pool target-storage-pool
snapshot  snapshot_name snapshot from-snapshot source-snapshot
remote    remote remote_name remotes ebs_remote_name
schedule  schedule schedule_name
file      file_name
store     instance
`

// nameKinds maps the first word of a command to the kind of object that its "name" argument refers to.
func nameKinds() map[string]string {
	return map[string]string{
		"node":                "node",
		"resource-definition": "resource",
		"volume-definition":   "resource",
		"volume":              "resource",
		"resource-group":      "group",
		"volume-group":        "group",
		"storage-pool":        "pool",
		"remote":              "remote",
		"schedule":            "schedule",
	}
}

// kindsOf returns the kinds of existing objects that the arguments can name. It omits the kind of object that
// the command creates.
func kindsOf(path []string, list []*args.Arg) (out []string) {
	for _, a := range list {
		kind := ""
		for line := range strings.Lines(objectKinds) {
			if words := strings.Fields(line); len(words) > 1 && slices.Contains(words[1:], a.Dest) {
				kind = words[0]
			}
		}
		switch a.Dest {
		case "name":
			kind = nameKinds()[path[0]]
		case "key":
			kind = "property of " + path[0]
		}
		isOwnKind := kind == nameKinds()[path[0]] || (path[0] == "snapshot" && kind == "snapshot")
		created := path[len(path)-1] == "create" && isOwnKind
		if kind != "" && !created && !slices.Contains(out, kind) {
			out = append(out, kind)
		}
	}
	return out
}

// namesOf queries the controller for the names of the objects of a kind. It returns nothing on error.
func (c *Call) namesOf(ctx context.Context, kind string, words []string) (out []candidate) {
	api, err := c.API()
	if err != nil {
		return nil
	}
	add := func(name, description string) {
		if name != "" && !slices.ContainsFunc(out, func(o candidate) bool { return o.word == name }) {
			out = append(out, candidate{name, description})
		}
	}
	if class, ok := strings.CutPrefix(kind, "property of "); ok {
		class = strings.NewReplacer("STORAGE-POOL", "STORAGEPOOL", "-", "_").Replace(strings.ToUpper(class))
		all, _ := api.Controller.AllPropertiesInfo(ctx)
		for _, key := range slices.Sorted(maps.Keys(all[class])) {
			add(key, all[class][key].Info)
		}
	}
	switch kind {
	case "node":
		forEachListed(ctx, api.Nodes.List, func(n v1.Node) { add(n.Name, strings.ToLower(string(n.ConnectionStatus))) })
	case "resource":
		forEachListed(ctx, api.ResourceDefinitions.List, func(d v1.ResourceDefinition) {
			add(d.Name, "resource of group "+d.ResourceGroupName)
		})
	case "group":
		forEachListed(ctx, api.ResourceGroups.List, func(g v1.ResourceGroup) { add(g.Name, g.Description) })
	case "pool":
		forEachListed(ctx, api.StoragePools.View, func(p v1.StoragePool) {
			add(p.StoragePoolName, string(p.ProviderKind))
		})
	case "snapshot":
		forEachListed(ctx, api.Snapshots.View, func(s v1.Snapshot) {
			if len(words) == 0 || slices.ContainsFunc(words, func(w string) bool {
				return strings.EqualFold(w, s.ResourceName)
			}) {
				add(s.Name, "of resource "+s.ResourceName)
			}
		})
	case "schedule":
		if l, err := api.Schedules.List(ctx); err == nil {
			for _, s := range l.Data {
				add(s.ScheduleName, s.FullCron)
			}
		}
	case "remote":
		if l, err := api.Remotes.List(ctx); err == nil {
			for _, r := range l.S3Remotes {
				add(r.RemoteName, r.Bucket)
			}
			for _, r := range l.LinstorRemotes {
				add(r.RemoteName, r.URL)
			}
		}
	case "file":
		forEachListed(ctx, api.Files.List, func(f v1.ExternalFile) { add(f.Path, "") })
	case "store":
		forEachListed(ctx, api.KeyValues.List, func(s v1.KeyValueStore) { add(s.Name, "") })
	}
	return out
}

func forEachListed[T any](
	ctx context.Context, list func(context.Context, ...client.Option) ([]T, error), each func(T),
) {
	all, err := list(ctx)
	if err != nil {
		return
	}
	for _, e := range all {
		each(e)
	}
}
