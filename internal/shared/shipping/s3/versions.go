package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// Any writer of a versioned bucket can hide a locked object behind a newer version or a delete marker. Holdfast
// writes each key only once, so in a write-once bucket it uses the oldest version, the original.

// listVersions yields the versions of each key, newest first. Unless the bucket is write-once, that is only the
// current version.
func (b *Bucket) listVersions(ctx context.Context, prefix string, yield func(string, []minio.ObjectInfo) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	opts := minio.ListObjectsOptions{Prefix: b.path(prefix), Recursive: true}
	operation := "list its objects"
	opts.WithVersions = b.remote.Capabilities.WriteOnce
	if opts.WithVersions {
		operation = "list the versions of its objects"
	}
	var versions []minio.ObjectInfo
	for o := range b.core.ListObjectsIter(ctx, b.bucket, opts) {
		if o.Err != nil {
			return b.explain(operation, o.Err)
		}
		// Amazon S3 dates a multipart object by the start of its upload, so it can be backdated. No manifest is one.
		isForged := opts.WithVersions && strings.HasSuffix(o.Key, ".meta") && strings.Contains(o.ETag, "-")
		if o.IsDeleteMarker || isForged {
			continue
		}
		if len(versions) > 0 && versions[0].Key != o.Key {
			if !yield(b.keyOf(versions[0].Key), versions) {
				return nil
			}
			versions = nil
		}
		versions = append(versions, o)
	}
	if len(versions) > 0 && ctx.Err() == nil {
		yield(b.keyOf(versions[0].Key), versions)
	}
	return ctx.Err() // the library ends a canceled listing without an error
}

func (b *Bucket) versionsOf(ctx context.Context, key string) (found []minio.ObjectInfo, err error) {
	err = b.listVersions(ctx, key, func(listed string, versions []minio.ObjectInfo) bool {
		if listed == key {
			found = versions
		}
		return found == nil
	})
	return found, err
}

func (b *Bucket) original(versions []minio.ObjectInfo) (o minio.ObjectInfo, exists bool) {
	if len(versions) == 0 {
		return o, false
	}
	o = versions[len(versions)-1]
	return o, b.remote.AsOf.IsZero() || !o.LastModified.After(b.remote.AsOf)
}

// originalVersion returns the ID of the version to use, which is empty unless the bucket is write-once.
func (b *Bucket) originalVersion(ctx context.Context, key string) (string, error) {
	if !b.remote.Capabilities.WriteOnce {
		return "", nil
	}
	versions, err := b.versionsOf(ctx, key)
	o, exists := b.original(versions)
	if err == nil && !exists {
		err = b.explain("find object "+key, minio.ErrorResponse{Code: minio.NoSuchKey})
	}
	return o.VersionID, err
}

// checkUnused fails if a new version of an object would never be read.
func (b *Bucket) checkUnused(ctx context.Context, key string) error {
	if !b.remote.Capabilities.WriteOnce {
		return nil
	}
	versions, err := b.versionsOf(ctx, key)
	if err != nil || len(versions) == 0 {
		return err
	}
	return markPermanent(b.errorFor("write object " + key).
		Because("it already exists, and only its first version is trusted").Fix("Create a new backup."))
}

// Protection implements shipping.VersionedStore. A setting that may not be read counts as disabled.
func (b *Bucket) Protection(ctx context.Context) (isVersioned, hasObjectLock bool, err error) {
	lock, _, _, _, lockErr := b.core.GetObjectLockConfig(ctx, b.bucket)
	if lock == "Enabled" {
		return true, true, nil
	}
	versioning, err := b.core.GetBucketVersioning(ctx, b.bucket)
	for _, err := range []error{lockErr, err} {
		_, isOtherDocument := errors.AsType[xml.UnmarshalError](err)
		err = b.explain("read its configuration", err)
		if isUnknown := isOtherDocument || errors.Is(err, shipping.ErrPermanent); err != nil && !isUnknown {
			return false, false, err
		}
	}
	return versioning.Enabled(), false, nil
}

// Lock implements shipping.VersionedStore. It uses compliance mode, which no permission can bypass.
func (b *Bucket) Lock(ctx context.Context, key string, until time.Time) error {
	version, err := b.originalVersion(ctx, key)
	if err != nil {
		return err
	}
	// Services disagree about the response of GetObjectRetention, but not about these headers.
	o, err := b.core.StatObject(ctx, b.bucket, b.path(key), minio.StatObjectOptions{VersionID: version})
	if err != nil {
		return b.explain("read the lock of object "+key, err)
	}
	current, err := time.Parse(time.RFC3339, o.Metadata.Get("X-Amz-Object-Lock-Retain-Until-Date"))
	if err == nil && !current.Before(until) {
		if o.Metadata.Get("X-Amz-Object-Lock-Mode") == string(minio.Compliance) {
			return nil
		}
		until = current
	}
	err = b.core.PutObjectRetention(ctx, b.bucket, b.path(key),
		minio.PutObjectRetentionOptions{Mode: new(minio.Compliance), RetainUntilDate: &until, VersionID: version})
	return b.explain("lock object "+key+" until "+until.Format(time.DateOnly), err)
}

// PutLocked implements shipping.VersionedStore.
func (b *Bucket) PutLocked(ctx context.Context, key string, data []byte, until time.Time) error {
	return b.put(ctx, key, data, minio.PutObjectOptions{Mode: minio.Compliance, RetainUntilDate: until})
}
