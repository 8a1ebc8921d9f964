package effects

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// This file stores automatic database backups in a bucket, and reads them from there.
//
// An object consists of one line with the wrapped master key, followed by the compressed export, which is encrypted
// and authenticated with the master key. The master passphrase is therefore sufficient to restore it. The line and the
// object's key are authenticated too, so an old backup cannot be passed off as a newer backup.

const (
	// directory contains one directory for each cluster, so that a new cluster never deletes the backups of the
	// cluster that it replaces.
	directory = "holdfast-database/"
	// nameLayout is the name of an object as a time layout.
	nameLayout = "automatic-20060102T150405Z.enc"
	// maxObjectBytes limits the memory that a forged object can cost.
	maxObjectBytes = 512 << 20
)

// Bucket is a pitr.Archive for the backups of one cluster.
type Bucket struct {
	Store   shipping.Store
	Cluster string
	// Key is the master key, and Wrapped is its stored form.
	Key     masterkey.Key
	Wrapped masterkey.Record
	// KeepsAll leaves the removal of old backups to the lifecycle rules of the bucket.
	KeepsAll bool
}

func (b Bucket) objectKey(at time.Time) string {
	return directory + b.Cluster + "/" + at.UTC().Format(nameLayout)
}

// List implements pitr.Archive.
func (b Bucket) List(ctx context.Context) (out []time.Time, err error) {
	keys, err := list(ctx, b.Store, directory+b.Cluster+"/")
	for _, key := range keys {
		at, _ := time.Parse(nameLayout, path.Base(key)) // list has checked the name
		out = append(out, at)
	}
	return out, err
}

// list returns the keys of the backups with a prefix. The backups of a cluster are in ascending order of time.
func list(ctx context.Context, store shipping.Store, prefix string) (keys []string, err error) {
	err = store.List(ctx, prefix, func(o shipping.Object) bool {
		if _, err := time.Parse(nameLayout, path.Base(o.Key)); err == nil {
			keys = append(keys, o.Key)
		}
		return true
	})
	return keys, err
}

// Write implements pitr.Archive. It returns the object's key.
func (b Bucket) Write(ctx context.Context, at time.Time, content func(io.Writer) error) (string, error) {
	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	if err := errors.Join(content(z), z.Close()); err != nil {
		return "", err
	}
	key := b.objectKey(at)
	header, _ := json.Marshal(b.Wrapped) // marshaling plain data cannot fail
	sealed, err := b.Key.Seal(compressed.Bytes(), key+string(header), entropy.Bytes)
	if err != nil {
		return "", err
	}
	object := slices.Concat(header, []byte("\n"), sealed)
	if len(object) > maxObjectBytes {
		return "", fmt.Errorf("the backup has %d bytes, but at most %d can be restored", len(object), maxObjectBytes)
	}
	return key, b.Store.Put(ctx, key, object)
}

// Remove implements pitr.Archive.
func (b Bucket) Remove(ctx context.Context, at time.Time) error {
	if b.KeepsAll {
		return nil
	}
	return b.Store.Delete(ctx, b.objectKey(at))
}

// SplitPath splits a path within a bucket into the prefix of the remote, and the argument for Read.
func SplitPath(full string) (remotePrefix, keyPrefix string) {
	i := strings.Index(full+"/", directory)
	if i < 0 {
		return full, ""
	}
	return strings.TrimSuffix(full[:i], "/"), full[i:]
}

// Read returns the key and the export of the newest backup whose key starts with prefix. It never falls back to an
// older backup, because that is the user's decision.
func Read(ctx context.Context, store shipping.Store, prefix, passphrase string) (string, io.Reader, error) {
	refusal := apierror.New(v1.FailInvalidDbExportFile, "The database cannot be restored; nothing was changed.")
	if prefix == "" {
		prefix = directory
	}
	keys, err := list(ctx, store, prefix)
	if err != nil {
		return "", nil, err
	}
	if len(keys) == 0 {
		return "", nil, refusal.Because("the bucket has no database backup whose key starts with %q", prefix).
			Fix("Check the URL.")
	}
	if newest := newestOfEachCluster(keys); len(newest) > 1 {
		return "", nil, refusal.Because("the bucket has backups of several clusters: %q", newest).
			Fix("Append the key of one of them to the URL.")
	}
	key := keys[len(keys)-1]
	export, err := readObject(ctx, store, key, passphrase)
	switch {
	case errors.Is(err, masterkey.ErrWrongPassphrase):
		return "", nil, refusal.Because("the passphrase does not unlock %s", key).Wrap(err).
			Fix("Set MASTER_PASSPHRASE to the master passphrase that the cluster had at the time of the backup.")
	case errors.Is(err, masterkey.ErrCorrupt):
		older, _ := list(ctx, store, path.Dir(key)+"/")
		return "", nil, refusal.Because("%s is truncated or has been modified", key).Wrap(err).
			Fix("Append the key of another backup to the URL. The bucket has: %s.", strings.Join(older, ", "))
	}
	return key, export, err
}

func newestOfEachCluster(keys []string) (out []string) {
	for i, key := range keys {
		if i == len(keys)-1 || path.Dir(keys[i+1]) != path.Dir(key) {
			out = append(out, key)
		}
	}
	return out
}

func readObject(ctx context.Context, store shipping.Store, key, passphrase string) (io.Reader, error) {
	body, err := store.Open(ctx, key, 0)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	object, err := io.ReadAll(io.LimitReader(body, maxObjectBytes))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", key, err)
	}
	header, sealed, _ := bytes.Cut(object, []byte("\n"))
	var wrapped masterkey.Record
	if json.Unmarshal(header, &wrapped) != nil {
		return nil, masterkey.ErrCorrupt
	}
	master, err := masterkey.Unlock(wrapped, passphrase)
	if err != nil {
		return nil, err
	}
	compressed, err := master.Open(sealed, key+string(header))
	if err != nil {
		return nil, err
	}
	return gzip.NewReader(bytes.NewReader(compressed))
}
