package schedule

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Properties below Schedule/REMOTE/SCHEDULE/.
const (
	propNamespace      = "Schedule/"
	keyEnabled         = "Enabled"
	keyPreferredNode   = "PrefNode"
	keyLastBackupTime  = "LastBackupTime"
	keyLastIncremental = "LastBackupInc"
	keyLastRestoreTest = "LastDrillTime"
	// These keys apply only if the remote is another cluster.
	keyTarget      = "TargetResourceName"
	keyTargetGroup = "TargetResourceGroup"
	keyPoolRenames = "RenameStorpoolMap/"
)

// binding is a schedule together with the remote to which it sends backups.
type binding struct{ remote, schedule string }

func (b binding) key(k string) string { return propNamespace + b.remote + "/" + b.schedule + "/" + k }

// parseKey splits a schedule property key into its binding and the remaining key. ok is false for other
// properties.
func parseKey(key string) (b binding, rest string, ok bool) {
	tail, ok := strings.CutPrefix(key, propNamespace)
	parts := strings.SplitN(tail, "/", 3)
	if !ok || len(parts) < 3 {
		return binding{}, "", false
	}
	return binding{parts[0], parts[1]}, parts[2], true
}

func (b binding) equal(o binding) bool {
	return model.Key(b.remote) == model.Key(o.remote) && model.Key(b.schedule) == model.Key(o.schedule)
}

// withoutBindings returns a copy of props without the properties of the matching bindings.
func withoutBindings(props map[string]string, match func(binding) bool) map[string]string {
	out := maps.Clone(props)
	maps.DeleteFunc(out, func(k, _ string) bool { b, _, ok := parseKey(k); return ok && match(b) })
	return out
}

// level is an object on which a schedule can be enabled: a resource definition, a resource group or the
// controller.
type level struct {
	name  string
	props map[string]string
	put   func(props map[string]string)
}

func levelFor(tx *model.Tx, definition, group string) (level, error) {
	switch {
	case definition != "" && group != "":
		return level{}, apierror.New(v1.FailInvalidRequest,
			"The request specifies both a resource definition and a resource group.").
			Because("a schedule is enabled or disabled for only one of them at a time").Fix("Omit one of them.")
	case definition != "":
		d, err := apicall.FindDefinition(tx.World, definition)
		if err != nil {
			return level{}, err
		}
		return level{describe.DefinitionName(d.Name), d.Props, func(p map[string]string) {
			next := *d
			next.Props = p
			tx.PutDefinition(&next)
		}}, nil
	case group != "":
		g, ok := tx.Groups.Get(group)
		if !ok {
			return level{}, apicall.NotFound(v1.FailNotFoundResourceGroup, describe.GroupName(group), "RscGrp", group)
		}
		return level{describe.GroupName(g.Name), g.Props, func(p map[string]string) {
			next := *g
			next.Props = p
			tx.PutGroup(&next)
		}}, nil
	}
	return level{"all resources", tx.Props(), func(p map[string]string) {
		tx.SetController(&model.Controller{Props: p})
	}}, nil
}

// findBinding returns the schedule and the remote in a request.
func findBinding(w *model.World, r *route.Request) (binding, error) {
	rem, err := remote.Find(w, r.Param("remote"), "")
	if err != nil {
		return binding{}, err
	}
	s, err := find(w, r.Param("schedule"))
	if err != nil {
		return binding{}, err
	}
	return binding{rem.Name, s.Name}, nil
}

func enable(tx *model.Tx, r *route.Request, in *v1.BackupSchedule) ([]v1.ApiCallRc, error) {
	settings := map[string]string{
		keyEnabled:           "True",
		keyPreferredNode:     in.NodeName,
		keyTargetGroup:       in.DstRscGrp,
		keyTarget:            in.DstRscName,
		keyPoolRenames + "*": in.DstStorPool,
	}
	for from, to := range in.StorPoolRename {
		settings[keyPoolRenames+from] = to
	}
	if in.ForceRestore {
		settings["ForceRestore"] = "True"
	}
	if in.ForceMvRscGrp {
		settings["ForceResourceGroup"] = "True"
	}
	if nodes := replica.UnreplicatedNodes(tx.World, in.RscName); in.RscName != "" && in.NodeName == "" && nodes != nil {
		return nil, replica.NodeRequiredError(in.RscName, nodes, "--node")
	}
	if _, known := tx.Nodes.Get(in.NodeName); in.NodeName != "" && !known {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(in.NodeName), "Node", in.NodeName)
	}
	destination := in.DstRscGrp + in.DstRscName + in.DstStorPool
	if rem, ok := tx.Remotes.Get(r.Param("remote")); ok && rem.Kind == model.RemoteS3 {
		if destination != "" || len(in.StorPoolRename) > 0 {
			tx.Note(route.NoEffectWarning("dst_rsc_name, dst_rsc_grp, dst_stor_pool, stor_pool_rename",
				"a bucket has no resources or storage pools", "Pass these options to 'backup restore'."))
		}
	}
	return setBinding(tx, r, in, settings, "enabled")
}

