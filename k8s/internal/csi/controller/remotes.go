package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// remote makes the bucket or cluster of a volume snapshot class known to the storage cluster. An
// existing remote is left as it is.
func (s *Server) remote(ctx context.Context, c class.Snapshots, secrets map[string]string) error {
	name := c.Remote.RemoteName
	known, err := s.hasRemote(ctx, name)
	if known || err != nil {
		return err
	}
	c.Remote.AccessKey, c.Remote.SecretKey = secrets["access-key"], secrets["secret-key"]
	c.Target.Token, c.Target.Fingerprint, c.Target.Passphrase = secrets["token"], secrets["fingerprint"], secrets["passphrase"]
	switch {
	case c.Kind == handle.Linstor && c.Target.URL == "":
		return status.Errorf(codes.InvalidArgument, "volume snapshot class: there is no remote %s yet; give its controller in snap.linstor.csi.linbit.com/linstor-target-url", name)
	case c.Kind == handle.Linstor:
		_, err = s.cfg.Client.Remotes.CreateLinstor(ctx, c.Target)
	case c.Remote.AccessKey == "" || c.Remote.SecretKey == "":
		return status.Errorf(codes.InvalidArgument, "volume snapshot class: there is no remote %s yet, and no secret with the keys access-key and secret-key to make it; name the secret by csi.storage.k8s.io/snapshotter-secret-name and -namespace", name)
	default:
		_, err = s.cfg.Client.Remotes.CreateS3(ctx, c.Remote)
	}
	if err != nil {
		return failed(err, "make the remote %s", name)
	}
	return nil
}

func (s *Server) hasRemote(ctx context.Context, name string) (bool, error) {
	all, err := s.cfg.Client.Remotes.List(ctx)
	if err != nil {
		return false, failed(err, "list the remotes")
	}
	return slices.ContainsFunc(all.S3Remotes, func(r v1.S3Remote) bool { return strings.EqualFold(r.RemoteName, name) }) ||
		slices.ContainsFunc(all.LinstorRemotes, func(r v1.LinstorRemote) bool { return strings.EqualFold(r.RemoteName, name) }), nil
}

// MakeRemotes makes the remotes of all volume snapshot classes, so that a new cluster finds backups
// before it has taken a snapshot. It needs Config.Kube.
func (s *Server) MakeRemotes(ctx context.Context) error {
	all, err := s.cfg.Kube.SnapshotClasses(ctx)
	for name, parameters := range all {
		if failure := s.remoteOf(ctx, parameters); failure != nil {
			err = errors.Join(err, fmt.Errorf("volume snapshot class %s: %w", name, failure))
		}
	}
	return err
}

func (s *Server) remoteOf(ctx context.Context, parameters map[string]string) error {
	c, err := class.ParseSnapshots(parameters)
	if err != nil || c.Kind == handle.InCluster {
		return err
	}
	if known, err := s.hasRemote(ctx, c.Remote.RemoteName); known || err != nil {
		return err
	}
	secrets, err := s.cfg.Kube.SnapshotSecret(ctx, parameters)
	if err != nil {
		return err
	}
	return s.remote(ctx, c, secrets)
}
