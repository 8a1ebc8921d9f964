package controller

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// ensureRemote creates the remote for the bucket or cluster of a volume snapshot class. For an existing
// bucket, it keeps the credentials and the protection in sync with the class.
func (s *Server) ensureRemote(ctx context.Context, c class.SnapshotClass, secrets map[string]string) error {
	name := c.Remote.RemoteName
	all, err := s.cfg.Client.Remotes.List(ctx)
	if err != nil {
		return rpcError(err, "cannot list the remotes")
	}
	if err := c.SetSecret(secrets); err != nil {
		return status.Errorf(codes.InvalidArgument, "volume snapshot class: %v", err)
	}
	if i := slices.IndexFunc(all.S3Remotes, func(r v1.S3Remote) bool {
		return strings.EqualFold(r.RemoteName, name)
	}); i >= 0 {
		return s.updateRemote(ctx, all.S3Remotes[i], c.Remote)
	}
	if slices.ContainsFunc(all.LinstorRemotes, func(r v1.LinstorRemote) bool {
		return strings.EqualFold(r.RemoteName, name)
	}) {
		return nil
	}
	switch {
	case c.Kind == handle.Linstor && c.Target.URL == "":
		return status.Errorf(codes.InvalidArgument,
			"volume snapshot class: remote %s does not exist yet; "+
				"specify its controller in snap.linstor.csi.linbit.com/linstor-target-url", name)
	case c.Kind == handle.Linstor:
		_, err = s.cfg.Client.Remotes.CreateLinstor(ctx, c.Target)
	case c.Remote.AccessKey == "" || c.Remote.SecretKey == "":
		return status.Errorf(codes.InvalidArgument,
			"volume snapshot class: remote %s does not exist yet, and there is no secret with the keys access-key "+
				"and secret-key to create it; add both keys to the secret, and specify it in "+
				"csi.storage.k8s.io/snapshotter-secret-name and -namespace", name)
	default:
		c.Remote.Managed = true
		_, err = s.cfg.Client.Remotes.CreateS3(ctx, c.Remote)
	}
	if err != nil {
		return inClassTerms(rpcError(err, "cannot create remote %s", name))
	}
	return nil
}

// inClassTerms replaces the API fields and command-line options in an error about a remote by the parameters of a
// volume snapshot class and the keys of its secret.
func inClassTerms(err error) error {
	terms := strings.NewReplacer(
		"with --ca-file (field 'ca_certificate')", "as ca.crt in the secret",
		"Pass a file to --ca-file", "Set ca.crt in the secret to a file",
		"Pass a file from 'remote generate-key' or 'openssl rand -hex 32' to --encryption-key-file",
		"Store the output of 'openssl rand -hex 32' as encryption-key in the secret",
		"enable path-style access", "set s3-use-path-style",
		"'access_key'", "'access-key'", "'secret_key'", "'secret-key'", "'encryption_key'", "'encryption-key'",
		"'endpoint'", "'s3-endpoint'", "'bucket'", "'s3-bucket'", "'region'", "'s3-signing-region'",
		"'prefix'", "'s3-prefix'", "'lock_days'", "'s3-lock-days'", "'ca_certificate'", "'ca.crt'")
	s := status.Convert(err)
	return status.Error(s.Code(), terms.Replace(s.Message()))
}

// updateRemote updates an existing remote from its class. It never changes the bucket, which holds the earlier
// backups.
func (s *Server) updateRemote(ctx context.Context, have, want v1.S3Remote) error {
	if err := checkSameLocation(have, want); err != nil {
		return err
	}
	// The credentials come first, because a change of the encryption keys lists the bucket.
	err := s.modifyRemote(ctx, have, "credentials", v1.S3Remote{
		AccessKey:     want.AccessKey,
		SecretKey:     want.SecretKey,
		CACertificate: want.CACertificate,
		UsePathStyle:  want.UsePathStyle,
	})
	if err != nil {
		return err
	}
	// The secret must suffice to restore all backups in a new cluster, so the remote gets no keys besides its keys.
	// The controller refuses to forget a key that a backup needs.
	if have.Managed && len(have.KeyIDs) > 0 && want.EncryptionKey == "" && want.AccessKey != "" {
		return status.Errorf(codes.InvalidArgument,
			"volume snapshot class: remote %s is encrypted, but the secret has no %s, so its backups could not be "+
				"restored after the loss of the cluster; add the key again, or choose another remote-name and "+
				"s3-prefix", have.RemoteName, class.SecretEncryptionKey)
	}
	change := v1.S3Remote{EncryptionKey: want.EncryptionKey, ForgetOldKeys: want.EncryptionKey != ""}
	change.LockDays, change.AllowUnencrypted = want.LockDays, want.AllowUnencrypted
	if have.Managed && have.AllowUnencrypted != nil && want.Bucket != "" {
		change.AllowUnencrypted = cmp.Or(want.AllowUnencrypted, new(false))
	}
	return s.modifyRemote(ctx, have, "encryption-key or lock", change)
}

