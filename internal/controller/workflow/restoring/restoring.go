// Package restoring makes volume definitions and replicas out of a snapshot.
//
// Invariant: a volume that is to begin as a copy says of which snapshot until its satellite
// has reported it; that snapshot is not deleted before.
package restoring

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Volumes makes the volume definitions that a resource had when the snapshot was taken.
func Volumes(tx *model.Tx, s *model.SnapshotDefinition, d *model.Definition) ([]v1.ApiCallRc, error) {
	return volumes(tx, s, d, nil)
}

// volumes makes the volume definitions; keys has new passphrases by volume number, sealed.
func volumes(tx *model.Tx, s *model.SnapshotDefinition, d *model.Definition, keys map[int]string) ([]v1.ApiCallRc, error) {
	if err := checkEmpty(tx.World, d); err != nil {
		return nil, err
	}
	var out []v1.ApiCallRc
	for _, v := range s.Volumes {
		made, err := definition.Volume(tx, d.Name, definition.NewVolume{Number: &v.Number, SizeKiB: v.SizeKiB, Gross: v.Gross, Encrypted: v.Encrypted,
			Props: OwnProps(prop.VolumeDefinition, v.Props), Sealed: cmp.Or(keys[v.Number], v.Props[volumekey.PropPassphrase])})
		if err != nil {
			return nil, err
		}
		out = append(out, apicall.Created(describe.VolumeDefinitionName(d.Name, v.Number), made.UUID, "RscDfn", d.Name, "VlmNr", strconv.Itoa(v.Number)))
	}
	return out, nil
}

// OwnProps are the properties of an object that say something of its copy, too: not those
// about its first data, nor those that only the system gives.
func OwnProps(class prop.Class, props map[string]string) map[string]string {
	out := map[string]string{}
	for k, v := range props {
		p, known := prop.Find(class, k)
		if known && p.ReadOnly == "" && p.Refused == "" && !slices.Contains(history, k) {
			out[k] = v
		}
	}
	if props[replica.KeyQuorumSetBy] != string(drbd.QuorumByUser) {
		delete(out, replica.KeyQuorum)
	}
	return out
}

// history has the properties that tell how an object came to be what it is.
var history = []string{drbdalloc.KeyWinner, definition.KeyCurrentGI, volumekey.PropPassphrase, "AutoSnapshot/NextAutoId"}

// checkEmpty refuses a definition that has replicas: they have data of their own.
func checkEmpty(w *model.World, d *model.Definition) error {
	if d.Deleting != nil {
		return apierror.New(v1.FailInUse, "Resource definition '%s' is being deleted.", d.Name).
			Because("its deletion has begun and is not taken back").Fix("Restore into another one.").Ref("RscDfn", d.Name)
	}
	for r := range w.Resources.Under(d.Name) {
		return apierror.New(v1.FailExistsResource, "The snapshot cannot be restored into resource '%s'.", d.Name).
			Because("the resource is on node '%s' already, with data of its own", r.Node).
			Fix("Restore into a new resource definition. To take the resource back to one of its own snapshots, use 'snapshot rollback'.").
			Ref("RscDfn", d.Name).Ref("Node", r.Node)
	}
	return nil
}

// CheckVolumes refuses volume definitions that the data of the snapshot does not fit in.
func CheckVolumes(s *model.SnapshotDefinition, d *model.Definition) error {
	bad := func(why string, args ...any) error {
		return apierror.New(v1.FailInvalidVolumeSize, "The volume definitions of resource '%s' do not fit to snapshot '%s'.", d.Name, s.Name).Because(why, args...).
			Fix("Make them with 'snapshot volume-definition restore', in a resource definition without volume definitions.").Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
	}
	for _, vd := range d.Volumes {
		if !slices.ContainsFunc(s.Volumes, func(v model.SnapshotVolume) bool { return v.Number == vd.Number }) {
			return bad("the snapshot has no volume %d", vd.Number)
		}
	}
	for _, v := range s.Volumes {
		vd, ok := d.Volume(v.Number)
		switch {
		case !ok || vd.Deleting != nil:
			return bad("volume %d of the snapshot is missing", v.Number)
		case vd.SizeKiB < v.SizeKiB:
			return bad("volume %d has %d KiB, in the snapshot it has %d KiB", v.Number, vd.SizeKiB, v.SizeKiB)
		case vd.Gross != v.Gross:
			return bad("the size of volume %d counts with the metadata in one of them, and without it in the other", v.Number)
		}
	}
	return nil
}

// Copying finds a replica that has yet to be made from the part of a snapshot on a node.
func Copying(w *model.World, s *model.SnapshotDefinition, node string) (*model.Resource, bool) {
	for r := range w.ResourcesOn(node) {
		if r.Deleting == nil && slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
			return v.From != nil && model.Key(v.From.Definition) == model.Key(s.Definition) && model.Key(v.From.Snapshot) == model.Key(s.Name)
		}) {
			return r, true
		}
	}
	return nil, false
}

func joined(stack []v1.LayerType) string {
	var words []string
	for _, l := range stack {
		words = append(words, strings.ToLower(string(l)))
	}
	return strings.Join(words, ",")
}
