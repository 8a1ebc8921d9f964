package controller

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// propClassKeys lists the properties that a volume got from its volume attributes class. When another class
// is applied, the listed properties that it does not set are removed.
const propClassKeys = "Aux/csi-volume-attributes-class"

// ControllerModifyVolume applies a volume attributes class to a volume, which may be in use.
func (s *Server) ControllerModifyVolume(
	ctx context.Context, r *csi.ControllerModifyVolumeRequest,
) (*csi.ControllerModifyVolumeResponse, error) {
	rd, err := s.getVolume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	c, err := class.ParseChanges(r.GetMutableParameters())
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "volume attributes class: %v", err)
	}
	release, err := s.busy.Acquire(rd.Name)
	if err != nil {
		return nil, err
	}
	defer release()
	if err := s.applyChanges(ctx, rd, c); err != nil {
		return nil, err
	}
	return &csi.ControllerModifyVolumeResponse{}, nil
}

// applyChanges sends all changes in one request, because Kubernetes assumes that a rejected class has changed nothing.
func (s *Server) applyChanges(ctx context.Context, rd v1.ResourceDefinition, c class.Changes) error {
	isReplicated := slices.ContainsFunc(rd.LayerData, func(l v1.ResourceDefinitionLayer) bool {
		return l.Type == v1.LayerTypeDrbd
	})
	if err := checkChanges(rd.Name, c, isReplicated); err != nil {
		return err
	}
	m := propertyChanges(rd.Props, c.Props)
	if c.Replicas > 0 {
		m.ReplicaCount = new(int32(c.Replicas))
	}
	if len(m.OverrideProps)+len(m.DeleteProps)+c.Replicas == 0 {
		return nil
	}
	if _, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, rd.Name, m); err != nil {
		return rpcError(err, "cannot change the settings of volume %s", rd.Name)
	}
	if c.Replicas == 0 {
		return nil
	}
	return s.checkNoSurplus(ctx, rd.Name, c.Replicas)
}

func checkChanges(name string, c class.Changes, isReplicated bool) error {
	if c.Replicas > 1 && !isReplicated {
		return status.Errorf(codes.InvalidArgument,
			"volume attributes class: parameter autoPlace: volume %s is not replicated, "+
				"so there can be only one replica", name)
	}
	return nil
}

// checkNoSurplus fails while a volume has too many replicas. The code is final, so that the claim can change to
// another class if the controller has to keep them.
func (s *Server) checkNoSurplus(ctx context.Context, name string, count int) error {
	all, err := s.cfg.Client.Resources.List(ctx, name)
	if err != nil {
		return rpcError(err, "cannot list the replicas of volume %s", name)
	}
	if disks := len(slices.DeleteFunc(all, func(r v1.Resource) bool { return !topology.HasDisk(r) })); disks > count {
		return status.Errorf(codes.FailedPrecondition,
			"cannot reduce the %d replicas of volume %s yet; see 'holdfast explain resource %[2]s'", disks, name)
	}
	return nil
}

// propertyChanges returns the modification that sets the properties of a class and removes those of the
// previous class.
func propertyChanges(have, want map[string]string) v1.ResourceDefinitionModify {
	m := v1.ResourceDefinitionModify{OverrideProps: map[string]string{}}
	for k, v := range want {
		if have[k] != v {
			m.OverrideProps[k] = v
		}
	}
	var previousKeys []string
	// A value that cannot be parsed was not written by this driver, so no property is removed.
	_ = json.Unmarshal([]byte(have[propClassKeys]), &previousKeys)
	for _, k := range previousKeys {
		if _, ok := want[k]; !ok && have[k] != "" {
			m.DeleteProps = append(m.DeleteProps, k)
		}
	}
	names := slices.Sorted(maps.Keys(want))
	if slices.Equal(names, previousKeys) {
		return m
	}
	if data, err := json.Marshal(names); err == nil {
		m.OverrideProps[propClassKeys] = string(data)
	}
	return m
}
