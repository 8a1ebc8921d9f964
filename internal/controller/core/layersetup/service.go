package layersetup

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkStorageService rejects settings that need a local block device if the volume is hosted by a storage
// service (Amazon EBS or remote SPDK).
func checkStorageService(w *model.World, r *model.Resource, v *model.Volume, fileSystem string) error {
	p, ok := w.Pools.Get(r.Node, v.Pool)
	if !ok {
		return nil
	}
	stack := capability.Of(p.Kind).Stack
	reject := func() *apierror.Error {
		return apierror.New(v1.FailInvalidLayerStack, "Volume %d of resource '%s' cannot be in storage pool '%s'.",
			v.Number, r.Definition, p.Name).Ref("RscDfn", r.Definition)
	}
	if r.EBSInitiator {
		if stack = capability.Of(v1.ProviderKindEbsTarget).Stack; p.Kind != v1.ProviderKindEbsInit {
			return reject().Because("an EBS initiator needs a pool of kind EBS_INIT").
				Fix("Use 'storage-pool create ebs_initiator'.")
		}
	}
	for _, other := range r.Volumes {
		if o, ok := w.Pools.Get(r.Node, other.Pool); ok && !slices.Equal(capability.Of(o.Kind).Stack,
			capability.Of(p.Kind).Stack) {
			return reject().Because("volume %d is in a pool of kind %s", other.Number, o.Kind).
				Fix("Use the same kind of pool for all volumes.")
		}
	}
	switch {
	case stack == nil:
		return nil
	case !slices.Equal(stack, r.Stack):
		return reject().Because("its layers are %v, but the storage service allows only %v", r.Stack, stack).
			Fix("Specify these layers with --layer-list.")
	case fileSystem != "":
		return reject().Because("property '%s' is set, but file systems cannot be created in this kind of storage pool",
			keyFileSystem).Fix("Remove the property and create the file system on the initiator.")
	}
	return nil
}

// checkEBS restricts a definition with an EBS target to that target and a single initiator.
func checkEBS(w *model.World, r *model.Resource) error {
	owner, has := w.EBSTarget(r.Definition)
	if !has && !r.EBSInitiator {
		return nil
	}
	f := apierror.New(v1.FailInvalidRequest, "Resource '%s' cannot be created on node '%s' with these settings.",
		r.Definition, r.Node).Ref("RscDfn", r.Definition)
	if !has || owner.Deleting != nil {
		return f.Because("flag EBS_INITIATOR needs an EBS target").
			Fix("Create the resource on an EBS target node first, or omit the flag.")
	}
	if !r.EBSInitiator {
		return f.Because("its data is on the EBS target '%s'", owner.Node).Fix("Add --ebs-initiator.")
	}
	for other := range w.Resources.Under(r.Definition) {
		if other.EBSInitiator {
			return f.Because("its volumes are attached to node '%s'", other.Node).
				Fix("Delete the resource on that node first; the data is preserved.")
		}
	}
	return nil
}
