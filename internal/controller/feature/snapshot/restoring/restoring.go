// Package restoring creates volume definitions and replicas from a snapshot.
//
// Invariant: a volume that is being restored refers to its snapshot until its satellite has reported the
// volume, and the snapshot is not deleted before then.
package restoring

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// CreateVolumeDefinitions creates the volume definitions that a resource had when the snapshot was taken.
func CreateVolumeDefinitions(tx *model.Tx, s *model.SnapshotDefinition, d *model.Definition) ([]v1.ApiCallRc, error) {
	return createVolumeDefinitions(tx, Request{Snapshot: s, To: d})
}

func createVolumeDefinitions(tx *model.Tx, in Request) ([]v1.ApiCallRc, error) {
	s, d := in.Snapshot, in.To
	if err := checkEmpty(tx.World, d); err != nil {
		return nil, err
	}
	var out []v1.ApiCallRc
	// An explicit layer list without LUKS requests that the data is decrypted.
	mayEncrypt := len(d.Stack) == 0 || model.HasLayer(d.Stack, v1.LayerTypeLuks)
	for _, v := range s.Volumes {
		v.SizeKiB = max(v.SizeKiB, in.SizesKiB[v.Number])
		key := cmp.Or(in.Keys[v.Number], v.Props[volumekey.PropPassphrase])
		if !mayEncrypt {
			v.Encrypted, key = false, ""
		}
		created, err := createVolumeDefinition(tx, d.Name, v, key)
		if err != nil {
			return nil, err
		}
		out = append(out, apicall.Created(describe.VolumeDefinitionName(d.Name, v.Number), created.UUID, "RscDfn",
			d.Name, "VlmNr", strconv.Itoa(v.Number)))
	}
	return out, nil
}

// CreateVolumeDefinition creates one volume definition as it was when a snapshot was taken.
func CreateVolumeDefinition(tx *model.Tx, name string, v model.SnapshotVolume) (*model.VolumeDefinition, error) {
	return createVolumeDefinition(tx, name, v, v.Props[volumekey.PropPassphrase])
}

func createVolumeDefinition(
	tx *model.Tx, name string, v model.SnapshotVolume, key string,
) (*model.VolumeDefinition, error) {
	return definition.CreateVolume(tx, name, definition.VolumeSpec{
		Number:              &v.Number,
		SizeKiB:             v.SizeKiB,
		MinSizeKiB:          v.MinSizeKiB,
		Gross:               v.Gross,
		Encrypted:           v.Encrypted,
		Props:               CopyableProps(prop.VolumeDefinition, v.Props),
		EncryptedPassphrase: key,
	})
}

// CopyableProps returns the properties of an object that also apply to its copy. It omits the properties
// about the initial data and those that only the system sets.
func CopyableProps(class prop.Class, props map[string]string) map[string]string {
	out := map[string]string{}
	for k, v := range props {
		p, known := prop.Find(class, k)
		settable := known && p.ReadOnlyReason == "" && p.RejectReason == ""
		// The protection applies to the original data, not to a copy.
		if settable && !slices.Contains(historyProps, k) && k != prop.KeyDeleteProtection {
			out[k] = v
		}
	}
	if props[replica.KeyQuorumSetBy] != string(drbd.QuorumByUser) {
		delete(out, replica.KeyQuorum)
	}
	return out
}

// historyProps lists the properties that record the history of an object.
var historyProps = []string{drbdalloc.KeyWinner, definition.KeyCurrentGI, volumekey.PropPassphrase,
	"AutoSnapshot/NextAutoId"}

// checkEmpty rejects a definition that has replicas, because they have their own data.
func checkEmpty(w *model.World, d *model.Definition) error {
	if d.Deleting != nil {
		return apierror.New(v1.FailInUse, "Resource definition '%s' is being deleted.", d.Name).
			Because("its deletion has started and cannot be canceled").
			Fix("Restore into another resource definition.").Ref("RscDfn", d.Name)
	}
	existing := slices.Collect(w.Resources.Under(d.Name))
	if len(existing) == 0 {
		return nil
	}
	refusal := apierror.New(v1.FailExistsResource, "The snapshot cannot be restored into resource '%s'.", d.Name).
		Ref("RscDfn", d.Name)
	for _, r := range existing {
		if r.Diskless == model.Diskful {
			return refusal.Because("the resource already exists on node '%s' and has its own data", r.Node).
				Fix("Restore into a new resource definition. To revert the resource to one of its own snapshots, "+
					"use 'snapshot rollback'.").Ref("Node", r.Node)
		}
	}
	node := existing[0].Node
	return refusal.Because("it has a diskless replica on node '%s'", node).
		Fix("Run 'resource delete %s %s' first, or restore into a new resource definition.", node, d.Name).
		Ref("Node", node)
}

// CheckVolumes rejects volume definitions that cannot hold the data of the snapshot.
func CheckVolumes(s *model.SnapshotDefinition, d *model.Definition) error {
	mismatch := func(cause string, args ...any) error {
		return apierror.New(v1.FailInvalidVolumeSize,
			"The volume definitions of resource '%s' do not match snapshot '%s'.", d.Name, s.Name).
			Because(cause, args...).
			Fix("Restore into a resource definition that has no volume definitions. If this one has no replicas, "+
				"you can remove them with 'volume-definition delete'.").Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
	}
	for _, vd := range d.Volumes {
		if !slices.ContainsFunc(s.Volumes, func(v model.SnapshotVolume) bool { return v.Number == vd.Number }) {
			return mismatch("the snapshot has no volume %d", vd.Number)
		}
	}
	for _, v := range s.Volumes {
		vd, ok := d.Volume(v.Number)
		switch {
		case !ok || vd.Deleting != nil:
			return mismatch("volume %d of the snapshot is missing", v.Number)
		case vd.RequiredKiB() < v.SizeKiB:
			return mismatch("volume %d has %d KiB, but %d KiB in the snapshot", v.Number, vd.SizeKiB, v.SizeKiB)
		case vd.Gross != v.Gross && vd.MinSizeKiB == 0: // otherwise, an earlier copy has converted the size
			return mismatch("volume %d has a gross size in one of them and a net size in the other", v.Number)
		}
	}
	return nil
}

// ReplicaInProgress returns a replica that has yet to be created from a node's part of a snapshot.
func ReplicaInProgress(w *model.World, s *model.SnapshotDefinition, node string) (*model.Resource, bool) {
	part, _ := s.OnNode(node)
	for _, name := range part.Readers {
		if r := readerOf(w, name, part); r != nil {
			return r, true
		}
	}
	for r := range w.ResourcesOn(node) {
		if r.Deleting == nil && slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
			return v.From != nil && model.Key(v.From.Definition) == model.Key(s.Definition) &&
				model.Key(v.From.Snapshot) == model.Key(s.Name)
		}) {
			return r, true
		}
	}
	return nil, false
}

func formatStack(stack []v1.LayerType) string {
	var names []string
	for _, l := range stack {
		names = append(names, strings.ToLower(string(l)))
	}
	return strings.Join(names, ",")
}
