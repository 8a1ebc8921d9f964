package controller

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

const cloneInterval = 500 * time.Millisecond

// fill makes the definition unless it is there, its volume and its replicas, and answers
// the size in KiB.
func (s *Server) fill(ctx context.Context, o order, there bool) (int64, error) {
	nodes, err := s.nodes(ctx)
	if err != nil {
		return 0, err
	}
	switch {
	case o.source.GetSnapshot() != nil:
		err = s.fromSnapshot(ctx, o, there, nodes)
	case o.source.GetVolume() != nil:
		err = s.fromVolume(ctx, o, there, nodes)
	case o.source != nil:
		err = status.Error(codes.InvalidArgument, "the volume's source is neither a snapshot nor a volume")
	default:
		err = s.empty(ctx, o, there)
	}
	if err == nil && o.source != nil {
		err = s.verifyCopy(ctx, o)
	}
	if err == nil && o.shared {
		err = s.state(ctx, o)
	}
	if err != nil {
		return 0, err
	}
	if err := s.place(ctx, o, nodes); err != nil {
		return 0, err
	}
	if err := s.checkReplicas(ctx, o); err != nil {
		return 0, err
	}
	return s.atLeast(ctx, o)
}

// checkReplicas fails if a satellite could not create a replica or its file system. When a request is
// retried, the replicas exist already, so placing them succeeds in any state.
func (s *Server) checkReplicas(ctx context.Context, o order) error {
	replicas, err := s.cfg.Client.Resources.View(ctx, client.Filter("resources", o.id))
	if err != nil {
		return failed(err, "list the replicas of volume %s", o.id)
	}
	for _, r := range replicas {
		for _, v := range r.Volumes {
			if v.VolumeNumber == o.number && slices.ContainsFunc(v.Reports, func(rc v1.ApiCallRc) bool { return rc.RetCode.IsError() }) {
				// With this code, the volume is removed and Kubernetes may choose another node.
				return status.Errorf(codes.ResourceExhausted, "volume %s cannot be created on node %s: %s",
					o.id, r.NodeName, (&client.APIError{RCs: v.Reports}).Explained())
			}
		}
	}
	return nil
}

// empty makes a volume without content; the controller makes its file system.
func (s *Server) empty(ctx context.Context, o order, there bool) error {
	if !there {
		if err := s.begin(ctx, o, s.definition(ctx, o)); err != nil {
			return err
		}
	}
	props := map[string]string{}
	if o.member != "" {
		props[propMember] = o.member
	}
	if o.fs != "" {
		props[propFS] = o.fs
	}
	if o.fs != "" && o.class.FSOpts != "" {
		props[propMkfs] = o.class.FSOpts
	}
	_, err := s.cfg.Client.VolumeDefinitions.Create(ctx, o.id, v1.VolumeDefinitionCreate{
		VolumeDefinition: &v1.VolumeDefinition{VolumeNumber: new(o.number), SizeKiB: o.sizeKiB, Props: props}})
	if err != nil && !client.HasCode(err, v1.FailExistsVolumeDefinition) {
		return failed(err, "define volume %s", o.id)
	}
	return nil
}

func (s *Server) definition(ctx context.Context, o order) func(map[string]string) error {
	return func(props map[string]string) error {
		rd := &v1.ResourceDefinition{Name: o.id, ResourceGroupName: o.class.Group, Props: props}
		if o.source != nil {
			// Without a layer list of its own, a restored volume gets that of the snapshot.
			for _, layer := range o.class.Layers {
				rd.LayerData = append(rd.LayerData, v1.ResourceDefinitionLayer{Type: layer})
			}
		}
		_, err := s.cfg.Client.ResourceDefinitions.Create(ctx, v1.ResourceDefinitionCreate{ResourceDefinition: rd})
		if err != nil {
			return failed(err, "define resource %s", o.id)
		}
		return nil
	}
}

// fromSnapshot restores a snapshot where it is, on as many nodes as the class wants
// replicas, those that are preferred first: what is restored need not be copied.
func (s *Server) fromSnapshot(ctx context.Context, o order, there bool, nodes nodes) error {
	snap, err := s.findSnapshot(ctx, o.source.GetSnapshot().GetSnapshotId())
	if status.Code(err) == codes.NotFound {
		return s.fetch(ctx, o, nodes)
	}
	if err != nil {
		return err
	}
	if _, err := s.taken(snap); err != nil {
		return err
	}
	if !slices.Contains(snap.Flags, "SUCCESSFUL") {
		return status.Errorf(codes.Unavailable, "snapshot %s is not complete yet; Kubernetes retries, and 'linstor snapshot list' shows its state", snap.Name)
	}
	if err := enough(o, snap.VolumeDefinitions[0].SizeKiB, "snapshot "+snap.Name); err != nil {
		return err
	}
	if !there {
		if err := s.begin(ctx, o, s.definition(ctx, o)); err != nil {
			return err
		}
	}
	have, err := s.cfg.Client.Resources.List(ctx, o.id)
	if err != nil {
		return failed(err, "list the replicas of volume %s", o.id)
	}
	if len(have) > 0 {
		return nil
	}
	_, err = s.cfg.Client.Snapshots.RestoreVolumeDefinition(ctx, snap.ResourceName, snap.Name, v1.SnapshotRestore{ToResource: o.id})
	if err != nil && !client.HasCode(err, v1.FailExistsVolumeDefinition) {
		return failed(err, "restore the definition of snapshot %s", snap.Name)
	}
	source := "snapshot " + snap.Name
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, o.id, o.number)
	if err != nil {
		return failed(err, "look at volume %s", o.id)
	}
	if err := o.checkFileSystem(source, vd.Props[propFS]); err != nil {
		return err
	}
	on, err := o.sourceNodes(nodes, source, snapshotPools(snap))
	if err != nil {
		return err
	}
	_, err = s.cfg.Client.Snapshots.RestoreResource(ctx, snap.ResourceName, snap.Name, v1.SnapshotRestore{ToResource: o.id, Nodes: on[:min(len(on), o.replicas())]})
	if err != nil {
		return cmp.Or(layersRefused(err, source), failed(err, "restore snapshot %s", snap.Name))
	}
	return nil
}

