package class

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestSnapshotParameters(t *testing.T) {
	const prefix = "snap.linstor.csi.linbit.com/"
	for _, tt := range []struct {
		params map[string]string
		kind   string
		err    string
	}{
		{map[string]string{"csi.storage.k8s.io/snapshotter-secret-name": "x"}, "InCluster", ""},
		{map[string]string{
			prefix + "type":                "s3",
			prefix + "remote-name":         "far",
			prefix + "allow-incremental":   "true",
			prefix + "full-snapshot-after": "24h",
		}, "S3", ""},
		{map[string]string{prefix + "type": "S3"}, "", "remote-name is missing"},
		{map[string]string{prefix + "type": "Tape"}, "", "use InCluster, S3 or Linstor"},
		{map[string]string{prefix + "s3-buckt": "b"}, "", "s3-buckt: unknown"},
		{map[string]string{prefix + "allow-incremental": "perhaps"}, "", `allow-incremental: "perhaps" must be`},
		{map[string]string{prefix + "s3-lock-days": "30d"}, "", `s3-lock-days: "30d" must be a whole number`},
		{map[string]string{prefix + "max-increments": "-1"}, "", `max-increments: "-1" must be a whole number`},
		{map[string]string{prefix + "full-snapshot-after": "7d"}, "", "such as 168h"},
		{map[string]string{prefix + "full-snapshot-after": "-1h"}, "", "such as 168h"},
	} {
		s, err := ParseSnapshotClass(tt.params)
		if !errorMatches(err, tt.err) || (err == nil && s.Kind != tt.kind) {
			t.Errorf("%v: %+v, %v; want %s %s", tt.params, s, err, tt.kind, tt.err)
		}
	}
}

func TestFullBackups(t *testing.T) {
	now := time.UnixMilli(1000 * 3600 * 1000)
	backupHoursAgo := func(hours int64, basedOn string) v1.Backup {
		return v1.Backup{StartTimestamp: now.UnixMilli() - hours*3600*1000, BasedOnID: basedOn}
	}
	for name, tt := range map[string]struct {
		s    SnapshotClass
		have []v1.Backup
		want bool
	}{
		"always full": {SnapshotClass{}, []v1.Backup{backupHoursAgo(1, "")}, false},
		"no limits": {SnapshotClass{Incremental: true},
			[]v1.Backup{backupHoursAgo(9, ""), backupHoursAgo(1, "a")}, true},
		"first": {SnapshotClass{Incremental: true, MaxIncrements: 1}, nil, true},
		"below the maximum count": {SnapshotClass{
			Incremental:   true,
			MaxIncrements: 2,
		}, []v1.Backup{backupHoursAgo(1, "a"), backupHoursAgo(9, "")}, true},
		"maximum count reached": {SnapshotClass{
			Incremental:   true,
			MaxIncrements: 1,
		}, []v1.Backup{backupHoursAgo(9, ""), backupHoursAgo(1, "a")}, false},
		"full backup too old": {SnapshotClass{
			Incremental: true,
			FullAfter:   8 * time.Hour,
		}, []v1.Backup{backupHoursAgo(9, ""), backupHoursAgo(1, "a")}, false},
		"full backup deleted": {SnapshotClass{Incremental: true}, []v1.Backup{backupHoursAgo(1, "a")}, false},
	} {
		if got := tt.s.AllowsIncremental(tt.have, now); got != tt.want {
			t.Errorf("%s: AllowsIncremental = %v", name, got)
		}
	}
}
