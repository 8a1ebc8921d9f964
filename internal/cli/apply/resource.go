package apply

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/cli"
)

func (d *difference) groupOf(r Resource) groupPlan {
	return d.groups[strings.ToUpper(cmp.Or(r.ResourceGroup, defaultGroup))]
}

// addResource plans a new resource. It is spawned in one step if that produces exactly the desired volumes.
// Otherwise its definition is created first, so that volume numbers, flags and properties are set before the
// replicas are placed.
func (d *difference) addResource(r Resource) {
	if !d.canSpawn(r) {
		d.addStep("create", "resource", r.Name, nil, createDefinition(r))
		if r.ReplicaCount != 0 {
			d.addStep("change", "resource", r.Name, []string{fmt.Sprint("replica count: ", r.ReplicaCount)},
				setReplicaCount(r))
		}
		d.compareVolumes(r, Resource{Name: r.Name, ResourceGroup: r.ResourceGroup, ReplicaCount: r.ReplicaCount,
			DefinitionsOnly: true})
		return
	}
	var sizes []string
	for _, v := range r.Volumes {
		sizes = append(sizes, cli.FormatSize(int64(v.Size)))
	}
	d.addStep("create", "resource", r.Name, []string{"volumes: " + strings.Join(sizes, ", ")}, createResource(r))
}

func (d *difference) canSpawn(r Resource) bool {
	if r.DefinitionsOnly || r.ReplicaCount != 0 {
		return false
	}
	spawned := defaultVolumes(len(r.Volumes), d.groupOf(r).volumes)
	return slices.EqualFunc(r.Volumes, spawned, func(v Volume, s VolumeSettings) bool {
		if v.Number == nil {
			return len(v.Props)+len(v.Flags) == 0
		}
		return len(v.Props) == 0 && *v.Number == *s.Number && slices.Equal(v.Flags, s.Flags)
	})
}

func (d *difference) compareResource(want, have Resource) {
	if want.ResourceGroup != "" && !cli.SameName(want.ResourceGroup, have.ResourceGroup) {
		d.addDrift("resource '%s' is in the resource group '%s', not in '%s'",
			have.Name, have.ResourceGroup, want.ResourceGroup)
	}
	if want.ExternalName != "" && want.ExternalName != have.ExternalName {
		d.addDrift("resource '%s' does not have the external name '%s'", have.Name, want.ExternalName)
	}
	if want.LayerStack != nil && !slices.EqualFunc(want.LayerStack, have.LayerStack, strings.EqualFold) {
		d.addDrift("resource '%s' has the layers %v, not %v", have.Name, have.LayerStack, want.LayerStack)
	}
	if want.PeerSlots != nil && !reflect.DeepEqual(want.PeerSlots, have.PeerSlots) {
		d.addDrift("resource '%s' does not have %d peer slots", have.Name, *want.PeerSlots)
	}
	if want.ReplicaCount != 0 && want.ReplicaCount != have.ReplicaCount {
		d.addDrift("resource '%s' does not have the replica count %d", have.Name, want.ReplicaCount)
	}
	if want.DefinitionsOnly && !have.DefinitionsOnly {
		d.addDrift("resource '%s' has replicas", have.Name)
	}
	if changed := changedProps(want.Props, have.Props); len(changed) > 0 {
		d.addStep("change", "resource", have.Name, propChangeLines(changed, have.Props),
			setResource(have.Name, changed))
	}
	d.compareVolumes(want, have)
}

// compareVolumes matches volumes by number. It also adds a step that places the resource if it has no
// replicas yet.
func (d *difference) compareVolumes(want, have Resource) {
	existing, group := volumeSettingsOf(have.Volumes), d.groupOf(have)
	wanted, err := assignNumbers("resource '"+have.Name+"'", volumeSettingsOf(want.Volumes), existing, group.volumes)
	d.err = cmp.Or(d.err, err)
	for i, s := range wanted {
		v := Volume{s, want.Volumes[i].Size}
		if at := indexOfVolume(existing, *s.Number); at >= 0 {
			d.compareVolume(have.Name, v, have.Volumes[at])
			continue
		}
		size := []string{"size: " + cli.FormatSize(int64(v.Size))}
		d.addStep("create", "volume", volumeName(have.Name, s), size, createVolume(have.Name, v))
	}
	for _, s := range existing {
		if want.Volumes != nil && indexOfVolume(wanted, *s.Number) < 0 {
			d.addDrift("volume '%s' is not in the file", volumeName(have.Name, s))
		}
	}
	unplaced := have.DefinitionsOnly && !want.DefinitionsOnly
	hasCount := group.hasPlaceCount || have.ReplicaCount > 0
	if unplaced && hasCount && len(wanted) > 0 {
		d.addStep("place", "resource", have.Name, nil, placeResource(have))
	}
}

func (d *difference) compareVolume(resource string, want, have Volume) {
	name := volumeName(resource, have.VolumeSettings)
	d.addFlagDrift("volume '"+name+"'", want.VolumeSettings, have.VolumeSettings)
	if changed := changedProps(want.Props, have.Props); len(changed) > 0 {
		d.addStep("change", "volume", name, propChangeLines(changed, have.Props),
			setVolume(resource, *have.Number, changed))
	}
	from, to := cli.FormatSize(int64(have.Size)), cli.FormatSize(int64(want.Size))
	switch {
	case want.Size > have.Size:
		d.addStep("grow", "volume", name, []string{"size: " + from + " -> " + to},
			growVolume(resource, *have.Number, want.Size))
	case want.Size < have.Size:
		d.addDrift("volume '%s' is %s, larger than the %s in the file; volumes are never shrunk", name, from, to)
	}
}

func volumeName(resource string, s VolumeSettings) string {
	return fmt.Sprintf("%s/%d", resource, *s.Number)
}