func disable(tx *model.Tx, r *route.Request, in *v1.BackupSchedule) ([]v1.ApiCallRc, error) {
	return setBinding(tx, r, in, map[string]string{keyEnabled: "False"}, "disabled")
}

func setBinding(
	tx *model.Tx, r *route.Request, in *v1.BackupSchedule, set map[string]string, state string,
) ([]v1.ApiCallRc, error) {
	b, err := findBinding(tx.World, r)
	if err != nil {
		return nil, err
	}
	l, err := levelFor(tx, in.RscName, in.GrpName)
	if err != nil {
		return nil, err
	}
	for _, k := range []string{keyLastBackupTime, keyLastIncremental, keyLastRestoreTest} {
		set[k] = l.props[b.key(k)]
	}
	props := withoutBindings(l.props, b.equal)
	if props == nil {
		props = map[string]string{}
	}
	for k, v := range set {
		if v != "" {
			props[b.key(k)] = v
		}
	}
	l.put(props)
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Message: bindingMessage(state, b.schedule, l.name, b.remote),
		ObjRefs: map[string]string{"Remote": b.remote, "Schedule": b.schedule},
	}}, nil
}

// unset removes a binding from one level, so that the next level applies.
func unset(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	b, err := findBinding(tx.World, r)
	if err != nil {
		return nil, err
	}
	l, err := levelFor(tx, r.Query.Get("rsc_dfn_name"), r.Query.Get("rsc_grp_name"))
	if err != nil {
		return nil, err
	}
	l.put(withoutBindings(l.props, b.equal))
	return []v1.ApiCallRc{{
		RetCode: v1.Deleted,
		Message: bindingMessage("no longer set", b.schedule, l.name, b.remote),
		ObjRefs: map[string]string{"Remote": b.remote, "Schedule": b.schedule},
	}}, nil
}

// removeBindings removes the matching bindings from all levels.
func removeBindings(tx *model.Tx, match func(binding) bool) {
	if p := withoutBindings(tx.Props(), match); len(p) != len(tx.Props()) {
		tx.SetController(&model.Controller{Props: p})
	}
	for _, g := range slices.Collect(tx.Groups.All) {
		if p := withoutBindings(g.Props, match); len(p) != len(g.Props) {
			next := *g
			next.Props = p
			tx.PutGroup(&next)
		}
	}
	for _, d := range slices.Collect(tx.Definitions.All) {
		if p := withoutBindings(d.Props, match); len(p) != len(d.Props) {
			next := *d
			next.Props = p
			tx.PutDefinition(&next)
		}
	}
}

// CheckRemoteUnused returns an error if a schedule is enabled for a remote on any level.
func CheckRemoteUnused(w *model.World, remote string) error {
	check := func(props map[string]string, owner, option string) error {
		for _, b := range bindingsOn([]prop.Level{{Props: props}}) {
			if enabled := b.enabledIn(props); model.Key(b.remote) == model.Key(remote) && enabled != nil && *enabled {
				return apierror.New(v1.FailInUse, "Cannot delete remote '%s'.", remote).
					Because("schedule '%s' backs up %s to it", b.schedule, owner).
					Fix("Run 'backup schedule delete %s %s%s' first.", remote, b.schedule, option).Ref("Remote", remote)
			}
		}
		return nil
	}
	err := check(w.Props(), "all resources", "")
	for g := range w.Groups.All {
		err = cmp.Or(err, check(g.Props, describe.GroupName(g.Name), " --rg "+g.Name))
	}
	for d := range w.Definitions.All {
		err = cmp.Or(err, check(d.Props, describe.DefinitionName(d.Name), " --rd "+d.Name))
	}
	return err
}
