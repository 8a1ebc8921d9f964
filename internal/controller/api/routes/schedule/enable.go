package schedule

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Properties below Schedule/REMOTE/SCHEDULE/.
const (
	namespace  = "Schedule/"
	keyEnabled = "Enabled"
	keyNode    = "PrefNode"
	keyLast    = "LastBackupTime"
	keyLastInc = "LastBackupInc"
	keyDrill   = "LastDrillTime"
	// These are for remotes that are other clusters.
	keyTarget      = "TargetResourceName"
	keyTargetGroup = "TargetResourceGroup"
	keyPools       = "RenameStorpoolMap/"
)

// use is a schedule with the remote that it sends backups to.
type use struct{ remote, schedule string }

func (u use) key(k string) string { return namespace + u.remote + "/" + u.schedule + "/" + k }

// parse reads a property's key; ok is false for those of others.
func parse(key string) (u use, rest string, ok bool) {
	tail, ok := strings.CutPrefix(key, namespace)
	parts := strings.SplitN(tail, "/", 3)
	if !ok || len(parts) < 3 {
		return use{}, "", false
	}
	return use{parts[0], parts[1]}, parts[2], true
}

func (u use) same(o use) bool {
	return model.Key(u.remote) == model.Key(o.remote) && model.Key(u.schedule) == model.Key(o.schedule)
}

// without are the properties without those of some uses.
func without(props map[string]string, gone func(use) bool) map[string]string {
	out := maps.Clone(props)
	maps.DeleteFunc(out, func(k, _ string) bool { u, _, ok := parse(k); return ok && gone(u) })
	return out
}

// level is where a schedule is switched: a resource definition, a group, or the controller.
type level struct {
	where string
	props map[string]string
	put   func(props map[string]string)
}

func levelFor(tx *model.Tx, definition, group string) (level, error) {
	switch {
	case definition != "" && group != "":
		return level{}, apierror.New(v1.FailInvalidRequest, "The request names both a resource definition and a resource group.").
			Because("a schedule is switched for one of them at a time").Fix("Leave one of them out.")
	case definition != "":
		d, err := resourcedefinition.Find(tx.World, definition)
		if err != nil {
			return level{}, err
		}
		return level{describe.DefinitionName(d.Name), d.Props, func(p map[string]string) { next := *d; next.Props = p; tx.PutDefinition(&next) }}, nil
	case group != "":
		g, ok := tx.Groups.Get(group)
		if !ok {
			return level{}, apicall.NotFound(v1.FailNotFoundResourceGroup, describe.GroupName(group), "RscGrp", group)
		}
		return level{describe.GroupName(g.Name), g.Props, func(p map[string]string) { next := *g; next.Props = p; tx.PutGroup(&next) }}, nil
	}
	return level{"all resources", tx.Props(), func(p map[string]string) { tx.SetController(&model.Controller{Props: p}) }}, nil
}

// named finds the schedule and the remote of a call.
func named(w *model.World, r *routes.Request) (use, error) {
	rem, err := remote.Find(w, r.Param("remote"), "")
	if err != nil {
		return use{}, err
	}
	s, err := find(w, r.Param("schedule"))
	if err != nil {
		return use{}, err
	}
	return use{rem.Name, s.Name}, nil
}

func enable(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.BackupSchedule)
	more := map[string]string{keyEnabled: "True", keyNode: in.NodeName, keyTargetGroup: in.DstRscGrp, keyTarget: in.DstRscName, keyPools + "*": in.DstStorPool}
	for from, to := range in.StorPoolRename {
		more[keyPools+from] = to
	}
	if in.ForceRestore {
		more["ForceRestore"] = "True"
	}
	if in.ForceMvRscGrp {
		more["ForceResourceGroup"] = "True"
	}
	if nodes := replica.Unreplicated(tx.World, in.RscName); in.RscName != "" && in.NodeName == "" && nodes != nil {
		return nil, replica.NodeRequired(in.RscName, nodes, "--node")
	}
	if _, known := tx.Nodes.Get(in.NodeName); in.NodeName != "" && !known {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(in.NodeName), "Node", in.NodeName)
	}
	destination := in.DstRscGrp + in.DstRscName + in.DstStorPool
	if rem, ok := tx.Remotes.Get(r.Param("remote")); ok && rem.Kind == model.RemoteS3 {
		if destination != "" || len(in.StorPoolRename) > 0 {
			tx.Note(routes.NoEffect("dst_rsc_name, dst_rsc_grp, dst_stor_pool, stor_pool_rename",
				"a bucket has no resources or storage pools", "Give these options to 'backup restore'."))
		}
	}
	return switched(tx, r, in, more, "enabled")
}

func disable(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	return switched(tx, r, r.Body.(*v1.BackupSchedule), map[string]string{keyEnabled: "False"}, "disabled")
}

func switched(tx *model.Tx, r *routes.Request, in *v1.BackupSchedule, set map[string]string, what string) ([]v1.ApiCallRc, error) {
	u, err := named(tx.World, r)
	if err != nil {
		return nil, err
	}
	l, err := levelFor(tx, in.RscName, in.GrpName)
	if err != nil {
		return nil, err
	}
	last, inc := l.props[u.key(keyLast)], l.props[u.key(keyLastInc)]
	props := without(l.props, u.same)
	if props == nil {
		props = map[string]string{}
	}
	set[keyLast], set[keyLastInc] = last, inc
	for k, v := range set {
		if v != "" {
			props[u.key(k)] = v
		}
	}
	l.put(props)
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: messageFor(what, u.schedule, l.where, u.remote), ObjRefs: map[string]string{"Remote": u.remote, "Schedule": u.schedule}}}, nil
}

// drop forgets what is said on one level, so that the next one decides.
func drop(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	u, err := named(tx.World, r)
	if err != nil {
		return nil, err
	}
	l, err := levelFor(tx, r.Query.Get("rsc_dfn_name"), r.Query.Get("rsc_grp_name"))
	if err != nil {
		return nil, err
	}
	l.put(without(l.props, u.same))
	return []v1.ApiCallRc{{RetCode: v1.Deleted, Message: messageFor("no longer set", u.schedule, l.where, u.remote), ObjRefs: map[string]string{"Remote": u.remote, "Schedule": u.schedule}}}, nil
}

// forget takes uses out of all levels.
func forget(tx *model.Tx, gone func(use) bool) {
	if p := without(tx.Props(), gone); len(p) != len(tx.Props()) {
		tx.SetController(&model.Controller{Props: p})
	}
	for _, g := range slices.Collect(tx.Groups.All) {
		if p := without(g.Props, gone); len(p) != len(g.Props) {
			next := *g
			next.Props = p
			tx.PutGroup(&next)
		}
	}
	for _, d := range slices.Collect(tx.Definitions.All) {
		if p := without(d.Props, gone); len(p) != len(d.Props) {
			next := *d
			next.Props = p
			tx.PutDefinition(&next)
		}
	}
}
