package gateway

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// create makes a target with its resource. A repeated call changes nothing, and has no entries.
func (p protocol) create(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.GatewayTarget)
	id, resource, err := p.identify(in)
	if err != nil {
		return nil, err
	}
	if t, ok := tx.Targets.Get(string(p.kind), id); ok && t.Deleting == nil && p.repeats(tx.World, t, in) {
		return nil, nil
	}
	if err := p.unused(tx.World, id); err != nil {
		return nil, err
	}
	t := &model.Target{Kind: p.kind, ID: id, UUID: tx.NewUUID(), Definition: resource}
	if err := p.fill(tx.World, t, in); err != nil {
		return nil, err
	}
	group, err := p.group(tx, in.ResourceGroup)
	if err != nil {
		return nil, err
	}
	// The names of properties are those of DRBD's options: one node alone uses the
	// resource, and a node without quorum lets go of it.
	props := map[string]string{
		"DrbdOptions/Resource/auto-promote": "no", "DrbdOptions/Resource/quorum": "majority",
		"DrbdOptions/Resource/on-suspended-primary-outdated": "force-secondary"}
	gatewayconf.SuspendIO(props)
	if !set(tx.World, group, pingInterval) {
		props[pingInterval] = pingSeconds
	}
	d, _, err := definition.Create(tx, definition.Spec{Name: resource, Group: group, Props: props})
	if err != nil {
		return nil, err
	}
	own := v1.GatewayVolume{SizeKiB: gatewayconf.PrivateKiB, FileSystem: gatewayconf.PrivateFileSystem}
	if _, err := p.define(tx, t, d, own, false); err != nil {
		return nil, err
	}
	for _, v := range in.Volumes {
		if v.Number == 0 && v.SizeKiB == gatewayconf.PrivateKiB {
			continue // a body that was read before has volume 0
		}
		if err := p.exported(t, &v); err != nil {
			return nil, err
		}
		if _, err := p.define(tx, t, d, v, in.GrossSize); err != nil {
			return nil, err
		}
	}
	out := []v1.ApiCallRc{apicall.Created(Inline(p.kind, id), t.UUID, "RscDfn", resource)}
	placed, err := placement.Autoplace(tx, &r.Placements, resource, nil, nil)
	if err != nil {
		return nil, err
	}
	tx.PutTarget(t)
	return append(out, placed...), nil
}

// pingInterval is how often DRBD asks a silent peer whether it lives. Clients stand still for as
// long; and a node that is cut off has to notice before the others start its services, which they
// do 5 seconds after they have lost it.
const (
	pingInterval = "DrbdOptions/Net/ping-int"
	pingSeconds  = "3"
)

// set tells whether users have set a property where definitions of a group inherit it from.
func set(w *model.World, group, key string) bool {
	in := w.Scope(&model.Definition{Group: cmp.Or(group, model.DefaultGroup)})
	return prop.NonEmpty(key, in.DefinitionOptions()...) != ""
}

// repeats tells whether a request asks for just the target that exists.
func (p protocol) repeats(w *model.World, t *model.Target, in *v1.GatewayTarget) bool {
	asked, has := &model.Target{Kind: t.Kind, ID: t.ID}, Show(w, t)
	if p.fill(w, asked, in) != nil || !slices.Equal(asked.Addresses, t.Addresses) || !slices.Equal(asked.Allowed, t.Allowed) {
		return false
	}
	if asked.Username != t.Username || asked.Password != t.Password || asked.Implementation != t.Implementation || in.GrossSize != has.GrossSize ||
		model.Key(cmp.Or(in.ResourceGroup, model.DefaultGroup)) != model.Key(has.ResourceGroup) {
		return false
	}
	private := func(v v1.GatewayVolume) bool { return v.Number == 0 }
	return slices.EqualFunc(slices.DeleteFunc(slices.Clone(in.Volumes), private), slices.DeleteFunc(has.Volumes, private), func(a, b v1.GatewayVolume) bool {
		return p.exported(asked, &a) == nil && a.Number == b.Number && a.SizeKiB == b.SizeKiB && a.FileSystem == b.FileSystem && a.ExportPath == b.ExportPath
	})
}

// unused refuses a name that is taken.
func (p protocol) unused(w *model.World, id string) error {
	if t, err := Find(w, p.kind, id); err == nil {
		f := apicall.Exists(v1.FailExistsResourceDefinition, Inline(p.kind, id))
		if t.Deleting != nil {
			return f.Because("it is still being deleted").Fix("Wait until it is gone.")
		}
		return f
	}
	return nil
}

// group is the resource group of a new target; it is made where there is none of that name,
// as LINSTOR Gateway does.
func (p protocol) group(tx *model.Tx, wanted string) (string, error) {
	if wanted == "" || model.Key(wanted) == model.Key(model.DefaultGroup) {
		return "", nil
	}
	if _, ok := tx.Groups.Get(wanted); ok {
		return wanted, nil
	}
	if f := name.CheckResourceGroup(wanted); f != nil {
		return "", f
	}
	two := v1.FlexInt(2)
	tx.PutGroup(&model.Group{Name: wanted, UUID: tx.NewUUID(), Filter: v1.AutoSelectFilter{PlaceCount: &two}})
	return wanted, nil
}

