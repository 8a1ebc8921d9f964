package gateway

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// create creates a target together with its resource. Repeating an identical request changes nothing and
// returns no entries.
func (p protocol) create(tx *model.Tx, r *route.Request, in *v1.GatewayTarget) ([]v1.ApiCallRc, error) {
	id, resource, err := p.identify(in)
	if err != nil {
		return nil, err
	}
	if t, ok := tx.Targets.Get(string(p.kind), id); ok && t.Deleting == nil && p.matchesExisting(tx.World, t, in) {
		return nil, nil
	}
	if err := p.checkUnused(tx.World, id); err != nil {
		return nil, err
	}
	t := &model.Target{Kind: p.kind, ID: id, UUID: tx.NewUUID(), Definition: resource}
	if err := p.applySettings(tx.World, t, in); err != nil {
		return nil, err
	}
	group, err := p.ensureGroup(tx, in.ResourceGroup)
	if err != nil {
		return nil, err
	}
	// These DRBD options ensure that only one node uses the resource, and that a node without quorum releases
	// it.
	props := map[string]string{
		"DrbdOptions/Resource/auto-promote": "no", "DrbdOptions/Resource/quorum": "majority",
		"DrbdOptions/Resource/on-suspended-primary-outdated": "force-secondary"}
	gatewayconf.SetSuspendIOPolicy(props)
	if !isInherited(tx.World, group, keyPingInterval) {
		props[keyPingInterval] = pingIntervalSeconds
	}
	d, _, err := definition.Create(tx, definition.Spec{Name: resource, Group: group, Props: props})
	if err != nil {
		return nil, err
	}
	private := v1.GatewayVolume{SizeKiB: gatewayconf.PrivateVolumeKiB, FileSystem: gatewayconf.PrivateFileSystem}
	if err := p.defineVolume(tx, t, d, private, false); err != nil {
		return nil, err
	}
	for _, v := range in.Volumes {
		if v.Number == 0 && v.SizeKiB == gatewayconf.PrivateVolumeKiB {
			continue // a body copied from a GET response includes volume 0
		}
		if err := p.checkVolume(t, &v); err != nil {
			return nil, err
		}
		if err := p.defineVolume(tx, t, d, v, in.GrossSize); err != nil {
			return nil, err
		}
	}
	out := []v1.ApiCallRc{apicall.Created(DisplayName(p.kind, id), t.UUID, "RscDfn", resource)}
	placed, err := placement.Autoplace(tx, &r.Placements, resource, nil, nil)
	if err != nil {
		return nil, err
	}
	tx.PutTarget(t)
	return append(out, placed...), nil
}

// keyPingInterval is the DRBD option for how often DRBD checks whether a silent peer is alive. The interval
// is short for two reasons. Clients are blocked for that long during a failover. In addition, a disconnected
// node must notice that it has lost its peers before they take over its services, which they do 5 seconds
// after losing the connection.
const (
	keyPingInterval     = "DrbdOptions/Net/ping-int"
	pingIntervalSeconds = "3"
)

// isInherited reports whether the resource definitions of a group would inherit a value for a property.
func isInherited(w *model.World, group, key string) bool {
	scope := w.Scope(&model.Definition{Group: cmp.Or(group, model.DefaultGroup)})
	return prop.FirstNonEmpty(key, scope.DefinitionOptions()...) != ""
}

// matchesExisting reports whether a create request describes exactly the existing target.
func (p protocol) matchesExisting(w *model.World, t *model.Target, in *v1.GatewayTarget) bool {
	t, err := w.DecryptTarget(t)
	if err != nil {
		return false
	}
	requested, current := &model.Target{Kind: t.Kind, ID: t.ID}, Render(w, t)
	if p.applySettings(w, requested, in) != nil || !slices.Equal(requested.Addresses, t.Addresses) ||
		!slices.Equal(requested.Allowed, t.Allowed) || !slices.Equal(requested.Networks, t.Networks) {
		return false
	}
	sameCredentials := requested.Username == t.Username && requested.Password == t.Password
	sameOptions := requested.Implementation == t.Implementation && in.GrossSize == current.GrossSize
	sameGroup := model.Key(cmp.Or(in.ResourceGroup, model.DefaultGroup)) == model.Key(current.ResourceGroup)
	if !sameCredentials || !sameOptions || !sameGroup {
		return false
	}
	isPrivate := func(v v1.GatewayVolume) bool { return v.Number == 0 }
	return slices.EqualFunc(slices.DeleteFunc(slices.Clone(in.Volumes), isPrivate),
		slices.DeleteFunc(current.Volumes, isPrivate), func(a, b v1.GatewayVolume) bool {
			return p.checkVolume(requested, &a) == nil && sameVolume(a, b)
		})
}

