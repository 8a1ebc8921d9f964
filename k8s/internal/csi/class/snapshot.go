package class

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// Snapshots is what a volume snapshot class says.
type Snapshots struct {
	// Kind is where snapshots are kept: handle.InCluster, handle.S3 or handle.Linstor.
	Kind string
	// Remote is the bucket of those in S3, without its keys.
	Remote v1.S3Remote
	// Target is the cluster that gets snapshots of the kind Linstor, and TargetPool its storage pool.
	Target     v1.LinstorRemote
	TargetPool string
	// DeleteLocal deletes the snapshot in the cluster once it is in the bucket.
	DeleteLocal bool
	// Incremental sends only what has changed since the last one.
	Incremental bool
	// MaxIncrements and FullAfter force a full one now and then; 0 is never.
	MaxIncrements int
	FullAfter     time.Duration
}

const ofSnapshots = "snap." + handle.Driver + "/"

// ParseSnapshots reads the parameters of a volume snapshot class.
func ParseSnapshots(params map[string]string) (Snapshots, error) {
	s := Snapshots{Kind: handle.InCluster}
	var err error
	for key, v := range params {
		name, own := strings.CutPrefix(key, ofSnapshots)
		if !own && (!strings.Contains(key, "/") || strings.Contains(key, "linstor")) {
			return s, fmt.Errorf("parameter %s: the parameters of snapshot classes begin with %s", key, ofSnapshots)
		}
		if !own {
			continue // the sidecar's, or somebody else's
		}
		switch name {
		case "type":
			s.Kind, err = snapshotKind(v)
		case "remote-name":
			s.Remote.RemoteName, s.Target.RemoteName = v, v
		case "linstor-target-url":
			s.Target.URL = v
		case "linstor-target-cluster-id":
			s.Target.ClusterID = v
		case "linstor-target-storage-pool":
			s.TargetPool = v
		case "s3-endpoint":
			s.Remote.Endpoint = v
		case "s3-bucket":
			s.Remote.Bucket = v
		case "s3-signing-region":
			s.Remote.Region = v
		case "s3-ca-certificate":
			s.Remote.CACertificate = &v
		case "s3-use-path-style":
			s.Remote.UsePathStyle, err = strconv.ParseBool(v)
		case "allow-incremental":
			s.Incremental, err = strconv.ParseBool(v)
		case "delete-local":
			s.DeleteLocal, err = strconv.ParseBool(v)
		case "max-increments":
			s.MaxIncrements, err = strconv.Atoi(v)
		case "full-snapshot-after":
			s.FullAfter, err = time.ParseDuration(v)
		default:
			err = fmt.Errorf("unknown")
		}
		if err != nil {
			return s, fmt.Errorf("parameter %s: %w", key, err)
		}
	}
	if s.Kind != handle.InCluster && s.Remote.RemoteName == "" {
		return s, fmt.Errorf("parameter %sremote-name is missing: it names the remote in the storage cluster", ofSnapshots)
	}
	namesRemote := s.Remote.RemoteName+s.Remote.Bucket+s.Target.URL != ""
	if namesRemote && params[ofSnapshots+"type"] == "" {
		return s, fmt.Errorf("parameter %stype is missing, so nothing would reach the remote; set it to S3 or Linstor", ofSnapshots)
	}
	return s, nil
}

func snapshotKind(v string) (string, error) {
	for _, known := range []string{handle.InCluster, handle.S3, handle.Linstor} {
		if strings.EqualFold(v, known) {
			return known, nil
		}
	}
	return "", fmt.Errorf("type %q is not supported; use InCluster, S3 or Linstor", v)
}

// Next tells whether the next backup of a volume may be an incremental one, after those that there are.
func (s Snapshots) Next(have []v1.Backup, now time.Time) bool {
	if !s.Incremental || len(have) == 0 {
		return s.Incremental
	}
	slices.SortFunc(have, func(a, b v1.Backup) int { return int(b.StartTimestamp - a.StartTimestamp) })
	increments := slices.IndexFunc(have, func(b v1.Backup) bool { return b.BasedOnID == "" })
	if increments < 0 {
		return false // the full one is gone
	}
	full := time.UnixMilli(have[increments].StartTimestamp)
	return (s.MaxIncrements == 0 || increments < s.MaxIncrements) && (s.FullAfter == 0 || now.Sub(full) < s.FullAfter)
}
