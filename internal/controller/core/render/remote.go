package render

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Remotes returns all remotes without their secrets.
func Remotes(w *model.World) v1.RemoteList {
	out := v1.RemoteList{S3Remotes: []v1.S3Remote{}, LinstorRemotes: []v1.LinstorRemote{}, EbsRemotes: []v1.EbsRemote{}}
	for r := range w.Remotes.All {
		switch r.Kind {
		case model.RemoteS3:
			out.S3Remotes = append(out.S3Remotes, v1.S3Remote{
				RemoteName:       r.Name,
				Endpoint:         r.Endpoint,
				Bucket:           r.Bucket,
				Region:           r.Region,
				UsePathStyle:     r.PathStyle,
				AllowUnencrypted: nilIfZero(r.AllowUnencrypted),
				Managed:          r.Managed,
				S3Options:        renderOptions(r.Options),
				KeyIDs:           r.Recipients,
				Capabilities:     r.Capabilities,
				CACertificate:    nilIfZero(r.CA),
				RemoteLimits:     limitsOf(r),
			})
		case model.RemoteLinstor:
			out.LinstorRemotes = append(out.LinstorRemotes, v1.LinstorRemote{
				RemoteName:   r.Name,
				URL:          r.Endpoint,
				ClusterID:    r.Cluster,
				Fingerprint:  r.Fingerprint,
				RemoteLimits: limitsOf(r),
			})
		case model.RemoteEBS:
			out.EbsRemotes = append(out.EbsRemotes, v1.EbsRemote{
				RemoteName:       r.Name,
				Endpoint:         r.Endpoint,
				Region:           r.Region,
				AvailabilityZone: r.Zone,
			})
		}
	}
	return out
}

func renderOptions(o link.S3Options) v1.S3Options {
	out := v1.S3Options{Prefix: nilIfZero(o.Prefix), StorageClass: nilIfZero(o.StorageClass),
		ServerSideEncryption: nilIfZero(o.ServerSideEncryption), CredentialChain: nilIfZero(o.CredentialChain),
		Access: nilIfZero(o.Access), LockDays: nilIfZero(o.LockDays)}
	if !o.AsOf.IsZero() {
		out.AsOf = new(o.AsOf.Format(time.RFC3339Nano))
	}
	return out
}

func limitsOf(r *model.Remote) v1.RemoteLimits {
	return v1.RemoteLimits{MaxRateKiB: nilIfZero(r.MaxRateKiB), MaxConcurrent: nilIfZero(r.MaxConcurrent)}
}

// nilIfZero returns nil for a zero value, so that it is omitted from the response.
func nilIfZero[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}
