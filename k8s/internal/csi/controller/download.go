package controller

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// spareOf returns the handle under which a backup is downloaded while its local snapshot is only on offline nodes.
func spareOf(h handle.SnapshotID) handle.SnapshotID {
	h.Resource = "download-" + handle.HashUUID(handle.Driver, h.Resource+"/"+h.Name)
	return h
}

// sourceSnapshot returns the local snapshot from which a volume is restored. If there is none, it starts to download
// the backup, and returns the code Unavailable, which makes Kubernetes retry.
func (s *Server) sourceSnapshot(ctx context.Context, spec volumeSpec, nodes nodeList) (v1.Snapshot, error) {
	id := spec.source.GetSnapshot().GetSnapshotId()
	h, err := handle.ParseSnapshot(id)
	if err != nil {
		return v1.Snapshot{}, status.Errorf(codes.NotFound, "%v", err)
	}
	snap, err := s.findSnapshot(ctx, id)
	target := ""
	if err == nil && h.Kind == handle.S3 && !nodes.canRead(snapshotPools(snap)) {
		target = spareOf(h).Resource
		snap, err = s.findSnapshot(ctx, spareOf(h).String())
	}
	if status.Code(err) == codes.NotFound {
		err = s.downloadBackup(ctx, spec, nodes, h, target)
	}
	return snap, err
}

// canRead reports whether a node with a source, whose storage pools are in pools, is online.
func (ns nodeList) canRead(pools map[string][]string) bool {
	return slices.ContainsFunc(ns, func(n nodeInfo) bool {
		_, hasSource := pools[strings.ToLower(n.name)]
		return hasSource && n.online
	})
}

// downloadBackup starts downloading a backup as a snapshot of the resource target, or else of the resource it was taken
// from. That resource may have been deleted, or may never have existed in this cluster. A failed download leaves no
// snapshot, so the next request repeats it. downloadBackup always returns an error.
func (s *Server) downloadBackup(
	ctx context.Context, spec volumeSpec, nodes nodeList, h handle.SnapshotID, target string,
) error {
	remote, b, err := s.findBackup(ctx, h)
	if err != nil {
		return err
	}
	if !b.Restorable {
		return status.Errorf(codes.Unavailable, "backup %s in %s cannot be restored (yet): %s",
			b.ID, remote, b.FailMessages)
	}
	to, err := s.placeCopy(ctx, spec, nodes)
	if err != nil {
		return err
	}
	if !to.isRemote {
		return status.Errorf(codes.ResourceExhausted, "backup %s cannot be downloaded: no online node in the "+
			"requested topology has a storage pool of the class with %d KiB free", b.ID, spec.sizeKiB)
	}
	in := v1.BackupRestore{LastBackup: b.ID, TargetRscName: cmp.Or(target, b.OriginRsc), NodeName: to.nodes[0],
		StorPoolMap: map[string]string{"*": to.pool}, DownloadOnly: true}
	_, err = s.cfg.Client.ResourceDefinitions.Get(ctx, in.TargetRscName)
	definitionMissing := client.IsNotFound(err)
	if err != nil && !definitionMissing {
		return rpcError(err, "cannot get volume %s", in.TargetRscName)
	}
	if err := s.startDownload(ctx, remote, in); err != nil {
		return err
	}
	if definitionMissing {
		// The restore created the resource definition only to hold the snapshot. Marking it as deleted makes
		// it go away together with the snapshot.
		_, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, in.TargetRscName, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{propDeleted: "true"},
			DeleteProps:   []string{propCompleted, propStarted},
		})
		if err != nil {
			return rpcError(err, "cannot mark volume %s for cleanup", in.TargetRscName)
		}
	}
	earlier := ""
	if len(b.FailedRestores) > 0 {
		earlier = "; an earlier download failed " + b.FailedRestores[0]
	}
	return status.Errorf(codes.Unavailable, "backup %s is being downloaded from %s by node %s; Kubernetes will retry%s",
		b.ID, remote, in.NodeName, earlier)
}

// startDownload starts a restore. The encrypted volumes of another cluster need that cluster's master passphrase.
func (s *Server) startDownload(ctx context.Context, remote string, in v1.BackupRestore) error {
	_, err := s.cfg.Client.Backups.Restore(ctx, remote, in)
	if client.HasCode(err, v1.FailInvalidCryptPassphrase) {
		_, secrets, classErr := s.classOfRemote(ctx, remote)
		if classErr != nil {
			return classErr
		}
		in.Passphrase = secrets[class.SecretPassphrase]
		if in.Passphrase != "" {
			_, err = s.cfg.Client.Backups.Restore(ctx, remote, in)
		}
	}
	if client.HasCode(err, v1.FailInvalidCryptPassphrase) {
		return status.Errorf(codes.FailedPrecondition,
			"backup %s is of a volume that another cluster has encrypted; store that cluster's master passphrase "+
				"as %s in the secret of the volume snapshot class for remote %s",
			in.LastBackup, class.SecretPassphrase, remote)
	}
	if err != nil {
		return rpcError(err, "cannot download backup %s from %s", in.LastBackup, remote)
	}
	return nil
}
