package controller

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

const pollInterval = 500 * time.Millisecond

// provision creates the resource definition unless it exists, then the volume and its replicas. It returns
// the size in KiB.
func (s *Server) provision(ctx context.Context, spec volumeSpec, exists bool) (int64, error) {
	nodes, err := s.listNodes(ctx)
	if err != nil {
		return 0, err
	}
	switch {
	case spec.source.GetSnapshot() != nil:
		err = s.restoreSnapshot(ctx, spec, exists, nodes)
	case spec.source.GetVolume() != nil:
		err = s.cloneVolume(ctx, spec, exists, nodes)
	case spec.source != nil:
		err = status.Error(codes.InvalidArgument, "the volume content source is neither a snapshot nor a volume")
	default:
		err = s.createEmpty(ctx, spec, exists)
	}
	if err == nil && spec.source != nil {
		err = s.verifyAgainstClass(ctx, spec)
	}
	if err == nil && spec.shared {
		err = s.ensureStateVolume(ctx, spec)
	}
	if err != nil {
		return 0, err
	}
	if err := s.place(ctx, spec, nodes); err != nil {
		return 0, err
	}
	if err := s.awaitReplicas(ctx, spec); err != nil {
		return 0, err
	}
	return s.ensureSize(ctx, spec)
}

// createEmpty creates a volume without content. The storage controller creates its file system.
func (s *Server) createEmpty(ctx context.Context, spec volumeSpec, exists bool) error {
	if !exists {
		if err := s.defineInGroup(ctx, spec, s.definitionCreator(ctx, spec)); err != nil {
			return err
		}
	}
	props := map[string]string{}
	if spec.memberName != "" {
		props[propMember] = spec.memberName
	}
	if spec.fs != "" {
		props[propFS] = spec.fs
	}
	if spec.fs != "" && spec.class.FSOpts != "" {
		props[propMkfs] = spec.class.FSOpts
	}
	_, err := s.cfg.Client.VolumeDefinitions.Create(ctx, spec.id, v1.VolumeDefinitionCreate{
		VolumeDefinition: &v1.VolumeDefinition{VolumeNumber: new(spec.number), SizeKiB: spec.sizeKiB, Props: props}})
	if err != nil && !client.HasCode(err, v1.FailExistsVolumeDefinition) {
		return rpcError(err, "cannot define volume %s", spec.id)
	}
	return nil
}

func (s *Server) definitionCreator(ctx context.Context, spec volumeSpec) func(map[string]string) error {
	return func(props map[string]string) error {
		rd := &v1.ResourceDefinition{Name: spec.id, ResourceGroupName: spec.class.Group, Props: props}
		if spec.source != nil {
			// Without an explicit layer list, a restored volume would inherit the layers of the snapshot.
			for _, layer := range spec.class.Layers {
				rd.LayerData = append(rd.LayerData, v1.ResourceDefinitionLayer{Type: layer})
			}
		}
		_, err := s.cfg.Client.ResourceDefinitions.Create(ctx, v1.ResourceDefinitionCreate{ResourceDefinition: rd})
		if err != nil {
			return rpcError(err, "cannot define resource %s", spec.id)
		}
		return nil
	}
}

// restoreSnapshot restores a snapshot, preferably on nodes that hold it. It restores on as many
// nodes as the class has replicas, which avoids a resync.
func (s *Server) restoreSnapshot(ctx context.Context, spec volumeSpec, exists bool, nodes nodeList) error {
	snap, err := s.sourceSnapshot(ctx, spec, nodes)
	if err != nil {
		return err
	}
	if _, isUsable := snapshotToCSI(snap); !isUsable {
		return failedSnapshotError(snap)
	}
	if !slices.Contains(snap.Flags, "SUCCESSFUL") {
		return status.Errorf(codes.Unavailable,
			"snapshot %s is not complete yet; Kubernetes retries, and 'linstor snapshot list' shows its state",
			snap.Name)
	}
	if err := checkSourceFits(spec, snap.VolumeDefinitions[0].SizeKiB, "snapshot "+snap.Name); err != nil {
		return err
	}
	if !exists {
		if err := s.defineInGroup(ctx, spec, s.definitionCreator(ctx, spec)); err != nil {
			return err
		}
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, spec.id)
	if err != nil {
		return rpcError(err, "cannot list the replicas of volume %s", spec.id)
	}
	if len(replicas) == 0 {
		if err := s.startRestore(ctx, spec, snap, nodes); err != nil {
			return err
		}
	}
	return s.awaitRestore(ctx, spec.id)
}

