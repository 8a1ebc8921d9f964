package dryrun

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// addChangeFunc records one change in a plan.
type addChangeFunc func(object, name, node string, existed, exists bool, changed bool, details string)

// diffOtherObjects lists the changes to objects that do not directly cause work on any node.
func diffOtherObjects(base, now *model.World, add addChangeFunc) {
	diffTable(base.Controllers, now.Controllers, "controller", func(*model.Controller) []string {
		return []string{"controller"}
	}, add)
	diffTable(base.PoolDefinitions, now.PoolDefinitions, "storage-pool-definition",
		func(p *model.PoolDefinition) []string { return []string{p.Name} }, add)
	diffTable(base.Groups, now.Groups, "resource-group", func(g *model.Group) []string { return []string{g.Name} }, add)
	diffTable(base.KeyValueStores, now.KeyValueStores, "key-value-store", func(k *model.KeyValueStore) []string {
		return []string{k.Name}
	}, add)
	diffFiles(base, now, add)
	diffTable(base.Targets, now.Targets, "gateway-target", func(t *model.Target) []string {
		return []string{string(t.Kind), t.ID}
	}, add)
	diffTable(base.Remotes, now.Remotes, "remote", func(r *model.Remote) []string { return []string{r.Name} }, add)
	diffTable(base.Schedules, now.Schedules, "schedule", func(s *model.Schedule) []string {
		return []string{s.Name}
	}, add)
	diffTable(base.Receivers, now.Receivers, "notification-receiver", func(r *model.Receiver) []string {
		return []string{r.Name}
	}, add)
	diffTable(base.Silences, now.Silences, "silence", func(s *v1.Silence) []string { return []string{s.ID} },
		func(object, name, node string, existed, exists, changed bool, details string) {
			if s, _ := now.Silences.Get(name); !existed {
				name = s.Scope() // the ID is random, and a plan must be reproducible to be confirmed
			}
			add(object, name, node, existed, exists, changed, details)
		})
	for old := range base.Operations.All {
		// A new operation is not listed, because the plan shows what it would do.
		if op, ok := now.Operations.Get(old.ID); ok && op != old {
			add("operation", op.ID, "", true, true, true, "")
		}
	}
	for e := range base.Trash.All {
		if kept, _ := now.Trash.Get(e.ID); kept != e {
			add("trash", e.Definition.Name, "", true, true, true, "removed from the trash")
		}
	}
	diffTable(base.Tokens, now.Tokens, "token", func(t *model.Token) []string { return []string{t.Key()} }, add)
	diffTable(base.NodeConns, now.NodeConns, "node-connection", func(c *model.NodeConnection) []string {
		return []string{c.A, c.B}
	}, add)
	diffTable(base.ResourceConns, now.ResourceConns, "resource-connection",
		func(c *model.ResourceConnection) []string { return []string{c.Definition, c.A, c.B} }, add)
}

// diffFiles is diffTable for external files, whose paths are case-sensitive.
func diffFiles(base, now *model.World, add addChangeFunc) {
	for f := range now.Files.All {
		old, existed := base.File(f.Path)
		add("external-file", f.Path, "", existed, true, existed && old != f, "")
	}
	for f := range base.Files.All {
		if _, exists := now.File(f.Path); !exists {
			add("external-file", f.Path, "", true, false, false, "")
		}
	}
}

func diffTable[T any](base, now model.Table[T], objectType string, keyOf func(*T) []string, add addChangeFunc) {
	for x := range now.All {
		old, existed := base.Get(keyOf(x)...)
		add(objectType, strings.Join(keyOf(x), "/"), "", existed, true, existed && old != x, "")
	}
	for x := range base.All {
		if _, exists := now.Get(keyOf(x)...); !exists {
			add(objectType, strings.Join(keyOf(x), "/"), "", true, false, false, "")
		}
	}
}
