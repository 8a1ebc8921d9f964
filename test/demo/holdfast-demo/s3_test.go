package main

import (
	"crypto/sha256"
	"errors"
	"io"
	"net/http/httptest"
	"slices"
	"testing"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/s3"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
)

func TestObjectServerWorksWithTheBackupClient(t *testing.T) {
	srv := httptest.NewServer(objectServer{shippingtest.New()})
	defer srv.Close()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	b, err := s3.New(wire.Remote{Endpoint: srv.URL, Bucket: bucketName, Region: "demo", AccessKey: "demo",
		SecretKey: "demo", PathStyle: true})
	check(err)
	id, err := b.CreateUpload(ctx, "parts")
	check(err)
	tag, err := b.PutPart(ctx, "parts", id, 1, []byte("data"), sha256.Sum256([]byte("data")))
	check(errors.Join(err, b.CompleteUpload(ctx, "parts", id, []string{tag}), b.Put(ctx, "whole", []byte("data"))))
	for _, key := range []string{"parts", "whole"} {
		r, err := b.Open(ctx, key, 1)
		check(err)
		data, err := io.ReadAll(r)
		check(errors.Join(err, r.Close()))
		if string(data) != "ata" {
			t.Errorf("%s from byte 1 = %q", key, data)
		}
	}
	check(b.Delete(ctx, "parts"))
	var keys []string
	check(b.List(ctx, "", func(o shipping.Object) bool { keys = append(keys, o.Key); return true }))
	if !slices.Equal(keys, []string{"whole"}) {
		t.Errorf("keys = %v", keys)
	}
}