func (s *Server) startRestore(ctx context.Context, spec volumeSpec, snap v1.Snapshot, nodes nodeList) error {
	_, err := s.cfg.Client.Snapshots.RestoreVolumeDefinition(ctx, snap.ResourceName, snap.Name,
		v1.SnapshotRestore{ToResource: spec.id})
	if err != nil && !client.HasCode(err, v1.FailExistsVolumeDefinition) {
		return rpcError(err, "cannot restore the definition of snapshot %s", snap.Name)
	}
	source := "snapshot " + snap.Name
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, spec.id, spec.number)
	if err != nil {
		return rpcError(err, "cannot get volume %s", spec.id)
	}
	if err := spec.checkFileSystem(source, vd.Props[propFS]); err != nil {
		return err
	}
	renames := map[string]string{}
	to, err := s.chooseDestination(ctx, spec, nodes, source, snapshotPools(snap))
	if err != nil {
		return err
	}
	for _, names := range snapshotPools(snap) {
		for _, name := range names {
			if to.pool != "" {
				renames[name] = to.pool
			}
		}
	}
	_, err = s.cfg.Client.Snapshots.RestoreResource(ctx, snap.ResourceName, snap.Name, v1.SnapshotRestore{
		ToResource:     spec.id,
		Nodes:          to.nodes[:min(len(to.nodes), spec.replicaCount())],
		StorPoolRename: renames,
	})
	if err != nil {
		return cmp.Or(layerStackError(err, source), rpcError(err, "cannot restore snapshot %s", snap.Name))
	}
	return nil
}

// cloneVolume clones the current content of another volume.
func (s *Server) cloneVolume(ctx context.Context, spec volumeSpec, exists bool, nodes nodeList) error {
	source := spec.source.GetVolume().GetVolumeId()
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, source, 0)
	if err != nil {
		return rpcError(err, "cannot get clone source %s", source)
	}
	if err := checkSourceFits(spec, vd.SizeKiB, "volume "+source); err != nil {
		return err
	}
	if err := spec.checkFileSystem("volume "+source, vd.Props[propFS]); err != nil {
		return err
	}
	if !exists {
		if err := s.startClone(ctx, spec, source, nodes); err != nil {
			return err
		}
	}
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		st, err := s.cfg.Client.ResourceDefinitions.CloneStatus(ctx, source, spec.id)
		switch {
		case err != nil:
			return rpcError(err, "cannot get the status of the clone of %s", source)
		case st.Status == "COMPLETE":
			return nil
		case st.Status == "FAILED":
			return status.Errorf(codes.Internal,
				"cloning volume %s failed; run 'holdfast error-reports list' for details", source)
		}
		select {
		case <-ctx.Done():
			return rpcError(ctx.Err(), "cannot wait for the clone of volume %s", source)
		case <-tick.C:
		}
	}
}