// modifyRemote changes one part of a remote, unless the same change has been applied to the same state.
func (s *Server) modifyRemote(ctx context.Context, have v1.S3Remote, part string, change v1.S3Remote) error {
	if reflect.ValueOf(change).IsZero() {
		return nil
	}
	text, err := json.Marshal([]v1.S3Remote{have, change})
	if err != nil {
		return rpcError(err, "cannot compare the %s of remote %s", part, have.RemoteName)
	}
	key, sum := have.RemoteName+"/"+part, sha256.Sum256(text)
	if last, ok := s.credentialHashes.Load(key); ok && last == sum {
		return nil
	}
	if _, err := s.cfg.Client.Remotes.ModifyS3(ctx, have.RemoteName, change); err != nil {
		return inClassTerms(rpcError(err, "cannot update the %s of remote %s", part, have.RemoteName))
	}
	s.credentialHashes.Store(key, sum)
	return nil
}

// checkSameLocation rejects a class that describes a different bucket than the existing remote of the same
// name. Otherwise the remote would be given the keys of another bucket.
func checkSameLocation(have, want v1.S3Remote) error {
	// An administrator may have created the remote with a prefix that the class does not repeat.
	havePrefix, wantPrefix := *cmp.Or(have.Prefix, new("")), *cmp.Or(want.Prefix, new(""))
	describesBucket := want.Prefix != nil || (have.Managed && want.Bucket != "")
	if describesBucket && havePrefix != wantPrefix {
		return status.Errorf(codes.InvalidArgument,
			"volume snapshot class: parameter s3-prefix is %q, but remote %s has %q; "+
				"use that value, or choose another remote-name", wantPrefix, have.RemoteName, havePrefix)
	}
	for _, p := range []struct{ name, have, want string }{
		{"s3-endpoint", strings.TrimSuffix(have.Endpoint, "/"), strings.TrimSuffix(want.Endpoint, "/")},
		{"s3-bucket", have.Bucket, want.Bucket},
		{"s3-signing-region", have.Region, want.Region},
	} {
		if p.want != "" && p.want != p.have {
			return status.Errorf(codes.InvalidArgument,
				"volume snapshot class: parameter %s is %s, but remote %s has %s; "+
					"use that value, or choose another remote-name", p.name, p.want, have.RemoteName, p.have)
		}
	}
	return nil
}

// EnsureRemotes creates the remotes of all volume snapshot classes, so that a new cluster can find backups
// before it has taken a snapshot. A class that fails gets an event. It requires Config.Kube.
func (s *Server) EnsureRemotes(ctx context.Context) error {
	all, err := s.cfg.Kube.SnapshotClasses(ctx)
	for name, parameters := range all {
		if classErr := s.ensureClassRemote(ctx, parameters); classErr != nil {
			err = errors.Join(err, fmt.Errorf("volume snapshot class %s: %w", name, classErr),
				s.cfg.Kube.WarnOnSnapshotClass(ctx, name, "RemoteNotConfigured", status.Convert(classErr).Message()))
		}
	}
	return err
}

func (s *Server) ensureClassRemote(ctx context.Context, parameters map[string]string) error {
	c, err := class.ParseSnapshotClass(parameters)
	if err != nil || c.Kind == handle.InCluster {
		return err
	}
	secrets, err := s.cfg.Kube.SnapshotSecret(ctx, parameters)
	if err != nil {
		return err
	}
	return s.ensureRemote(ctx, c, secrets)
}

// classOfRemote returns a volume snapshot class that names a remote, and its secret. It prefers a class whose secret
// has a passphrase. The class is nil if there is none.
func (s *Server) classOfRemote(
	ctx context.Context, remote string,
) (found *class.SnapshotClass, secrets map[string]string, _ error) {
	if s.cfg.Kube == nil {
		return nil, nil, nil
	}
	all, err := s.cfg.Kube.SnapshotClasses(ctx)
	if err != nil {
		return nil, nil, rpcError(err, "cannot list the volume snapshot classes")
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		c, err := class.ParseSnapshotClass(all[name])
		if err != nil || !strings.EqualFold(c.Remote.RemoteName, remote) || secrets[class.SecretPassphrase] != "" {
			continue
		}
		if secrets, err = s.cfg.Kube.SnapshotSecret(ctx, all[name]); err != nil {
			return nil, nil, rpcError(err, "cannot get the secret of volume snapshot class %s", name)
		}
		found = &c
	}
	return found, secrets, nil
}

// recreateRemote creates a missing remote from its class. Without the remote, it is unknown whether a backup exists.
func (s *Server) recreateRemote(ctx context.Context, remote string) error {
	c, secrets, err := s.classOfRemote(ctx, remote)
	if err != nil {
		return err
	}
	if c == nil {
		return status.Errorf(codes.FailedPrecondition,
			"remote %s does not exist; create a volume snapshot class with this remote-name, or correct the "+
				"snapshotHandle of an import; to delete the snapshot but leave its backup in the bucket, set the "+
				"deletionPolicy of the VolumeSnapshotContent to Retain", remote)
	}
	return s.ensureRemote(ctx, *c, secrets)
}
