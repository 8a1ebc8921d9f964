package resourcedefinition

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// modifyPassphrase changes the passphrase of a volume on all nodes. The previous passphrase is kept for each
// node until that node has applied the change.
func modifyPassphrase(tx *model.Tx, r *route.Request, in *v1.VolumeDefinitionModifyPassphrase) ([]v1.ApiCallRc, error) {
	d, v, err := findVolume(tx.World, r)
	if err != nil {
		return nil, err
	}
	sealed, err := volumekey.EncryptPassphrase(tx, "new_passphrase", in.NewPassphrase)
	if err != nil {
		return nil, err
	}
	encrypted := model.HasLayer(d.Stack, v1.LayerTypeLuks) || (len(d.Stack) == 0 && v.Encrypted)
	var pendingNodes []string
	for res := range tx.Resources.Under(d.Name) {
		encrypted = encrypted || volumekey.IsEncrypted(res)
		if vol, ok := res.Volume(v.Number); ok && vol.FormerKey != "" && res.Deleting == nil {
			pendingNodes = append(pendingNodes, res.Node)
		}
	}
	volumeName := describe.VolumeDefinitionName(d.Name, v.Number)
	switch {
	case !encrypted:
		return nil, apierror.New(v1.FailInvalidLayerStack, "The %s is not encrypted.", volumeName).
			Because("its layer list has no LUKS").
			Fix("Create it with a layer list such as drbd,luks,storage.").Ref("RscDfn", d.Name)
	case len(pendingNodes) > 0:
		return nil, apierror.New(v1.FailInUse, "The passphrase of the %s is still being changed.", volumeName).
			Because("node %s has not applied the previous change yet", strings.Join(pendingNodes, ", ")).
			Fix("Wait until it has (see 'resource list -r %s'), then repeat the command.", d.Name).Ref("RscDfn", d.Name)
	}
	if err := rekey(tx, d, v, in.NewPassphrase); err != nil {
		return nil, err
	}
	next := *d
	next.Volumes = slices.Clone(d.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == v.Number {
			next.Volumes[i].Props = maps.Clone(v.Props)
			if next.Volumes[i].Props == nil {
				next.Volumes[i].Props = map[string]string{}
			}
			next.Volumes[i].Props[volumekey.PropPassphrase] = sealed
		}
	}
	tx.PutDefinition(&next)
	return []v1.ApiCallRc{apicall.Modified(volumeName, v.UUID, "RscDfn", d.Name, "VlmNr", strconv.Itoa(v.Number))}, nil
}

// rekey sets the new passphrase on all replicas that have a key.
func rekey(tx *model.Tx, d *model.Definition, v model.VolumeDefinition, passphrase string) error {
	for _, res := range slices.Collect(tx.Resources.Under(d.Name)) {
		vol, ok := res.Volume(v.Number)
		if !ok || vol.Key == "" {
			continue
		}
		next := *res
		next.Volumes = slices.Clone(res.Volumes)
		for i := range next.Volumes {
			if next.Volumes[i].Number != v.Number {
				continue
			}
			key, err := volumekey.EncryptPassphrase(tx, "new_passphrase", passphrase)
			if err != nil {
				return err
			}
			next.Volumes[i].FormerKey, next.Volumes[i].Key = vol.Key, key
		}
		tx.PutResource(&next)
	}
	return nil
}