// checkUnused rejects a target ID that is already in use.
func (p protocol) checkUnused(w *model.World, id string) error {
	if t, err := Find(w, p.kind, id); err == nil {
		f := apicall.AlreadyExists(v1.FailExistsResourceDefinition, DisplayName(p.kind, id))
		if t.Deleting != nil {
			return f.Because("it is still being deleted").Fix("Wait until the deletion has finished.")
		}
		return f
	}
	return nil
}

// ensureGroup returns the resource group for a new target. Like LINSTOR Gateway, it creates the group if it
// does not exist.
func (p protocol) ensureGroup(tx *model.Tx, requested string) (string, error) {
	if requested == "" || model.Key(requested) == model.Key(model.DefaultGroup) {
		return "", nil
	}
	if _, ok := tx.Groups.Get(requested); ok {
		return requested, nil
	}
	if f := name.CheckResourceGroup(requested); f != nil {
		return "", f
	}
	placeCount := v1.FlexInt(2)
	tx.PutGroup(&model.Group{Name: requested, UUID: tx.NewUUID(), Filter: v1.AutoSelectFilter{PlaceCount: &placeCount}})
	return requested, nil
}

// defineVolume creates the volume definition for a volume of the target.
func (p protocol) defineVolume(
	tx *model.Tx, t *model.Target, d *model.Definition, v v1.GatewayVolume, gross bool,
) error {
	if _, exists := t.Volume(v.Number); exists {
		return invalidFieldError("volumes", fmt.Sprintf("there are two volumes with the number %d", v.Number),
			"Use a unique number for each volume.")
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
	vd, err := definition.CreateVolume(tx, d.Name, definition.VolumeSpec{
		Number:  &v.Number,
		SizeKiB: v.SizeKiB,
		Gross:   gross,
		Props:   props,
	})
	if err != nil {
		return err
	}
	t.Volumes = append(t.Volumes, model.TargetVolume{Number: v.Number, FileSystem: v.FileSystem, Path: v.ExportPath,
		Identity: gatewayconf.IdentityOf(p.kind, t.ID, d.UUID, vd.UUID, v.Number)})
	return nil
}

// modify changes the client-facing settings of a target. Its ID and resource cannot be changed.
func (p protocol) modify(tx *model.Tx, r *route.Request, body *v1.GatewayTarget) ([]v1.ApiCallRc, error) {
	in := *body
	if len(in.Volumes) > 0 || in.ResourceGroup != "" {
		return nil, invalidFieldError("volumes", "this endpoint changes only addresses, clients and passwords",
			"Add, resize or delete each volume with a separate request. "+
				"To change the resource group, use 'resource-definition modify'.")
	}
	return p.change(tx, r, func(t *model.Target) error {
		// Omitted fields keep their values.
		if len(in.ServiceIPs) == 0 && in.ServiceIP == "" {
			in.ServiceIPs = t.Addresses
		}
		current := Render(tx.World, t)
		if in.AllowedInitiators == nil {
			in.AllowedInitiators = current.AllowedInitiators
		}
		if in.AllowedIPs == nil {
			in.AllowedIPs = current.AllowedIPs
		}
		if in.Username == "" && in.Password == "" {
			in.Username, in.Password = t.Username, t.Password
		}
		if in.Implementation == "" {
			in.Implementation = t.Implementation
		}
		if err := p.applySettings(tx.World, t, &in); err != nil {
			return err
		}
		t.ModifiedGeneration = t.Generation + 1 // see Start
		return checkAllOnline(tx.World, t)
	})
}

// checkAllOnline refuses a change that a node would miss. That node could take the target over with the old settings.
func checkAllOnline(w *model.World, t *model.Target) error {
	for _, node := range candidates(w, t) {
		if !w.Online(node) {
			return apierror.New(v1.FailInvalidRequest, "Cannot change the %s now.", DisplayName(t.Kind, t.ID)).
				Because("node '%s' is offline, and could serve the target with its old settings", node).
				Fix("Start its satellite. If the node is down for longer, run 'resource delete %s %s' first, "+
					"and replace that replica later; see 'status'.", node, t.Definition)
		}
	}
	return nil
}

func volumeNumber(r *route.Request) (int, error) {
	n, err := strconv.Atoi(r.Param("volume"))
	if err != nil || n < 1 {
		return 0, invalidFieldError("number", fmt.Sprintf("'%s' is not a valid volume number", r.Param("volume")),
			"Number volumes from 1.")
	}
	return n, nil
}

// putVolume adds a volume or grows an existing volume.
func (p protocol) putVolume(tx *model.Tx, r *route.Request, body *v1.GatewayVolume) ([]v1.ApiCallRc, error) {
	in := *body
	n, err := volumeNumber(r)
	if err != nil {
		return nil, err
	}
	if in.Number != 0 && in.Number != n {
		return nil, invalidFieldError("number", fmt.Sprintf("the path specifies %d, but the body specifies %d",
			n, in.Number), "Omit it from the body.")
	}
	in.Number = n
	var resized []v1.ApiCallRc
	rcs, err := p.change(tx, r, func(t *model.Target) error {
		d, ok := tx.Definitions.Get(t.Definition)
		if !ok {
			return apicall.NotFound(v1.FailNotFoundResourceDefinition, "resource definition '"+t.Definition+"'")
		}
		if _, exists := t.Volume(n); exists {
			vd, isDefined := d.Volume(n)
			if !isDefined {
				return apicall.NotFound(v1.FailNotFoundVolumeDefinition, describe.VolumeDefinitionName(d.Name, n))
			}
			var err error
			resized, err = resourcedefinition.ModifyVolume(tx, d, vd, &v1.VolumeDefinitionModify{SizeKiB: &in.SizeKiB})
			return err
		}
		if err := p.checkVolume(t, &in); err != nil {
			return err
		}
		if err := placement.CheckSpaceForNewVolume(tx.World, d.Name, in.SizeKiB, nil); err != nil {
			return err
		}
		gross := slices.ContainsFunc(d.Volumes, func(v model.VolumeDefinition) bool { return v.Gross })
		err := p.defineVolume(tx, t, d, in, gross)
		return err
	})
	return append(rcs, resized...), err
}

// removeVolume deletes a volume and its data. The target must be stopped, because clients would otherwise
// lose a device that they are using.
func (p protocol) removeVolume(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, err := volumeNumber(r)
	if err != nil {
		return nil, err
	}
	return p.change(tx, r, func(t *model.Target) error {
		if !t.Stopped {
			return apierror.New(v1.FailInUse, "Volume %d of the %s is in use.", n, DisplayName(p.kind, t.ID)).
				Because("the target is started").Fix("Stop the target first, and start it again afterwards.")
		}
		var export *model.TargetVolume
		if i := slices.IndexFunc(t.Volumes, func(v model.TargetVolume) bool { return v.Number == n }); i >= 0 {
			export = new(t.Volumes[i])
			t.Volumes = slices.Delete(t.Volumes, i, i+1)
		}
		d, err := apicall.FindDefinition(tx.World, t.Definition)
		if err != nil {
			return err
		}
		if vd, exists := d.Volume(n); exists {
			vd.Export = cmp.Or(export, vd.Export)
			tx.PutVolumeDefinition(d.Name, vd)
			d, _ = tx.Definitions.Get(d.Name)
			_, err = resourcedefinition.RemoveVolume(tx, d, vd)
		}
		return err
	})
}

// sameVolume reports whether two volumes have the same number, size and export settings.
func sameVolume(a, b v1.GatewayVolume) bool {
	sameExport := a.FileSystem == b.FileSystem && a.ExportPath == b.ExportPath
	return a.Number == b.Number && a.SizeKiB == b.SizeKiB && sameExport
}
