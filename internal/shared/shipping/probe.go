package shipping

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// ProbePrefix starts the keys of the test objects, which remain in a bucket that does not permit deletions.
const ProbePrefix = "holdfast-check-"

const probeText = "This object only tests that backups can be written here.\n"

// Probe finds out what a remote permits by using it like a backup, with a small object. It fails if the bucket
// cannot be read, or does not support the remote's options.
func Probe(ctx context.Context, open func(link.Remote) (Store, error), r link.Remote) (v1.S3Capabilities, error) {
	p := prober{open: open, remote: r, key: ProbePrefix + rand.Text()}
	p.remote.Capabilities = v1.S3Capabilities{}
	p.found = &p.remote.Capabilities
	if r.Access == v1.AccessWriteOnly {
		p.remote.Access = "" // to find out whether the keys themselves prevent deletions
	}
	err := p.connect(ctx)
	if err == nil {
		err = p.detectVersions(ctx, r.Access == v1.AccessWriteOnly)
	}
	if err == nil && !r.IsReadOnly() {
		err = p.write(ctx)
	}
	return *p.found, err
}

type prober struct {
	open   func(link.Remote) (Store, error)
	remote link.Remote
	store  Store
	key    string
	found  *v1.S3Capabilities
}

// RequestRetry is the retry policy for a request that a user is waiting for.
func RequestRetry() RetryPolicy {
	return RetryPolicy{MaxAttempts: 5, InitialDelay: 100 * time.Millisecond, MaxDelay: time.Second}
}

// isDenied runs a request, and reports a missing permission separately from other errors.
func isDenied(ctx context.Context, request func() error) (bool, error) {
	err := RequestRetry().Do(ctx, request)
	if errors.Is(err, ErrDenied) {
		return true, nil
	}
	return false, err
}

func (p *prober) connect(ctx context.Context) (err error) {
	if p.store, err = p.open(p.remote); err != nil {
		return err
	}
	return RequestRetry().Do(ctx, func() error { return p.store.List(ctx, "", func(Object) bool { return false }) })
}

func (p *prober) detectVersions(ctx context.Context, isWriteOnly bool) error {
	var isVersioned, hasLock bool
	if store, ok := p.store.(VersionedStore); ok {
		err := RequestRetry().Do(ctx, func() (err error) {
			isVersioned, hasLock, err = store.Protection(ctx)
			return err
		})
		if err != nil {
			return err
		}
	}
	refusal := apierror.New(v1.FailInvalidBackupConfig, "Bucket '%s' does not support the settings.", p.remote.Bucket)
	isHistoric := !p.remote.AsOf.IsZero()
	switch {
	case p.remote.LockDays > 0 && !hasLock:
		return refusal.Because("field 'lock_days': object lock is not enabled, or the keys may not read that setting").
			Fix("Use a bucket with object lock, and allow s3:GetBucketObjectLockConfiguration.")
	case isHistoric && !isVersioned:
		return refusal.Because("field 'as_of': versioning is not enabled, or the keys may not read that setting").
			Fix("Allow s3:GetBucketVersioning, or use 'backup restore --all --before' instead.")
	}
	needsOriginals := hasLock || isHistoric || isWriteOnly
	p.found.WriteOnce = isVersioned && needsOriginals
	if !p.found.WriteOnce {
		return nil
	}
	return p.connect(ctx)
}

func (p *prober) write(ctx context.Context) error {
	err := p.upload(ctx, 1, func(id, tag string) error { return p.store.CompleteUpload(ctx, p.key, id, []string{tag}) })
	// An option for uploads may be the cause of the denial, and shows that the user wants to write.
	hasOptions := p.remote.LockDays > 0 || p.remote.StorageClass != "" || p.remote.ServerSideEncryption != ""
	if errors.Is(err, ErrDenied) && !hasOptions {
		p.found.CannotWrite = true
		return nil
	}
	if err != nil {
		return err
	}
	err = RequestRetry().Do(ctx, func() error { return p.readBack(ctx) })
	var deleteErr error
	p.found.CannotDelete, deleteErr = isDenied(ctx, func() error { return p.store.Delete(ctx, p.key) })
	if err := cmp.Or(err, deleteErr); err != nil {
		return err
	}
	return p.detectLimits(ctx)
}

// upload uploads the test data as the part with the given number. It aborts the upload unless complete succeeds.
func (p *prober) upload(ctx context.Context, number int, complete func(id, tag string) error) error {
	var id, tag string
	err := RequestRetry().Do(ctx, func() (err error) { id, err = p.store.CreateUpload(ctx, p.key); return err })
	if err != nil {
		return err
	}
	err = RequestRetry().Do(ctx, func() (err error) {
		tag, err = p.store.PutPart(ctx, p.key, id, number, []byte(probeText), sha256.Sum256([]byte(probeText)))
		return err
	})
	if err == nil && complete != nil {
		if err = RequestRetry().Do(ctx, func() error { return complete(id, tag) }); err == nil {
			return nil
		}
	}
	var abortErr error
	p.found.CannotAbortUploads, abortErr = isDenied(ctx, func() error { return p.store.AbortUpload(ctx, p.key, id) })
	return cmp.Or(err, abortErr)
}

func (p *prober) readBack(ctx context.Context) error {
	r, err := p.store.Open(ctx, p.key, 0)
	if err != nil {
		return err
	}
	defer r.Close()
	got, err := io.ReadAll(io.LimitReader(r, 1<<10))
	if err != nil {
		return fmt.Errorf("cannot read object %s: %w", p.key, err)
	}
	if string(got) != probeText {
		return apierror.New(v1.FailInvalidBackupConfig, "The remote returned different data than was written.").
			Because("%d bytes were written, and %d different bytes were read", len(probeText), len(got)).
			Fix("Check that field 'endpoint' is the address of an S3 service, not of its web console, " +
				"and that no proxy modifies the data.")
	}
	return nil
}

// detectLimits tries the limits of Amazon S3 and of Scaleway for the number of parts, and then lower limits.
func (p *prober) detectLimits(ctx context.Context) error {
	for limit := defaultMaxParts; limit > 1; limit /= 10 {
		err := p.upload(ctx, limit, nil)
		if err == nil {
			break
		}
		if !errors.Is(err, ErrPermanent) {
			return err
		}
		p.found.MaxParts = limit / 10
	}
	cannotList, err := isDenied(ctx, func() error { _, err := p.store.ListUploads(ctx, p.key); return err })
	p.found.CannotAbortUploads = p.found.CannotAbortUploads || cannotList
	return err
}
