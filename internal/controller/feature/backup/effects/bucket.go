package effects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backupkey"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// bucket is an open S3 remote.
type bucket struct {
	shipping.Store
	remote *model.Remote
	keys   backupkey.Ring
}

func (s *Runner) openStore(w *model.World, name string) (b bucket, err error) {
	if b.remote, err = remote.Find(w, name, model.RemoteS3); err != nil {
		return b, err
	}
	settings, err := remote.S3Settings(w, b.remote)
	if err != nil {
		return b, err
	}
	if b.keys, err = remote.EncryptionKeys(w, b.remote); err != nil {
		return b, err
	}
	b.Store, err = s.cfg.OpenStore(settings)
	return b, err
}

// currentKeyID returns the Manifest.KeyID of new backups.
func (b bucket) currentKeyID() string {
	if len(b.remote.Recipients) == 0 {
		return ""
	}
	return b.remote.Recipients[0]
}

// discard deletes an object that belongs to no backup, if the remote permits that.
func (b bucket) discard(ctx context.Context, key string) error {
	if !b.remote.CanDelete() {
		return nil
	}
	err := quickRetry().Do(ctx, func() error { return shipping.DeleteSegments(ctx, b, key) })
	if errors.Is(err, shipping.ErrDenied) {
		return nil // 'backup list --others' shows it
	}
	return err
}

// storedManifest is the content of an object with the key of a manifest. If both fields are empty, the object is
// missing.
type storedManifest struct {
	*backupmanifest.Manifest
	// problem says why the manifest cannot be read, decrypted or trusted.
	problem string
	// needsKey is set if the problem is a missing key, and isUnfetched if it is an error of the bucket.
	needsKey, isUnfetched bool
}

func (b bucket) readManifest(ctx context.Context, key string, maxBytes int64) (storedManifest, error) {
	data, err := b.read(ctx, key, maxBytes)
	if errors.Is(err, shipping.ErrNotFound) {
		return storedManifest{}, nil
	}
	return b.decode(key, data), err
}

func (b bucket) read(ctx context.Context, key string, maxBytes int64) (data []byte, err error) {
	err = shipping.RequestRetry().Do(ctx, func() error {
		r, err := b.Open(ctx, key, 0)
		if err != nil {
			return err
		}
		defer r.Close()
		if data, err = io.ReadAll(io.LimitReader(r, maxBytes)); err != nil {
			return fmt.Errorf("cannot read object %s: %w", key, err)
		}
		return nil
	})
	return data, err
}

func (b bucket) decode(key string, data []byte) storedManifest {
	var keyID string
	var err error
	if backupkey.IsSealed(data) {
		if data, keyID, err = b.keys.Open(key, data); err != nil {
			return storedManifest{problem: err.Error(), needsKey: errors.Is(err, backupkey.ErrNoKey)}
		}
	} else if len(b.keys) > 0 {
		return storedManifest{problem: "it is not encrypted and may be forged; only a remote without a key reads it"}
	}
	m, err := backupmanifest.Parse(data)
	if err != nil {
		return storedManifest{problem: err.Error()}
	}
	m.KeyID = keyID
	return storedManifest{Manifest: &m}
}

// publish locks the objects that a backup needs, if the remote has a lock, and then writes its manifest.
func (s *Runner) publish(ctx context.Context, b bucket, key string, m backupmanifest.Manifest) error {
	if isEncrypted := len(m.Holdfast.DataKeys) > 0; isEncrypted != (len(b.keys) > 0) {
		return fmt.Errorf("the encryption of the data differs from that of the remote: %w", shipping.ErrPermanent)
	}
	put := b.Put
	if days := b.remote.Options.LockDays; days > 0 {
		locker, ok := b.Store.(shipping.VersionedStore)
		if !ok {
			return fmt.Errorf("the remote does not support locks: %w", shipping.ErrPermanent)
		}
		// Locks end at midnight, so that those of a chain are extended only once a day.
		until := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, int(days)+1)
		m.Holdfast.LockedUntil = until
		if err := s.lockChain(ctx, b, locker, key, m); err != nil {
			return err
		}
		put = func(ctx context.Context, key string, data []byte) error {
			return locker.PutLocked(ctx, key, data, until)
		}
	}
	data, err := json.Marshal(m)
	if err == nil {
		data, err = b.keys.Seal(key, data)
	}
	if err != nil {
		return err
	}
	err = shipping.RequestRetry().Do(ctx, func() error { return put(ctx, key, data) })
	if err != nil || !b.remote.Capabilities.WriteOnce {
		return err
	}
	return b.checkOriginal(ctx, key, m)
}

// checkOriginal fails if another client has written the first version of a manifest, which is the version that is read.
func (b bucket) checkOriginal(ctx context.Context, key string, m backupmanifest.Manifest) error {
	stored, err := b.readManifest(ctx, key, maxManifestBytes)
	if err == nil && (stored.Manifest == nil || stored.SnapshotUUID != m.SnapshotUUID) {
		return fmt.Errorf("another client has written object %s first: %w", key, shipping.ErrPermanent)
	}
	return err
}

// lockChain locks the data of a new backup, and extends the locks of its bases to the same time.
func (s *Runner) lockChain(
	ctx context.Context, b bucket, locker shipping.VersionedStore, key string, m backupmanifest.Manifest,
) error {
	keys, err := s.basesToLock(ctx, b, m)
	if err != nil {
		return err
	}
	name, _ := backupmanifest.ParseManifestKey(key)
	// The new data comes last, so that it can still be removed if a base cannot be locked.
	for _, keys := range [][]string{keys, (&backupmanifest.Backup{Name: name, Manifest: m}).OwnObjects()} {
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(maxParallelReads)
		for _, key := range keys {
			g.Go(func() error {
				return shipping.RequestRetry().Do(ctx, func() error {
					return locker.Lock(ctx, key, m.Holdfast.LockedUntil)
				})
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
	}
	return nil
}

func (s *Runner) basesToLock(ctx context.Context, b bucket, m backupmanifest.Manifest) (keys []string, err error) {
	if m.BasedOn == "" {
		return nil, nil
	}
	c, err := s.readCatalog(ctx, b.remote.Name, b, m.Resource+"_")
	if err != nil {
		return nil, err
	}
	base, exists := c.Find(m.BasedOn)
	if !exists || c.RestoreProblem(base) != "" {
		return nil, fmt.Errorf("its base %s is no longer complete: %w", m.BasedOn, shipping.ErrPermanent)
	}
	if !base.Manifest.Extended().LockedUntil.Before(m.Holdfast.LockedUntil) {
		return nil, nil
	}
	chain, _ := c.Chain(base)
	for _, member := range chain {
		keys = append(append(keys, member.ManifestKey()), member.OwnObjects()...)
	}
	return keys, nil
}
