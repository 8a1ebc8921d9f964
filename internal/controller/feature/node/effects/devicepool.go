package effects

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/dryrun"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/storagepool"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// createDevicePool creates a volume group or ZFS pool on unused devices, or extends it.
func (s *Service) createDevicePool(
	ctx context.Context, r *route.Request, in *v1.PhysicalStorageCreate,
) (v1.Plan, error) {
	n, err := apicall.FindNode(s.World(), r.Param("node"))
	if err := cmp.Or(err, checkDevicePool(in)); err != nil {
		return v1.Plan{}, err
	}
	peer, ok := s.Satellites.Peer(n.Name)
	if !ok {
		return v1.Plan{}, apicall.OfflineError(s.World(), n.Name)
	}
	plan, err := s.previewPool(r, n.Name, in)
	if err != nil {
		return v1.Plan{}, err
	}
	a, err := peer.Physical(ctx, wire.PhysicalRequest{Fence: s.Satellites.Fence(), Create: in, DryRun: r.DryRun})
	if err != nil {
		return v1.Plan{}, runtime.SatelliteError(n.Name, err)
	}
	action, code, verb := v1.PlanActionCreate, v1.Created, "created"
	if in.Extend {
		action, code, verb = v1.PlanActionModify, v1.Modified, "extended"
	}
	if r.DryRun {
		plan.Nodes = []v1.NodePlan{{Node: n.Name, Reachable: true, Steps: dryrun.Steps(a.Steps)}}
		plan.Changes = slices.Insert(plan.Changes, 0, v1.PlanChange{Object: "device-pool", Name: in.PoolName,
			Node: n.Name, Action: action, Details: string(in.ProviderKind)})
	} else if in.WithStoragePool != nil {
		plan, err = s.createStoragePool(ctx, r, n.Name, in, a.Backing)
	}
	plan.Messages = slices.Insert(plan.Messages, 0, v1.ApiCallRc{
		RetCode: code,
		Message: fmt.Sprintf("Device pool '%s' was %s on node '%s'.", in.PoolName, verb, n.Name),
		ObjRefs: map[string]string{"Node": n.Name, "PoolName": in.PoolName},
	})
	return plan, err
}

func checkDevicePool(in *v1.PhysicalStorageCreate) error {
	if !capability.Of(in.ProviderKind).Has(capability.Implemented | capability.CreatableOnDevices) {
		return apierror.New(v1.FailInvalidProvider, "Cannot create device pools of kind '%s'.", in.ProviderKind).
			Because("field 'provider_kind' must be one of %s",
				capability.Names(capability.Implemented|capability.CreatableOnDevices)).Fix("Use one of these kinds.")
	}
	if len(in.DevicePaths) == 0 {
		return apierror.New(v1.FailInvalidRequest, "No device was specified.").
			Because("field 'device_paths' is empty").Fix("'physical-storage list' shows the unused devices.")
	}
	for _, d := range in.DevicePaths {
		if !strings.HasPrefix(d, "/") {
			return apierror.New(v1.FailInvalidRequest, "'%s' is not a valid device path.", d).
				Because("field 'device_paths' requires absolute paths").Fix("Use a path such as /dev/sdb.")
		}
	}
	if in.Sed {
		return apierror.New(v1.FailInvalidRequest, "Self-encrypting drives are not available in this version.").
			Because("field 'sed' is set").Fix("Omit the field, and use the LUKS layer for encryption.")
	}
	if in.PoolName == "" {
		in.PoolName = "linstor_" + in.DevicePaths[0][strings.LastIndexByte(in.DevicePaths[0], '/')+1:]
	}
	return nil
}

// previewPool checks that the storage pool, if any, can be created before any device is initialized.
func (s *Service) previewPool(r *route.Request, node string, in *v1.PhysicalStorageCreate) (plan v1.Plan, _ error) {
	if in.WithStoragePool == nil {
		return plan, nil
	}
	tx, err := s.Engine.Preview(r.Actor, func(tx *model.Tx) (err error) {
		_, plan.Messages, err = storagepool.Create(tx, node, storagePoolOn(in, "preview/preview"))
		return err
	})
	if err != nil {
		return v1.Plan{}, err
	}
	plan.Changes = dryrun.Changes(tx)
	return plan, nil
}

func storagePoolOn(in *v1.PhysicalStorageCreate, backing string) *v1.StoragePool {
	sp := in.WithStoragePool
	props := map[string]string{model.KeyPoolBacking: backing}
	maps.Copy(props, sp.Props)
	if backing == "" || capability.Of(in.ProviderKind).CheckBacking(backing) != "" {
		props[model.KeyPoolBacking] = strings.SplitN(backing, "/", 2)[0]
	}
	return &v1.StoragePool{
		StoragePoolName: sp.Name,
		ProviderKind:    in.ProviderKind,
		Props:           props,
		SharedSpace:     sp.SharedSpace,
		ExternalLocking: sp.ExternalLocking,
	}
}

func (s *Service) createStoragePool(
	ctx context.Context, r *route.Request, node string, in *v1.PhysicalStorageCreate, backing string,
) (v1.Plan, error) {
	plan, err := s.Requests.Submit(ctx, r, func(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
		p, rcs, err := storagepool.Create(tx, node, storagePoolOn(in, backing))
		if err == nil {
			r.AwaitPools = append(r.AwaitPools, [2]string{p.Node, p.Name})
		}
		return rcs, err
	})
	if f, ok := apierror.As(err); ok {
		f.Detail("The device pool on node '%s' was created and has been kept: %s. "+
			"Create the storage pool on it with 'storage-pool create', or remove it manually.",
			node, describe.PoolName(node, backing))
	}
	return plan, err
}
