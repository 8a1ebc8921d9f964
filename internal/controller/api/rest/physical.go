package rest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sort"
	"strings"
	"sync"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (s *Server) unusedDevices(ctx context.Context, node string) ([]wire.PhysicalDevice, error) {
	peer, ok := s.cfg.Satellites.Peer(node)
	if !ok {
		return nil, offlineError(s.cfg.Engine.World(), node)
	}
	ctx, cancel := context.WithTimeout(ctx, listDevicesTimeout)
	defer cancel()
	a, err := peer.Physical(ctx, wire.PhysicalRequest{Fence: s.cfg.Satellites.Fence()})
	if err != nil {
		return nil, satelliteError(node, err)
	}
	return a.Devices, nil
}

// satelliteError passes on an error that a satellite reported and wraps any other error.
func satelliteError(node string, err error) error {
	if r, ok := errors.AsType[*link.RefusedError](err); ok {
		p := r.Problem
		return &apierror.Error{
			Code:       p.RetCode,
			Message:    p.Message,
			Cause:      p.Cause,
			Correction: p.Correction,
			Details:    p.Details,
			Refs:       map[string]string{"Node": node},
		}
	}
	return apierror.New(v1.FailUnknownError, "Satellite '%s' did not respond.", node).Because("%v", err).
		Fix("Check the node's state with 'node list' and try again.").Ref("Node", node).Wrap(err)
}

func (s *Server) listNodeDevices(r *http.Request) (any, error) {
	n, err := s.findNode(r)
	if err != nil {
		return nil, err
	}
	devs, err := s.unusedDevices(r.Context(), n.Name)
	if err != nil {
		return nil, err
	}
	out := []v1.PhysicalStorageNode{}
	for _, d := range devs {
		out = append(out, v1.PhysicalStorageNode{
			Size:       d.SizeBytes,
			Rotational: d.Rotational,
			Device:     d.Device,
			Model:      d.Model,
			Serial:     d.Serial,
			WWN:        d.WWN,
		})
	}
	return out, nil
}

