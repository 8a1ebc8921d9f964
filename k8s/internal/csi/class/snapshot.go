package class

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// SnapshotClass holds the parsed parameters of a volume snapshot class.
type SnapshotClass struct {
	// Kind selects where snapshots are stored: handle.InCluster, handle.S3 or handle.Linstor.
	Kind string
	// Remote is the bucket for snapshots of the kind S3, without its credentials.
	Remote v1.S3Remote
	// Target is the cluster that receives snapshots of the kind Linstor, and TargetPool is the storage pool
	// there.
	Target     v1.LinstorRemote
	TargetPool string
	// DeleteLocal deletes the local snapshot once it has been uploaded to the bucket.
	DeleteLocal bool
	// Incremental sends only the changes since the previous backup.
	Incremental bool
	// MaxIncrements and FullAfter force a full backup after a number of incrementals or after a time. 0 means
	// no limit.
	MaxIncrements int
	FullAfter     time.Duration
}

const (
	snapshotPrefix = "snap." + handle.Driver + "/"
	// defaultMaxIncrements bounds a chain, whose space is freed only with its last snapshot. Daily snapshots get a
	// full backup once a week.
	defaultMaxIncrements = 6

	snapshotParameters = "type, remote-name, allow-incremental, allow-unencrypted, delete-local, max-increments, " +
		"full-snapshot-after, s3-endpoint, s3-bucket, s3-prefix, s3-signing-region, s3-ca-certificate, " +
		"s3-use-path-style, s3-lock-days, linstor-target-url, linstor-target-cluster-id, linstor-target-storage-pool"
)

// ParseSnapshotClass parses the parameters of a volume snapshot class.
func ParseSnapshotClass(params map[string]string) (SnapshotClass, error) {
	s := SnapshotClass{Kind: handle.InCluster, MaxIncrements: defaultMaxIncrements}
	for key, v := range params {
		name, hasPrefix := strings.CutPrefix(key, snapshotPrefix)
		if !hasPrefix && (!strings.Contains(key, "/") || strings.Contains(key, "linstor")) {
			return s, fmt.Errorf("parameter %s: snapshot class parameters must start with %s", key, snapshotPrefix)
		}
		if !hasPrefix {
			continue // belongs to the sidecar or another component
		}
		if err := s.set(name, v); err != nil {
			return s, fmt.Errorf("parameter %s: %w", key, err)
		}
	}
	if s.Kind != handle.InCluster && s.Remote.RemoteName == "" {
		return s, fmt.Errorf("parameter %sremote-name is missing: it names the remote in the storage cluster",
			snapshotPrefix)
	}
	namesRemote := s.Remote.RemoteName != "" || s.Remote.Bucket != "" || s.Target.URL != ""
	if namesRemote && params[snapshotPrefix+"type"] == "" {
		return s, fmt.Errorf("parameter %stype is missing, so no snapshot would be sent to the remote; "+
			"set it to S3 or Linstor", snapshotPrefix)
	}
	return s, nil
}

func (s *SnapshotClass) set(name, v string) (err error) {
	switch name {
	case "type":
		s.Kind, err = parseSnapshotKind(v)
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
		s.Remote.UsePathStyle, err = parseBool(v)
	case "s3-prefix":
		s.Remote.Prefix = new(strings.Trim(v, "/"))
	case "s3-lock-days":
		var days uint16
		days, err = parseCount(v)
		s.Remote.LockDays = new(int32(days))
	case "allow-unencrypted":
		s.Remote.AllowUnencrypted = new(bool)
		*s.Remote.AllowUnencrypted, err = parseBool(v)
	case "allow-incremental":
		s.Incremental, err = parseBool(v)
	case "delete-local":
		s.DeleteLocal, err = parseBool(v)
	case "max-increments":
		var count uint16
		count, err = parseCount(v)
		s.MaxIncrements = int(count)
	case "full-snapshot-after":
		s.FullAfter, err = parseAge(v)
	default:
		err = fmt.Errorf("unknown; valid parameters are %s", snapshotParameters)
	}
	return err
}

func parseCount(v string) (uint16, error) {
	n, err := strconv.ParseUint(v, 10, 16)
	if err != nil {
		return 0, fmt.Errorf("%q must be a whole number from 0 to %d, without a unit", v, math.MaxUint16)
	}
	return uint16(n), nil
}

func parseAge(v string) (time.Duration, error) {
	d, err := time.ParseDuration(v)
	if err != nil || d < 0 {
		return 0, fmt.Errorf("%q must be a time in hours or minutes, such as 168h for a week", v)
	}
	return d, nil
}

func parseSnapshotKind(v string) (string, error) {
	for _, known := range []string{handle.InCluster, handle.S3, handle.Linstor} {
		if strings.EqualFold(v, known) {
			return known, nil
		}
	}
	return "", fmt.Errorf("type %q is not supported; use InCluster, S3 or Linstor", v)
}

// AllowsIncremental reports whether the next backup of a volume may be incremental, given its backups
// that have not failed.
func (s SnapshotClass) AllowsIncremental(backups []v1.Backup, now time.Time) bool {
	if !s.Incremental || len(backups) == 0 {
		return s.Incremental
	}
	slices.SortFunc(backups, func(a, b v1.Backup) int { return int(b.StartTimestamp - a.StartTimestamp) })
	// A queued backup has neither a node nor a base yet, and counts as an incremental.
	increments := slices.IndexFunc(backups, func(b v1.Backup) bool {
		return b.BasedOnID == "" && (!b.Shipping || b.OriginNode != "")
	})
	if increments < 0 {
		return false // the full backup was deleted
	}
	full := time.UnixMilli(backups[increments].StartTimestamp)
	belowMaxCount := s.MaxIncrements == 0 || increments < s.MaxIncrements
	belowMaxAge := s.FullAfter == 0 || now.Sub(full) < s.FullAfter
	return belowMaxCount && belowMaxAge
}
