// Package s3 is a ship.Store in a bucket of S3, or of any service that speaks its protocol.
//
// Invariant: no call waits for ever: a connection on which nothing moves is given up. Keys
// are in no error.
package s3

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

const (
	dialLimit = 10 * time.Second
	// silence is how long a connection may stand still, or an answer take to begin.
	silence = time.Minute
)

// Bucket is a bucket with what is needed to reach it.
type Bucket struct {
	core   *minio.Core
	bucket string
	remote link.Remote
}

var _ shipping.Store = (*Bucket)(nil)

// New makes a Bucket; nothing is asked of the service yet.
func New(r link.Remote) (*Bucket, error) {
	endpoint := r.Endpoint
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		return nil, badEndpoint(r.Endpoint)
	}
	lookup := minio.BucketLookupAuto
	if r.PathStyle {
		lookup = minio.BucketLookupPath
	}
	trust := &tls.Config{MinVersion: tls.VersionTLS12}
	if r.CA != "" {
		trust.RootCAs = x509.NewCertPool()
		if !trust.RootCAs.AppendCertsFromPEM([]byte(r.CA)) || strings.Contains(r.CA, "PRIVATE KEY") {
			return nil, badCA()
		}
	}
	core, err := minio.NewCore(u.Host, &minio.Options{Creds: credentials.NewStaticV4(r.AccessKey, r.SecretKey, ""), Secure: u.Scheme == "https",
		Region: r.Region, BucketLookup: lookup, Transport: transport(trust), MaxRetries: 1})
	if err != nil {
		return nil, badEndpoint(r.Endpoint)
	}
	return &Bucket{core: core, bucket: r.Bucket, remote: r}, nil
}

func transport(trust *tls.Config) http.RoundTripper {
	d := net.Dialer{Timeout: dialLimit, KeepAlive: 15 * time.Second}
	return &http.Transport{
		TLSClientConfig: trust,
		Proxy:           http.ProxyFromEnvironment,
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := d.DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return lively{c}, nil
		},
		MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second, TLSHandshakeTimeout: dialLimit, ResponseHeaderTimeout: silence,
		// What is stored is compressed already, and has to arrive as it is.
		DisableCompression: true,
	}
}

// lively is a connection that ends when nothing moves for too long.
type lively struct{ net.Conn }

func (c lively) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(silence)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func (c lively) Write(b []byte) (int, error) {
	// The wait for the answer has begun already, and must last as long as a part takes on a slow line.
	if err := c.SetDeadline(time.Now().Add(silence)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// List implements ship.Store.
func (b *Bucket) List(ctx context.Context, prefix string, yield func(shipping.Object) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for o := range b.core.ListObjectsIter(ctx, b.bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if o.Err != nil {
			return b.explain("list its objects", o.Err)
		}
		if !yield(shipping.Object{Key: o.Key, Bytes: o.Size, Changed: o.LastModified}) {
			return nil
		}
	}
	return nil
}

// Open implements ship.Store.
func (b *Bucket) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	var opts minio.GetObjectOptions
	if from > 0 {
		if err := opts.SetRange(from, 0); err != nil {
			return nil, fmt.Errorf("read object %s from byte %d: %w", key, from, err)
		}
	}
	r, _, _, err := b.core.GetObject(ctx, b.bucket, key, opts)
	if minio.ToErrorResponse(err).Code == "InvalidRange" {
		return io.NopCloser(bytes.NewReader(nil)), nil // right at its end
	}
	return r, b.explain("read object "+key, err)
}

// Put implements ship.Store.
func (b *Bucket) Put(ctx context.Context, key string, data []byte) error {
	_, err := b.core.PutObject(ctx, b.bucket, key, bytes.NewReader(data), int64(len(data)), "", "", minio.PutObjectOptions{DisableMultipart: true})
	return b.explain("write object "+key, err)
}

// Delete implements ship.Store.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	err := b.core.RemoveObject(ctx, b.bucket, key, minio.RemoveObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return b.explain("delete object "+key, err)
}

// Begin implements ship.Store.
func (b *Bucket) Begin(ctx context.Context, key string) (string, error) {
	id, err := b.core.NewMultipartUpload(ctx, b.bucket, key, minio.PutObjectOptions{})
	return id, b.explain("begin object "+key, err)
}

// PutPart implements ship.Store.
func (b *Bucket) PutPart(ctx context.Context, key, id string, number int, data []byte, sum [32]byte) (string, error) {
	content := newBody(data)
	defer content.detach()
	// The sum is signed as it is; the library would hash the part a second time, chunk by chunk.
	p, err := b.core.PutObjectPart(ctx, b.bucket, key, id, number, content, int64(len(data)), minio.PutObjectPartOptions{Sha256Hex: hex.EncodeToString(sum[:]), DisableContentSha256: true})
	if slices.Contains([]string{"SignatureDoesNotMatch", "XAmzContentSHA256Mismatch", "BadDigest", "InvalidDigest"}, minio.ToErrorResponse(err).Code) {
		// The keys were right when the object was begun: the data has changed on its way.
		return "", fmt.Errorf("part %d of object %s has not arrived as it was sent: %w", number, key, err)
	}
	return p.ETag, b.explain("write a part of object "+key, err)
}

// Finish implements ship.Store.
func (b *Bucket) Finish(ctx context.Context, key, id string, tags []string) error {
	var parts []minio.CompletePart
	for i, tag := range tags {
		parts = append(parts, minio.CompletePart{PartNumber: i + 1, ETag: tag})
	}
	_, err := b.core.CompleteMultipartUpload(ctx, b.bucket, key, id, parts, minio.PutObjectOptions{})
	return b.explain("complete object "+key, err)
}

// Abandon implements ship.Store.
func (b *Bucket) Abandon(ctx context.Context, key, id string) error {
	err := b.core.AbortMultipartUpload(ctx, b.bucket, key, id)
	if minio.ToErrorResponse(err).Code == minio.NoSuchUpload {
		return nil
	}
	return b.explain("give up the upload of object "+key, err)
}

// Unfinished implements ship.Store.
func (b *Bucket) Unfinished(ctx context.Context, prefix string) ([]shipping.Upload, error) {
	var out []shipping.Upload
	key, id := "", ""
	for {
		got, err := b.core.ListMultipartUploads(ctx, b.bucket, prefix, key, id, "", 1000)
		if err != nil {
			return nil, b.explain("list unfinished uploads", err)
		}
		for _, u := range got.Uploads {
			out = append(out, shipping.Upload{Key: u.Key, ID: u.UploadID, Begun: u.Initiated})
		}
		if !got.IsTruncated || got.NextKeyMarker == key && got.NextUploadIDMarker == id {
			return out, nil
		}
		key, id = got.NextKeyMarker, got.NextUploadIDMarker
	}
}
