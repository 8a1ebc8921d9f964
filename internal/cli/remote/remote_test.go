package remote

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

func TestS3Address(t *testing.T) {
	r := v1.S3Remote{Endpoint: "https://s3.example.com:9000/", Bucket: "backups", Region: "eu-1"}
	got := s3Address(&cli.Call{App: &cli.App{Prog: "holdfast"}}, r)
	if want := "https://s3.example.com:9000/backups, region eu-1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