// define makes the volume definition for a volume of the target.
func (p protocol) define(tx *model.Tx, t *model.Target, d *model.Definition, v v1.GatewayVolume, gross bool) (*model.VolumeDefinition, error) {
	if _, taken := t.Volume(v.Number); taken {
		return nil, invalid("volumes", fmt.Sprintf("there are two volumes with the number %d", v.Number), "Give each a number of its own.")
	}
	props := map[string]string{}
	if v.FileSystem != "" {
		props["FileSystem/Type"] = v.FileSystem
	}
	if o := v.FileSystemRootOwner; o != nil && v.FileSystem != "" {
		for key, value := range map[string]string{"FileSystem/User": o.User, "FileSystem/Group": o.Group} {
			if value != "" {
				props[key] = value
			}
		}
	}
	vd, err := definition.CreateVolume(tx, d.Name, definition.VolumeSpec{Number: &v.Number, SizeKiB: v.SizeKiB, Gross: gross, Props: props})
	if err != nil {
		return nil, err
	}
	t.Volumes = append(t.Volumes, model.TargetVolume{Number: v.Number, FileSystem: v.FileSystem, Path: v.ExportPath,
		Identity: gatewayconf.IdentityOf(p.kind, t.ID, d.UUID, vd.UUID, v.Number)})
	return vd, nil
}

// modify changes what clients see of a target; its name and resource stay.
func (p protocol) modify(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := *r.Body.(*v1.GatewayTarget)
	if len(in.Volumes) > 0 || in.ResourceGroup != "" {
		return nil, invalid("volumes", "this call changes addresses, clients and passwords", "Change volumes one by one, and the group with 'resource-definition modify'.")
	}
	return p.change(tx, r, func(t *model.Target) error {
		// What is not given stays.
		if len(in.ServiceIPs) == 0 && in.ServiceIP == "" {
			in.ServiceIPs = t.Addresses
		}
		if in.AllowedInitiators == nil && p.kind == model.TargetISCSI {
			in.AllowedInitiators = t.Allowed
		}
		if in.AllowedIPs == nil && p.kind == model.TargetNFS {
			in.AllowedIPs = t.Allowed
		}
		if in.Username == "" && in.Password == "" {
			in.Username, in.Password = t.Username, t.Password
		}
		if in.Implementation == "" {
			in.Implementation = t.Implementation
		}
		return p.fill(tx.World, t, &in)
	})
}

func volumeNumber(r *routes.Request) (int, error) {
	n, err := strconv.Atoi(r.Param("volume"))
	if err != nil || n < 1 {
		return 0, invalid("number", fmt.Sprintf("'%s' is no number of a volume", r.Param("volume")), "Number volumes from 1.")
	}
	return n, nil
}

// putVolume adds a volume, or grows the one that there is.
func (p protocol) putVolume(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := *r.Body.(*v1.GatewayVolume)
	n, err := volumeNumber(r)
	if err != nil {
		return nil, err
	}
	if in.Number != 0 && in.Number != n {
		return nil, invalid("number", fmt.Sprintf("the path says %d and the body %d", n, in.Number), "Leave it out of the body.")
	}
	in.Number = n
	var done []v1.ApiCallRc
	rcs, err := p.change(tx, r, func(t *model.Target) error {
		d, ok := tx.Definitions.Get(t.Definition)
		if !ok {
			return apicall.NotFound(v1.FailNotFoundResourceDefinition, "resource definition '"+t.Definition+"'")
		}
		if _, there := t.Volume(n); there {
			var err error
			done, err = resourcedefinition.ModifyVolume(tx, &routes.Request{Path: map[string]string{"resource": d.Name, "volume_number": strconv.Itoa(n)},
				Body: &v1.VolumeDefinitionModify{SizeKiB: &in.SizeKiB}})
			return err
		}
		if err := p.exported(t, &in); err != nil {
			return err
		}
		if err := placement.CheckNewVolume(tx.World, d.Name, in.SizeKiB); err != nil {
			return err
		}
		gross := slices.ContainsFunc(d.Volumes, func(v model.VolumeDefinition) bool { return v.Gross })
		_, err := p.define(tx, t, d, in, gross)
		return err
	})
	return append(rcs, done...), err
}

// removeVolume deletes a volume with its data. The target has to be stopped, as clients
// would lose a device that they use.
func (p protocol) removeVolume(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n, err := volumeNumber(r)
	if err != nil {
		return nil, err
	}
	return p.change(tx, r, func(t *model.Target) error {
		if !t.Stopped {
			return apierror.New(v1.FailInUse, "Volume %d of the %s is in use.", n, Inline(p.kind, t.ID)).
				Because("the target is started").Fix("Stop the target first, and start it again afterwards.")
		}
		t.Volumes = slices.DeleteFunc(t.Volumes, func(v model.TargetVolume) bool { return v.Number == n })
		_, err := resourcedefinition.RemoveVolume(tx, &routes.Request{Path: map[string]string{"resource": t.Definition, "volume_number": strconv.Itoa(n)}})
		return err
	})
}
