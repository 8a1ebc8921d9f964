package main

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
)

const bucketName = "backups"

// objectServer serves one in-memory bucket with the part of the S3 protocol that backups use. It does not check
// credentials.
type objectServer struct{ bucket *shippingtest.Bucket }

// s3Document is the union of the XML documents of the supported requests and responses.
type s3Document struct {
	XMLName  xml.Name
	Code     string    `xml:",omitempty"`
	Message  string    `xml:",omitempty"`
	Bucket   string    `xml:",omitempty"`
	UploadID string    `xml:"UploadId,omitempty"`
	Contents []s3Entry `xml:"Contents"`
	Uploads  []s3Entry `xml:"Upload"`
	Parts    []s3Entry `xml:"Part"`
}

type s3Entry struct {
	Key, ETag               string
	UploadID                string `xml:"UploadId"`
	Size                    int64
	LastModified, Initiated time.Time
}

func writeXML(w http.ResponseWriter, status int, name string, doc s3Document) {
	doc.XMLName.Local = name
	w.WriteHeader(status)
	_ = xml.NewEncoder(w).Encode(doc) // an error means that the client has disconnected
}

// ServeHTTP serves a path-style request.
func (s objectServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	var err error
	switch {
	case bucket != bucketName:
		writeXML(w, http.StatusNotFound, "Error", s3Document{Code: "NoSuchBucket"})
	case key == "":
		err = s.list(w, r)
	case r.Method == http.MethodPut:
		err = s.put(w, r, key)
	case r.Method == http.MethodPost:
		err = s.startOrCompleteUpload(w, r, key)
	case r.Method == http.MethodDelete:
		err = s.remove(w, r, key)
	case !slices.Contains(s.bucket.Keys(), key):
		writeXML(w, http.StatusNotFound, "Error", s3Document{Code: "NoSuchKey"})
	default:
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(s.bucket.Object(key)))
	}
	if err != nil {
		writeXML(w, http.StatusBadRequest, "Error", s3Document{Code: "InvalidRequest", Message: err.Error()})
	}
}

func (s objectServer) list(w http.ResponseWriter, r *http.Request) error {
	var doc s3Document
	prefix := r.URL.Query().Get("prefix")
	uploads, err := s.bucket.ListUploads(r.Context(), prefix)
	for _, u := range uploads {
		doc.Uploads = append(doc.Uploads, s3Entry{Key: u.Key, UploadID: u.ID, Initiated: u.Started})
	}
	err = errors.Join(err, s.bucket.List(r.Context(), prefix, func(o shipping.Object) bool {
		doc.Contents = append(doc.Contents, s3Entry{Key: o.Key, Size: o.Bytes, LastModified: o.Modified})
		return true
	}))
	if err == nil {
		writeXML(w, http.StatusOK, "ListBucketResult", doc)
	}
	return err
}

func (s objectServer) put(w http.ResponseWriter, r *http.Request, key string) error {
	var body io.Reader = r.Body
	if strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		// Signed chunks have the format of HTTP chunks, with the signature as an extension.
		body = httputil.NewChunkedReader(bufio.NewReader(body))
	}
	data, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	query := r.URL.Query()
	if !query.Has("uploadId") {
		return s.bucket.Put(r.Context(), key, data)
	}
	number, err := strconv.Atoi(query.Get("partNumber"))
	if err != nil {
		return err
	}
	tag, err := s.bucket.PutPart(r.Context(), key, query.Get("uploadId"), number, data, sha256.Sum256(data))
	w.Header().Set("ETag", tag)
	return err
}

func (s objectServer) startOrCompleteUpload(w http.ResponseWriter, r *http.Request, key string) error {
	id := r.URL.Query().Get("uploadId")
	if id == "" {
		id, err := s.bucket.CreateUpload(r.Context(), key)
		if err == nil {
			writeXML(w, http.StatusOK, "InitiateMultipartUploadResult", s3Document{UploadID: id})
		}
		return err
	}
	var doc s3Document
	if err := xml.NewDecoder(r.Body).Decode(&doc); err != nil {
		return err
	}
	var tags []string
	for _, p := range doc.Parts {
		tags = append(tags, p.ETag)
	}
	err := s.bucket.CompleteUpload(r.Context(), key, id, tags)
	if err == nil {
		writeXML(w, http.StatusOK, "CompleteMultipartUploadResult", s3Document{Bucket: bucketName})
	}
	return err
}

func (s objectServer) remove(w http.ResponseWriter, r *http.Request, key string) (err error) {
	if id := r.URL.Query().Get("uploadId"); id != "" {
		err = s.bucket.AbortUpload(r.Context(), key, id)
	} else {
		err = s.bucket.Delete(r.Context(), key)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