func (s *Server) startClone(ctx context.Context, spec volumeSpec, source string, nodes nodeList) error {
	disks, err := s.listDiskful(ctx, source)
	if err != nil {
		return err
	}
	to, err := s.chooseDestination(ctx, spec, nodes, "volume "+source, replicaPools(disks))
	if err != nil {
		return err
	}
	r := v1.ResourceDefinitionCloneRequest{Name: spec.id, ResourceGroup: spec.class.Group, LayerList: spec.class.Layers,
		StoragePool: to.pool}
	if to.isRemote {
		r.TargetNodes = to.nodes
	} else if len(to.nodes) < len(disks) {
		// the class excludes some nodes of the source: clone on one node, and DRBD syncs the others
		r.Node = to.nodes[0]
	}
	err = s.defineInGroup(ctx, spec, func(props map[string]string) error {
		// The properties that describe the owner and the use of the source do not apply to the clone.
		r.DeleteProps = slices.DeleteFunc([]string{propCompleted, propClaim, propClaimNamespace, propExportNode,
			propTwoPrimaries}, func(key string) bool { return props[key] != "" })
		r.OverrideProps = props
		_, err := s.cfg.Client.ResourceDefinitions.Clone(ctx, source, r)
		return err
	})
	if err != nil {
		return cmp.Or(layerStackError(err, "volume "+source), rpcError(err, "cannot clone volume %s", source))
	}
	return nil
}

// checkSourceFits rejects a volume that is smaller than its source.
func checkSourceFits(spec volumeSpec, sourceKiB int64, source string) error {
	if spec.capacityRange.GetRequiredBytes() > 0 && spec.sizeKiB < sourceKiB {
		return status.Errorf(codes.OutOfRange, "%s has %d KiB, but only %d KiB were requested for the new volume; "+
			"request at least the size of the source", source, sourceKiB, spec.sizeKiB)
	}
	return nil
}

// ensureSize grows a volume whose source was smaller than the requested size, and returns the size in KiB.
func (s *Server) ensureSize(ctx context.Context, spec volumeSpec) (int64, error) {
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, spec.id, spec.number)
	if err != nil {
		return 0, rpcError(err, "cannot get volume %s", spec.id)
	}
	if spec.source == nil && vd.SizeKiB >= spec.sizeKiB {
		return vd.SizeKiB, nil
	}
	if vd.SizeKiB < spec.sizeKiB {
		if err := s.checkFirstSync(ctx, spec); err != nil {
			return 0, err
		}
	}
	size := max(vd.SizeKiB, spec.sizeKiB)
	return size, s.grow(ctx, spec.id, spec.number, size)
}

// replicaCount returns the number of diskful replicas that the class specifies, or 1 if it leaves the number
// to its resource group.
func (spec volumeSpec) replicaCount() int {
	if n := spec.class.Filter.PlaceCount; n != nil {
		return int(*n)
	}
	return 1
}

// findSnapshot returns the snapshot with the given handle. If the handle is only a snapshot name, it searches
// all resources.
func (s *Server) findSnapshot(ctx context.Context, id string) (v1.Snapshot, error) {
	h, err := handle.ParseSnapshot(id)
	if err != nil {
		return v1.Snapshot{}, status.Errorf(codes.NotFound, "%v", err)
	}
	all, err := s.listSnapshots(ctx, h.Resource)
	if err != nil {
		return v1.Snapshot{}, err
	}
	for _, snap := range all {
		if snap.Name == h.Name && len(snap.VolumeDefinitions) > 0 &&
			sourceVolumeID(snap) == handle.Join(snap.ResourceName, h.Number) {
			return snap, nil
		}
	}
	// linstor-csi uses this key-value store to record the local name of a snapshot that was taken for another
	// cluster.
	localNames, err := s.cfg.Client.KeyValues.Get(ctx, "csi-backup-mapping")
	if err != nil && !client.IsNotFound(err) {
		return v1.Snapshot{}, rpcError(err, "cannot get snapshot %s", id)
	}
	for _, snap := range all {
		if localNames.Props[h.Name] == snap.ResourceName+"/"+snap.Name && len(snap.VolumeDefinitions) > 0 {
			return snap, nil
		}
	}
	return v1.Snapshot{}, status.Errorf(codes.NotFound, "snapshot %s not found", id)
}
