// Package s3 implements shipping.Store for Amazon S3 and compatible services.
//
// No request blocks forever: a connection that makes no progress is closed. Errors never contain credentials.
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
	dialTimeout = 10 * time.Second
	// idleTimeout is how long a connection may make no progress, and how long a response may take to start.
	idleTimeout = time.Minute
)

// Bucket is a client for one S3 bucket.
type Bucket struct {
	core   *minio.Core
	bucket string
	remote link.Remote
}

var _ shipping.Store = (*Bucket)(nil)

// New returns a client for the remote's bucket. It does not contact the service.
func New(r link.Remote) (*Bucket, error) {
	endpoint := r.Endpoint
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil || !isEndpointURL(u) {
		return nil, invalidEndpointError(r.Endpoint)
	}
	lookup := minio.BucketLookupAuto
	if r.PathStyle {
		lookup = minio.BucketLookupPath
	}
	tlsConfig := &tls.Config{MinVersion: tls.VersionTLS12}
	if r.CA != "" {
		tlsConfig.RootCAs = x509.NewCertPool()
		if !tlsConfig.RootCAs.AppendCertsFromPEM([]byte(r.CA)) || strings.Contains(r.CA, "PRIVATE KEY") {
			return nil, invalidCAError()
		}
	}
	core, err := minio.NewCore(u.Host, &minio.Options{
		Creds:        credentials.NewStaticV4(r.AccessKey, r.SecretKey, ""),
		Secure:       u.Scheme == "https",
		Region:       r.Region,
		BucketLookup: lookup,
		Transport:    transport(tlsConfig),
		MaxRetries:   1,
	})
	if err != nil {
		return nil, invalidEndpointError(r.Endpoint)
	}
	return &Bucket{core: core, bucket: r.Bucket, remote: r}, nil
}

// isEndpointURL reports whether u is an HTTP or HTTPS URL with a host and without a path, query or user.
func isEndpointURL(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasExtras := strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil
	return u.Host != "" && isHTTP && !hasExtras
}

func transport(tlsConfig *tls.Config) http.RoundTripper {
	d := net.Dialer{Timeout: dialTimeout, KeepAlive: 15 * time.Second}
	return &http.Transport{
		TLSClientConfig: tlsConfig,
		Proxy:           http.ProxyFromEnvironment,
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := d.DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return idleTimeoutConn{c}, nil
		},
		MaxIdleConnsPerHost:   8,
		IdleConnTimeout:       30 * time.Second,
		TLSHandshakeTimeout:   dialTimeout,
		ResponseHeaderTimeout: idleTimeout,
		// Objects are already compressed and must be transferred unchanged.
		DisableCompression: true,
	}
}

// idleTimeoutConn is a connection that fails if it makes no progress for idleTimeout.
type idleTimeoutConn struct{ net.Conn }

func (c idleTimeoutConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(idleTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func (c idleTimeoutConn) Write(b []byte) (int, error) {
	// Extend the read deadline too: the read of the response is already pending and must last as long as the
	// upload of a part takes on a slow link.
	if err := c.SetDeadline(time.Now().Add(idleTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// List implements shipping.Store.
func (b *Bucket) List(ctx context.Context, prefix string, yield func(shipping.Object) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for o := range b.core.ListObjectsIter(ctx, b.bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if o.Err != nil {
			return b.explain("list its objects", o.Err)
		}
		if !yield(shipping.Object{Key: o.Key, Bytes: o.Size, Modified: o.LastModified}) {
			return nil
		}
	}
	return nil
}

// Open implements shipping.Store.
func (b *Bucket) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	var opts minio.GetObjectOptions
	if from > 0 {
		if err := opts.SetRange(from, 0); err != nil {
			return nil, fmt.Errorf("cannot read object %s from byte %d: %w", key, from, err)
		}
	}
	r, _, _, err := b.core.GetObject(ctx, b.bucket, key, opts)
	if minio.ToErrorResponse(err).Code == "InvalidRange" {
		return io.NopCloser(bytes.NewReader(nil)), nil // from is exactly the end of the object
	}
	return r, b.explain("read object "+key, err)
}

// Put implements shipping.Store.
func (b *Bucket) Put(ctx context.Context, key string, data []byte) error {
	_, err := b.core.PutObject(ctx, b.bucket, key, bytes.NewReader(data), int64(len(data)), "", "",
		minio.PutObjectOptions{DisableMultipart: true})
	return b.explain("write object "+key, err)
}

// Delete implements shipping.Store.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	err := b.core.RemoveObject(ctx, b.bucket, key, minio.RemoveObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return b.explain("delete object "+key, err)
}

// CreateUpload implements shipping.Store.
func (b *Bucket) CreateUpload(ctx context.Context, key string) (string, error) {
	id, err := b.core.NewMultipartUpload(ctx, b.bucket, key, minio.PutObjectOptions{})
	return id, b.explain("start the upload of object "+key, err)
}

// PutPart implements shipping.Store.
func (b *Bucket) PutPart(ctx context.Context, key, id string, number int, data []byte, sum [32]byte) (string, error) {
	content := newBody(data)
	defer content.detach()
	// Sign the existing checksum. Otherwise the library would hash the part a second time, chunk by chunk.
	p, err := b.core.PutObjectPart(ctx, b.bucket, key, id, number, content, int64(len(data)),
		minio.PutObjectPartOptions{Sha256Hex: hex.EncodeToString(sum[:]), DisableContentSha256: true})
	if slices.Contains([]string{"SignatureDoesNotMatch", "XAmzContentSHA256Mismatch", "BadDigest", "InvalidDigest"},
		minio.ToErrorResponse(err).Code) {
		// The credentials were valid when the upload started, so the data was corrupted in transit.
		return "", fmt.Errorf("part %d of object %s was corrupted in transit: %w", number, key, err)
	}
	return p.ETag, b.explain("write a part of object "+key, err)
}

// CompleteUpload implements shipping.Store.
func (b *Bucket) CompleteUpload(ctx context.Context, key, id string, tags []string) error {
	var parts []minio.CompletePart
	for i, tag := range tags {
		parts = append(parts, minio.CompletePart{PartNumber: i + 1, ETag: tag})
	}
	_, err := b.core.CompleteMultipartUpload(ctx, b.bucket, key, id, parts, minio.PutObjectOptions{})
	return b.explain("complete object "+key, err)
}

// AbortUpload implements shipping.Store.
func (b *Bucket) AbortUpload(ctx context.Context, key, id string) error {
	err := b.core.AbortMultipartUpload(ctx, b.bucket, key, id)
	if minio.ToErrorResponse(err).Code == minio.NoSuchUpload {
		return nil
	}
	return b.explain("abort the upload of object "+key, err)
}

// ListUploads implements shipping.Store.
func (b *Bucket) ListUploads(ctx context.Context, prefix string) ([]shipping.Upload, error) {
	var out []shipping.Upload
	key, id := "", ""
	for {
		got, err := b.core.ListMultipartUploads(ctx, b.bucket, prefix, key, id, "", 1000)
		if err != nil {
			return nil, b.explain("list unfinished uploads", err)
		}
		for _, u := range got.Uploads {
			out = append(out, shipping.Upload{Key: u.Key, ID: u.UploadID, Started: u.Initiated})
		}
		if !got.IsTruncated || (got.NextKeyMarker == key && got.NextUploadIDMarker == id) {
			return out, nil
		}
		key, id = got.NextKeyMarker, got.NextUploadIDMarker
	}
}