// listAllDevices queries all online nodes concurrently and groups their unused devices by size and type.
func (s *Server) listAllDevices(r *http.Request) (any, error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	groups := map[string]*v1.PhysicalStorage{}
	for n := range s.cfg.Engine.World().Nodes.All {
		if _, ok := s.cfg.Satellites.Peer(n.Name); !ok {
			continue
		}
		wg.Go(func() {
			devs, err := s.unusedDevices(r.Context(), n.Name)
			if err != nil {
				s.cfg.Log.Warn("cannot list unused devices", "node", n.Name, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, d := range devs {
				addDevice(groups, n.Name, d)
			}
		})
	}
	wg.Wait()
	out := []v1.PhysicalStorage{}
	for _, g := range groups {
		out = append(out, *g)
	}
	sort.Slice(out, func(i, j int) bool {
		if out[i].Size != out[j].Size {
			return out[i].Size > out[j].Size
		}
		return !out[i].Rotational && out[j].Rotational
	})
	return route.Page(&route.Request{Query: r.URL.Query()}, out), nil
}

func addDevice(groups map[string]*v1.PhysicalStorage, node string, d wire.PhysicalDevice) {
	key := fmt.Sprint(d.SizeBytes, d.Rotational)
	g, ok := groups[key]
	if !ok {
		g = &v1.PhysicalStorage{
			Size:       d.SizeBytes,
			Rotational: d.Rotational,
			Nodes:      map[string][]v1.PhysicalStorageDevice{},
		}
		groups[key] = g
	}
	g.Nodes[node] = append(g.Nodes[node], v1.PhysicalStorageDevice{
		Device: d.Device,
		Model:  d.Model,
		Serial: d.Serial,
		WWN:    d.WWN,
	})
}

const physicalMask = v1.MaskPhysicalDevice | v1.MaskCreate

func (s *Server) serveCreateDevicePool(w http.ResponseWriter, r *http.Request) {
	rcs, err := s.createDevicePool(w, r)
	switch {
	case err != nil:
		s.fail(w, r, err, physicalMask)
	case rcs != nil:
		s.respondRCs(w, http.StatusCreated, physicalMask, rcs)
	}
}

// createDevicePool creates a volume group or ZFS pool on unused devices. For a dry run, it writes the plan as the
// response and returns no messages.
func (s *Server) createDevicePool(w http.ResponseWriter, r *http.Request) ([]v1.ApiCallRc, error) {
	var in v1.PhysicalStorageCreate
	if err := decode(r, &in, false); err != nil {
		return nil, err
	}
	n, err := s.findNode(r)
	if err != nil {
		return nil, err
	}
	if err := checkDevicePool(&in); err != nil {
		return nil, err
	}
	peer, ok := s.cfg.Satellites.Peer(n.Name)
	if !ok {
		return nil, offlineError(s.cfg.Engine.World(), n.Name)
	}
	preview, rcs, err := s.previewPool(r, n.Name, in)
	if err != nil {
		return nil, err
	}
	a, err := peer.Physical(r.Context(), wire.PhysicalRequest{
		Fence:  s.cfg.Satellites.Fence(),
		Create: &in,
		DryRun: isDryRun(r),
	})
	if err != nil {
		return nil, satelliteError(n.Name, err)
	}
	created := []v1.ApiCallRc{{
		RetCode: v1.Created,
		Message: fmt.Sprintf("Device pool '%s' was created on node '%s'.", in.PoolName, n.Name),
		ObjRefs: map[string]string{"Node": n.Name, "PoolName": in.PoolName},
	}}
	if isDryRun(r) {
		plan := v1.Plan{
			Nodes: []v1.NodePlan{{Node: n.Name, Reachable: true, Steps: planSteps(a.Steps)}},
			Changes: []v1.PlanChange{{
				Object:  "device-pool",
				Name:    in.PoolName,
				Node:    n.Name,
				Action:  v1.PlanActionCreate,
				Details: string(in.ProviderKind),
			}},
		}
		for _, rc := range append(created, rcs...) {
			rc.RetCode = applyMask(rc.RetCode, physicalMask)
			plan.Messages = append(plan.Messages, rc)
		}
		if preview != nil {
			plan.Changes = append(plan.Changes, planChanges(preview)...)
		}
		s.write(w, http.StatusOK, plan)
		return nil, nil
	}
	if in.WithStoragePool == nil {
		return created, nil
	}
	more, err := s.createStoragePool(r, n.Name, in, a.Backing)
	return append(created, more...), err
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
	if in.RaidLevel != "" && !strings.EqualFold(in.RaidLevel, "JBOD") {
		return apierror.New(v1.FailInvalidRequest, "RAID level '%s' is not supported.", in.RaidLevel).
			Because("field 'raid_level' accepts only JBOD").
			Fix("Pass the level to the storage tool with vg_create_arguments and lv_create_arguments (--type raid1) " +
				"or zpool_create_arguments (mirror).")
	}
	if in.VDOEnable || in.Sed {
		return apierror.New(v1.FailInvalidRequest, "VDO and self-encrypting drives are not available in this version.").
			Because("field 'vdo_enable' or 'sed' is set").Fix("Omit the field.")
	}
	if in.PoolName == "" {
		in.PoolName = "linstor_" + in.DevicePaths[0][strings.LastIndexByte(in.DevicePaths[0], '/')+1:]
	}
	return nil
}

// previewPool checks that the storage pool can be created before any device is initialized, and returns the
// resulting changes. It returns nil if the request asks for no storage pool.
func (s *Server) previewPool(
	r *http.Request, node string, in v1.PhysicalStorageCreate,
) (*model.Tx, []v1.ApiCallRc, error) {
	if in.WithStoragePool == nil {
		return nil, nil, nil
	}
	var rcs []v1.ApiCallRc
	tx, err := s.cfg.Engine.Preview(actor(r), func(tx *model.Tx) error {
		var err error
		rcs, err = s.addStoragePool(tx, &route.Request{}, node, in, "preview/preview")
		return err
	})
	return tx, rcs, err
}

func (s *Server) addStoragePool(
	tx *model.Tx, req *route.Request, node string, in v1.PhysicalStorageCreate, backing string,
) ([]v1.ApiCallRc, error) {
	sp := in.WithStoragePool
	props := map[string]string{model.KeyPoolBacking: backing}
	maps.Copy(props, sp.Props)
	if backing == "" || capability.Of(in.ProviderKind).CheckBacking(backing) != "" {
		props[model.KeyPoolBacking] = strings.SplitN(backing, "/", 2)[0]
	}
	req.Path = map[string]string{"node": node}
	req.Body = &v1.StoragePool{
		StoragePoolName: sp.Name,
		ProviderKind:    in.ProviderKind,
		Props:           props,
		SharedSpace:     sp.SharedSpace,
		ExternalLocking: sp.ExternalLocking,
	}
	for _, rt := range s.cfg.Routes {
		if rt.Method == http.MethodPost && rt.Path == "/nodes/{node}/storage-pools" {
			return rt.Write(tx, req)
		}
	}
	return nil, apierror.New(v1.FailImplementationError, "cannot create storage pools")
}

func (s *Server) createStoragePool(
	r *http.Request, node string, in v1.PhysicalStorageCreate, backing string,
) ([]v1.ApiCallRc, error) {
	var rcs []v1.ApiCallRc
	var pending pendingWork
	_, err := s.cfg.Engine.Do(r.Context(), actor(r), func(tx *model.Tx) error {
		req := &route.Request{}
		var err error
		if rcs, err = s.addStoragePool(tx, req, node, in, backing); err == nil {
			pending = pendingWorkOf(tx.Base(), tx.World, tx.Touched(), req)
		}
		return err
	})
	if err != nil {
		if f, ok := apierror.As(err); ok {
			f.Detail("The device pool on node '%s' was created and has been kept: %s. "+
				"Create the storage pool on it with 'storage-pool create', or remove it manually.",
				node, describe.PoolName(node, backing))
		}
		return nil, err
	}
	ctx, cancel, err := s.waitContext(r)
	if err != nil {
		return nil, err
	}
	defer cancel()
	return append(rcs, s.wait(ctx, pending)...), nil
}