// fromVolume copies another volume as it is now.
func (s *Server) fromVolume(ctx context.Context, o order, there bool, nodes nodes) error {
	source := o.source.GetVolume().GetVolumeId()
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, source, 0)
	if err != nil {
		return failed(err, "look for the volume to be cloned, %s", source)
	}
	if err := enough(o, vd.SizeKiB, "volume "+source); err != nil {
		return err
	}
	if err := o.checkFileSystem("volume "+source, vd.Props[propFS]); err != nil {
		return err
	}
	if !there {
		if err := s.beginClone(ctx, o, source, nodes); err != nil {
			return err
		}
	}
	tick := time.NewTicker(cloneInterval)
	defer tick.Stop()
	for {
		st, err := s.cfg.Client.ResourceDefinitions.CloneStatus(ctx, source, o.id)
		switch {
		case err != nil:
			return failed(err, "ask how far the clone of %s is", source)
		case st.Status == "COMPLETE":
			return nil
		case st.Status == "FAILED":
			return status.Errorf(codes.Internal, "the clone of volume %s has failed; 'holdfast error-reports list' says why", source)
		}
		select {
		case <-ctx.Done():
			return failed(ctx.Err(), "wait for the clone of volume %s", source)
		case <-tick.C:
		}
	}
}

func (s *Server) beginClone(ctx context.Context, o order, source string, nodes nodes) error {
	disks, err := s.disks(ctx, source)
	if err != nil {
		return err
	}
	on, err := o.sourceNodes(nodes, "volume "+source, replicaPools(disks))
	if err != nil {
		return err
	}
	r := v1.ResourceDefinitionCloneRequest{Name: o.id, ResourceGroup: o.class.Group, LayerList: o.class.Layers}
	if len(on) < len(disks) {
		r.Node = on[0] // the class excludes some of the source's disks; DRBD fills the other replicas
	}
	err = s.begin(ctx, o, func(props map[string]string) error {
		// What says whose the source is and how it is in use does not hold for the clone.
		r.DeleteProps = slices.DeleteFunc([]string{propDone, propClaim, propClaimSpace, propServed, twoPrimaries}, func(key string) bool { return props[key] != "" })
		r.OverrideProps = props
		_, err := s.cfg.Client.ResourceDefinitions.Clone(ctx, source, r)
		return err
	})
	if err != nil {
		return cmp.Or(layersRefused(err, "volume "+source), failed(err, "clone volume %s", source))
	}
	return nil
}

// enough refuses volumes that are smaller than what is to be in them.
func enough(o order, sourceKiB int64, source string) error {
	if o.size.GetRequiredBytes() > 0 && o.sizeKiB < sourceKiB {
		return status.Errorf(codes.OutOfRange, "%s has %d KiB, and the new volume shall have only %d KiB; ask for at least as much", source, sourceKiB, o.sizeKiB)
	}
	return nil
}

// atLeast grows a volume whose source was smaller.
func (s *Server) atLeast(ctx context.Context, o order) (int64, error) {
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, o.id, o.number)
	if err != nil {
		return 0, failed(err, "look at volume %s", o.id)
	}
	if vd.SizeKiB >= o.sizeKiB {
		return vd.SizeKiB, nil
	}
	if _, err := s.cfg.Client.VolumeDefinitions.Modify(ctx, o.id, o.number, v1.VolumeDefinitionModify{SizeKiB: &o.sizeKiB}); err != nil {
		return 0, failed(err, "grow volume %s", o.id)
	}
	return o.sizeKiB, nil
}

// replicas is how many with a disk the class names; one if its group decides.
func (o order) replicas() int {
	if n := o.class.Filter.PlaceCount; n != nil {
		return int(*n)
	}
	return 1
}

// findSnapshot finds a snapshot by its handle; a bare name is looked for everywhere.
func (s *Server) findSnapshot(ctx context.Context, id string) (v1.Snapshot, error) {
	h, err := handle.ParseSnapshot(id)
	if err != nil {
		return v1.Snapshot{}, status.Errorf(codes.NotFound, "%v", err)
	}
	all, err := s.snapshots(ctx, h.Resource)
	if err != nil {
		return v1.Snapshot{}, err
	}
	for _, snap := range all {
		if snap.Name == h.Name && len(snap.VolumeDefinitions) > 0 && sourceOf(snap) == handle.Join(snap.ResourceName, h.Number) {
			return snap, nil
		}
	}
	// linstor-csi notes here under which name a snapshot for a different cluster was taken.
	renamed, err := s.cfg.Client.KeyValues.Get(ctx, "csi-backup-mapping")
	if err != nil && !client.IsNotFound(err) {
		return v1.Snapshot{}, failed(err, "look for snapshot %s", id)
	}
	for _, snap := range all {
		if renamed.Props[h.Name] == snap.ResourceName+"/"+snap.Name && len(snap.VolumeDefinitions) > 0 {
			return snap, nil
		}
	}
	return v1.Snapshot{}, status.Errorf(codes.NotFound, "there is no snapshot %s", id)
}
